"""The possible and the impossible next events at a server, and their effects."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import assert_never, get_args

from model_check.explorer.address import EventAt, EventWord, Move, OfMessage, RequestAt
from model_check.explorer.reasons import RefusalReason, reason_against, reason_for
from model_check.explorer.run import EVENTS, ClusterFrame, Sent
from model_check.kernel.contracts import attempt
from model_check.oracle.describe import describe_entries, server_name
from model_check.raft.system import RaftOutcome, RaftSystem
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ClientRequest,
    Message,
    NodeId,
    NodeState,
    Receive,
    RequestVote,
    RequestVoteReply,
    role_name,
)
from raft_ref.disk import ServerEvent
from spec.observation.disk import disk_of

LABELS: dict[EventWord, str] = {
    "timeout": "Election timeout",
    "heartbeat": "Heartbeat timeout",
    "restart": "Crash and restart",
    "write": "Write completed",
}


@dataclass(frozen=True, slots=True)
class Choice:
    """Something that may happen at a server."""

    label: str
    move: Move | None
    """None if it cannot happen now."""
    effects: tuple[str, ...] = ()
    """The things that the server would do."""
    reason: RefusalReason | None = None
    """Why it would do no more than that, or why this cannot happen."""
    message: Sent | None = None
    """The message that would arrive."""
    is_late: bool = False
    """Whether the message is of an earlier term than the server's, or has arrived before."""


def events_at(
    system: RaftSystem, frame: ClusterFrame, server: NodeId, command: str
) -> Iterator[Choice]:
    """The timeouts, client requests and crashes of ``server``. Clients would send ``command``."""
    state = frame.servers[server - 1]
    possible = frozenset(system.node.events(server, state))
    for word in get_args(EventWord):
        if EVENTS[word] in possible:
            yield _choice(system, server, state, EVENTS[word], LABELS[word], EventAt(word, server))
        elif word != "write" or disk_of(state) is not None:
            yield Choice(LABELS[word], None, reason=reason_against(state, EVENTS[word]))
    request, move = ClientRequest(command), RequestAt(server, command)
    yield _choice(system, server, state, request, f"Client request {command}", move)


def arrivals_at(system: RaftSystem, frame: ClusterFrame, server: NodeId) -> Iterator[Choice]:
    """The messages that may arrive at ``server``, the latest first."""
    state = frame.servers[server - 1]
    for sent in sorted(frame.messages, key=lambda each: (-each.last_sent, each.number)):
        if sent.message.destination == server and not sent.is_lost:
            label = f"{type(sent.message).__name__} from {server_name(sent.message.source)}"
            move = OfMessage("deliver", sent.number)
            choice = _choice(system, server, state, Receive(sent.message), label, move)
            is_late = bool(sent.delivered) or sent.message.term < state.current_term
            yield replace(choice, message=sent, is_late=is_late)


def _choice(
    system: RaftSystem, server: NodeId, state: NodeState, event: ServerEvent, label: str, move: Move
) -> Choice:
    """The choice of an event that is possible."""
    outcome = attempt(system.node, server, state, event)[0]
    if outcome.failure is not None:
        return Choice(label, move, (f"fails: {outcome.failure}",))
    majority = system.node.count // 2 + 1
    reason = reason_for(state, event, outcome.state, outcome.messages, majority)
    return Choice(label, move, effects(server, state, outcome), reason)


def effects(server: NodeId, before: NodeState, outcome: RaftOutcome) -> tuple[str, ...]:
    """The effects of a step, in a few words each."""
    found = (*_changes(server, before, outcome.state), *_described(outcome.messages))
    return found or ("no effect",)


def _changes(server: NodeId, before: NodeState, after: NodeState) -> Iterator[str]:
    """The changes of a server's state, in a few words each."""
    role, term = role_name(after.role), after.current_term
    if (role_name(before.role), before.current_term) != (role, term):
        yield f"becomes {role} in term {term}"
    if after.voted_for not in (before.voted_for, server, None):
        yield f"votes for {server_name(after.voted_for)}"
    if before.log != after.log:
        yield f"log {describe_entries(after.log.entries)}"
    if before.commit_index != after.commit_index:
        yield f"commit index {after.commit_index}"


def _described(messages: tuple[Message, ...]) -> Iterator[str]:
    """The messages that a step sends, those of one kind together."""
    receivers: dict[str, list[str]] = {}
    for message in messages:
        receivers.setdefault(_kind(message), []).append(server_name(message.destination))
    for kind, servers in receivers.items():
        yield f"{kind} to {', '.join(servers)}"


def _kind(message: Message) -> str:
    match message:
        case RequestVoteReply(vote_granted=granted):
            return "vote granted" if granted else "vote refused"
        case AppendEntriesReply(success=True, match_index=index):
            return f"acknowledgement of {index}"
        case AppendEntriesReply():
            return "rejection"
        case RequestVote() | AppendEntries():
            return type(message).__name__
        case _:
            assert_never(message)
