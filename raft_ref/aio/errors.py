"""Stops a check if the user's Raft does what the simulation cannot run, and names the line.

A Raft that opens a real socket or starts a process has no bug, but cannot be checked as it is. The
guards in `sandbox` then call `refuse`. Since the Raft may catch any exception, the *refusal* is
also recorded here, and `raise_refusal` raises it again once the Raft's code has returned.

The rest of this module walks the stack, to tell the user's frames from those of raft-ref, Python
and installed packages, and has the exceptions that the user's code may see or raise.
"""

import asyncio
import errno
import linecache
import os
import re
import sys
import traceback
from collections.abc import Callable, Iterable, Iterator
from dis import opname
from functools import cache
from itertools import islice, takewhile
from types import CodeType, FrameType
from typing import Any, NoReturn

from raft_ref.adapter import Unsupported
from raft_ref.aio.files import using
from raft_ref.support import packages
from raft_ref.support.refusals import refusal_line

_STANDARD_LIBRARY = os.path.dirname(os.__file__) + os.sep
_KIT = os.path.dirname(os.path.dirname(__file__)) + os.sep
_DENIED = re.compile(r"Permission denied|os error 13\b|^(CantOpen|ReadOnly)Error")
"""Matches the text that libraries in C and Rust, and APSW, give to ``EACCES``."""
_STAND_INS = tuple(f"raft_ref.aio.{name}" for name in ("loop", "network", "sandbox", "threads"))
"""The modules whose classes take the place of those of asyncio and other libraries."""
_refusals: list[str] = []
_origins: list[str] = []
_is_exiting = False


class CallFailed(TimeoutError, ConnectionResetError):
    """A call got no reply. A handler of timeouts catches it, as does one of connection errors."""


class WriteRefused(Exception):
    """Raise it from ``client_write`` if the Raft promises that the write will never be applied."""


class Refused(SystemExit):
    """Unwinds code that the kit cannot run. Tasks and ``except Exception`` let it through."""


class Stopped(Refused):
    """Unwinds a server that has stopped after a fault of its disk. That is no refusal."""


def refuse(text: str) -> NoReturn:
    """Stop the Raft, and make the step fail with ``text`` even if the Raft catches everything."""
    _refusals.append(text)
    if _is_exiting:
        _report_at_exit()
    raise Refused(text)


def begin_exit() -> None:
    """Report refusals on standard error from now on, since no request is left to fail."""
    global _is_exiting
    _is_exiting = True
    _report_at_exit()


def _report_at_exit() -> None:
    while _refusals:
        os.write(2, refusal_line(_refusals.pop(0)))


def note_denial(error: BaseException | None) -> None:
    """Record a refusal if ``error`` stems from a call that the kernel has denied, or from a part of
    a library that the kit does not model. Neither is the Raft's fault."""
    while error is not None and not isinstance(error, Refused):
        lines = [*traceback.walk_tb(error.__traceback__)][::-1]
        if lines and (missing := _missing_part(error, lines[0][0])):
            advice = "Replace that part of the Raft in start()"
            _refusals.append(f"{_users_line(lines)} needs {missing}, which the kit lacks. {advice}")
            return
        is_denied = isinstance(error, OSError) and error.errno == errno.EACCES
        if lines and (is_denied or _DENIED.search(repr(error))) and not _is_deliberate(*lines[0]):
            lines += traceback.walk_stack(lines[-1][0])  # the callers, if it is still running
            advice = "Code in C can neither write files nor connect: replace it in start()"
            _refusals.append(f"{_users_line(lines)} is stopped with {error!r}. {advice}")
            return
        error = error.__cause__ or error.__context__


def _missing_part(error: BaseException, frame: FrameType) -> str:
    """The attribute of one of the kit's stand-ins for whose lack ``frame`` has raised ``error``;
    empty if it has another cause."""
    if isinstance(error, AttributeError):
        owner = error.obj
        name = error.name
    elif isinstance(error, NotImplementedError):  # an abstract method of asyncio
        owner = frame.f_locals.get("self")
        name = frame.f_code.co_name
    else:
        return ""
    is_stand_in = type(owner).__module__.startswith(_STAND_INS)
    return f"{type(owner).__name__.strip('_')}.{name}" if is_stand_in and name else ""


def _is_deliberate(frame: FrameType, line: int) -> bool:
    """Whether a line is a ``raise`` in the user's project."""
    file = frame.f_code.co_filename
    is_users = not is_ours(file) and not is_installed(file)
    return is_users and bool(re.search(r"\braise\b", source_line(frame, line)))


def trace_denials(frame: FrameType, event: str, argument: Any) -> Any:
    """A trace function that calls `note_denial` for an exception from C, even if it is caught."""
    if event == "call":
        frame.f_trace_lines = False
        return None if is_ours(frame.f_code.co_filename) else trace_denials
    if event == "exception":
        _, error, trace = argument
        # No deeper frame: this line has raised it, or code in C that it has called.
        if trace and not trace.tb_next:
            if isinstance(error, AttributeError) and is_installed(frame.f_code.co_filename):
                return trace_denials  # libraries test for features in this way
            note_denial(error.with_traceback(trace))
    return trace_denials


