"""Runs one server of a user's Python Raft, from its start to its crash, and observes what it does.

A `Process` is no process of the operating system: all servers share one. It has an instance of the
user's `Server` class, a virtual event loop and a network in memory. `Process.entered` makes the
patched clock and file functions use this server's.

`machine` causes an event, such as `Process.deliver`. `Process.settle` then runs callbacks until
every task waits. After each callback, the Raft's state is read. Its changes and the messages sent
go to a `StepRecorder`, which groups them into the *steps* on which the checker tests the rules.

``traits`` are what a *trial*, a run without faults before the check, has shown about this Raft;
``traits.is_learning`` holds during that trial. A *job* is work whose end the checker chooses,
mostly a call of an executor that writes. ``faults`` and ``stopping`` are None unless the user has
turned on disk faults.
"""

import asyncio
import gc
import inspect
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from itertools import count
from typing import Any

from raft_ref.adapter import Unsupported
from raft_ref.aio.clients import Clients
from raft_ref.aio.errors import (
    Stopped,
    is_mistake,
    is_ours,
    note_denial,
    place,
    raise_refusal,
    refuse,
    source_line,
)
from raft_ref.aio.files import Files
from raft_ref.aio.loop import VirtualLoop, current, stop_if_faulty
from raft_ref.aio.messages import REQUESTS, Message
from raft_ref.aio.network.interface import Network
from raft_ref.aio.network.outbox import Outbox
from raft_ref.aio.races import race_note
from raft_ref.aio.sandbox.variables import Variables
from raft_ref.aio.server import Server
from raft_ref.aio.snapshot import INITIAL, Snapshot
from raft_ref.aio.steps import StepRecorder, is_whole
from raft_ref.aio.stopping import NotStarted, Stopping
from raft_ref.aio.swallowed import Swallowed
from raft_ref.aio.threads.runtime import Threads
from raft_ref.aio.threads.scheduler import Thread
from raft_ref.aio.threads.server import ThreadedServer
from raft_ref.aio.traits import Traits
from raft_ref.aio.uncaught import Uncaught

_MOST_STARTUP_TURNS = 5000
_MOST_JOBS = 10_000
_MOST_JOBS_AT_ONCE = 100
_CRASHES_PER_COLLECTION = 32
_CONSTRUCTOR = (
    ". If a constructor never returns, write self.node = Node.__new__(Node), and then "
    "self.node.__init__(...)"
)
_crashes = count(1)


