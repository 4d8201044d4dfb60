"""The specification of the extensions of Figure 2: a folder for each, with its rules and its
milestones. The evidence that the rules need is in `spec.observation.extensions`.

`spec.rules` lists the rules, and `spec.milestones` the milestones. These import the folders, so the
``__init__.py`` files here import nothing.

- `elections/`: pre-vote, stickiness, check-quorum and transfer. `timers/`: the election timer.
- `replication/`: conflict hints, pipelining and no-op entries. `pulling/`: followers that fetch
  entries, as in Kafka's KRaft.
- `reads/`: reads that bypass the log. `leases/`: those that ask no peer.
- `snapshots/`, `membership/` and `disk/`: compaction, changes of members, and asynchronous writes.

Most folders have the modules `rules` and `milestones`; those with more list them. `replication/`
has only milestones, and `pulling/` only the `conditions` that other rules use.
"""
