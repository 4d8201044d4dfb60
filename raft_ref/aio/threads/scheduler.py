"""Runs the threads of a user's Raft as greenlets, one at a time, so that each run can be repeated.

A `Thread` here is no real thread. A callback of the server's virtual event loop switches to its
greenlet, which runs until it would block: on a lock, a socket or a sleep. The patched form of that
call then switches back (`Thread.wait`), and `Thread.wake` later schedules the next turn.

Since all waits pass through here, a deadlock can be reported with the threads in it. At a crash of
the server, each thread is unwound by the exception `Crash`.

A *slice* is one turn of a thread, from a switch to it until its next wait.
"""

import asyncio
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import suppress
from importlib import import_module
from itertools import count
from types import FrameType
from typing import Any, NoReturn

from raft_ref.aio.errors import (
    Refused,
    is_mistake,
    is_ours,
    note_denial,
    place,
    raising_place,
    refuse_here,
    source_line,
)
from raft_ref.aio.loop import Activity, VirtualLoop, running

_BLOCKING = "Make this call in a thread. For a Raft without asyncio, subclass ThreadedServer"
# How often `Crash` is raised in a thread that catches it: before it is raised at every line, and
# before the thread is abandoned.
_GENTLE_KILLS = 3
_MOST_KILLS = 8
_asyncio_tasks: Any = asyncio.tasks
_immortal: list[Thread] = []
"""The threads that have caught every attempt to end them. Freeing one would run it again."""


class Deadlock(RuntimeError):
    """Threads wait for each other, without a timeout."""


class Crash(BaseException):
    """Unwinds the threads of a server that has crashed."""


