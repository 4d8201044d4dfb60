"""Describes a server's private files as the server expects them: by its own paths, in its time."""

from __future__ import annotations

import os
import time
from collections.abc import Iterable
from functools import cache
from typing import Any, Self

from raft_ref.aio.files import Files, temporary_directory, using

_TIMES = "st_atime", "st_mtime", "st_ctime"
_TICK = 1000
"""The least number of nanoseconds between two changes, so that their times keep their order."""


def note_change(files: Files, inode: int) -> None:
    """Give a file the present time. Single writes are not seen, only opening and syncing."""
    files.last_change = files.changed[inode] = max(time.time_ns(), files.last_change + _TICK)


def with_virtual_times(files: Files, status: os.stat_result) -> os.stat_result:
    """Return ``status`` with the time of `note_change`, if it describes such a file."""
    if (changed := files.changed.get(status.st_ino)) is None or status.st_dev != _device():
        return status
    named = {name: getattr(status, name) for name in ("st_blksize", "st_blocks", "st_rdev")}
    named |= dict.fromkeys(_TIMES, changed / 1e9) | {f"{name}_ns": changed for name in _TIMES}
    return os.stat_result((*status[:7], *[changed // 10**9] * 3), named)


@cache
def _device() -> int:
    with using(None):
        return os.stat(temporary_directory()).st_dev


class _Entry:
    """An `os.DirEntry` of a private directory, which the server calls ``directory``."""

    def __init__(self, directory: Any, entry: os.DirEntry[Any]) -> None:
        self.name, self.path = entry.name, os.path.join(directory, entry.name)
        self._entry = entry

    def __fspath__(self) -> Any:
        return self.path

    def __repr__(self) -> str:
        return repr(self._entry)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._entry, name)

    def stat(self, *, follow_symlinks: bool = True) -> os.stat_result:
        return os.stat(self.path, follow_symlinks=follow_symlinks)


class Listing:
    """The result of `os.scandir` for a private directory, which the server calls ``directory``."""

    def __init__(self, directory: str | bytes, entries: Iterable[os.DirEntry[Any]]) -> None:
        self._entries = iter([_Entry(directory, entry) for entry in entries])

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> _Entry:
        return next(self._entries)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """End the listing."""
        self._entries = iter([])
