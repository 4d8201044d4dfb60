"""Refuses real sockets, threads, processes and code that blocks the event loop.

The guards catch mistakes. They do not confine hostile code, or unknown extensions in C.
"""

from __future__ import annotations

import atexit
import signal
import socket
import sys
import threading
import time
import traceback
from functools import partial
from types import FrameType
from typing import Any

from raft_ref.aio.errors import refuse_here
from raft_ref.aio.loop import SOCKET_ADVICE, current
from raft_ref.aio.sandbox.patching import replace_in_servers, when_imported

_SOCKET = "uses a real socket", SOCKET_ADVICE
_THREAD = "starts a thread", "Use a task or asyncio.to_thread(), or replace that part in start()"
_PROCESS = "starts a process", "Replace that part of the Raft in start()"
_SENDING = frozenset({"socket.connect", "socket.sendto", "socket.sendmsg"})
_AUDITED = {
    **dict.fromkeys([*_SENDING, "socket.bind", "socket.getaddrinfo"], _SOCKET),
    **dict.fromkeys(["socket.gethostbyname", "socket.gethostbyaddr"], _SOCKET),
    **dict.fromkeys(["_thread.start_new_thread", "_thread.start_joinable_thread"], _THREAD),
    **dict.fromkeys(["subprocess.Popen", "os.system", "os.fork", "os.posix_spawn"], _PROCESS),
    "os.exec": _PROCESS,
    "builtins.input": ("reads standard input", "Start the Raft without its console"),
}
_NATIVE_STORES = {"lmdb": "open", "plyvel": "DB", "rocksdb": "DB", "rocksdict": "Rdict"}
_MOST_PROCESSOR_SECONDS, _MOST_IDLE_CHECKS, _CHECK_SECONDS = 1.0, 16, 0.25


def install() -> None:
    """Install the guards against sockets, threads and processes."""
    sys.addaudithook(_audit)
    # These resolve a host's name before they raise their audit event, or raise none.
    for name in "connect", "connect_ex", "bind", "sendto", "send", "sendall":
        _guard_method(socket.socket, name, _SOCKET)
    _guard_method(threading.Thread, "start", _THREAD)
    when_imported("zmq", lambda zmq: _guard_method(zmq.Socket, "__init__", _SOCKET))
    when_imported("pycares", lambda dns: _guard_method(dns.Channel, "__init__", _SOCKET))
    for library, opener in _NATIVE_STORES.items():
        when_imported(library, partial(_guard_store, opener))
    replace_in_servers(socket, "gethostbyname", lambda host: host)
    replace_in_servers(atexit, "register", lambda function, *_, **__: function)
    replace_in_servers(signal, "signal", lambda *_: signal.SIG_DFL)


def _audit(event: str, _: object) -> None:
    if event in _AUDITED and (current.loop or event in _SENDING):
        refuse_here(*_AUDITED[event])


def _guard_store(opener: str, library: object) -> None:
    refusal = "opens files that the kit cannot redirect", "Give the Raft a store in self.disk"
    replace_in_servers(library, opener, lambda *_, **__: refuse_here(*refusal))


def _guard_method(owner: type, name: str, refusal: tuple[str, str]) -> None:
    real = getattr(owner, name)

    def guarded(*args: Any, **kwargs: Any) -> Any:
        return refuse_here(*refusal) if current.loop else real(*args, **kwargs)

    setattr(owner, name, guarded)


class Watchdog:
    """Interrupts a callback that computes or waits without end. Load alone never triggers it."""

    def __init__(self) -> None:
        self._callback: object = None
        self._instruction: object = None
        self._since, self._idle_checks = 0.0, 0

    def __enter__(self) -> None:
        signal.signal(signal.SIGALRM, self._check)
        signal.setitimer(signal.ITIMER_REAL, _CHECK_SECONDS, _CHECK_SECONDS)

    def __exit__(self, *_: object) -> None:
        signal.setitimer(signal.ITIMER_REAL, 0)

    def _check(self, _: int, frame: FrameType | None) -> None:
        loop, now = current.loop, time.process_time()
        if loop is None or frame is None:
            return
        callback, instruction = (loop, loop.callbacks), (frame.f_code, frame.f_lasti)
        files = (each.f_code.co_filename for each, _ in traceback.walk_stack(frame))
        if callback != self._callback or "<frozen importlib._bootstrap>" in files:
            self._callback, self._since, self._instruction = callback, now, None
        self._idle_checks = self._idle_checks + 1 if instruction == self._instruction else 0
        self._instruction = instruction
        if now - self._since > _MOST_PROCESSOR_SECONDS or self._idle_checks > _MOST_IDLE_CHECKS:
            advice = "No other task runs and no time passes until it awaits"
            refuse_here("blocks the event loop", advice, frame)
