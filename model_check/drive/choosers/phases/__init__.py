"""Choosers whose runs consist of a few phases, each about one leader.

They look only at states and links, so they fit a core and any other implementation. `partitions`
changes the leader again and again; `elections`, `snapshots`, `reads` and `membership` extend it.
In `walks`, each phase is a single rare step. `kinds` names them.
"""
