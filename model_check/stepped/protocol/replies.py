"""The replies of the adapter protocol as types; see ``spec/formats/adapter_protocol.md``.

Every line is checked against these types and those of `requests`, and the published schema
``spec/formats/schemas/adapter.schema.json`` is generated from them.
"""

from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, get_args

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from model_check.encoding.events import published_stem, subtype, union_of
from model_check.encoding.messages import ADAPTER_TYPES, MessagePart
from model_check.encoding.values import (
    ConfigurationPart,
    EntryPart,
    Natural,
    NodeNumber,
    ProtocolPart,
)
from model_check.findings.promises import LibraryPromise
from model_check.raft.custom_events import EventDeclaration
from model_check.raft.disk_faults import DISK_FAULTS, faults_caused_by
from model_check.stepped.protocol.continuations import ContinuationPart
from model_check.stepped.protocol.custom import (
    BrokenPromisePart,
    CustomDeclarations,
    check_declarations,
    custom_declarations,
)
from model_check.stepped.protocol.declarations import (
    BASIC_EVENTS,
    BASIC_NAMES,
    CAPABILITIES,
    ELECTION_TIMEOUTS,
    FEATURE_REPORTS,
    HAS_EQUAL_TIMEOUTS,
    HAS_WIDE_LIMITS,
    OptionalName,
    StateField,
    check_features,
)
from model_check.stepped.protocol.key_value import KeyValuePart
from model_check.stepped.protocol.settings import SettingPart, check_settings
from model_check.stepped.protocol.simulation import ReturnedRun
from model_check.stepped.protocol.states import StatePart
from model_check.stepped.protocol.timers import TimerEffect, check_timeouts, majority_shares_timeout
from model_check.stepped.protocol.unencodable import with_escaped_text
from raft_ref import ClientRequest
from raft_ref.event_kinds import EVENT_KINDS, EventKind
from raft_ref.features import MEMBERSHIP, WITH_RULES
from spec.extensions.membership.unique_ids import UNIQUE_IDS
from spec.observation.answers import WriteOutcome
from spec.observation.key_value import KEY_VALUE

_KNOWN_NAMES = {
    "unobservable": get_args(StateField),
    "unsupported": BASIC_EVENTS,
    "reports": (*get_args(OptionalName), *FEATURE_REPORTS, *CAPABILITIES, *DISK_FAULTS),
    "features": (*WITH_RULES, KEY_VALUE),
    "requires": (UNIQUE_IDS,),
}
_UnobservableName = Annotated[str, Meta(extra_json_schema={"enum": get_args(StateField)})]
_UnsupportedName = Annotated[str, Meta(extra_json_schema={"enum": BASIC_EVENTS})]
_ReportedName = Annotated[str, Meta(extra_json_schema={"enum": _KNOWN_NAMES["reports"]})]
_DeclaredName = Annotated[str, Meta(extra_json_schema={"enum": _KNOWN_NAMES["features"]})]
_RequiredName = Annotated[str, Meta(extra_json_schema={"enum": _KNOWN_NAMES["requires"]})]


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


class AnswerPart(ProtocolPart, frozen=True, kw_only=True):
    """What a client is told about its ``command``, or about its change to ``members``."""

    outcome: WriteOutcome
    command: str | None = None
    members: ConfigurationPart | None = None
    index: Natural | None = None
    term: Natural | None = None

    def __post_init__(self) -> None:
        """Refuse fields that do not fit together.

        Raises:
            ValueError: with what to do.
        """
        if self.command is not None and self.members is not None:
            raise ValueError("an answer has both command and members: give that of its request")
        is_named = self.command is not None  # see `reported_outputs`
        needs = {"accepted": ("index", "term"), "committed": () if is_named else ("index",)}
        for name in needs.get(self.outcome, ()):
            if getattr(self, name) is None:
                raise ValueError(
                    f"an answer with the outcome {self.outcome!r} lacks {name!r}: add it, or "
                    "say 'unknown'"
                )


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
    requires: list[_RequiredName] = []
    harmless_kinds: list[str] = []
    left_out: list[Annotated[str, Meta(min_length=1, max_length=200)]] = []
    """Short phrases for the faults and features that the adapter does not exercise."""
    unconfirmed: list[Annotated[str, Meta(min_length=1, max_length=1000)]] = []
    """The reasons why a check without findings is inconclusive, each with its remedy."""
    settings: list[SettingPart] = []
    events: tuple[EventDeclaration, ...] = ()
    promises: tuple[LibraryPromise, ...] = ()
    simulation_speed: Annotated[int, Meta(ge=0, le=1_000_000)] = 0
    """About how many steps ``simulate`` takes in a second; 0 without that request."""
    fixed_servers: Annotated[int, Meta(ge=1)] | None = None
    """The only size of cluster that the implementation supports."""
    quick_share: Annotated[float, Meta(gt=0, le=1)] = 1
    """The share of the usual random steps that ``--depth quick`` takes."""
    slow: Annotated[str, Meta(max_length=500)] = ""
    """A sentence on what makes the events slow. It may differ between processes."""
    election_timeouts: tuple[tuple[float, ...], ...] = ()
    """For each server, its election timeouts after many fresh starts, in any unit."""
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
        if read := sorted(ADAPTER_TYPES.keys() & self.harmless_kinds):
            raise ValueError(
                f"init_ok lists {read[0]!r} in harmless_kinds, but the rules read that kind: list "
                "only kinds of your own"
            )
        if (size := self.fixed_servers) not in (None, len(self.states)):
            raise ValueError(
                f"fixed_servers is {size}, not {len(self.states)}: give --servers {size}"
            )
        check_features(frozenset(self.features), self.provided)
        check_declarations(self.events, self.promises, self.provided)
        check_timeouts(self.election_timeouts, len(self.states))
        check_settings(self.settings, len(self.states))

    @property
    def custom(self) -> CustomDeclarations:
        """The adapter's own events and promises."""
        return custom_declarations(self.events, self.promises, len(self.states))

    @property
    def provided(self) -> frozenset[str]:
        """The names of all fields that the adapter gives and all events that it can cause."""
        implied = [] if MEMBERSHIP.isdisjoint(self.features) else ["snapshot_members"]
        implied += faults_caused_by({event.name for event in self.events})
        if KEY_VALUE in self.features:
            implied.append(KEY_VALUE)
        if self.election_timeouts:
            implied.append(ELECTION_TIMEOUTS)
        if majority_shares_timeout(self.election_timeouts):
            implied.append(HAS_EQUAL_TIMEOUTS)
        return (BASIC_NAMES - {*self.unobservable, *self.unsupported}) | {*self.reports, *implied}


