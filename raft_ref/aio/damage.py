"""Simulates a torn or corrupt record in the files of a user's Raft, without knowing their format.

This tests a Raft that claims to survive such damage. `disk_faults` calls `tear` or `spoil` while
the server is down. Both must guess where to strike. They prefer the files that hold state
(`file_uses`). Among those, name and content show which is the log, and an entry is found by
searching for its command, such as ``v3``.
"""

import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from raft_ref.aio.files import Files
from raft_ref.aio.server import Damage
from raft_ref.aio.snapshot import Snapshot
from raft_ref.aio.unsynced import regular_files

_LOG = re.compile(r"(?<!\.)log|wal|journal|entr|seg", re.IGNORECASE)
_SNAPSHOT = re.compile(r"snap|checkpoint|dump", re.IGNORECASE)
_TEMPORARY = re.compile(r"te?mp|\.new|\.bak", re.IGNORECASE)
_LONGEST_FRAGMENT = 11
"""No record is as short, so a fragment of a batch has no whole record."""
_LONGEST_SEPARATOR = 2
_SPOILED_BYTES = 2


def torn_record(state: Snapshot) -> Damage:
    """Return the damage of a record that was being written at the crash."""
    return Damage(state.last_index + 1, is_torn=True)


def bad_record(state: Snapshot, distance: int) -> Damage | None:
    """Return the damage of the record that lies this far before the last, or of the snapshot."""
    if len(state.log) > distance:
        return Damage(state.last_index - distance)
    if state.snapshot_index:
        return Damage(index=1, is_snapshot=True)
    return Damage(index=1) if state.log else None


def tear(files: Files, records: Mapping[str, bytes]) -> str | None:
    """End the log with the start of a further record, and return its path. ``records`` has the
    last append of each file."""

    def preference(path: str) -> tuple[object, ...]:
        return files.uses.holds_state(path), _rank(path, files.root, _LOG)

    paths = [*filter(os.path.isfile, records)]
    path = max(reversed(paths), key=preference, default=None)
    if path:
        first_record, _, _ = records[path].partition(b"\n")
        length = min(len(first_record) // 2, _LONGEST_FRAGMENT)
        with open(path, "ab") as file:
            file.write(records[path][: max(length, 1)])
    return path


def spoil(files: Files, state: Snapshot, damage: Damage) -> str | None:
    """Zero some bytes of a record in a file that the server has written, and return its path."""
    written = (path for path, _ in regular_files(files.root) if path in files.unsynced.stores)
    contents = {path: Path(path).read_bytes() for path in written}
    commands = [each["command"] for each in state.log]
    kind = _SNAPSHOT if damage.is_snapshot else _LOG

    # Of those with state, the best file shows commands, then has a fitting name, then shows the
    # most, then is largest.
    def preference(path: str) -> tuple[object, ...]:
        data = contents[path]
        shown = 0 if damage.is_snapshot else sum(bool(_find(it, data)) for it in commands)
        rank = _rank(path, files.root, kind)
        return files.uses.holds_state(path), bool(shown), rank, shown, len(data), path

    if (path := max(filter(contents.get, contents), key=preference, default=None)) is None:
        return None
    data = contents[path]
    if damage.is_snapshot:
        # Two thirds into the file is likely to be past any header, and before any trailer.
        offsets = _end_of_payload(record_end=len(data) * 2 // 3)
    else:
        offsets = _within_entry(data, commands, number=damage.index - state.snapshot_index)
    with open(path, "r+b") as file:
        file.seek(offsets.start)
        file.write(bytes(len(offsets)))
    return path


def _within_entry(data: bytes, commands: Sequence[str | None], number: int) -> range:
    """Return offsets in the record of the log's entry ``number``, counted from 1. A no-op cannot be
    found, so the nearest command stands in. If none shows, the records count as equally long."""
    own = commands[number - 1]
    earlier = commands[:number]
    later = commands[number:]
    for command in own, *reversed(earlier), *later:
        if found := _find(command, data):
            return found
    return _end_of_payload(record_end=len(data) * number // len(commands))


def _end_of_payload(record_end: int) -> range:
    """A record's payload is at its end, before any separator."""
    end = record_end - _LONGEST_SEPARATOR
    return range(max(end - _SPOILED_BYTES, 0), max(end, 1))


def _rank(path: str, root: str, kind: re.Pattern[str]) -> tuple[bool, ...]:
    """Return a key that is highest for the name that best fits the log or the snapshot."""
    name = path.removeprefix(root).removeprefix(os.getcwd())
    is_temporary = _TEMPORARY.search(os.path.basename(name))
    is_of_other_kind = kind is _LOG and _SNAPSHOT.search(name)
    return not is_temporary, not is_of_other_kind, bool(kind.search(name))


def _find(command: str | None, data: bytes) -> range | None:
    """Return the offsets of the last mention of a command."""
    found = [*re.finditer(re.escape(command.encode()) + rb"(?!\d)", data)] if command else []
    return range(*found[-1].span()) if found else None
