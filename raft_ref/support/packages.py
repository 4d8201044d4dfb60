"""Tells the files of installed packages from those of the user's project."""

import csv
import os
from contextlib import suppress
from functools import cache
from pathlib import Path


def is_installed(path: str) -> bool:
    """Return whether an installer has made a file or directory, also with ``--target``."""
    if "site-packages" in path or "dist-packages" in path:
        return True
    folder, name = os.path.split(os.path.abspath(path))
    return bool(name) and (name in _installed_in(folder) or is_installed(folder))


@cache
def _installed_in(folder: str) -> set[str]:
    names = set[str]()
    with suppress(OSError):
        for record in Path(folder).glob("*.dist-info/RECORD"):
            rows = csv.reader(record.read_text("utf-8", "replace").splitlines())
            names.update(row[0].partition("/")[0] for row in rows if row)
    return names
