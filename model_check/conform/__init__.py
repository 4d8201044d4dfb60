"""Checks a target, as ``raft-ref conform`` does, and returns one value: a `CheckOutcome`.

The *target* is the library or project under check. The `outcome` has the verdict and the *causes*,
one for each presumed bug. `output` makes every output from it; no other module here presents.

`check` directs the default check, with its `options`. It takes a `measurement` of the code that
runs, updates the `baseline`, names the `known_bugs`, and finds the `locations` of the causes.
`single_search` and `replay` check a Raft in other ways, with the same `stepped` outcome. `threads`
has the outcome, the check and the replays of a Raft that owns its threads. Each of these tells an
`observer` of its progress.
"""
