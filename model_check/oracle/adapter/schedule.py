"""Events and actions of foreign servers as JSON, for tables of learnt steps and for schedules.

A schedule is a run of the cluster behind an adapter, as a list of actions that can be replayed; see
``spec/formats/schemas/schedule.schema.json``.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, Literal, TypeAlias, assert_never

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from model_check.kernel.actions import Action, Deliver, Lose, Occur
from model_check.oracle.adapter.configurations import is_requestable
from model_check.oracle.adapter.observed import Arrival, ForeignEvent, foreign_message
from model_check.oracle.wire.decoding import AdapterProtocolError, decode_strictly
from model_check.oracle.wire.messages import ForeignMessage, MessagePart
from model_check.oracle.wire.values import (
    ConfigurationPart,
    Natural,
    NodeNumber,
    configuration_part,
    members_in,
)
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    LeaseExpired,
    NodeId,
    QuorumCheck,
    ReadRequest,
    Restart,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.disk import WriteCompleted
from raft_ref.events import ExtensionEvent

ForeignAction: TypeAlias = Action[ForeignEvent, ForeignMessage]


def local_event(action: ForeignAction) -> tuple[NodeId, ForeignEvent] | None:
    """The server at which an action happens, and the event there; None if a message is lost."""
    match action:
        case Deliver(message):
            return message.destination, Arrival(message)
        case Occur(node, event):
            return node, event
        case Lose():
            return None


class ScheduleValue(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A part of a schedule."""


class EventPart(ScheduleValue, frozen=True, kw_only=True, tag_field="action"):
    """An event that the environment causes at a server."""

    node: NodeNumber


class ElectionTimeoutPart(EventPart, frozen=True, kw_only=True, tag="election_timeout"):
    """The election timer fires."""


class HeartbeatTimeoutPart(EventPart, frozen=True, kw_only=True, tag="heartbeat_timeout"):
    """The heartbeat timer fires."""


class ProposePart(EventPart, frozen=True, kw_only=True, tag="propose"):
    """A client sends a command."""

    command: str


class RestartPart(EventPart, frozen=True, kw_only=True, tag="restart"):
    """The server crashes and restarts."""


class PersistPart(EventPart, frozen=True, kw_only=True, tag="persist"):
    """The server's disk completes its oldest outstanding write."""


class ContactLostPart(EventPart, frozen=True, kw_only=True, tag="contact_lost"):
    """The minimum election timeout passes at a follower."""


class QuorumCheckPart(EventPart, frozen=True, kw_only=True, tag="quorum_check"):
    """A leader checks its quorum."""


class BeginTransferPart(EventPart, frozen=True, kw_only=True, tag="transfer"):
    """A leader is asked to hand over."""

    target: NodeNumber


class TransferTimeoutPart(EventPart, frozen=True, kw_only=True, tag="transfer_timeout"):
    """A transfer times out."""


class CompactPart(EventPart, frozen=True, kw_only=True, tag="compact"):
    """The server is asked to compact its log."""

    index: Natural


class BeginReadPart(EventPart, frozen=True, kw_only=True, tag="read"):
    """A client begins a read."""

    read: Natural


class LeaseExpiredPart(EventPart, frozen=True, kw_only=True, tag="lease_expired"):
    """The lease of a round expires."""

    round: Natural


class BeginChangePart(EventPart, frozen=True, kw_only=True, tag="change"):
    """A leader is asked to append a configuration."""

    members: ConfigurationPart


class ScheduledDelivery(
    ScheduleValue, frozen=True, kw_only=True, tag_field="action", tag="deliver"
):
    """A message arrives."""

    message: MessagePart


class ScheduledLoss(ScheduleValue, frozen=True, kw_only=True, tag_field="action", tag="lose"):
    """A message is lost."""

    message: MessagePart


_FeatureEventPart: TypeAlias = (
    ContactLostPart
    | QuorumCheckPart
    | BeginTransferPart
    | TransferTimeoutPart
    | CompactPart
    | BeginReadPart
    | LeaseExpiredPart
    | BeginChangePart
)
ScheduledEvent: TypeAlias = (
    ElectionTimeoutPart
    | HeartbeatTimeoutPart
    | ProposePart
    | RestartPart
    | PersistPart
    | _FeatureEventPart
)
ScheduledAction: TypeAlias = ScheduledEvent | ScheduledDelivery | ScheduledLoss


class NetworkPart(ScheduleValue, frozen=True, kw_only=True):
    """The network on which the schedule runs; see `model_check.raft.check.Setup`."""

    name: Literal["replayable", "once", "fifo"]
    max_in_flight: Annotated[int, Meta(ge=1)] = 2
    loss: bool = True


class SchedulePart(ScheduleValue, frozen=True, kw_only=True):
    """A run, and the setup that it needs."""

    schema_version: Literal[1] = 1
    servers: Annotated[int, Meta(ge=1, le=1000)]
    voters: NodeNumber | UnsetType = UNSET
    options: dict[str, str]
    network: NetworkPart
    finding: str = ""
    """The finding, for readers."""
    actions: list[ScheduledAction]


_ACTIONS = msgspec.json.Decoder(ScheduledAction)
_SCHEDULES = msgspec.json.Decoder(SchedulePart)


def encode_action(action: ForeignAction) -> ScheduledAction:
    """``action`` as JSON data."""
    match action:
        case Deliver(message):
            return ScheduledDelivery(message=_message_part(message))
        case Lose(message):
            return ScheduledLoss(message=_message_part(message))
        case Occur(node, event):
            return _event_part(node, event)


