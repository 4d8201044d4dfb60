"""Names the consequence that a run really shows, where that is milder than its property suggests.

A property is violated as soon as a consequence is possible. For example, `LinearizableReads` is
violated by a read index that misses only a no-op, although no client got stale data. Such a run is
still a finding, but is named for what it shows. For each such property, a function in `_JUDGES`
goes through the run's steps again; `visibility` has those for properties of one server's state. A
`Stall`, a lack of progress, is named by the goal that the cluster has missed.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple, cast

from model_check.findings.consequence import SAFETY_VIOLATIONS
from model_check.findings.stall import GoalKey, Stall
from model_check.findings.visibility import UNSEEN_REASONS
from model_check.kernel.monitor import Violation
from raft_ref import (
    AppendEntries,
    Apply,
    ClientRequest,
    Entry,
    Index,
    InstallSnapshot,
    Leader,
    NodeId,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
    Term,
    TimeoutNow,
)
from spec.monitor.run import MonitoredStep
from spec.observation.events import UnknownMessage
from spec.observation.extensions.disk import disk_at_crash, disk_of, from_durable_state
from spec.observation.key_value import ReadValue
from spec.properties import LeaderCompleteness
from spec.properties.figure_3 import RaftStep, newly_committed


class LesserConsequence(NamedTuple):
    """A consequence in a user's words, and why the run shows no more than that."""

    words: str
    reason: str = ""


LOW_READ_INDEX = LesserConsequence(
    "gives too low a read index", "the server had applied every command that the read must see"
)
HIGH_READ_INDEX = LesserConsequence(
    "gives too high a read index", "the answer includes no uncommitted command"
)
UNSEEN_LEADER = LesserConsequence(
    "elects a second leader in a term whose first leader nobody saw",
    "the first leader reached no server, and committed nothing",
)
UNWRITTEN_LEADER = LesserConsequence(
    "commits an entry that only an unseen leader lacked",
    "that leader crashed before it wrote its term, reached no server, and committed nothing",
)
NOT_YET_APPLIED = LesserConsequence(
    "commits different entries at one index", "the run ends before both are seen to be applied"
)

_OF_GOALS: Mapping[str, tuple[GoalKey, ...]] = {
    "leaves a server behind": ("not-caught-up", "not-applied"),
    "leaves a read unanswered": ("read-pending", "new-read-pending", "read-dropped"),
    "keeps refusing reads": ("read-refused",),
    "cannot transfer leadership": ("transfer-refused",),
    "keeps deposing healthy leaders": ("leader-deposed",),
    "deposes a healthy leader": ("leader-ignored",),
    "stays in a joint configuration": ("joint-not-left", "leave-joint-refused"),
    "keeps refusing a membership change": (
        *("promotion-refused", "addition-refused", "removal-refused"),
        *("down-removal-refused", "change-refused"),
    ),
    "never ends a call": ("call-open",),
}
"""The stalls in which the cluster may still commit commands, by their consequence."""


def lesser_consequence(
    violation: Violation, steps: Iterable[MonitoredStep | None]
) -> LesserConsequence | None:
    """Return the consequence of a run that ends with ``violation``; None if that is the usual
    consequence of the property. A step is None where a message was lost."""
    if isinstance(violation, Stall):
        fitting = (words for words, goals in _OF_GOALS.items() if violation.key in goals)
        return next(map(LesserConsequence, fitting), None)
    name = violation.property
    if not (name in _JUDGES or name in UNSEEN_REASONS) or not (taken := [*filter(None, steps)]):
        return None
    if name in _JUDGES:
        return _JUDGES[name](taken)
    reason = UNSEEN_REASONS[name](taken)
    return None if reason is None else LesserConsequence(SAFETY_VIOLATIONS[name], reason)


def is_unconvincing(name: str | None, steps: Iterable[MonitoredStep | None]) -> bool:
    """Whether a run that violates the property ``name`` shows nothing that a user would notice."""
    return name in MAY_NOT_CONVINCE and lesser_consequence(Violation(name, ""), steps) is not None


def _of_read(steps: Sequence[MonitoredStep]) -> LesserConsequence | None:
    """Return the lesser consequence of the reads that the last step answers; None if a read misses
    a committed command, or includes an uncommitted command."""
    last = steps[-1]
    asked = _commands(steps)
    committed = steps[0].before.log.snapshot_index
    # These are the indexes of committed commands. An initial snapshot counts as a command.
    written = {committed} - {0}
    # For each read, `due` has the cluster's highest commit index at the time of the request.
    applied = 0
    due = dict[int, Index]()
    for step in steps:
        if step.node == last.node:
            if isinstance(step.event, ReadRequest):
                due[step.event.id] = committed
            applied = 0 if isinstance(step.event, Restart) else applied
            applied = max(
                [applied, *(output.index for output in step.outputs if isinstance(output, Apply))]
            )
        entries = newly_committed(cast(RaftStep, step))
        written.update(index for index, entry in entries if _is_command(entry, asked))
        committed = max(committed, step.after.commit_index, step.after.log.snapshot_index)
    answers = [output for output in last.outputs if isinstance(output, ReadReady)]
    if any(isinstance(output, ReadValue) for output in last.outputs):
        return None  # the value itself was judged
    # While writes are outstanding, the state machine may not have loaded the snapshot yet.
    if (disk := disk_of(last.after)) is None or not disk.writes:
        applied = max(applied, last.after.log.snapshot_index)
    for answer in answers:
        # The client sees the state up to `reflected`. The read is stale if a command above that was
        # committed before the request. `early` has the uncommitted entries that it sees.
        reflected = max(answer.index, applied)
        is_stale = any(reflected < index <= due.get(answer.id, 0) for index in written)
        early = last.after.log.between(committed, answer.index) if answer.index > committed else ()
        if is_stale or any(_is_command(entry, asked) for entry in early):
            return None
    is_early = any(answer.index > committed for answer in answers)
    return HIGH_READ_INDEX if is_early else LOW_READ_INDEX


