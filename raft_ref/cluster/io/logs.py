"""The logs of a live server: one line of JSON for each event.

That includes what Python, the standard library and other libraries report: uncaught exceptions,
tasks that were never awaited, warnings, and text printed to standard error. So a program that reads
the logs can rely on every line being JSON.
"""

import asyncio
import errno
import io
import json
import logging
import sys
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import TYPE_CHECKING, TextIO

if TYPE_CHECKING:
    from sys import UnraisableHookArgs

_ROOT = "raft_ref.cluster"

BURST = 20
"""Warnings of one kind that may be written at once. Further ones are limited to one a second:
anybody who can connect can cause them."""

_NO_RESOURCES = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)


class _JsonFormatter(logging.Formatter):
    """Formats a record as a JSON object."""

    def __init__(self, server: int | None) -> None:
        super().__init__()
        self._server = server

    def format(self, record: logging.LogRecord) -> str:
        """One line, with the details of the event as fields."""
        line: dict[str, object] = {
            "time": datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds"),
            "level": record.levelname.lower(),
            "server": self._server,
            "event": record.getMessage(),
        }
        if not record.name.startswith(_ROOT):
            line["logger"] = record.name
        line |= getattr(record, "details", {})
        if record.exc_info:
            line["exception"] = self.formatException(record.exc_info)
        return json.dumps(line, default=str)


class EventLog:
    """Logs the events of one part of a server."""

    def __init__(self, part: str) -> None:
        self._logger = logging.getLogger(f"{_ROOT}.{part}")
        self._limits: dict[str, _RateLimit] = {}

    def info(self, event: str, **details: object) -> None:
        """Log a normal event."""
        self._logger.info(event, extra={"details": details})

    def warning(self, event: str, **details: object) -> None:
        """Log an unexpected event that the server can handle. Its rate is limited."""
        limit = self._limits.setdefault(event, _RateLimit())
        if limit.admits(time.monotonic()):
            if limit.suppressed:
                details["suppressed"] = limit.suppressed
                limit.suppressed = 0
            self._logger.warning(event, extra={"details": details})

    def error(self, event: str, error: BaseException | None = None, **details: object) -> None:
        """Log an event that indicates a bug, with the traceback of the error."""
        self._logger.error(event, extra={"details": details}, exc_info=error)


class _RateLimit:
    """A token bucket: `BURST` at once, then one a second."""

    def __init__(self) -> None:
        self._left = float(BURST)
        self._at = float("-inf")
        self.suppressed = 0
        """The number of events suppressed since the last one written."""

    def admits(self, now: float) -> bool:
        """Whether an event may be written now."""
        self._left = min(self._left + now - self._at, BURST)
        self._at = now
        if self._left < 1:
            self.suppressed += 1
            return False
        self._left -= 1
        return True


_log = EventLog("process")


@contextmanager
def json_logs(server: int, to: TextIO) -> Iterator[None]:
    """While in the context, write everything that this process reports as lines of JSON."""
    handler = logging.StreamHandler(to)
    handler.setFormatter(_JsonFormatter(server))
    root = logging.getLogger()
    own = logging.getLogger(_ROOT)
    hooks = sys.excepthook, threading.excepthook, sys.unraisablehook, sys.stderr
    before = root.handlers, root.level, own.level, logging.raiseExceptions
    root.handlers = [handler]
    root.setLevel(logging.WARNING)
    own.setLevel(logging.INFO)
    logging.raiseExceptions = (
        False  # if the log cannot be written, do not print a traceback instead
    )
    logging.captureWarnings(True)
    sys.excepthook = lambda _kind, error, _trace: _log.error("uncaught exception", error)
    threading.excepthook = lambda about: _log.error("uncaught exception", about.exc_value)
    sys.unraisablehook = _log_unraisable
    sys.stderr = _LoggedText()
    try:
        yield
    finally:
        logging.captureWarnings(False)
        sys.excepthook, threading.excepthook, sys.unraisablehook, sys.stderr = hooks
        root.handlers, level, own_level, logging.raiseExceptions = before
        root.setLevel(level)
        own.setLevel(own_level)


def log_unhandled(_loop: asyncio.AbstractEventLoop, context: Mapping[str, object]) -> None:
    """The exception handler of an event loop: one line for each unhandled error."""
    error = context.get("exception")
    if isinstance(error, OSError) and error.errno in _NO_RESOURCES:
        _log.warning("cannot accept connections", problem=error.strerror)
    elif not _is_late_retry(context):
        message = str(context.get("message", "unhandled"))
        _log.error(message, error if isinstance(error, BaseException) else None)


def _is_late_retry(context: Mapping[str, object]) -> bool:
    """Whether asyncio has tried to accept again on a socket that is now closed. A lack of file
    descriptors leaves thousands of such retries, and logging them would delay a stop."""
    is_retry = "._start_serving(" in str(context.get("message"))
    return is_retry and isinstance(context.get("exception"), ValueError)


def fatal_failure(context: Mapping[str, object]) -> str | None:
    """For an unhandled error after which a server cannot work: one line that says why.

    That is the end of one of its tasks, or an error in a callback. An error that asyncio has
    confined to one connection only closes that.
    """
    error = context.get("exception")
    if not isinstance(error, BaseException) or context.keys().isdisjoint({"task", "handle"}):
        return None
    if _is_late_retry(context):
        return None
    task = context.get("task")
    what = f"the task '{task.get_name()}'" if isinstance(task, asyncio.Task) else "a callback"
    return " ".join(f"{what} has failed: {type(error).__name__}: {error}".split())


def log_failure(task: asyncio.Task[None]) -> None:
    """A callback for a task that should run for ever: report the bug that has ended it.

    Without it, asyncio reports the error only when the task is garbage-collected.
    """
    if not task.cancelled() and (error := task.exception()) is not None:
        message = f"a background task has failed: {task.get_name()}"
        about = {"message": message, "exception": error, "task": task}
        task.get_loop().call_exception_handler(about)


def report_fatal_problem(problem: str, to: TextIO) -> None:
    """Report why a server cannot run: as text on a terminal, otherwise as a line of JSON."""
    if to.isatty():
        print(f"raft_ref.cluster: {problem}", file=to)
        return
    details = {"problem": problem}
    record = logging.makeLogRecord(
        {"msg": "cannot run", "levelname": "CRITICAL", "name": _ROOT, "details": details}
    )
    print(_JsonFormatter(None).format(record), file=to)


def _log_unraisable(about: UnraisableHookArgs) -> None:
    _log.error(about.err_msg or "exception ignored", about.exc_value)


class _LoggedText(io.TextIOBase):
    """A replacement for standard error that turns printed lines into log lines."""

    def __init__(self) -> None:
        super().__init__()
        self._unfinished = ""

    def write(self, text: str) -> int:
        """Log all complete lines."""
        *lines, self._unfinished = (self._unfinished + text).split("\n")
        for line in lines:
            if line.strip():
                _log.warning("printed", text=line)
        return len(text)
