"""The unsynced changes of a server's names, in the order in which they reach the disk.

ext4 and XFS write all such changes to one journal. So a sync that needs one of them also stores all
earlier ones, and a power loss takes only the latest. All paths are private ones.
"""

import os
import shutil
import stat
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from raft_ref.aio.losses import Loss, next_change

_ADVICE = "sync its directory after it, as with os.fsync(os.open(directory, os.O_RDONLY))"


class _Change(NamedTuple):
    loss: Loss
    inodes: frozenset[int]
    """The files and directories whose sync makes it durable."""
    is_commit: bool
    """Whether it is the removal of a journal by which SQLite commits."""


class Journal:
    """The changes that a power loss may undo. ``durable`` returns what it leaves of a file."""

    def __init__(self, durable: Callable[[str], bytes]) -> None:
        self._durable = durable
        self._changes: list[_Change] = []

    def losses(self, *, with_commits: bool = True) -> list[Loss]:
        """Return the changes, from the oldest on; SQLite's commits only ``with_commits``."""
        return [change.loss for change in self._changes if with_commits or not change.is_commit]

    def add(
        self, note: str, undo: Callable[[], None], *synced_by: str, is_commit: bool = False
    ) -> None:
        """Note a change, which a sync of any of the paths ``synced_by`` makes durable."""

        def try_undo() -> None:
            with suppress(OSError):  # a logger, whose calls are not noted, may have moved the file
                undo()

        inodes = frozenset(os.lstat(path).st_ino for path in synced_by if os.path.lexists(path))
        self._changes.append(_Change(Loss(next_change(), note, try_undo), inodes, is_commit))

    def created(self, path: str, writer: str) -> None:
        """Note a new file, directory or link."""
        note = f"{writer}: the new {_name(path)} is lost: sync it, or its directory"
        self.add(note, lambda: _remove(path), path, os.path.dirname(path))

    def rename(self, source: str, target: str, call: Callable[[], None], writer: str) -> None:
        """Let ``call`` rename a file or a directory."""
        restore = self._saved(target)
        call()

        def undo() -> None:
            os.rename(target, source)
            restore()

        if not os.path.lexists(source):  # it stays if both are names of one file
            note = f"{writer}: this rename to {_name(target)} is lost: {_ADVICE}"
            self.add(note, undo, target, *map(os.path.dirname, (source, target)))

    def remove(self, path: str, call: Callable[[], None], writer: str) -> None:
        """Let ``call`` remove a file, or a directory with all that it holds."""
        restore = self._saved(path)
        call()
        if not os.path.lexists(path):
            note = f"{writer}: this removal of {_name(path)} is lost: {_ADVICE}"
            self.add(note, restore, os.path.dirname(path))

    def sync(self, path: str) -> None:
        """Make the changes durable that a sync of this file or directory needs."""
        if self._changes and os.path.lexists(path):
            inode = os.lstat(path).st_ino
            needed = (it.loss.number for it in self._changes if inode in it.inodes)
            self.commit(max(needed, default=-1))

    def commit(self, until: int | None = None) -> None:
        """Make the changes up to a `Loss.number` durable; by default, all."""
        self._changes = [it for it in self._changes if until is not None and it.loss.number > until]

    def _saved(self, path: str) -> Callable[[], None]:
        """Return a function that puts back what is now at ``path``, if anything."""
        if not os.path.lexists(path):
            return lambda: None
        mode = os.lstat(path).st_mode
        link = os.readlink(path) if stat.S_ISLNK(mode) else None
        content = self._durable(path) if stat.S_ISREG(mode) else None
        names = os.listdir(path) if stat.S_ISDIR(mode) else None
        below = [self._saved(os.path.join(path, name)) for name in names or ()]

        def restore() -> None:
            if link is not None:
                os.symlink(link, path)
            elif content is not None:
                Path(path).write_bytes(content)
                os.chmod(path, stat.S_IMODE(mode))
            elif names is not None:
                os.mkdir(path)
                for each in below:
                    each()

        return restore


def _name(path: str) -> str:
    return os.path.basename(path)


def _remove(path: str) -> None:
    if stat.S_ISDIR(os.lstat(path).st_mode):
        shutil.rmtree(path)
    else:
        os.unlink(path)
