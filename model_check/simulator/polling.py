"""Decides when to stop delivering fetches and when to resend them, if followers pull entries.

Such a Raft, as in Kafka, differs from the paper's in two ways. Its messages need never come to
rest, since a server may fetch again on each answer. And a lost fetch stays lost until its sender's
`RequestTimeout`, however many heartbeats the leader sends.

A *poll* is a fetch, or an answer without entries.
"""

from collections import Counter
from collections.abc import Collection, Iterable
from itertools import takewhile
from typing import Any

from model_check.simulator.run import Run, RunMove, SentMessage
from model_check.simulator.servers import RoutedMessage
from raft_ref import ApplyTurn, Leader, Message, NodeId, NodeState, Receive, RequestTimeout
from raft_ref.disk import WriteCompleted
from spec.observation.extensions.pulling import Fetch, FetchRefused, FetchReply

MOST_RETRIES = 2
"""The maximum number of request timeouts of a lagging server between two other events. The first
may only find the leader."""


def poll_in(sent: SentMessage[Any] | None) -> Message | None:
    """Return the message without its request ID, if it is a poll; otherwise None."""
    if sent is None or not isinstance(sent.arrival, Receive):
        return None
    message = sent.arrival.message
    is_empty = isinstance(message, FetchReply) and not message.entries
    return message if is_empty or isinstance(message, (Fetch, FetchRefused)) else None


def only_repeats[MessageT: RoutedMessage](
    run: Run[MessageT], waiting: Iterable[SentMessage[MessageT]]
) -> bool:
    """Whether the ``waiting`` messages are polls that go round in a circle: each has already
    arrived since the last move that was anything but a repeated poll. For example, an idle
    follower's fetch and its empty answer have each arrived twice, and the same fetch waits
    again."""
    if not run.moves or poll_in(run.moves[-1].sent_message) is None:  # the usual case, made fast
        return False
    polls = (None if move.is_loss else poll_in(move.sent_message) for move in reversed(run.moves))
    seen = set[Message | None]()
    repeated = set[Message | None]()
    for poll in reversed([*takewhile(bool, polls)]):
        if poll in seen:
            repeated.add(poll)
        else:
            seen.add(poll)
            repeated.clear()
    return bool(repeated) and all(poll_in(sent) in repeated for sent in waiting)


def lags(state: NodeState, leader: NodeState) -> bool:
    """Whether a server has yet to learn a leader's term, log or commit index."""
    return (
        state.current_term < leader.current_term
        or state.commit_index < leader.commit_index
        or (state.log.last_index, state.log.last_term)
        != (leader.log.last_index, leader.log.last_term)
    )


def overdue_timeout[MessageT: RoutedMessage](
    run: Run[MessageT], among: Collection[NodeId], cut: Collection[tuple[NodeId, NodeId]] = ()
) -> RunMove[MessageT] | None:
    """Return a request timeout that may resume replication ``among`` quiet servers, over links that
    are not ``cut``. Returns None once all have been tried since the last other event."""
    if RequestTimeout not in run.servers.events:
        return None
    states = {node: run.states[node - 1] for node in sorted(among)}
    leaders = [node for node in states if isinstance(states[node].role, Leader)]
    if not leaders:
        return None
    leader = max(leaders, key=lambda node: states[node].current_term)
    own = states.pop(leader)
    fired = _recent_timeouts(run)
    for node, state in states.items():
        if (node, leader) in cut or (leader, node) in cut:
            continue
        if state.current_term != own.current_term and not fired[leader]:
            # The server may have missed the leader's announcement, which this timeout repeats.
            return RunMove(leader, RequestTimeout())
        may_owe_acknowledgement = own.commit_index < own.log.last_index
        # A server that does not lag gets one timeout if its fetch is needed as an acknowledgement.
        if fired[node] < (MOST_RETRIES if lags(state, own) else int(may_owe_acknowledgement)):
            return RunMove(node, RequestTimeout())
    return None


def _recent_timeouts(run: Run[Any]) -> Counter[NodeId]:
    """Count each server's request timeouts since the last other timeout, request or restart. Writes
    and applies do not restart the count: a timeout may cause them, so the timeouts would never
    end."""
    fired = Counter[NodeId]()
    for node, event, _, _ in reversed(run.moves):
        if isinstance(event, RequestTimeout):
            fired[node] += 1
        elif type(event) in run.servers.events and type(event) not in (WriteCompleted, ApplyTurn):
            break
    return fired
