"""Stops a check, with advice, if the Raft does something that would escape the simulation.

That is opening a real socket, starting a real thread, or storing data through a library in C. Audit
hooks and patches notice these, and call `raft_ref.aio.errors.refuse`. A `Watchdog` also interrupts
a callback that never returns, since all servers share one thread.

The guards catch mistakes. They do not confine hostile code. `wall` stops what they do not know.
"""

import atexit
import re
import signal
import socket
import traceback
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from types import FrameType
from typing import Any

from raft_ref.aio.errors import Refused, call_for, calling_place, is_called_by_user, refuse_here
from raft_ref.aio.files import Files
from raft_ref.aio.loop import SOCKET_ADVICE, current
from raft_ref.aio.sandbox.patching import (
    on_audit,
    replace_in_servers,
    replace_methods,
    when_imported,
    wrap,
)

_SOCKET = (
    "uses a real socket",
    f"{SOCKET_ADVICE}. If a module opens one, import it only with self.import_fresh() in start()",
)
_THREAD = "starts a real thread", "Use threading.Thread, or replace that part in start()"
_ALARM = "sets a timer that sends a signal", "In start(), replace it by a threading.Timer"
_SENDING = "socket.connect", "socket.sendto", "socket.sendmsg"
_IN_SERVERS = {
    **dict.fromkeys(["socket.getaddrinfo", "socket.gethostbyname"], _SOCKET),
    "socket.gethostbyaddr": _SOCKET,
    **dict.fromkeys(["_thread.start_new_thread", "_thread.start_joinable_thread"], _THREAD),
}
"""The audit events that an import may cause, but a server may not."""
_STORE = "opens files that the kit cannot redirect", "Give the Raft a store in self.disk"
_NATIVE_STORES = {
    **dict.fromkeys(["lmdb", "_gdbm", "_dbm"], "open"),
    "plyvel": "DB",
    "rocksdb": "DB",
    "rocksdict": "Rdict",
}
"""Libraries in C that Rafts use. Landlock stops others too, but not every system has it."""
_C_FUNCTION = re.compile(
    r"(f?open|creat|unlink|remove|rename|mkdir|rmdir|(sym)?link|truncate|chmod|chown|utimes?)"
    r"(at)?(64)?|system|popen|fork|connect|sendto|kill"
)
"""Matches the functions of the C library that the user's code must not call by ctypes. They report
a denial only by their result."""
_C_SYNCS = "fsync", "fdatasync", "msync", "sync", "syncfs"
_MOST_PROCESSOR_SECONDS = 1.0
_MOST_IDLE_CHECKS = 40
_CHECK_SECONDS = 0.1
_SECONDS_OF_BUSY_LOOP = 0.03


def install() -> None:
    """Install the guards against sockets, threads and stores in C."""
    on_audit(_IN_SERVERS, lambda event, _: current.loop and refuse_here(*_IN_SERVERS[event]))
    on_audit(_SENDING, lambda *_: refuse_here(*_SOCKET))
    on_audit(["socket.bind"], _check_bind)
    on_audit(["ctypes.dlsym"], _check_symbol)
    # These resolve a host's name before they raise their audit event, or raise none.
    methods = "connect", "connect_ex", "bind", "sendto", "send", "sendall", "recv", "accept"
    replace_methods(socket.socket, dict.fromkeys(methods, _refuse_socket))
    when_imported("pycares", lambda dns: replace_methods(dns.Channel, {"__init__": _refuse_socket}))
    for library, opener in _NATIVE_STORES.items():
        when_imported(library, partial(_guard_store, opener))
    wrap(atexit, "register", _register)
    replace_in_servers(signal, "signal", lambda *_: signal.SIG_DFL)
    for name in "alarm", "setitimer":
        replace_in_servers(signal, name, lambda *_: refuse_here(*_ALARM))


def _register(real: Any, function: Any, /, *args: Any, **kwargs: Any) -> Any:
    """Register an exit handler, unless it is a server's: a server only ever crashes."""
    if not current.loop:
        real(_ExitHandler(function, partial(function, *args, **kwargs), calling_place()))
    return function


@dataclass(eq=False)
class _ExitHandler:
    """An exit handler that knows where it was registered."""

    function: object
    call: partial[object]
    origin: str

    def __call__(self) -> None:
        call_for(self.origin, self.call)

    def __eq__(self, function: object) -> bool:
        """Let `atexit.unregister` find it."""
        return self.function == function

    def __hash__(self) -> int:
        return hash(self.function)


def _check_bind(_: str, arguments: tuple[Any, ...]) -> None:
    """Let an import bind any free port, as urllib3 does to find out whether IPv6 works."""
    # The arguments are the socket and its address, in which the port 0 means any.
    if current.loop or arguments[1][1:2] != (0,):
        refuse_here(*_SOCKET)


def _check_symbol(_: str, arguments: tuple[Any, ...]) -> None:
    if arguments[1] in _C_SYNCS and Files.current:
        Files.sync_in_c = arguments[1]
    if _C_FUNCTION.fullmatch(str(arguments[1])) and is_called_by_user():
        refuse_here(f"calls {arguments[1]}() in C", "Use Python's function for that")


def _guard_store(opener: str, library: object) -> None:
    wrap(library, opener, lambda *_, **__: refuse_here(*_STORE))


def _refuse_socket(*_: object, **__: object) -> None:
    refuse_here(*_SOCKET)


class Watchdog:
    """Interrupts a callback that computes or waits without end. Load alone never triggers it."""

    def __init__(self) -> None:
        # Windows lacks it. An import in the signal handler could break the one that it interrupts.
        import resource

        self._usage = partial(resource.getrusage, resource.RUSAGE_SELF)
        """Begins with the real processor times. In a server, every clock is virtual."""
        self._callback: object = None
        self._instruction: object = None
        self._since = 0.0
        self._idle_checks = 0

    def __enter__(self) -> None:
        signal.signal(signal.SIGALRM, self._check)
        signal.setitimer(signal.ITIMER_REAL, _CHECK_SECONDS, _CHECK_SECONDS)

    def __exit__(self, *_: object) -> None:
        signal.setitimer(signal.ITIMER_REAL, 0)

    def _check(self, _: int, frame: FrameType | None) -> None:
        loop = current.loop
        now = sum(self._usage()[:2])
        if loop is None or frame is None:
            return
        # A thread has a longer limit, so its time must not count for the callback that has run it.
        callback = (loop, loop.callbacks, loop.thread)
        instruction = (frame.f_code, frame.f_lasti)
        files = (each.f_code.co_filename for each, _ in traceback.walk_stack(frame))
        if callback != self._callback or "<frozen importlib._bootstrap>" in files:
            self._callback = callback
            self._since = now
            self._instruction = None
        # A call that blocks in C uses no processor time, but stays at one instruction.
        self._idle_checks = self._idle_checks + 1 if instruction == self._instruction else 0
        self._instruction = instruction
        thread = loop.thread
        seconds = now - self._since
        # A thread may be in a loop that polls. `interrupt` looks for it, to make it give way.
        if thread and seconds > _SECONDS_OF_BUSY_LOOP and thread.interrupt(frame):
            self._since = now
        elif (
            seconds > _MOST_PROCESSOR_SECONDS * (3 if thread else 1)
            or self._idle_checks > _MOST_IDLE_CHECKS
        ):
            if not thread:
                advice = "No other task runs and no time passes until it awaits"
                refuse_here("blocks the event loop", advice, frame)
            with suppress(Refused):
                advice = "Threads run one at a time: replace a long computation or a wait in C"
                refuse_here("never lets another thread run", advice, frame)
            thread.abandon()
