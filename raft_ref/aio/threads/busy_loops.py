"""Makes a loop that never waits, such as ``while time.time() < deadline: pass``, give way.

The watchdog finds a thread that does not stop, and a trace function finds its loop. From then on,
each round of that loop waits until something else has happened, or a little time has passed. Only
the threads that run such a loop are traced.

A *slice* is one turn of a thread, until it next waits. ``inner`` and ``outer`` are trace functions
that were set before, such as that of coverage, and are still called.
"""

import dis
import sys
import traceback
from collections.abc import Callable
from types import FrameType
from typing import Any

from raft_ref.aio.errors import is_ours
from raft_ref.aio.threads.scheduler import Thread

_Function = tuple[str, int]
"""The file and first line of a function."""

_LINES_OF_A_SEARCH = 5000
_FOR = dis.opmap["FOR_ITER"]
_loops: dict[_Function, set[int]] = {}
"""For each function with a busy loop, the offsets to which the loop jumps back."""
_entries: set[object] = set()
"""The functions with which the threads that run a busy loop begin."""


def count() -> int:
    """The number of loops and threads that were found so far."""
    return len(_entries) + sum(map(len, _loops.values()))


def _function(frame: FrameType) -> _Function:
    return frame.f_code.co_filename, frame.f_code.co_firstlineno


class BusyLoops:
    """The trace functions of one thread. It calls ``give_way`` in each round of a busy loop."""

    def __init__(self, thread: Thread, entry: object, give_way: Callable[[Thread], None]) -> None:
        self._thread = thread
        self._entry = entry
        self._give_way = give_way
        self._outer: Any = None
        self._slice = self._searched = 0
        self._lines = 0
        """The lines until the search for a loop ends."""
        self._jumps: dict[FrameType, int] = {}
        """In a search: the lowest offset to which each frame has jumped back."""
        self._is_tracing = False
        if entry in _entries:
            thread.tracer = self._begin_slice

    def search(self, frame: FrameType) -> bool:
        """Look for the loop that the running thread is in. Return False if that was tried."""
        if self._searched == self._thread.slices:
            return False
        self._searched = self._thread.slices
        self._lines = _LINES_OF_A_SEARCH
        self._jumps = {}
        for each, _ in traceback.walk_stack(frame):
            if not is_ours(each.f_code.co_filename):
                if getattr(each.f_trace, "__module__", None) != __name__:
                    each.f_trace = self._frame_tracer(each, each.f_trace)
                each.f_trace_lines = True
        if not self._is_tracing:
            self._thread.tracer = self._begin_slice
            self._thread.after_slice = self._begin_slice()
        return True

    def _begin_slice(self) -> Callable[[], None]:
        self._outer = sys.gettrace()
        self._is_tracing = True
        sys.settrace(self._on_call)
        return self._end_slice

    def _end_slice(self) -> None:
        self._lines = 0
        self._is_tracing = False
        sys.settrace(self._outer)

    def _on_call(self, frame: FrameType, event: str, argument: object) -> Any:
        inner = self._outer(frame, event, argument) if self._outer else None
        if _function(frame) not in _loops:
            return inner
        frame.f_trace_lines = True
        return self._frame_tracer(frame, inner)

    def _frame_tracer(self, first: FrameType, inner: Any) -> Any:
        last = first.f_lasti
        function = _function(first)

        def trace(frame: FrameType, event: str, argument: object) -> Any:
            nonlocal last
            if inner:
                inner(frame, event, argument)
            if event == "line":
                is_back = frame.f_lasti <= last
                last = frame.f_lasti
                if is_back and last in _loops.get(function, ()):
                    self._end_round()
                elif self._lines:
                    self._note_line(frame, is_back)
            return trace

        return trace

    def _end_round(self) -> None:
        thread = self._thread
        _entries.add(self._entry)
        # The first round of each slice goes on, so that the loop sees what has changed.
        if self._slice == thread.slices:
            sys.call_tracing(self._give_way, (thread,))  # or no other thread would be traced
        self._slice = thread.slices

    def _note_line(self, frame: FrameType, is_back: bool) -> None:
        # A ``for`` loop ends by itself, and so is no busy loop.
        if is_back and frame.f_code.co_code[frame.f_lasti] != _FOR:
            self._jumps[frame] = min(frame.f_lasti, self._jumps.get(frame, sys.maxsize))
        self._lines -= 1
        if not self._lines:
            outermost = next((each for each in self._thread.frames() if each in self._jumps), None)
            if outermost and self._jumps[outermost] not in _loops.get(_function(outermost), ()):
                _loops.setdefault(_function(outermost), set()).add(self._jumps[outermost])
                self._searched = 0
            self._jumps = {}
