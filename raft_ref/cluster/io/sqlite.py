"""Stores a live Raft server's term, vote and log (Figure 2, persistent state) in SQLite.

Each change is a transaction that writes the term, the vote, and the new entries, but never the
whole log. With ``synchronous=EXTRA`` it is on the disk before `save_now` returns. SQLite
uses a write-ahead log: then a transaction waits for the disk once, and up to four times with a
rollback journal.

A database is opened for writing only after `inspection` has verified it. Each transaction has a
number, which the `watermark` follows. While a server runs, the main file says that it is open, so
a copy of that file alone is known to be incomplete.

The database names the file of the snapshot, so one transaction replaces a part of the log by it.
The rows of those entries are deleted a few with each later change, since there may be a gigabyte.

The database is locked while a server uses it. It records the server, the cluster and the cluster's
founders, and a server does not start with the database of another server or cluster.

A database of an earlier format is migrated in one transaction (see `migrations`).

The *watermark* is a small file beside the database, which shows if transactions were lost. The
*record* is one row with the server's other facts, among them the *base*: its snapshot. A *run* is
one start of the server, numbered by its *epoch*. A *note* is opaque data that is stored with a
change.
"""

import json
import os
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from raft_ref.cluster.io import watermark
from raft_ref.cluster.io.durable import beside, sync, sync_names, sync_open
from raft_ref.cluster.io.inspection import InspectedDatabase
from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.io.migrations import MIGRATIONS
from raft_ref.cluster.io.rows import (
    FORMAT,
    SCHEMA,
    ServerRecord,
    ServerRun,
    entry_rows,
    record_row,
    runs_checksum,
    serial_checksum,
    state_checksum,
)
from raft_ref.cluster.io.storage_errors import damaged, in_use, storage_errors
from raft_ref.cluster.server.storage import Change, Identity, StorageError

DELETED_AT_ONCE = 256
"""The rows of compacted entries that a change deletes, beside twice as many as it adds."""

MAX_UNUSED = 2**25
"""At a start, a database is made smaller if more bytes than this, and most of it, are unused."""

_log = EventLog("storage")


