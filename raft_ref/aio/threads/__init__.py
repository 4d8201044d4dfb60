"""Runs a Raft's threads as greenlets on its server's event loop, one at a time.

- `server` is the class that the user writes.
- `standard` patches the standard library's threads and queues, and `local_data` their thread-local
  data. `libraries` and `grpc` patch other packages.
- `sockets` simulates blocking sockets, `socket_ends` joins them to the network, and `polling` waits
  for several of them.
- `locks` makes Python's locks virtual, and with them all that `threading` and `queue` build on.
- `file_locks` lets a thread wait for a database or a locked file.
- `preemption` stops a thread where another may overtake it. `busy_loops` makes a loop wait.
- `scheduler` has the threads of one server, and `runtime` adds their sleeps and descriptors.
"""
