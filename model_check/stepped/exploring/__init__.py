"""Learning what an implementation's servers do, and exploring the cluster on what was learnt.

In reading order: `learner` fills a `table` with the steps of single servers, `foreign_node` makes
them the nodes of a system to explore, and `exploration` runs the whole check. It uses
`potential_violations` and `witness` to find broken rules, and `escalation` to find what a broken
rule leads to. `replay` repeats a saved schedule. `table_file` keeps a table on disk.
"""
