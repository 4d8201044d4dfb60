"""Runs an unchanged Raft as an adapter: `serve` a subclass of `AsyncioServer` or `ThreadedServer`.

Importing this package patches nothing. From the top down:

- `adapter` and `declarations` speak the protocol.
- `calibration`, `trial`, `fault_trial` and `election_timer` use spare servers.
- `clients` calls the optional methods for writes and reads; `client_trial` tries them first.
- `machine` is one server across its restarts, and `timers` lets its time pass.
- `process` is one start of a server. `steps` and `races` observe it between callbacks.
- `threads/` runs its threads, one at a time, with their locks and blocking sockets.
- `network/` carries its messages. `messages`, `states` and `values` translate them and its state,
  which becomes a `snapshot`.
- `sandbox/` replaces clocks, randomness and files, and walls off the real ones.
- `files` gives each server a file system of its own, and `file_uses` tells state from logs in it.
- `disk_faults` lets their calls fail, and `unsynced` and `damage` say what a crash leaves.
- `choices` settles what Linux leaves open, such as the order of a directory.
- `limits` draws the sizes that the user's class leaves open, such as that of a batch.
- `loop` is the event loop, and `server` the class that the user writes.

The other modules each serve one of these:

- Start and end: `serving` is the main function, `errors` refuses what cannot be simulated, and
  `old_data` hides the files of a real run. `stopping`, `uncaught` and `swallowed` judge exceptions.
- Guesses about the Raft: `traits` holds them, and `unconfirmed` lets a doubtful one cost the pass.
  `message_fields`, `message_kinds` and `entry_terms` find Figure 2 in its messages and entries.
- Clients: `client_events` has their events, `client_reports` what they are told, and `leases` the
  reads under a lease.
- Power losses: `losses`, with `file_data` for contents, `journal` for names, and `database_files`.
- Time: `sleeps` tells a pause from a timer, and `slowness` explains a slow check.
"""

from raft_ref.aio.errors import CallFailed, WriteRefused
from raft_ref.aio.server import AsyncioServer, Damage, State
from raft_ref.aio.serving import install, serve
from raft_ref.aio.threads.server import ThreadedServer

__all__ = [
    "AsyncioServer",
    "CallFailed",
    "Damage",
    "State",
    "ThreadedServer",
    "WriteRefused",
    "install",
    "serve",
]
