"""Notices that a file has changed since the explorer read it.

The explorer loads code and recordings once, at its start. A page that kept silent about a later
edit would show the old code's violation under the name of the new.
"""

from collections.abc import Iterable
from hashlib import file_digest
from pathlib import Path
from typing import NamedTuple

from model_check.raft.tracing import shown_path


class _Version(NamedTuple):
    status: tuple[int, int]
    """The size and the time of the last change, which spare reading a file for each page."""
    digest: bytes


class WatchedFiles:
    """Files, each as it was when it was added."""

    def __init__(self) -> None:
        self._versions: dict[Path, _Version] = {}

    def add(self, paths: Iterable[Path]) -> None:
        """Watch those of ``paths`` that are regular files which can be read."""
        for path in {path.absolute() for path in paths} - self._versions.keys():
            if version := _version(path):
                self._versions[path] = version

    def changed(self) -> list[str]:
        """The names of the files that now have other contents, or are gone."""
        names = []
        for path, old in self._versions.items():
            new = _version(path, old)
            if new is not None and new.digest == old.digest:
                self._versions[path] = new
            else:
                names.append(shown_path(str(path)))
        return sorted(names)


def _version(path: Path, known: _Version | None = None) -> _Version | None:
    """The file as it is now; None if it cannot be read, or has another size than the ``known``."""
    try:
        found = path.stat()
        status = found.st_size, found.st_ctime_ns
        if known is not None and status == known.status:
            return known
        if not path.is_file() or (known is not None and found.st_size != known.status[0]):
            return None
        with path.open("rb") as file:
            return _Version(status, file_digest(file, "sha256").digest())
    except OSError:
        return None
