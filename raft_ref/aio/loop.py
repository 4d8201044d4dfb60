"""An asyncio event loop that runs only on request, in virtual time, and one callback at a time.

Each simulated server has a `VirtualLoop`, on which the user's Raft runs unchanged. The checker
thereby decides all that a real loop leaves to chance:

- Time stands still until `VirtualLoop.advance` moves it, so a timeout fires only when it is chosen.
- A call of an executor starts no thread. It waits as a *job* until `VirtualLoop.finish_job`, so
  messages can arrive while a write is under way.
- The methods for networking go to `network`, in memory.

`process` drives the loop, and reads the Raft's state between callbacks.
"""

import asyncio
import heapq
import sys
from collections import deque
from collections.abc import Callable, Iterator
from contextvars import Context
from dataclasses import dataclass
from functools import partial
from itertools import count
from types import FrameType, ModuleType, SimpleNamespace
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn

from raft_ref.aio.choices import Choices
from raft_ref.aio.errors import call_for, calling_place, is_ours, refuse_here
from raft_ref.aio.sleeps import Sleeps

if TYPE_CHECKING:  # typeshed makes all of its 50 methods abstract
    _AbstractLoop = Any
else:
    _AbstractLoop = asyncio.AbstractEventLoop

INSTANT = 1e-6
"""Timers fire this much late, so that a comparison with their deadline survives rounding."""
_SLEEP = asyncio.sleep.__code__
_MOST_CALLBACKS = 50_000
SOCKET_ADVICE = (
    "Nothing was sent. Open each socket in start() or later, or replace it by self.call()"
)


class Activity:
    """A task or a thread."""

    done: Callable[[], bool]
    frames: Callable[[], Iterator[FrameType]]

    def __init__(self, loop: VirtualLoop, number: int) -> None:
        self.number = number
        self.peers: set[int] = set()
        """The servers that it or its children have contacted."""
        self.parents_peers: set[int] = loop.task.peers if loop.task else set()
        self.last_seen: Any = None
        """The server's state when it began to wait."""


class Task(asyncio.Task[Any], Activity):
    """A task whose place in a set, as in the result of `asyncio.wait`, is the same in every run."""

    def __init__(self, coroutine: Any, loop: VirtualLoop, **options: Any) -> None:
        Activity.__init__(self, loop, next(loop.numbers))
        parent, loop.task = loop.task, self  # an eager task takes its first step at once
        try:
            super().__init__(coroutine, loop=loop, **options)
        finally:
            loop.task = parent

    def __hash__(self) -> int:
        return self.number

    def frames(self) -> Iterator[FrameType]:
        """The user's frames in which the task waits, the outermost first."""
        awaited: Any = self.get_coro()
        while frame := getattr(awaited, "cr_frame", None):
            if not is_ours(frame.f_code.co_filename):
                yield frame
            awaited = awaited.cr_await


class _Future(asyncio.Future[Any]):
    number: int

    def __hash__(self) -> int:
        return self.number


class Timer(NamedTuple):
    """A scheduled callback, and the task or thread that scheduled it."""

    when: float
    number: int
    handle: asyncio.TimerHandle
    owner: Activity | None


class _Job(NamedTuple):
    executor: object
    function: Callable[[], object]
    future: asyncio.Future[Any]
    caller: str

    def __str__(self) -> str:
        function: Any = self.function
        while isinstance(function, partial):  # `asyncio.to_thread` calls it in a context
            is_in_context = isinstance(getattr(function.func, "__self__", None), Context)
            function = function.args[0] if is_in_context else function.func
        name = getattr(function, "__qualname__", type(function).__name__).rpartition("<locals>.")[2]
        return f"{name}() in a thread, for {self.caller}"


class _Sleep(NamedTuple):
    """A job that ends with its timer. One clock serves all of them, so they end in order."""

    timer: asyncio.TimerHandle
    caller: str
    executor: object = SimpleNamespace(_max_workers=1)

    def __str__(self) -> str:
        return f"the code after the sleep at {self.caller}"


class Preempted(NamedTuple):
    """A job that lets a preempted thread go on."""

    resume: Callable[[], None]
    caller: str
    executor: object

    def __str__(self) -> str:
        return f"the thread that was preempted at {self.caller}"


