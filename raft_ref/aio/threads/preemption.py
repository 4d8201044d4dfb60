"""Stops a thread at a point where the others may overtake it.

A thread normally runs until it waits. A point is the start of a thread, or a lock that a thread
takes after it has read the state. The event ``Preempt`` chooses a point by its line, so that a rare
one has the same chance as that of every heartbeat. Each of the next few threads that get there
stays, as a job of the loop, until an event ``ThreadResumes``. The event ``PreemptApply`` chooses
the thread that applies entries instead, which stops whenever it wakes or takes a lock.

No point lies where the state is only partly updated, or in a critical section that has changed it.

The points are found and numbered in the *trial*, a run before the check in which
``traits.is_learning`` holds and nothing stops. A *slice* is one turn of a thread, and its
``sections`` are the locks that it holds.
"""

import dis
import re
import sys
import threading
import traceback
from collections import Counter
from functools import cache
from types import CodeType, FrameType
from typing import Protocol

from raft_ref.aio.errors import is_installed, is_ours, place, source_line
from raft_ref.aio.loop import Preempted, VirtualLoop
from raft_ref.aio.threads.scheduler import Thread
from raft_ref.aio.traits import Traits

_MOST_POINTS = 16
LAST_NUMBER = 2 * _MOST_POINTS - 1
"""The lower half of the numbers stand for one point each, and the others for all locks."""
_THREADS_PER_EVENT = 4
"""Most stops are harmless, since nothing overtakes the thread. But faults must end."""
_VARIABLE = re.compile(r"term(?!in)|vote|role|leader|state|status|log(?!g)|commit|index", re.I)
_APPLYING = re.compile(r"appl[yi](?!cation)|execut(?!or)|machine", re.I)
_LOADS = "LOAD_ATTR", "LOAD_METHOD", "LOAD_GLOBAL", "LOAD_CONST"


class Observed(Protocol):
    """The server's state, as far as its threads must know it."""

    def has_changed(self) -> bool:
        """Whether the state has changed since its last observation."""

    def commit_index(self) -> int:
        """The commit index at the last observation."""

    def is_whole(self) -> bool:
        """Whether the state is one that a handler may end with."""