class Thread(Activity):
    """A thread that calls ``function``. The Raft knows it as ``face``."""

    def __init__(
        self, scheduler: Scheduler, function: Callable[[], object], face: threading.Thread | None
    ) -> None:
        Activity.__init__(self, scheduler.loop, next(scheduler.numbers))
        self.scheduler: Any = scheduler
        self.face = face
        self._function = function
        self.is_done = False
        self.slices = 0
        """How often it has begun to run."""
        self.sections = 0
        """The number of critical sections that it is in."""
        self.last_section = 0
        """The slice in which it has last entered a critical section."""
        self.last_write = 0
        """The slice in which it has last used its disk."""
        self.joiners: list[Thread] = []
        self.is_ready: Callable[[], object] = bool
        """The condition that it waits for."""
        self.blocker: Callable[[], Thread | None] | None = None
        """Returns the one thread that can end its wait."""
        self.last_end_of_stream = 0
        """The slice in which a read has last found its connection closed."""
        self.is_job = False
        """Whether it runs a job of the event loop's executor."""
        self.is_call = False
        """Whether it serves one call, of a client or of another server."""
        self.event_loop: Any = None
        self.tracer: Callable[[], Callable[[], None]] | None = None
        """Is called before each slice, and returns `after_slice`."""
        self.after_slice: Callable[[], None] | None = None
        self.busy_loops: Any = None
        self._own_trace: Any = None
        """A trace function that the thread has set, as one does that others can kill."""
        self._timer: asyncio.TimerHandle | None = None
        self._is_waiting = False
        self._kills = 0
        self._greenlet = scheduler.greenlet(self._main)

    def _main(self) -> None:
        try:
            self._function()
        except Exception as error:
            if not self.has_met_end(error):
                self.scheduler.failures.append(error)
        except Refused:
            raise
        except BaseException as error:  # sys.exit() ends only its thread
            faults = self.scheduler.loop.faults
            if isinstance(error, SystemExit) and faults and faults.is_faulty:
                faults.notes.append(f"{raising_place(error)}: sys.exit() ends only this thread")
        finally:
            self.is_done = True
            del self.scheduler.threads[self], self._function
            notify(self.joiners)
            for other in self.scheduler.threads if self.sections else ():
                self.scheduler.check_for_deadlock(other)

    def resume(self) -> None:
        """Run until the thread waits or ends."""
        loop = self.scheduler.loop
        outer = asyncio._get_running_loop()
        loop.thread = self
        self.slices = self.slices + 1
        asyncio._set_running_loop(self.event_loop)
        trace = sys.gettrace()
        if self._own_trace:
            sys.settrace(self._own_trace)
        self.after_slice = self.tracer() if self.tracer else None
        try:
            self._greenlet.switch()
        finally:
            if self.after_slice:
                self.after_slice()
            if (own := sys.gettrace()) is not trace:
                self._own_trace = own
                sys.settrace(trace)
            loop.thread = None
            self.event_loop = asyncio._get_running_loop()
            asyncio._set_running_loop(outer)

    def suspend(self) -> None:
        """Give way to the loop, until something calls `resume`."""
        if not self._kills:
            # The thread may run an event loop of its own.
            task = (loop := asyncio._get_running_loop()) and asyncio.current_task()
            if task:
                _asyncio_tasks._leave_task(loop, task)
            self._greenlet.parent.switch()
            if task:
                _asyncio_tasks._enter_task(loop, task)
        self.check_alive()

    def wait(self, until: float | None, sleeper: FrameType | None = None) -> bool:
        """Wait for `wake`. Return False if the time ``until`` comes first."""
        loop = self.scheduler.loop
        self._is_waiting = True
        timer = self._timer = None if until is None else loop.call_at(until, self.resume)
        if timer and sleeper:
            loop.note_sleep(timer, sleeper, timer.when() - loop.now)
        self.suspend()
        if timer:
            timer.cancel()
        is_woken = not self._is_waiting
        self._is_waiting = False
        self._timer = None
        return is_woken

    def wake(self) -> None:
        """End the thread's `wait`, if it is in one."""
        if self._is_waiting:
            self._is_waiting = False
            if self._timer:
                self._timer.cancel()
            self.scheduler.loop.call_soon(self.resume)

    def sleep(self, seconds: float) -> None:
        """Implement `time.sleep`."""
        self.scheduler.sleep(self, seconds)

    def interrupt(self, frame: FrameType) -> bool:
        """React to a slice that takes long. Return whether the thread gets more time."""
        if self._kills:
            self.check_alive()
        return bool(self.busy_loops.search(frame))

    def abandon(self) -> None:
        """Never run again, even if the thread catches every exception."""
        _immortal.append(self)
        self.scheduler.threads.pop(self, None)
        self._greenlet.parent.switch()

    def kill(self) -> None:
        """Unwind the thread, so that its memory is freed."""
        self._kills = 1
        if self._greenlet:
            with suppress(Refused):
                self.resume()

    def check_alive(self) -> None:
        """Raise `Crash` if the server has crashed."""
        if not self._kills:
            return
        self._kills += 1
        if self._kills > _MOST_KILLS:
            self.abandon()
        if self._kills > _GENTLE_KILLS:  # a loop has a bare `except`, so raise in that clause too
            for frame, _ in traceback.walk_stack(sys._getframe()):
                if not is_ours(frame.f_code.co_filename):
                    frame.f_trace = _crash_at_a_line
            sys.settrace(lambda *_: None)
        raise Crash

    def has_met_end(self, error: Exception) -> bool:
        """Whether ``error`` only shows that a connection was closed, as that of a parser does."""
        return self.last_end_of_stream == self.slices and not is_mistake(error)

    def done(self) -> bool:
        """Whether the thread has ended."""
        return self.is_done

    def frames(self) -> Iterator[FrameType]:
        """The user's frames, the outermost first."""
        is_running = self.scheduler.loop.thread is self
        innermost = sys._getframe() if is_running else self._greenlet.gr_frame
        frames = [frame for frame, _ in traceback.walk_stack(innermost)] if innermost else []
        return (each for each in reversed(frames) if not is_ours(each.f_code.co_filename))


def _crash_at_a_line(frame: FrameType, event: str, _: object) -> Any:
    if event == "line":
        raise Crash
    return _crash_at_a_line


