"""The shipped schedules that reproduce the known bugs of a library.

A schedule is a text file with the steps of one run. ``raft-ref conform replay NAME --library
LIBRARY`` plays the file ``findings/NAME.txt`` in the library's folder.
"""

from __future__ import annotations

from pathlib import Path

from model_check.libraries.catalogue import Library


def shipped_schedules(library: Library) -> dict[str, Path]:
    """Return the paths of the library's schedules by name, in alphabetical order."""
    return dict(sorted((path.stem, path) for path in library.directory.glob("findings/*.txt")))