class Process:
    """Runs the code of ``server``, and records its steps. Use it inside `entered`."""

    first_state: Snapshot
    state: Snapshot
    steps: StepRecorder

    def __init__(
        self, server: Server, files: Files, traits: Traits, tokens: Counter[str], now: float
    ) -> None:
        self.server = server
        self.files = files
        self.traits = traits
        self.member = server._member
        self.loop = VirtualLoop(now, traits.sleeps)
        self.began = now
        self.outbox = Outbox(server, self.loop, traits, tokens, self._on_send)
        self.network = self.loop.network = Network(self.outbox)
        self.threads = self.loop.threads = Threads(self.loop, server, traits, self)
        self._halfway: Thread | None = None
        """The thread that waits, and may have updated only a part of the state."""
        self._is_hidden = False
        """Whether that thread is surely amid a handler. A thread that waits for a signal, as at a
        queue, may have finished."""
        self.network.calls.handle = partial(self._call, server.handle)
        self.sent: list[Message] = []
        """The messages of the current event."""
        self.asked: set[tuple[int, int]] = set()
        """The terms and receivers of the requests for votes so far."""
        self._uncaught = Uncaught(self.loop)
        self._variables = Variables()
        self._swallowed = Swallowed(traits)
        self._request: Message | None = None
        """The request that is being delivered."""
        self.clients = Clients(self, server, self.outbox.states, traits)
        self.client_tasks = 0
        """The number of calls of clients that have not returned."""
        self._proposed: list[str] = []
        """The commands of a sole leader that its log has not shown yet."""
        self._logged: dict[str, None] = {}  # the commands in its log since the last observation
        self._unobserved: list[Message] = []
        self._has_started = self._is_on_timer = False
        self._before = INITIAL
        """The state before the crash."""
        self.faults = self.loop.faults = files.faults
        self.stopping = Stopping(self, files.faults) if files.faults else None
        self.has_stopped = self.has_failed_to_start = False
        self.notes_on_start: list[str] = []
        self._is_writing_at_once = False
        """Whether the jobs of a handler run without a pause; see `Stopping.hides_write`."""

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Make this the running server.

        Raises:
            Unsupported: if the Raft does something that the kit cannot run.
        """
        current.loop = self.loop
        Files.current = self.files
        asyncio._set_running_loop(self.loop)
        main = sys.modules["__main__"]
        sys.argv = self.threads.arguments
        sys.modules.update(self.loop.modules)
        self._variables.enter()
        self._watch_log()
        try:
            yield
        except SystemExit as error:
            raise RuntimeError(f"the server exits with {error.code!r}") from error
        except Exception as error:
            note_denial(error)
            raise
        finally:
            if sys.getprofile() == self._note_logged:
                sys.setprofile(None)
            current.loop = Files.current = None
            asyncio._set_running_loop(None)
            for name in self.loop.modules:
                sys.modules.pop(name, None)
            sys.modules["__main__"] = main
            self._variables.leave(is_learning=self.traits.is_learning)
            raise_refusal()

    def start(self, before: Snapshot) -> None:
        """Run until the server has a state, and listens if it ever does. ``before`` is its state
        before the crash."""
        self._before = before
        # A Raft without a votedFor has its vote inferred, and that must survive the crash.
        if self.traits.lacks_vote and before.voted_for:
            self.outbox.states.cast_vote = before.current_term, before.voted_for
        main = self._uncaught.main = self.loop.create_task(self._call(self.server.start))
        problem = ""
        for _ in range(_MOST_STARTUP_TURNS):
            self.finish_jobs()
            if main.done():
                main.result()
            try:
                self.state = self.outbox.states.read()
            except Exception as error:
                problem = f"state() fails with {error!r}: it must return a State"
            else:
                is_listening = self.network.is_listening() or not self.traits.listens
                if is_listening and not self._warms_up():
                    self._begin_steps(before)
                    return
                problem = "the server does not listen at self.address(self.id)"
            if (timer := self.loop.next_timer()) is None:
                break
            self.loop.advance(timer.when)
        problem += "" if main.done() else self._where_start_waits()
        raise NotStarted(f"after {type(self.server).__name__}.start(), {problem}")

    def _where_start_waits(self) -> str:
        thread = next(iter(self.threads.threads), None)
        if not (frames := [*thread.frames()] if thread else []):
            return ""
        advice = _CONSTRUCTOR * any(each.f_code.co_name == "__init__" for each in frames)
        return f". start() still waits at {place(frames[-1])}: `{source_line(frames[-1])}`{advice}"

    def _warms_up(self) -> bool:
        """Whether the start goes on: the server has sent nothing, and has a timer within the time
        in which it answers nothing yet. That time stays below an election timeout."""
        timer = self.loop.next_timer()
        duration = self.traits.warm_up
        is_behind = self.state.current_term < self._before.current_term
        is_behind |= self.state.last_index < self._before.last_index
        if is_behind and self.faults and self.faults.has_error:  # it may try to read again
            duration = max(duration, 0.9 * self.traits.election_timeout)
        return bool(timer and timer.when < self.began + duration and not self.sent)

    def _begin_steps(self, before: Snapshot) -> None:
        """An election that begins at once, as a sole voter's may, is a step after the start. So is
        a vote for itself, by which a server abstains in the term of its crash."""
        first = state = self.state
        has_campaigned = state.term_and_vote == (before.current_term + 1, self.member.id)
        abstains = state.term_and_vote == (before.current_term, self.member.id)
        if has_campaigned and state.role != "follower":
            # Reconstruct the follower that the server was before that election.
            kept = before if state.snapshot_index > before.last_index else state
            first = before.with_log(kept.between(0, before.last_index), kept.base)
            first = first._replace(role="follower", commit_index=kept.snapshot_index)
        elif abstains and before.voted_for is None:
            first = state._replace(voted_for=None)
        elif state.role == "candidate" and state.voted_for is None:  # its election is yet to begin
            first = state._replace(role="pre_candidate")
        self.first_state = self.state = first
        self.steps = StepRecorder(self.member.id, first, self.outbox.messages)
        self.steps.has_threads = self.traits.uses_threads
        self._has_started = True
        self._uncaught.background = {*self.loop.tasks}
        self.notes_on_start, self.loop.notes, self.loop.is_starting = self.loop.notes, [], False

    @property
    def longest_lease(self) -> float:
        """The longest time for which a lease is safe, by this server's clock."""
        return self.traits.longest_lease(self.server.clock_drift)

    def propose(self, command: str, size: int = 0, expected: str | None = None) -> None:
        """Submit a command, padded to ``size``, and perhaps as a compare-and-set. An exception is a
        refusal, unless it shows a mistake."""
        leads = self.state.role == "leader"
        if leads and not self.member.peers and self.outbox.states.has_snapshots:
            self._proposed.append(command)
            self._watch_log()

        def done(_: object, error: Exception | None) -> None:
            # A Raft may assert that it leads, or that a command is small. But a ValueError in the
            # trial means that it does not take the checker's commands at all.
            is_precondition = isinstance(error, AssertionError) and (size or not leads)
            is_rejected = isinstance(error, ValueError) and self.traits.is_learning
            if error and size:
                self.forget_command(command)
            if error and ((is_mistake(error) and not is_precondition) or is_rejected):
                raise error

        value = command.ljust(size, ".")
        # There is an effect, the key to write, if the user's class has `client_write`.
        if effect := self.clients.effect(command, size, expected):
            self.clients.write(command, value, effect)
        else:
            self.spawn_client(self.server.propose, value, done=done)
        self.settle()

    def _watch_log(self) -> None:
        """Read the log at each call and return, if several commands may enter and leave it."""
        if len(self._proposed) > 1 and self._has_started:
            sys.setprofile(self._note_logged)

    def _note_logged(self, frame: Any, *_: object) -> None:
        if not is_ours(frame.f_code.co_filename):
            with suppress(Exception):  # the Raft may be replacing a part of itself
                self._logged |= dict.fromkeys(self.outbox.states.logged_commands())

    def forget_command(self, command: str) -> None:
        """Expect no entry for a proposed command."""
        if command in self._proposed:
            self._proposed.remove(command)

    def spawn_client(
        self,
        function: Callable[..., object],
        *args: object,
        done: Callable[[Any, Exception | None], None],
    ) -> None:
        """Start a method of the user's that may wait. At its end, ``done`` gets its result and its
        exception. An exception of ``done`` is uncaught."""

        async def client() -> None:
            try:
                result = await self._call(function, *args)
            except Exception as error:
                note_denial(error)
                done(None, error)
            else:
                done(result, None)
            finally:
                self.client_tasks -= 1

        self.network.has_clients = True
        self.client_tasks += 1
        self.loop.create_task(client())

    async def _call(self, function: Callable[..., object], /, *args: Any, **kwargs: Any) -> object:
        """Call a method of the user's that may wait."""
        if isinstance(self.server, ThreadedServer) and not inspect.iscoroutinefunction(function):
            result = await self.threads.call(function, *args, **kwargs)
        else:
            result = function(*args, **kwargs)
        return await result if inspect.isawaitable(result) else result

    def has_changed(self) -> bool:
        """Whether the state differs from the last observation."""
        return self._has_started and self._read() is not self.state

    def commit_index(self) -> int:
        """The commit index at the last observation."""
        return self.state.commit_index if self._has_started else 0

    def is_whole(self) -> bool:
        """Whether the state may be observed, although a thread is amid a handler."""
        terms = self.outbox.messages.terms
        return self._has_started and is_whole(self.member.id, self.state, self._read(), terms)

    def deliver(self, message: Message) -> None:
        """Deliver a message."""
        self.network.deliver(message)
        self._request = message if message.kind in REQUESTS else None
        try:
            self.settle()
        finally:
            self._request = None

    def settle(self, *, on_timer: bool = False) -> None:
        """Run until every task waits, and raise any exception that nothing has caught."""
        self._is_on_timer = on_timer
        streams = self.network.streams
        self._run_ready()
        while self.traits.accepted_early and streams.accept_early():
            self._run_ready()
        self.threads.poll(self._run_ready)
        while self._halfway and self.threads.preemption.end():  # the update may wait for it
            self._run_ready()
        if streams.written:
            streams.flush()
        notes = self._uncaught.check() + self.threads.preemption.take_notes()
        notes += self.clients.take_notes() + self._notes_on_swallowed()
        if self._has_started:
            notes = notes + self.loop.notes
            self.loop.notes = []
        if self.faults and self._has_started:
            notes = self.faults.take_notes() + notes
        if notes and self._has_started:
            self.steps.open.notes = [*dict.fromkeys(self.steps.open.notes + notes)]

    def _notes_on_swallowed(self) -> list[str]:
        """Notes on exceptions that the Raft has caught and hidden; see `Swallowed.check`."""
        request = self._request
        traits = self.traits
        # A reply is due if the trial got one at once to this kind, and no job can still send it.
        is_due = request and request.kind in traits.answered - traits.polled and not self.loop.jobs
        is_unanswered = bool(is_due) and not any(each.request for each in self.sent)
        is_exempt = not request or traits.is_learning or (self.faults and self.faults.is_faulty)
        return self._swallowed.check(is_unanswered=is_unanswered, is_exempt=bool(is_exempt))

    def _run_ready(self) -> Snapshot | None:
        self.loop.run_ready(self._run)
        if self._is_writing_at_once:
            self._write_at_once()
        while following := self.network.streams.following:
            self.loop.call_soon(following.pop(0))
            self.loop.run_ready(self._run)
        return self.state if self._has_started else None

    def _write_at_once(self) -> None:
        for _ in range(_MOST_JOBS_AT_ONCE):
            if (position := self.loop.first_call_of_executor()) is None:
                break
            self.loop.finish_job(position)
            self.loop.run_ready(self._run)
        self._is_writing_at_once = False
        self._observe(self._read())

    def finish_jobs(self) -> None:
        """Let the executors finish all their work."""
        traits = self.traits
        start = self.loop.now
        # The trial makes jobs of the sleeps in handlers. If those never end, they were timers.
        tries_sleeps = traits.is_learning and traits.sleeps.of_handlers
        for _ in range(_MOST_JOBS):
            self.settle()
            if not self.loop.jobs:
                return
            if tries_sleeps and self.loop.now > start + 2 * traits.election_timeout:
                break
            self.loop.finish_job(0)
        refuse("the Raft calls an executor in a loop that never sleeps: replace it in start()")

    def end_event(self) -> None:
        """Finish the steps of an event."""
        try:
            state = self.outbox.states.read(thoroughly=True)
        except Exception as error:
            stop_if_faulty("has no state any more", "state()")
            refuse(f"{type(self.server).__name__}.state() fails with {error!r}")
        self._halfway = None
        self._is_hidden = False
        self._observe(state)
        self.steps.end_event(is_writing=bool(self.loop.jobs))

    def halt(self, notes: list[str]) -> None:
        """Finish the steps of a server that stops, perhaps amid a handler.

        The memory of such a handler is lost, and may be inconsistent. So it is shown only if a
        message or a commit depends on it.
        """
        self.has_stopped = True
        if self._has_started:
            with suppress(Stopped):
                state = self._read()
                if self._unobserved or state.commit_index > self.state.commit_index:
                    self._observe(state)
        elif not hasattr(self, "steps"):
            self.has_failed_to_start = True
            self.first_state = self.state = self._before._replace(role="follower")
            self.steps = StepRecorder(self.member.id, self.state, self.outbox.messages)
        self.steps.open.notes = [*dict.fromkeys(self.steps.open.notes + notes)]
        self.steps.end_event(is_writing=False)
        self.clients.reading.clear()
        self.files.is_down = True
        self._has_started = False

    def crash(self) -> None:
        """Stop for good. Python runs the ``finally`` blocks of every coroutine and thread that
        it frees, so they run now, while files fail and messages go nowhere."""
        self.files.crash()
        self.files.is_down = True
        self._has_started = False
        with suppress(Unsupported), self.entered():
            self.threads.kill()
            for task in [*self.loop.tasks]:
                coroutine: Any = task.get_coro()
                with suppress(BaseException):
                    coroutine.close()
            # The only collections are here, so that no destructor runs inside a living server.
            if next(_crashes) % _CRASHES_PER_COLLECTION == 0:
                gc.collect()
        self.files.is_down = False

    def _on_send(self, message: Message) -> None:
        if self.has_stopped:
            return
        # The checker's network has no messages from a server to itself.
        if message.peer == self.member.id:
            self.loop.call_soon(self.network.deliver, message)
            return
        self.sent.append(message)
        self._unobserved.append(message)
        if self._has_started and message.request not in (None, self.outbox.messages.arriving):
            self._observe(self._read())  # this callback may go on to the next request in a queue
        elif self.loop.thread and message.kind in REQUESTS and self.is_whole():
            self._observe(self._read())  # this thread may go on to the next reply

    def _run(self, handle: asyncio.Handle) -> None:
        if self.has_stopped:  # the Raft has caught the exception that unwinds it
            raise Stopped
        if not self._has_started:
            handle._run()
            return
        had_jobs = bool(self.loop.jobs)
        task = self.loop.task
        before = self.state
        note = race_note(task, before) if task else None
        sent = len(self.sent)
        if self._request:
            self._swallowed.watch(handle._run)
        else:
            handle._run()
        if self.stopping:
            if self.has_stopped:
                raise Stopped
            self._is_writing_at_once |= not had_jobs and self.stopping.hides_write()
        # A thread that holds a lock (`sections`), or waits for another thread (`blocker`), may have
        # made half of an update. The rules must not see that state, unless it was sent.
        if isinstance(task, Thread) and self._halfway in (None, task):
            is_amid = (task.sections or task.blocker) and not self.is_whole()
            self._halfway = task if is_amid else None
            self._is_hidden = bool(is_amid and (task.sections or (task.blocker and task.blocker())))
        if not (self._is_hidden or self._is_writing_at_once) or self._unobserved:
            self._observe(self._read())
        if task:
            # The `note` says that the state has changed while the task waited, which hints at a
            # race.
            task.last_seen = self.state
        if (
            note
            and self._matters(before, len(self.sent) > sent)
            and note not in self.steps.open.notes
        ):
            self.steps.open.notes.append(note)

    def _matters(self, before: Snapshot, has_sent: bool) -> bool:
        """Whether a resumed task may have used old values. A loop that wakes for the next request,
        election or heartbeat does not."""
        arriving = self.outbox.messages.arriving
        state = self.state
        if not self._is_on_timer:
            return arriving is None or arriving.kind not in REQUESTS
        is_routine = state.role == "candidate" or state.role == before.role == "leader"
        return (has_sent or state is not before) and not is_routine

    def _read(self) -> Snapshot:
        try:
            return self.outbox.states.read()
        except Exception:  # the Raft may be replacing a part of itself; `end_event` reads again
            return self.state

    def _observe_new_entries(self, state: Snapshot) -> None:
        """A sole server can append, commit and discard entries within one callback. Those are its
        own entries, and then the commands that `_watch_log` has seen, or the only one."""
        old = self.state
        if (hidden := state.snapshot_index - old.last_index) > 0 and state.role == "leader":
            for entry in state.log:
                self.forget_command(entry["command"])
            seen = [each for each in self._logged if each in self._proposed]
            commands = ([None] * hidden + (seen or self._proposed))[-hidden:]
            entries = [{"term": state.snapshot_term, "command": each} for each in commands]
            log = [*old.log, *entries, *state.log]
            self.steps.observe(state.with_log(log, old.base), [])
            self._proposed = [each for each in self._proposed if each not in commands]
        self._logged.clear()
        for entry in state.between(old.last_index, state.last_index):
            self.forget_command(entry["command"])

    def _crash_if_undone(self, stopping: Stopping, state: Snapshot) -> None:
        if stopping.takes_back(self.state, state):
            self._unobserved = []
            self._has_started = False
            stopping.stop("the server crashes as it takes back a change that it could not store")

    def _observe(self, state: Snapshot) -> None:
        if self.stopping and state is not self.state and not self.has_stopped:
            self._crash_if_undone(self.stopping, state)
            if self.stopping.acts_and_resigns(self.state, state):
                self._observe(state._replace(role="leader"))
        if state is not self.state and not self.member.peers and self.outbox.states.has_snapshots:
            self._observe_new_entries(state)
        if state is not self.state or self._unobserved:
            messages, self._unobserved, self.state = self._unobserved, [], state
            self.steps.observe(state, messages)
