"""Decides which exceptions of tasks, threads and executors the Raft has left uncaught.

asyncio reports one only when its future is collected, which may be never. But the Raft may also
read it some events later, as after ``gather(..., return_exceptions=True)``.
"""

import dis
import traceback
from collections.abc import Iterator
from functools import cache
from types import CodeType
from typing import Any

from raft_ref.aio.errors import (
    is_mistake,
    is_network_error,
    is_ours,
    note_denial,
    place,
    raising_place,
)
from raft_ref.aio.loop import Task, VirtualLoop


class Uncaught:
    """The failed futures of one loop."""

    def __init__(self, loop: VirtualLoop) -> None:
        self._loop = loop
        self._unread: list[Any] = []
        self.main: Task | None = None
        """The task of `AsyncioServer.start`, with which the program would end."""
        self.background: set[Task] = set()
        """The tasks that ran when the server had started. Nobody waits for their results."""

    def check(self) -> list[str]:
        """Raise the first uncaught exception, or return notes on loops that others have ended.

        After a fault of the disk, an exception ends only its task or thread, as in the real
        program. The server goes on, and is judged by what it then does.
        """
        errors, failed = self._loop.take_errors()
        if not (errors or failed or self._unread or self._loop.threads.failures):
            return []
        of_threads = [*self._loop.threads.failures]
        self._loop.threads.failures.clear()
        unread = [*self._unread, *failed]
        self._unread = []
        uncaught = []
        for future in unread:
            error = future._exception  # `exception()` would count as reading it
            if future is self.main:
                raise _single(error)
            # asyncio clears `_log_traceback` once the exception has been read.
            if future._log_traceback and not is_network_error(error):
                if future in self.background or not self._may_be_read(future, error):
                    uncaught.append(self._note_or_raise(error))
                else:
                    self._unread.append(future)
        for error in *errors, *of_threads:
            note_denial(error)
            if not is_network_error(error):
                uncaught.append(self._note_or_raise(error))
        notes = [_ended_loop(each._exception, "task") for each in failed]
        notes += (_ended_loop(each, "thread") for each in of_threads)
        return uncaught or [*filter(None, notes)]

    def _note_or_raise(self, error: BaseException) -> str:
        error = _single(error)
        faults = self._loop.faults
        if not (faults and faults.is_faulty):
            raise error
        note_denial(error)
        ended = f"an uncaught {type(error).__name__} ends only this task or thread"
        return f"{raising_place(error)}: {ended}; the server goes on"

    def _may_be_read(self, future: Any, error: BaseException) -> bool:
        """Whether a task waits for the future's group, or holds a deliberate exception."""
        return any(
            (is_awaited or not is_mistake(error)) and any(each is future for each in group)
            for task in self._loop.tasks
            for group, is_awaited in _groups(task)
        )


def _single(error: BaseException) -> BaseException:
    """The first exception in a group, preferably no failed call. All groups have the same text."""
    while isinstance(error, BaseExceptionGroup):
        error = min(error.exceptions, key=is_network_error)
    return error


def _groups(task: Any) -> Iterator[tuple[list[Any], bool]]:
    """The content of each variable of a waiting task, and whether the task waits for it."""
    yield _members(waiter := task._fut_waiter), True
    awaited = task.get_coro()
    while frame := getattr(awaited, "cr_frame", None):
        is_asyncio = frame.f_globals.get("__name__") == "asyncio.tasks"
        for group in map(_members, frame.f_locals.values()):
            yield group, is_asyncio or any(each is waiter for each in group)
        awaited = awaited.cr_await


def _members(value: Any, depth: int = 2) -> list[Any]:
    """The values in a collection or in the result of ``gather``; otherwise ``value`` itself."""
    if type(value).__name__ == "_GatheringFuture":
        return [value, *value._children]
    if depth and isinstance(value, dict | list | set | tuple):
        items = [*value, *value.values()] if isinstance(value, dict) else value
        return [member for item in items for member in _members(item, depth - 1)]
    return [value]


def _ended_loop(error: BaseException, kind: str) -> str | None:
    """A note if ``error`` has ended a loop in a task or thread, which may explain a stall."""
    for frame, line in traceback.walk_tb(error.__traceback__):
        if not is_ours(frame.f_code.co_filename) and _has_loop(frame.f_code):
            return f"{place(frame, line)}: an uncaught {type(error).__name__} ends this {kind}"
    return None


@cache
def _has_loop(code: CodeType) -> bool:
    names = (each.opname for each in dis.get_instructions(code))
    return any("JUMP_BACKWARD" in name and "NO_INTERRUPT" not in name for name in names)
