"""The adapter protocol, and the servers of an implementation behind it.

In reading order: `declarations`, `states`, `replies` and `requests` have the lines as types,
`process` exchanges them with an adapter, `observed` translates them into the types of the core,
`cluster` causes events at servers, and `schedule` writes and reads runs. `impossible` tells
a wrong number of the Raft from a wrong reply of its adapter.
"""
