"""Finds the files that arguments stand for, and puts rotated logs in the order of their writing."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from pathlib import Path

from raft_ref.files.errors import InputError

_DATE = r"\d{4}-?[01]\d-?[0-3]\d(?:[-T_.:]?\d+)*Z?"
_AFTER = re.compile(rf"(?P<log>.+?)(?:[-._](?P<date>{_DATE})|\.(?P<age>\d{{1,4}}))")
"""As logrotate, Python, Docker and the kubelet name them: s1.log.2, s1.log-20240131."""
_WITHIN = re.compile(rf"(.+?)(?:[-._](?P<date>{_DATE})|\.(?P<age>\d{{1,4}}))(\.[A-Za-z]+)")
"""As lumberjack, log4j and logback do: s1-2024-01-31T10-00-00.000.log, s1.2.log."""


def files_in(paths: Iterable[Path]) -> list[Path]:
    """The files among ``paths``, and those in the directories, at any depth, unless hidden.

    Raises:
        InputError: if a file is given twice, or a directory has none.
        OSError: if a directory cannot be read.
    """
    found: dict[object, Path] = {}
    for path in paths:
        is_directory = str(path) != "-" and path.is_dir()
        files = list(_descend(path)) if is_directory else [path]
        if not files:
            raise InputError("the directory has no files", "check its name", file=str(path))
        for file in files:
            if _identity(file) in found:
                raise InputError("a file is given twice", "give it once", file=str(file))
            found[_identity(file)] = file
    return list(found.values())


def _identity(path: Path) -> object:
    if str(path) == "-":
        return None
    status = path.stat()
    return (status.st_dev, status.st_ino) if status.st_ino else path.resolve()


def _descend(top: Path) -> Iterator[Path]:
    seen, waiting = {_identity(top)}, [top]
    while waiting:
        entries = [each for each in waiting.pop().iterdir() if not each.name.startswith(".")]
        entries.sort(key=lambda each: (each.is_symlink(), _natural(each.name)))
        inner = []
        for each in entries:
            # Links within a directory, such as "latest", are no mistake.
            if (each.is_file() or each.is_dir()) and _identity(each) not in seen:
                seen.add(_identity(each))
                if each.is_dir():
                    inner.append(each)
                else:
                    yield each
        waiting += reversed(inner)


def _natural(name: str) -> list[tuple[int, str]]:
    """The key that sorts s2 before s10."""
    parts = re.findall(r"([0-9]*)([^0-9]*)", name)
    return [(int(number or -1), text) for number, text in parts]


def logs_of(files: Iterable[Path]) -> list[list[Path]]:
    """The files, grouped into logs. A log that was rotated has several, with the oldest first.

    >>> names = "a.log a.log.1 a.log.10.gz b.log b-2024-01-31.log".split()
    >>> [[each.name for each in log] for log in logs_of(map(Path, names))]
    [['a.log.10.gz', 'a.log.1', 'a.log'], ['b-2024-01-31.log', 'b.log']]
    """
    logs: dict[Path, list[tuple[object, Path]]] = {}
    for file in files:
        name, order = _rotation(file.name.removesuffix(".gz"))
        logs.setdefault(file.parent / name, []).append((order, file))
    return [[file for _, file in sorted(parts)] for parts in logs.values()]


def _rotation(name: str) -> tuple[str, tuple[int, list[tuple[int, str]]]]:
    """The name of the log that a file is part of, and the key that sorts its parts by time."""
    if found := _WITHIN.fullmatch(name):
        log = found[1] + found[4]
    elif found := _AFTER.fullmatch(name):
        log = found["log"]
    else:
        return name, (2, [])
    if found["date"]:
        return log, (0, _natural(found["date"]))
    return log, (1, [(-int(found["age"]), "")])
