"""A sample of every message, event, output and role, and each of them with one field changed.

What is added to the core is added here, too: a kind without a sample, and a field of a type without
another value, fail by name.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import fields, replace
from typing import Any, assert_never, get_args

from raft_ref import (
    Appended,
    AppendEntries,
    AppendEntriesReply,
    Apply,
    ApplyTurn,
    Candidate,
    ChangeRefused,
    ChangeRequest,
    ClientRequest,
    CommitClaim,
    Compact,
    Config,
    ConflictHint,
    ContactLost,
    ElectionTimeout,
    Entry,
    Event,
    Follower,
    HeartbeatTimeout,
    IndexMap,
    InstallSnapshot,
    Leader,
    LeaseExpired,
    Log,
    Message,
    NodeState,
    NotLeader,
    Output,
    PersistentState,
    PreCandidate,
    PreVote,
    PreVoteReply,
    QuorumCheck,
    ReadIndex,
    ReadIndexReply,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
    RequestTimeout,
    RequestVote,
    RequestVoteReply,
    ResetElectionTimer,
    Restart,
    Restore,
    Role,
    Send,
    TimeoutNow,
    TransferRequest,
    TransferTimeout,
    Window,
)
from raft_ref.schema import (
    Array,
    Kind,
    MapOf,
    Nullable,
    Record,
    Scalar,
    SetOf,
    Shape,
    Sum,
    fields_of,
)
from raft_ref.types import AskedRead, ForwardedRead, Forwarding, Members, Reads, WaitingRead
from tests.support.random_steps import Way

WAY = Way(source=2, destination=1, term=3)
CLAIM = CommitClaim(2, 2)
ENTRY = Entry(2, "a")
PERSISTENT = PersistentState(3, 2, Log((Entry(1, "a"), ENTRY)))
MEMBERS = Members(frozenset({1, 3}), frozenset({1}), frozenset({2}))
ASKED = AskedRead(2, 1, 2)
READS = Reads(
    (WaitingRead(1, 2),), 3, 1, IndexMap(((2, 2),)), asked=(ASKED,), served=IndexMap(((2, 1),))
)
CONFIG = Config(id=1, servers=frozenset({1, 2, 3}), pipelining=Window(2), joint_consensus=True)
FORWARDING = Forwarding(2, (ForwardedRead(1, 2, 1),))

MESSAGES: Mapping[type, tuple[Any, ...]] = {
    RequestVote: (RequestVote(**WAY, last_log_index=2, last_log_term=2, committed=CLAIM),),
    RequestVoteReply: (RequestVoteReply(**WAY, vote_granted=True, committed=CLAIM),),
    AppendEntries: (
        AppendEntries(**WAY, prev_log_index=1, prev_log_term=1, entries=(ENTRY,), leader_commit=1),
    ),
    AppendEntriesReply: (
        AppendEntriesReply(**WAY, success=True, match_index=2),
        AppendEntriesReply(**WAY, success=False, match_index=0, hint=ConflictHint(2, 2)),
    ),
    PreVote: (PreVote(**WAY, last_log_index=2, last_log_term=2),),
    PreVoteReply: tuple(
        PreVoteReply(source=2, destination=1, term=term, vote_granted=True) for term in (2, 3, 4)
    ),
    TimeoutNow: (TimeoutNow(**WAY),),
    InstallSnapshot: (
        InstallSnapshot(**WAY, last_included_index=2, last_included_term=2, members=MEMBERS),
    ),
    ReadIndex: (ReadIndex(**WAY, id=2),),
    ReadIndexReply: (ReadIndexReply(**WAY, id=2, index=1),),
}
ROLES: Mapping[type, tuple[Any, ...]] = {
    Follower: (Follower(2),),
    Candidate: (Candidate(frozenset({1, 3})),),
    Leader: (
        Leader(IndexMap(((2, 2), (3, 3))), IndexMap(((2, 0), (3, 1))), frozenset({2}), 2, READS),
    ),
    PreCandidate: (PreCandidate(frozenset({1, 3})),),
}
EVENTS: Mapping[type, tuple[Any, ...]] = {
    ElectionTimeout: (ElectionTimeout(),),
    HeartbeatTimeout: (HeartbeatTimeout(),),
    ClientRequest: (ClientRequest("a"),),
    Receive: tuple(Receive(each) for kind in MESSAGES.values() for each in kind),
    Restart: (Restart(),),
    ContactLost: (ContactLost(),),
    QuorumCheck: (QuorumCheck(),),
    TransferRequest: (TransferRequest(2),),
    TransferTimeout: (TransferTimeout(),),
    Compact: (Compact(1),),
    ReadRequest: (ReadRequest(1),),
    LeaseExpired: (LeaseExpired(1),),
    ChangeRequest: (ChangeRequest(MEMBERS),),
    ApplyTurn: (ApplyTurn(),),
    RequestTimeout: (RequestTimeout(),),
}
OUTPUTS: Mapping[type, tuple[Any, ...]] = {
    Send: tuple(Send(each) for kind in MESSAGES.values() for each in kind),
    Apply: (Apply(2, ENTRY),),
    Appended: (Appended(2, 3),),
    NotLeader: (NotLeader(2),),
    ResetElectionTimer: (ResetElectionTimer(),),
    Restore: (Restore(2, 2),),
    ReadReady: (ReadReady(1, 2),),
    ReadLost: (ReadLost(1),),
    ChangeRefused: (ChangeRefused("change_pending"),),
}
STATES: Mapping[type, tuple[Any, ...]] = {
    Entry: (ENTRY, Entry(2, None, MEMBERS)),
    CommitClaim: (CLAIM,),
    ConflictHint: (ConflictHint(2, 2),),
    Log: (Log((ENTRY,), 1, 1, MEMBERS),),
    PersistentState: (PERSISTENT,),
    NodeState: tuple(NodeState(PERSISTENT, each, 1, 1) for kind in ROLES.values() for each in kind),
    Config: (CONFIG, replace(CONFIG, read_index=True)),
    Members: (MEMBERS,),
    Reads: (READS,),
    AskedRead: (ASKED,),
    Forwarding: (FORWARDING,),
    ForwardedRead: FORWARDING.waiting,
    WaitingRead: READS.waiting,
    Window: (Window(2, 3),),
}
SUM_TYPES: Mapping[str, tuple[Any, Mapping[type, tuple[Any, ...]]]] = {
    "Message": (Message, MESSAGES),
    "Role": (Role, ROLES),
    "Event": (Event, EVENTS),
    "Output": (Output, OUTPUTS),
}
KINDS: Mapping[type, tuple[Any, ...]] = {**MESSAGES, **ROLES, **EVENTS, **OUTPUTS, **STATES}

SERVERS = ("NodeId", "IndexMap", "Members", "Reads", "AskedRead")
COMMANDS = ("Payload", "Command", "Entry")
NESTED = ("Log", "PersistentState", "Role", "Message")
"""Words in the annotation of a field that holds servers, commands or, perhaps, either."""

type Reasons = Mapping[str, str]
"""By kind and field, ``Kind.field``: why a consumer leaves it out."""


def missing(sum_type: Any, samples: Iterable[type]) -> list[str]:
    """The members of a sum type that are not among ``samples``."""
    return [kind.__name__ for kind in get_args(sum_type) if kind not in samples]


def named(kind: type) -> list[str]:
    """The fields of a kind, each as ``Kind.field``."""
    return [f"{kind.__name__}.{field.name}" for field in fields(kind)]


def variants(value: Any) -> Iterator[tuple[str, Any]]:
    """By the name of each field: the value, with another value in this field alone."""
    for field in fields_of(type(value)):
        name = f"{type(value).__name__}.{field.name}"
        other = {field.name: _other(field.shape, getattr(value, field.name))}
        # Some switches need or exclude each other; another sample allows them.
        with suppress(*[ValueError] if isinstance(value, Config) else []):
            yield name, replace(value, **other)


def _other(shape: Shape, value: Any) -> object:
    """Another value of the same shape."""
    match shape:
        case Scalar(kind=Kind.SERVER):
            return value % 3 + 1
        case Scalar(scalar_type):
            return not value if scalar_type is bool else value + scalar_type(1)
        case Nullable(item):
            return None if value == _some(item) else _some(item)
        case Array(item):
            return (*value, _some(item))
        case SetOf():
            return value ^ {4}
        case MapOf():
            return value.with_index(2, value[2] + 1)
        case Sum(members) if Follower in members:
            return Candidate(frozenset({1})) if value == Follower(2) else Follower(2)
        case Sum():
            return replace(value, term=value.term + 1)
        case Record():
            return next(other for _, other in variants(value))
        case _:
            assert_never(shape)


def _some(shape: Shape) -> object:
    match shape:
        case Scalar(scalar_type):
            return scalar_type(3)
        case Record(kind):
            return KINDS[kind][0]
        case _:
            raise AssertionError(f"tests.support.every_kind lacks a value of {shape}")


def untold(consumer: Callable[[Any], object], kind: type, samples: Iterable[Any]) -> list[str]:
    """The fields of ``kind`` that make no difference to what ``consumer`` makes of ``samples``."""
    used = {
        name
        for sample in samples
        for name, other in variants(sample)
        if consumer(sample) != consumer(other)
    }
    return [name for name in named(kind) if name not in used]


def unread(reader: Callable[[Any], object], samples: Iterable[Any]) -> list[str]:
    """The fields with which a value is not the same again once ``reader`` has written and read it;
    the kind, if it never is."""
    found = []
    for sample in samples:
        if reader(sample) != sample:
            found.append(type(sample).__name__)
        found += [name for name, other in variants(sample) if reader(other) != other]
    return found
