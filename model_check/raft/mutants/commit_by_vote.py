"""A safe variant of the core in which vote messages also spread the commit index, as in raft-rs.

It is a control: the checks must not report it. ``spec/profiles/raft-rs.toml`` has the deviation
from the rules that it needs.
"""

from dataclasses import replace

from model_check.raft.bounds import Bounds
from model_check.raft.mutants.mutant import control, with_messages
from raft_ref import (
    CommitClaim,
    Config,
    Event,
    Follower,
    Leader,
    NodeState,
    Receive,
    RequestVote,
    RequestVoteReply,
    Transition,
    commit,
    node,
)

_STEP = node.step


def believes(state: NodeState, claim: CommitClaim) -> bool:
    """Whether the server has the entry that another one calls committed."""
    return state.log.term_at(claim.index) == claim.term


def _with_claims(transition: Transition) -> Transition:
    """``transition`` with the last committed entry in its vote messages."""
    index = transition.state.commit_index
    if not (term := transition.state.log.term_at(index)):
        return transition
    claim = CommitClaim(index, term)
    asking = with_messages(transition, RequestVote, lambda each: replace(each, committed=claim))
    return with_messages(asking, RequestVoteReply, lambda each: replace(each, committed=claim))


@control(
    node.step,
    rule="AppendEntries RPC, receiver implementation, rule 5 (§5.3)",
    seen_in="tikv/raft-rs, on purpose: maybe_commit_by_vote",
    bounds=Bounds(max_term=3, values=1, max_election_timeouts=3, heartbeats=False),
)
def commits_by_vote(config: Config, state: NodeState, event: Event) -> Transition:
    """Vote messages name the sender's last committed entry, and a non-leader that has this entry
    commits it.

    Logs with an entry of the same index and term are the same up to it (Log Matching). So the
    receiver commits only entries that the sender has committed. If these change the members on
    apply, a candidate gives up: it has asked the old ones for their votes.
    """
    transition = _with_claims(_STEP(config, state, event))
    after = transition.state
    match event:
        case Receive(RequestVote() | RequestVoteReply() as vote) if vote.committed is not None:
            claim = vote.committed
            is_news = vote.term == after.current_term and claim.index > after.commit_index
            if is_news and not isinstance(after.role, Leader) and believes(after, claim):
                is_new_change = after.log.configuration_index(claim.index) > after.last_applied
                if (
                    config.members_on_apply
                    and is_new_change
                    and not isinstance(after.role, Follower)
                ):
                    after = replace(after, role=Follower())
                return commit.advance_commit(after, claim.index).then(*transition.outputs)
    return transition
