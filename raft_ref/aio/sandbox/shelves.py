"""Lets a simulated server keep its state in `dbm` or `shelve`.

The usual implementation, `dbm.sqlite3`, runs as it is, and a power loss takes what SQLite's
settings allow (`sqlite_syncs`). The others open their files in C, where they cannot be redirected
to the server's private directory. So `dbm.dumb`, which is pure Python, replaces them. A database
then counts as synced when the implementation that this Python would have chosen syncs.
"""

import os
from contextlib import suppress
from functools import partial, partialmethod
from importlib import import_module
from typing import Any

from raft_ref.aio.errors import calling_place
from raft_ref.aio.files import Files, using
from raft_ref.aio.sandbox.patching import wrap

_DUMB = "dbm.dumb"
_SYNCS = {
    "dbm.gnu": (("sync", "close", "__del__"), "call its sync()"),
    "dbm.ndbm": (("close", "__del__"), "close it"),
    _DUMB: ((), "call its sync(), and then os.fsync on its files .dat and .dir"),
}
"""For each implementation: the methods that sync, and the advice for a write that is lost."""


def patch(dbm: Any) -> None:
    """Replace the functions that open a database."""
    dumb = import_module(_DUMB)
    real = dumb.open
    wrap(dumb, "open", partial(_open, _DUMB))
    if (usual := _first_available(dbm._names)) not in _SYNCS:
        return
    methods = {
        name: partialmethod(_sync_after, getattr(dumb._Database, name)) for name in _SYNCS[usual][0]
    }
    syncing = type("_Database", (dumb._Database,), methods)

    def open_usual(*args: Any, **named: Any) -> Any:
        database = _open(usual, real, *args, **named)
        database.__class__ = syncing
        return database

    dbm.open = open_usual


def _first_available(names: list[str]) -> str:
    for name in names:
        with suppress(ImportError):
            return import_module(name).__name__
    return _DUMB


def _open(implementation: str, real: Any, file: Any, flag: str = "c", mode: int = 0o666) -> Any:
    tracked = None
    if (files := Files.current) and flag != "r":
        lost = f"{calling_place()}: the last writes to this database are lost"
        with using(None):
            paths = (files.locate(os.fsdecode(file) + it, writes=True) for it in (".dat", ".dir"))
            tracked = files.unsynced.open_database(*paths)
        tracked.note = (
            f"{lost}, as {implementation} has not synced them: {_SYNCS[implementation][1]}"
        )
    database = real(file, flag, mode)
    database._tracked = tracked
    return database


def _sync_after(database: Any, method: Any, *args: Any) -> None:
    is_open = database._index is not None
    method(database, *args)
    # The destructor of a crashed server's database may run in any later server.
    files = Files.current if is_open else None
    if files and not files.is_down and database._tracked in files.unsynced.databases.all:
        database._commit()
        with using(None):
            files.unsynced.sync_database(database._tracked)
