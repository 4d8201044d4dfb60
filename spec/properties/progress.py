"""Properties that demand a reaction: what Figure 2 requires a Raft server to *do* in a step.

The rules of `spec.rules` only forbid, since silence is always safe. A server that omits one of the
reactions here loses an election or a round trip, and recovers. So a search for runs that never make
progress misses the omission, but a single step shows it. Each class's ``violation`` gets one step,
and returns what is wrong with it, or None.

They read timers and ``nextIndex``, which only raft-ref's own Raft and changed copies of it show. So
they are not among `PROPERTIES`, and no other implementation is checked against them.
"""

from raft_ref.events import Event, Output, Receive, ResetElectionTimer, Send
from raft_ref.messages import AppendEntries, AppendEntriesReply, RequestVote, RequestVoteReply
from raft_ref.types import Follower, Leader, NodeState
from spec.properties.figure_3 import RaftStep
from spec.property_forms import Property, StepProperty


class ReplyTermAdopted(StepProperty[NodeState, Event, Output]):
    """A server adopts the higher term of a reply (Figure 2, All servers)."""

    def violation(self, step: RaftStep) -> str | None:
        own = step.after.current_term
        match step.event:
            case Receive(RequestVoteReply(term=term) | AppendEntriesReply(term=term)) if term > own:
                return f"S{step.node} stays in term {own} after a reply of term {term}"
            case _:
                return None


class VoteRepeated(StepProperty[NodeState, Event, Output]):
    """A server that knows no leader grants its vote again to the candidate that it has voted for
    (Figure 2, RequestVote receiver rule 2)."""

    def violation(self, step: RaftStep) -> str | None:
        before = step.before
        request = step.event.message if isinstance(step.event, Receive) else None
        if not isinstance(request, RequestVote) or before.role != Follower():
            return None
        is_repeated = (request.term, request.source) == (before.current_term, before.voted_for)
        has_had_leader = before.log.last_term == request.term  # and has restarted since
        sent = (each.message for each in step.outputs if isinstance(each, Send))
        grants = any(isinstance(each, RequestVoteReply) and each.vote_granted for each in sent)
        if grants or has_had_leader or not is_repeated:
            return None
        return f"S{step.node} has voted for S{request.source}, but refuses its repeated request"


class NextIndexAboveMatch(StepProperty[NodeState, Event, Output]):
    """A leader never goes back to entries that a follower has acknowledged (§5.3)."""

    def violation(self, step: RaftStep) -> str | None:
        leader = step.after.role
        if not isinstance(leader, Leader):
            return None
        for peer, match_index in leader.match_index.items():
            if leader.next_index[peer] <= match_index:
                indexes = f"nextIndex {leader.next_index[peer]} and matchIndex {match_index}"
                return f"S{step.node} has {indexes} for S{peer}"
        return None


class LeaderResetsTimer(StepProperty[NodeState, Event, Output]):
    """An AppendEntries of the current leader resets the election timer, even if it is rejected
    (Figure 2, Followers)."""

    def violation(self, step: RaftStep) -> str | None:
        if ResetElectionTimer() in step.outputs:
            return None
        match step.event:
            case Receive(AppendEntries(term=term)) if term == step.after.current_term:
                return f"S{step.node} hears from its leader, but lets its election timer run on"
            case _:
                return None


class ReplicatedEntryCommitted(StepProperty[NodeState, Event, Output]):
    """After a change of the members, a leader has committed every entry of its term that a quorum
    of the new voters holds (Figure 2, Leaders)."""

    def violation(self, step: RaftStep) -> str | None:
        state = step.after
        log = step.after.log
        members = log.members_at(log.last_index)
        is_pending = log.configuration_index(log.last_index) > state.last_applied
        if not isinstance(state.role, Leader) or members is None or is_pending:
            return None
        held = members.reached_by_quorum({**state.role.match_index, step.node: log.last_index})
        if held > state.commit_index and log.term_at(held) == state.current_term:
            return f"S{step.node} knows that a quorum holds entry {held}, but has not committed it"
        return None


PROGRESS: tuple[Property, ...] = (
    ReplyTermAdopted(),
    VoteRepeated(),
    NextIndexAboveMatch(),
    LeaderResetsTimer(),
    ReplicatedEntryCommitted(),
)
