"""The directory for files that raft-ref can make again."""

import errno
from contextlib import suppress
from pathlib import Path
from secrets import token_hex

from raft_ref.support.checksums import CHECKSUMS, remove_unless_changed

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

    A file in it can be removed in its turn only if it is `checksums.record`ed.

    Raises:
        OSError: if the cache cannot be written.
    """
    return result_directory(kind, token_hex(4))


def result_directory(kind: str, name: str) -> Path:
    """As `new_result_directory`, but the directory has this name, and may exist."""
    directory = pruned_folder(kind) / name
    directory.mkdir(0o700, exist_ok=True)
    (directory / CHECKSUMS).touch()
    return directory


def pruned_folder(kind: str) -> Path:
    """Return the cache's folder ``kind``, with room for one more directory of results.

    Its oldest directories are removed, except those in which the user has changed something.

    Raises:
        OSError: if the cache cannot be written.
    """
    root = user_cache() / kind
    size = 0
    root.mkdir(parents=True, exist_ok=True)
    with suppress(OSError):  # another process is removing the same directories
        results = (each.parent for each in root.glob(f"*/{CHECKSUMS}"))
        newest_first = sorted(results, key=lambda each: -(each / CHECKSUMS).stat().st_mtime_ns)
        for number, directory in enumerate(newest_first, start=1):
            size += sum(each.lstat().st_size for each in directory.iterdir())
            if number >= KEPT_RESULTS or size > KEPT_BYTES:
                remove_unless_changed(directory)
    return root
