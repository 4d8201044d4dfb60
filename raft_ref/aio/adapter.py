"""Translates the checker's events into actions on one server of a user's Python Raft.

raft-ref tests a Raft one event at a time, over the *adapter protocol*: "your election timer fires",
"this message arrives", "you restart". `AsyncioAdapter` has a method for each event. It runs the
unchanged Raft on a virtual event loop (`machine`) until all its tasks wait, and returns the
messages that it has sent. `serving` makes one adapter for each server.

The rules of Raft are checked on *steps*, each the work of one handler. An event may run several
handlers. The adapter then reports the first step, and each further one on the event ``NextTask``.

A crash interrupts a write only if the server has already sent a message that depends on this write,
or by the fault ``reordered_writes``.

A *job* is unfinished work of the server, mostly a write in an executor. The ``traits`` are what a
run without faults has shown about this Raft. A reported state lists the events that only wait for
their turn as ``due``, and those that would have an effect now as ``offered``.
"""

from collections.abc import Callable
from hashlib import blake2b
from typing import Any

from raft_ref.adapter import Json, event, sent
from raft_ref.aio import client_events, damage, disk_faults, election_timer, timers
from raft_ref.aio.choices import Choices
from raft_ref.aio.client_reports import ClientReports
from raft_ref.aio.declarations import (
    CALL_TIMEOUT,
    CLIENT_WAIT,
    CLOCK_JUMP,
    CLOCK_STEPS,
    COMPARE_AND_SET,
    DEAD_CONNECTIONS,
    EXECUTOR_DONE,
    LARGE_COMMAND,
    LATE_READ,
    LONG_WAIT,
    NEXT_TASK,
    POWER_LOSS,
    PREEMPT,
    PREEMPT_APPLY,
    SHORT_WAIT,
    THREAD_RESUMES,
    Declarations,
)
from raft_ref.aio.leases import Lease
from raft_ref.aio.loop import Preempted
from raft_ref.aio.losses import PowerLoss
from raft_ref.aio.machine import Machine, Setup, complete_write, deliver, finish_job
from raft_ref.aio.messages import APPEND_REPLY, REQUESTS, VOTE, Message
from raft_ref.aio.process import Process
from raft_ref.aio.server import Damage
from raft_ref.aio.snapshot import Snapshot
from raft_ref.aio.steps import Step
from raft_ref.aio.values import LARGE_SIZES

_REQUESTS_OF_CLIENTS = (
    Process.propose,
    client_events.read,
    client_events.late_read,
    client_events.take_snapshot,
)


