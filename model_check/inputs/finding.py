"""Expands the paths that a user gives as logs into files, and orders the parts of rotated logs.

The checks of a Raft's logs need each server's lines in the order in which they were written,
however its logger has split them.

These names are recognised, oldest first:

- ``s1.log.2.gz``, ``s1.log.1``, ``s1.log``: logrotate, Docker, Python.
- ``s1.log-20260105``, ``s1.log.1767650000``, ``s1.log.2026-01-06``,
  ``s1-2026-01-07T10-00-00.000.log``: logrotate, Python, the kubelet, lumberjack.
- ``s1.2.log``, ``s1.1.log``, ``s1.log``: logback.
- ``s1-1.log``, ``s1-2.log``, ``s1.log``: log4j, if the trace begins in the first file, and that
  file is not the newer one. The order ``s1.log.1``, ``s1.log.2`` also needs the first file to be a
  minute older.
- ``s1-12-31-2025-1.log``, ``s1-01-01-2026-1.log``: log4j; also with the day first, unless that
  allows another order.
- ``s1.log.001``, ``s1.log.002``; ``s1.log.part1``, ``s1.log.part2``: ``split``.
- ``s1.log.old``, ``s1.log``.

The older files may be in a subdirectory named ``old``, ``archive``, ``rotated`` or ``backup``.
"""

import re
from collections import deque
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from pathlib import Path

from model_check.inputs.sources import COMPRESSED_SUFFIXES
from raft_ref.support.errors import InputError

_DAY = r"\d{4}[-_.]?[01]\d[-_.]?[0-3]\d[-T_.:+0-9]*?(?:Z|UTC)?"
_YEAR_LAST = r"([0-3]\d)-([0-3]\d)-(20\d\d)"
_RISING = (
    *(_DAY, rf"(?:{_YEAR_LAST}|20\d\d-[01]\d)(?:[-.]\d{{1,4}})??"),
    *(r"1\d{9}(?:\d{3}){0,3}", r"(?<=\.)0\d\d+|(?<=[-_])0\d{3,}|part-?\d+"),
)
"""Dates, times since 1970, and counters as split writes them."""
_DATE = rf"(?:[-._]|(?<!\d)(?=20\d\d-?[01]\d))(?P<date>{'|'.join(_RISING)})"
_AGE = r"(?<=.)(?P<sign>[-._])(?P<age>[0-9]{1,5}|old|prev|previous)"
_MARK = rf"(?P<log>.*?)(?:{_DATE}|{_AGE})"
_AFTER = re.compile(f"{_MARK}(?P<suffix>)")
"""As logrotate, Python, Docker and the kubelet name them: s1.log.2, s1.log-20240131."""
_WITHIN = re.compile(rf"{_MARK}(?P<suffix>\.[A-Za-z]+)")
"""As lumberjack, log4j and logback do: s1-2024-01-31T10-00-00.000.log, s1.2.log."""
_ARCHIVE = re.compile(r"old|archives?|archived|rotated|backups?")
"""The names of directories to which the older parts of a log are moved."""
_COPY_SECONDS = 60
type _Order = tuple[int, list[tuple[int, str]]]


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


def hidden_in(paths: Iterable[Path]) -> list[Path]:
    """The hidden files and directories that `files_in` leaves out.

    Raises:
        OSError: if a directory cannot be read.
    """
    hidden: list[Path] = []
    for path in paths:
        if str(path) != "-" and path.is_dir():
            deque(_descend(path, hidden.append), maxlen=0)
    return sorted(hidden)


def _identity(path: Path) -> object:
    if str(path) == "-":
        return None
    status = path.stat()
    return (status.st_dev, status.st_ino) if status.st_ino else path.resolve()


def _descend(top: Path, on_hidden: Callable[[Path], None] = lambda _: None) -> Iterator[Path]:
    seen = {_identity(top)}
    waiting = [top]
    while waiting:
        entries = list(waiting.pop().iterdir())
        entries.sort(key=lambda each: (each.is_symlink(), _natural(each.name)))
        inner = []
        for each in entries:
            if each.name.startswith("."):
                on_hidden(each)
            # Links within a directory, such as "latest", are no mistake.
            elif (each.is_file() or each.is_dir()) and _identity(each) not in seen:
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