def _event_part(node: int, event: ForeignEvent) -> ScheduledAction:
    match event:
        case ElectionTimeout():
            return ElectionTimeoutPart(node=node)
        case HeartbeatTimeout():
            return HeartbeatTimeoutPart(node=node)
        case ClientRequest(command):
            return ProposePart(node=node, command=command)
        case Restart():
            return RestartPart(node=node)
        case WriteCompleted():
            return PersistPart(node=node)
        case Arrival(message):
            return ScheduledDelivery(message=_message_part(message))
        case _:
            return _feature_part(node, event)


def _feature_part(node: int, event: ExtensionEvent) -> ScheduledEvent:
    match event:
        case ContactLost():
            return ContactLostPart(node=node)
        case QuorumCheck():
            return QuorumCheckPart(node=node)
        case TransferTimeout():
            return TransferTimeoutPart(node=node)
        case TransferRequest(target):
            return BeginTransferPart(node=node, target=target)
        case Compact(index):
            return CompactPart(node=node, index=index)
        case ReadRequest(read):
            return BeginReadPart(node=node, read=read)
        case LeaseExpired(number):
            return LeaseExpiredPart(node=node, round=number)
        case ChangeRequest(members):
            return BeginChangePart(node=node, members=configuration_part(members))
        case _:
            assert_never(event)


def _message_part(message: ForeignMessage) -> MessagePart:
    return MessagePart(
        source=message.source,
        destination=message.destination,
        kind=message.kind,
        fields=msgspec.json.decode(message.fields, type=dict[str, msgspec.Raw]),
        payload=message.payload,
    )


def decode_action(part: ScheduledAction, servers: int) -> ForeignAction:
    """The action in ``part``, for a cluster of this many ``servers``.

    Raises:
        AdapterProtocolError: if it names a server that does not exist.
    """
    match part:
        case ScheduledDelivery(message=message):
            return Deliver(_decode_message(message, servers))
        case ScheduledLoss(message=message):
            return Lose(_decode_message(message, servers))
        case _:
            _require_server(part.node, servers)
            return Occur(part.node, _decode_event(part, servers))


def _decode_event(part: ScheduledEvent, servers: int) -> ForeignEvent:
    match part:
        case ProposePart(command=command):
            return ClientRequest(command)
        case PersistPart():
            return WriteCompleted()
        case ElectionTimeoutPart():
            return ElectionTimeout()
        case HeartbeatTimeoutPart():
            return HeartbeatTimeout()
        case RestartPart():
            return Restart()
        case _:
            return _decode_feature_event(part, servers)


def _decode_feature_event(part: _FeatureEventPart, servers: int) -> ExtensionEvent:
    match part:
        case BeginTransferPart(target=target):
            _require_server(target, servers)
            return TransferRequest(target)
        case ContactLostPart():
            return ContactLost()
        case QuorumCheckPart():
            return QuorumCheck()
        case TransferTimeoutPart():
            return TransferTimeout()
        case CompactPart(index=index):
            return Compact(index)
        case BeginReadPart(read=read):
            return ReadRequest(read)
        case LeaseExpiredPart(round=number):
            return LeaseExpired(number)
        case BeginChangePart():
            if not is_requestable(members := members_in(part.members)):
                raise AdapterProtocolError("a change needs voters, none of which is a learner")
            _require_server(max(members.servers), servers)
            return ChangeRequest(members)


def _decode_message(part: MessagePart, servers: int) -> ForeignMessage:
    _require_server(part.source, servers)
    _require_server(part.destination, servers)
    return foreign_message(part, part.source)


def _require_server(node: int, servers: int) -> None:
    if node > servers:
        raise AdapterProtocolError(f"there is no server {node}: the cluster has {servers}")


def encode_local_event(node: int, event: ForeignEvent) -> str:
    """An event at ``node`` as one line of JSON."""
    return msgspec.json.encode(_event_part(node, event)).decode()


def decode_local_event(text: str, servers: int) -> ForeignEvent:
    """The event that `encode_local_event` wrote as ``text``.

    Raises:
        AdapterProtocolError: if ``text`` is not an event of a server.
    """
    match decode_action(decode_strictly(text.encode(), _ACTIONS), servers):
        case Occur(_, event):
            return event
        case Deliver(message):
            return Arrival(message)
        case Lose():
            raise AdapterProtocolError("the loss of a message is not an event of a server")


@dataclass(frozen=True)
class Schedule:
    """A run to replay on an adapter."""

    servers: int
    options: dict[str, str]
    network: NetworkPart
    finding: str
    actions: tuple[ForeignAction, ...]
    voters: int | None = None


def write_schedule(schedule: Schedule) -> str:
    """``schedule`` as JSON text."""
    part = SchedulePart(
        servers=schedule.servers,
        voters=schedule.voters or UNSET,
        options=schedule.options,
        network=schedule.network,
        finding=schedule.finding,
        actions=[encode_action(action) for action in schedule.actions],
    )
    return msgspec.json.format(msgspec.json.encode(part), indent=2).decode() + "\n"


def parse_schedule(text: bytes) -> Schedule:
    """The schedule in ``text``.

    Raises:
        AdapterProtocolError: if it is not valid; the message says where and why.
    """
    part = decode_strictly(text, _SCHEDULES)
    if not part.actions:
        raise AdapterProtocolError("$.actions: empty, so there is nothing to play")
    actions = tuple(decode_action(action, part.servers) for action in part.actions)
    voters = None if part.voters is UNSET else part.voters
    _require_server(voters or 1, part.servers)
    return Schedule(part.servers, part.options, part.network, part.finding, actions, voters)
