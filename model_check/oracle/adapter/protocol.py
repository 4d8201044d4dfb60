"""The lines of the adapter protocol as types; ``spec/formats/adapter_protocol.md`` explains them.

Every line is checked against these types and those of `requests`, and the published schema
``spec/formats/schemas/adapter.schema.json`` is generated from them.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import count
from typing import Annotated, ClassVar, Literal, TypeAlias, TypeVar, get_args

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from model_check.oracle.adapter.declarations import check_features
from model_check.raft.json_parts import Format
from raft_ref import Entry, Members, Message, RoleName
from raft_ref.features import MEMBERSHIP
from raft_ref.messages import BasicMessage
from raft_ref.schema import members_of
from raft_ref.tracing import kind_name

PROTOCOL_VERSION: Literal[1] = 1

Natural = Annotated[int, Meta(ge=0, le=2**53 - 1)]
"""A term, an index or a count, within what every language's JSON can represent."""
NodeNumber = Annotated[int, Meta(ge=1, le=2**53 - 1)]


class AdapterProtocolError(Exception):
    """An adapter violated the protocol; the message says how."""


# --- what an adapter provides ----------------------------------------------------------------

StateField: TypeAlias = Literal["current_term", "voted_for", "role", "log", "commit_index"]
"""The fields of a state that every adapter gives, except those it lists as unobservable."""
EventName: TypeAlias = Literal["election_timeout", "heartbeat_timeout", "propose", "restart"]
"""The events that every adapter can cause, except those it lists as unsupported."""
OptionalName: TypeAlias = Literal["applied", "redirect", "disk"]
"""Fields and events that an adapter provides only if it lists them in `InitOk.reports`.

``disk`` stands for that field of a state, and for the event ``persist``.

An extension of the protocol adds its names here, never to the two lists above: adapters that were
written before it do not list them, and keep working.
"""
FeatureName: TypeAlias = Literal[
    "noop",
    "pre_vote",
    "sticky",
    "check_quorum",
    "transfer",
    "snapshots",
    "read_index",
    "lease_reads",
    "single_server_changes",
    "joint_consensus",
    "auto_leave",
    "members_on_apply",
]
"""The features (`raft_ref.features`) that an adapter may declare, so that their rules bind it."""
FeatureReport: TypeAlias = Literal[
    "contact_lost",
    "quorum_check",
    "transfer",
    "transfer_timeout",
    "in_contact",
    "transferee",
    "compact",
    "read",
    "lease_expired",
    "change",
    "members",
]
"""As `OptionalName`: the events and fields of features. Nothing is missing without the feature.

``read`` stands for that event, for ``reads`` in a state, and for ``read_ready`` in a reply.
"""

BASIC_NAMES: frozenset[str] = frozenset({*get_args(StateField), *get_args(EventName)})
_KNOWN_NAMES = {
    "unobservable": get_args(StateField),
    "unsupported": get_args(EventName),
    "reports": (*get_args(OptionalName), *get_args(FeatureReport)),
    "features": get_args(FeatureName),
}
_UnobservableName = Annotated[str, Meta(extra_json_schema={"enum": get_args(StateField)})]
_UnsupportedName = Annotated[str, Meta(extra_json_schema={"enum": get_args(EventName)})]
_ReportedName = Annotated[str, Meta(extra_json_schema={"enum": _KNOWN_NAMES["reports"]})]
_DeclaredName = Annotated[str, Meta(extra_json_schema={"enum": get_args(FeatureName)})]


# --- parts of replies ------------------------------------------------------------------------


