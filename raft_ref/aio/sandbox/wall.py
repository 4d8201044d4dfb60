"""Keeps this process from changing any file outside the servers' private directory.

`file_functions` redirects what it can. Two layers stop the rest. Audit hooks see what Python itself
does, on every system and in every thread, and name the user's line. Landlock also binds code in C
and child processes, but only fails their calls.

Writes of imports, exit handlers and files that are already open are redirected, too. A guard stops
the check even if the Raft catches its exception. An import may still resolve names and run queries
such as ``git describe``. Bytecode and coverage.py's data are still saved. On every system, guards
also stop signals, SQLite's ``ATTACH``, dbm, LMDB, LevelDB, RocksDB, ZeroMQ and gRPC.

Landlock stops writes from Linux 5.13 on, except to ``/dev/shm``. From 6.2 it stops truncation, from
6.7 TCP, from 6.12 signals, from 7.1 Unix sockets, and from 7.2 UDP except DNS. It does not cover
modes, owners, times, or earlier threads, mappings and connections. The check goes on if a denial
raises no exception, is caught during the import or after the first commit, or hits a destructor
during Python's shutdown.

The kit's own few writes are done by a thread that starts before the restriction; see `outside`.
"""

import _thread
import atexit
import os
import shutil
import signal
import stat
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from importlib.machinery import SourceFileLoader
from queue import SimpleQueue
from typing import Any

from raft_ref.aio.errors import begin_exit, refuse_here
from raft_ref.aio.files import WRITING, Files, absolute, temporary_directory, using
from raft_ref.aio.loop import current
from raft_ref.aio.sandbox import databases
from raft_ref.aio.sandbox.patching import on_audit
from raft_ref.support import landlock

_PATHS: dict[str, tuple[tuple[int, int | None], ...]] = {
    **dict.fromkeys(["open", "os.truncate", "os.chflags"], ((0, None),)),
    **dict.fromkeys(["os.setxattr", "os.removexattr"], ((0, None),)),
    **dict.fromkeys(["os.remove", "os.rmdir"], ((0, 1),)),
    **dict.fromkeys(["os.mkdir", "os.chmod"], ((0, 2),)),
    **dict.fromkeys(["os.chown", "os.utime"], ((0, 3),)),
    **dict.fromkeys(["os.rename", "os.link"], ((0, 2), (1, 3))),
    "os.symlink": ((0, None), (1, 2)),  # so no link leads out of the private directory
}
"""For each audit event that changes files: the positions of each path and of its ``dir_fd``."""
_CREATING = "open", "os.mkdir", "os.rename", "os.link", "os.symlink"
_ADVICE = "The file is unchanged. Use open(), os.open() or sqlite3.connect(), in start() or later"

_jobs = SimpleQueue[tuple[Callable[[], Any], Future[Any]]]()
_outside_thread: int | None = None


def install() -> None:
    """Raise the wall, for good."""
    global _outside_thread
    private = temporary_directory()
    os.environ["TMPDIR"] = tempfile.mkdtemp(dir=private)  # for code in C
    _detach_open_files(private)
    # The thread inherits the mask, so that the watchdog's signal interrupts the Raft's thread.
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    _outside_thread = _thread.start_new_thread(_work, ())
    signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    _keep_tools_working()
    # Shared memory stays writable, unless the user's project lies there.
    shared = [landlock.SHARED_MEMORY] * (not os.getcwd().startswith(landlock.SHARED_MEMORY))
    landlock.restrict([private, *shared, *Files.shared], isolates=True)
    on_audit(_PATHS, partial(_check, private + os.sep))
    on_audit(["sqlite3.connect"], _check_database)


def outside[ResultT](function: Callable[..., ResultT], /, *args: Any, **kwargs: Any) -> ResultT:
    """Call ``function`` on the real files, outside the wall."""
    with using(None):
        if _outside_thread is None or is_outside() or sys.is_finalizing():
            return function(*args, **kwargs)
        loop, current.loop = current.loop, None  # a server's locks are not real
        try:
            result = Future[ResultT]()
            _jobs.put((partial(function, *args, **kwargs), result))
            return result.result()
        finally:
            current.loop = loop


