"""Lets a user step through a *trace*, a real Raft cluster's log of its steps, in the explorer.

`traced_run` turns the trace into *positions*, the cluster's state after each step, which the
explorer's pages show in a browser.

Each field of a server is as the trace last showed it. The verdict is that of ``raft-ref trace``,
which knows what a trace may leave out; nothing is judged from the states that are shown.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from model_check.encoding.messages import AdapterMessage
from model_check.explorer.run import RunAlarm, RunPosition, SubjectAction, SubjectMoment
from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.counterexample import Moment
from model_check.kernel.node import Outcome
from model_check.output.answer import Answer
from model_check.pages.states import MOST_CELLS
from model_check.stepped.protocol.observed import AdapterSend
from model_check.trace.answer import trace_answer
from model_check.trace.belief import given_or
from model_check.trace.describe import describe_step
from model_check.trace.order import in_order
from model_check.trace.steps import (
    ElidedEntries,
    LogBase,
    LogChange,
    MessageArrival,
    ObservedFields,
    ObservedMessage,
    OpaqueMessage,
    Start,
    TraceStep,
    UnmodelledEvent,
)
from model_check.trace.verdict import TraceVerdict
from raft_ref import (
    HeartbeatTimeout,
    Log,
    Message,
    NodeState,
    PersistentState,
    Restart,
    Send,
    role_name,
)
from spec.observation.observed_step import BARE_ROLES


class ShownProof(NamedTuple):
    """A finding on a wire."""

    rule: str
    summary: str
    messages: Sequence[tuple[int | None, str, str]]
    """Each with its position if it has one, what it shows, and its text."""


@dataclass(frozen=True, eq=False)
class TracedRun:
    """All positions of a trace or a wire, and the verdict on it."""

    name: str
    positions: tuple[RunPosition, ...]
    hidden: frozenset[str]
    """The fields that no line shows."""
    headings: dict[int, str]
    """Captions by action, without the server, for causes that are no events of the core. Their
    actions are dummies."""
    answer: Answer
    """That of ``raft-ref trace`` or ``raft-ref wire``."""
    first_shown: int
    """The position of the violation; 0 if there is none."""
    source: str = "trace has"
    """Words for the page that say where the fields come from: "trace has" or "messages have"."""
    proofs: Sequence[ShownProof] = ()
    names: Sequence[str] = ()
    """The names of the servers in the answer, unless they are S1, S2, and so on."""


def traced_run(verdict: TraceVerdict) -> TracedRun:
    """Put the steps of a checked trace into an order in which they may have happened."""
    trace = verdict.trace
    # A potential violation is one that a line missing from the trace might explain.
    found = (*verdict.potential_violations, *filter(None, [verdict.violation]))
    by_place = {each.step.place: each for each in found}
    states = [NodeState()] * max(trace.listed)
    positions = [RunPosition(servers=tuple(states))]
    headings = {}
    first_shown = 0
    for number, step in enumerate(in_order(trace), start=1):
        before = states[step.server - 1]
        states[step.server - 1] = _state_after(before, step)
        if isinstance(step.cause, Start | UnmodelledEvent):
            headings[number] = describe_step(step).partition(" ")[2]
        alarms = []
        if (wrong := by_place.get(step.place)) is not None:
            is_certain = wrong is verdict.violation
            alarms.append(RunAlarm(number, wrong.name, wrong.explanation, is_certain))
            first_shown = number if is_certain else first_shown
        position = RunPosition(
            servers=tuple(states),
            number=number,
            moment=_moment(step, before, states[step.server - 1], len(states)),
            text=f"{describe_step(step)} ({step.place})",
            alarms=tuple(alarms),
        )
        positions.append(position)
    names = ", ".join(f"S{number} is {name}" for number, name in sorted(trace.names.items()))
    hidden = frozenset(name for name, times in trace.steps.times_shown.items() if not times)
    answer = trace_answer(verdict, ())
    return TracedRun(f"a trace ({names})", tuple(positions), hidden, headings, answer, first_shown)


def _state_after(before: NodeState, step: TraceStep) -> NodeState:
    seen = step.observed
    if isinstance(step.cause, Start | Restart):
        before = replace(before, last_applied=0)
    term = given_or(seen.current_term, before.current_term)
    vote = given_or(seen.voted_for, before.voted_for)
    return NodeState(
        PersistentState(term, vote, _log_after(before.log, seen)),
        BARE_ROLES[given_or(seen.role, role_name(before.role))],
        given_or(seen.commit_index, before.commit_index),
        max((each.index for each in step.applied), default=before.last_applied),
    )


def _log_after(log: Log, seen: ObservedFields) -> Log:
    """Return the log's last entries after a step. Whole logs would take quadratic memory."""
    if isinstance(seen.base, LogBase) and seen.base.index > log.snapshot_index:
        index, term = seen.base.index, seen.base.term
        log = log.compacted(index) if log.term_at(index) == term else Log((), index, term)
    if isinstance(seen.base, LogBase) and seen.base.members and log.base[0] == seen.base.index:
        log = replace(log, snapshot_members=seen.base.members)
    if not isinstance(seen.log, LogChange):
        return log
    kept = seen.log.start - 1
    # The entries before the change are not known, so they are shown as a snapshot of term 0.
    if not log.snapshot_index <= kept <= log.last_index:
        log = Log((), kept, 0)
    entries = log.entries[: kept - log.snapshot_index] + seen.log.entries
    log = replace(log, entries=entries)
    return log.compacted(max(log.last_index - MOST_CELLS, log.snapshot_index))


def _moment(step: TraceStep, before: NodeState, state: NodeState, servers: int) -> SubjectMoment:
    action: SubjectAction = Occur(step.server, step.cause)
    if isinstance(step.cause, MessageArrival):
        action = Deliver(_message(step.cause.message))
    elif isinstance(step.cause, Start | UnmodelledEvent):
        action = Occur(step.server, HeartbeatTimeout())  # see `TracedRun.headings`
    sent = [_message(each.message) for each in step.sent]
    outputs = (
        AdapterSend(each) if isinstance(each, AdapterMessage) else Send(each) for each in sent
    )
    carried = tuple(each for each in sent if each.destination <= servers)
    return Moment(action, step.server, before, Outcome(state, tuple(outputs), carried))


def _message(message: ObservedMessage) -> Message | AdapterMessage:
    if isinstance(message, OpaqueMessage):
        return AdapterMessage(message.source, message.destination, message.kind, "{}", "")
    if isinstance(message, ElidedEntries):
        request = message.request
        kind = f"AppendEntries of {message.count} entries "
        names = ("term", "prev_log_index", "prev_log_term", "leader_commit")
        fields = json.dumps({name: getattr(request, name) for name in names})
        return AdapterMessage(request.source, request.destination, kind, fields, "")
    return message
