"""Makes a directory for the private files of simulated servers, in memory if the system can."""

import os
import shutil
import tempfile
from contextlib import suppress
from pathlib import Path

from raft_ref.support.landlock import SHARED_MEMORY


def _parent() -> str:
    return SHARED_MEMORY if os.access(SHARED_MEMORY, os.W_OK) else tempfile.gettempdir()


def delete_unclaimed() -> None:
    """Delete each such directory whose lock is free, such as that of a killed process."""
    import fcntl  # Windows lacks it, and must still be able to collect a test that imports the kit

    for old in Path(_parent()).glob("raft-ref-files-*"):
        with suppress(OSError), open(old / "lock", "rb") as stale:
            fcntl.flock(stale, fcntl.LOCK_EX | fcntl.LOCK_NB)
            shutil.rmtree(old)


def claim_directory() -> tuple[str, int]:
    """Return a new directory, and the descriptor of its lock. Also call `delete_unclaimed`."""
    import fcntl

    delete_unclaimed()
    path = os.path.realpath(tempfile.mkdtemp(prefix="raft-ref-files-", dir=_parent()))
    fcntl.flock(lock := os.open(f"{path}/new", os.O_CREAT, 0o600), fcntl.LOCK_EX)
    os.rename(f"{path}/new", f"{path}/lock")
    return path, lock
