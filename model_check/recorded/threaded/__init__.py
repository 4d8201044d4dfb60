"""Checks a library that owns its threads, such as hashicorp/raft: ``conform --library``.

Such a library cannot be fed single events. So its *harness*, a Go program in
`model_check.targets`, runs a whole cluster under random faults, on a simulated clock. It records
the messages, the history of the clients' operations, the steps of each server, and the violations
that it finds itself.

- `runs`: makes one run, and checks its records. `steps` checks those of single servers by `spec`.
- `sources`: turns each record into findings.
- `causes`: groups the findings of all runs, and compares them with the user's known findings.
- `against`: compares the findings with those of an earlier build.
- `reduce`: finds a run with fewer non-default settings for each group.
- `plan`: makes all runs, in parallel.
- `report` has the verdict as JSON, and `answer` as text.
"""