class AsyncioAdapter(Declarations):
    """One server. If an event causes several steps, the due event ``NextTask`` shows the others."""

    def __init__(self, setup: Setup, node: int, threshold: int, choices: Choices) -> None:
        super().__init__(setup, node)
        self._machine = Machine(setup, node, threshold=threshold, choices=choices)
        self._history: election_timer.History | None = ()
        """The events so far, which `election_timer` repeats on a copy of the server. None once they
        are too many, or include one that it cannot repeat."""
        self._digest = blake2b(digest_size=12)
        self._is_repeating = False
        self._before_kill: Snapshot | None = None
        """The state before the write that a kill has interrupted, if any."""
        self._begin()

    def _begin(self) -> None:
        self._process = self._machine.process
        self._step = Step(self._process.first_state, self._process.first_state)
        self._continues: Json | None = None
        self._was_reset: bool | None = None
        self._stored: Snapshot | None = self._process.state
        """The state before the unfinished jobs; None once one of them has finished."""
        self._promised: Snapshot | None = None
        """The state that a message has declared durable, although its write is unfinished."""
        self._clients = ClientReports(self._process)
        self._lease = Lease(self._process) if self._setup.traits.clients.has_lease else None
        self._answers: list[Json] = []
        self._report: Json = {}

    # --- events ----------------------------------------------------------------------------------

    def election_timeout(self) -> list[Json]:
        return self._timeout(timers.election_timeout)

    def heartbeat_timeout(self) -> list[Json]:
        return self._timeout(timers.heartbeat_timeout)

    def request_timeout(self) -> list[Json]:
        return self._timeout(timers.request_timeout)

    def propose(self, command: str, size: int = 0, expected: str | None = None) -> list[Json]:
        self._clients.effect = self._process.clients.effect(command, size, expected)
        variant = (size, expected) if size or expected else ()
        return self._run(Process.propose, command, *variant)

    def read(self, read: int) -> list[Json]:
        return self._run(client_events.read, read, self._lease and self._lease.term())

    def compact(self, index: int) -> list[Json]:
        return self._run(client_events.take_snapshot)

    def deliver(self, source: int, payload: str) -> list[Json]:
        history = self._history
        process = self._process
        is_idle = (
            process.state.role == "follower"
            and not self._due()
            and not process.network.open_calls()
        )
        messages = self._run(deliver, source, payload)
        arrived = process.outbox.messages.arriving
        # Whether the message has reset the election timer takes a costly experiment. So it is made
        # only for a request that an idle follower handles at once, early in a run.
        is_request = arrived and arrived.kind in REQUESTS and not self._setup.traits.polled
        is_early = process.state.current_term <= election_timer.LAST_TERM
        if history is not None and is_idle and is_request and is_early:
            given = self._setup, self._node, history, source, payload
            self._was_reset = election_timer.is_reset(*given)
        return messages

    def restart(
        self,
        *,
        kept: int | None = None,
        power: PowerLoss = PowerLoss.WRITES,
        damaged: Damage | None = None,
    ) -> list[Json]:
        # ``kept`` is None for a kill, which loses no write. Otherwise it selects the unsynced
        # changes that survive the power loss, and 0 keeps none.
        is_in_write = self._process.loop.jobs or self._process.has_stopped
        self._before_kill = self._stored if is_in_write and kept is None else None
        notes = self._machine.restart(kept=kept, power=power, damage=damaged)
        self._record("restart", kept == 0, *filter(None, (kept, power, damaged)))
        self._history = None
        self._begin()
        if self._process.has_stopped:  # all of its failed start is one step
            notes += (note for step in self._process.steps.finished for note in step.notes)
            self._process.steps.finished.clear()
        elif faults := self._machine.faults:
            notes += faults.take_notes()
        self._step.notes = notes
        self._report_clients()
        return []

    def custom_event(self, name: str, argument: int, like: Json | None) -> list[Json]:
        if name in self._offers:
            return self._offered_event(name, argument, like["command"] if like else "")
        if name == POWER_LOSS["name"] or name.startswith("raft."):
            return self._disk_event(name, argument)
        if name == CALL_TIMEOUT["name"]:
            return self._timeout(timers.call_timeout, argument)
        if name in (PREEMPT["name"], PREEMPT_APPLY["name"]):
            return self._preempt(name, argument)
        if name in (EXECUTOR_DONE["name"], THREAD_RESUMES["name"]):
            return self._finish_job(finish_job, name, argument)
        if name == SHORT_WAIT["name"]:
            if not self._may_wait():
                return self._show(is_next=False)
            self._clients.note_wait()
            self._record(name)
            return self._run(client_events.short_wait)
        if name == LATE_READ["name"] and like:
            if self._due():  # no time passes while tasks are ready
                return self.read(like["read"])
            return self._run(client_events.late_read, like["read"])
        self._record(name)
        return self._show(is_next=True)

    def _offered_event(self, name: str, number: int, command: str) -> list[Json]:
        process = self._process
        self._history = None
        self._record(name, number)
        if wait := {LONG_WAIT: timers.long_wait, CLIENT_WAIT: client_events.client_wait}.get(name):
            return self._timeout(wait)
        if name == DEAD_CONNECTIONS:
            process.network.streams.kill()
            return self._show(is_next=False)
        if name == COMPARE_AND_SET:
            return self.propose(command, expected=self._clients.expected_by(command))
        if name == LARGE_COMMAND:
            size = LARGE_SIZES[number % len(LARGE_SIZES)]
            messages = self.propose(command, size)
            note = f"{command} has {size:,} bytes"
        else:
            step = CLOCK_STEPS[number % len(CLOCK_STEPS)]
            process.loop.wall_clock.step(step, process.loop.now)
            messages = self._show(is_next=False)
            note = f"the wall clock steps by {step:+} s"
        self._step.notes = [note, *self._step.notes]
        return messages

    def _disk_event(self, name: str, number: int) -> list[Json]:
        self._history = None
        state = self._process.state
        if name == POWER_LOSS["name"]:
            return self.restart(kept=0, power=PowerLoss(min(number, max(PowerLoss))))
        if (faults := self._machine.faults) and faults.takes(name, number):
            self._record(name, number)
            return self._show(is_next=False)
        match name:
            case disk_faults.COMPLETE_WRITE:
                return self._finish_job(complete_write, name, number)
            case disk_faults.REORDER_WRITES:
                return self.restart(kept=number)
            case disk_faults.TORN_RECORD:
                return self.restart(damaged=damage.torn_record(state))
            case disk_faults.BAD_RECORD:
                return self.restart(damaged=damage.bad_record(state, number))
            case _:
                return self.restart()

    def _preempt(self, name: str, argument: int) -> list[Json]:
        preemption = self._process.threads.preemption
        if name == PREEMPT["name"]:
            preemption.arm(argument)
        else:
            preemption.arm_for_applier()
        self._record(name, argument)
        self._history = None
        return self._show(is_next=False)

    def _finish_job(self, event: Callable[..., None], name: str, position: int) -> list[Json]:
        self._stored = self._promised = None
        is_next = not (self._process.steps.finished or self._process.has_stopped)
        # The note names the job only if this event shows its step, and no earlier step waits.
        jobs = self._process.loop.jobs[position:][:1] if is_next else []
        messages = self._run(event, position)
        self._step.notes = [*(f"{name}: {job}" for job in jobs), *self._step.notes]
        return messages

    @event
    def repeat(self, events: list[Json]) -> list[Json]:
        """Cause earlier events again, without reporting them."""
        self._is_repeating = True
        for each in events:
            match each["type"]:
                case "deliver":
                    self._run(deliver, each["from"], each["payload"])
                case "propose":
                    self.propose(each["command"])
                case "read":
                    self.read(each["read"])
                case "compact":
                    self.compact(each["index"])
                case "custom":
                    self.custom_event(each["name"], each.get("argument", 0), each.get("like"))
                case name:
                    getattr(self, name)()
        self._show(is_next=False)
        self._is_repeating = self._was_reset = False
        return []

    def close(self) -> None:
        self._machine.close()

    def _timeout(self, event: Callable[..., None], *args: Any) -> list[Json]:
        steps = self._process.steps.finished
        if any(step.before != step.after for step in steps):  # no time passes while tasks are ready
            return self._show(is_next=False)
        return self._run(event, *args)

    def _run(self, event: Callable[..., None], *args: Any) -> list[Json]:
        process = self._process
        if process.has_stopped:
            return self._show(is_next=False)
        is_next = not process.steps.finished
        callbacks = process.loop.callbacks
        if not process.loop.jobs:
            self._stored = process.state
            self._promised = None
        jobs = [*process.loop.jobs]
        if self._lease and event is deliver:
            self._lease.receive(Message.parse(*args))
        self._machine.run(event, *args)
        if self._lease:
            self._lease.mark_sent()
        if jobs != process.loop.jobs[: len(jobs)]:  # a sleep also ends when time passes
            self._stored = self._promised = None
        # An event that ran none of the Raft's code leaves the fingerprint as it is.
        if process.loop.callbacks > callbacks:
            self._record(event.__name__, *args)
            history = self._history
            is_short = history is not None and len(history) < election_timer.longest_history(
                process
            )
            self._history = (*(history or ()), (event, *args)) if is_short else None
        return self._show(event, is_next=is_next)

    def _record(self, *event: object) -> None:
        self._digest.update(repr(event).encode())

    def _show(self, event: object = None, *, is_next: bool) -> list[Json]:
        """Report the next step as that of ``event``, or else an empty one."""
        messages = self._next_step(event, is_next=is_next)
        self._report_clients()
        return messages

    def _report_clients(self) -> None:
        if self._shows_clients:
            self._answers = self._clients.take_answers()
            is_idle = not (self._due() or self._process.has_stopped)
            self._report = self._clients.take_report(is_idle=is_idle)

    def _next_step(self, event: object, *, is_next: bool) -> list[Json]:
        steps = self._process.steps.finished
        state = self._step.after
        self._step = Step(state, state)
        self._continues = None
        self._was_reset = None
        if not steps or not is_next:
            return []
        continues = self._earlier_cause(steps[0], event)
        if continues and event in (deliver, timers.call_timeout, *_REQUESTS_OF_CLIENTS):
            return []  # the rules must see this event, too
        step = self._step = steps.popleft()
        self._continues = continues
        stored = self._stored
        messages = [each for each in step.messages if not each.is_lost]
        if stored and any(_promises(each, stored, step.after) for each in messages):
            self._promised = step.after
        # The server now vouches for what the killed process wrote, so a power loss may take that.
        if (old := self._before_kill) and any(_promises(it, old, step.after) for it in messages):
            self._machine.files.unsynced.relies_on_inherited = True
        if self._is_repeating:
            return []
        return [_reported(each) for each in sorted(messages, key=lambda each: each.peer)]

    def _earlier_cause(self, step: Step, event: object) -> Json | None:
        """The timeout or request that ``step`` handles, unless that is ``event`` itself."""
        arriving = self._process.outbox.messages.arriving if event is deliver else None
        if step.raises_term and step.new_vote == self._node:
            is_on_request = arriving and arriving.kind in {*REQUESTS} - self._setup.traits.polled
            # A request also wakes a thread, or a loop whose clock has jumped, which then looks at
            # its election timer.
            may_be_due = self._setup.traits.uses_threads or self._process.loop.wall_clock.steps
            is_direct = (is_on_request and not may_be_due) or event is timers.election_timeout
            return None if is_direct else {"type": "election_timeout"}
        if (request := step.request) is None or request is arriving or request.peer == self._node:
            return None
        message = _reported(request) | {"from": request.peer, "to": self._node}
        return {"type": "deliver", "message": message}

    # --- reports ---------------------------------------------------------------------------------

    def state(self) -> Json:
        state = self._step.after._asdict()
        if state["role"] == "pre_candidate":
            state["role"] = "follower"
        if not state["snapshot_index"]:
            del state["snapshot_index"], state["snapshot_term"]
        if self._setup.traits.lacks_commit_index:
            del state["commit_index"]
        if self.provides("read"):
            state["reads"] = {"pending": self._clients.pending_reads(), "round": 0}
        if self._may_wait():
            state["due"] = [_listed(SHORT_WAIT, 0)]
        if due := self._due():
            state["due"] = [*state.get("due", ()), *due]
            # During a write, memory and disk may differ, unless the server has said otherwise.
            if self._process.steps.finished or self._process.state != self._promised:
                state["busy"] = True
        peers = {peer for peer, _ in self._process.network.open_calls()}
        timeouts = [_listed(CALL_TIMEOUT, peer) for peer in sorted(peers)]
        if offered := timeouts * self._setup.traits.awaits_replies + self._offered():
            state["offered"] = offered
        return self._process.stopping.view(state) if self._process.stopping else state

    def _offered(self) -> list[Json]:
        """The events for commands, clocks and connections that matter now. Arguments take turns."""
        process = self._process
        streams = self._process.network.streams
        matters = {
            CLIENT_WAIT: process.client_tasks,
            COMPARE_AND_SET: process.state.commit_index > 0,
            LARGE_COMMAND: process.state.role == "leader",
            CLOCK_JUMP: process.loop.wall_clock.is_read,
            DEAD_CONNECTIONS: not streams.is_silent and streams.dialed(),
            LONG_WAIT: process.loop.wall_clock_lag() or streams.stuck(),
        }
        # Any number that varies during a run, and is the same when the run is repeated, will do.
        turn = process.state.last_index + process.state.current_term
        events = (each for each in self._offers.values() if matters[each["name"]])
        return [_listed(each, turn % (each.get("max", 0) + 1)) for each in events]

    def _may_wait(self) -> bool:
        process = self._process
        is_busy = process.steps.finished or process.loop.is_working() or process.has_stopped
        return not is_busy and self._clients.awaits_time()

    def _due(self) -> list[Json]:
        if self._process.steps.finished:
            return [_listed(NEXT_TASK, 0)]
        loop = self._process.loop
        return [
            _listed(THREAD_RESUMES if type(loop.jobs[each]) is Preempted else EXECUTOR_DONE, each)
            for each in loop.started_jobs()
            if not self._process.has_stopped
        ]

    def fingerprint(self) -> str:
        """A digest of the events so far, since the state of a coroutine cannot be read."""
        return self._digest.hexdigest()

    def read_ready(self) -> list[Json]:
        return []  # reads have values, and no indexes

    def write_answers(self) -> list[Json]:
        return self._answers

    def key_value_report(self) -> Json:
        return self._report

    def continues(self) -> Json | None:
        return self._continues

    def step_notes(self) -> list[str]:
        return self._step.notes

    def election_timer_was_reset(self) -> bool | None:
        return self._was_reset


def _listed(event: Json, argument: int) -> Json:
    return {"name": event["name"], "argument": argument}


def _reported(message: Message) -> Json:
    reported = sent(message.peer, message.kind, message.payload(), **message.fields)
    return reported | {"late": True} if message.is_late else reported


def _promises(message: Message, stored: Snapshot, state: Snapshot) -> bool:
    """Whether ``message`` tells its receiver that all changes since ``stored`` are durable."""
    if message.is_late or not (message.agrees or message.kind == VOTE):
        return False
    if message.kind != APPEND_REPLY:
        return state.log == stored.log
    has_no_new_vote = state.voted_for is None or state.term_and_vote == stored.term_and_vote
    is_whole = state.log != stored.log and message.fields["match_index"] == state.last_index
    return has_no_new_vote and is_whole
