"""Playing a schedule on the servers behind an adapter.

A run goes on past a broken rule, up to a violated property, so that it shows what comes of it.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass, replace
from typing import Literal, TypeAlias

from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.oracle.adapter.schedule import ForeignAction
from model_check.oracle.coverage import Coverage
from model_check.oracle.describe import describe_message
from model_check.oracle.foreign.reader import StepReader
from model_check.oracle.foreign.result import ReplayResult
from model_check.oracle.foreign.step import can_occur
from model_check.oracle.guided.replay import foreign_healing
from model_check.oracle.play.live_run import LiveRun
from model_check.oracle.play.player import Player
from model_check.oracle.play.translation import MOST_UNKNOWN
from model_check.oracle.schedules.mailbox import Mailbox, link_of
from model_check.oracle.schedules.steps import (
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
from model_check.oracle.setup import ForeignSetup
from model_check.oracle.stall import Stall
from model_check.oracle.wire.messages import FIGURE_2_KINDS, ForeignMessage
from raft_ref import (
    ApplyTurn,
    ChangeRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    ReadRequest,
)
from raft_ref.disk import WriteCompleted

ScheduleVerdict: TypeAlias = Literal[
    "played", "violates", "failed-step", "unexpected", "inconclusive"
]
MOST_SETTLED = 5000
"""The deliveries of one ``settle``, since some servers answer each other for ever."""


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


class _EndOfRun(Exception):
    def __init__(self, verdict: ScheduleVerdict, reason: str = "") -> None:
        super().__init__(verdict, reason)
        self.verdict, self.reason = verdict, reason


def play_schedule(setup: ForeignSetup, schedule: TextSchedule) -> PlayedSchedule:
    """Play ``schedule``, and confirm a finding on a new process.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    with closing(Player(setup.adapter, setup.space, setup.profile)) as player:
        played = play_on(player, setup, schedule)
        for finding in played.replay.findings:
            player.confirm(finding.run)
    return played


def play_once(setup: ForeignSetup, schedule: TextSchedule) -> PlayedSchedule:
    """As `play_schedule`, without confirming a finding."""
    with closing(Player(setup.adapter, setup.space, setup.profile)) as player:
        return play_on(player, setup, schedule)


def play_on(
    player: Player,
    setup: ForeignSetup,
    schedule: TextSchedule,
    before_each: Callable[[], None] = lambda: None,
) -> PlayedSchedule:
    """As `play_once`, on a running process, which must not be used again after a failed step.

    ``before_each`` is called before each action, and may raise an exception.
    """
    verdict: ScheduleVerdict = "played"
    number, reason, skipped = None, "", []
    setup = setup.declaring(player.reader.init.features)
    live = player.begin(before_each)
    interpreter = _Interpreter(live, schedule, player.reader, setup)
    for line in schedule.lines:
        if interpreter.is_foreign(line.step):
            skipped.append(line.number)
            continue
        try:
            for _ in range(line.times):
                interpreter.play(line.step)
        except _EndOfRun as end:
            verdict, number = end.verdict, line.number
            reason = end.reason and f"line {number}, {line.text}: {end.reason}"
            break
    run = live.so_far()
    run = replace(run, violation=run.violation or interpreter.stall)
    replay = ReplayResult.of(setup, player.reader, run, live.breach, live.coverage.undecided)
    for finding in replay.findings:
        verdict = "failed-step" if finding.is_failure else "violates"
    return PlayedSchedule(
        replay=replay,
        coverage=live.coverage,
        verdict=verdict,
        line=number,
        reason=reason,
        skipped=tuple(skipped),
    )


