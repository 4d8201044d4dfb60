"""Saves the changes of a live server in a thread, so that its event loop goes on meanwhile."""

from __future__ import annotations

import asyncio
from queue import SimpleQueue
from threading import Thread
from time import perf_counter

from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.io.metrics import ServerMetrics
from raft_ref.cluster.io.sqlite import SqliteStorage
from raft_ref.cluster.server.storage import Change
from raft_ref.cluster.server.timers import Seconds

SLOW: Seconds = 0.5
"""A save that takes this long is logged."""

_log = EventLog("storage")


class StorageThread:
    """A `storage.Storage` that measures each change. It is on the way of every write, and a pool of
    threads would add its locks and a second future to each."""

    def __init__(self, storage: SqliteStorage, metrics: ServerMetrics) -> None:
        self._storage = storage
        self._metrics = metrics
        self._loop = asyncio.get_running_loop()
        self._since: Seconds | None = None
        self._work: SimpleQueue[tuple[Change, bytes, asyncio.Future[None]] | None] = SimpleQueue()
        self._thread = Thread(target=self._run, name="storage", daemon=True)
        self._thread.start()

    def has_waited(self, seconds: Seconds) -> bool:
        """Whether a change is being saved, and has been for this long."""
        return self._since is not None and perf_counter() - self._since >= seconds

    async def save(self, change: Change, note: bytes) -> None:
        """Make a change durable; see `storage.Storage`."""
        self._since = start = perf_counter()
        saved = self._loop.create_future()
        self._work.put((change, note, saved))
        await saved
        self._since = None
        self._metrics.save_seconds.observe(seconds := perf_counter() - start)
        if seconds >= SLOW:
            _log.warning("slow disk", problem=f"a write has taken {seconds:.1f} s")

    def stop(self) -> None:
        """End the thread, after the change that it is saving."""
        self._work.put(None)
        self._thread.join()

    def _run(self) -> None:
        for change, note, saved in iter(self._work.get, None):
            try:
                self._storage.save_now(change, note)
            except Exception as error:  # `save` raises it
                self._loop.call_soon_threadsafe(saved.set_exception, error)
            else:
                self._loop.call_soon_threadsafe(saved.set_result, None)
