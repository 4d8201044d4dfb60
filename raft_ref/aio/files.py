"""Gives each simulated server a file system of its own, although all run in one process.

As in an overlay file system, every path that a server writes is moved below its private temporary
directory. So two servers that both write ``raft.log`` get different files, and the user's real
files never change. A path that a server has not written is read from the real file system, as a
configuration file must be.

`sandbox.file_functions` patches ``open`` and the functions of `os`, which then call `Files.locate`
on the files of the running server, `Files.current`.
"""

import errno
import os
import shutil
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import cache
from itertools import count
from typing import Any, ClassVar
from weakref import WeakSet

from raft_ref.aio.file_uses import FileUses
from raft_ref.aio.unsynced import UnsyncedFiles
from raft_ref.support.landlock import SHARED_MEMORY
from raft_ref.support.scratch import claim_directory

WRITING = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
"""The flags with which opening a file may change it."""
_numbers = count()
_LONGEST_PATH = 1024


@cache
def temporary_directory() -> str:
    """Return the directory with the private files of this process."""
    return claim_directory()[0]


def absolute(path: Any, directory: int | None = None) -> str:
    """Return the absolute path of a descriptor, or of a path from the descriptor ``directory``."""
    if not isinstance(path, int):
        start = "" if directory is None or directory < 0 else absolute(directory)
        return os.path.abspath(os.path.join(start, os.fsdecode(path)))
    if sys.platform == "darwin":
        import fcntl

        return os.fsdecode(fcntl.fcntl(path, fcntl.F_GETPATH, bytes(_LONGEST_PATH)).rstrip(b"\0"))
    with using(None):
        return os.readlink(f"/proc/self/fd/{path}")


class Files:
    """The files of one server. Call the methods only while no files are `current`."""

    current: ClassVar[Files | None] = None
    """The files that the patched functions use."""
    initial: ClassVar[Files | None] = None
    """The files that were written while the Raft was imported. Each server starts with a copy."""
    hidden: ClassVar[set[str]] = set()
    """Real files that some server writes: the user's data, which no server may start from."""
    shared: ClassVar[list[str]] = []
    """Real files that stay writable: those of raft-ref's probes."""
    read: ClassVar[dict[str, None] | None] = None
    """While they are recorded: the real paths that servers have looked at."""
    sync_in_c: ClassVar[str] = ""
    """The function of the C library by which the Raft syncs, unseen by the kit, if any."""

    def __init__(self) -> None:
        self.root = f"{temporary_directory()}/{next(_numbers)}"
        self.is_down = False
        self.has_stored = False
        self.handles = WeakSet[Any]()
        self.descriptors: set[int] = set()
        self.databases: dict[Any, float] = {}
        """For each connection of SQLite, the seconds that it waits for a lock."""
        self.database_paths: dict[Any, str] = {}
        """For each open connection of SQLite to a file, its private path."""
        self.unsynced = UnsyncedFiles(self.root)
        self.uses = FileUses(self.root)
        self.faults: Any = None
        """The server's `DiskFaults`, if it has any."""
        self.changed: dict[int, int] = {}
        """By inode, the virtual time in nanoseconds at which a written file last changed."""
        self.last_change = 0
        self.has_links = False
        self.cwd = ""
        """The working directory, if the server has changed it."""
        self._written: set[str] = set()
        self._removed: tuple[str, ...] = ()
        """The real directories that the server has removed or renamed, each with a last slash."""
        self._is_used = False
        if self.initial and self.initial._is_used:
            self._is_used = True
            self.has_links = self.initial.has_links
            self.cwd = self.initial.cwd
            shutil.copytree(self.initial.root, self.root, symlinks=True)

    def locate(self, path: str, *, writes: bool, follows: bool = True) -> str:
        """The path to use in place of ``path``. If it ``follows``, a last link is resolved."""
        real = self.own_path(path, follows=follows)
        is_special = real.startswith(("/dev/", "/proc/")) and not real.startswith(SHARED_MEMORY)
        if is_special or real in self.shared or not path:
            return path
        if self.is_down:
            raise OSError(errno.EIO, "the server has crashed", path)
        slash = "/" if path.endswith("/") else ""
        private = self.root + real
        if real in self._written or real.startswith(self._removed):
            return private + slash
        if not writes:
            # Read the real file only if it exists, and no server has a version of its own.
            is_own = real in self.hidden or os.path.lexists(private) or not os.path.lexists(real)
            if not is_own and self.read is not None:
                self.read[real] = None
            return (private if is_own else real) + slash
        self._written.add(real)
        self._is_used = True
        if os.path.isfile(real) and self is not self.initial:
            self.hidden.add(real)
        directory = real
        # Mirror only the directories that really exist, so that a missing one is still an error.
        while not os.path.isdir(directory):
            directory = os.path.dirname(directory)
        os.makedirs(self.root + directory, exist_ok=True)
        return private + slash

    def own_path(self, path: str, *, follows: bool = True) -> str:
        """The absolute path as the server sees it. Its own links are resolved here, since they may
        lead to real files."""
        path = os.path.join(self.cwd or os.getcwd(), path).removeprefix(self.root) or "/"
        if self.has_links:
            folder, name = (path, "") if follows else os.path.split(path.rstrip("/"))
            resolved = os.path.realpath(self.root + folder).removeprefix(self.root)
            path = os.path.join(resolved or "/", name)
        return os.path.normpath(path)

    def note_removal(self, private: str) -> None:
        """Hide the real files below a directory that is gone."""
        if os.path.isdir(real := private.removeprefix(self.root)):
            self._removed += (os.path.join(real, ""),)

    def crash(self) -> None:
        """Close everything, and lose Python's buffers and open transactions."""
        import fcntl

        for handle in [*self.handles]:
            with suppress(OSError, ValueError), open(os.devnull, "r+b") as nowhere:
                fcntl.flock(handle, fcntl.LOCK_UN)  # a mapping or a duplicate would keep the lock
                # Closing flushes the buffer, which must not reach the file.
                os.dup2(nowhere.fileno(), handle.fileno())
                handle.close()
        while self.descriptors:
            with suppress(OSError):
                descriptor = self.descriptors.pop()
                fcntl.flock(descriptor, fcntl.LOCK_UN)
                os.close(descriptor)
        self.unsynced.databases.note_crash()
        self.database_paths.clear()
        while self.databases:
            self.databases.popitem()[0].close()
        self.cwd = self.initial.cwd if self.initial else ""

    @contextmanager
    def copied(self) -> Iterator[Callable[[], None]]:
        """Copy all files, and provide a function that replaces the files by that copy."""

        def copy_file(source: str, target: str) -> None:
            if os.path.isfile(source):  # a pipe has no content
                shutil.copy2(source, target)

        def put_back() -> None:
            shutil.rmtree(self.root)
            os.rename(copy, self.root)

        os.makedirs(self.root, exist_ok=True)
        self._is_used = True
        copy = shutil.copytree(
            self.root, f"{self.root}-copy", symlinks=True, copy_function=copy_file
        )
        try:
            yield put_back
        finally:
            shutil.rmtree(copy, ignore_errors=True)

    def remove(self) -> None:
        """Delete all files."""
        if self._is_used:
            shutil.rmtree(self.root, ignore_errors=True)


@contextmanager
def using(files: Files | None) -> Iterator[None]:
    """Make ``files`` current; with None, the real files."""
    before, Files.current = Files.current, files
    try:
        yield
    finally:
        Files.current = before
