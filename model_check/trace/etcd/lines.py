"""The JSON of the events that etcd's Raft logs if it is built with the tag ``with_tla``.

The trace checker reads such a log to test a real run against Raft's rules. The types here keep
etcd's field names, and the functions convert its servers, votes and messages into raft-ref's. In an
event, ``name`` is its kind, such as ``BecomeLeader``, ``nid`` the server, ``log`` that server's
last index, and ``msg`` the message that it sends or receives. `reader` explains at which moment of
a step each kind is logged.
"""

from collections.abc import Iterable
from typing import Literal

from msgspec import Struct

from model_check.encoding.values import Natural
from model_check.trace.steps import (
    ELIDED_TERM,
    ObservedMessage,
    OpaqueMessage,
    Place,
    TraceError,
    elided,
)
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    NodeId,
    RequestVote,
    RequestVoteReply,
    RoleName,
)
from raft_ref.types import Members

MAX_DIGITS = 20
"""The most digits of a server's number, which has 64 bits."""
MAX_ENTRIES = 1 << 20
"""The most entries in one message."""


class HardState(Struct, frozen=True):
    """The persistent state of a server, which etcd calls the hard state, and its commit index."""

    term: Natural
    vote: str
    commit: Natural


class EtcdMessage(Struct, frozen=True, rename={"source": "from", "log_term": "logTerm"}):
    """The fields of a ``raftpb.Message`` that etcd logs. ``entries`` is only their number."""

    type: str
    term: Natural
    source: str
    to: str
    entries: int
    log_term: Natural
    index: Natural
    commit: Natural
    reject: bool


class ServerChange(Struct, frozen=True):
    """The part of a change that concerns one server."""

    nid: str
    action: Literal["AddNewServer", "RemoveServer", "AddLearner"]


class ConfChange(Struct, frozen=True):
    """A change of the configuration."""

    changes: tuple[ServerChange, ...] = ()
    """In a line that proposes a change: the servers to add and remove."""
    newconf: tuple[str, ...] = ()
    """In a line that applies a change: the new voters."""


class Details(Struct, frozen=True):
    """The field ``prop`` of an event, of which only the membership change is needed."""

    cc: ConfChange = ConfChange()


class EtcdEvent(Struct, frozen=True):
    """Something that one server does or receives, with its state at that moment."""

    name: str
    nid: str
    state: HardState
    role: str
    log: Natural
    conf: tuple[tuple[str, ...], ...] = ()
    """The voters in the server's configuration. If it is joint, the new voters come first."""
    msg: EtcdMessage | None = None
    prop: Details | None = None

    @property
    def change(self) -> ConfChange:
        """The change that the line is about; empty if there is none."""
        return (self.prop or Details()).cc


type PlacedEvent = tuple[Place, EtcdEvent]

STARTING = ("InitState", "ApplyConfChange", "Ready", "BecomeFollower")
"""The events of a server that starts."""

EVENT_WORDS = frozenset(
    {*STARTING, "BecomeCandidate", "BecomeLeader", "Commit", "Replicate", "ChangeConf"}
    | {
        way + message
        for way in ("Send", "Receive")
        for request in ("AppendEntries", "RequestVote")
        for message in (f"{request}Request", f"{request}Response", "Snapshot")
    }
)
"""The names of all events."""
TYPE_OF = {
    "RequestVote": "MsgVote",
    "RequestVoteReply": "MsgVoteResp",
    "AppendEntries": "MsgApp",
    "AppendEntriesReply": "MsgAppResp",
    "InstallSnapshot": "MsgSnap",
}
"""The type of a message, by the paper's name."""
TYPES = frozenset({*TYPE_OF.values(), "MsgHeartbeat", "MsgHeartbeatResp"})
"""The types of the messages that the rules can read."""

ROLES: dict[str, RoleName] = {
    "StateFollower": "follower",
    "StatePreCandidate": "pre_candidate",
    "StateCandidate": "candidate",
    "StateLeader": "leader",
}


def number_of(place: Place, name: str) -> NodeId:
    """The number of the server with this name."""
    if not name.isascii() or not name.isdecimal() or len(name) > MAX_DIGITS:
        raise TraceError(f"{name[:40]!r} is not the number of a server", place)
    return int(name)


def numbers_of(place: Place, names: Iterable[str]) -> frozenset[NodeId]:
    """The numbers of the servers with these names."""
    return frozenset(number_of(place, name) for name in names)


def members_in(place: Place, event: EtcdEvent) -> Members | None:
    """The configuration of the server, without learners; None if the line does not show it."""
    return Members(*(numbers_of(place, each) for each in event.conf[:2])) if event.conf else None


def message_of(place: Place, event: EtcdEvent) -> ObservedMessage:
    """The message that an event is about."""
    message = event.msg
    if message is None:
        raise TraceError(f"a {event.name} without a message", place)
    source, destination = number_of(place, message.source), number_of(place, message.to)
    if message.entries < 0 or (message.entries > MAX_ENTRIES and message.type != "MsgSnap"):
        raise TraceError(f"a message with {message.entries} entries", place)
    match message.type:
        case "MsgVote":
            return RequestVote(
                source=source,
                destination=destination,
                term=message.term,
                last_log_index=message.index,
                last_log_term=message.log_term,
            )
        case "MsgVoteResp":
            return RequestVoteReply(
                source=source,
                destination=destination,
                term=message.term,
                vote_granted=not message.reject,
            )
        case "MsgApp" | "MsgHeartbeat":
            request = AppendEntries(
                source=source,
                destination=destination,
                term=message.term,
                prev_log_index=message.index,
                prev_log_term=message.log_term,
                entries=(),
                leader_commit=message.commit,
            )
            return elided(request, message.entries)
        case "MsgSnap":
            return InstallSnapshot(
                source=source,
                destination=destination,
                term=message.term,
                last_included_index=message.entries,  # etcd logs the index in this field
                last_included_term=ELIDED_TERM,
            )
        case "MsgAppResp" | "MsgHeartbeatResp":
            return AppendEntriesReply(
                source=source,
                destination=destination,
                term=message.term,
                success=not message.reject,
                match_index=0 if message.reject else message.index,
            )
        case _:
            return OpaqueMessage(source, destination, message.type)


def vote_in(event: EtcdEvent) -> NodeId | None:
    """The server for which this one has voted."""
    vote = event.state.vote
    return int(vote) if vote.isdecimal() and len(vote) <= MAX_DIGITS and vote != "0" else None
