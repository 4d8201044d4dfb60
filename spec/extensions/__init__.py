"""The specification of the extensions of Figure 2: a folder for each, with its rules and its
milestones. The evidence that the rules need is in `spec.observation.extensions`.

`spec.rules` lists the rules, and `spec.milestones` the milestones. These import the folders, so the
``__init__.py`` files here import nothing.

The folders are `elections` (pre-vote, stickiness, check-quorum and transfer), `replication`,
`snapshots`, `reads`, `leases`, `membership`, `disk`, `timers`, and `pulling` for Kafka's KRaft.
"""
