"""Tells when SQLite syncs a database, by the rules in its documentation of ``PRAGMA synchronous``.

=============  ===============  ========================================
synchronous    journal_mode     a commit is durable
=============  ===============  ========================================
OFF            any              never
NORMAL         WAL              at the next checkpoint
NORMAL         TRUNCATE         once the journal's truncation is
NORMAL         any other        at once
FULL or EXTRA  any              at once
=============  ===============  ========================================
"""

import os
import re
import sys
from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple

from raft_ref.aio.database_files import restore
from raft_ref.aio.errors import calling_place
from raft_ref.aio.files import Files, using
from raft_ref.aio.sandbox.patching import replace_methods

_OFF = 0
_NORMAL = 1
_FULL = 2
_EXECUTING = "execute", "executemany", "executescript"
_ENDING = "commit", "rollback", "__exit__"
_SELECT = re.compile(r"\s*select\b", re.IGNORECASE)
_SETS_FULL = re.compile(r"synchronous\W+(full|extra|on|true|yes|[23])\b", re.IGNORECASE)
_ADVICE = "set PRAGMA synchronous = FULL"


class _Settings(NamedTuple):
    synchronous: int
    journal_mode: str


def patch(module: Any) -> None:
    """Replace the methods after which a database may have changed."""
    for owner in module.Connection, module.Cursor:
        replace_methods(owner, {name: partial(_call, name) for name in (*_EXECUTING, *_ENDING)})
    replace_methods(module.Connection, {"close": _close, "backup": _backup})


def track(files: Files, connection: Any, path: str) -> None:
    """Note a new connection to the database at the private ``path``."""
    files.database_paths[connection] = path
    files.unsynced.open_database(path, f"{path}-wal")


def _call(name: str, real: Any, target: Any, /, *args: Any) -> Any:
    connection = getattr(target, "connection", target)
    text = str(args[0]) if args else ""
    is_script = name == "executescript"
    if name in _EXECUTING and not is_script and _SELECT.match(text):
        return real(target, *args)
    try:
        return real(target, *args)
    finally:
        if Files.current and connection in Files.current.database_paths:
            if is_script and _SETS_FULL.search(text):  # perhaps only for some of its statements
                _look(connection, lambda: _Settings(_FULL, ""))
            elif name in _ENDING or not connection.in_transaction:
                _look(connection, partial(_settings, connection))


def _close(real: Any, connection: Any) -> None:
    """The end of the last connection makes a checkpoint."""
    files = Files.current
    if files is None or connection not in files.database_paths:
        real(connection)
        return
    with using(None):
        settings = _settings(connection)
    real(connection)
    _look(connection, lambda: settings)
    del files.database_paths[connection]


def _backup(real: Any, connection: Any, target: Any, **named: Any) -> None:
    real(connection, target, **named)
    if Files.current and target in Files.current.database_paths:
        _look(target, partial(_settings, target))


def _settings(connection: Any) -> _Settings:
    sqlite = sys.modules["_sqlite3"]
    try:
        (cursor := sqlite.Cursor(connection)).row_factory = None
        (synchronous,) = cursor.execute("pragma synchronous").fetchall()[0]
        (journal_mode,) = cursor.execute("pragma journal_mode").fetchall()[0]
    except sqlite.Error:  # the database is locked, so this connection has not changed it
        return _Settings(_FULL, "")
    return _Settings(synchronous, os.fsdecode(journal_mode))


def _look(connection: Any, settings_of: Callable[[], _Settings]) -> None:
    """If a call has changed the files of a database, make durable what SQLite has synced."""
    files = Files.current
    assert files is not None
    unsynced = files.unsynced
    path = files.database_paths[connection]
    with using(None):
        database = unsynced.databases.at(path)
        if files.is_down or not database or (contents := database.contents()) == database.seen:
            return
        before, database.seen = database.seen, contents
        synchronous, journal_mode = settings_of()
        lost = f"{calling_place()}: this commit is lost, as SQLite"
        is_checkpoint = contents[path] != before.get(path)
        if synchronous == _OFF:
            database.note = f"{lost} syncs nothing with synchronous = OFF: {_ADVICE}"
        elif synchronous == _NORMAL and journal_mode == "wal" and not is_checkpoint:
            database.note = f"{lost} syncs a WAL only at checkpoints with NORMAL: {_ADVICE}"
        else:
            unsynced.sync_database(database)
            if synchronous == _NORMAL and journal_mode == "truncate":
                note = f"{lost} does not sync its journal's truncation with NORMAL: {_ADVICE}"
                unsynced.journal.add(note, partial(restore, before), f"{path}-journal")
