"""The persistent state of one server in an SQLite database.

Each change is a transaction that writes the term, the vote, and the new entries, but never the
whole log. With ``synchronous=FULL`` it is on the disk before `SqliteStorage.save` returns. SQLite
uses a write-ahead log: then a transaction waits for the disk once, and up to four times with a
rollback journal.

Checksums detect damage that SQLite does not. Each entry has one that covers the entry and all
before it, and the row with term and vote has one that covers the last entry. `wal_check` examines
the write-ahead log. A server whose database is damaged does not start, since it may have forgotten
a vote or an acknowledged entry.

Two losses cannot be detected: damage to the very last transaction, which looks like an interrupted
write, and a database that was replaced by an older copy, or removed with all files beside it.

The database is locked while a server uses it. It records the server, the cluster and the cluster's
members, and a server does not start with the database of another server or cluster.

Every format records its number in the column ``format`` of the table ``identity``, which is read
before anything else. A database of an unknown format is refused, and not changed. One of an earlier
format is verified, and then migrated in one transaction (see `raft_ref.compat.storage`).
"""

from __future__ import annotations

import asyncio
import json
import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from zlib import crc32

from raft_ref.cluster.io.durable import sync, sync_names
from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.io.wal_check import find_damage
from raft_ref.cluster.server.storage import Change, Identity, StorageError
from raft_ref.compat.storage import MIGRATIONS
from raft_ref.types import Entry, Log, NodeId, PersistentState

_SCHEMA = """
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
    note BLOB NOT NULL
);
CREATE TABLE entry (
    position INTEGER PRIMARY KEY,
    term INTEGER NOT NULL,
    command TEXT NOT NULL,
    checksum INTEGER NOT NULL
);
"""
_FORMAT = 2

_OF_DISK = ("SQLITE_FULL", "SQLITE_IOERR", "SQLITE_READONLY", "SQLITE_CANTOPEN")
_DISK_REMEDY = "check that the disk has room, and that the file and its directory may be written"

_log = EventLog("storage")


