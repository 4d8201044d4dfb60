"""A live server whose clock advances only while all running servers of its cluster make progress.

On a loaded machine, a server may wait a second for a processor or its disk. In real time, the
others would elect a new leader, and requests would fail. With this clock they wait too. A server
that has ended holds nobody up, so the timeouts still detect it.

Usage: as ``python -m raft_ref.cluster``.
"""

import asyncio
import fcntl
import mmap
import os
import sys
import time
from pathlib import Path

TICK = 0.02
"""The seconds between two reports of a server's time."""
MAX_LEAD = 0.06
"""The seconds by which a clock may be ahead of the oldest report."""
SLOTS = 8


class LockstepClock:
    """Each running process locks a slot of a shared file, and reports its time there."""

    def __init__(self, path):
        self._file = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
        os.ftruncate(self._file, 8 * SLOTS)
        self._reports = memoryview(mmap.mmap(self._file, 0)).cast("d")
        self._slot = next(slot for slot in range(SLOTS) if self._lock(slot, fcntl.LOCK_EX))
        self._real = time.monotonic()
        self._now = self._limit = max(self._reports) or self._real
        self._writes = []
        self.report()

    def _lock(self, slot, mode):
        try:
            fcntl.lockf(self._file, mode | fcntl.LOCK_NB, 1, slot)
        except BlockingIOError, PermissionError:
            return False
        return True

    def _is_running(self, slot):
        if slot == self._slot or not self._lock(slot, fcntl.LOCK_SH):
            return True
        fcntl.lockf(self._file, fcntl.LOCK_UN, 1, slot)
        return False

    def now(self):
        before, self._real = self._real, time.monotonic()
        unlimited = self._now + self._real - before
        if unlimited > self._limit:
            reports = (at for slot, at in enumerate(self._reports) if at and self._is_running(slot))
            self._limit = max(self._limit, min(reports) + MAX_LEAD)
        self._now = min(unlimited, self._limit)
        return self._now

    def report(self):
        if not self._writes:
            self._reports[self._slot] = self._now

    def stopped_during(self, write):
        """Wrap a function that waits for the disk, perhaps in another thread."""

        def wrapped(*arguments, **keywords):
            self._writes.append(write)
            try:
                return write(*arguments, **keywords)
            finally:
                self._writes.pop()
                self.report()

        return wrapped


def install():
    """Give the clock to the server whose settings are the first argument of this process."""
    clock = LockstepClock(Path(sys.argv[1]).parent.with_name("clock"))

    class Loop(asyncio.SelectorEventLoop):
        time = clock.now

        def tick(self):
            self.call_later(TICK, self.tick)
            clock.report()

    def run(coroutine):
        with asyncio.Runner(loop_factory=Loop) as runner:
            runner.get_loop().tick()
            return runner.run(coroutine)

    # Imported only now, so that the other servers wait during the imports too.
    from raft_ref.cluster.io import open_requests, storage_thread
    from raft_ref.cluster.io.sqlite import SqliteStorage

    asyncio.run = run
    open_requests.perf_counter = storage_thread.perf_counter = clock.now
    SqliteStorage.save_now = clock.stopped_during(SqliteStorage.save_now)
    SqliteStorage.update_record = clock.stopped_during(SqliteStorage.update_record)


if __name__ == "__main__":
    install()
    from raft_ref.cluster.__main__ import main

    main()
