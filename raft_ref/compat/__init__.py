"""Everything that `raft_ref` keeps only for earlier releases."""
