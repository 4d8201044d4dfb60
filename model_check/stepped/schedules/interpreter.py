"""Plays a schedule, a text file of events, deliveries and expectations, on another implementation.

`play_schedule` has an `_Interpreter` turn each line into moves. A line only describes a message, as
in ``deliver RequestVote 1 -> 2``, and a `Mailbox` finds it among those sent. So that one schedule
fits many implementations, the interpreter adds the moves that a line takes for granted: disk
writes, pre-votes, or a heartbeat that prompts a missing AppendEntries. The schedule's ``manual``
line names the kinds of moves and messages that must not be added.

Each step is checked. The run goes on past a broken rule, up to a violated safety property, so that
it shows the consequence of a bug. It also ends at a line that cannot be played or is not met.

A *stall* is a lack of progress in a *healing phase*, the fault-free end of a run that a ``heal``
line asks for. An *accepted* violation is one that the user's baseline file lists. A *due* event is
work that a server has pending, such as a task that is ready.
"""

import json
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass, replace
from typing import Literal

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.messages import AdapterMessage
from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver, Lose
from model_check.raft.custom_events import as_custom
from model_check.simulator.goals import RunEnded
from model_check.simulator.polling import only_repeats
from model_check.simulator.run import RunMove, SentMessage, delivery_of, loss_of
from model_check.simulator.stabilize import Stabilized, never, take_moves
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.confirming.step import can_occur
from model_check.stepped.coverage import Coverage
from model_check.stepped.describe import describe_message
from model_check.stepped.play.player import Player
from model_check.stepped.play.recording import AdapterMove, RecordingDriver
from model_check.stepped.play.translation import MOST_UNKNOWN
from model_check.stepped.schedules.healing import adapter_healing
from model_check.stepped.schedules.limits import limit_in
from model_check.stepped.schedules.mailbox import Mailbox, link_of
from model_check.stepped.schedules.steps import (
    APPLIES,
    LEASES,
    OBSERVATIONS,
    WRITES,
    EventStep,
    ExpectStep,
    HealStep,
    MessageStep,
    ScheduleStep,
    SettleStep,
    TextSchedule,
)
from model_check.stepped.setup import AdapterSetup
from raft_ref import (
    ApplyTurn,
    ChangeRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    NodeId,
    ReadRequest,
    Restart,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent

type ScheduleVerdict = Literal["played", "violates", "failed-step", "unexpected", "inconclusive"]
MOST_SETTLED = 5000
"""The limit on the deliveries of one ``settle`` line: some servers answer each other for ever."""


@dataclass(frozen=True, kw_only=True)
class PlayedSchedule:
    """The result of playing a schedule."""

    replay: ReplayResult
    coverage: Coverage
    verdict: ScheduleVerdict
    line: int | None
    """The number of the line at which the run ended early."""
    reason: str
    """That line, and why it was not met or could not be played; otherwise empty."""
    skipped: tuple[int, ...]
    """The lines about writes or kinds of messages that the implementation does not have."""
    verdict_on_lines: ScheduleVerdict = "played"
    """The verdict apart from the findings."""
    has_diverged: bool = False
    """Whether the run ended at a line for a message or write that the servers have not made."""

    def with_replay(self, replay: ReplayResult, schedule: TextSchedule) -> PlayedSchedule:
        """Return this result with the findings of ``replay``, the same run without accepted
        violations."""
        verdict = self.verdict_on_lines
        reason = self.reason
        if replay.findings:
            verdict = "failed-step" if replay.findings[0].is_failure else "violates"
        # No line has failed, but a violation has ended the run before its last line.
        elif verdict == "played" and self.line and self.line != schedule.lines[-1][0]:
            verdict = "inconclusive"
            reason = f"an accepted finding ends the run at line {self.line}"
        elif verdict == "played" and replay.open_question:
            verdict = "inconclusive"
            reason = replay.open_question
        return replace(self, replay=replay, verdict=verdict, reason=reason)


class _EndOfRun(Exception):
    """A line cannot be played, or its expectation is not met."""

    def __init__(self, verdict: ScheduleVerdict, reason: str) -> None:
        super().__init__(verdict, reason)
        self.verdict = verdict
        self.reason = reason


class _Diverged(_EndOfRun):
    """A line needs a message or write that the servers have not made."""

    def __init__(self, reason: str) -> None:
        super().__init__("inconclusive", reason)
        self.args = (reason,)  # unpickling passes these to the constructor


def play_schedule(setup: AdapterSetup, schedule: TextSchedule) -> PlayedSchedule:
    """Play ``schedule``, and confirm a finding on a new process.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    with closing(_player_for(setup)) as player:
        played = play_on(player, setup, schedule)
        for finding in played.replay.findings:
            player.confirm(finding.run)
    return played


def play_once(setup: AdapterSetup, schedule: TextSchedule) -> PlayedSchedule:
    """Like `play_schedule`, but do not confirm a finding on a new process."""
    with closing(_player_for(setup)) as player:
        return play_on(player, setup, schedule)


def _player_for(setup: AdapterSetup) -> Player:
    """Return a player that passes over no accepted or old violation: a schedule must show it."""
    return Player(replace(setup, baseline=(), base=None))


def play_on(player: Player, setup: AdapterSetup, schedule: TextSchedule) -> PlayedSchedule:
    """Like `play_once`, on a running process."""
    setup = setup.declaring(player.reader.init.features)
    interpreter = _Interpreter(schedule, player.reader, setup)
    played = player.drive(interpreter.play_all, passes_rules=True)
    run = replace(played.run, violation=played.run.violation or interpreter.stall)
    verdict = interpreter.verdict
    replay = ReplayResult.of(setup, player.reader, run, played.breach, played.coverage.undecided)
    limits = tuple(limit_in(setup, run, stall) for stall in interpreter.limits)
    replay = replace(replay, availability_limits=limits)
    for finding in replay.findings:
        verdict = "failed-step" if finding.is_failure else "violates"
    return PlayedSchedule(
        replay=replay,
        coverage=played.coverage,
        verdict=verdict,
        verdict_on_lines=interpreter.verdict,
        has_diverged=interpreter.has_diverged,
        line=interpreter.line,
        reason=interpreter.reason,
        skipped=tuple(interpreter.skipped),
    )


class _Interpreter:
    """Takes the steps of one run, and notes how it has ended; see `PlayedSchedule`."""

    _driver: RecordingDriver

    def __init__(self, schedule: TextSchedule, reader: StepReader, setup: AdapterSetup) -> None:
        self._setup = setup
        self._lines = schedule.lines
        self._manual = schedule.manual
        self._features = reader.init.features
        self._hidden = reader.hidden | ({"read", "members"} - reader.init.provided)
        self._box = Mailbox(schedule.network)
        self._recorded = 0
        """The mailbox, and the number of moves that it has seen. `_mailbox` brings it up to date.
        """
        self.verdict: ScheduleVerdict = "played"
        self.line: int | None = None
        self.has_diverged = False
        self.reason = ""
        self.skipped = list[int]()
        self.stall: Stall | None = None
        self.limits: list[Stall] = []
        """The stalls that are only limits of availability. Unlike `stall`, they do not end the run.
        """

    @property
    def _mailbox(self) -> Mailbox:
        """The messages after all moves so far."""
        for moment in self._driver.moments[self._recorded :]:
            self._box.record(moment.action, moment.outcome.messages if moment.outcome else ())
        self._recorded = self._driver.now
        return self._box

    def play_all(self, driver: RecordingDriver) -> None:
        """Play the lines in order, until one ends the run."""
        self._driver = driver
        driver.applies_wait = APPLIES in self._manual
        driver.due_events_wait = True
        driver.writes_wait = lambda _: WRITES in self._manual
        for number, text, step, times in self._lines:
            self.line = number
            if self._is_inapplicable(step):
                self.skipped.append(number)
                continue
            try:
                for _ in range(times):
                    self._play(step)
            except _EndOfRun as end:
                self.verdict = end.verdict
                self.has_diverged = isinstance(end, _Diverged)
                self.reason = f"line {number}, {text}: {end.reason}"
                return
        self.line = None

    def _is_inapplicable(self, step: ScheduleStep) -> bool:
        """Whether a step is about something that only another implementation has."""
        # A ``manual`` kind, such as a pre-vote, which this Raft has never sent.
        if isinstance(step, MessageStep):
            return step.kind in self._manual and step.kind not in self._driver.coverage.sent
        if isinstance(step, EventStep) and as_custom(step.event):
            return False
        if isinstance(step, EventStep) and isinstance(step.event, ApplyTurn):
            return self._driver.unsupported(step.event) is not None
        is_write = isinstance(step, EventStep) and isinstance(step.event, WriteCompleted)
        return is_write and "disk" in self._hidden

    def _play(self, step: ScheduleStep) -> None:
        match step:
            case EventStep():
                self._cause(self._declared(step))
            case MessageStep():
                move_of = loss_of if step.verb == "lose" else delivery_of
                for message in self._messages(step):
                    self._take_in_link_order(move_of(self._in_network(message)))
            case SettleStep(nodes):
                self._settle(nodes)
            case HealStep():
                self._heal(step)
            case ExpectStep(node, test):
                field, observe = OBSERVATIONS[test.name]
                if field in self._hidden:
                    raise _EndOfRun("inconclusive", f"{field} cannot be observed")
                found = observe(self._driver.state(node))
                if not test.accepts(found):
                    raise _EndOfRun("unexpected", f"S{node} has {test.name} {json.dumps(found)}")

    def _declared(self, step: EventStep) -> EventStep:
        """``step`` with the adapter's declaration of its event, if that is a custom event."""
        if (custom := as_custom(step.event)) is None:
            return step
        try:
            return replace(step, event=self._driver.servers.reader.custom.declared(custom))
        except AdapterProtocolError as error:
            raise _EndOfRun("inconclusive", str(error)) from None

    def _cause(self, step: EventStep) -> None:
        """Cause the event of a line. An election timeout also gets the pre-votes that it needs."""
        driver = self._driver
        node = step.node
        start = self._driver.now
        if name := driver.unsupported(step.event):
            raise _EndOfRun("inconclusive", f"the adapter does not support {name}")
        if isinstance(step.event, WriteCompleted) and not driver.state(node).outstanding_writes:
            raise _Diverged(f"S{node} has no outstanding write")
        event = step.event_at(driver.state(node), self._features)
        if not can_occur(event, driver.state(node)):
            self._handle_impossible(node, event)
            return
        if isinstance(event, ChangeRequest) and not any(driver.run.moves_for(node, event)):
            raise _EndOfRun("inconclusive", "it adds a removed server, and ids must be unique")
        for move in () if LEASES in self._manual else driver.run.moves_for(node, event):
            if type(move.event) is not type(event):  # a lease that must expire first
                driver.take(move)
        driver.take(RunMove(node, event))
        if isinstance(step.event, ElectionTimeout):
            self._deliver_other_kinds(
                lambda message: node in link_of(message) and message in driver.sent_since(start),
                lambda: any(message.kind == "RequestVote" for message in driver.sent_since(start)),
            )

    def _handle_impossible(self, node: NodeId, event: EnvironmentEvent) -> None:
        """Handle an event that cannot occur now. Without an entry to compact, a lease or a backlog,
        the event for that has no effect."""
        if isinstance(event, ReadRequest):
            raise _EndOfRun("inconclusive", f"read {event.id} is still pending at S{node}")
        if isinstance(event, ChangeRequest):
            raise _EndOfRun("inconclusive", "asynchronous disks need at least 2 voters")
        if isinstance(event, Restart):  # a busy server first takes its due events
            self._driver.occur(node, event)

    def _messages(self, step: MessageStep) -> list[AdapterMessage]:
        """The messages that a line selects. If a message to deliver is missing, a heartbeat and the
        implementation's own kinds of messages may first prompt its sender."""
        link = step.source, step.destination
        # The line says ``all``, which may well be no message.
        if step.position is None:
            return self._mailbox.selected(step)
        if step.verb == "deliver" and not self._selected(step):
            if step.kind == "AppendEntries" and self._driver.leads(step.source):
                self._driver.occur(step.source, HeartbeatTimeout())
            self._deliver_other_kinds(
                lambda message: {*link_of(message)} == {*link},
                lambda: bool(self._selected(step)),
            )
        if found := self._selected(step):
            return found
        others = [message for message in self._mailbox.pending if link_of(message) == link]
        newest = "; ".join(map(describe_message, others[-3:])) or "none"
        raise _Diverged(f"no such message; the newest on that link: {newest}")

    def _selected(self, step: MessageStep) -> list[AdapterMessage]:
        """Return the messages that ``step`` selects. If there are none, return the matching fetches
        or answers of a Raft that pulls."""
        if (found := self._mailbox.selected(step)) or not (pulled := step.pulled()):
            return found
        return [] if pulled.kind in self._manual else self._mailbox.selected(pulled)

    def _deliver_other_kinds(
        self, is_wanted: Callable[[AdapterMessage], bool], is_done: Callable[[], bool]
    ) -> None:
        """Deliver wanted messages outside Figure 2, such as pre-votes, until ``is_done``. So one
        schedule fits implementations with and without them. Kinds declared ``manual`` are left."""

        def automatic() -> Iterator[AdapterMessage]:
            others = self._mailbox.of_other_kinds
            return (each for each in others if each.kind not in self._manual and is_wanted(each))

        self._deliver_oldest(automatic, MOST_UNKNOWN * len(self._driver.run.nodes), is_done)

    def _settle(self, nodes: frozenset[int]) -> None:
        """Deliver the messages among ``nodes``, and cause their due events, until none is left.
        Fetches and answers that only repeat themselves stay in flight."""

        def inside() -> Iterator[AdapterMessage]:
            return self._mailbox.among(nodes)

        def is_idle() -> bool:
            return only_repeats(self._driver.run, map(self._in_network, inside()))

        for _ in range(MOST_SETTLED):
            if self._deliver_oldest(inside, MOST_SETTLED, is_idle) is Stabilized.LIMIT:
                raise _EndOfRun(
                    "inconclusive", f"messages remain after {MOST_SETTLED:,} deliveries"
                )
            due = next(filter(None, map(self._driver.run.due_move, sorted(nodes))), None)
            if due is None:
                return
            self._driver.take(due)
        raise _EndOfRun("inconclusive", f"events are still due after {MOST_SETTLED:,} of them")

    def _heal(self, step: HealStep) -> None:
        """Play a healing phase, and check for progress.
        Another process finds its actions; here they are checked like any other."""
        before = [moment.action for moment in self._driver.moments]
        healing = adapter_healing(self._setup, before, step.down, step.workload, step.fault)
        for move in healing.run.moves[len(before) :]:
            if own := self._driver.move_of(move.action):
                self._driver.take_alone(own)
        if healing.undecided is not None:
            raise _EndOfRun("inconclusive", healing.undecided)
        if healing.stall is not None and healing.stall.is_limit:
            self.limits.append(healing.stall)
        elif healing.stall is not None:
            self.stall = healing.stall
            raise RunEnded
        # Later lines must not select a message from before the end of the phase.
        for message in () if self._mailbox.is_fifo else [*self._mailbox.pending]:
            self._mailbox.record(Lose(message))

    def _deliver_oldest(
        self,
        wanted: Callable[[], Iterator[AdapterMessage]],
        limit: int,
        until: Callable[[], bool] = never,
    ) -> Stabilized:
        """Deliver the first of the ``wanted`` messages, again and again.

        The mailbox decides the order, not the run's links: in a schedule, a message that is sent
        again counts once, and a lost message is gone on every kind of network.
        """

        def deliveries() -> Iterator[AdapterMove]:
            while (message := next(wanted(), None)) is not None:
                yield delivery_of(self._in_network(message))

        run = self._driver.run
        take = self._take_in_link_order
        return take_moves(run, deliveries(), limit=limit, until=until, take=take)

    def _in_network(self, message: AdapterMessage) -> SentMessage[AdapterMessage]:
        """Return the copy of ``message`` that can still arrive, or make the run inconclusive."""
        if (sent := self._driver.sent_copy_of(message)) is None:
            raise _EndOfRun("inconclusive", "this network delivers a message only once")
        return sent

    def _take_in_link_order(self, move: AdapterMove) -> None:
        """Deliver or lose a message. The messages ahead of it on a FIFO link are lost first, or
        delivered if the network loses none."""
        driver = self._driver
        (receiver, _, sent, is_lost) = move
        assert sent is not None
        message = sent.message
        while head := driver.run.links.ahead_of(sent):
            driver.take(RunMove(receiver, None, head, self._setup.space.loss))
        if allowed := driver.move_of(Lose(message) if is_lost else Deliver(message)):
            driver.take(allowed)
        else:  # the network loses it by never delivering it
            self._mailbox.record(Lose(message))
