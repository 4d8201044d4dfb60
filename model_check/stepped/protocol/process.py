"""One adapter process: writes requests, reads replies, and reports how it failed.

`AdapterProcess.exchange` sends a batch of requests, and reads one line for each. All three pipes
are non-blocking and served by one poll loop (`_read_line`), so that a full pipe cannot deadlock the
two processes. The tail of standard error is kept for error messages.

An invalid reply raises `AdapterFailed`. An exit or a timeout raises `Unanswered`, and the caller
decides whether the Raft or the adapter is to blame.

An *adapter* is a program that runs another Raft one event at a time, and speaks lines of JSON on
its standard input and output.
"""

import os
import select
import signal
import subprocess
import sys
import time
import weakref
from codecs import BOM_UTF8
from collections import Counter, deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import IO

from model_check.encoding.decoding import AdapterProtocolError
from model_check.findings.crashes import EXITED, FATAL, KILLED, NO_ANSWER, OUTPUT_CLOSED, SECONDS
from model_check.kernel.node import ExternalFailure
from model_check.stepped.protocol.go_panics import PANIC_EXIT_CODE, uncaught_panic
from model_check.stepped.protocol.replies import AdapterReply, AnyReply, looks_like_reply
from model_check.stepped.protocol.requests import (
    AnyRequest,
    RepeatRequest,
    SimulateRequest,
    decode_reply,
    encode_request,
)
from model_check.stepped.protocol.speed import SPEED
from model_check.support.deadline import interrupts_deferred
from raft_ref.support.errors import TOO_DEEP
from raft_ref.support.limits import MAX_LINE, MAX_OPAQUE_NESTING, is_too_deep
from raft_ref.support.refusals import refusal_in
from raft_ref.support.systems import require

STEP_TIMEOUT = 10.0
"""Seconds within which an adapter must answer each request, by default."""
LONGEST_LINE = MAX_LINE
"""The maximum length of a reply in bytes. A longer line is an error."""
LONGEST_SHOWN = 2000
"""Characters of a line that an error message quotes."""
STDERR_LINES = 20
"""Lines of standard error that an error message quotes."""

STDOUT_IS_FOR_REPLIES = (
    "standard output must contain only replies, one a line: print everything else, such as debug "
    "output, to standard error"
)


_KEPT_STDERR_LINES = 1000
"""The number of lines of standard error that are kept: enough for the message of a panic, which
comes before its stack."""
_MANY_STEPS = RepeatRequest, SimulateRequest
_CHUNK = 1 << 16
_BRIEF_POLL = 20
"""The milliseconds to wait for a reply on the fast path."""
_LONGEST_POLL = 3600
"""The longest poll in seconds, since the system call takes milliseconds in 32 bits."""
EXIT_TIMEOUT = 1.0
"""Seconds within which an idle adapter may exit at the end of its input, before it is killed."""
MOST_MISSED_EXITS = 5
"""After this many kills in a row, a command's exit is no longer waited for. The command may ignore
the end of its input, and a check starts hundreds of processes."""
_missed_exits = Counter[tuple[str, ...]]()


@dataclass(eq=False)
class AdapterFailed(ExternalFailure):
    """The adapter is at fault, or cannot be started. This says nothing about its Raft."""

    reason: str
    request: str = ""
    """The request that exposed the fault, as it was written; empty if there was none."""
    reply: str = ""
    """The line that answered the request; empty if there was none."""
    stderr: tuple[str, ...] = ()
    """The last lines of standard error."""

    def __post_init__(self) -> None:
        # An exception is unpickled from its args.
        self.args = (self.reason, self.request, self.reply, self.stderr)

    def __str__(self) -> str:
        return self.reason


@dataclass(eq=False)
class Unanswered(Exception):
    """The process ended or timed out before it answered a request."""

    position: int
    """The index of the request in the exchange."""
    request: str
    """The request, as it was written."""
    how: str
    """How the process ended, or that it timed out."""
    stderr: tuple[str, ...]

    def __post_init__(self) -> None:
        self.args = (self.position, self.request, self.how, self.stderr)

    def __str__(self) -> str:
        return self.how


