"""The adapter protocol, and the servers of an implementation behind it.

In reading order: `declarations`, `states`, `replies` and `requests` have the lines as types,
`process` exchanges them with an adapter, `reported_state` and `reported_outputs` translate them
into the types in `observed`, `cluster` causes events at servers, and `schedule` writes and reads
runs. `impossible` tells a wrong number of the Raft from a wrong reply of its adapter. `custom` has
the events and promises that an adapter declares itself, and `step_failure` the exception for a
server that fails.

The other modules each have one part of the protocol:

- `stored`, `timers` and `key_value` translate parts of a reply. `settings` and `simulation` have
  the adapter's options and its own random runs, and `continuations` the steps after an ``await``.
- `kept_entries` completes an abridged log, and `prefix_logs` stores the versions of a long one.
- `core` is an adapter for the core, and `core_fingerprints` has its fingerprints.
- `configurations` and `old_start` check that servers have started as asked.
- `reuse` passes a process on to the next search, and `speed` measures the time spent waiting for
  it. `go_panics` reads its panic, and `unencodable` escapes text that is not Unicode.

New events, messages and their fields follow from their declarations in the core. To add a field of
``state`` or of a reply:

1. Add it to `states` or `replies`, with the default ``UNSET``. Limit a number with ``Natural`` or
   ``NodeNumber``.
2. Name it in ``OptionalName`` or ``FEATURE_REPORTS`` in `declarations`. Adapters that do not list
   it stay valid.
3. Translate it in `reported_state` or `reported_outputs`, report it in `core`, and pass it on in
   `raft_ref.adapter`.
"""
