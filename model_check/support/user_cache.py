"""The directory for files that raft-ref can make again."""

import errno
import shutil
from contextlib import suppress
from pathlib import Path
from tempfile import mkdtemp

KEPT_RESULTS = 100
KEPT_BYTES = 100 << 20
"""Older results of a kind are removed beyond either limit."""


def user_cache() -> Path:
    """``raft-ref`` in the user's cache, such as ``~/.cache``, or in XDG_CACHE_HOME if that is set.

    Raises:
        OSError: if the user has no home directory.
    """
    from platformdirs import user_cache_path  # not in a browser, where this module is imported, too

    try:
        return user_cache_path("raft-ref", appauthor=False)
    except RuntimeError:
        raise OSError(errno.ENOENT, "no home directory") from None


def new_result_directory(kind: str) -> Path:
    """Return a new private directory in the cache's folder ``kind``, and remove the oldest there.

    Raises:
        OSError: if the cache cannot be written.
    """
    root = user_cache() / kind
    size = 0
    root.mkdir(parents=True, exist_ok=True)
    with suppress(OSError):  # another process is removing the same directories
        newest_first = sorted(root.iterdir(), key=lambda each: -each.stat().st_mtime_ns)
        for number, directory in enumerate(newest_first, start=1):
            size += sum(each.stat().st_size for each in directory.glob("*"))
            if number >= KEPT_RESULTS or size > KEPT_BYTES:
                shutil.rmtree(directory, ignore_errors=True)
    return Path(mkdtemp(prefix="", dir=root))
