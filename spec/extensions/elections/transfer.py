"""Rules on leadership transfer (dissertation §3.10), in which a leader brings a follower up to
date, and tells it by TimeoutNow to start an election.

Safety needs none of them. Each is a predicate on one step, which returns how the step breaks it, or
None; see `spec.rule_forms`.
"""

from dataclasses import replace

from raft_ref import node
from raft_ref.extensions import transfer
from raft_ref.messages import PreVote, TimeoutNow
from raft_ref.types import Leader, Members, role_name
from spec.describe import entry_at, servers_text
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule


@rule(
    "transfer",
    cites="dissertation §3.10",
    features="transfer",
    observes="current_term role log outputs transfer transfer_timeout quorum_check",
    concerns="sends_TimeoutNow log NotLeader",
    allowed_by="match_index sent_timeout_now transfer_abandoned",
    exercised_by="transfer",
    implemented_by=transfer.hand_over,
)
def transfer_target(step: ObservedStep) -> Mismatch | None:
    """A leader sends TimeoutNow only to a voter that has acknowledged its whole log. It then
    appends nothing until the transfer times out, or a membership change may have removed that
    voter. After a timeout, it accepts clients' requests again."""
    # A leader may step down in the step in which it hands over.
    leader = replace(step.after, state=step.before.state) if step.steps_down else step.after
    for request in step.sent(TimeoutNow):
        if mismatch := _premature(leader, request, step.before.members):
            return mismatch
    before, after = step.before, step.after
    new = before.state.log.last_index + 1
    is_waiting = before.evidence.sent_timeout_now and after.evidence.sent_timeout_now
    if is_waiting and after.state.log.last_index >= new:
        where = f"entry {new}, after TimeoutNow"
        return Mismatch(
            where, "no entry", entry_at(after.state.log, new), key="entry-after-timeout-now"
        )
    if after.evidence.transfer_abandoned and any(step.redirected):
        return Mismatch(
            "a client's request after the transfer timed out",
            "accepted",
            "refused",
            key="request-after-transfer",
        )
    return None


@rule(
    "transfer",
    cites="dissertation §3.10",
    features="transfer",
    observes="current_term role outputs",
    concerns="receives_TimeoutNow",
    exercised_by="transfer",
    implemented_by=node.handle_timeout_now,
)
def transfer_stands(step: ObservedStep) -> Mismatch | None:
    """A TimeoutNow never starts a pre-vote, and one of an earlier term starts no election."""
    request = step.received(TimeoutNow)
    if request is None:
        return None
    if any(step.sent(PreVote)):
        return Mismatch(
            "the requests sent on a TimeoutNow",
            "RequestVote",
            "PreVote",
            key="requests-on-timeout-now",
        )
    term = step.before.state.current_term
    if request.term >= term or not step.starts_election:
        return None
    return Mismatch(
        "the term of the TimeoutNow obeyed",
        f"at least {term}",
        str(request.term),
        key="timeout-now-term",
    )


def _premature(sender: MonitorState, request: TimeoutNow, earlier: Members) -> Mismatch | None:
    """Why the server may not send this request; None if it may.

    It may have sent it by the ``earlier`` members, before it applied a change in the same step.
    """
    state = sender.state
    target = request.destination
    if not isinstance(state.role, Leader) or state.current_term != request.term:
        observed = f"{role_name(state.role)} in term {state.current_term}"
        return Mismatch(
            "the sender of the TimeoutNow",
            f"leader in term {request.term}",
            observed,
            key="timeout-now-sender",
        )
    if not (sender.members.is_voter(target) or earlier.is_voter(target)):
        voters = f"one of the voters {servers_text(sender.members.voters)}"
        return Mismatch("the target of the transfer", voters, f"S{target}", key="transfer-target")
    acknowledged = sender.evidence.match_index.get(target, 0)
    if acknowledged >= state.log.last_index:
        return None
    whole = f"{state.log.last_index}, the leader's last index"
    return Mismatch(
        f"the index that S{target} has acknowledged",
        whole,
        str(acknowledged),
        key="target-match-index",
    )
