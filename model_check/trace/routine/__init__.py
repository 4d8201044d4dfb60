"""The fast path of the trace checker, for replication and reads under a stable leader.

Nearly all steps of a long trace are such *routine* steps. A leader appends commands, counts an
acknowledgement, commits, sends and answers reads; a follower takes a request and answers it. If a
trace shows such a step whole, nothing about it needs to be estimated, and a few comparisons show
that it obeys every rule.

This package only ever *accepts*. Whatever it does not accept, for any reason, is checked by the
rules themselves (`model_check.trace.monitor`), so each finding comes from them.
``tests/trace/test_traces_routine.py`` requires that verdicts, and all that the monitor knows
afterwards, are the same with this package and without it, also for traces with a fault.

In reading order: `steps` has their compact form, and `trunk` the one log that servers share.
`reads` checks reads and leases, and `server` the other steps. `cluster` decides whether a server
takes this path.
"""
