"""Encodes the events and actions of a stepped Raft as JSON, for schedules and tables of steps.

A schedule is a run as a list of actions that can be replayed; see
``spec/formats/schemas/schedule.schema.json``.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated, Literal

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from model_check.encoding.decoding import AdapterProtocolError, decode_strictly
from model_check.encoding.events import EventTypes, union_of
from model_check.encoding.messages import AdapterMessage, MessagePart
from model_check.encoding.values import AgePart, NodeNumber, age_part
from model_check.findings.lasting_fault import LastingFault
from model_check.findings.stall import HealingWorkload
from model_check.kernel.actions import Action, Deliver, Lose, Occur
from model_check.raft.age import ClusterAge
from model_check.raft.custom_events import (
    DeclaredName,
    EventArgument,
    as_custom,
    custom_event,
    require_name,
)
from model_check.simulator.configurations import is_requestable
from model_check.stepped.protocol.observed import AdapterEvent, Arrival, adapter_message
from model_check.stepped.protocol.requests import REPEATED_EVENTS, StandardEventPart, like_part
from raft_ref import Members, NodeId
from raft_ref.event_kinds import EnvironmentEvent, kind_of
from raft_ref.schema import Kind
from raft_ref.support.limits import MAX_RUN_SERVERS

type AdapterAction = Action[AdapterEvent, AdapterMessage]

DETERMINISM = "Determinism"
"""The finding of a schedule that shows nondeterminism. Its replay compares several processes."""


def local_event(action: AdapterAction) -> tuple[NodeId, AdapterEvent] | None:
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


class ScheduledDelivery(
    ScheduleValue, frozen=True, kw_only=True, tag_field="action", tag="deliver"
):
    """A message arrives."""

    message: MessagePart


class ScheduledLoss(ScheduleValue, frozen=True, kw_only=True, tag_field="action", tag="lose"):
    """A message is lost."""

    message: MessagePart


class CustomPart(EventPart, frozen=True, kw_only=True, tag="custom"):
    """An event that the adapter declares."""

    name: DeclaredName
    argument: EventArgument | UnsetType = UNSET
    like: StandardEventPart | UnsetType = UNSET
    description: str = ""
    """The adapter's words for it. A replay ignores them."""

    def __post_init__(self) -> None:
        require_name("event", self.name)


_EVENTS = EventTypes(EventPart, "Part")

if TYPE_CHECKING:
    ScheduledAction = EventPart | ScheduledDelivery | ScheduledLoss
else:
    ScheduledAction = union_of(
        *_EVENTS.types.values(), CustomPart, ScheduledDelivery, ScheduledLoss
    )


class NetworkPart(ScheduleValue, frozen=True, kw_only=True):
    """The network on which the schedule runs; see `model_check.raft.check.Setup`."""

    name: Literal["replayable", "once", "fifo"]
    max_in_flight: Annotated[int, Meta(ge=1)] = 2
    loss: bool = True


class HealPart(ScheduleValue, frozen=True, kw_only=True):
    """A healing phase."""

    without: tuple[NodeNumber, ...] = ()
    """The servers that stay down."""
    workload: HealingWorkload = "all"
    """The requests that are tried first."""
    despite: LastingFault | UnsetType = UNSET
    """The fault that lasts during the phase, which then has no `without` or `workload`."""


class SchedulePart(ScheduleValue, frozen=True, kw_only=True):
    """A run, and the setup that it needs."""

    schema_version: Literal[1] = 1
    servers: Annotated[int, Meta(ge=1, le=MAX_RUN_SERVERS)]
    voters: NodeNumber | UnsetType = UNSET
    age: AgePart | UnsetType = UNSET
    options: dict[str, str]
    network: NetworkPart
    finding: str = ""
    """The finding, as `NAME: explanation`. A replay goes past other findings to show it."""
    actions: list[ScheduledAction]
    heal: HealPart | UnsetType = UNSET
    """The fault-free phase that follows the actions."""
    checksum: str | UnsetType = UNSET
    """That of the rest of the file. A command replaces the file only while it is right."""


_ACTIONS = msgspec.json.Decoder(ScheduledAction)
_SCHEDULES = msgspec.json.Decoder(SchedulePart)


def encode_action(action: AdapterAction) -> ScheduledAction:
    """``action`` as JSON data."""
    match action:
        case Deliver(message):
            return ScheduledDelivery(message=_message_part(message))
        case Lose(message):
            return ScheduledLoss(message=_message_part(message))
        case Occur(node, event):
            return _event_part(node, event)


