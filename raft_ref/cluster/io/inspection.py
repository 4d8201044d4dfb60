"""Verifies the SQLite database with a live Raft server's term, vote and log, at the server's start.

No file is changed. `sqlite` opens the database for writing only after `InspectedDatabase` has
accepted it.

A server whose database is damaged does not start, since it may have forgotten a vote or an
acknowledged entry. Its files must then stay as they are, for repair and for the next start. Even
closing a connection that may write is a checkpoint, so the connection here is read-only.

Checksums detect damage that SQLite does not. Each entry has one that covers the entry and all
before it, and the row with term and vote has one that covers the last entry. `wal_check` examines
the write-ahead log, and the `watermark` shows lost transactions. An older copy of the *whole*
directory cannot be detected here. Other servers may notice it; see `acquaintances`.

Every format records its number in the column ``format`` of the table ``identity``, which is read
before any other table.

The *watermark* is a small file beside the database, with the number (*serial*) of the last
transaction. Each *run*, or start, of the server has a random *token*. The *record* is one row with
the server's other facts, such as its snapshot.
"""

import json
import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from operator import ne
from pathlib import Path

from raft_ref.cluster.io import watermark
from raft_ref.cluster.io.durable import beside, drop_cache
from raft_ref.cluster.io.migrations import MIGRATIONS
from raft_ref.cluster.io.rows import (
    FORMAT,
    ServerRecord,
    entry_in,
    entry_rows,
    record_in,
    runs_checksum,
    serial_checksum,
    state_checksum,
)
from raft_ref.cluster.io.storage_errors import damaged, storage_errors
from raft_ref.cluster.io.wal_check import find_damage
from raft_ref.cluster.server.storage import Identity, StorageError
from raft_ref.types import Log, PersistentState

_SMALLEST_PAGE = 512


