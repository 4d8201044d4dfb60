"""Tells when a commit of SQLite is durable, by the settings that its connection has at that commit.

=============  ====================  ==========================================
synchronous    journal_mode          a commit is durable
=============  ====================  ==========================================
OFF            any                   never
NORMAL         WAL                   at the next checkpoint
NORMAL         TRUNCATE              once the journal's truncation is
NORMAL, FULL   DELETE (the default)  once the journal's removal is
otherwise                            at once
=============  ====================  ==========================================

With ``locking_mode = EXCLUSIVE``, DELETE keeps the journal and syncs its header, as PERSIST does.
A power loss that brings a journal back makes SQLite roll the last commit back. The next commit
syncs the directory, and so makes the earlier one durable. The sources are SQLite's documentation of
``PRAGMA synchronous``, and ``pager_end_transaction`` in its ``pager.c``.
"""

import os
import re
import sys
from collections.abc import Iterator
from functools import partial
from typing import Any, NamedTuple

from raft_ref.aio.database_files import restore
from raft_ref.aio.errors import calling_place
from raft_ref.aio.files import Files, using
from raft_ref.aio.sandbox.patching import replace_methods

_OFF, _NORMAL, _FULL, _EXTRA = range(4)
_ENDING = "commit", "rollback", "__exit__"
_FETCHING = "fetchone", "fetchmany", "fetchall"
_SELECT = re.compile(r"\s*select\b", re.IGNORECASE)
_ADVICE = "set PRAGMA synchronous = EXTRA, or journal_mode = WAL with synchronous = FULL"


class _Settings(NamedTuple):
    synchronous: int
    journal_mode: str
    locking_mode: str


def patch(module: Any) -> None:
    """Replace the methods after which a database may have changed."""
    for owner in module.Connection, module.Cursor:
        replace_methods(owner, {"execute": _execute, "executemany": _execute_many})
        replace_methods(owner, {"executescript": _script})
    replace_methods(module.Cursor, dict.fromkeys(_FETCHING, _fetch))
    replace_methods(module.Connection, dict.fromkeys(_ENDING, _end))
    replace_methods(module.Connection, {"close": _close, "backup": _backup})


def track(files: Files, connection: Any, path: str) -> None:
    """Note a new connection to the database at the private ``path``."""
    files.database_paths[connection] = path
    files.unsynced.open_database(path, f"{path}-wal")


# --- the calls that may commit -------------------------------------------------------------------


def _execute(real: Any, target: Any, /, *args: Any) -> Any:
    if args and _SELECT.match(str(args[0])):
        return real(target, *args)
    connection = getattr(target, "connection", target)
    try:
        result = real(target, *args)
    finally:
        _look_outside_transaction(connection)
    # A statement with RETURNING commits only once its rows are read, or its cursor is dropped.
    files = _files_of(connection) if result.description else None
    if files and (database := files.unsynced.databases.at(files.database_paths[connection])):
        database.look_again = partial(_look_late, files, connection)
    return result


def _fetch(real: Any, cursor: Any, /, *args: Any, **named: Any) -> Any:
    rows = real(cursor, *args, **named)
    if files := _files_of(cursor.connection):
        database = files.unsynced.databases.at(files.database_paths[cursor.connection])
        if database and database.look_again:
            _look_outside_transaction(cursor.connection)
    return rows


def _execute_many(real: Any, target: Any, /, *args: Any) -> Any:
    """Outside a transaction, each row has a commit of its own."""
    connection = getattr(target, "connection", target)

    def rows(given: Iterator[Any]) -> Iterator[Any]:
        for row in given:
            yield row
            _look_outside_transaction(connection)

    try:
        return real(target, args[0], rows(iter(args[1]))) if len(args) == 2 else real(target, *args)
    finally:
        _look_outside_transaction(connection)


