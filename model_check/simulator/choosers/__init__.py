"""Strategies that choose what happens next in a simulated cluster: events, deliveries and faults.

- `environment` chooses at random, with the probabilities of `rates` and the events of `requests`.
  It aims faults at the moment after a server has voted, acknowledged or committed. It takes its
  partitions from `network`, its elections from `candidates`, and tests of quorums from `quorums`.
- `custom` mixes in the events that an adapter declares itself.
- `backlogs` adds scenarios in which a disk or an apply thread pauses.
- `bursts` repeats one event many times, and `sizes` draws how often.
- `scripted` performs scripts of `actions`; `loads` has the scripts that make runs large.
- `scenes/` has the scripts for the scenes that all kits share, and `disks` those which aim faults
  at storage operations.
- `phases/` builds random runs from a few leader terms, each kind around one feature of Raft.
"""