class _Interpreter:
    """Takes the steps of one run, and raises `_EndOfRun` where it cannot go on."""

    def __init__(
        self, run: LiveRun, schedule: TextSchedule, reader: StepReader, setup: ForeignSetup
    ) -> None:
        self._setup = setup
        self.stall: Stall | None = None
        self._run, self._manual, self._features = run, schedule.manual, reader.init.features
        self._mailbox = Mailbox(schedule.network)
        self._hidden = reader.hidden | ({"read", "members"} - reader.init.provided)

    def is_foreign(self, step: ScheduleStep) -> bool:
        """Whether a step is about something that only another implementation has."""
        if isinstance(step, MessageStep):
            return step.kind in self._manual and step.kind not in self._run.coverage.sent
        if isinstance(step, EventStep) and isinstance(step.event, ApplyTurn):
            return self._run.servers.unsupported(step.event) is not None
        is_write = isinstance(step, EventStep) and isinstance(step.event, WriteCompleted)
        return is_write and "disk" in self._hidden

    def play(self, step: ScheduleStep) -> None:
        match step:
            case EventStep():
                self._cause(step)
            case MessageStep():
                for message in self._messages(step):
                    self._carry(message, is_lost=step.verb == "lose")
            case SettleStep(nodes):
                self._settle(nodes)
            case HealStep(down):
                self._heal(down)
            case ExpectStep(node, test):
                field, observe = OBSERVATIONS[test.name]
                if field in self._hidden:
                    raise _EndOfRun("inconclusive", f"{field} cannot be observed")
                found = observe(self._run.nodes[node - 1])
                if not test.accepts(found):
                    raise _EndOfRun("unexpected", f"S{node} has {test.name} {json.dumps(found)}")

    def _cause(self, step: EventStep) -> None:
        run, node, start = self._run, step.node, len(self._run.moments)
        if name := run.servers.unsupported(step.event):
            raise _EndOfRun("inconclusive", f"the adapter does not support {name}")
        if isinstance(step.event, WriteCompleted) and not run.nodes[node - 1].outstanding_writes:
            raise _EndOfRun("inconclusive", f"S{node} has no outstanding write")
        event = step.event_at(run.nodes[node - 1], self._features)
        if run.reuses_id(node, event):
            raise _EndOfRun("inconclusive", "it adds a removed server, and ids must be unique")
        if not can_occur(event, run.nodes[node - 1]):
            if isinstance(event, ReadRequest):
                raise _EndOfRun("inconclusive", f"read {event.id} is still pending at S{node}")
            if isinstance(event, ChangeRequest):
                raise _EndOfRun("inconclusive", "asynchronous disks need at least 2 voters")
            return  # no such entry to compact, lease or backlog: the event has no effect
        for expiry in () if LEASES in self._manual else run.expiries(Occur(node, event)):
            self._take(expiry)
        self._take(Occur(node, event))
        if isinstance(step.event, ElectionTimeout):
            self._deliver_other_kinds(
                lambda each: node in link_of(each) and each in run.sent_since(start),
                lambda: any(each.kind == "RequestVote" for each in run.sent_since(start)),
            )

    def _messages(self, step: MessageStep) -> list[ForeignMessage]:
        """The messages of a step, after what may make their sender send them."""
        mailbox, link = self._mailbox, (step.source, step.destination)
        if step.position is None:
            return mailbox.selected(step)
        if step.verb == "deliver" and not mailbox.selected(step):
            beats = self._run.servers.unsupported(HeartbeatTimeout()) is None
            leads = isinstance(self._run.nodes[step.source - 1].role, Leader)
            if step.kind == "AppendEntries" and leads and beats:
                self._take(Occur(step.source, HeartbeatTimeout()))
            self._deliver_other_kinds(
                lambda each: {*link_of(each)} == {*link}, lambda: bool(mailbox.selected(step))
            )
        if found := mailbox.selected(step):
            return found
        others = [each for each in mailbox.pending if link_of(each) == link]
        newest = "; ".join(map(describe_message, others[-3:])) or "none"
        raise _EndOfRun("inconclusive", f"no such message; the newest on that link: {newest}")

    def _deliver_other_kinds(
        self, is_wanted: Callable[[ForeignMessage], bool], is_done: Callable[[], bool]
    ) -> None:
        def is_automatic(each: ForeignMessage) -> bool:
            return each.kind not in FIGURE_2_KINDS | self._manual and is_wanted(each)

        for message in self._oldest(is_automatic, MOST_UNKNOWN * self._run.servers.count):
            if is_done():
                return
            self._carry(message)

    def _settle(self, nodes: frozenset[int]) -> None:
        def is_inside(message: ForeignMessage) -> bool:
            return nodes.issuperset(link_of(message))

        for message in self._oldest(is_inside, MOST_SETTLED):
            self._carry(message)
        if any(map(is_inside, self._mailbox.pending)):
            raise _EndOfRun("inconclusive", f"messages remain after {MOST_SETTLED:,} deliveries")

    def _heal(self, down: frozenset[int]) -> None:
        """Another process finds the actions of the phase; here they are checked like any other."""
        before = [each.action for each in self._run.moments]
        healing = foreign_healing(self._setup, before, down)
        for move in healing.run.moves[len(before) :]:
            self._take_alone(move.action)
        if healing.undecided is not None:
            raise _EndOfRun("inconclusive", healing.undecided)
        if healing.stall is not None:
            self.stall = healing.stall
            raise _EndOfRun("violates")
        for message in () if self._mailbox.is_fifo else [*self._mailbox.pending]:
            self._mailbox.record(Lose(message))

    def _oldest(
        self, is_wanted: Callable[[ForeignMessage], bool], most: int
    ) -> Iterator[ForeignMessage]:
        """The oldest wanted message, again and again. The caller delivers each."""
        for _ in range(most):
            message = next(filter(is_wanted, self._mailbox.pending), None)
            if message is None:
                return
            yield message

    def _carry(self, message: ForeignMessage, *, is_lost: bool = False) -> None:
        if message not in self._run.in_flight(message.source):
            raise _EndOfRun("inconclusive", "this network delivers a message only once")
        for action in self._run.before_delivery(message):
            self._take(action)
        if is_lost and not self._mailbox.is_fifo:  # the others lose by never delivering
            self._mailbox.record(Lose(message))
        else:
            self._take(Lose(message) if is_lost else Deliver(message))

    def _take(self, action: ForeignAction) -> None:
        self._take_alone(action)
        node = self._run.moments[-1].node
        if node is not None and WRITES not in self._manual:
            for write in self._run.writes(node):
                self._take_alone(write)
        if node is not None and APPLIES not in self._manual:
            for turn in self._run.apply_turns(node):
                self._take_alone(turn)

    def _take_alone(self, action: ForeignAction) -> None:
        start = len(self._run.moments)
        if not self._run.take(action) and self._run.so_far().violation is not None:
            raise _EndOfRun("violates")
        self._mailbox.record(action, self._run.sent_since(start))
