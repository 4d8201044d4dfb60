"""Detects steps that cannot be checked because the trace shows too little.

Each public function tests for one cause. It returns the reason for the user, or None if the cause
does not apply.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from msgspec import UNSET, UnsetType

from model_check.recorded.traces.belief import Belief
from model_check.recorded.traces.candidates import MAX_GROWTH, StepContext
from model_check.recorded.traces.estimator import CheckedStep, EstimatedServer
from model_check.recorded.traces.lookahead import log_ends
from model_check.recorded.traces.steps import ElidedEntries, MessageArrival, TraceStep
from model_check.recorded.traces.verdict import InconclusiveStep
from model_check.recorded.traces.whole import Trace
from raft_ref import AppendEntries, InstallSnapshot, NodeId, Receive
from spec.extensions.membership.unique_ids import UNIQUE_IDS, staying
from spec.monitor.checker import RuleChecker
from spec.observation.events import ObservedEvent, UnknownMessage


def unknown_entries(step: TraceStep, event: ObservedEvent, beliefs: Iterable[Belief]) -> str | None:
    """The reason if a request arrives whose effect on the log is not known."""
    match step.cause, event:
        case MessageArrival(ElidedEntries(sent)), UnknownMessage() if step.observed.log is UNSET:
            return (
                f"the trace does not show the entries that S{sent.source} has sent: log the "
                "entries of this message, or the lines of its sender"
            )
        case MessageArrival(InstallSnapshot(source=leader)), UnknownMessage():
            return f"the trace does not show the term of the last entry in S{leader}'s snapshot"
        case _, Receive((AppendEntries() | InstallSnapshot()) as request):
            if any(_replaces_unknown(belief, request) for belief in beliefs):
                return (
                    "a request replaces entries from before the trace, which the trace does not "
                    "show: log all entries in the start"
                )
        case _:
            pass  # no other message has entries
    return None


def _replaces_unknown(belief: Belief, request: AppendEntries | InstallSnapshot) -> bool:
    """Whether a request conflicts with the last entry that the trace does not show."""
    beginning = belief.log.beginning
    if belief.unshown <= belief.base or request.term < belief.current_term:
        return False
    if isinstance(request, InstallSnapshot):
        is_open = belief.commit_index < request.last_included_index <= belief.unshown
        return is_open and request.last_included_term != beginning.last_term
    number = beginning.last_index - request.prev_log_index - 1
    has_entry = 0 <= number < len(request.entries)
    return has_entry and request.entries[number].term != beginning.last_term


def _leader_without_vote(
    step: TraceStep, servers: frozenset[NodeId], beliefs: Iterable[Belief]
) -> str | None:
    """Return the reason for doubt if a request arrives from a leader that has no vote.

    A server may follow a leader outside its own configuration (§6). But then ``servers`` is no
    longer the set of voters.
    """
    request: AppendEntries | InstallSnapshot
    match step.cause:
        case MessageArrival(
            ElidedEntries(request) | (AppendEntries() | InstallSnapshot() as request)
        ):
            if request.source in servers:
                return None
        case _:
            return None
    if all(request.term < belief.current_term for belief in beliefs):
        return None  # an outdated leader is rejected
    return (
        f"S{request.source}, which has no vote, leads term {request.term}; if the members can "
        'change, say so in "features"'
    )


def unclear_members(step: TraceStep, trace: Trace, beliefs: Iterable[Belief]) -> str | None:
    """The reason if it is not known who has a vote at the server."""
    if not trace.changes_members:
        return _leader_without_vote(step, trace.servers, beliefs)
    if all(each.state.log.snapshot_members for each in beliefs):
        return None
    return (
        f"the trace does not show the members in the snapshot of S{step.server}: log them in the "
        "raft.InstallSnapshot, or as snapshot_members"
    )


def ends_before_trace(step: TraceStep, beliefs: Iterable[Belief]) -> str | None:
    """The reason if the log now ends among entries that the trace does not show."""
    seen = step.observed
    ends = [seen.last_log_index]
    if not isinstance(seen.log, UnsetType):
        ends.append(seen.log.start - 1)
    least = min((end for end in ends if not isinstance(end, UnsetType)), default=None)
    if least is None or any(least >= each.unshown for each in beliefs):
        return None
    return (
        "the log now ends among entries from before the trace, which the trace does not show: log "
        "all entries in the start"
    )


def excessive_growth(
    context: StepContext, server: EstimatedServer, checker: RuleChecker
) -> str | None:
    """The reason if a leader may have appended more than `MAX_GROWTH` entries."""
    step = context.step
    longest = max(belief.log.last_index for belief in server.beliefs)
    if max(log_ends(step)) <= longest + MAX_GROWTH:
        return None
    seen = replace(
        step.observed,
        log=UNSET,
        last_log_index=UNSET,
        last_log_term=UNSET,
        commit_index=UNSET,
        base=UNSET,
    )
    without_log = replace(step, observed=seen, sent=(), applied=(), answered=(), restored=())
    steps = server.possible_steps(replace(context, step=without_log), checker)
    leads = any(each.after.role == "leader" and not each.broken for each in steps)
    has_led = any(server.server in belief.evidence.leaders for belief in server.beliefs)
    if not (leads or has_led):
        return None
    return (
        f"a leader may have appended more than {MAX_GROWTH:,} entries that the trace does not "
        "show: log last_log_index in its steps"
    )


def undecided_rule(step: TraceStep, allowed: Sequence[CheckedStep]) -> InconclusiveStep | None:
    """An `InconclusiveStep` if every allowed completion of ``step`` depends on a rule that could
    not be checked; otherwise None."""
    reasons = [each.after.undecided for each in allowed]
    reason = reasons[0]
    if reason is None or None in reasons:
        return None
    return InconclusiveStep(step, reason, is_final=False)


def reused_id(
    removed: set[NodeId], before: Iterable[Belief], after: Sequence[Belief]
) -> str | None:
    """The reason if a leader adds one of the ``removed`` servers, though ids must be unique. The
    servers that it removes are added to these."""
    olds, news = ({staying(each.log.members) for each in some} for some in (before, after))
    if len(olds) > 1 or len(news) > 1 or any(each.role != "leader" for each in after):
        return None
    (old,), (new,) = olds, news
    again = (new - old) & removed
    removed |= old - new
    if not again:
        return None
    return f'S{min(again)} was removed and is added again, though "requires" names {UNIQUE_IDS}'
