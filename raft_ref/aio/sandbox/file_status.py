"""Makes ``os.stat`` report virtual times for a simulated server's files.

The real times would differ between runs, and would not fit the server's own clock. That matters to
a Raft that picks its newest snapshot by its time of modification. `file_functions` calls this.
"""

import os
import time
from functools import cache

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
