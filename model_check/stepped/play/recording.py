"""Takes the moves of a run behind an adapter, and records their outcomes and coverage.

`RecordingDriver.take_alone` takes exactly one move. `take` also lets that server finish the work
that the move has left: its disk writes, its entries to apply, and its due events. A script can hold
each of these back with `writes_wait`, `applies_wait` and `due_events_wait`, as for a slow disk.

An *adapter* runs another Raft one event at a time. A *due* event is other work that a server has
pending, such as a task that is ready. A *milestone* is a kind of step, such as a commit.
"""

from collections.abc import Callable, Iterable, Iterator
from typing import cast

from model_check.encoding.messages import FIGURE_2_KINDS, PULL_KINDS, AdapterMessage
from model_check.kernel.actions import Lose, Occur
from model_check.kernel.counterexample import Moment
from model_check.raft.custom_events import as_custom
from model_check.simulator.goals import GoalDriver, RunEnded
from model_check.simulator.run import Run, RunMove, SentMessage
from model_check.stepped.confirming.losses import with_acknowledged
from model_check.stepped.coverage import Coverage
from model_check.stepped.protocol.declarations import EVENT_TYPES
from model_check.stepped.protocol.observed import (
    AdapterMoment,
    AdapterOutcome,
    Arrival,
    ObservedState,
    leaving,
)
from model_check.stepped.protocol.schedule import AdapterAction
from model_check.stepped.servers.adapter import AdapterServers
from raft_ref import ApplyTurn, Candidate, Leader, Log, NodeId, Restart
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.monitor.run import MonitoredStep
from spec.observation.events import may_bring_evidence

type AdapterMove = RunMove[AdapterMessage]

SCRIPTED_KINDS = FIGURE_2_KINDS.union(PULL_KINDS)
"""The kinds of messages whose arrival a run of the core decides."""
MOST_WRITES = 64
"""How many writes of a server are completed in a row, since each may cause another one."""
_EVENT_NAMES = {kind: name for name, kind in {**EVENT_TYPES, "disk": WriteCompleted}.items()}


