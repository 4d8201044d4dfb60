"""Executes the Raft run that a reader steps through in the explorer, and checks each step.

The run comes from the page's URL, as a list of *moves*, such as ``timeout-1`` or ``deliver-3``.

A *position* is the cluster after some moves. `take` gives all positions of a run by calling `after`
for each move. That turns the move into an action of the model, lets the system take it and check
the properties, and lets a monitor check the rules. Each violation becomes a `RunAlarm` on the new
position, and the run goes on.

A position never changes, and `after` is cached. So a page costs one new step, however long its run
is, and branches share their beginning.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Any, NamedTuple

from model_check.explorer.moves import FATES, AddressError, Move, Moves, move_of
from model_check.explorer.subjects import AnySystem, ExploredSubject
from model_check.findings.crashes import without_traceback
from model_check.findings.promises import broken_promises
from model_check.kernel.actions import Action, Deliver, Lose, Occur
from model_check.kernel.contracts import attempt
from model_check.kernel.counterexample import Moment
from model_check.kernel.monitor import TOTALITY, Memory, Violation
from model_check.kernel.node import Node, Outcome
from model_check.kernel.system import State, StepTarget
from model_check.raft.monitored import step_of
from model_check.raft.tracing import traceback_of
from model_check.stepped.confirming.step import in_core_terms
from model_check.stepped.describe import AnyMessage, describe_action
from model_check.stepped.describe_violation import violation_effect
from raft_ref import NodeId, NodeState
from spec.monitor.run import MonitoredStep, RunMonitor
from spec.rules import RULES_BY_ID

type SubjectAction = Action[Any, Any]
type SubjectMoment = Moment[Any, Any, Any, Any]
type SubjectOutcome = Outcome[Any, Any, Any]
type SubjectState = State[Any, Any, Memory]


class SentRecord(NamedTuple):
    """A message that has been sent."""

    number: int
    """From 1, in the order in which messages are first sent."""
    message: AnyMessage
    last_sent: int
    """The number of the action that last sent it."""
    is_delivered: bool = False
    """Whether it has arrived since then."""


class RunAlarm(NamedTuple):
    """An action breaks a rule, or violates a property."""

    action: int
    name: str
    explanation: str
    is_certain: bool = True
    """False if a line that a trace lacks may explain it."""
    traceback: str = ""
    """That of an exception in the step, if the server runs Python."""

    @property
    def verb(self) -> str:
        """The words before its name."""
        verb = "break" if self.name in RULES_BY_ID else "violate"
        return f"{verb}s" if self.is_certain else f"may {verb}"

    @property
    def effect(self) -> str:
        """The effect of the action, such as "breaks VOTE-ONCE" or "crashes a server"."""
        if self.name in RULES_BY_ID or not self.is_certain:
            return f"{self.verb} {self.name}"
        return violation_effect(self.name, self.explanation)


@dataclass(frozen=True, eq=False, kw_only=True)
class RunPosition:
    """The cluster after some actions."""

    servers: tuple[NodeState, ...]
    number: int = 0
    moment: SubjectMoment | None = None
    """The last action."""
    text: str = "Nothing has happened yet."
    alarms: tuple[RunAlarm, ...] = ()
    """The rules and properties that the last action violates."""


@dataclass(frozen=True, eq=False, kw_only=True)
class LivePosition(RunPosition):
    """A position from which the reader may go on in any way."""

    subject: ExploredSubject
    system: AnySystem
    """It checks the properties that are not `violated` yet."""
    state: SubjectState
    monitor: RunMonitor
    actions: tuple[SubjectAction, ...] = ()
    messages: tuple[SentRecord, ...] = ()
    """Every message sent so far. A move such as ``deliver-3`` names one by its number."""
    reached: frozenset[str] = frozenset()
    """The milestones reached so far. They tell which rules the run has exercised."""
    violated: frozenset[str] = frozenset()


@lru_cache(maxsize=64)
def beginning(subject: ExploredSubject) -> LivePosition:
    """The position before the first action."""
    system = subject.system(subject.setup.bounds, subject.properties)
    state = system.initial()
    monitor = RunMonitor(state.nodes, subject.checker)
    return LivePosition(
        servers=state.nodes, subject=subject, system=system, state=state, monitor=monitor
    )


def take(subject: ExploredSubject, moves: Iterable[Move]) -> list[LivePosition]:
    """The position before the first of ``moves``, and after each.

    Raises:
        AddressError: if one of them is not possible.
    """
    positions = [beginning(subject)]
    for move in moves:
        positions.append(require_after(positions[-1], move))
    return positions


def moves_for(position: LivePosition, actions: Iterable[SubjectAction]) -> Moves:
    """The moves that take ``actions`` from ``position`` on.

    Raises:
        AddressError: if one of them is not possible.
    """
    moves = []
    for action in actions:
        moves.append(move_for(position, action))
        following = after(position, moves[-1])
        if following is None:
            number = position.number + 1
            text = describe_action(action)
            raise AddressError(f"step {number} of the run is not possible: {text}")
        position = following
    return tuple(moves)


def move_for(position: LivePosition, action: SubjectAction) -> Move:
    """The move that names ``action``. A message that was never sent has the number 0."""
    if isinstance(action, Occur):
        return move_of(action.node, action.event, action.choice)
    number = next(
        (record.number for record in position.messages if record.message == action.message), 0
    )
    if isinstance(action, Lose):
        return Move("lose", number)
    return Move("deliver", number, choice=action.choice)


def require_after(position: LivePosition, move: Move) -> LivePosition:
    """The position after ``move``.

    Raises:
        AddressError: if it is not possible.
    """
    following = after(position, move)
    if following is None:
        raise AddressError(f"move {position.number + 1} of the run, {move}, is not possible")
    return following


@lru_cache(maxsize=4096)
def after(position: LivePosition, move: Move) -> LivePosition | None:
    """The position after ``move``; None if it is not possible."""
    action = _action(position, move)
    number = position.number + 1
    taken = None if action is None else _target(position.system, position.state, action)
    if action is None or taken is None:
        return None
    state, violation, reached = taken
    moment, step = _step(position, action)
    monitor = position.monitor.copy()
    broken = () if step is None else monitor.observe(step)
    alarms = [RunAlarm(number, rule.id, f"S{moment.node}: {how}") for rule, how in broken]
    if step is not None:
        promises = (output.at(step.node) for output in broken_promises(step.outputs))
        alarms += (
            RunAlarm(number, violation.property, violation.explanation) for violation in promises
        )
    following = replace(
        position,
        servers=state.nodes,
        number=number,
        moment=moment,
        text=describe_action(action),
        alarms=tuple(alarms),
        state=state,
        monitor=monitor,
        actions=(*position.actions, action),
        messages=tuple(_messages_after(position, move, moment)),
        reached=position.reached | set(reached),
    )
    return _with_violations(following, violation)


@lru_cache(maxsize=4096)
def outcomes_of(
    node: Node[Any, Any, Any, Any], server: NodeId, state: NodeState, event: object
) -> tuple[SubjectOutcome, ...]:
    """The steps that a server may take. Most are asked for again on the next page."""
    return attempt(node, server, state, event)


def _action(position: LivePosition, move: Move) -> SubjectAction | None:
    """The action that a move names; None if there is no such server or message."""
    if not 1 <= move.number <= len(position.messages if move.word in FATES else position.servers):
        return None
    if move.word not in FATES:
        return Occur(move.number, move.event, move.choice)
    if move.word == "duplicate" and not position.system.network.keeps_delivered:
        return None
    message = position.messages[move.number - 1].message
    return Lose(message) if move.word == "lose" else Deliver(message, move.choice)


def _target(
    system: AnySystem, state: SubjectState, action: SubjectAction
) -> StepTarget[Any, Any, Memory] | None:
    """Take ``action`` as `System.take` does, but also allow losses on an unordered network. The
    model omits those, since it need not deliver a message; a reader may still drop one."""
    network = system.network
    if not isinstance(action, Lose) or network.keeps_order:
        return system.take(state, action)
    left = tuple(network.without(own, {action.message}) for own in state.in_flight)
    return None if left == state.in_flight else (state._replace(in_flight=left), None, ())


def _step(
    position: LivePosition, action: SubjectAction
) -> tuple[SubjectMoment, MonitoredStep | None]:
    """The moment of ``action``, and the step as the rules see it, if a server has taken one."""
    local = position.system.step_of(position.state, action)
    if local is None or isinstance(action, Lose):
        return Moment(action, None, None, None), None
    server, before, event = local
    outcome = outcomes_of(position.system.node, server, before, event)[action.choice]
    moment = Moment(action, server, before, outcome)
    if outcome.failure is not None:
        return moment, None
    step = step_of(moment, event)
    return moment, step if position.subject.adapter_setup is None else in_core_terms(step)


def _messages_after(
    before: LivePosition, move: Move, moment: SubjectMoment
) -> Iterator[SentRecord]:
    """Yield the records of all messages after ``move``. One that is sent again keeps its number."""
    new = dict.fromkeys(() if moment.outcome is None else moment.outcome.messages, True)
    for record in before.messages:
        is_sent_again = new.pop(record.message, False)
        if is_sent_again:
            yield SentRecord(record.number, record.message, before.number + 1)
        elif (move.word, move.number) == ("deliver", record.number):
            yield record._replace(is_delivered=True)
        else:
            yield record
    for number, message in enumerate(new, start=len(before.messages) + 1):
        yield SentRecord(number, message, before.number + 1)


def _with_violations(position: LivePosition, violation: Violation | None) -> LivePosition:
    """``position`` with all properties that its last action violates.

    A system reports only the first. So the run is taken again without that one, until none is left.
    """
    while violation is not None:
        alarm = RunAlarm(position.number, violation.property, violation.explanation)
        if violation.property == TOTALITY:  # the step has failed, and has had no effect
            return replace(position, alarms=(*position.alarms, _with_traceback(alarm, position)))
        position = replace(position, alarms=(*position.alarms, alarm))
        subject = position.subject
        violated = position.violated | {violation.property}
        left = [prop for prop in subject.properties if prop.name not in violated]
        system = subject.system(subject.setup.bounds, left)
        state, violation = retaken(position, system)
        position = replace(position, system=system, state=state, violated=violated)
    return position


def _with_traceback(alarm: RunAlarm, position: LivePosition) -> RunAlarm:
    """Return the ``alarm`` of a step that has failed with its traceback, if it has one."""
    subject = position.subject
    if not subject.is_ours:  # an adapter adds it to the failure
        failure = without_traceback(alarm.explanation)
        traceback = alarm.explanation.removeprefix(failure).strip()
        return alarm._replace(explanation=failure, traceback=traceback)
    # An outcome keeps only the text of an exception, so the step is taken again.
    node = position.system.node
    action = position.actions[-1]
    server, event = (
        (action.node, action.event) if isinstance(action, Occur) else node.arrival(action.message)
    )
    try:
        node.outcomes(server, position.servers[server - 1], event)
    except Exception as error:  # whatever the core raises
        return alarm._replace(traceback=traceback_of(error))
    return alarm


def retaken(position: LivePosition, system: AnySystem) -> tuple[SubjectState, Violation | None]:
    """Replay the run to ``position`` on ``system``; return the last state and violation."""
    state = system.initial()
    violation = None
    for action in position.actions:
        taken = _target(system, state, action)
        assert taken is not None
        state, violation, _ = taken
    return state, violation
