"""The replies of the adapter protocol as types; see ``spec/formats/adapter_protocol.md``.

Every line is checked against these types and those of `requests`, and the published schema
``spec/formats/schemas/adapter.schema.json`` is generated from them.
"""

from __future__ import annotations

from typing import Annotated, ClassVar, Literal, TypeAlias, get_args

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from model_check.oracle.adapter.declarations import (
    BASIC_NAMES,
    EventName,
    FeatureReport,
    OptionalName,
    StateField,
    check_features,
)
from model_check.oracle.adapter.states import StatePart
from model_check.oracle.wire.messages import MessagePart
from model_check.oracle.wire.values import EntryPart, Natural, NodeNumber, ProtocolPart
from raft_ref.features import MEMBERSHIP, WITH_RULES

_KNOWN_NAMES = {
    "unobservable": get_args(StateField),
    "unsupported": get_args(EventName),
    "reports": (*get_args(OptionalName), *get_args(FeatureReport)),
    "features": WITH_RULES,
}
_UnobservableName = Annotated[str, Meta(extra_json_schema={"enum": get_args(StateField)})]
_UnsupportedName = Annotated[str, Meta(extra_json_schema={"enum": get_args(EventName)})]
_ReportedName = Annotated[str, Meta(extra_json_schema={"enum": _KNOWN_NAMES["reports"]})]
_DeclaredName = Annotated[str, Meta(extra_json_schema={"enum": WITH_RULES})]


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


def looks_like_reply(line: bytes) -> bool:
    """Whether ``line`` is a JSON object with a ``type``: a reply, if perhaps an invalid one."""
    try:
        return "type" in msgspec.json.decode(line, type=dict[str, msgspec.Raw])
    except (msgspec.DecodeError, UnicodeError, RecursionError):
        return False
