"""Redirects a simulated server's SQLite databases into its private directory (`Files`).

SQLite opens its files in C, past the patched ``open``. So `file_functions` replaces
``sqlite3.connect`` by `connect`. The other ways in which SQLite could change a real file are
refused: ``ATTACH``, ``VACUUM INTO``, and connections that were opened earlier.
"""

import gc
import os
import sys
from contextlib import suppress
from typing import Any
from urllib.parse import unquote

from raft_ref.aio.errors import refuse_here
from raft_ref.aio.files import Files, absolute, temporary_directory
from raft_ref.aio.sandbox import sqlite_syncs
from raft_ref.aio.sandbox.file_faults import note_unmodelled

# The actions that SQLite asks an authorizer about; see sqlite3_set_authorizer().
_ATTACH = 24
_PRAGMA = 19
_READING = 20, 21, 22, 31, 32, 33  # read, select, transaction, function, savepoint, recursive
_ADVICE = "The database is unchanged. Open each with sqlite3.connect(), in start() or later"


def connect(files: Files, real: Any, database: Any, *args: Any, **named: Any) -> Any:
    """Open the private counterpart of a database."""
    name = os.fsdecode(database)
    private = ""
    if _is_file(name):
        scheme = "file:" if name.startswith("file:") else ""
        path, mark, query = name.removeprefix(scheme).removeprefix("//").partition("?")
        private = files.locate(path, writes=True)
        name = scheme + private + mark + query
        private = unquote(private) if scheme else private + mark + query
        files.has_stored = True
        note_unmodelled(files, "SQLite")
    connection = real(name, *args, **named)
    files.databases[connection] = take_timeout(connection)
    connection.execute("pragma temp_store = memory")  # it may have chosen /var/tmp before the wall
    connection.set_authorizer(_refuse_other_files)
    if private.startswith(files.root):
        sqlite_syncs.track(files, connection, private)
    return connection


def take_timeout(connection: Any) -> float:
    """Return the seconds that a connection may wait for a lock; SQLite then waits no more."""
    files, Files.current = Files.current, None  # so that these calls are not intercepted
    (cursor := sys.modules["_sqlite3"].Cursor(connection)).row_factory = None
    (milliseconds,) = cursor.execute("pragma busy_timeout").fetchone()
    cursor.execute("pragma busy_timeout = 0").close()
    Files.current = files
    return float(milliseconds / 1000)


def check_connection(name: str) -> None:
    """Refuse a new connection if it has bypassed `connect`."""
    path = absolute(unquote(name.removeprefix("file:").removeprefix("//")))
    if Files.current or (_is_file(name) and not path.startswith(temporary_directory())):
        refuse_here(f"opens {name} in a way that the kit cannot redirect", _ADVICE)


def protect_open_connections() -> list[str]:
    """Make the existing connections to files refuse every change, and return those files."""
    if (sqlite := sys.modules.get("_sqlite3")) is None:
        return []
    paths = list[str]()
    for each in gc.get_objects():
        if issubclass(type(each), sqlite.Connection):
            with suppress(sqlite.ProgrammingError):  # it is closed, or belongs to another thread
                cursor = sqlite.Cursor(each)
                found = [os.fsdecode(row[2]) for row in cursor.execute("pragma database_list")]
                paths += filter(None, found)
                each.set_authorizer(_refuse_changes if any(found) else _refuse_other_files)
    return paths


def _is_file(name: str) -> bool:
    return bool(name) and ":memory:" not in name and "mode=memory" not in name


def _refuse_other_files(action: int, name: str | None, *_: object) -> int:
    """Refuse ``ATTACH`` and ``VACUUM INTO``. The ``name`` is None if it is a parameter."""
    if action == _ATTACH and (name is None or (_is_file(name) and "mode=ro" not in name)):
        refuse_here(f"attaches {name or 'a database'}, which the kit cannot redirect", _ADVICE)
    return 0


def _refuse_changes(action: int, _: str | None, value: str | None, *__: object) -> int:
    if action not in _READING and (action != _PRAGMA or value is not None):
        refuse_here("changes a database that was opened before raft_ref.aio.install()", _ADVICE)
    return 0