class WideInitOk(InitOk, frozen=True, kw_only=True, tag="init_ok"):
    """Stands for the reply of an adapter that was asked for wide limits."""

    @property
    def provided(self) -> frozenset[str]:
        """Also `HAS_WIDE_LIMITS`."""
        return super().provided | {HAS_WIDE_LIMITS}


class EventReply(AdapterReply, frozen=True, kw_only=True):
    """The reply to an event: what the server did, and its state afterwards."""

    messages: list[MessagePart]
    state: StatePart
    fingerprint: str
    applied: list[AppliedPart] | UnsetType = UNSET
    """The entries that it has passed to its state machine, in order."""
    restored: RestoredPart | None = None
    read_ready: tuple[AnsweredRead, ...] = ()
    answers: tuple[AnswerPart, ...] = ()
    key_value: KeyValuePart | None = None
    broken: tuple[BrokenPromisePart, ...] = ()
    notes: tuple[str, ...] = ()
    """Remarks on the step, for the reader of a run."""
    election_timer: TimerEffect = "kept"
    continues: ContinuationPart | None = None

    def all_messages(self) -> list[MessagePart]:
        """The messages that have left the server, and then the messages that wait for its disk."""
        disk = self.state.disk
        if disk is UNSET or not disk.writes:
            return self.messages
        return [*self.messages, *(each for write in disk.writes for each in write.messages)]


class ResetOk(EventReply, frozen=True, kw_only=True, tag="reset_ok"):
    """The server is in its state after `InitRequest`."""

    def __post_init__(self) -> None:
        if self.broken:
            raise ValueError("a reset is no step of a run: report a broken promise at an event")


class RepeatOk(EventReply, frozen=True, kw_only=True, tag="repeat_ok"):
    """The state after the repeated events, without their outputs."""


class ProposeOk(EventReply, frozen=True, kw_only=True, tag="propose_ok"):
    """The reply to ``propose``."""

    redirect: NodeNumber | UnsetType | None = UNSET
    """The leader that the server named to the client; null if it named none."""


class DeliverOk(EventReply, frozen=True, kw_only=True, tag="deliver_ok"):
    """The server has received the message."""


class CustomOk(EventReply, frozen=True, kw_only=True, tag="custom_ok"):
    """The reply to an event of the adapter's own."""


class CrashOk(AdapterReply, frozen=True, kw_only=True, tag="crash_ok"):
    """The server is down."""


class SimulateOk(AdapterReply, frozen=True, kw_only=True, tag="simulate_ok"):
    """The adapter has taken random runs by itself."""

    steps: Natural
    runs: Natural
    returned: list[ReturnedRun]


class DecodeOk(AdapterReply, frozen=True, kw_only=True, tag="decode_ok"):
    """The message in a payload, as any JSON data."""

    message: Any


class ErrorReply(AdapterReply, frozen=True, kw_only=True, tag="error"):
    """The request failed."""

    NOT_SUPPORTED: ClassVar[int] = 10
    CRASH: ClassVar[int] = 13
    """The code for a failure of the implementation, not of the adapter."""

    code: Literal[10, 12, 13]
    text: str


class ImpossibleReply(ErrorReply, frozen=True, kw_only=True):
    """Stands for a reply with an impossible number; see `impossible`. It is no line."""

    repaired: EventReply
    """The reply with possible numbers instead. Only its shape means anything."""


def _reply_to(kind: EventKind) -> type[EventReply]:
    if kind.type is ClientRequest:
        return ProposeOk
    name = f"{published_stem(kind)}Ok"
    doc = f"The reply to ``{kind.name}``."
    return subtype(EventReply, name, f"{kind.name}_ok", doc)


EVENT_REPLIES = {name: _reply_to(kind) for name, kind in EVENT_KINDS.items()}
"""The type of the reply to each event, by the event's name."""

if TYPE_CHECKING:
    AnyEventReply = EventReply
else:
    AnyEventReply = union_of(ResetOk, RepeatOk, DeliverOk, CustomOk, *EVENT_REPLIES.values())
AnyReply = InitOk | AnyEventReply | CrashOk | SimulateOk | DecodeOk | ErrorReply


def looks_like_reply(line: bytes) -> bool:
    """Whether ``line`` is a JSON object with a ``type``, and so is meant as a reply."""
    try:
        return "type" in msgspec.json.decode(line, type=dict[str, msgspec.Raw])
    except msgspec.DecodeError, UnicodeError, RecursionError:
        escaped = with_escaped_text(line)
        return escaped != line and looks_like_reply(escaped)
