"""The directory for files that raft-ref can make again."""

from __future__ import annotations

import errno
import os
import shutil
from contextlib import suppress
from pathlib import Path
from tempfile import mkdtemp

KEPT_RESULTS, KEPT_BYTES = 100, 100 << 20
"""Older results of a kind are removed beyond either limit."""


def user_cache() -> Path:
    """``raft-ref`` in the user's cache. A relative XDG_CACHE_HOME is invalid, and is ignored.

    Raises:
        OSError: if the user has no home directory.
    """
    for home in (os.environ.get("XDG_CACHE_HOME", ""), os.path.expanduser("~/.cache")):
        if os.path.isabs(home):
            return Path(home, "raft-ref")
    raise OSError(errno.ENOENT, "no home directory")


def new_result_directory(kind: str) -> Path:
    """Return a new private directory in the cache's folder ``kind``, and remove the oldest there.

    Raises:
        OSError: if the cache cannot be written.
    """
    root, size = user_cache() / kind, 0
    root.mkdir(parents=True, exist_ok=True)
    with suppress(OSError):  # another process is removing the same directories
        newest_first = sorted(root.iterdir(), key=lambda each: -each.stat().st_mtime_ns)
        for number, directory in enumerate(newest_first, start=1):
            size += sum(each.stat().st_size for each in directory.glob("*"))
            if number >= KEPT_RESULTS or size > KEPT_BYTES:
                shutil.rmtree(directory, ignore_errors=True)
    return Path(mkdtemp(prefix="", dir=root))