class Preemption:
    """The preemption of one server's threads."""

    def __init__(self, loop: VirtualLoop, traits: Traits, state: Observed) -> None:
        self._loop = loop
        self._traits = traits
        self._state = state
        self._chosen = Counter[int]()
        """For each point, the number of threads that will still stop there."""
        self._stops_of_applier = 0
        self._notes: list[str] = []

    @property
    def is_armed(self) -> bool:
        """Whether points must be looked for."""
        return bool(self._chosen or self._stops_of_applier) or self._traits.is_learning

    def arm(self, number: int) -> None:
        """Stop the next few threads that reach the point with this number, or any lock."""
        if number < _MOST_POINTS:
            self._chosen[number % self._count()] = _THREADS_PER_EVENT
        else:
            self._chosen |= Counter(self._traits.points_at_locks * (_THREADS_PER_EVENT // 2))

    def arm_for_applier(self) -> None:
        """Stop the thread that applies entries at its next few wake-ups and locks."""
        self._stops_of_applier = _THREADS_PER_EVENT

    def stops_applier(self, thread: Thread) -> bool:
        """Perhaps stop the running thread, if it applies entries. Return whether it has stopped."""
        # A thread that talks to peers, or serves a call, is not the one that applies entries.
        if not self._stops_of_applier or thread.sections or thread.peers or thread.is_call:
            return False
        frames = [*filter(_is_of_raft, thread.frames())]
        if not frames or not _applies(frames, is_new=thread.slices == 1):
            return False
        if not self._state.is_whole():
            return False
        self._stops_of_applier -= 1
        self._hold(thread, frames[-1], f"a thread is preempted at `{source_line(frames[-1])}`")
        thread.suspend()
        return True

    def _count(self) -> int:
        return min(len(self._traits.switch_points), _MOST_POINTS) or 1

    def _number(self, frame: FrameType) -> int:
        """The number of a point. One that the trial has not reached shares that of another."""
        known = self._traits.switch_points.get((frame.f_code.co_filename, frame.f_lineno))
        return (frame.f_lineno if known is None else known) % self._count()

    def take_notes(self) -> list[str]:
        """A sentence on each thread that was stopped since the last call."""
        notes, self._notes = self._notes, []
        return notes

    def before_lock(self, thread: Thread, frame: FrameType) -> None:
        """Perhaps stop the running thread, whose ``frame`` is about to take a lock."""
        has_stopped = self.stops_applier(thread)
        if has_stopped:
            return
        if not self._may_strike(frame) or (thread.sections and self._state.has_changed()):
            return
        # A stop matters only if the thread may hold values that can go stale: it has taken a lock
        # in this slice, or one of its functions is past a read of the state.
        may_have_read = thread.last_section == thread.slices or any(
            _first_read(each.f_code) < each.f_lasti for each in thread.frames() if _is_of_raft(each)
        )
        if not may_have_read or not self._state.is_whole():
            return
        is_preempted = self._strikes(frame, is_lock=True)
        if is_preempted:
            self._hold(thread, frame, f"a thread is preempted before `{source_line(frame)}`")
            thread.suspend()

    def before_write(self) -> None:
        """With the fault ``reordered_completions``, let a thread's storage call take its time. It
        waits once for each piece of work, and only if no lock fixes the order."""
        thread = self._loop.thread
        faults = self._loop.faults
        if not thread or "reordered_completions" not in faults.faults:
            return
        is_worker = not (thread.is_job or thread.is_call or thread.face is threading.main_thread())
        if not is_worker or thread.sections or thread.last_write == thread.slices:
            return
        frames = [*filter(_is_of_raft, thread.frames())]
        if frames and self._state.is_whole() and not self._state.has_changed():
            self._hold(thread, frames[-1], f"a thread waits in `{source_line(frames[-1])}`")
            thread.suspend()
        thread.last_write = thread.slices

    def delays(self, thread: Thread) -> bool:
        """Perhaps keep a new thread from running, and return whether that is so."""
        if not self.is_armed:
            return False
        frames = (frame for frame, _ in traceback.walk_stack(sys._getframe()))
        frame = next((each for each in frames if not _starts_threads(each)), None)
        is_timer = isinstance(thread.face, threading.Timer)  # a late timer is a late timeout
        if frame is None or is_timer or not self._may_strike(frame):
            return False
        is_preempted = self._strikes(frame)
        if not is_preempted:
            return False
        self._hold(thread, frame, f"the thread of `{source_line(frame)}` does not run yet")
        return True

    def end(self) -> bool:
        """Let a preempted thread go on. Return False if there is none."""
        kinds = [*map(type, self._loop.jobs)]
        if Preempted in kinds:
            self._loop.finish_job(kinds.index(Preempted))
        return Preempted in kinds

    def _may_strike(self, frame: FrameType) -> bool:
        is_wanted = self._traits.is_learning or self._number(frame) in self._chosen
        return is_wanted and _is_of_raft(frame)

    def _strikes(self, frame: FrameType, *, is_lock: bool = False) -> bool:
        """Use up one stop at this point, and return True. The trial only records the point."""
        if self._traits.is_learning:
            points = self._traits.switch_points
            if (site := (frame.f_code.co_filename, frame.f_lineno)) not in points:
                self._traits.points_at_locks += [len(points) % _MOST_POINTS] * is_lock
                points[site] = len(points)
            return False
        self._chosen -= Counter([self._number(frame)])
        return True

    def _hold(self, thread: Thread, frame: FrameType, text: str) -> None:
        self._loop.jobs.append(Preempted(thread.resume, place(frame), thread))
        self._notes.append(f"{place(frame)}: {text}")


def _starts_threads(frame: FrameType) -> bool:
    return str(frame.f_globals.get("__name__")).startswith(("raft_ref.", "concurrent.futures"))


def _is_of_raft(frame: FrameType) -> bool:
    """Whether a frame is the user's, or that of an installed Raft."""
    code = frame.f_code
    if is_ours(code.co_filename):
        return False
    return not is_installed(code.co_filename) or any(
        "term" in each.lower() for each in code.co_names
    )


def _applies(frames: list[FrameType], *, is_new: bool) -> bool:
    """Whether a thread seems to apply entries. A new one may be a handler that does so, too."""
    names = [frames[0].f_code.co_name]
    if not is_new:
        names += (name for each in frames for name in each.f_code.co_names)
    return any(map(_APPLYING.search, names))


@cache
def _first_read(code: CodeType) -> float:
    """The offset of the first instruction that may read the Raft's state."""
    for each in dis.get_instructions(code):
        is_name = isinstance(each.argval, str) and each.argval.isidentifier()
        if each.opname in _LOADS and is_name and _VARIABLE.search(each.argval):
            return each.offset
    return float("inf")