class ProtocolPart(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A part of a reply, or of a message."""


class ConfigurationPart(ProtocolPart, frozen=True, kw_only=True):
    """The members of a cluster. Only a joint configuration has ``outgoing`` voters."""

    voters: tuple[NodeNumber, ...]
    outgoing: tuple[NodeNumber, ...] = ()
    learners: tuple[NodeNumber, ...] = ()


class EntryPart(ProtocolPart, frozen=True, kw_only=True):
    """An entry of a log. The command of a no-op or a configuration may be null."""

    term: Natural
    command: str | None
    members: ConfigurationPart | None = None


class AppliedPart(EntryPart, frozen=True, kw_only=True):
    """An entry that a server has passed to its state machine."""

    index: Natural


class RestoredPart(ProtocolPart, frozen=True, kw_only=True):
    """The last entry of a leader's snapshot that has replaced the state machine."""

    index: Natural
    term: Natural


class AnsweredRead(ProtocolPart, frozen=True, kw_only=True):
    """A read that was answered from a state machine with the entries up to ``index``."""

    read: Natural
    index: Natural


class ReadProgress(ProtocolPart, frozen=True, kw_only=True):
    """The reads and rounds of a server. They determine which events can happen next."""

    pending: frozenset[Natural]
    """The reads that it may still answer. One that disappears without an answer is lost."""
    round: Natural
    """The last round that it has begun in its term."""
    expired: Natural = 0
    """The last round of its term whose lease has expired."""

    def free_id(self) -> int:
        """The lowest number that no pending read has."""
        return next(each for each in count(1) if each not in self.pending)


class MessagePart(
    ProtocolPart, frozen=True, kw_only=True, rename={"source": "from", "destination": "to"}
):
    """A message that a server sent."""

    source: NodeNumber
    destination: NodeNumber
    kind: str
    fields: dict[str, msgspec.Raw]
    payload: str


class StoredPart(ProtocolPart, frozen=True, kw_only=True):
    """The observable part of a persistent state."""

    current_term: Natural | UnsetType = UNSET
    voted_for: NodeNumber | UnsetType | None = UNSET
    log: list[EntryPart] | UnsetType = UNSET
    snapshot_index: Natural = 0
    snapshot_term: Natural = 0
    snapshot_members: ConfigurationPart | UnsetType = UNSET


class WritePart(ProtocolPart, frozen=True, kw_only=True):
    """An outstanding write."""

    durable: StoredPart
    """The whole state on the disk once this write is completed."""
    messages: list[MessagePart]
    """The messages that the server has made, and holds back until then."""


class DiskPart(ProtocolPart, frozen=True, kw_only=True):
    """The disk of a server that goes on while it writes."""

    durable: StoredPart
    """The state that a crash keeps."""
    writes: list[WritePart]
    """The outstanding writes, the oldest first."""


class StatePart(StoredPart, frozen=True, kw_only=True):
    """The observable state of a server."""

    role: RoleName | UnsetType = UNSET
    commit_index: Natural | UnsetType = UNSET
    disk: DiskPart | UnsetType = UNSET
    in_contact: bool | UnsetType = UNSET
    transferee: NodeNumber | UnsetType | None = UNSET
    reads: ReadProgress | UnsetType = UNSET
    members: ConfigurationPart | UnsetType = UNSET


FORMAT = Format(
    record=ProtocolPart,
    member=ProtocolPart,
    known={Entry: EntryPart, Members: ConfigurationPart},
    null_may_be_missing=True,
)


FIGURE_2_KINDS = frozenset(map(kind_name, members_of(BasicMessage)))
MESSAGE_TYPES: Mapping[str, type[Message]] = {kind_name(each): each for each in members_of(Message)}
"""The messages that the rules can read, by kind."""
MESSAGE_FIELDS: Mapping[str, type[Struct]] = {
    kind: FORMAT.message_fields(message_type) for kind, message_type in MESSAGE_TYPES.items()
}
"""The fields of these messages, by kind. Only a rejection may have a hint, and only if the
implementation sends hints."""


# --- replies ---------------------------------------------------------------------------------


class AdapterReply(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, tag_field="type"):
    """A reply to the request whose ``msg_id`` is ``in_reply_to``."""

    in_reply_to: Natural


class InitialState(ProtocolPart, frozen=True, kw_only=True):
    """The initial state of one server."""

    node: NodeNumber
    state: StatePart
    fingerprint: str


class InitOk(AdapterReply, frozen=True, kw_only=True, tag="init_ok"):
    """The cluster has started. The lists of names say what the adapter provides."""

    name: str
    unobservable: list[_UnobservableName]
    unsupported: list[_UnsupportedName]
    reports: list[_ReportedName] = []
    features: list[_DeclaredName] = []
    states: list[InitialState]

    def __post_init__(self) -> None:
        """Refuse names that this version does not know, and those that do not fit together.

        Raises:
            ValueError: with the unknown name, the known ones, and what to do.
        """
        for field, known in _KNOWN_NAMES.items():
            for name in getattr(self, field):
                if name not in known:
                    raise ValueError(
                        f"init_ok lists {name!r} in {field}, but this version of raft-ref knows "
                        f"only {', '.join(known)} there: correct the name, leave it out, or use a "
                        f"newer raft-ref"
                    )
        check_features(frozenset(self.features), self.provided)

    @property
    def provided(self) -> frozenset[str]:
        """The names of all fields that the adapter gives and all events that it can cause."""
        implied = () if MEMBERSHIP.isdisjoint(self.features) else ("snapshot_members",)
        return (BASIC_NAMES - {*self.unobservable, *self.unsupported}) | {*self.reports, *implied}


class EventReply(AdapterReply, frozen=True, kw_only=True):
    """The reply to an event: what the server did, and its state afterwards."""

    messages: list[MessagePart]
    state: StatePart
    fingerprint: str
    applied: list[AppliedPart] | UnsetType = UNSET
    """The entries that it has passed to its state machine, in order."""
    restored: RestoredPart | None = None
    read_ready: tuple[AnsweredRead, ...] = ()


class ResetOk(EventReply, frozen=True, kw_only=True, tag="reset_ok"):
    """The server is in its state after `InitRequest`."""


class ElectionTimeoutOk(EventReply, frozen=True, kw_only=True, tag="election_timeout_ok"):
    """The election timer has fired."""


class HeartbeatTimeoutOk(EventReply, frozen=True, kw_only=True, tag="heartbeat_timeout_ok"):
    """The heartbeat timer has fired."""


class ProposeOk(EventReply, frozen=True, kw_only=True, tag="propose_ok"):
    """The server has received the command."""

    redirect: NodeNumber | UnsetType | None = UNSET
    """The leader that the server named to the client; null if it named none."""


class DeliverOk(EventReply, frozen=True, kw_only=True, tag="deliver_ok"):
    """The server has received the message."""


class PersistOk(EventReply, frozen=True, kw_only=True, tag="persist_ok"):
    """The write is completed."""


class CrashOk(AdapterReply, frozen=True, kw_only=True, tag="crash_ok"):
    """The server is down."""


class RestartOk(EventReply, frozen=True, kw_only=True, tag="restart_ok"):
    """The server is up again."""


class ContactLostOk(EventReply, frozen=True, kw_only=True, tag="contact_lost_ok"):
    """The minimum election timeout has passed."""


class QuorumCheckOk(EventReply, frozen=True, kw_only=True, tag="quorum_check_ok"):
    """The quorum was checked."""


class BeginTransferOk(EventReply, frozen=True, kw_only=True, tag="transfer_ok"):
    """The server has received the request for a transfer."""


class TransferTimeoutOk(EventReply, frozen=True, kw_only=True, tag="transfer_timeout_ok"):
    """The timer of the transfer has fired."""


class CompactOk(EventReply, frozen=True, kw_only=True, tag="compact_ok"):
    """The server has compacted its log, as far as it can."""


class BeginReadOk(EventReply, frozen=True, kw_only=True, tag="read_ok"):
    """The server has received the read."""


class LeaseExpiredOk(EventReply, frozen=True, kw_only=True, tag="lease_expired_ok"):
    """The lease time has passed."""


class BeginChangeOk(EventReply, frozen=True, kw_only=True, tag="change_ok"):
    """The server has received the request for a change, and may have refused it."""


class ErrorReply(AdapterReply, frozen=True, kw_only=True, tag="error"):
    """The request failed."""

    CRASH: ClassVar[int] = 13
    """The code for a failure of the implementation, not of the adapter."""

    code: Literal[10, 12, 13]
    text: str


AnyEventReply: TypeAlias = (
    ResetOk
    | ElectionTimeoutOk
    | HeartbeatTimeoutOk
    | ProposeOk
    | DeliverOk
    | PersistOk
    | RestartOk
    | ContactLostOk
    | QuorumCheckOk
    | BeginTransferOk
    | TransferTimeoutOk
    | CompactOk
    | BeginReadOk
    | LeaseExpiredOk
    | BeginChangeOk
)
AnyReply: TypeAlias = InitOk | AnyEventReply | CrashOk | ErrorReply

_T = TypeVar("_T")


def looks_like_reply(line: bytes) -> bool:
    """Whether ``line`` is a JSON object with a ``type``: a reply, if perhaps an invalid one."""
    try:
        return "type" in msgspec.json.decode(line, type=dict[str, msgspec.Raw])
    except (msgspec.DecodeError, UnicodeError, RecursionError):
        return False


def decode_strictly(text: bytes, decoder: msgspec.json.Decoder[_T]) -> _T:
    """Decode ``text`` with ``decoder``.

    Raises:
        AdapterProtocolError: if it is not valid JSON of the decoder's type.
    """
    try:
        return decoder.decode(text)
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        raise AdapterProtocolError(str(error)) from None