class SqliteStorage:
    """Reads the persistent state of one server, and saves its changes.

    ``accept`` may refuse the content, by raising an error, before any file is changed.

    Raises:
        StorageError: if the database is damaged, in use, of another server or another cluster, of
            an unknown format, or cannot be used.
    """

    def __init__(
        self,
        path: Path,
        identity: Identity,
        accept: Callable[[InspectedDatabase], None] = lambda _: None,
    ) -> None:
        self._path = path
        # `_is_sound` says that the last transaction has succeeded.
        self._has_compacted_rows = self._is_sound = False
        with storage_errors(path, "use"), ExitStack() as stack:
            if not path.exists():
                self._create(identity)
            accept(found := InspectedDatabase(path, identity))
            self.identity = found.identity
            self.record = found.record
            self.runs = found.runs
            self.persistent = found.persistent
            self.note = found.note
            self._last_index = found.persistent.log.last_index
            self._last_checksum = found.last_checksum
            self._serial = found.serial
            self._least_size = 0
            sync(path)
            database = sqlite3.connect(
                path, isolation_level=None, check_same_thread=False, timeout=0
            )
            self._database = stack.enter_context(closing(database))
            self._lock(found)
            if found.format < FORMAT:
                self._migrate(found.format, identity)
            self._mark_open(stack)
            self._files = stack.pop_all()

    def save_now(self, change: Change, note: bytes) -> None:
        """Make a change durable before returning; see `storage.Storage`."""
        with self._transaction():
            execute = self._database.execute
            is_appended = change.start == self._last_index + 1
            checksum = self._last_checksum if is_appended else self._checksum_at(change.start - 1)
            if change.start <= self._last_index:
                execute("DELETE FROM entry WHERE position >= ?", (change.start,))
            if change.base is not None or change.epoch is not None:
                checksum = self._change_record(change, checksum)
            rows = list(entry_rows(change.start, change.entries, checksum or 0))
            self._database.executemany("INSERT INTO entry VALUES (?, ?, ?, ?, ?)", rows)
            self._last_index = change.start + len(rows) - 1
            # Each row's checksum, its fourth column, also covers all entries before it.
            self._last_checksum = rows[-1][3] if rows else checksum or 0
            state = (change.current_term, change.voted_for, self._last_index)
            execute(
                "UPDATE state SET (current_term, voted_for, last_index, checksum, note) = "
                "(?, ?, ?, ?, ?)",
                (*state, state_checksum(*state, self._last_checksum), note),
            )
            if self._has_compacted_rows:
                self._delete_compacted(DELETED_AT_ONCE + 2 * len(rows))

    def update_record(self, **fields: Any) -> None:
        """Change fields of `record`, durably. It must not be called during a `save_now`."""
        with self._transaction():
            self._write_record(replace(self.record, **fields))

    def begin_run(self, run: ServerRun) -> None:
        """Record a start of the server, durably."""
        row = run.epoch, run.token
        checksum = runs_checksum([row], self.record.runs_checksum)
        record = replace(self.record, directory=run.directory, epoch=run.epoch)
        with self._transaction():
            self._database.execute("INSERT INTO run VALUES (?, ?)", row)
            self._write_record(replace(record, is_upgraded=True, runs_checksum=checksum))
            self.runs[run.epoch] = run.token
        with storage_errors(self._path, "write"):
            sync_open(self._watermark)

    def close(self) -> None:
        """Close the database. After a failed write, it stays marked as open, as after a crash."""
        if self._is_sound:
            with suppress(StorageError), self._transaction(is_open=False):
                pass
        self._is_sound = False
        self._files.close()

    @contextmanager
    def _transaction(self, *, is_open: bool = True) -> Iterator[None]:
        """Commit the statements of the block under the next number, then raise the watermark."""
        execute = self._database.execute
        serial = self._serial + 1
        self._is_sound = False
        with storage_errors(self._path, "write"):
            execute("BEGIN IMMEDIATE")
            yield
            execute(
                "UPDATE state SET serial = ?, is_open = ?, serial_checksum = ?",
                (serial, is_open, serial_checksum(serial, is_open, self._record_checksum)),
            )
            execute("COMMIT")
            self._serial = serial
            watermark.raise_watermark(self._watermark, self._mark)
        self._is_sound = True

    @property
    def _mark(self) -> watermark.Watermark:
        token = next(reversed(self.runs.values()), 0)
        return watermark.Watermark(self._serial, token, self._least_size)

    def _change_record(self, change: Change, checksum: int | None) -> int | None:
        """``checksum`` is that of the entry before the change, if any; returns its new value."""
        record = self.record
        base = change.base
        if change.epoch is not None:
            record = replace(record, epoch=change.epoch)
        if base is not None:
            # Entries after the snapshot continue their chain of checksums. Otherwise it begins
            # anew.
            keeps_entries = change.start > base.index + 1
            at_base = self._checksum_at(base.index) or 0 if keeps_entries else 0
            record = replace(record, base=base, base_checksum=at_base)
            checksum = checksum if keeps_entries else 0
            self._has_compacted_rows = True
        self._write_record(record)
        return checksum

    def _write_record(self, record: ServerRecord) -> None:
        row = record_row(record)
        self._database.execute("UPDATE record SET content = ?, checksum = ?", row)
        self.record = record
        self._record_checksum = row[1]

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

    # --- opening ---------------------------------------------------------------------------------

    def _create(self, identity: Identity) -> None:
        """Create the database under another name first: a crash must not leave half of it."""
        new = beside(self._path, ".new")
        for other in (beside(self._path, "-wal"), beside(self._path, watermark.SUFFIX), new):
            if other.exists() and (other != new or _was_used(new)):
                raise damaged(self._path, f"it is missing, but {other.name} is not")
        new.unlink(missing_ok=True)
        database = sqlite3.connect(new, isolation_level=None)
        database.execute("PRAGMA synchronous = EXTRA")
        database.executescript(f"BEGIN; {SCHEMA}")
        database.execute("INSERT INTO identity VALUES (?, ?, ?, ?)", _identity_row(identity))
        state = (0, None, 0)
        database.execute(
            "INSERT INTO state VALUES (?, ?, ?, ?, ?, 0, 0, 0)",
            (*state, state_checksum(*state, 0), b""),
        )
        database.execute("INSERT INTO record VALUES (?, ?)", record_row(ServerRecord()))
        database.execute("COMMIT")
        database.close()
        new.replace(self._path)
        sync(self._path.parent)

    def _lock(self, found: InspectedDatabase) -> None:
        """Take the database for this process, and make durable what was read of it."""
        execute = self._database.execute
        execute("PRAGMA locking_mode = EXCLUSIVE")
        # With a WAL, EXTRA is the same as FULL. But only EXTRA is durable in every journal mode.
        execute("PRAGMA synchronous = EXTRA")
        execute("PRAGMA journal_mode = WAL")
        execute("PRAGMA fullfsync = ON")  # where fsync alone does not reach the disk
        execute("PRAGMA secure_delete = OFF")  # Debian's default writes zeros over deleted entries
        execute(f"PRAGMA journal_size_limit = {2**23}")
        execute("BEGIN IMMEDIATE")  # takes the lock
        execute("COMMIT")
        if not found.is_current(self._database):
            raise in_use(self._path)
        if found.wal.exists():  # a killed server may not have synced it
            sync(found.wal)
        if self._path.is_symlink():
            sync_names(found.wal.parent)
        sync_names(self._path.parent)

    def _mark_open(self, stack: ExitStack) -> None:
        """Have the main file say that it is open. The watermark must be durable before that."""
        execute = self._database.execute
        path = beside(self._path, watermark.SUFFIX)
        (self._record_checksum,) = execute("SELECT checksum FROM record").fetchone()
        watermark.reset_watermark(path, self._mark)  # without a size: the file may shrink now
        self._watermark = os.open(path, os.O_WRONLY)
        stack.callback(os.close, self._watermark)
        with self._transaction():
            pass
        self._reclaim()
        execute("PRAGMA wal_checkpoint(TRUNCATE)")
        self._least_size = self._path.stat().st_size

    def _migrate(self, version: int, identity: Identity) -> None:
        """After an error, the caller closes the database, which rolls the transaction back."""
        with storage_errors(self._path, "migrate"):
            self._database.execute("BEGIN IMMEDIATE")
            for each in range(version, FORMAT):
                MIGRATIONS[each](self._database, identity.cluster, _members(identity))
            self._database.execute("COMMIT")
        _log.info(
            "database migrated",
            path=str(self._path),
            from_format=version,
            to_format=FORMAT,
            cluster=identity.cluster,
            members=self.identity.members,
        )

    def _checksum_at(self, index: int) -> int | None:
        """The checksum of an entry or of the base; None for an index after the last entry."""
        if index == self._base_index:
            return self.record.base_checksum
        if index > self._last_index:
            return None
        query = "SELECT checksum FROM entry WHERE position = ?"
        row = self._database.execute(query, (index,)).fetchone()
        if row is None:
            raise damaged(self._path, f"the entry at index {index} is missing")
        return int(row[0])


def _identity_row(identity: Identity) -> tuple[int, int, str, str]:
    return identity.server, FORMAT, identity.cluster, _members(identity)


def _members(identity: Identity) -> str:
    return json.dumps(identity.members)


def _was_used(path: Path) -> bool:
    """Whether a file is a database that a server has opened, which sets its header to WAL mode."""
    with path.open("rb") as file:
        # Bytes 18 and 19 of SQLite's header are the versions of its file format; 2 means WAL.
        return file.read(20)[18:] == b"\2\2"
