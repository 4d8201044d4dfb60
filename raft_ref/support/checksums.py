"""Tells whether a directory still holds only what raft-ref has written.

raft-ref deletes old results. A user may have edited a saved run among them, or put notes beside it.
So such a directory has a list of its files, in the format of ``sha256sum``.
"""

import os
import shutil
from contextlib import suppress
from hashlib import file_digest
from pathlib import Path

CHECKSUMS = ".sha256sums"


def record(path: Path) -> None:
    """Add a file that was just written to the list of its directory.

    Raises:
        OSError: if that fails.
    """
    with (path.parent / CHECKSUMS).open("ab") as checksums:
        checksums.write(_line(path))


def remove_unless_changed(directory: Path) -> None:
    """Delete a directory, unless it has a file that is not as it was recorded."""
    with suppress(OSError):  # another process is removing it
        if _is_unchanged(directory):
            shutil.rmtree(directory)


def _is_unchanged(directory: Path) -> bool:
    checksums = directory / CHECKSUMS
    lines = set(checksums.read_bytes().splitlines(keepends=True)) if checksums.exists() else set()
    return all(
        _is_unchanged(path) if path.is_dir() else path.is_file() and _line(path) in lines
        for path in directory.iterdir()
        if path != checksums
    )


def _line(path: Path) -> bytes:
    with path.open("rb") as file:
        return os.fsencode(f"{file_digest(file, 'sha256').hexdigest()}  {path.name}\n")
