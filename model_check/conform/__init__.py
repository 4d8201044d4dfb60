"""Checks a target, as ``raft-ref conform`` does, and returns one value: a `CheckOutcome`.

The *target* is the library or project under check. The `outcome` has the verdict and the *causes*,
one for each presumed bug. `answer/` turns it into the `Answer` that every output shows, and
`report/` into JSON; no other module here has words for the user.

`check` directs the default check, with its `options`. It takes a `measurement` of the code that
runs, updates the `baseline`, names the `known_bugs`, and finds the `locations` of the causes.
`single_search` and `replay` check a Raft in other ways, and `stepped` has the outcome of all three.
`threads` checks and replays a Raft that owns its threads. Each of these tells an `observer` of its
progress. `first_sight` shows and saves a finding as soon as it is seen.

`after_proof/` searches for a run that shows why the proof of a Python adapter has failed.
`adapter_test/` has the answer and the report of ``raft-ref adapter test``.
`proving/` directs ``raft-ref prove`` for a user's Raft, and calls `after_proof/` wherever it fails.
"""
