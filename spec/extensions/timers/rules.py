"""Rules on when a server must, and must not, reset its election timer (§5.2).

A wrong reset causes needless elections, or prevents a needed one. Safety needs none of these rules,
and they bind only servers that report their timer. Each is a predicate on one step, which returns
how the step breaks it, or None; `spec.rule_forms` explains the decorator.
"""

from raft_ref import election, replication
from raft_ref.events import ElectionTimeout
from raft_ref.messages import PreVote, RequestVote
from raft_ref.types import Leader
from spec.observation.events import UnknownMessage
from spec.observation.extensions.disk import ReportedState, reported_members
from spec.observation.extensions.timers import TimerStep, reporting_timer
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule

_AFTER = {
    "append": "it has accepted an AppendEntries of its leader",
    "request": "it has answered a request of its leader",
    "vote": "it has granted its vote",
    "election": "it has started an election",
}


def _timer_step(step: ObservedStep) -> TimerStep | None:
    """Return the step of a server that reports its timer and does not lead, and otherwise None."""
    state = reporting_timer(step.after.state)
    if state is None or isinstance(state.role, Leader):
        return None
    return TimerStep(step.before.state, step.event, state, step.outputs)


def _is_bound(step: ObservedStep, timed: TimerStep) -> bool:
    """Return whether the server has a strict timer, or a vote among unchanged members. Other
    servers start no election, and a change of the members may start the timer."""
    if timed.after.has_strict_timer:
        return True
    before, after = step.before, step.after
    reported = reported_members(after.state)
    if (before.members, reported_members(before.state)) != (after.members, reported):
        return False
    return after.members.is_voter(after.id) and (reported is None or reported.is_voter(after.id))


@rule(
    "timer",
    cites="§5.2; Fig. 2, Followers and Candidates",
    observes="election_timer",
    concerns="timer",
    allowed_by="timer",
    implemented_by=replication.handle_append_entries,
)
def timer_reset(step: ObservedStep) -> Mismatch | None:
    """A voter resets its election timer when it accepts an AppendEntries of its leader, grants a
    new vote, or campaigns on a timeout; at the latest when its pending work is done."""
    timed = _timer_step(step)
    if timed is None or timed.resets or timed.after.has_pending_work:
        return None
    evidence = step.before.evidence.timer.including(timed)
    cause = evidence.required_by
    if evidence.may_have_reset or cause is None or not _is_bound(step, timed):
        return None
    where = f"the election timer after {_AFTER[cause]}"
    return Mismatch(where, "a reset", "no reset", key=f"no-reset-after/{cause}")


@rule(
    "timer",
    cites="§5.2; Fig. 2, Followers",
    observes="election_timer",
    concerns="timer",
    allowed_by="timer leaders",
    implemented_by=election.handle_request_vote,
)
def timer_keep(step: ObservedStep) -> Mismatch | None:
    """A voter that keeps its term and role does not reset its election timer for a vote or pre-vote
    that it does not grant, for a leader of an earlier term, or for a client."""
    timed = _timer_step(step)
    if timed is None or not timed.resets:
        return None
    if step.before.evidence.timer.allows_reset or timed.allows_reset or not _is_bound(step, timed):
        return None
    message = timed.received
    arrived = step.event if isinstance(step.event, UnknownMessage) else message
    if arrived and arrived.source in step.before.evidence.leaders:
        return None  # any message shows that the leader is alive
    is_unknown = isinstance(arrived, UnknownMessage)
    what = kind = "message" if is_unknown else type(message or step.event).__name__
    if message and message.term < timed.after.current_term:
        what += " of an earlier term"
    elif isinstance(
        message, RequestVote if timed.after.has_strict_timer else (RequestVote, PreVote)
    ):
        what += " that it does not grant"
    where = f"the election timer after the {what}"
    return Mismatch(where, "no reset", "a reset", key=f"reset-by/{kind}")


@rule(
    "timer",
    cites="§5.2",
    observes="election_timeouts",
    concerns="timer",
    implemented_by=election.start_election,
)
def timer_varies(step: ObservedStep) -> Mismatch | None:
    """Election timeouts are random or differ between servers: no majority shares one fixed
    timeout."""
    state = step.before.state
    if not (isinstance(state, ReportedState) and state.has_equal_timeouts):
        return None
    if not isinstance(step.event, ElectionTimeout) or isinstance(state.role, Leader):
        return None
    observed = "one fixed timeout at a majority of the servers"
    return Mismatch(
        "the sampled election timeouts", "different ones", observed, key="fixed-timeout"
    )
