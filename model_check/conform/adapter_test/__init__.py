"""The answer and the JSON report of ``raft-ref adapter test``, which tests an adapter and not its
Raft. The test itself is `model_check.stepped.self_test`.
"""