class InspectedDatabase:
    """The verified content of a database.

    Raises:
        StorageError: if it is damaged, in use, of another server or another cluster, of an unknown
            format, or cannot be read.
    """

    def __init__(self, path: Path, identity: Identity) -> None:
        self._path = path
        self.wal = _beside_target(path, "-wal")
        self._record_checksum = self.last_checksum = 0
        with storage_errors(path, "use"), _read_only(path) as self._database:
            self.format = self._read_format()
            self._check_files()
            self._check_server(identity)
            # Format 2 added the cluster's identity, 3 the record and the kinds of entries, and 4
            # the runs and the serial.
            self.record = self._read_record() if self.format >= 3 else ServerRecord()
            self.persistent, self.note = self._read_state(has_kinds=self.format >= 3)
            self.identity = identity if self.format == 1 else self._read_identity(identity)
            self.runs = self._read_runs() if self.format >= 4 else {}
            """By epoch: the token of each run of the server."""
            self.serial, is_open = self._read_serial() if self.format >= 4 else (0, False)
            self._check_watermark(is_open)
            self._state = _state_rows(self._database)

    def is_current(self, database: sqlite3.Connection) -> bool:
        """Whether no other process has changed the database since it was read."""
        return _state_rows(database) == self._state

    def _read_format(self) -> int:
        """The format, which is a known one. In a cut file, it may read as any value."""
        (verdict,) = self._database.execute("PRAGMA integrity_check(1)").fetchone()
        if verdict != "ok":
            raise damaged(self._path, " ".join(str(verdict).split()))
        (version,) = self._database.execute("SELECT format FROM identity").fetchone() or (None,)
        if version is None:
            raise damaged(self._path, "it does not record its server")
        if version == FORMAT or version in MIGRATIONS:
            return int(version)
        is_newer = isinstance(version, int) and version > FORMAT
        raise StorageError(
            f"{self._path} was written by {'a newer' if is_newer else 'an unknown'} raft-ref, in "
            f"format {version!r}; this one supports formats {min(MIGRATIONS)} to {FORMAT}: run "
            "the release that wrote it, or a later one"
        )

    def _check_files(self) -> None:
        if problem := find_damage(self.wal):
            raise damaged(self._path, problem)
        # A checkpoint that was interrupted may leave a part of a page, but then also its log.
        (page_size,) = self._database.execute("PRAGMA page_size").fetchone()
        if self._path.stat().st_size % page_size and not self.wal.exists():
            raise damaged(self._path, "it is cut off")

    def _check_server(self, identity: Identity) -> None:
        (owner,) = self._database.execute("SELECT server FROM identity").fetchone()
        if owner != identity.server:
            raise self._of_another(f"server {owner}", f"server {identity.server}", "id, directory")

    def _check_watermark(self, is_open: bool) -> None:
        path = beside(self._path, watermark.SUFFIX)
        wal = self.wal.name
        if not path.exists():
            if is_open:  # otherwise the main file has everything
                problem = f"its server was not stopped, so it needs {wal} and {path.name}"
                raise damaged(self._path, problem)
            return
        mark = watermark.read_watermark(path)
        if mark is None:
            raise damaged(path, "it has a wrong size or checksum")
        if self.serial < mark.serial:
            raise damaged(
                self._path,
                f"it has {self.serial:,} of the {mark.serial:,} transactions that {path.name} "
                f"counts, so it is an older copy, or {wal} is missing, cut off or older",
            )
        # Some builds before 0.4.0 write the number of the directory in place of a token.
        if mark.token not in (0, self.record.directory, *self.runs.values()):
            raise damaged(self._path, f"it or {wal} is from another directory than {path.name}")

    def _read_serial(self) -> tuple[int, bool]:
        found = self._database.execute("SELECT serial, is_open, serial_checksum FROM state")
        serial, is_open, checksum = found.fetchone()
        if checksum != serial_checksum(serial, is_open, self._record_checksum):
            raise damaged(self._path, "its record is not that of its last transaction")
        return serial, bool(is_open)

    def _read_runs(self) -> dict[int, int]:
        runs = dict(self._database.execute("SELECT epoch, token FROM run ORDER BY epoch"))
        if runs_checksum(runs.items()) != self.record.runs_checksum:
            raise damaged(self._path, "the checksum of the server's starts is wrong")
        return runs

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
                f"one of servers {json.dumps(identity.members)}",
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
            raise damaged(self._path, "it does not have exactly one record")
        self._record_checksum = rows[0][1]
        return record_in(*rows[0])

    def _read_state(self, *, has_kinds: bool) -> tuple[PersistentState, bytes]:
        states = self._database.execute("SELECT * FROM state").fetchall()
        if len(states) != 1:
            raise damaged(self._path, "it does not have exactly one term and vote")
        current_term, voted_for, last_index, checksum, note = states[0][:5]
        base = self.record.base
        first = self.record.base_checksum
        found = self._database.execute(
            f"SELECT position, term, command, checksum, {'kind' if has_kinds else 0} "  # noqa: S608
            "FROM entry WHERE position > ? ORDER BY position",
            (0 if base is None else base.index,),
        ).fetchall()
        entries = tuple(map(entry_in, found))
        log = Log(entries) if base is None else Log(entries, base.index, base.term, base.members)
        expected = entry_rows(log.snapshot_index + 1, entries, first)
        if log.last_index != last_index or any(map(ne, found, expected, strict=False)):
            raise damaged(self._path, "the log is incomplete, or has a wrong checksum")
        # The checksum is the fourth column of the query above.
        self.last_checksum = found[-1][3] if found else first
        if checksum != state_checksum(current_term, voted_for, last_index, self.last_checksum):
            raise damaged(self._path, "the checksum of term and vote is wrong")
        return PersistentState(current_term, voted_for, log), bytes(note)

    def _of_another(self, owner: str, this: str, wrong: str) -> StorageError:
        return StorageError(
            f"{self._path} belongs to {owner}, and the settings are for {this}: correct the "
            f"settings ({wrong}); only a server that has never run may start with an empty "
            "directory"
        )


def _state_rows(database: sqlite3.Connection) -> list[object]:
    return database.execute("SELECT * FROM state").fetchall()


def _check_size(path: Path) -> None:
    """Refuse a cut file before SQLite sees it: it deletes the log of an empty database."""
    file = beside(path, watermark.SUFFIX)
    size = path.stat().st_size
    mark = watermark.read_watermark(file) if file.exists() else None
    if size < max(_SMALLEST_PAGE, mark.size if mark else 0):
        raise damaged(path, "it is cut off, or an older copy" if size else "it is empty")


def _beside_target(path: Path, suffix: str) -> Path:
    """A file of SQLite's. If the database is a symbolic link, it is beside the link's target."""
    return beside(path.resolve() if path.is_symlink() else path, suffix)


@contextmanager
def _read_only(path: Path) -> Iterator[sqlite3.Connection]:
    log = _beside_target(path, "-wal")
    index = _beside_target(path, "-shm")
    if (left := beside(path, "-wal")).exists() and left.resolve() != log.resolve():
        raise StorageError(f"{path} is a link, so {left.name} would be ignored: move it to {log}")
    drop_cache(path)
    drop_cache(log)
    _check_size(path)
    # Without "immutable", SQLite would create a write-ahead log; with it, it ignores one.
    mode = "mode=ro" if log.exists() else "immutable=1"
    address = f"{path.absolute().as_uri()}?{mode}"
    had_index = index.exists()
    try:
        with closing(sqlite3.connect(address, uri=True, timeout=0)) as database:
            yield database
    finally:
        if not had_index:  # a reader leaves it behind, and servers do not use it
            with suppress(OSError):
                index.unlink()
