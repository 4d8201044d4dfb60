"""Reads and writes the snapshot files of a live server, in threads, so that its Raft goes on.

The server's logic only describes such work, as *jobs* (`raft_ref.cluster.server.jobs`).
`JobThreads` runs them on the real directory, `DirectoryFiles`, and reports each result back as an
input.
"""

import asyncio
import errno
import os
import shutil
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from raft_ref.cluster.io.durable import sync
from raft_ref.cluster.io.logs import log_failure
from raft_ref.cluster.io.storage_errors import damaged
from raft_ref.cluster.server.jobs import SYNC_EVERY, FileJob, JobDone, WriteSnapshot, load, run_job
from raft_ref.cluster.server.snapshot_format import DamagedSnapshot
from raft_ref.cluster.server.state_machine import MachineImage
from raft_ref.cluster.server.storage import SnapshotFile, StorageError


class DirectoryFiles:
    """A `jobs.SnapshotFiles`; see there for its methods."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.is_closed = False
        """Once it is set, a job that reads or writes fails, so that the server can stop soon."""

    def names(self) -> list[str]:
        """The names of all files."""
        return [each.name for each in self._directory.iterdir()]

    def size(self, name: str) -> int:
        """The size of a file."""
        try:
            return (self._directory / name).stat().st_size
        except FileNotFoundError:
            return 0

    def room(self) -> int:
        """The free space on the disk."""
        return shutil.disk_usage(self._directory).free

    def read(self, name: str, offset: int, length: int) -> bytes:
        """Some bytes of a file."""
        with self._path(name).open("rb") as file:
            file.seek(offset)
            return file.read(length)

    def append(self, name: str, data: bytes) -> None:
        """Add bytes to a file."""
        with self._path(name).open("ab") as file:
            file.write(data)

    def sync(self, name: str) -> None:
        """Make a file and its name durable."""
        sync(self._directory / name)
        sync(self._directory)

    def remove(self, name: str) -> None:
        """Delete a file, a large one piece by piece: while a file system frees hundreds of
        megabytes, no write of the log completes."""
        path = self._directory / name
        for size in range(self.size(name) - SYNC_EVERY, 0, -SYNC_EVERY):
            if path.is_symlink() or path.stat().st_nlink > 1:
                break  # the content has another name, perhaps in a backup
            os.truncate(self._path(name), size)
            sync(path)
        if not self.is_closed:  # a transfer that the stop has cut short is resumed
            path.unlink(missing_ok=True)

    def _path(self, name: str) -> Path:
        if self.is_closed:
            raise OSError(errno.ECANCELED, "the server is stopping")
        if (path := self._directory / name).is_fifo():  # opening it would block
            raise OSError(errno.ESPIPE, "it is a named pipe")
        return path


type LoadedSnapshot = tuple[SnapshotFile, MachineImage]


def open_snapshot(directory: Path, file: SnapshotFile | None) -> LoadedSnapshot | None:
    """At a start: load the snapshot that the database names, if any.

    Raises:
        StorageError: if it is missing or damaged.
    """
    if file is None:
        return None
    path = directory / file.name
    try:
        return file, load(file, DirectoryFiles(directory))
    except (DamagedSnapshot, FileNotFoundError) as error:
        problem = "it is missing" if isinstance(error, FileNotFoundError) else error
        raise damaged(path, str(problem)) from None
    except OSError as error:
        raise StorageError(f"cannot use {path}: {error.strerror}") from None


class JobThreads:
    """Runs jobs in the order that `jobs` requires: one thread writes, and one does the rest."""

    def __init__(self, directory: Path, on_done: Callable[[JobDone], None]) -> None:
        self._files = DirectoryFiles(directory)
        self._on_done = on_done
        self._writer = ThreadPoolExecutor(1, "snapshot")
        self._other = ThreadPoolExecutor(1, "chunks")
        self._tasks: set[asyncio.Task[None]] = set()

    def start(self, job: FileJob) -> None:
        """Have a job done."""
        pool = self._writer if isinstance(job, WriteSnapshot) else self._other
        done = asyncio.get_running_loop().run_in_executor(pool, run_job, job, self._files)
        task = asyncio.create_task(self._report(done), name=type(job).__name__)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        task.add_done_callback(log_failure)

    def stop(self) -> None:
        """Abandon all jobs, and wait until the threads no longer touch the files."""
        self._files.is_closed = True
        for task in self._tasks:
            task.cancel()
        for pool in (self._writer, self._other):
            pool.shutdown(cancel_futures=True)

    async def _report(self, done: asyncio.Future[JobDone]) -> None:
        self._on_done(await done)