@dataclass
class WallClock:
    """The steps of a server's wall clock. They outlast its restarts."""

    offset: float = 0.0
    is_read: bool = False
    steps: int = 0
    behind_until: float = 0.0
    """The monotonic time by which it has made up for all steps back."""

    def step(self, seconds: float, now: float) -> None:
        """Set the clock forward, or back."""
        self.offset = self.offset + seconds
        self.steps = self.steps + 1
        if seconds < 0:
            self.behind_until = max(self.behind_until, now) - seconds


def _of_network(name: str) -> Any:
    return property(lambda loop: getattr(loop.network, name))


class VirtualLoop(_AbstractLoop):  # type: ignore[misc]
    """The loop of one server. The methods without a docstring are those of asyncio."""

    def __init__(self, now: float, sleeps: Sleeps) -> None:
        self.now = now
        self._sleeps = sleeps
        self.wall_clock = WallClock()
        self.choices = Choices()
        self.is_starting = True
        self.notes: list[str] = []
        """The effects of the `choices`, which the next step shows."""
        self.network: Any = None
        self.faults: Any = None
        """The server's `DiskFaults`, if it has any."""
        self.modules: dict[str, ModuleType] = {}
        """The modules of which this server has its own copy."""
        self.numbers = count()
        self.tasks: list[Task] = []
        self.task: Activity | None = None
        """The task or thread that runs."""
        self.threads: Any = None
        self.thread: Any = None
        """The thread that runs."""
        self.jobs: list[_Job | _Sleep | Preempted] = []
        """The unfinished calls of executors, sleeps of handlers, and preempted threads."""
        self.timers: list[Timer] = []
        self.errors: list[BaseException] = []
        self.callbacks = 0
        self.sleeps = 0
        """The calls of `time.sleep` in this callback."""
        self._ready = deque[asyncio.Handle]()
        self._executor: object = None
        self._task_factory: object = None
        self._exception_handler: Callable[[Any, dict[str, Any]], object] | None = None
        self._finished_jobs: list[asyncio.Future[Any]] = []

    def run_ready(self, run: Callable[[asyncio.Handle], None]) -> None:
        """Pass callbacks to ``run`` until every task waits."""
        limit = self.callbacks + _MOST_CALLBACKS
        last = None
        while self._ready:
            handle: Any = self._ready.popleft()
            if handle._cancelled:
                continue
            owner = getattr(handle._callback, "__self__", None)
            self.task = owner if isinstance(owner, Activity) else None
            self.callbacks = self.callbacks + 1
            self.sleeps = 0
            last = self.task or last
            if self.callbacks > limit:
                frames = [None, *(last.frames() if last else ())]
                advice = "Sleep for a positive time, or wait for an event"
                refuse_here("is in a loop that never lets time pass", advice, frames[-1])
            run(handle)
        self.task = None

    def run_a_thread(self, until: float | None) -> bool:
        """While a coroutine blocks: run a thread, perhaps after time has passed up to ``until``.
        Return False if none is left to run."""
        self.callbacks = self.callbacks + 1
        self.sleeps = self.sleeps + 1
        if self.sleeps > _MOST_CALLBACKS:
            return False
        if handle := next(filter(self._is_of_thread, self._ready), None):
            del self._ready[[*map(id, self._ready)].index(id(handle))]
            self.task = handle._callback.__self__  # type: ignore[attr-defined]
            handle._run()
            return True
        times = [each.when for each in self.timers if self._is_of_thread(each.handle)]
        if (time := min(times if until is None else [*times, until], default=None)) is not None:
            self.advance(time)
        return time != until and time is not None

    def _is_of_thread(self, handle: Any) -> bool:
        owner = getattr(handle._callback, "__self__", None)
        return isinstance(owner, Activity) and not isinstance(owner, Task)

    def wall_clock_lag(self) -> float:
        """The time that must pass until the wall clock has made up for its steps back."""
        return max(self.wall_clock.behind_until - self.now, 0.0)

    def next_timer(self) -> Timer | None:
        """The timer that fires next."""
        while self.timers and self.timers[0].handle.cancelled():
            heapq.heappop(self.timers)
        return self.timers[0] if self.timers else None

    def advance(self, time: float) -> None:
        """Move the clock to ``time``, and make the timers up to then ready."""
        self.now = max(self.now, time) + INSTANT
        while self.timers and self.timers[0].when <= self.now:
            self._ready.append(heapq.heappop(self.timers).handle)

    def fire_early(self, is_chosen: Callable[[Timer], bool]) -> None:
        """Make some timers ready, without moving the clock."""
        timers = sorted(self.timers)
        self.timers = []
        for timer in timers:
            if is_chosen(timer):
                self._ready.append(timer.handle)
            else:
                self.timers.append(timer)

    def is_working(self) -> bool:
        """Whether a job is unfinished that is no preempted thread, which may stay for long."""
        return any(type(each) is not Preempted for each in self.jobs)

    def first_call_of_executor(self) -> int | None:
        """The position of the oldest such call among the `jobs`."""
        return next((at for at, job in enumerate(self.jobs) if type(job) is _Job), None)

    def started_jobs(self) -> list[int]:
        """The positions of the `jobs` that have a worker, and so can finish next."""
        # An event can name only the positions 0 to 7. An executor of unknown size has 4 workers.
        executors = [job.executor for job in self.jobs[:8]]
        return [
            position
            for position, executor in enumerate(executors)
            if executors[:position].count(executor) < getattr(executor, "_max_workers", 4)
        ]

    def finish_job(self, position: int) -> None:
        """Make a job ready. It runs even if its future was cancelled, as a thread would."""
        job = self.jobs.pop(position)
        if isinstance(job, _Sleep):
            self.advance(job.timer.when())
            return
        if isinstance(job, Preempted):
            self.call_soon(job.resume)
            return
        _, function, future, caller = job

        def work() -> None:
            try:
                report = partial(future.set_result, call_for(caller, function))
            except Exception as error:
                report = partial(future.set_exception, error)
            if not future.done():
                report()
                self._finished_jobs.append(future)

        self.threads.run_job(work)

    def take_errors(self) -> tuple[list[BaseException], list[Any]]:
        """Since the last call: the exceptions of callbacks, and the tasks and jobs with unread
        exceptions."""
        errors, self.errors = self.errors, []
        # asyncio sets `_log_traceback` on a future until its exception is read.
        failed = [each for each in (*self.tasks, *self._finished_jobs) if each._log_traceback]
        self.tasks = [task for task in self.tasks if not task.done()]
        self._finished_jobs = []
        return errors, failed

    def time(self) -> float:
        return self.now

    def call_soon(self, callback: Any, *args: Any, context: Any = None) -> asyncio.Handle:
        handle = asyncio.Handle(callback, args, self, context)
        self._ready.append(handle)
        return handle

    call_soon_threadsafe = call_soon

    def call_later(self, delay: float, *args: Any, context: Any = None) -> asyncio.TimerHandle:
        timer = self.call_at(self.now + delay, *args, context=context)
        sleeps = self._sleeps
        # A short sleep in a handler stands for work, such as a slow write, and becomes a job. Look
        # at the caller only if the Raft has such sleeps, or while they are being recorded.
        if sleeps.of_handlers or sleeps.begun is not None:
            frame = sys._getframe(1)
            if caller := frame.f_back if frame.f_code is _SLEEP else None:
                self.note_sleep(timer, caller, delay)
        return timer

    def note_sleep(self, timer: asyncio.TimerHandle, caller: FrameType, seconds: float) -> None:
        """Make a job of the sleep that ends with ``timer``, if it is part of a handler."""
        if self._sleeps.is_work((caller.f_code.co_filename, caller.f_lineno), seconds):
            self.jobs.append(_Sleep(timer, calling_place()))

    def _timer_handle_cancelled(self, timer: asyncio.TimerHandle) -> None:
        """`asyncio.sleep` cancels its timer however it ends."""
        if self.jobs:
            self.jobs[:] = [job for job in self.jobs if getattr(job, "timer", None) is not timer]

    def call_at(
        self, when: float, callback: Any, *args: Any, context: Any = None
    ) -> asyncio.TimerHandle:
        handle = asyncio.TimerHandle(when, callback, args, self, context)
        heapq.heappush(self.timers, Timer(when, next(self.numbers), handle, self.task))
        return handle

    def create_future(self) -> asyncio.Future[Any]:
        future = _Future(loop=self)
        future.number = next(self.numbers)
        return future

    def create_task(self, coro: Any, *, eager_start: bool | None = None, **options: Any) -> Task:
        if self._task_factory if eager_start is None else eager_start:
            options["eager_start"] = True
        task = Task(coro, self, **options)
        self.tasks.append(task)
        return task

    def set_task_factory(self, factory: object) -> None:
        if factory not in (None, getattr(asyncio, "eager_task_factory", None)):
            refuse_here("sets a task factory of its own", "Replace that part in start()")
        self._task_factory = factory

    def get_task_factory(self) -> object:
        return self._task_factory

    def run_in_executor(self, executor: object, func: Any, *args: Any) -> asyncio.Future[Any]:
        future = self.create_future()
        work = partial(func, *args)
        self.jobs.append(_Job(executor or self._executor, work, future, calling_place()))
        return future

    def set_default_executor(self, executor: object) -> None:
        self._executor = executor

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        # The other reports come whenever garbage is collected.
        if "exception" in context and ("handle" in context or "transport" in context):
            (self._exception_handler or type(self).default_exception_handler)(self, context)

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """Take the exception to be uncaught."""
        self.errors += filter(None, [context.get("exception")])

    def set_exception_handler(self, handler: Any) -> None:
        self._exception_handler = handler

    def get_exception_handler(self) -> object:
        return self._exception_handler

    async def shutdown_default_executor(self, timeout: float | None = None) -> None:
        if futures := [job.future for job in self.jobs if isinstance(job, _Job)]:
            await asyncio.wait(futures, timeout=timeout)

    async def shutdown_asyncgens(self) -> None:
        pass

    def is_running(self) -> bool:
        return True

    def is_closed(self) -> bool:
        return False

    def get_debug(self) -> bool:
        return False

    def __deepcopy__(self, memo: object) -> None:
        """Detach a lock in `AsyncioServer.disk` from the loop that has crashed."""

    def _ignore(self, *_: object) -> None:
        pass

    def _refuse_socket(self, *_: object, **__: object) -> NoReturn:
        refuse_here("uses a real socket or pipe", SOCKET_ADVICE)

    def _refuse_process(self, *_: object, **__: object) -> NoReturn:
        refuse_here("starts a process", "Replace that part of the Raft in start()")

    def stop(self) -> NoReturn:
        stop_if_faulty("stops its event loop")
        self._refuse_running()

    def _refuse_running(self, *_: object) -> NoReturn:
        refuse_here("runs or stops the event loop", "Await the Raft's coroutine in start() instead")

    slow_callback_duration = 0.1
    set_debug = add_signal_handler = remove_signal_handler = _ignore
    add_reader = add_writer = connect_read_pipe = connect_write_pipe = _refuse_socket
    create_unix_connection = _refuse_socket
    subprocess_exec = subprocess_shell = _refuse_process
    run_forever = run_until_complete = close = _refuse_running
    create_connection = _of_network("create_connection")
    create_datagram_endpoint = _of_network("create_datagram_endpoint")
    create_server = _of_network("create_server")
    create_unix_server = _of_network("create_unix_server")
    getaddrinfo = _of_network("getaddrinfo")
    sock_accept = _of_network("sock_accept")
    sock_connect = _of_network("sock_connect")
    sock_recv = _of_network("sock_recv")
    sock_recv_into = _of_network("sock_recv_into")
    sock_recvfrom = _of_network("sock_recvfrom")
    sock_sendall = _of_network("sock_sendall")
    sock_sendto = _of_network("sock_sendto")


class _Current:
    loop: VirtualLoop | None = None
    """The loop of the server whose code runs. Without one, patched functions act as usual."""


# Not an attribute of `VirtualLoop`: each assignment to a class drops CPython's caches for it.
current = _Current()


def stop_if_faulty(reason: str, origin: str | None = None) -> None:
    """Stop the running server for good if its disk has failed, since that is then no crash.
    ``reason`` says what the user's line, or ``origin``, does."""
    if current.loop and (faults := current.loop.faults) and faults.is_faulty:
        faults.stop(f"{origin or calling_place()}: the server {reason}")


def running() -> VirtualLoop:
    """The loop of the server whose code runs."""
    if current.loop is None:
        raise RuntimeError("no server is running: pass the class to serve() or assert_conforms()")
    return current.loop