def _event_part(node: int, event: AdapterEvent) -> ScheduledAction:
    if isinstance(event, Arrival):
        return ScheduledDelivery(message=_message_part(event.message))
    if custom := as_custom(event):
        return CustomPart(
            node=node,
            name=custom.name,
            argument=UNSET if custom.argument is None else custom.argument,
            like=like_part(custom),
            description=custom.description,
        )
    return _EVENTS.part(event, node=node)


def _message_part(message: AdapterMessage) -> MessagePart:
    return MessagePart(
        source=message.source,
        destination=message.destination,
        kind=message.kind,
        fields=msgspec.json.decode(message.fields, type=dict[str, msgspec.Raw]),
        payload=message.payload,
    )


def decode_action(part: ScheduledAction, servers: int) -> AdapterAction:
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


def _decode_event(part: EventPart, servers: int) -> AdapterEvent:
    if not isinstance(part, CustomPart):
        return within_cluster(_EVENTS.event(part), servers)
    like = None if part.like is UNSET else within_cluster(REPEATED_EVENTS.event(part.like), servers)
    return custom_event(part.name, None if part.argument is UNSET else part.argument, like)


def within_cluster(event: EnvironmentEvent, servers: int) -> EnvironmentEvent:
    """Return ``event``, after checking that each server that it names is in the cluster."""
    kind = kind_of(event)
    argument = kind.argument_of(event)
    if kind.argument_kind is Kind.SERVER:
        _require_server(argument, servers)
    if isinstance(argument, Members):
        if not is_requestable(argument):
            raise AdapterProtocolError("a change needs voters, none of which is a learner")
        _require_server(max(argument.servers), servers)
    return event


def _decode_message(part: MessagePart, servers: int) -> AdapterMessage:
    _require_server(part.source, servers)
    _require_server(part.destination, servers)
    return adapter_message(part, part.source)


def _require_server(node: int, servers: int) -> None:
    if node > servers:
        raise AdapterProtocolError(f"there is no server {node}: the cluster has {servers}")


def encode_local_event(node: int, event: AdapterEvent) -> str:
    """An event at ``node`` as one line of JSON."""
    return msgspec.json.encode(_event_part(node, event)).decode()


def decode_local_event(text: str, servers: int) -> AdapterEvent:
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
    actions: tuple[AdapterAction, ...]
    voters: int | None = None
    heal: HealPart | None = None
    age: ClusterAge | None = None


def write_schedule(schedule: Schedule) -> str:
    """``schedule`` as JSON text."""
    return msgspec.json.format(msgspec.json.encode(schedule_part(schedule))).decode() + "\n"


def schedule_part(schedule: Schedule) -> SchedulePart:
    """``schedule`` as JSON data."""
    return SchedulePart(
        servers=schedule.servers,
        voters=schedule.voters or UNSET,
        age=age_part(schedule.age),
        options=schedule.options,
        network=schedule.network,
        finding=schedule.finding,
        actions=[encode_action(action) for action in schedule.actions],
        heal=schedule.heal or UNSET,
    )


def parse_schedule(text: bytes) -> Schedule:
    """The schedule in ``text``.

    Raises:
        AdapterProtocolError: if it is not valid; the message says where and why.
    """
    part = decode_strictly(text, _SCHEDULES)
    if not part.actions and part.heal is UNSET and part.finding.partition(":")[0] != DETERMINISM:
        raise AdapterProtocolError("$.actions: empty, so there is nothing to play")
    actions = tuple(decode_action(action, part.servers) for action in part.actions)
    voters = None if part.voters is UNSET else part.voters
    _require_server(voters or 1, part.servers)
    heal = None if part.heal is UNSET else part.heal
    for node in heal.without if heal else ():
        _require_server(node, part.servers)
    if heal and heal.despite:
        try:
            heal.despite.check(part.servers)
        except ValueError as error:
            raise AdapterProtocolError(f"$.heal.despite: {error}") from None
        if heal != HealPart(despite=heal.despite):
            raise AdapterProtocolError("$.heal: with despite, leave out without and workload")
    age = None if part.age is UNSET else ClusterAge(term=part.age.term, index=part.age.index)
    return Schedule(
        part.servers, part.options, part.network, part.finding, actions, voters, heal, age
    )
