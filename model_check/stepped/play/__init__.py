"""Playing single runs on an implementation, where an exhaustive exploration is too large.

In reading order: `plan` says which runs to play. A random one has a chooser in
`model_check.runs.choosers.phases`. For a run of the core, `translation` finds the moves of the
implementation, and `similarity` the message to deliver. `recording` takes the moves, `player` plays
one run after the other, and `campaign` plays a whole plan, in parallel, up to a finding, which goes
to `shortening`. `caching` saves the steps that known runs share.
"""
