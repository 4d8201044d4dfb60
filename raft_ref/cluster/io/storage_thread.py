"""Saves a live Raft server's changes of term, vote and log in a thread, off its asyncio event loop.

A save waits for the disk, and meanwhile the loop must go on reading from clients and peers. The
server awaits `StorageThread.save` before it sends the messages that depend on the change. There is
one save at a time, so a single thread and two queues suffice.
"""

import asyncio
from collections.abc import Callable
from queue import Empty, SimpleQueue
from threading import Thread
from time import perf_counter

from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.io.metrics import ServerMetrics
from raft_ref.cluster.io.sqlite import SqliteStorage
from raft_ref.cluster.server.storage import Change
from raft_ref.cluster.server.timers import Seconds

SLOW: Seconds = 0.5
"""A save that takes this long is logged."""

BRIEF: Seconds = 0.005
"""A server that has nothing else to do waits this long for a save, without its event loop. Then the
two threads do not compete for the interpreter."""

_log = EventLog("storage")


class StorageThread:
    """A `storage.Storage` that measures each change. It is on the way of every write, and a pool of
    threads would add its locks and a second future to each."""

    def __init__(
        self, storage: SqliteStorage, metrics: ServerMetrics, is_quiet: Callable[[], bool]
    ) -> None:
        self._is_quiet = is_quiet
        self._storage = storage
        self._metrics = metrics
        self._loop = asyncio.get_running_loop()
        self._since: Seconds | None = None
        self._work: SimpleQueue[tuple[Change, bytes] | None] = SimpleQueue()
        self._results: SimpleQueue[Exception | None] = SimpleQueue()
        self._is_awaited = False
        """Whether the event loop must be told of the result."""
        self._has_result = asyncio.Event()
        self._thread = Thread(target=self._run, name="storage", daemon=True)
        self._thread.start()

    def has_waited(self, seconds: Seconds) -> bool:
        """Whether a change is being saved, and has been for this long."""
        return self._since is not None and perf_counter() - self._since >= seconds

    async def save(self, change: Change, note: bytes) -> None:
        """Make a change durable; see `storage.Storage`."""
        self._since = start = perf_counter()
        self._work.put((change, note))
        try:
            error = self._results.get(self._is_quiet(), BRIEF)
        except Empty:
            error = await self._result()
        if error is not None:
            raise error
        self._since = None
        self._metrics.save_seconds.observe(seconds := perf_counter() - start)
        if seconds >= SLOW:
            _log.warning("slow disk", problem=f"a write has taken {seconds:.1f} s")

    def stop(self) -> None:
        """End the thread, after the change that it is saving."""
        self._work.put(None)
        self._thread.join()

    async def _result(self) -> Exception | None:
        self._is_awaited = True
        while self._results.empty():
            self._has_result.clear()
            await self._has_result.wait()
        self._is_awaited = False
        return self._results.get()

    def _run(self) -> None:
        for change, note in iter(self._work.get, None):
            try:
                self._storage.save_now(change, note)
            except Exception as error:  # `save` raises it
                self._results.put(error)
            else:
                self._results.put(None)
            if self._is_awaited:
                self._loop.call_soon_threadsafe(self._has_result.set)
