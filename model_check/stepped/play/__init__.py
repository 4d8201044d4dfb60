"""Plays single runs on an implementation, where an exhaustive exploration is too large.

In reading order: `selection` says which runs to play. A random run has a chooser in
`model_check.simulator.choosers.phases`. For a run of the core, `translation` finds the moves of the
implementation, and `similarity` the message to deliver. `recording` takes the moves, and `player`
plays one run after the other. `campaign` plays a whole selection in parallel, up to a finding,
which goes to `shortening`. `terms` adapts the core's runs to a Raft that skips terms, and `pulling`
to one whose followers pull entries.
"""
