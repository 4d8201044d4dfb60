"""The cache of built adapters.

Each library has one directory ``work``, in which one process at a time builds, so that builds share
their compiled dependencies. A finished build is renamed to ``builds/KEY``, and its files never
change. A process holds a shared lock on each build that it uses, which protects it from removal.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from model_check.kernel.user_cache import user_cache
from model_check.libraries.catalogue import LibraryError

KEPT_BUILDS = 8
"""For each library, besides those in use."""
MOST_WORK_BYTES = 2 << 30
"""A larger work directory is emptied: Cargo keeps the output for every compiler and version."""


def cache_directory() -> Path:
    """The directory of all libraries' builds.

    Raises:
        LibraryError: if the user has no cache.
    """
    try:
        return (user_cache() / "libraries").resolve()
    except OSError as error:
        raise LibraryError(f"{error.strerror}: set XDG_CACHE_HOME to an absolute path") from None


class BuildCache:
    """The builds of one library's adapter."""

    def __init__(self, name: str) -> None:
        self._root = cache_directory() / name
        self._builds = self._root / "builds"
        self.work = self._root / "work"

    def use(self, key: str, program: str) -> Path | None:
        """The build with this key, if it has ``program``. It stays until this process ends."""
        path = self._builds / key
        try:
            descriptor = os.open(path, os.O_RDONLY)
        except FileNotFoundError:
            return None
        _flock(descriptor, "LOCK_SH")
        with suppress(FileNotFoundError):  # it was removed before the lock was granted
            if os.path.samestat(os.fstat(descriptor), path.stat()) and (path / program).exists():
                with suppress(OSError):  # a read-only cache
                    os.utime(path)
                return path
        os.close(descriptor)
        return None

    @contextmanager
    def locked(self, on_wait: Callable[[], None]) -> Iterator[int]:
        """Reserve the work directory, and yield the descriptor of the lock."""
        self._builds.mkdir(parents=True, exist_ok=True)
        with (self._root / "lock").open("w") as file:
            if not _flock(file.fileno(), "LOCK_EX", waits=False):
                on_wait()
                _flock(file.fileno(), "LOCK_EX")
            try:
                if sum(each.lstat().st_size for each in self.work.rglob("*")) > MOST_WORK_BYTES:
                    self._remove(self.work)
                self.work.mkdir(exist_ok=True)
                yield file.fileno()
            finally:  # closing is not enough: a compiler's daemon may have inherited the lock
                _flock(file.fileno(), "LOCK_UN")

    def add(self, key: str, output: Path) -> None:
        """Move ``output`` into the cache, which must be `locked`, and remove old builds."""
        if (self._builds / key).exists():  # its program was deleted
            self._remove(self._builds / key)
        by_use = sorted(self._builds.iterdir(), key=lambda each: -each.stat().st_mtime_ns)
        output.rename(self._builds / key)
        for path in filter(Path.is_dir, by_use[KEPT_BUILDS - 1 :]):
            descriptor = os.open(path, os.O_RDONLY)
            try:
                if _flock(descriptor, "LOCK_EX", waits=False):
                    self._remove(path)
            finally:
                os.close(descriptor)

    def _remove(self, path: Path) -> None:
        """Rename it first, so that a killed process leaves no half of it."""
        trash = self._root / "trash"
        shutil.rmtree(trash, ignore_errors=True)
        shutil.rmtree(path.rename(trash))


def _flock(descriptor: int, operation: str, *, waits: bool = True) -> bool:
    import fcntl  # Windows has none, and imports this module for its help texts

    try:
        fcntl.flock(descriptor, getattr(fcntl, operation) | (0 if waits else fcntl.LOCK_NB))
    except BlockingIOError:
        return False
    return True
