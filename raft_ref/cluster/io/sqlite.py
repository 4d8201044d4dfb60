"""The persistent state of one server in an SQLite database.

Each change is a transaction that writes the term, the vote, and the new entries, but never the
whole log. With ``synchronous=FULL`` it is on the disk before `save_now` returns. SQLite
uses a write-ahead log: then a transaction waits for the disk once, and up to four times with a
rollback journal.

Checksums detect damage that SQLite does not. Each entry has one that covers the entry and all
before it, and the row with term and vote has one that covers the last entry. `wal_check` examines
the write-ahead log. A server whose database is damaged does not start, since it may have forgotten
a vote or an acknowledged entry.

Two losses cannot be detected here: damage to the very last transaction, which looks like an
interrupted write, and a database that was replaced by an older copy, or removed with all files
beside it. Other servers may notice them; see `acquaintances`.

The database names the file of the snapshot, so one transaction replaces a part of the log by it.
The rows of those entries are deleted a few with each later change, since there may be a gigabyte.

The database is locked while a server uses it. It records the server, the cluster and the cluster's
founders, and a server does not start with the database of another server or cluster.

Every format records its number in the column ``format`` of the table ``identity``, which is read
before anything else. A database of an unknown format is refused, and not changed. One of an earlier
format is verified, and then migrated in one transaction (see `raft_ref.compat.storage`).
"""

from __future__ import annotations

import json
import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from operator import ne
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from raft_ref.cluster.io.durable import drop_cache, sync, sync_names
from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.io.rows import (
    SCHEMA,
    ServerRecord,
    entry_in,
    entry_rows,
    record_in,
    record_row,
    state_checksum,
)
from raft_ref.cluster.io.wal_check import find_damage
from raft_ref.cluster.server.storage import Change, Identity, StorageError
from raft_ref.compat.storage import MIGRATIONS
from raft_ref.types import Log, PersistentState

_FORMAT = 3

DELETED_AT_ONCE = 256
"""The rows of compacted entries that a change deletes, beside twice as many as it adds."""

