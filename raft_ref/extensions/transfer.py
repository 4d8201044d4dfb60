"""Leadership transfer: a leader hands over to another server (dissertation §3.10).

Without it, a leader that is shut down leaves the cluster unavailable for an election timeout. Four
things are new:

1. On a `TransferRequest`, the leader stops accepting client requests, so that the target can catch
   up by ordinary replication.
2. Once the target has acknowledged the whole log, the leader sends it `TimeoutNow`.
3. The target starts an election at once. It skips the pre-vote, and marks its requests
   ``by_transfer``, since the other servers are still in contact with the leader (see `contact`).
4. If the leader still leads after an election timeout (`TransferTimeout`), it abandons the transfer
   and accepts client requests again.

It is safe because an election may start at any time.
"""

from dataclasses import replace

from raft_ref.config import Config
from raft_ref.events import Send, TransferRequest, Transition
from raft_ref.extensions import leases
from raft_ref.members import members
from raft_ref.messages import RequestVote, TimeoutNow
from raft_ref.types import Leader, NodeId, NodeState

# --- the leader ------------------------------------------------------------------------------


def handle_transfer_request(
    config: Config, state: NodeState, request: TransferRequest
) -> Transition:
    """Begin a transfer. It is ignored by a non-leader, during another transfer, and if the target
    is not another voter."""
    leader = state.role
    if (
        not config.transfer
        or not isinstance(leader, Leader)
        or is_in_progress(state)
        or not is_eligible(config, state, request.target)
    ):
        return Transition(state)
    leader = leases.give_up_lease(config, leader)
    begun = replace(state, role=replace(leader, transferee=request.target))
    return hand_over(config, state, Transition(begun))


def is_eligible(config: Config, state: NodeState, target: NodeId) -> bool:
    """Whether ``target`` is another server that can be elected."""
    return target != config.id and members(config, state).is_voter(target)


def is_in_progress(state: NodeState) -> bool:
    """Whether the server is a leader that is handing over, and so refuses client requests."""
    return isinstance(state.role, Leader) and state.role.transferee is not None


def hand_over(config: Config, before: NodeState, transition: Transition) -> Transition:
    """``transition``, followed by `TimeoutNow` if the target has become ready in it."""
    target = ready_target(transition.state)
    if target is None or target == ready_target(before):
        return transition
    if config.changes_members and not is_eligible(config, transition.state, target):
        return transition
    term = transition.state.current_term
    return transition.then(Send(TimeoutNow(source=config.id, destination=target, term=term)))


def ready_target(state: NodeState) -> NodeId | None:
    """The target of the transfer, if it has acknowledged the leader's whole log."""
    leader = state.role
    if not isinstance(leader, Leader) or leader.transferee is None:
        return None
    is_ready = leader.match_index.get(leader.transferee) == state.log.last_index
    return leader.transferee if is_ready else None


def handle_transfer_timeout(state: NodeState) -> Transition:
    """Abandon the transfer."""
    if not isinstance(state.role, Leader):
        return Transition(state)
    return Transition(replace(state, role=replace(state.role, transferee=None)))


# --- the target ------------------------------------------------------------------------------


def obeys(config: Config, state: NodeState, request: TimeoutNow) -> bool:
    """Whether the server starts an election. A request of an earlier term is stale: it would depose
    a leader that never asked for that."""
    is_current = request.term == state.current_term
    return config.transfer and is_current and not isinstance(state.role, Leader)


def marked(election: Transition) -> Transition:
    """The start of an ``election``, with each RequestVote marked ``by_transfer``."""
    outputs = (
        Send(replace(each.message, by_transfer=True))
        if isinstance(each, Send) and isinstance(each.message, RequestVote)
        else each
        for each in election.outputs
    )
    return replace(election, outputs=tuple(outputs))
