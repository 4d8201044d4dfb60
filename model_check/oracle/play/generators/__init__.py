"""Random runs of the core, one module for each kind.

`batches` seeds them and says how many are taken. `walks` prefers rare steps. `partitions` changes
the leader again and again; `elections`, `snapshots`, `reads` and `membership` extend it.
"""
