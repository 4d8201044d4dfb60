"""The answer and the JSON report of ``raft-ref mutants``.

A *mutant* is the core with a planted bug. `model_check.raft.mutants` has their catalogue, and
`model_check.raft.mutant_run` explores one.
"""