def _script(real: Any, target: Any, /, *args: Any) -> Any:
    """Run one statement after another, since each may commit, or change the settings."""
    connection = getattr(target, "connection", target)
    if not (len(args) == 1 and isinstance(args[0], str) and _files_of(connection)):
        return real(target, *args)
    result = _end(real, target, "")  # by default, a script first commits an open transaction
    mode = connection.autocommit
    is_default = mode == sys.modules["_sqlite3"].LEGACY_TRANSACTION_CONTROL
    if is_default:  # or each further statement would do so, too
        connection.autocommit = True
    try:
        for statement in _statements(args[0]):
            try:
                result = real(target, statement)
            finally:
                _look_outside_transaction(connection)
    finally:
        if is_default:
            connection.autocommit = mode
    return result


def _statements(script: str) -> Iterator[str]:
    """Yield the statements of a script. A semicolon in a text or a trigger ends none."""
    is_complete = sys.modules["_sqlite3"].complete_statement
    start = 0
    for semicolon in re.finditer(";", script):
        if is_complete(statement := script[start : semicolon.end()]):
            yield statement
            start = semicolon.end()
    yield script[start:]


def _end(real: Any, target: Any, /, *args: Any) -> Any:
    """With ``autocommit=False``, the next transaction has begun when this call returns."""
    connection = getattr(target, "connection", target)
    try:
        return real(target, *args)
    finally:
        if files := _files_of(connection):
            _look(files, connection)


def _close(real: Any, connection: Any) -> None:
    """The end of the last connection makes a checkpoint."""
    if not (files := _files_of(connection)):
        real(connection)
        return
    with using(None):
        settings = _settings(connection)
    real(connection)
    _look(files, connection, settings)
    del files.database_paths[connection]


def _backup(real: Any, connection: Any, target: Any, **named: Any) -> None:
    real(connection, target, **named)
    if files := _files_of(target):
        _look(files, target)


# --- what a commit has made durable --------------------------------------------------------------


def _files_of(connection: Any) -> Files | None:
    """Return the files of the running server, if it has a database open by this connection."""
    files = Files.current
    return files if files and not files.is_down and connection in files.database_paths else None


def _look_outside_transaction(connection: Any) -> None:
    if (files := _files_of(connection)) and not connection.in_transaction:
        _look(files, connection)


def _look_late(files: Files, connection: Any) -> None:
    if connection in files.database_paths and not connection.in_transaction:
        _look(files, connection)


def _settings(connection: Any) -> _Settings:
    sqlite = sys.modules["_sqlite3"]
    try:
        (cursor := sqlite.Cursor(connection)).row_factory = None
        rows = [cursor.execute(f"pragma {name}").fetchall()[0] for name in _Settings._fields]
    except sqlite.Error:  # the database is locked, so this connection has not changed it
        return _Settings(_EXTRA, "", "")
    level, journal_mode, locking_mode = (row[0] for row in rows)
    return _Settings(level, os.fsdecode(journal_mode), os.fsdecode(locking_mode))


def _look(files: Files, connection: Any, settings: _Settings | None = None) -> None:
    """If the files of a database have changed, make durable what SQLite has synced."""
    unsynced = files.unsynced
    path = files.database_paths[connection]
    with using(None):
        database = unsynced.databases.at(path)
        if not database or (contents := database.contents()) == database.seen:
            return
        before, database.seen, database.look_again = database.seen, contents, None
        level, journal_mode, locking_mode = settings or _settings(connection)
        lost = f"{calling_place()}: this commit is lost, as SQLite"
        is_checkpoint = contents[path] != before.get(path)
        if level == _OFF:
            database.note = f"{lost} syncs nothing with synchronous = OFF: {_ADVICE}"
            return
        if level == _NORMAL and journal_mode == "wal" and not is_checkpoint:
            database.note = f"{lost} syncs a WAL only at checkpoints with NORMAL: {_ADVICE}"
            return
        unsynced.sync_database(database)
        roll_back = partial(restore, before)
        if level == _NORMAL and journal_mode == "truncate":
            note = f"{lost} does not sync its journal's truncation with NORMAL: {_ADVICE}"
            unsynced.journal.add(note, roll_back, f"{path}-journal")
        elif level <= _FULL and journal_mode == "delete" and locking_mode != "exclusive":
            note = f"{lost} by default does not sync the removal of its journal: {_ADVICE}"
            unsynced.journal.add(note, roll_back, os.path.dirname(path), is_commit=True)