class SqliteStorage:
    """Reads the persistent state of one server, and saves its changes.

    Raises:
        StorageError: if the database is damaged, in use, of another server or another cluster, of
            an unknown format, or cannot be used.
    """

    def __init__(self, path: Path, identity: Identity) -> None:
        self._path = path
        with self._storage_errors("use"):
            if not path.exists():
                self._create(identity)
            elif path.stat().st_size == 0:
                raise self._damaged("it is empty")
            else:
                self._refuse_unknown_format()
                sync(path)
            if problem := find_damage(_beside(path, "-wal")):
                raise self._damaged(problem)
            self._database = sqlite3.connect(
                path, isolation_level=None, check_same_thread=False, timeout=0
            )
            try:
                version = self._prepare(identity)
                self.persistent = PersistentState(*self._read_vote(), self._read_log())
                self.note = self._read_note()
                if version < _FORMAT:  # only now: a database that is refused stays as it is
                    self._migrate(version, identity)
                self._require_cluster(identity)
                if _beside(path, "-wal").exists():  # a killed server may not have synced it
                    sync(_beside(path, "-wal"))
                sync_names(path.parent)
            except BaseException:
                self._database.close()
                raise

    async def save(self, change: Change, note: bytes) -> None:
        """Make a change durable; see `storage.Storage`. The event loop goes on meanwhile."""
        await asyncio.to_thread(self.save_now, change, note)

    def save_now(self, change: Change, note: bytes) -> None:
        """Make a change durable before returning; see `save`."""
        with self._storage_errors("write"):
            execute = self._database.execute
            execute("BEGIN IMMEDIATE")
            execute("DELETE FROM entry WHERE position >= ?", (change.start,))
            checksum = self._checksum_at(change.start - 1)
            rows = list(_rows(change.start, change.entries, checksum))
            self._database.executemany("INSERT INTO entry VALUES (?, ?, ?, ?)", rows)
            state = (change.current_term, change.voted_for, change.start + len(rows) - 1)
            checksum = _state_checksum(*state, rows[-1][3] if rows else checksum)
            execute("DELETE FROM state")
            execute("INSERT INTO state VALUES (?, ?, ?, ?, ?)", (*state, checksum, note))
            execute("COMMIT")

    def close(self) -> None:
        """Close the database."""
        self._database.close()

    # --- opening ---------------------------------------------------------------------------------

    def _create(self, identity: Identity) -> None:
        """Create the database under another name first: a crash must not leave half of it."""
        if _beside(self._path, "-wal").exists():
            raise self._damaged(f"it is missing, but {self._path.name}-wal is not")
        new = _beside(self._path, ".new")
        new.unlink(missing_ok=True)
        database = sqlite3.connect(new, isolation_level=None)
        database.execute("PRAGMA synchronous = FULL")
        database.executescript(f"BEGIN; {_SCHEMA} COMMIT;")
        database.execute("INSERT INTO identity VALUES (?, ?, ?, ?)", _identity_row(identity))
        state = (0, None, 0)
        database.execute(
            "INSERT INTO state VALUES (?, ?, ?, ?, ?)", (*state, _state_checksum(*state, 0), b"")
        )
        database.close()
        new.replace(self._path)
        sync(self._path.parent)

    def _refuse_unknown_format(self) -> None:
        """Read the format without writing: closing a connection that may write is a checkpoint.

        If it cannot be read like this, `_prepare` finds out why.
        """
        log, index = _beside(self._path, "-wal"), _beside(self._path, "-shm")
        # Without "immutable", SQLite would create a write-ahead log; with it, it ignores one.
        mode = "mode=ro" if log.exists() else "immutable=1"
        address, had_index = f"{self._path.absolute().as_uri()}?{mode}", index.exists()
        try:
            with (
                suppress(sqlite3.Error, UnicodeDecodeError),
                closing(sqlite3.connect(address, uri=True, timeout=0)) as database,
            ):
                self._read_format(database)
        finally:
            if not had_index:  # a reader leaves it behind, and servers do not use it
                with suppress(OSError):
                    index.unlink()

    def _read_format(self, database: sqlite3.Connection) -> int | None:
        """The format, which is a known one; None if there is no record of it."""
        row = database.execute("SELECT format FROM identity").fetchone()
        if row is None:
            return None
        (version,) = row
        if version == _FORMAT or version in MIGRATIONS:
            return int(version)
        is_newer = isinstance(version, int) and version > _FORMAT
        raise StorageError(
            f"{self._path} was written by {'a newer' if is_newer else 'an unknown'} raft-ref, in "
            f"format {version!r}; this one supports formats {min(MIGRATIONS)} to {_FORMAT}: run "
            "the release that wrote it, or a later one"
        )

    def _prepare(self, identity: Identity) -> int:
        """Lock the database, and check its structure and its server; returns its format."""
        execute = self._database.execute
        execute("PRAGMA locking_mode = EXCLUSIVE")
        version = self._read_format(self._database)
        if version is None:
            raise self._damaged("it does not record its server")
        execute("PRAGMA journal_mode = WAL")
        execute("PRAGMA synchronous = FULL")
        execute("PRAGMA fullfsync = ON")  # where fsync alone does not reach the disk
        execute("BEGIN IMMEDIATE")  # takes the lock
        execute("COMMIT")
        (verdict,) = execute("PRAGMA integrity_check(1)").fetchone()
        if verdict != "ok":
            raise self._damaged(" ".join(str(verdict).split()))
        (owner,) = execute("SELECT server FROM identity").fetchone()
        if owner != identity.server:
            raise self._of_another(f"server {owner}", f"server {identity.server}", "id, directory")
        return version

    def _migrate(self, version: int, identity: Identity) -> None:
        """After an error, the caller closes the database, which rolls the transaction back."""
        with self._storage_errors("migrate"):
            self._database.execute("BEGIN IMMEDIATE")
            for each in range(version, _FORMAT):
                MIGRATIONS[each](self._database, identity.cluster, _members(identity))
            self._database.execute("COMMIT")
        _log.info(
            "database migrated",
            path=str(self._path),
            from_format=version,
            to_format=_FORMAT,
            cluster=identity.cluster,
            members=identity.members,
        )

    def _require_cluster(self, identity: Identity) -> None:
        found = self._database.execute("SELECT cluster, members FROM identity")
        cluster, members = found.fetchone()
        if cluster != identity.cluster:
            raise self._of_another(
                f"cluster {cluster!r}", f"cluster {identity.cluster!r}", "cluster, directory"
            )
        if members != _members(identity):
            raise self._of_another(
                f"a cluster of servers {members}", f"one of servers {_members(identity)}", "servers"
            )

    def _read_vote(self) -> tuple[int, NodeId | None]:
        rows = self._database.execute(
            "SELECT current_term, voted_for, last_index, checksum FROM state"
        ).fetchall()
        if len(rows) != 1:
            raise self._damaged("it does not have exactly one term and vote")
        current_term, voted_for, last_index, checksum = rows[0]
        last = self._checksum_at(last_index)
        if checksum != _state_checksum(current_term, voted_for, last_index, last):
            raise self._damaged("the checksum of term and vote is wrong")
        return current_term, voted_for

    def _read_log(self) -> Log:
        (last_index,) = self._database.execute("SELECT last_index FROM state").fetchone()
        found = self._database.execute(
            "SELECT position, term, command, checksum FROM entry ORDER BY position"
        ).fetchall()
        entries = tuple(Entry(term, command) for _, term, command, _ in found)
        if found != list(_rows(1, entries, 0)) or len(found) != last_index:
            raise self._damaged("the log is incomplete, or has a wrong checksum")
        return Log(entries)

    def _read_note(self) -> bytes:
        (note,) = self._database.execute("SELECT note FROM state").fetchone()
        return bytes(note)

    def _checksum_at(self, index: int) -> int:
        if index == 0:
            return 0
        row = self._database.execute(
            "SELECT checksum FROM entry WHERE position = ?", (index,)
        ).fetchone()
        if row is None:
            raise self._damaged(f"the entry at index {index} is missing")
        return int(row[0])

    # --- errors ----------------------------------------------------------------------------------

    def _damaged(self, problem: str) -> StorageError:
        return StorageError(
            f"{self._path} is damaged: {problem}; the server must not continue with it"
        )

    def _of_another(self, owner: str, this: str, wrong: str) -> StorageError:
        return StorageError(
            f"{self._path} belongs to {owner}, and the settings are for {this}: correct the "
            f"settings ({wrong}); only a server that has never run may start with an empty "
            "directory"
        )

    @contextmanager
    def _storage_errors(self, action: str) -> Iterator[None]:
        try:
            yield
        except sqlite3.OperationalError as error:
            if "locked" in str(error):
                raise StorageError(f"{self._path} is in use by another process") from None
            if "no such" in str(error):  # a table or a column
                raise self._damaged(str(error)) from None
            is_of_disk = getattr(error, "sqlite_errorname", "").startswith(_OF_DISK)
            remedy = f"; {_DISK_REMEDY}" if is_of_disk else ""
            raise StorageError(f"cannot {action} {self._path}: {error}{remedy}") from None
        except (sqlite3.DatabaseError, UnicodeDecodeError, TypeError) as error:
            raise self._damaged(str(error)) from None
        except (OSError, OverflowError) as error:
            raise StorageError(f"cannot {action} {self._path}: {error}") from None


def _identity_row(identity: Identity) -> tuple[int, int, str, str]:
    return identity.server, _FORMAT, identity.cluster, _members(identity)


def _members(identity: Identity) -> str:
    return json.dumps(identity.members)


def _rows(
    start: int, entries: Iterable[Entry], checksum: int
) -> Iterator[tuple[int, int, str, int]]:
    """The rows of entries; ``checksum`` is that of the entry before them."""
    for index, entry in enumerate(entries, start):
        assert entry.payload is not None, "the no-op of the cluster is a command"
        checksum = crc32(f"{index} {entry.term} {entry.payload}".encode(), checksum)
        yield index, entry.term, entry.payload, checksum


def _state_checksum(current_term: int, voted_for: int | None, last_index: int, last: int) -> int:
    return crc32(f"{current_term} {voted_for} {last_index}".encode(), last)


def _beside(path: Path, suffix: str) -> Path:
    return path.with_name(path.name + suffix)
