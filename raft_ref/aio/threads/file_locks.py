"""Lets a simulated thread wait for SQLite's locks and for ``flock``, while their holder goes on.

All threads of a server are greenlets in one real thread (`scheduler`), so a real call that blocks
would also stop the holder. So each call is tried without waiting, and repeated after the other
threads have run.
"""

import math
import sys
from functools import partial
from typing import Any

from raft_ref.aio.files import Files
from raft_ref.aio.loop import current, running
from raft_ref.aio.sandbox.databases import take_timeout
from raft_ref.aio.sandbox.patching import replace_methods, when_imported, wrap

_SQLITE_BUSY = 5
_LOCKING = "execute", "executemany", "executescript", "commit", "__exit__"


def install() -> None:
    """Patch each module once it is imported."""
    when_imported("fcntl", lambda module: wrap(module, "flock", _flock))
    when_imported("sqlite3.dbapi2", _patch_sqlite)


def _has_waited(until: float) -> bool:
    """Let other threads run, unless it is too late or the caller is no thread."""
    loop = running()
    if may_wait := loop.thread is not None and loop.now < until:
        loop.threads.give_way(loop.thread)
    return may_wait


def _flock(real: Any, file: Any, operation: int, /) -> Any:
    at_once = sys.modules["fcntl"].LOCK_NB
    while current.loop and current.loop.thread and not operation & at_once:
        try:
            return real(file, operation | at_once)
        except BlockingIOError:
            _has_waited(math.inf)
    return real(file, operation)


def _patch_sqlite(module: Any) -> None:
    for owner in module.Connection, module.Cursor:
        replace_methods(owner, {name: partial(_call, name) for name in _LOCKING})


def _call(name: str, real: Any, target: Any, /, *args: Any) -> Any:
    connection = getattr(target, "connection", target)
    timeouts = Files.current.databases if Files.current else {}
    if connection not in timeouts:
        return real(target, *args)
    if name == "__exit__" and args[0] is None:  # which would roll back if it has to wait
        try:
            connection.commit()
        except Exception:
            connection.rollback()
            raise
    if name == "executemany" and len(args) == 2:
        args = args[0], [*args[1]]
    until = running().now + timeouts[connection]
    changes = connection.total_changes
    while True:
        try:
            result = real(target, *args)
        except sys.modules["_sqlite3"].OperationalError as error:
            is_begun = name == "executescript" and connection.total_changes != changes
            is_busy = getattr(error, "sqlite_errorcode", None) == _SQLITE_BUSY
            if is_begun or not (is_busy and _has_waited(until)):
                raise
        else:
            if args and "busy_timeout" in str(args[0]).lower():
                timeouts[connection] = take_timeout(connection) or timeouts[connection]
            return result
