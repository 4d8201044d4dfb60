"""Reads the traces that etcd's Raft writes for validation against a TLA+ model; see `reader`."""
