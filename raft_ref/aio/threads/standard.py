"""Patches `threading`, `queue` and `concurrent.futures`, so that a Raft's threads are simulated.

Within a server, ``Thread.start`` creates a greenlet (`scheduler`) instead of a real thread. The
user's `threading.Thread` object stays, and is called the *face* of that greenlet. Conditions,
events, timers, queues and pools are Python's own, and run on the simulated `locks`.
"""

import _thread
import builtins
import concurrent.futures
import getpass
import io
import os
import queue
import signal
import sys
import threading
import time
import weakref
from collections.abc import Callable
from functools import partial
from typing import Any, NoReturn

from raft_ref.aio.errors import calling_place, is_installed, is_mistake, is_ours, refuse
from raft_ref.aio.loop import current, running, stop_if_faulty
from raft_ref.aio.sandbox.patching import replace_in_servers, replace_methods, set_attributes, wrap
from raft_ref.aio.threads import local_data, locks
from raft_ref.aio.threads.scheduler import Crash, Thread, notify, report, scheduler, wait_for_ever

_THREAD = "_raft_ref_thread"
"""The attribute of a `threading.Thread` that a server has started."""
_NUMBER = "_raft_ref_number"
_UNREAD = "_raft_ref_unread"
_FIRST_IDENT = 1 << 20


def install() -> None:
    """Patch the modules. The clocks must be replaced already."""
    locks.install()
    local_data.install()
    vars(threading)["_time"] = vars(queue)["time"] = time.monotonic
    replace_methods(threading.Thread, {"start": _start})
    for name, virtual in ("join", _join), ("is_alive", _is_alive):
        _replace_if_started(name, virtual)
    wrap(threading, "current_thread", _current_thread)
    for name in "get_ident", "get_native_id":
        wrap(threading, name, _get_ident)
    replace_in_servers(threading, "enumerate", _enumerate)
    replace_in_servers(threading, "active_count", lambda: len(_enumerate()))
    for module, name in (_thread, "start_new_thread"), (threading, "_start_new_thread"):
        replace_in_servers(module, name, _start_new_thread)
    replace_methods(queue.Queue, {"get": _get})
    replace_methods(queue.SimpleQueue, {"get": _get_simply, "put": _put, "put_nowait": _put})
    _patch_futures()
    replace_in_servers(os, "_exit", _exit)
    for module, name in (builtins, "input"), (getpass, "getpass"), (signal, "pause"):
        replace_in_servers(module, name, lambda *_, **__: wait_for_ever())


def refuse_real_threads() -> None:
    """Refuse a thread of the user's that an import has started, since it belongs to no server."""
    for each in threading.enumerate():
        entry = _entry(each)
        file = getattr(getattr(entry, "__code__", None), "co_filename", "<unknown>")
        if not is_ours(file) and not is_installed(file):
            refuse(
                f"an import has started a thread for {entry.__qualname__}. Import that module only "
                'in start(), as in self.module = self.import_fresh("server")'
            )


class Console(io.TextIOBase):
    """The standard input of servers: nobody types. The real one carries raft-ref's requests."""

    def __init__(self) -> None:
        self.buffer = sys.stdin.buffer

    def fileno(self) -> int:
        """The descriptor, which `polling` never finds ready."""
        return 0

    def read(self, size: int | None = -1, /) -> NoReturn:
        """Wait for ever."""
        wait_for_ever()

    readline = read


def _entry(face: Any) -> Any:
    """The user's function with which a thread begins."""
    is_timer = isinstance(face, threading.Timer) and type(face).run is threading.Timer.run
    return face.function if is_timer else getattr(face, "_target", None) or type(face).run


def _start(_: Any, face: Any) -> None:
    if not face._initialized:
        raise RuntimeError("thread.__init__() not called")
    if _THREAD in vars(face) or face._started.is_set():
        raise RuntimeError("threads can only be started once")
    thread = vars(face)[_THREAD] = scheduler().start(face.run, _entry(face), face)
    face._ident = _FIRST_IDENT + thread.number
    face._started._flag = True


