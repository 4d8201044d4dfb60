"""Pre-vote: a server asks whether it could win before it starts an election (dissertation §9.6).

In Figure 2, a server that does not hear from the leader increments its term at every timeout. That
term deposes the leader as soon as a message carries it there, even if a quorum still follows that
leader. Three things are new:

1. At an election timeout, a server becomes a `PreCandidate`. It keeps its term and its vote, and
   sends `PreVote` for the next term.
2. A server grants a pre-vote if the proposed term is later than its own, the sender's log is
   up-to-date, and it is not in contact with a leader (see `contact`). It records nothing, so it may
   grant any number of pre-votes.
3. A pre-candidate starts the election once a quorum has granted it pre-votes.

It is safe because it only delays elections, which may start at any time. A server answers `PreVote`
even if it sends none itself, so a cluster can turn pre-vote on one server at a time.
"""

from dataclasses import replace

from raft_ref.config import Config
from raft_ref.events import ResetElectionTimer, Send, Transition
from raft_ref.extensions import contact
from raft_ref.members import members
from raft_ref.messages import PreVote, PreVoteReply
from raft_ref.types import Leader, NodeState, PreCandidate


def start_pre_vote(config: Config, state: NodeState) -> Transition:
    """Ask all other servers for pre-votes. Those of earlier attempts no longer count."""
    if isinstance(state.role, Leader):
        return Transition(state)
    requests = (
        PreVote(
            source=config.id,
            destination=peer,
            term=state.current_term + 1,
            last_log_index=state.log.last_index,
            last_log_term=state.log.last_term,
        )
        for peer in members(config, state).peers(config.id)
    )
    asking = replace(state, role=PreCandidate(frozenset({config.id})))
    return Transition(asking, (ResetElectionTimer(), *map(Send, requests)))


def handle_pre_vote(
    config: Config, state: NodeState, request: PreVote, is_up_to_date: bool
) -> Transition:
    """Answer a `PreVote`, whose sender's log ``is_up_to_date`` or not (§5.4.1). Nothing changes.

    A refusal carries the server's own term, so that a sender in an earlier term catches up.
    """
    granted = may_grant(state, request, is_up_to_date)
    reply = PreVoteReply(
        source=config.id,
        destination=request.source,
        term=request.term if granted else state.current_term,
        vote_granted=granted,
    )
    return Transition(state, (Send(reply),))


def may_grant(state: NodeState, request: PreVote, is_up_to_date: bool) -> bool:
    """Whether the server would vote for the sender in the proposed term, and needs a new leader."""
    return request.term > state.current_term and is_up_to_date and not contact.has_leader(state)


def handle_pre_vote_reply(state: NodeState, reply: PreVoteReply) -> Transition:
    """Count a pre-vote that was granted for the pre-candidate's next term."""
    if (
        not isinstance(state.role, PreCandidate)
        or reply.term != state.current_term + 1
        or not reply.vote_granted
    ):
        return Transition(state)
    return Transition(replace(state, role=PreCandidate(state.role.votes_granted | {reply.source})))


def has_quorum(config: Config, state: NodeState) -> bool:
    """Whether the server is a pre-candidate that may start its election."""
    role = state.role
    return isinstance(role, PreCandidate) and members(config, state).is_quorum(role.votes_granted)