class Scheduler:
    """The threads of the server that has this ``loop``."""

    def __init__(self, loop: VirtualLoop) -> None:
        self.loop = loop
        self.numbers = count()
        self.threads: dict[Thread, None] = {}
        self.locks: dict[object, Any] = {}
        """The state of each lock that is held."""
        self.failures: list[Exception] = []
        """The exceptions that have ended threads."""

    @staticmethod
    def greenlet(function: Callable[[], None]) -> Any:
        """A greenlet that returns to the loop, whichever thread has made it."""
        greenlet = sys.modules.get("greenlet") or import_module("greenlet")
        root = greenlet.getcurrent()
        while root.parent is not None:
            root = root.parent
        return greenlet.greenlet(function, root)

    def create(self, function: Callable[[], object], face: threading.Thread | None) -> Thread:
        """A new thread, which begins with its first `Thread.resume`."""
        self.threads[thread := Thread(self, function, face)] = None
        return thread

    def wait_until(
        self,
        is_ready: Callable[[], object],
        waiters: list[Thread],
        timeout: float | None = None,
        blocker: Callable[[], Thread | None] | None = None,
    ) -> bool:
        """Wait among the ``waiters`` for a condition, which each `notify` of them evaluates.

        Return False after the ``timeout``.
        """
        if is_ready():
            return True
        if timeout is not None and timeout <= 0:
            return False
        if (thread := self.loop.thread) is None:
            return self._block_loop(is_ready, timeout)
        until = None if timeout is None else self.loop.now + timeout
        thread.is_ready = is_ready
        waiters.append(thread)
        try:
            if blocker and timeout is None:
                thread.blocker = blocker
                self.check_for_deadlock(thread)
            while thread.wait(until):
                if is_ready():
                    return True
            return bool(is_ready())
        finally:
            thread.blocker = None
            thread.is_ready = bool
            if thread in waiters:
                waiters.remove(thread)

    def _block_loop(self, is_ready: Callable[[], object], timeout: float | None) -> bool:
        """Let a coroutine wait for threads. No other coroutine runs meanwhile."""
        loop = self.loop
        task = self.loop.task
        outer = asyncio.current_task(loop)
        if outer:
            _asyncio_tasks._leave_task(loop, outer)
        try:
            until = None if timeout is None else loop.now + timeout
            while not is_ready() and (loop.threads.preemption.end() or loop.run_a_thread(until)):
                pass
        finally:
            loop.task = task
            if outer:
                _asyncio_tasks._enter_task(loop, outer)
        # The wait would last for ever, or needs a reply that a blocked loop cannot receive.
        if not is_ready() and (timeout is None or loop.network.open_calls()):
            refuse_here("blocks the event loop", _BLOCKING)
        return bool(is_ready())

    def check_for_deadlock(self, first: Thread) -> None:
        """Report it if ``first`` waits for a thread that can never go on."""
        chain = [first]
        while chain[-1].blocker and (other := chain[-1].blocker()):
            # A cycle, or a thread that has ended while it held a lock.
            if other in chain or (other.is_done and other.sections):
                self.loop.errors.append(_deadlock(chain, other))
                return
            chain.append(other)

    def kill(self) -> None:
        """Unwind all threads."""
        for thread in [*self.threads]:
            thread.kill()
        self.threads.clear()
        self.locks.clear()


def notify(waiters: list[Thread]) -> None:
    """Wake the ``waiters`` whose conditions hold."""
    for thread in waiters:
        if thread.is_ready():
            thread.wake()


def scheduler() -> Any:
    """The `Threads` of the running server."""
    return running().threads


def _deadlock(chain: list[Thread], last: Thread) -> Deadlock:
    """The exception for a ``chain`` of threads that ends with a wait for ``last``."""
    if last.is_done:
        summary = "a thread waits for a lock that another did not release before it ended"
    elif last is chain[-1]:
        summary = "a thread waits for a lock that it holds itself"
    else:
        summary = f"{len(chain) - chain.index(last)} threads wait for each other"
    where = "".join(f", at {place(each)}" for each in [*chain[0].frames()][-1:])
    error = Deadlock(summary + where)
    for number, thread in enumerate(chain, 1):
        lines = (f"\n  {place(each)}: `{source_line(each)}`" for each in thread.frames())
        error.add_note(f"Thread {number} waits in:{''.join(lines)}")
    return error


def report(error: Exception) -> None:
    """Treat an exception that a library has caught for the Raft as uncaught."""
    note_denial(error)
    if not ((thread := running().thread) and thread.has_met_end(error)):
        running().errors.append(error)


def wait_for_ever() -> NoReturn:
    """Block the running thread, as a console does at which nobody types."""
    if (thread := running().thread) is None:
        refuse_here("reads standard input", "Start the Raft without its console")
    while True:
        thread.wait(None)
