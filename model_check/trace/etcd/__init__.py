"""Reads the traces that etcd's Raft writes for validation against a TLA+ model; see `reader`.

`variants` picks the events out of a log, `lines` has their types, and `steps` groups them into
steps. `crashes` infers the writes that a crash has lost. `configurations`, `changes` and `applying`
reconstruct the membership changes.
"""
