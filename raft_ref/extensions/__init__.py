"""Extensions of Figure 2, one module each. `Config` turns them on; by default all are off, and the
core is that of Figure 2.

- Elections: `prevote`, `contact` (leader stickiness and check-quorum) and `transfer`.
- Replication: `noop`, `conflict_hints` (where a leader retries after a rejection) and `pipelining`.
- Reads without a log entry: `reads`, `follower_reads` and `leases`.
- `snapshots` compacts the log, and `membership` changes the set of servers.
"""
