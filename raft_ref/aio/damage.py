"""Damages the records in a server's files, without knowing their format.

An entry is found by its command. A file's name and content show whether it is the log.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Mapping
from pathlib import Path

from raft_ref.aio.server import Damage
from raft_ref.aio.states import Snapshot
from raft_ref.aio.unsynced import regular_files

_LOG = re.compile(r"(?<!\.)log|wal|journal|entr|seg", re.IGNORECASE)
_SNAPSHOT = re.compile(r"snap|checkpoint|dump", re.IGNORECASE)
_TEMPORARY = re.compile(r"te?mp|\.new|\.bak", re.IGNORECASE)
_LONGEST_FRAGMENT = 11
"""No record is as short, so a fragment of a batch has no whole record."""


def torn_record(state: Snapshot) -> Damage:
    """Return the damage of a record that was being written at the crash."""
    return Damage(state.last_index + 1, is_torn=True)


def bad_record(state: Snapshot, distance: int) -> Damage | None:
    """Return the damage of the record that lies this far before the last, or of the snapshot."""
    if len(state.log) > distance:
        return Damage(state.last_index - distance)
    if state.snapshot_index:
        return Damage(1, is_snapshot=True)
    return Damage(1) if state.log else None


def tear(root: str, records: Mapping[str, bytes]) -> str | None:
    """End the log with the start of a further record, and return its path. ``records`` has the
    last append of each file."""
    paths = [*filter(os.path.isfile, records)]
    path = max(reversed(paths), key=lambda each: _rank(each, root, _LOG), default=None)
    if path:
        length = min(len(records[path].partition(b"\n")[0]) // 2, _LONGEST_FRAGMENT)
        with open(path, "ab") as file:
            file.write(records[path][: max(length, 1)])
    return path


def spoil(root: str, state: Snapshot, damage: Damage, stores: Collection[str]) -> str | None:
    """Zero some bytes of a record in one of the files ``stores``, and return its path."""
    files = {path: Path(path).read_bytes() for path, _ in regular_files(root) if path in stores}
    commands = [each["command"] for each in state.log]
    kind = _SNAPSHOT if damage.is_snapshot else _LOG

    def preference(path: str) -> tuple[object, ...]:
        shown = sum(bool(_find(each, files[path])) for each in commands) * (kind is _LOG)
        return bool(shown), _rank(path, root, kind), shown, len(files[path]), path

    if (path := max(filter(files.get, files), key=preference, default=None)) is None:
        return None
    data, position = files[path], damage.index - state.snapshot_index
    found = None if damage.is_snapshot else _find(commands[position - 1], data)
    if not (found or damage.is_snapshot):  # a no-op
        nearest = *commands[:position][::-1], *commands[position:]
        found = next(filter(None, (_find(each, data) for each in nearest)), None)
    if not found:  # a record's payload is at its end, before any separator
        end = len(data) * 2 // 3 if damage.is_snapshot else len(data) * position // len(commands)
        found = range(max(end - 4, 0), max(end - 2, 1))
    with open(path, "r+b") as file:
        file.seek(found.start)
        file.write(bytes(len(found)))
    return path


def _rank(path: str, root: str, kind: re.Pattern[str]) -> tuple[bool, bool, bool]:
    name = path.removeprefix(root).removeprefix(os.getcwd())
    is_other = kind is _LOG and _SNAPSHOT.search(name)
    return not _TEMPORARY.search(os.path.basename(name)), not is_other, bool(kind.search(name))


def _find(command: str | None, data: bytes) -> range | None:
    """Return the offsets of the last mention of a command."""
    found = [*re.finditer(re.escape(command.encode()) + rb"(?!\d)", data)] if command else []
    return range(*found[-1].span()) if found else None