def is_outside() -> bool:
    """Return whether the caller runs in a call of `outside`."""
    return _thread.get_ident() == _outside_thread


def remove_files_at_exit() -> None:
    """Delete the private directory at the exit. The exit handlers that remain find no disk."""

    def remove() -> None:
        begin_exit()  # if the import has failed
        outside(shutil.rmtree, temporary_directory(), ignore_errors=True)
        if Files.current:
            Files.current.is_down = True

    atexit.register(remove)


def _work() -> None:
    while True:
        job, result = _jobs.get()
        try:
            result.set_result(job())
        except BaseException as error:
            result.set_exception(error)


def _keep_tools_working() -> None:
    """Let Python cache bytecode, and coverage.py save its data."""
    write = SourceFileLoader.set_data
    SourceFileLoader.set_data = lambda *args, **named: outside(write, *args, **named)  # type: ignore[method-assign]
    measurement = getattr(sys.modules.get("coverage"), "Coverage", None)
    if measurement and (running := measurement.current()):
        running.save = partial(outside, running.save)


def _detach_open_files(private: str) -> None:
    """Turn each descriptor that can already write a real file into that of a private copy."""
    import fcntl  # Windows lacks it

    kept = databases.protect_open_connections()
    for descriptor in map(int, os.listdir("/dev/fd") if os.path.isdir("/dev/fd") else ()):
        with suppress(OSError):  # such as that of the listing itself
            status = os.fstat(descriptor)
            flags = fcntl.fcntl(descriptor, fcntl.F_GETFL)
            is_file = stat.S_ISREG(status.st_mode) and status.st_nlink
            if not is_file or not flags & (os.O_WRONLY | os.O_RDWR):
                continue
            is_output = any(os.path.samestat(status, os.fstat(each)) for each in (1, 2))
            path = absolute(descriptor)
            if is_output or path.startswith((private, *kept)):
                continue
            name = f"{private}/open-{descriptor}"
            shutil.copyfile(path, name)
            copy = os.open(name, flags & (os.O_WRONLY | os.O_RDWR | os.O_APPEND))
            os.lseek(copy, os.lseek(descriptor, 0, os.SEEK_CUR), os.SEEK_SET)
            os.dup2(copy, descriptor, os.get_inheritable(descriptor))
            os.close(copy)


def _check(private: str, event: str, arguments: tuple[Any, ...]) -> None:
    # The arguments of this event are the path, the mode and the flags.
    if event == "open" and not arguments[2] & WRITING:
        return
    if (event in ("open", "os.truncate") and isinstance(arguments[0], int)) or is_outside():
        return
    if event == "os.symlink":  # a relative target counts from the link's folder
        folder = os.path.dirname(absolute(*arguments[1:]))
        arguments = os.path.join(folder, os.fsdecode(arguments[0])), *arguments[1:]
    for position, directory in _PATHS[event]:
        path = absolute(arguments[position], None if directory is None else arguments[directory])
        if not path.startswith(private) and _is_protected(event, path):
            refuse_here(f"changes {path} in a way that the kit cannot redirect", _ADVICE)


def _check_database(_: str, arguments: tuple[Any, ...]) -> None:
    if not is_outside():
        databases.check_connection(os.fsdecode(arguments[0]))


def _is_protected(event: str, path: str) -> bool:
    """Return whether to refuse ``event`` on a path outside the private directory."""
    with using(None):
        writable = map(os.path.realpath, (*landlock.DEVICES, *Files.shared))
        if event == "open" and os.path.realpath(path) in writable:
            return False
        if current.loop:  # the server may have a private file there, so an error would mislead it
            return True
        # A destructor may clean up after a server, whose files do not really exist.
        if os.path.lexists(path):
            return event != "os.mkdir"
        return event in _CREATING and os.path.isdir(os.path.dirname(path))
