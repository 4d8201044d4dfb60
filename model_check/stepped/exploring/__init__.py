"""Explores a stepped Raft exhaustively, on a table of the steps of its single servers.

A step is *learnt* when the adapter has been asked for it once, and its result is in the table. In
reading order:

- `learner` fills the `table`, which `table_file` keeps on disk.
- `learnt_node` presents the table to an engine, and `exploration` runs the whole check.
- `searches` runs each of its searches, with the `reductions/` that the steps allow.
- `growth` notices a state without bound, and `fingerprint_fields` names the field that grows.
- `potential_violations` and `witness` find broken rules, and `escalation` their consequences.
  `evidence_walk` lists the steps to check, and `appearance` tells which states look the same.
- `replay` repeats a saved schedule.
"""
