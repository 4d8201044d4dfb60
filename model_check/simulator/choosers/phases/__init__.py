"""Generators of random test runs that consist of a few *phases*, each around one leader.

A phase typically elects a leader, gives it work, and lets only some of its messages arrive. The
generators look only at states and messages, so they fit any Raft implementation. `partitions` has
the base class, which changes the leader again and again. `elections`, `snapshots`, `reads` and
`membership` each stress one feature. In `walks`, a phase is a single step. `kinds` maps names to
all of them.
"""