def _commands(steps: Iterable[MonitoredStep]) -> tuple[str, ...]:
    return (*{step.event.command for step in steps if isinstance(step.event, ClientRequest)},)


def _is_command(entry: Entry, asked: tuple[str, ...]) -> bool:
    """Whether an entry stems from a client. A library's own entries may have a command, too."""
    return entry.payload is not None and entry.payload.startswith(asked)


def _of_election(steps: Sequence[MonitoredStep]) -> LesserConsequence | None:
    """Return `UNSEEN_LEADER`, unless an earlier leader of the last step's term still leads, or has
    left a trace."""
    second = steps[-1].node
    term = steps[-1].after.current_term
    return None if _has_visible_leader(steps, term, besides=second) else UNSEEN_LEADER


def _of_completeness(steps: Sequence[MonitoredStep]) -> LesserConsequence | None:
    """Return `UNWRITTEN_LEADER` if Leader Completeness holds except for leaders that a crash has
    undone without a trace; otherwise None."""
    # `led` has each leadership as a server and a term. `lost` has those whose server crashed before
    # it had written that term.
    led = set[tuple[NodeId, Term]]()
    lost = set[tuple[NodeId, Term]]()
    for step in steps:
        if disk := disk_at_crash(step):
            written = disk.durable.current_term
            lost.update((node, term) for node, term in led if node == step.node and term > written)
        if isinstance(step.after.role, Leader):
            leadership = step.node, step.after.current_term
            led.add(leadership)
            lost.discard(leadership)
    undone = {(node, term) for node, term in lost if not _has_visible_leader(steps, term)}
    if not undone:
        return None
    # Check the property again, as if the undone leaders had never been elected.
    completeness = LeaderCompleteness()
    history = completeness.initial()
    for step in steps:
        if fact := completeness.fact(cast(RaftStep, from_durable_state(step))):
            if (step.node, step.after.current_term) in undone:
                fact = replace(fact, elected=frozenset())
            history = completeness.remember(history, fact)
    return None if completeness.violation(history) else UNWRITTEN_LEADER


def _has_visible_leader(
    steps: Sequence[MonitoredStep], term: Term, besides: NodeId | None = None
) -> bool:
    """Whether a leader of ``term`` still leads, or has reached a server, committed or answered."""
    # For each server that has led the term, but for ``besides``: whether it still does.
    leads: dict[int, bool] = {}
    for step in steps:
        event = step.event
        after = step.after
        if step.node != besides and isinstance(after.role, Leader) and after.current_term == term:
            leads[step.node] = True
            has_answered = any(isinstance(it, ReadReady | ReadValue) for it in step.outputs)
            if has_answered or after.commit_index > step.before.commit_index:
                return True
        elif step.node in leads:
            leads[step.node] = False
        # A message that the rules cannot read may have shown its sender as the leader.
        if isinstance(event, UnknownMessage) and event.source in leads:
            return True
        sent = event.message if isinstance(event, Receive) else None
        if isinstance(sent, AppendEntries | InstallSnapshot | TimeoutNow) and sent.term == term:
            return True
    return any(leads.values())


def _of_divergence(steps: Sequence[MonitoredStep]) -> LesserConsequence | None:
    """Return `NOT_YET_APPLIED`, unless different entries were really applied at one index. The
    property already counts a committed entry as applied."""
    first: dict[Index, Entry] = {}
    applied = (output for step in steps for output in step.outputs if isinstance(output, Apply))
    differs = any(
        first.setdefault(output.index, output.entry) != output.entry for output in applied
    )
    return None if differs else NOT_YET_APPLIED


_JUDGES: Mapping[str, Callable[[Sequence[MonitoredStep]], LesserConsequence | None]] = {
    "LinearizableReads": _of_read,
    "ElectionSafety": _of_election,
    "LeaderCompleteness": _of_completeness,
    "StateMachineSafety": _of_divergence,
}
MAY_NOT_CONVINCE = frozenset({"LinearizableReads", "ElectionSafety", "LeaderCompleteness"})
"""The properties for which searches and shortening prefer a run with the full consequence. State
Machine Safety is not among them, since committed entries are applied sooner or later."""