class AdapterProcess:
    """A running adapter. Requests are written without waiting for the replies to earlier ones.

    Raises:
        AdapterFailed: if the command cannot be started.
        UnsupportedSystem: on Windows.
    """

    def __init__(self, command: Sequence[str], step_timeout: float = STEP_TIMEOUT) -> None:
        require("adapters")
        self._command = tuple(command)
        self._timeout = step_timeout
        try:
            # A deadline may raise before any caller holds this object, so it must close itself.
            with interrupts_deferred():
                self._process = subprocess.Popen(  # noqa: S603 - the user's command
                    command,
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=subprocess.PIPE,
                    bufsize=0,
                    process_group=0,
                    env={"PYTHONHASHSEED": "0", **os.environ},  # it decides the order of sets
                )
                self._guard = _ProcessGuard(self._process)
        except OSError as error:
            raise AdapterFailed(cannot_start(command, error)) from None
        self._stdin, self._stdout, self._stderr = (
            _non_blocking(pipe)
            for pipe in (self._process.stdin, self._process.stdout, self._process.stderr)
        )
        self._requests: Sequence[AnyRequest] = ()
        self._exchanged: list[tuple[bytes, bytes]] = []
        """The requests of the last exchange and their replies, as they were written."""
        self._on_other_line: Callable[[bytes], None] | None = None
        """Takes the lines that are no replies, while such lines are allowed."""
        self._unwritten = bytearray()
        self._unread = bytearray()
        self._stderr_tail: deque[bytes] = deque([b""], maxlen=_KEPT_STDERR_LINES)
        self._pipes = select.poll()
        self._only_output = [(self._stdout, select.POLLIN)]
        for pipe in (self._stdout, self._stderr):
            self._pipes.register(pipe, select.POLLIN)

    def exchange(self, requests: Sequence[AnyRequest]) -> list[AnyReply]:
        """Send ``requests`` and return their replies. The step timeout applies to each reply.

        Raises:
            AdapterFailed: if a line is not a valid reply to its request.
            Unanswered: if the process ends or times out first. It cannot be used after that.
        """
        written = [*map(encode_request, requests)]
        started = time.monotonic()
        self._requests = requests
        self._exchanged = []
        self._write(b"".join(written))
        replies: list[AnyReply] = []
        for position, request in enumerate(requests):
            text = written[position]
            line = self._read_line(position, text)
            while self._on_other_line and not looks_like_reply(line):
                self._on_other_line(line)
                line = self._read_line(position, text)
            self._exchanged.append((text, line))
            try:
                if is_too_deep(line, MAX_OPAQUE_NESTING):
                    raise AdapterProtocolError("; ".join(TOO_DEEP))
                replies.append(decode_reply(line, request))
            except AdapterProtocolError as error:
                hint = "" if looks_like_reply(line) else f"; {STDOUT_IS_FOR_REPLIES}"
                if str(error).endswith(".voted_for`"):
                    hint += "; write null for no vote"
                raise self._failed(f"{error}{hint}", text, line) from None
        # Time single steps, so that a report can say why a check was slow. Request 1 is ``init``.
        if len(requests) == 1 and not isinstance(requests[0], _MANY_STEPS):
            SPEED.record(time.monotonic() - started, is_start=requests[0].msg_id == 1)
        return replies

    def failed(self, reason: str, reply: AdapterReply) -> AdapterFailed:
        """Return the exception that blames the adapter for ``reason``, quoting ``reply``.

        ``reply`` must belong to the last exchange.
        """
        msg_ids = [request.msg_id for request in self._requests]
        return self._failed(reason, *self._exchanged[msg_ids.index(reply.in_reply_to)])

    def kill(self) -> None:
        """Kill the process and its process group. A thread that waits for a reply gets an error."""
        _kill(self._process)

    def close(self) -> None:
        """End the process and free its resources. It is killed if it is busy, or does not exit.

        Raises:
            AdapterFailed: if the asyncio kit has to stop an exit handler or a destructor.
        """
        is_idle = len(self._exchanged) == len(self._requests) and self._process.returncode is None
        try:
            if is_idle and _missed_exits[self._command] < MOST_MISSED_EXITS:
                self._end_input()
        finally:
            _close(self._process)
            self._guard.finalizer.detach()

    def _end_input(self) -> None:
        """Close standard input, and wait for the exit, at which coverage tools write their data."""
        assert self._process.stdin is not None
        self._process.stdin.close()
        deadline = time.monotonic() + EXIT_TIMEOUT
        outputs = select.poll()
        for pipe in (open_pipes := {self._stdout, self._stderr}):
            outputs.register(pipe, select.POLLIN)
        printed = b""
        while open_pipes and (left := deadline - time.monotonic()) > 0:
            for pipe, _ in outputs.poll(1000 * left):
                printed = printed[-_CHUNK:] + (chunk := os.read(pipe, _CHUNK))
                if not chunk:
                    outputs.unregister(pipe)
                    open_pipes.remove(pipe)
        _missed_exits[self._command] = _missed_exits[self._command] + 1 if open_pipes else 0
        # Its children may remain. Until it is waited for, no other group can have its id.
        with suppress(ProcessLookupError, PermissionError):  # macOS, if only zombies are left
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
        # An adapter for a Python Raft prints a *refusal* if that does what it cannot simulate.
        refusal = refusal_in(printed)
        if refusal and sys.exception() is None:  # it must not hide an earlier failure
            raise AdapterFailed(f"at its exit, {refusal}")

    def _write(self, text: bytes) -> None:
        """Write as much as the pipe accepts now; the rest follows while waiting for replies."""
        was_waiting = bool(self._unwritten)
        self._unwritten += text
        try:
            del self._unwritten[: os.write(self._stdin, self._unwritten)]
        except BlockingIOError:
            pass
        except OSError:  # it has closed its standard input, but may still answer
            self._unwritten.clear()
        if self._unwritten and not was_waiting:
            self._pipes.register(self._stdin, select.POLLOUT)
        elif was_waiting and not self._unwritten:
            with suppress(KeyError):  # an interrupt may have come before it was registered
                self._pipes.unregister(self._stdin)

    def _read_line(self, position: int, request: bytes) -> bytes:
        """The next line of standard output."""
        deadline = time.monotonic() + self._timeout
        # The fast path: only standard output is ready, and has exactly one whole line.
        if not self._unread and self._pipes.poll(_BRIEF_POLL) == self._only_output:
            chunk = os.read(self._stdout, _CHUNK)
            line, has_ended, rest = chunk.partition(b"\n")
            if has_ended and not rest:  # nearly always
                return line.removeprefix(BOM_UTF8)
            self._unread += chunk
        searched = 0
        while (end := self._unread.find(b"\n", searched)) < 0:
            searched = len(self._unread)
            if searched > LONGEST_LINE:
                reason = f"a line is longer than {LONGEST_LINE:,} bytes"
                raise self._failed(reason, request, bytes(self._unread[:200]))
            ready = self._pipes.poll(1000 * min(max(deadline - time.monotonic(), 0), _LONGEST_POLL))
            if not ready and time.monotonic() >= deadline:
                self.close()
                raise self._unanswered(
                    position, request, f"{NO_ANSWER} {self._timeout:g} {SECONDS}"
                )
            for pipe, _ in ready:
                is_open = self._serve_pipe(pipe)
                if not is_open:
                    raise self._unanswered(position, request, self._how_it_ended())
        line = bytes(self._unread[:end])
        del self._unread[: end + 1]
        return line.removeprefix(BOM_UTF8)

    def _serve_pipe(self, pipe: int) -> bool:
        """Read from or write to ``pipe``. Returns False at the end of standard output."""
        if pipe == self._stdin:
            self._write(b"")
            return True
        chunk = os.read(pipe, _CHUNK)
        if pipe == self._stdout:
            self._unread += chunk
            return bool(chunk)
        if not chunk:
            self._pipes.unregister(pipe)
        first, *others = chunk.split(b"\n")
        self._stderr_tail[-1] = (self._stderr_tail[-1] + first)[-1000:]
        self._stderr_tail.extend(line[-1000:] for line in others)
        return True

    def _how_it_ended(self) -> str:
        """How the process ended. Its standard output must have ended before."""
        try:
            code = self._process.wait(self._timeout)
        except subprocess.TimeoutExpired:
            self.close()
            return OUTPUT_CLOSED
        self._drain_stderr()
        if refusal := refusal_in(b"\n".join(self._stderr_tail)):  # it is no crash of the Raft
            raise AdapterFailed(refusal)
        if code < 0:
            return f"{KILLED} {signal.Signals(-code).name}"
        stderr = b"\n".join(self._stderr_tail).decode(errors="replace")
        # A Go program has panicked, and its message says more than the exit code.
        if code == PANIC_EXIT_CODE and (panic := uncaught_panic(stderr)):
            return panic + FATAL
        return f"{EXITED} {code}"

    def _drain_stderr(self) -> None:
        while self._stderr in dict(self._pipes.poll(0)):
            self._serve_pipe(self._stderr)

    def _last_lines(self) -> tuple[str, ...]:
        lines = [*self._stderr_tail][-STDERR_LINES:]
        return tuple(line.decode(errors="replace") for line in lines if line)

    def _unanswered(self, position: int, request: bytes, how: str) -> Unanswered:
        return Unanswered(position, _shown(request), how, self._last_lines())

    def _failed(self, reason: str, request: bytes, reply: bytes) -> AdapterFailed:
        return AdapterFailed(reason, _shown(request), _shown(reply), self._last_lines())


