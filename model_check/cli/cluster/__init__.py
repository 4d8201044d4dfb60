"""``raft-ref cluster``: the commands that run raft-ref's own Raft as live servers.

`commands` has the options of the subcommands, and `admin` those with which an operator asks a
running cluster for something. `run`, `demo`, `simulate` and `torture` carry out the subcommands of
these names, and `joining` adds a server. `errors` turns a cluster's failure to run into a message.
"""