def logs_of(
    files: Sequence[Path], begins_log: Callable[[Path], bool] = lambda _: False
) -> list[list[Path]]:
    """The files, grouped into logs. A log that was rotated has several, with the oldest first.

    A file of which ``begins_log`` holds begins a new one. Most loggers give the oldest file the
    highest number. Log4j gives it the lowest, which shows in that and in the times of the files.

    >>> names = "a.log a.log.1 a.log.10.gz b.log b-2024-01-31.log".split()
    >>> [[each.name for each in log] for log in logs_of([*map(Path, names)])]
    [['a.log.10.gz', 'a.log.1', 'a.log'], ['b-2024-01-31.log', 'b.log']]

    Raises:
        InputError: if a file is there both compressed and as it is, or dates are ambiguous.
    """
    names: dict[Path, Path] = {}
    for file in files:
        name = _unpacked_name(file)
        names.setdefault(name, file)
        if names[name] != file:
            cause = f"a file is given twice, also as {names[name]}"
            raise InputError(cause, "give only one of them", file=str(file))
    logs: dict[Path, list[tuple[_Order, Path]]] = {}
    for name, file in names.items():
        log, order = _rotation(name, names)
        logs.setdefault(log, []).append((order, file))
    return [log for parts in logs.values() for log in _in_order(sorted(parts), begins_log)]


def rotated_parts(log: Path, files: Iterable[Path]) -> list[Path]:
    """Those of ``files`` whose names show them to be older parts of ``log``."""
    name = _unpacked_name(log)
    older = (file for file in files if _unpacked_name(file) != name)
    return [file for file in older if _rotation(_unpacked_name(file), {name})[0] == name]


def _unpacked_name(file: Path) -> Path:
    return file.with_suffix("") if file.suffix in COMPRESSED_SUFFIXES else file


def _in_order(
    parts: list[tuple[_Order, Path]], begins_log: Callable[[Path], bool]
) -> list[list[Path]]:
    dated, numbered, present = ([file for order, file in parts if order[0] == n] for n in range(3))
    dated = _by_day(dated)
    beginnings = {file for _, file in parts if len(parts) > 1 and begins_log(file)}
    if len(numbered) > 1 and numbered[-1] in beginnings:
        highest, lowest = numbered[0], numbered[-1]
        if highest in beginnings:  # without trace.log, trace.1.log is that of server 1
            is_rising = not present and beginnings.issuperset(numbered)
        else:
            # Files that were copied have nearly the same times; then only the names can tell.
            lead = highest.stat().st_mtime - lowest.stat().st_mtime
            is_within = bool(_WITHIN.fullmatch(_unpacked_name(highest).name))
            is_rising = lead >= (0 if is_within else _COPY_SECONDS)
        numbered = numbered[::-1] if is_rising else numbered
    logs: list[list[Path]] = []
    for file in dated + numbered + present:
        if file in beginnings or not logs:
            logs.append([])
        logs[-1].append(file)
    return logs


def _by_day(files: list[Path]) -> list[Path]:
    """Sort files whose dates end with the year. Log4j's begin with the month, others with the day.

    Raises:
        InputError: if that leaves their order open.
    """
    days = {file: found for file in files if (found := re.search(_YEAR_LAST, file.name))}
    if not files or len(days) < len(files):
        return files
    orders = {
        tuple(sorted(files, key=lambda file: days[file].group(3, month, day)))
        for month, day in ((1, 2), (2, 1))
        if all(each[month] <= "12" for each in days.values())
    }
    if len(orders) != 1:
        cause = "the dates in the names of its log may begin with the month or with the day"
        raise InputError(cause, "join the files, the oldest first", file=str(files[0]))
    return list(orders.pop())


def _rotation(file: Path, files: Container[Path]) -> tuple[Path, _Order]:
    """The log that a file is part of, and the key that sorts its parts by time."""
    found = _WITHIN.fullmatch(file.name) or _AFTER.fullmatch(file.name)
    log = file.parent / (found["log"] + found["suffix"]) if found else file
    above = file.parent.parent / log.name
    if found and _ARCHIVE.fullmatch(file.parent.name) and log not in files and above in files:
        log = above
    # Files such as node-1.log are those of servers, unless they stand beside node.log.
    if found is None or (found["sign"] in ("-", "_") and log not in files):
        return file, (2, [])
    if found["date"]:
        return log, (0, _natural(found["date"]))
    return log, (1, [(-int(found["age"]) if found["age"].isdecimal() else -1, "")])
