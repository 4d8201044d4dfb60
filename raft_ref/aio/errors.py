"""The kit's exceptions, and the line of the user's code that they name."""

from __future__ import annotations

import asyncio
import linecache
import os
import sys
import traceback
from functools import cache
from types import FrameType
from typing import NoReturn

from raft_ref.adapter import Unsupported
from raft_ref.aio.files import using
from raft_ref.files import packages

_STANDARD_LIBRARY = os.path.dirname(os.__file__) + os.sep
_KIT = os.path.dirname(os.path.dirname(__file__)) + os.sep
_refusals: list[str] = []


class CallFailed(TimeoutError, ConnectionResetError):
    """A call got no reply. A handler of timeouts catches it, as does one of connection errors."""


class Refused(SystemExit):
    """Unwinds code that the kit cannot run. Tasks and ``except Exception`` let it through."""


def refuse(text: str) -> NoReturn:
    """Stop the Raft, and make the step fail with ``text`` even if the Raft catches everything."""
    _refusals.append(text)
    raise Refused(text)


def refuse_here(what: str, advice: str, frame: FrameType | None = None) -> NoReturn:
    """As `refuse`, for ``what`` the user's innermost line does."""
    frames = [each for each, _ in traceback.walk_stack(frame or sys._getframe())]
    # The frames outside the event loop only lead to `serve`.
    ends = (n for n, each in enumerate(frames) if each.f_code is asyncio.Handle._run.__code__)
    frames = [each for each in frames[: next(ends, None)] if not is_ours(each.f_code.co_filename)]
    frames.sort(key=lambda each: is_installed(each.f_code.co_filename))
    where = f"{place(frames[0])}: `{source_line(frames[0])}`" if frames else "the Raft"
    refuse(f"{where} {what}. {advice}")


def calling_place() -> str:
    """The `place` of the innermost caller in the user's project."""
    frame: FrameType | None = sys._getframe()
    while frame and frame.f_code is not asyncio.Handle._run.__code__:
        if not is_ours(file := frame.f_code.co_filename) and not is_installed(file):
            return place(frame)
        frame = frame.f_back
    return "a library"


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


def source_line(frame: FrameType) -> str:
    """The line that a frame executes."""
    return linecache.getline(frame.f_code.co_filename, frame.f_lineno).strip()


def is_network_error(error: BaseException | None) -> bool:
    """Whether ``error`` stems from a failed call. A task may end so without harm."""
    while error is not None and not is_mistake(error):
        if isinstance(error, BaseExceptionGroup):
            return all(map(is_network_error, error.exceptions))
        if isinstance(error, TimeoutError | ConnectionError | asyncio.IncompleteReadError):
            return True
        if type(error).__module__ == "aiohttp.client_exceptions":
            return True
        error = error.__cause__ or error.__context__
    return False


def is_mistake(error: BaseException) -> bool:
    """Whether ``error`` is of a type that code does not raise in order to refuse a request."""
    kinds = ArithmeticError, AssertionError, AttributeError, LookupError, NameError, TypeError
    is_race = type(error) is RuntimeError and "during iteration" in str(error)
    return is_race or isinstance(error, (*kinds, asyncio.InvalidStateError, RecursionError))
