"""Stores the steps that an exhaustive exploration has asked of another Raft, in an SQLite file.

Asking its adapter for a step is slow, so each reply is kept (`table`), and a later exploration of
the same adapter starts from them. A row has a server, the step that has led to its state, an event,
and the reply.

The file is a cache: a table that cannot be trusted is emptied. A file that is not such a table is
never changed.
"""

import sqlite3
from collections.abc import Mapping
from pathlib import Path

TABLE_VERSION = "3"

SETTINGS = ("servers", "voters", "options")
"""The parts of an identity that the user chooses. A table that differs only in these is still
trusted, and is kept."""

type StepRow = tuple[int, int, int, str, bytes | None, str | None]
"""The columns of ``steps``."""

_IDENTITY = "CREATE TABLE identity (name TEXT PRIMARY KEY, value TEXT NOT NULL)"
"""This table is the same in all versions, so it identifies a file as ours."""
_STEPS = """CREATE TABLE steps (
    id INTEGER PRIMARY KEY,
    node INTEGER NOT NULL,
    origin INTEGER NOT NULL,  -- the step that first led to the state before it; 0: the initial one
    event TEXT NOT NULL,
    reply BLOB,
    failure TEXT
)"""
_INSERT = "INSERT INTO steps (node, origin, event, reply, failure) VALUES (?, ?, ?, ?, ?)"
_FIRST_PAGE = 4096
"""The size in bytes of the start of the file, where SQLite keeps the definitions of tables."""


class TableError(ValueError):
    """A file cannot be used as the table of this adapter; the message says what to do."""


class UntrustedTable(Exception):
    """A file is a table, but its steps cannot be used; the message says why."""


class TableFile:
    """The table file at ``path``, for the adapter with this ``identity``.

    Raises:
        TableError: if it cannot be opened.
    """

    def __init__(self, path: Path, identity: Mapping[str, str]) -> None:
        self.path = path
        self._identity = {"version": TABLE_VERSION, **identity}
        try:
            self._connection = sqlite3.connect(path)
        except sqlite3.Error as error:
            raise self._unusable(error) from None

    def rows(self) -> list[StepRow]:
        """The steps in the file, in the order of learning. An empty file gets an empty table.

        Raises:
            TableError: if it is no table, cannot be read, or is one for other `SETTINGS`.
            UntrustedTable: if it is damaged, or one of another version or adapter.
        """
        try:
            definitions = dict(self._connection.execute("SELECT name, sql FROM sqlite_master"))
            if not definitions and self.path.stat().st_size != 1:  # SQLite takes a byte for none
                self._begin()
                return []
            if definitions.get("identity") != _IDENTITY:
                raise self._no_table("it is another database")
            self._require_same(dict(self._connection.execute("SELECT name, value FROM identity")))
            return self._connection.execute("SELECT * FROM steps ORDER BY id").fetchall()
        except sqlite3.Error as error:
            if not _is_damage(error):
                raise self._unusable(error) from None
            with self.path.open("rb") as file:
                if _IDENTITY.encode() not in file.read(_FIRST_PAGE):
                    raise self._no_table(str(error)) from None
            raise UntrustedTable(f"is damaged ({error})") from None

    def begin_again(self) -> None:
        """Replace the table by an empty one; only after `UntrustedTable`.

        Raises:
            TableError: if that fails.
        """
        try:
            try:
                self._begin()
            except sqlite3.Error as error:
                if not _is_damage(error):
                    raise
                self._connection.close()
                self.path.write_bytes(b"")
                self._connection = sqlite3.connect(self.path)
                self._begin()
        except (sqlite3.Error, OSError) as error:
            raise self._unusable(error) from None

    def add(
        self, node: int, origin: int, event: str, reply: bytes | None, failure: str | None
    ) -> int:
        """Add a step; returns its id."""
        written = node, origin, event, reply, failure
        return self._connection.execute(_INSERT, written).lastrowid or 0

    def save(self) -> None:
        """Commit all added steps."""
        self._connection.commit()

    def close(self) -> None:
        """Close the file, without the steps that were not saved."""
        self._connection.close()

    def _begin(self) -> None:
        """Empty the file in one transaction, so that no old step appears under a new identity."""
        with self._connection as connection:
            connection.execute("BEGIN")
            for name, definition in (("identity", _IDENTITY), ("steps", _STEPS)):
                connection.execute(f"DROP TABLE IF EXISTS {name}")
                connection.execute(definition)
            connection.executemany("INSERT INTO identity VALUES (?, ?)", self._identity.items())

    def _require_same(self, found: Mapping[str, str]) -> None:
        differences = {
            name: f"was learnt with another {name}: {found.get(name)!r}, not {value!r}"
            for name, value in self._identity.items()
            if found.get(name) != value
        }
        if differences.keys() - SETTINGS == {"contents"}:
            raise UntrustedTable("was learnt before the files of the adapter changed")
        for name, difference in differences.items():
            if name not in SETTINGS:
                raise UntrustedTable(difference)
        for difference in differences.values():
            raise TableError(f"{self.path} {difference}; use another file, or delete this one")

    def _no_table(self, reason: str) -> TableError:
        return TableError(f"{self.path} is not a table of steps: {reason}; use another file")

    def _unusable(self, error: Exception) -> TableError:
        return TableError(f"cannot use {self.path} as a table of steps: {error}")


def _is_damage(error: sqlite3.Error) -> bool:
    """Whether the contents of a file are at fault, rather than a lock, a permission or the disk."""
    code = getattr(error, "sqlite_errorcode", sqlite3.SQLITE_CORRUPT)  # none for invalid UTF-8
    return code & 0xFF in (sqlite3.SQLITE_ERROR, sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB)
