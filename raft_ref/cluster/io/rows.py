"""The tables of the SQLite database in which a live server keeps its term, vote and log.

This module encodes and decodes the rows, and `sqlite` runs the transactions. Each entry's checksum
is computed from that of the entry before it, and the row with the term and the vote covers the
last. So damaged, missing or outdated rows are noticed at the start, instead of breaking Raft's
promises.
"""

from collections.abc import Iterable, Iterator
from zlib import crc32

import msgspec
from msgspec import Struct

from raft_ref.cluster.server.storage import StoredBase
from raft_ref.types import Entry, Index, Members, NodeId

FORMAT = 4

SCHEMA = """
CREATE TABLE identity (
    server INTEGER NOT NULL,
    format INTEGER NOT NULL,
    cluster TEXT NOT NULL,
    members TEXT NOT NULL
);
CREATE TABLE state (
    current_term INTEGER NOT NULL,
    voted_for INTEGER,
    last_index INTEGER NOT NULL,
    checksum INTEGER NOT NULL,
    note BLOB NOT NULL,
    serial INTEGER NOT NULL DEFAULT 0,
    is_open INTEGER NOT NULL DEFAULT 0,
    serial_checksum INTEGER NOT NULL DEFAULT 0
);
CREATE TABLE entry (
    position INTEGER PRIMARY KEY,
    term INTEGER NOT NULL,
    command TEXT NOT NULL,
    checksum INTEGER NOT NULL,
    kind INTEGER NOT NULL DEFAULT 0
);
CREATE TABLE record (content TEXT NOT NULL, checksum INTEGER NOT NULL);
CREATE TABLE run (epoch INTEGER PRIMARY KEY, token INTEGER NOT NULL);
"""

_COMMAND, _NOOP, _CONFIGURATION = range(3)
"""The values of ``kind``. For a configuration, ``command`` has the members as JSON."""

type EntryRow = tuple[int, int, str, int, int]


class ServerRun(Struct, frozen=True, forbid_unknown_fields=True):
    """Identifies one run of a server, from its start to its end."""

    directory: int
    """Drawn at random when its directory was first used."""
    epoch: int
    """It rises with each start; see `storage.Change.epoch`."""
    token: int
    """Drawn at random at the start."""


class ServerRecord(Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """The one row of the table ``record``: all that changes rarely."""

    base: StoredBase | None = None
    base_checksum: int = 0
    """The checksum from which that of the entry after the base is computed."""
    is_upgraded: bool | None = None
    """Whether the server has run with all features of `replication`, as it does from each start.
    Otherwise an earlier release has left the directory, and its members are the founders."""
    epoch: int = 0
    directory: int | None = None
    peers: dict[NodeId, ServerRun] = {}
    """The last known run of each other member; see `acquaintances`."""
    ended: str | None = None
    """Why the server must never start again, if it must not."""
    runs_checksum: int = 0
    """Covers the table ``run``, which has a row for each start of this server."""


def record_row(record: ServerRecord) -> tuple[str, int]:
    """The row of a record."""
    content = msgspec.json.encode(record)
    return content.decode(), crc32(content)


def record_in(content: str, checksum: int) -> ServerRecord:
    """The record in a row. Raises `ValueError`."""
    if crc32(content.encode()) != checksum:
        raise ValueError("the checksum of its record is wrong")
    return msgspec.json.decode(content, type=ServerRecord)


def entry_rows(start: Index, entries: Iterable[Entry], checksum: int) -> Iterator[EntryRow]:
    """The rows of entries; ``checksum`` is that of the entry before them."""
    for index, entry in enumerate(entries, start):
        if entry.payload is not None:
            kind = _COMMAND
            text = entry.payload
            head = f"{index} {entry.term} "
        else:
            kind = _NOOP
            text = ""
            if entry.members is not None:
                kind = _CONFIGURATION
                text = msgspec.json.encode(entry.members, order="deterministic").decode()
            head = f"{index} {entry.term}/{kind} "
        checksum = crc32(text.encode(), crc32(head.encode(), checksum))
        yield index, entry.term, text, checksum, kind


def entry_in(row: EntryRow) -> Entry:
    """The entry in a row, whose checksum is not verified. Raises `ValueError`."""
    _, term, text, _, kind = row
    if kind == _COMMAND:
        return Entry(term, text)
    return Entry(term, None, None if kind == _NOOP else msgspec.json.decode(text, type=Members))


def state_checksum(current_term: int, voted_for: int | None, last_index: int, last: int) -> int:
    """The checksum of the row in ``state``; ``last`` is that of the last entry."""
    return crc32(f"{current_term} {voted_for} {last_index}".encode(), last)


def serial_checksum(serial: int, is_open: bool, of_record: int) -> int:
    """The checksum of a transaction's number. It ties the row in ``state`` to the record."""
    return crc32(b"%d %d" % (serial, is_open), of_record) if serial else 0


def runs_checksum(runs: Iterable[tuple[int, int]], before: int = 0) -> int:
    """The checksum of rows in ``run``; ``before`` is that of the earlier ones."""
    return crc32(b"".join(b"%d %d," % each for each in runs), before)
