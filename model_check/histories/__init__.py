"""The answer and the JSON report of ``raft-ref linearizable``, which checks clients' histories.

The check itself is `model_check.linearizability`, which knows neither Raft nor the output.
"""
