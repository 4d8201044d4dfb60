"""The adapter protocol, and the servers of an implementation behind it.

In reading order: `declarations`, `states`, `replies` and `requests` have the lines as types,
`process` exchanges them with an adapter, `reported_state` and `reported_outputs` translate them
into the types in `observed`, `cluster` causes events at servers, and `schedule` writes and reads
runs. `impossible` tells a wrong number of the Raft from a wrong reply of its adapter. `custom` has
the events and promises that an adapter declares itself, and `step_failure` the exception for a
server that fails.

New events, messages and their fields follow from their declarations in the core. To add a field of
``state`` or of a reply:

1. Add it to `states` or `replies`, with the default ``UNSET``. Limit a number with ``Natural`` or
   ``NodeNumber``.
2. Name it in ``OptionalName`` or ``FEATURE_REPORTS`` in `declarations`. Adapters that do not list
   it stay valid.
3. Translate it in `reported_state` or `reported_outputs`, report it in `core`, and pass it on in
   `raft_ref.adapter`.
"""