def cannot_start(command: Sequence[str], error: OSError) -> str:
    """The message for a command that cannot be started."""
    text = f"cannot start {command[0]}: {error.strerror}"
    words = command[0].split()
    is_missing = isinstance(error, FileNotFoundError) and not os.path.exists(command[0])
    if len(command) == 1 < len(words) and is_missing:
        text += (
            f"; the quotes turn the command and its arguments into one file name: write "
            f"-- {command[0]}, without the quotes"
        )
    return text


def _shown(line: bytes) -> str:
    """``line`` as text, shortened to `LONGEST_SHOWN` characters."""
    text = line.decode(errors="replace").strip()
    if len(text) <= LONGEST_SHOWN:
        return text
    return f"{text[:LONGEST_SHOWN]}... ({len(text) - LONGEST_SHOWN:,} more characters)"


def _non_blocking(pipe: IO[bytes] | None) -> int:
    assert pipe is not None
    os.set_blocking(pipe.fileno(), False)
    return pipe.fileno()


class _ProcessGuard:
    """Closes a process once nothing refers to the guard. Copies of its owner share the guard."""

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        self.finalizer = weakref.finalize(self, _close, process)
        self.finalizer.atexit = False


def _kill(process: subprocess.Popen[bytes]) -> None:
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)


def _close(process: subprocess.Popen[bytes]) -> None:
    _kill(process)
    process.wait()
    for pipe in (process.stdin, process.stdout, process.stderr):
        if pipe is not None:
            pipe.close()