def refuse_here(what: str, advice: str, frame: FrameType | None = None) -> NoReturn:
    """As `refuse`, for ``what`` the user's innermost line does."""
    refuse(f"{_users_line(traceback.walk_stack(frame or sys._getframe()))} {what}. {advice}")


def _users_line(lines: Iterable[tuple[FrameType, int]]) -> str:
    """The first of these lines that is in the user's project, or else in an installed package."""
    # The frames outside the event loop only lead to `serve`.
    inner = takewhile(lambda each: each[0].f_code is not asyncio.Handle._run.__code__, lines)
    lines = [each for each in inner if not is_ours(each[0].f_code.co_filename)]
    if not lines:
        return _origins[-1] if _origins else "the Raft"
    frame, line = min(lines, key=lambda each: is_installed(each[0].f_code.co_filename))
    return f"{place(frame, line)}: `{source_line(frame, line)}`"


def call_for[ResultT](origin: str, function: Callable[[], ResultT]) -> ResultT:
    """Call a function that the `place` ``origin`` has scheduled. A refusal names that place if the
    function is not the user's."""
    _origins.append(f"a call scheduled by {origin}")
    try:
        return function()
    finally:
        _origins.pop()


def _callers() -> Iterator[CodeType]:
    """The callers, from the innermost, without those of raft-ref and the standard library."""
    codes = (frame.f_code for frame, _ in traceback.walk_stack(sys._getframe()))
    return (code for code in codes if not is_ours(code.co_filename))


def is_called_by_user() -> bool:
    """Whether the innermost caller is in the user's project, and not in an installed package."""
    return any(not is_installed(code.co_filename) for code in islice(_callers(), 1))


def is_import_of_library() -> bool:
    """Whether an installed package acts on its own, as it is imported."""
    inner = takewhile(lambda code: is_installed(code.co_filename), _callers())
    return any(code.co_name == "<module>" for code in inner)


def calling_place() -> str:
    """The `place` of the innermost caller in the user's project."""
    frame: FrameType | None = sys._getframe()
    while frame and frame.f_code is not asyncio.Handle._run.__code__:
        if not is_ours(file := frame.f_code.co_filename) and not is_installed(file):
            return place(frame)
        frame = frame.f_back
    return "a library"


def raising_place(error: BaseException) -> str:
    """The `place` of the innermost line of the user's project that ``error`` has passed."""
    lines = [*traceback.walk_tb(error.__traceback__)][::-1]
    own = (each for each in lines if not is_ours(each[0].f_code.co_filename))
    found = min(own, key=lambda each: is_installed(each[0].f_code.co_filename), default=None)
    return place(*found) if found else "a library"


def raise_refusal() -> None:
    """Raise `Unsupported` for the first refusal since the last call, if there is one."""
    if _refusals:
        text = _refusals[0]
        _refusals.clear()
        raise Unsupported(text) from None


@cache
def is_installed(file: str) -> bool:
    """Whether a file belongs to an installed package."""
    with using(None):
        return packages.is_installed(file)


@cache
def is_ours(file: str) -> bool:
    """Whether a file belongs to raft-ref or to the standard library."""
    is_standard = file.startswith(_STANDARD_LIBRARY) and not is_installed(file)
    return is_standard or file.startswith((_KIT, "<"))


def place(frame: FrameType, line: int | None = None) -> str:
    """The file, line and function of a frame."""
    file = frame.f_code.co_filename.removeprefix(os.getcwd() + os.sep)
    return f"{file}:{line or frame.f_lineno} in {frame.f_code.co_name}"


def source_line(frame: FrameType, line: int | None = None) -> str:
    """The line that a frame executes, or another ``line`` of its file."""
    with using(None):
        return linecache.getline(frame.f_code.co_filename, line or frame.f_lineno).strip()


def is_network_error(error: BaseException | None) -> bool:
    """Whether ``error`` stems from a failed call. A task may end so without harm."""
    while error is not None and not is_mistake(error):
        if isinstance(error, BaseExceptionGroup):
            return all(map(is_network_error, error.exceptions))
        if isinstance(error, TimeoutError | ConnectionError | asyncio.IncompleteReadError):
            return True
        if type(error).__module__ == "aiohttp.client_exceptions":
            return True
        error = error.__cause__ or _explaining_context(error)
    return False


def _explaining_context(error: BaseException) -> BaseException | None:
    """The exception during whose handling ``error`` arose, if it may explain that.

    A timer is often written as a wait with a timeout, so its handler may do any work. The timeout
    explains only an exception that the handler's own frame raises in its place.
    """
    context, innermost = error.__context__, error.__traceback__
    if not (isinstance(context, TimeoutError) and context.__traceback__ and innermost):
        return context
    while innermost.tb_next:
        innermost = innermost.tb_next
    frame = innermost.tb_frame
    is_raised = opname[frame.f_code.co_code[innermost.tb_lasti]] == "RAISE_VARARGS"
    return context if is_raised and frame is context.__traceback__.tb_frame else None


def is_mistake(error: BaseException) -> bool:
    """Whether ``error`` is of a type that code does not raise in order to refuse a request."""
    kinds = ArithmeticError, AssertionError, AttributeError, LookupError, NameError, TypeError
    is_race = type(error) is RuntimeError and "during iteration" in str(error)
    return is_race or isinstance(error, (*kinds, asyncio.InvalidStateError, RecursionError))