class RecordingDriver(GoalDriver[AdapterMessage]):
    """Takes moves on a ``run`` of `AdapterServers`. At a violation it raises `RunEnded`, unless
    the run ``goes_on``. ``before_each`` is called before each move, and may raise an exception.
    ``reached_by`` gives the milestones of a step."""

    def __init__(
        self,
        run: Run[AdapterMessage],
        before_each: Callable[[], None],
        goes_on: Callable[[Run[AdapterMessage]], bool],
        reached_by: Callable[[MonitoredStep], Iterable[str]],
    ) -> None:
        super().__init__(run, self.take, slow=run.nodes)
        self.servers = cast(AdapterServers, run.servers)
        self._before_each = before_each
        self._goes_on = goes_on
        self.writes_wait: Callable[[ObservedState], bool] = lambda _: False
        self.applies_wait = False
        """Unless they wait, the disk and the apply thread of a server catch up after each move."""
        self.due_events_wait = False
        self.moments: list[AdapterMoment] = []
        self.coverage = Coverage(undecided=run.checker.rules.undecided)
        self.unknown: dict[AdapterMessage, int] = {}
        """The undelivered messages whose kinds are not in `SCRIPTED_KINDS`, oldest first. Each has
        the number of the move that last sent it."""
        self._reached_by = reached_by
        self._last_sent: dict[AdapterMessage, SentMessage[AdapterMessage]] = {}
        """For each message, the copy that was sent last."""

    def state(self, node: NodeId) -> ObservedState:
        """The state of a server."""
        return cast(ObservedState, self.run.states[node - 1])

    def unsupported(self, event: EnvironmentEvent) -> str | None:
        """The name of ``event`` if the adapter cannot cause it."""
        if custom := as_custom(event):
            return None if custom.name in self.servers.custom_events else custom.name
        return None if type(event) in self.servers.events else _EVENT_NAMES[type(event)]

    def sent_since(self, start: int) -> Iterator[AdapterMessage]:
        """The messages that have left servers after the first ``start`` moves."""
        for moment in self.moments[start:]:
            yield from () if moment.outcome is None else moment.outcome.messages

    def sent_copy_of(self, message: AdapterMessage) -> SentMessage[AdapterMessage] | None:
        """Return a sent copy of ``message`` that can still arrive."""
        run = self.run
        if run.network == "fifo":
            return next((sent for sent in run.pending if sent.message == message), None)
        last = self._last_sent.get(message)
        return None if last and run.network == "once" and not run.links.is_pending(last) else last

    def move_of(self, action: AdapterAction) -> AdapterMove | None:
        """The move for ``action``; None if the network does not allow it now."""
        if isinstance(action, Occur):
            assert not isinstance(action.event, Arrival), "a message arrives by a delivery"
            return RunMove(action.node, action.event)
        run = self.run
        sent_message = self.sent_copy_of(action.message)
        is_loss = isinstance(action, Lose)
        can_lose = run.network == "fifo" and run.servers.setup.loss
        if sent_message is None or run.links.ahead_of(sent_message) or (is_loss and not can_lose):
            return None
        return RunMove(sent_message.link[1], None, sent_message, is_loss)

    def take(self, move: AdapterMove) -> None:
        """Take a move, and the writes, apply turns and due events that do not wait."""
        self.take_alone(move)
        if not move.is_loss:
            self.complete_writes(move.node, self.writes_wait)
            if not self.applies_wait:
                self.apply_backlog(move.node)
            for _ in range(0 if self.due_events_wait else MOST_WRITES):
                if (due := self.run.due_move(move.node)) is None:
                    break
                self.take_alone(due)
                self.complete_writes(move.node, self.writes_wait)

    def complete_writes(
        self, node: NodeId, until: Callable[[ObservedState], bool] = lambda _: False
    ) -> None:
        """Complete the outstanding writes of a server, or stop once ``until`` accepts its state."""
        for _ in range(MOST_WRITES):
            if not (state := self.state(node)).outstanding_writes or until(state):
                return
            self.take_alone(RunMove(node, WriteCompleted()))

    def apply_backlog(self, node: NodeId) -> None:
        """Let the apply thread of a server work off its present backlog."""
        for _ in range(self.state(node).backlog):
            for move in self.run.moves_for(node, ApplyTurn()):
                self.take_alone(move)

    def take_alone(self, move: AdapterMove) -> None:
        """Take a move that is possible."""
        self._before_each()
        run = self.run
        before = self.state(move.node)
        action = cast(AdapterAction, move.action)
        if run.violated is not None:  # by the initial states
            raise RunEnded
        step = run.take(move)
        if move.is_loss:
            self.moments.append(Moment(action, None, None, None))
            return
        if move.sent_message is not None:
            self.unknown.pop(move.sent_message.message, None)
        outcome = self.servers.outcome
        if step is not None and outcome is not None and isinstance(step.event, Restart):
            # Keep the monitor's verdict on what the crash has left, for those who read this record.
            outcome = with_acknowledged(outcome, step.outputs)
        self.moments.append(Moment(action, move.node, before, outcome))
        self.coverage.steps += 1
        if step is not None and outcome is not None:
            self._count(step, outcome)
        if run.violated is not None:
            if not self._goes_on(run):
                raise RunEnded
            run.violated = None

    def _count(self, step: MonitoredStep, outcome: AdapterOutcome) -> None:
        coverage = self.coverage
        if isinstance(step.after.role, Candidate):
            roles = (
                state.role
                for state in self.run.states
                if state.current_term == step.after.current_term
            )
            coverage.contests += sum(isinstance(role, Candidate | Leader) for role in roles) > 1
        for milestone in self._reached_by(step):
            coverage.reached.setdefault(milestone, self.now)
        # A message that no rule can read has removed entries, so nothing has checked that.
        if may_bring_evidence(step.event) and _truncates(step.before.log, step.after.log):
            coverage.unread_truncations[step.event.kind] += 1
        for message in leaving(outcome.outputs) if outcome.outputs else ():
            if message.destination > len(self.run.states):
                coverage.undelivered[message.destination] += 1
                continue
            coverage.sent[message.kind] += 1
            if message.kind not in SCRIPTED_KINDS:
                self.unknown.pop(message, None)  # sent again, it moves to the end
                self.unknown[message] = self.now
        for sent_message in self.run.sent:
            self._last_sent[sent_message.message] = sent_message


def _truncates(before: Log, after: Log) -> bool:
    return before.base == after.base and after.term_at(before.last_index) != before.last_term