MAX_UNUSED = 2**25
"""At a start, a database is made smaller if more bytes than this, and most of it, are unused."""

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
        self._last_index = self._last_checksum = 0
        self._has_compacted_rows = False
        with self._storage_errors("use"):
            if not path.exists():
                self._create(identity)
            elif path.stat().st_size == 0:
                raise self._damaged("it is empty")
            else:
                drop_cache(path)
                drop_cache(_beside(path, "-wal"))
                self._refuse_unknown_format()
                sync(path)
            if problem := find_damage(_beside(path, "-wal")):
                raise self._damaged(problem)
            self._database = sqlite3.connect(
                path, isolation_level=None, check_same_thread=False, timeout=0
            )
            try:
                version = self._prepare(identity)
                self.record = self._read_record() if version >= 3 else ServerRecord()
                self.persistent, self.note = self._read_state(has_kinds=version >= 3)
                # Only now: a database that is refused stays as it is.
                self.identity = identity if version == 1 else self._read_identity(identity)
                if version < _FORMAT:
                    self._migrate(version, identity)
                if _beside(path, "-wal").exists():  # a killed server may not have synced it
                    sync(_beside(path, "-wal"))
                sync_names(path.parent)
                self._reclaim()
            except BaseException:
                self._database.close()
                raise

    def save_now(self, change: Change, note: bytes) -> None:
        """Make a change durable before returning; see `storage.Storage`."""
        with self._storage_errors("write"):
            execute = self._database.execute
            execute("BEGIN IMMEDIATE")
            is_appended = change.start == self._last_index + 1
            checksum = self._last_checksum if is_appended else self._checksum_at(change.start - 1)
            if change.start <= self._last_index:
                execute("DELETE FROM entry WHERE position >= ?", (change.start,))
            if change.base is not None or change.marks is not None:
                checksum = self._change_record(change, checksum)
            rows = list(entry_rows(change.start, change.entries, checksum or 0))
            self._database.executemany("INSERT INTO entry VALUES (?, ?, ?, ?, ?)", rows)
            self._last_index = change.start + len(rows) - 1
            self._last_checksum = rows[-1][3] if rows else checksum or 0
            state = (change.current_term, change.voted_for, self._last_index)
            execute(
                "UPDATE state SET (current_term, voted_for, last_index, checksum, note) = "
                "(?, ?, ?, ?, ?)",
                (*state, state_checksum(*state, self._last_checksum), note),
            )
            if self._has_compacted_rows:
                self._delete_compacted(DELETED_AT_ONCE + 2 * len(rows))
            execute("COMMIT")

    def update_record(self, **fields: Any) -> None:
        """Change fields of `record`, durably. It must not be called during a `save_now`."""
        with self._storage_errors("write"):
            self._write_record(replace(self.record, **fields))

    def close(self) -> None:
        """Close the database."""
        self._database.close()

    def _change_record(self, change: Change, checksum: int | None) -> int | None:
        """``checksum`` is that of the entry before the change, if any; returns its new value."""
        record, base, marks = self.record, change.base, change.marks
        if marks is not None:
            record = replace(record, is_upgraded=marks.is_upgraded, epoch=marks.epoch)
        if base is not None:
            keeps_entries = change.start > base.index + 1
            at_base = self._checksum_at(base.index) or 0 if keeps_entries else 0
            record = replace(record, base=base, base_checksum=at_base)
            checksum, self._has_compacted_rows = checksum if keeps_entries else 0, True
        self._write_record(record)
        return checksum

    def _write_record(self, record: ServerRecord) -> None:
        self._database.execute("UPDATE record SET content = ?, checksum = ?", record_row(record))
        self.record = record

    @property
    def _base_index(self) -> int:
        return 0 if self.record.base is None else self.record.base.index

    def _delete_compacted(self, most: int) -> None:
        """Delete some rows of entries that the snapshot covers; all if ``most`` is negative."""
        deleted = self._database.execute(
            "DELETE FROM entry WHERE position IN "
            "(SELECT position FROM entry WHERE position <= ? ORDER BY position LIMIT ?)",
            (self._base_index, most),
        )
        self._has_compacted_rows = deleted.rowcount == most

    def _reclaim(self) -> None:
        """Give back the space of a log that was once long. A full disk only prevents that."""
        self._has_compacted_rows = self.record.base is not None
        if self.record.base is None:
            return
        with suppress(sqlite3.OperationalError):
            self._delete_compacted(-1)
            pages, free, size = (
                self._database.execute(f"PRAGMA {name}").fetchone()[0]
                for name in ("page_count", "freelist_count", "page_size")
            )
            if free * size > MAX_UNUSED and 2 * free > pages:
                self._database.execute("VACUUM")
                self._database.execute("PRAGMA wal_checkpoint(TRUNCATE)")

    # --- opening ---------------------------------------------------------------------------------

    def _create(self, identity: Identity) -> None:
        """Create the database under another name first: a crash must not leave half of it."""
        if _beside(self._path, "-wal").exists():
            raise self._damaged(f"it is missing, but {self._path.name}-wal is not")
        new = _beside(self._path, ".new")
        new.unlink(missing_ok=True)
        database = sqlite3.connect(new, isolation_level=None)
        database.execute("PRAGMA synchronous = FULL")
        database.executescript(f"BEGIN; {SCHEMA}")
        database.execute("INSERT INTO identity VALUES (?, ?, ?, ?)", _identity_row(identity))
        state = (0, None, 0)
        database.execute(
            "INSERT INTO state VALUES (?, ?, ?, ?, ?)", (*state, state_checksum(*state, 0), b"")
        )
        database.execute("INSERT INTO record VALUES (?, ?)", record_row(ServerRecord()))
        database.execute("COMMIT")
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
        execute("PRAGMA secure_delete = OFF")  # Debian's default writes zeros over deleted entries
        execute(f"PRAGMA journal_size_limit = {2**23}")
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
            members=self.identity.members,
        )

    def _read_identity(self, identity: Identity) -> Identity:
        """The stored identity, if the settings, which give ``identity``, fit it."""
        found = self._database.execute("SELECT cluster, members FROM identity")
        cluster, members = found.fetchone()
        if cluster != identity.cluster:
            raise self._of_another(
                f"cluster {cluster!r}", f"cluster {identity.cluster!r}", "cluster, directory"
            )
        stored = Identity(identity.server, cluster, tuple(map(int, json.loads(members))))
        if identity.members not in ((), stored.members) and not self._may_have_changed(stored):
            raise self._of_another(
                f"a cluster of servers {members}",
                f"one of servers {_members(identity)}",
                "servers; raft-ref cluster add changes the members",
            )
        return stored

    def _may_have_changed(self, stored: Identity) -> bool:
        """Whether the members may no longer be the founders. A sole server would know."""
        log = self.persistent.log
        last = log.members_at(log.last_index)
        if last is not None and last.servers != frozenset(stored.members):
            return True
        has_taken_part = bool(self.record.is_upgraded and self.persistent.current_term)
        return stored.server not in stored.members or (has_taken_part and len(stored.members) > 1)

    def _read_record(self) -> ServerRecord:
        rows = self._database.execute("SELECT content, checksum FROM record").fetchall()
        if len(rows) != 1:
            raise self._damaged("it does not have exactly one record")
        return record_in(*rows[0])

    def _read_state(self, *, has_kinds: bool) -> tuple[PersistentState, bytes]:
        states = self._database.execute("SELECT * FROM state").fetchall()
        if len(states) != 1:
            raise self._damaged("it does not have exactly one term and vote")
        current_term, voted_for, last_index, checksum, note = states[0]
        base, first = self.record.base, self.record.base_checksum
        found = self._database.execute(
            f"SELECT position, term, command, checksum, {'kind' if has_kinds else 0} "  # noqa: S608
            "FROM entry WHERE position > ? ORDER BY position",
            (self._base_index,),
        ).fetchall()
        entries = tuple(map(entry_in, found))
        log = Log(entries) if base is None else Log(entries, base.index, base.term, base.members)
        expected = entry_rows(log.snapshot_index + 1, entries, first)
        if log.last_index != last_index or any(map(ne, found, expected)):
            raise self._damaged("the log is incomplete, or has a wrong checksum")
        self._last_index = last_index
        self._last_checksum = found[-1][3] if found else first
        if checksum != state_checksum(current_term, voted_for, last_index, self._last_checksum):
            raise self._damaged("the checksum of term and vote is wrong")
        return PersistentState(current_term, voted_for, log), bytes(note)

    def _checksum_at(self, index: int) -> int | None:
        """The checksum of an entry or of the base; None for an index after the last entry."""
        if index == self._base_index:
            return self.record.base_checksum
        if index > self._last_index:
            return None
        query = "SELECT checksum FROM entry WHERE position = ?"
        row = self._database.execute(query, (index,)).fetchone()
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
        except (sqlite3.DatabaseError, ValueError, TypeError, AttributeError) as error:
            raise self._damaged(str(error)) from None
        except (OSError, OverflowError) as error:
            raise StorageError(f"cannot {action} {self._path}: {error}") from None


def _identity_row(identity: Identity) -> tuple[int, int, str, str]:
    return identity.server, _FORMAT, identity.cluster, _members(identity)


def _members(identity: Identity) -> str:
    return json.dumps(identity.members)


def _beside(path: Path, suffix: str) -> Path:
    return path.with_name(path.name + suffix)
