"""The directory for files that raft-ref can make again."""

from __future__ import annotations

import errno
import os
from pathlib import Path


def user_cache() -> Path:
    """``raft-ref`` in the user's cache. A relative XDG_CACHE_HOME is invalid, and is ignored.

    Raises:
        OSError: if the user has no home directory.
    """
    for home in (os.environ.get("XDG_CACHE_HOME", ""), os.path.expanduser("~/.cache")):
        if os.path.isabs(home):
            return Path(home, "raft-ref")
    raise OSError(errno.ENOENT, "no home directory")
