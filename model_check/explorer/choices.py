"""Lists what can happen next at a Raft server, as buttons for a reader who steps through a run.

Each `Choice` on the explorer's page is an event with its effects, or with the reason why it cannot
happen.

`events_at` gives the timers, client requests and other local events. `messages_for` gives the
messages to the server, and `arrival_of` the choice for one of them. Each event is tried on the
server's state without advancing the run. Comparing the states before and after gives the effects in
words, such as "votes for S2", and `reasons` explains a refusal.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

from model_check.encoding.messages import understood
from model_check.explorer.membership import offered_changes, reason_of_members
from model_check.explorer.moves import EVENTS, NUMBERED, Move, move_of
from model_check.explorer.reasons import (
    RefusalReason,
    Tally,
    reason_against,
    reason_for,
    reason_of_snapshot_or_read,
)
from model_check.explorer.run import LivePosition, SentRecord, SubjectOutcome, outcomes_of
from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.pages.captions import brief, kind_of
from model_check.raft.custom_events import as_custom
from model_check.stepped.describe import (
    AnyMessage,
    describe_log,
    describe_members,
    describe_output,
    server_name,
)
from model_check.stepped.protocol.observed import Arrival
from model_check.stepped.state_changes import added_settings
from raft_ref import (
    AppendEntries,
    Apply,
    ChangeRefused,
    ClientRequest,
    Command,
    Follower,
    Leader,
    Members,
    NodeId,
    NodeState,
    NotLeader,
    ReadLost,
    ReadReady,
    Receive,
    RequestVote,
    Restore,
    Role,
    role_name,
)
from raft_ref.events import ExtensionEvent
from raft_ref.members import members
from spec.observation.extensions.disk import disk_of

LABELS = {
    "timeout": "Election timeout",
    "heartbeat": "Heartbeat timeout",
    "restart": "Crash and restart",
    "write": "Write completed",
    "contact-lost": "Contact with the leader ends",
    "quorum-check": "Quorum check",
    "transfer-timeout": "Transfer timeout",
    "transfer": "Transfer to S{}",
    "compact": "Snapshot up to entry {}",
    "read": "Client read {}",
    "lease-expired": "Lease of round {} expires",
    "apply": "Apply the next item",
    "request-timeout": "Request timeout",
}
_TOO_EARLY = "By the assumption about clocks, the lease of a round that it received expires first."
_BEYOND_BOUND = "This would take the server beyond the cluster's bounds on terms and logs."
_NO_STEP = {
    "recording": "This was not recorded.",
    "rules": "The rules allow no step here, within the scope.",
}
"""By the kind of subject: why a server has no step for an event."""


@dataclass(frozen=True, slots=True)
class Choice:
    """Something that may happen at a server, or cannot."""

    label: str
    steps: tuple[tuple[Move, str], ...] = ()
    """Each step that the server may take, with its effects; none if this cannot happen."""
    reason: RefusalReason | None = None
    """Why the server refuses the event or does less than expected, or why it cannot happen."""
    fates: tuple[Move, ...] = ()
    """For a message: the moves that duplicate or lose it, where the network allows them."""


def events_at(position: LivePosition, server: NodeId) -> Iterator[Choice]:
    """The events at ``server`` other than the arrival of a message."""
    state = position.servers[server - 1]
    possible = list(position.system.node.events(server, state))
    offered = [(LABELS[word], Move(word, server), event) for word, event in EVENTS.items()]
    standard = [event for event in possible if not as_custom(event)]
    for command in _commands(position, standard):
        move = Move("request", server, command)
        offered.append((f"Client request {command}", move, ClientRequest(command)))
    for each in possible:
        move = move_of(server, each)
        if move.word in NUMBERED:
            offered.append((LABELS[move.word].format(move.command), move, each))
        elif as_custom(each):
            offered.append((str(each), move, each))
    for label, move, event in offered:
        if event in possible:
            yield _choice(position, server, event, label, move)
        elif isinstance(event, ExtensionEvent):  # listed only while its timer runs
            continue
        # An impossible event is listed with its reason; but not in a recording, which lacks most
        # events, and no write at a server that has no asynchronous disk.
        elif position.subject.kind != "recording" and (move.word != "write" or disk_of(state)):
            yield Choice(label, reason=reason_against(state, event))
    yield from _changes_of_members(position, server, standard)


def _changes_of_members(
    position: LivePosition, server: NodeId, possible: list[Any]
) -> Iterator[Choice]:
    """Yield a choice with the changes that a leader accepts, and one per reason for a refusal."""
    log = position.servers[server - 1].log
    old = log.members_at(log.last_index) or _everyone(position)
    # The changes by the reason for their refusal. None has those that the leader accepts.
    steps: dict[RefusalReason | None, list[tuple[Move, str, str]]] = {None: []}
    for request in offered_changes(old, possible):
        label = describe_members(request.members)
        choice = _choice(position, server, request, label, move_of(server, request))
        for move, effects in choice.steps:
            steps.setdefault(choice.reason, []).append((move, label, effects))
    for reason, offers in steps.items():
        if len(offers) == 1:
            move, label, effects = offers[0]
            yield Choice(f"Change the members to {label}", ((move, effects),), reason)
        elif offers:
            labelled = tuple((move, f"to {label}: {effects}") for move, label, effects in offers)
            yield Choice("Refused changes" if reason else "Change the members", labelled, reason)


def _everyone(position: LivePosition) -> Members:
    return Members.all_voting(range(1, len(position.servers) + 1))


def _commands(position: LivePosition, possible: list[Any]) -> list[Command]:
    """Return the commands to offer: a new one, or all that a recording or a scope allows."""
    commands = [each.command for each in possible if isinstance(each, ClientRequest)]
    if position.subject.kind in _NO_STEP:
        return commands
    used = {action.event for action in position.actions if isinstance(action, Occur)}
    return [next((each for each in commands if ClientRequest(each) not in used), "v1")]


def messages_for(
    position: LivePosition, server: NodeId
) -> tuple[list[SentRecord], list[SentRecord]]:
    """The messages in flight to ``server``, and those that have arrived and may arrive again.

    The latest come first; on links that keep the order, the oldest.
    """
    network = position.system.network
    carried = {
        message
        for own in position.state.in_flight
        for message in network.messages(own)
        if message.destination == server
    }
    sent = [each for each in position.messages if each.message in carried]
    sent.sort(key=lambda each: each.last_sent, reverse=not network.keeps_order)
    arrived = [each for each in sent if each.is_delivered and network.keeps_delivered]
    return [each for each in sent if not (each.is_delivered and network.keeps_delivered)], arrived


def arrival_of(position: LivePosition, sent: SentRecord) -> Choice:
    """The delivery of a message, and its other fates."""
    message = sent.message
    node = position.system.node
    network = position.system.network
    own = position.state.in_flight[node.sender(message) - 1]
    label = f"From {server_name(message.source)}: {brief(message)}"
    if not network.keeps_order or Deliver(message) in dict(network.deliveries(own)):
        choice = _choice(position, *node.arrival(message), label, Move("deliver", sent.number))
    else:
        choice = Choice(label, reason=RefusalReason("An earlier message is ahead of it."))
    possible = {
        "duplicate": network.keeps_delivered and len(choice.steps) == 1 and not sent.is_delivered,
        "lose": not network.keeps_order or Lose(message) in dict(network.losses(own)),
    }
    return replace(
        choice, fates=tuple(Move(word, sent.number) for word in possible if possible[word])
    )


def _choice(position: LivePosition, server: NodeId, event: Any, label: str, move: Move) -> Choice:
    """Try ``event``, and describe each step that the server may take, or say why there is none."""
    state = position.servers[server - 1]
    outcomes = outcomes_of(position.system.node, server, state, event)
    if not outcomes:
        usual = "The server waits for its disk." if disk_of(state) else _BEYOND_BOUND
        why = _NO_STEP.get(position.subject.kind, usual)
        return Choice(label, reason=RefusalReason(why))
    # With leases, the assumption about clocks may forbid a timer that the server could handle.
    is_limited = position.subject.setup.bounds.assumptions and move.word in EVENTS
    if is_limited and position.system.take(position.state, Occur(server, event)) is None:
        return Choice(label, reason=RefusalReason(_TOO_EARLY))
    # A most general server sends all that it may in every step.
    with_messages = position.subject.kind != "rules"
    steps = tuple(
        (move._replace(choice=number), _effects(server, state, outcome, with_messages))
        for number, outcome in enumerate(outcomes)
    )
    return Choice(label, steps, _reason(position, server, event, outcomes[0]))


def _reason(
    position: LivePosition, server: NodeId, event: Any, outcome: SubjectOutcome
) -> RefusalReason | None:
    """Return why a step does no more. For another implementation, only refusals are explained."""
    subject = position.subject
    state = position.servers[server - 1]
    if subject.is_ours and outcome.failure is None:
        config = subject.setup.bounds.config(server)
        step = config, state, event, outcome.state, outcome.outputs
        reason = reason_of_members(*step) or reason_of_snapshot_or_read(*step)
        tally = Tally(server, members(config, outcome.state))
        return reason or reason_for(state, event, outcome.state, outcome.messages, tally)
    request = understood(event.message) if isinstance(event, Arrival) else None
    is_visible = subject.checker.unobserved.isdisjoint({"current_term", "voted_for", "log"})
    if not is_visible or not isinstance(request, RequestVote | AppendEntries):
        return None
    sent = tuple(filter(None, map(understood, outcome.messages)))
    return reason_for(
        state, Receive(request), outcome.state, sent, Tally(server, _everyone(position))
    )


def _effects(
    server: NodeId, before: NodeState, outcome: SubjectOutcome, with_messages: bool
) -> str:
    """The effects of a step, in a few words each."""
    if outcome.failure is not None:
        return f"fails: {outcome.failure}"
    found = list(_changes(server, before, outcome.state))
    for output in outcome.outputs:
        if isinstance(output, Apply):
            found.append(f"applies entry {output.index}")
        elif isinstance(output, NotLeader):
            found.append(f"names as leader: {server_name(output.leader)}")
        elif isinstance(output, Restore | ReadReady | ReadLost | ChangeRefused):
            found.append(describe_output(output))
    found += _described(outcome.messages) if with_messages else ()
    is_same = outcome.state == before and not outcome.messages
    return "; ".join(found) or ("no effect" if is_same else "keeps its role, term and log")


def _changes(server: NodeId, before: NodeState, after: NodeState) -> Iterator[str]:
    """The changes of a server's state, in a few words each."""
    role = role_name(after.role)
    term = after.current_term
    if (role_name(before.role), before.current_term) != (role, term):
        yield f"becomes {role} in term {term}"
    if after.voted_for not in (before.voted_for, server, None):
        yield f"votes for {server_name(after.voted_for)}"
    if before.log != after.log:
        yield f"log {describe_log(after.log)}"
    if before.commit_index != after.commit_index:
        yield f"commit index {after.commit_index}"
    if isinstance(before.role, Leader) and isinstance(after.role, Leader):
        for peer, index in after.role.match_index.items():
            if before.role.match_index.get(peer) != index:
                yield f"knows that {server_name(peer)} has entry {index}"
    yield from _changes_by_features(before.role, after.role)
    yield from added_settings(before, after)
    old, new = disk_of(before), disk_of(after)
    if old is not None and new is not None and len(old.writes) != len(new.writes):
        yield f"outstanding writes: {len(new.writes)}"


def _changes_by_features(before: Role, after: Role) -> Iterator[str]:
    if isinstance(before, Follower) and isinstance(after, Follower):
        if before.in_contact != after.in_contact:
            yield "is in contact with the leader" if after.in_contact else "is out of contact"
    elif isinstance(before, Leader) and isinstance(after, Leader):
        if before.active != after.active:
            yield "notes the answer" if after.active else "stays leader, and counts answers anew"
        if before.transferee != after.transferee:
            yield "refuses clients" if after.transferee else "abandons the transfer"
        if before.reads.round != after.reads.round:
            yield f"begins round {after.reads.round}"
        if before.reads.confirmed < after.reads.confirmed:
            yield f"round {after.reads.confirmed} is confirmed"
        if before.reads.expired != after.reads.expired:
            yield f"no longer relies on round {after.reads.expired}"


def _described(messages: tuple[AnyMessage, ...]) -> Iterator[str]:
    """The messages that a step sends, those of one kind together."""
    receivers: dict[str, list[str]] = {}
    for message in messages:
        receivers.setdefault(kind_of(message), []).append(server_name(message.destination))
    for kind, servers in receivers.items():
        yield f"{kind} to {', '.join(servers)}"
