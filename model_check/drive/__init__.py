"""Single runs of a cluster, on a core and behind an adapter alike.

A `run` owns its `links`, and is taken on `servers`, such as those of a `core`. The `judge` checks
each step against all properties and rules, and a `baseline` recognizes known findings. A `chooser`
only chooses the next moves; `stabilize` takes moves until a stated end, and `goals` elects and
replicates with it. A run with a violation goes to `shorten`, and is then replayed by code that
shares nothing with this package.

Three searches are built on that. `guided` looks for any violation, and `healing` for a `stall`.
`consequences` leads from a broken rule to a violated property, and `cost` says what that means to
a user.
"""
