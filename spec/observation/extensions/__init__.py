"""What an observer must remember of a server's earlier steps for each extension of Figure 2.

`spec.observation.evidence` joins these records to that of Figure 2. The rules that read them are in
`spec.extensions`.

- `elections`: pre-votes, contact with a leader, and transfers. `timers`: resets of the election
  timer.
- `reads`: when a read may be answered, with the queue in `pending_reads`. `begun_reads`: reads that
  are confirmed by the term and voters of their beginning.
- `compaction`: one that shares its step with something else. `disk`: writes that take effect later.
  `pulling`: the messages of followers that fetch.
"""
