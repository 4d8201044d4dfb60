"""A server's private files: every path that it writes is moved below a temporary directory.

A path that it has not written is read from the real file system, as a configuration file must be.
"""

from __future__ import annotations

import errno
import os
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cache
from itertools import count
from pathlib import Path
from typing import Any, ClassVar
from weakref import WeakSet

from raft_ref.files.landlock import SHARED_MEMORY
from raft_ref.files.scratch import claim_directory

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

    def __init__(self) -> None:
        self.root = f"{temporary_directory()}/{next(_numbers)}"
        self.is_down = False
        self.has_stored = False
        self.handles = WeakSet[Any]()
        self.descriptors: set[int] = set()
        self.databases: list[Any] = []
        self.durable: dict[str, bytes | None] = {}
        """For each file that needs ``fsync``, what a power loss leaves of it."""
        self.writers: dict[str, str] = {}
        """For each of them, the place in the source that has last opened it."""
        self._written: set[str] = set()
        self._is_used = False
        if self.initial and self.initial._is_used:
            self._is_used = True
            shutil.copytree(self.initial.root, self.root)

    def locate(self, path: str, *, writes: bool) -> str:
        """The path to use in place of ``path``."""
        real = os.path.abspath(path).removeprefix(self.root)
        is_special = real.startswith(("/dev/", "/proc/")) and not real.startswith(SHARED_MEMORY)
        if is_special or real in self.shared:
            return path
        if self.is_down:
            raise OSError(errno.EIO, "the server has crashed", path)
        private = self.root + real
        if real in self._written:
            return private
        if not writes:
            return private if real in self.hidden or os.path.lexists(private) else real
        self._written.add(real)
        self._is_used = True
        if os.path.isfile(real) and self is not self.initial:
            self.hidden.add(real)
        directory = real
        while not os.path.isdir(directory):
            directory = os.path.dirname(directory)
        os.makedirs(self.root + directory, exist_ok=True)
        return private

    def sync(self, descriptor: int | None) -> None:
        """Make the present content of an open file durable; with None, that of all files."""
        status = None if descriptor is None else os.fstat(descriptor)
        for path in self.durable:
            with suppress(FileNotFoundError):
                if status is None or os.path.samestat(status, os.stat(path)):
                    self.durable[path] = Path(path).read_bytes()

    def renamed(self, source: str, target: str) -> None:
        """Record a rename. It is durable at once if the file was synced."""
        if source not in self.durable:
            self.durable.pop(target, None)
            return
        self.writers[target] = self.writers.pop(source)
        if (content := self.durable.pop(source)) is None:
            self.durable.setdefault(target, None)
        else:
            self.durable[target] = content

    def crash(self) -> None:
        """Close everything, and lose Python's buffers and open transactions."""
        for handle in [*self.handles]:
            with suppress(OSError, ValueError), open(os.devnull, "r+b") as nowhere:
                os.dup2(nowhere.fileno(), handle.fileno())
                handle.close()
        while self.descriptors:
            with suppress(OSError):
                os.close(self.descriptors.pop())
        while self.databases:
            self.databases.pop().close()

    def lose_power(self) -> list[str]:
        """Reset each file to its last ``fsync``, and return the `writers` that lose something."""
        losers = []
        for path, content in self.durable.items():
            if not (file := Path(path)).exists():
                continue
            if file.read_bytes() != (content or b""):
                losers.append(self.writers[path])
            if content is None:
                file.unlink()
            else:
                file.write_bytes(content)
        return losers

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
