"""Tracks the content of a server's files that survives a power loss.

A file's content is durable from its ``fsync`` on. Files are known by their inodes, so that neither
a rename nor a link makes content durable. A name is durable as soon as its file has been synced
once, as on ext4 and XFS; so a missing ``fsync`` of a directory is not found.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path


def regular_files(root: str) -> Iterator[tuple[str, int]]:
    """Yield the path and the inode of each regular file below ``root``."""
    for folder, _, names in sorted(os.walk(root)):
        for path in (os.path.join(folder, name) for name in sorted(names)):
            if (inode := _inode(path)) is not None:
                yield path, inode


def _inode(path: str) -> int | None:
    with suppress(OSError, ValueError):
        if stat.S_ISREG((status := os.lstat(path)).st_mode):
            return status.st_ino
    return None


class Durability:
    """The durable content of the files that need ``fsync``. All paths are private ones."""

    def __init__(self) -> None:
        self.synced: dict[int, bytes | None] = {}
        """For each such file, its content after a power loss; None if it would be missing."""
        self._writers: dict[int, str] = {}
        """For each of them, the place in the source that has last opened it."""
        self._always_durable: set[int] = set()

    def content(self, path: str) -> bytes | None:
        """Return what a power loss would leave at ``path``."""
        if (inode := _inode(path)) is None:
            return None
        return self.synced[inode] if inode in self.synced else Path(path).read_bytes()

    def opened(self, inode: int, before: bytes | None, writer: str) -> None:
        """Note that ``writer`` may change a file, whose `content` was ``before``."""
        if inode not in self._always_durable:
            self.synced[inode], self._writers[inode] = before, writer

    def keep_always(self, inode: int) -> None:
        """Take each write of a file to be durable, as with ``O_SYNC``."""
        self._always_durable.add(inode)
        self.synced.pop(inode, None)

    def sync(self, path: str) -> None:
        """Make the content of a file durable, or the names in a directory."""
        if os.path.isdir(path):
            for inode in (entry.inode() for entry in [*os.scandir(path)]):
                if self.synced.get(inode, b"") is None:
                    self.synced[inode] = b""
        elif (known := _inode(path)) in self.synced:
            self.synced[known] = Path(path).read_bytes()

    def renamed(self, target: str, replaced: bytes | None) -> None:
        """Note a rename to ``target``, whose `content` was ``replaced``. If the new file was never
        synced, a power loss undoes the rename."""
        if (inode := _inode(target)) is not None and self.synced.get(inode, b"") is None:
            self.synced[inode] = replaced

    def removed(self, status: os.stat_result) -> None:
        """Note that a name is gone. After its last name, a file's inode may be used again."""
        if status.st_nlink == 1:
            self.synced.pop(status.st_ino, None)
            self._always_durable.discard(status.st_ino)

    def lose_power(self, root: str) -> list[str]:
        """Reset the files below ``root``, and return the writers that lose something."""
        losers = []
        for path, inode in regular_files(root):
            if inode not in self.synced:
                continue
            file, content, status = Path(path), self.synced[inode], os.stat(path)
            if is_lost := file.read_bytes() != (content or b""):
                losers.append(self._writers[inode])
            if content is None:
                file.unlink()
                self.removed(status)
            elif is_lost:
                file.chmod(0o600)
                file.write_bytes(content)
                file.chmod(status.st_mode)
        return losers