def _start_new_thread(function: Any, args: Any, kwargs: Any = None) -> int:
    work = partial(function, *args, **(kwargs or {}))
    return int(_FIRST_IDENT + scheduler().start(work, function).number)


def _replace_if_started(name: str, virtual: Callable[..., Any]) -> None:
    real = getattr(threading.Thread, name)

    def method(face: threading.Thread, *args: Any, **kwargs: Any) -> Any:
        if thread := vars(face).get(_THREAD):
            return virtual(thread, *args, **kwargs)
        loop, current.loop = current.loop, None  # a real thread has a real lock
        try:
            return real(face, *args, **kwargs)
        finally:
            current.loop = loop

    set_attributes(threading.Thread, {name: method})


def _join(thread: Thread, timeout: float | None = None) -> None:
    if _is_alive(thread):
        if thread is running().thread:
            raise RuntimeError("cannot join current thread")
        scheduler().wait_until(thread.done, thread.joiners, timeout, lambda: thread)


def _is_alive(thread: Thread) -> bool:
    return not thread.is_done and thread.scheduler.loop is current.loop


def _current_thread(real: Any) -> Any:
    if (thread := current.loop and current.loop.thread) is None:
        return real()
    if thread.face is None:
        thread.face = face = threading.Thread(name=f"Thread-{thread.number}", daemon=True)
        vars(face).update({_THREAD: thread, "_ident": _FIRST_IDENT + thread.number})
        vars(face)["_started"]._flag = True
    return thread.face


def _get_ident(real: Any) -> int:
    thread = current.loop and current.loop.thread
    is_main = thread is None or thread.face is threading.main_thread()
    return int(real() if is_main else _FIRST_IDENT + thread.number)  # type: ignore[union-attr]


def _enumerate() -> list[threading.Thread]:
    faces = [threading.main_thread(), *(each.face for each in scheduler().threads)]
    return [*dict.fromkeys(filter(None, faces))]


def _exit(status: int) -> NoReturn:
    """End only the caller. The end of the server is a finding, unless it has crashed already."""
    stop_if_faulty("exits")
    report(RuntimeError(f"{calling_place()}: the server exits with {status!r}"))
    raise Crash


def _get(real: Any, source: Any, block: bool = True, timeout: float | None = None) -> Any:
    if source._qsize():
        scheduler().step_aside()  # so a loop over a queue has a step for each item
    item = real(source, block, timeout)
    scheduler().progress += 1
    return item


def _get_simply(real: Any, source: Any, block: bool = True, timeout: float | None = None) -> Any:
    threads = scheduler()
    if source.qsize():
        threads.step_aside()
    threads.wait_until(source.qsize, threads.readers, timeout if block else 0)
    item = real(source, False)
    threads.progress += 1
    return item


def _put(real: Any, target: Any, item: object, *_: object, **__: object) -> None:
    real(target, item)
    notify(scheduler().readers)


def _patch_futures() -> None:
    """Order sets of futures repeatably, and report a mistake whose future nobody has read."""
    future: Any = concurrent.futures.Future

    def initialize(real: Any, self: Any) -> None:
        setattr(self, _NUMBER, next(scheduler().numbers) + 1)
        real(self)

    def read(real: Any, self: Any, *args: Any, **kwargs: Any) -> Any:
        try:
            return real(self, *args, **kwargs)
        finally:
            vars(self).pop(_UNREAD, []).clear()

    def set_exception(real: Any, self: Any, error: BaseException | None) -> None:
        if error and is_mistake(error):
            # `read` empties this list. What is left when the future is freed counts as uncaught.
            unread = [error]
            setattr(self, _UNREAD, unread)
            weakref.finalize(self, _report_unread, scheduler().failures, unread).atexit = False
        real(self, error)

    future.__hash__ = lambda self: vars(self).get(_NUMBER) or id(self)
    methods = {"__init__": initialize, "result": read, "exception": read}
    replace_methods(future, methods | {"set_exception": set_exception})


def _report_unread(failures: list[BaseException], unread: list[BaseException]) -> None:
    failures += unread
