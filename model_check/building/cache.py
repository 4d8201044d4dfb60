"""The on-disk cache of compiled *adapters*, the programs through which the checker drives a Raft.

Compiling a library takes far longer than a quick check, so a build is kept for later commands.

Several raft-ref processes can share the cache. Each copy of a project has a directory, which one
process at a time reserves. Each library has one directory ``work``, in which one process at a time
builds, so that builds share their compiled dependencies. A finished build is renamed to
``builds/KEY``, where the key is a digest of its sources, and its files never change. A process
holds a shared lock on each build that it uses, which protects the build from removal.
"""

import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from model_check.building.errors import TargetError
from model_check.support.user_cache import user_cache

KEPT_BUILDS = 8
"""The number of most recently used builds that each library keeps, besides the builds in use."""
KEPT_COPIES = 16
"""The number of most recently used copies of projects that are kept, besides those in use."""
MOST_WORK_BYTES = 2 << 30
"""The size above which a work directory is emptied. It grows because Cargo keeps the output for
every compiler and version."""


def cache_directory() -> Path:
    """Return the directory of all libraries' builds.

    Raises:
        TargetError: if the user has no cache.
    """
    try:
        return (user_cache() / "libraries").resolve()
    except OSError as error:
        raise TargetError(f"{error.strerror}: set XDG_CACHE_HOME to an absolute path") from None


@contextmanager
def writing_to_cache() -> Iterator[None]:
    """Turn a failure to write a build into a `TargetError`."""
    try:
        yield
    except OSError as error:
        raise TargetError(
            f"cannot build in {cache_directory()}: {error}; set XDG_CACHE_HOME to a writable "
            "directory with free space"
        ) from None


def is_overgrown(work: Path) -> bool:
    """Return whether the files below ``work`` have more than `MOST_WORK_BYTES`."""
    return sum(path.lstat().st_size for path in work.rglob("*")) > MOST_WORK_BYTES


def reserved_directory(name: str) -> Path:
    """Lock a directory for a copy of a project until this process ends, and return it.

    It still has the files that an earlier process left under ``name``. Old directories are removed.
    """
    from filelock import FileLock  # not at the top, since it is slow to import

    copies = cache_directory() / "projects"
    number = 0
    copies.mkdir(parents=True, exist_ok=True)
    with FileLock(copies.parent / "projects.lock"):
        while _try_lock(path := copies / f"{name}-{number}") is None:
            number += 1
        os.utime(path)
        _remove_unused(copies, KEPT_COPIES)
    return path


def _try_lock(path: Path) -> int | None:
    """Create a directory if necessary, and lock it. Return the descriptor; None if it is in use."""
    path.mkdir(exist_ok=True)
    descriptor = os.open(path, os.O_RDONLY)
    if flock(descriptor, "LOCK_EX", waits=False):
        return descriptor
    os.close(descriptor)
    return None


def _remove_unused(folder: Path, kept: int) -> None:
    """Remove the directories in ``folder``, except the ``kept`` newest and those in use."""
    by_use = sorted(filter(Path.is_dir, folder.iterdir()), key=lambda it: -it.stat().st_mtime_ns)
    for path in by_use[kept:]:
        if (descriptor := _try_lock(path)) is not None:
            with suppress(OSError):  # a container may have left files of another user
                _remove(path, folder.parent)
            os.close(descriptor)


def _remove(path: Path, root: Path) -> None:
    """Delete a directory below the locked ``root``. It is renamed first, so that a killed process
    leaves no partial build."""
    for folder, _, _ in os.walk(path):
        os.chmod(folder, 0o700)  # a build may have left it read-only
    trash = root / "trash"
    shutil.rmtree(trash, ignore_errors=True)
    shutil.rmtree(path.rename(trash))


class BuildCache:
    """The builds of one library's adapter."""

    def __init__(self, name: str) -> None:
        self._root = cache_directory() / name
        self._builds = self._root / "builds"
        self.work = self._root / "work"

    def use(self, key: str, program: str) -> Path | None:
        """Return the directory of the build with this key; None unless it has the file ``program``.

        The build is marked as recently used, and stays locked against removal until this process
        ends.
        """
        path = self._builds / key
        try:
            descriptor = os.open(path, os.O_RDONLY)
        except FileNotFoundError:
            return None
        flock(descriptor, "LOCK_SH")
        with suppress(FileNotFoundError):  # the build was removed before the lock was granted
            if os.path.samestat(os.fstat(descriptor), path.stat()) and (path / program).exists():
                with suppress(OSError):  # a read-only cache
                    os.utime(path)
                return path
        os.close(descriptor)
        return None

    @contextmanager
    def locked(self, on_wait: Callable[[], None]) -> Iterator[int]:
        """Reserve the work directory, and yield the descriptor of the lock.

        ``on_wait`` is called first if another process holds the lock.
        """
        self._builds.mkdir(parents=True, exist_ok=True)
        with (self._root / "lock").open("w") as file:
            if not flock(file.fileno(), "LOCK_EX", waits=False):
                on_wait()
                flock(file.fileno(), "LOCK_EX")
            try:
                if is_overgrown(self.work):
                    _remove(self.work, self._root)
                self.work.mkdir(exist_ok=True)
                yield file.fileno()
            finally:  # closing is not enough: a compiler's daemon may have inherited the lock
                flock(file.fileno(), "LOCK_UN")

    def add(self, key: str, output: Path) -> None:
        """Move ``output`` into the cache, which must be `locked`, and remove old builds."""
        if (self._builds / key).exists():  # its program was deleted
            _remove(self._builds / key, self._root)
        _remove_unused(self._builds, KEPT_BUILDS - 1)
        output.rename(self._builds / key)


def flock(descriptor: int, operation: str, *, waits: bool = True) -> bool:
    """Apply the ``flock`` operation of this name, and return whether it was granted.

    `filelock` does not do here: these locks are on directories, or are inherited by a compiler.
    """
    import fcntl  # Windows lacks fcntl, but imports this module for its help texts

    try:
        fcntl.flock(descriptor, getattr(fcntl, operation) | (0 if waits else fcntl.LOCK_NB))
    except BlockingIOError:
        return False
    return True
