"""Explores a stepped Raft exhaustively, on a table of the steps of its single servers.

A step is *learnt* when the adapter has been asked for it once, and its result is in the table. In
reading order:

- `learner` fills the `table`, which `table_file` keeps on disk.
- `learnt_node` presents the table to an engine, and `exploration` runs the whole check.
- `potential_violations` and `witness` find broken rules, and `escalation` their consequences.
- `replay` repeats a saved schedule.
"""
