"""The simulated threads of one server, as the rest of the kit uses them.

`scheduler` switches between greenlets. `Threads` adds what a Raft's threads need beyond that: the
table of their sockets, sleeps in virtual time, and turns for the threads that poll a variable
instead of waiting. Each `raft_ref.aio.process.Process` has one.
"""

import asyncio
import sys
import threading
import traceback
from collections.abc import Callable
from functools import partial
from itertools import count
from typing import Any

from raft_ref.aio.errors import is_ours, raising_place
from raft_ref.aio.loop import VirtualLoop, stop_if_faulty
from raft_ref.aio.server import Server
from raft_ref.aio.threads.busy_loops import BusyLoops
from raft_ref.aio.threads.preemption import Observed, Preemption
from raft_ref.aio.threads.scheduler import Scheduler, Thread, notify
from raft_ref.aio.traits import Traits

_OBSERVERS = "state", "entry", "decode", "applied_state", "last_included"
_FIRST_DESCRIPTOR = 100_000
_POLLS_PER_TIMEOUT = 20
_LONGEST_POLL = 0.05
"""In seconds. A thread that polls wakes at least this often, and 20 times per election timeout."""
_MOST_ROUNDS = 16


class Threads(Scheduler):
    """The threads of ``server``."""

    def __init__(self, loop: VirtualLoop, server: Server, traits: Traits, state: Observed) -> None:
        super().__init__(loop)
        self.traits = traits
        self._state = state
        self.preemption = Preemption(loop, traits, state)
        methods = (getattr(server, name, None) for name in _OBSERVERS)
        self.observers = {getattr(each, "__code__", None) for each in methods}
        """The code of the methods that the kit calls while threads may hold locks."""
        self.splits_frames = server.split_frames
        self.sockets: dict[int, Any] = {}
        """By their descriptors."""
        self.descriptors = count(_FIRST_DESCRIPTOR)
        self.pipes: set[int] = set()
        self.readers: list[Thread] = []
        """The threads that wait for a socket, a pipe or a `queue.SimpleQueue`."""
        self.progress = 0
        """Grows when a thread takes data from a socket or a queue."""
        self.arguments = sys.argv
        """The server's `sys.argv`."""
        self._pollers: list[Thread] = []

    def start(
        self, function: Callable[[], object], entry: object, face: threading.Thread | None = None
    ) -> Thread:
        """Start a thread that calls ``function``, which goes on to the user's ``entry``."""
        thread = self._create(function, entry, face)
        self.traits.uses_threads |= self.traits.is_learning
        if not self.preemption.delays(thread):
            self.loop.call_soon(thread.resume)
        return thread

    def _create(
        self, function: Callable[[], object], entry: Any, face: threading.Thread | None
    ) -> Thread:
        thread = self.create(function, face)
        code = getattr(getattr(entry, "func", entry), "__code__", None)
        name = (code.co_filename, code.co_firstlineno) if code else isinstance(entry, str) and entry
        thread.busy_loops = BusyLoops(thread, name, self.give_way)
        return thread

    def run_job(self, work: Callable[[], None]) -> None:
        """Run a job of the event loop's executor at once, in a thread in which it may block."""
        thread = self._create(work, None, None)
        thread.is_job = True
        thread.event_loop = self.loop
        self.loop.call_soon(thread.resume)

    def call(
        self, function: Callable[..., object], /, *args: Any, **kwargs: Any
    ) -> asyncio.Future[Any]:
        """Call ``function`` in a new thread, and return the future of its result."""
        future = self.loop.create_future()

        def work() -> None:
            try:
                report = partial(future.set_result, function(*args, **kwargs))
            except StopIteration as error:  # which a future does not take
                report = partial(future.set_exception, RuntimeError(repr(error)))
            except Exception as error:
                report = partial(future.set_exception, error)
            except SystemExit as error:
                if type(error) is not SystemExit:
                    raise
                stop_if_faulty("exits", raising_place(error))
                exits = RuntimeError(f"the server exits with {error.code!r}")
                report = partial(future.set_exception, exits.with_traceback(error.__traceback__))
            if not future.done():
                report()

        is_main = getattr(function, "__name__", "") == "start"
        thread = self.start(work, function, threading.main_thread() if is_main else None)
        thread.is_call = not is_main
        return future

    def result(self, future: asyncio.Future[Any], timeout: float | None = None) -> Any:
        """Wait for a future of the loop.

        Raises:
            TimeoutError: after the ``timeout``, which cancels the future.
        """
        waiters: list[Thread] = []
        future.add_done_callback(lambda _: notify(waiters))
        if not self.wait_until(future.done, waiters, timeout):
            future.cancel()
            raise TimeoutError("timed out")
        return future.result()

    def sleep(self, thread: Thread, seconds: float) -> None:
        """Let the running thread sleep."""
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        is_short = seconds <= self.traits.sleeps.longest
        if not seconds:
            self.give_way(thread)
        elif is_short and thread.sections and self._state.has_changed():
            thread.check_alive()
            self.loop.now += seconds  # as for a write: nobody may see the state meanwhile
        else:
            frames = (frame for frame, _ in traceback.walk_stack(sys._getframe()))
            sleeper = next((each for each in frames if not is_ours(each.f_code.co_filename)), None)
            committed = self._state.commit_index()
            thread.wait(self.loop.now + seconds, sleeper)
            # New commits may be this thread's to apply, and the checker may delay that.
            if self._state.commit_index() > committed:
                self.preemption.stops_applier(thread)

    def step_aside(self) -> None:
        """Let the threads that are ready run before the running one, unless that holds a lock."""
        if (thread := self.loop.thread) and not thread.sections:
            self.loop.call_soon(thread.resume)
            thread.suspend()

    def give_way(self, thread: Thread) -> None:
        """Let the running thread wait until anything else has happened."""
        self._pollers.append(thread)
        interval = min(self.traits.election_timeout / _POLLS_PER_TIMEOUT, _LONGEST_POLL)
        thread.wait(self.loop.now + interval)
        if thread in self._pollers:
            self._pollers.remove(thread)

    def poll(self, run: Callable[[], object]) -> None:
        """Let the threads that have given way go on, while that has an effect. ``run`` runs the
        loop, and returns the state."""
        if not self._pollers:
            return
        idle_rounds = 0
        last = (run(), self.progress)
        for _ in range(_MOST_ROUNDS):
            pollers, self._pollers = self._pollers, []
            callbacks = self.loop.callbacks + len(pollers)
            for thread in pollers:
                thread.wake()
            now = run(), self.progress
            # Nothing has changed, and no callback ran but the pollers' own.
            is_idle = now == last and self.loop.callbacks <= callbacks
            idle_rounds = idle_rounds + 1 if is_idle else 0
            last = now
            if idle_rounds >= len(self._pollers):  # one may have left work for another
                return
