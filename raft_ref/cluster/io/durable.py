"""Syncs the files of a live Raft server, and the directories that name them, to the disk.

Raft is safe only if what a server has stored survives a power cut.

A file survives a power cut only if its content was synced, and also its name in each directory
above it. A process that was killed may have left any of these undone, and the next one cannot tell:
it reads what the kernel holds in memory. So a server syncs all that it reads at a start.
"""

import os
import sys
from contextlib import suppress
from pathlib import Path


def sync(path: Path) -> None:
    """Make the content of a file, or the names in a directory, durable.

    It must not be a database that this process has open: closing any descriptor of a file releases
    the process's locks on it.

    Raises:
        OSError: if that fails.
    """
    handle = os.open(path, os.O_RDONLY)
    try:
        sync_open(handle)
    finally:
        os.close(handle)


def sync_open(handle: int) -> None:
    """Make the content of an open file durable. Raises `OSError`."""
    os.fsync(handle)
    if sys.platform == "darwin":  # where fsync leaves it in the cache of the drive
        import fcntl

        with suppress(OSError):  # not all file systems can
            fcntl.fcntl(handle, fcntl.F_FULLFSYNC)


def drop_cache(path: Path) -> None:
    """Have a file read from the disk again, if it exists. The warning of `sync` applies.

    After a sync has failed, Linux keeps the pages that it could not write, and takes them for
    clean. A later sync then succeeds without writing them.
    """
    if hasattr(os, "posix_fadvise"):
        with suppress(OSError), path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def sync_names(directory: Path) -> None:
    """Make the names in a directory durable, and the path that leads to it.

    Raises:
        OSError: if that fails for the directory itself. One above it may be unreadable, or on a
            file system that cannot be written; then the server has not changed it.
    """
    sync(directory)
    for parent in dict.fromkeys((*directory.resolve().parents, *directory.absolute().parents)):
        with suppress(OSError):
            sync(parent)


def write_durably(path: Path, content: str | bytes) -> None:
    """Write a small, private file, whole or not at all. Raises `OSError`."""
    new = beside(path, ".new")
    new.unlink(missing_ok=True)
    with open(os.open(new, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
        file.write(content.encode() if isinstance(content, str) else content)
        file.flush()
        sync_open(file.fileno())
    new.replace(path)
    sync_names(path.parent)


def beside(path: Path, suffix: str) -> Path:
    """The file whose name is that of ``path`` with a suffix."""
    return path.with_name(path.name + suffix)
