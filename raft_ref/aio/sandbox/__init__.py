"""Keeps a Raft away from the real clock, randomness, files, sockets, threads and processes.

All simulated servers run in one process, and each run must be repeatable. So `raft_ref.aio.serving`
has the modules here patch the standard library (`patching`). `clock`, `randomness` and
`file_functions` substitute simulated forms. `guards`, `processes` and `wall` refuse what cannot be
simulated.

`file_faults`, `file_status` and `listings` are parts of the file functions. `databases` and
`sqlite_syncs` cover SQLite, and `shelves` covers `dbm`. `variables` and `imports` give each start
of a server fresh modules. `threads` keeps AnyIO and aiosqlite from starting real threads.
"""
