"""Detects the steps in a *trace*, a real Raft's log of its steps, that show too little to check.

For example, a request arrives, and no line tells which entries it carries. `monitor` then calls the
step inconclusive, since it can neither pass it nor report it.

Each public function tests for one cause. It returns the reason for the user, or None if the cause
does not apply. ``beliefs`` are the server's possible states before the step. A trace may begin with
a log whose entries, up to `Belief.unshown`, it never shows.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from msgspec import UNSET, UnsetType

from model_check.trace.belief import Belief
from model_check.trace.candidates import MAX_GROWTH, StepContext
from model_check.trace.estimator import CheckedStep, EstimatedServer
from model_check.trace.lookahead import log_ends
from model_check.trace.steps import ElidedEntries, MessageArrival, TraceStep
from model_check.trace.verdict import InconclusiveStep
from model_check.trace.whole import Trace
from raft_ref import AppendEntries, InstallSnapshot, NodeId, Receive
from spec.extensions.membership.unique_ids import UNIQUE_IDS, staying
from spec.monitor.checker import RuleChecker
from spec.observation.events import ObservedEvent, UnknownMessage


def unknown_entries(step: TraceStep, event: ObservedEvent, beliefs: Iterable[Belief]) -> str | None:
    """Return a reason if the trace does not show how an arriving request changes the log."""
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
    """Whether a request conflicts with the last of the entries from before the trace."""
    beginning = belief.log.beginning
    if belief.unshown <= belief.base or request.term < belief.current_term:
        return False
    if isinstance(request, InstallSnapshot):
        may_replace = belief.commit_index < request.last_included_index <= belief.unshown
        return may_replace and request.last_included_term != beginning.last_term
    offset = beginning.last_index - request.prev_log_index - 1
    has_entry = 0 <= offset < len(request.entries)
    return has_entry and request.entries[offset].term != beginning.last_term


def _leader_without_vote(
    step: TraceStep, servers: frozenset[NodeId], beliefs: Iterable[Belief]
) -> str | None:
    """Return a reason if a request arrives from a leader that is not among ``servers``.

    A server may follow a leader outside its own configuration (§6). But then the voters have
    changed, although the trace does not declare membership changes.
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
    """Return a reason if the voters in the server's configuration are not known."""
    if not trace.changes_members:
        return _leader_without_vote(step, trace.servers, beliefs)
    if all(each.state.log.snapshot_members for each in beliefs):
        return None
    return (
        f"the trace does not show the members in the snapshot of S{step.server}: log them in the "
        "raft.InstallSnapshot, or as snapshot_members"
    )


def ends_before_trace(step: TraceStep, beliefs: Iterable[Belief]) -> str | None:
    """Return a reason if the step cuts the log back into the entries from before the trace."""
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
    """Return a reason if a leader may have appended more than `MAX_GROWTH` unlogged entries."""
    step = context.step
    longest = max(belief.log.last_index for belief in server.beliefs)
    if max(log_ends(step)) <= longest + MAX_GROWTH:
        return None
    # Only a leader grows its log unseen. Find out from the other fields whether the server leads.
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
    """Return an `InconclusiveStep` if each of the ``allowed`` ways to take ``step`` depends on a
    rule that could not be checked."""
    reasons = [each.after.undecided for each in allowed]
    reason = reasons[0]
    if reason is None or None in reasons:
        return None
    return InconclusiveStep(step, reason, is_final=False)


def track_removed_ids(
    removed: set[NodeId], before: Iterable[Belief], after: Sequence[Belief]
) -> str | None:
    """Add to ``removed`` the servers that a leader's step removes. Return a reason if the step adds
    a removed server again, although ids must be unique."""
    olds = {staying(each.log.members) for each in before}
    news = {staying(each.log.members) for each in after}
    if len(olds) > 1 or len(news) > 1 or any(each.role != "leader" for each in after):
        return None
    (old,), (new,) = olds, news
    reused = (new - old) & removed
    removed |= old - new
    if not reused:
        return None
    return f'S{min(reused)} was removed and is added again, though "requires" names {UNIQUE_IDS}'
