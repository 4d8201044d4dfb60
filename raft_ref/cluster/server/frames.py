"""The frames that servers send each other: Raft messages, forwarded requests, and snapshots.

A request is forwarded to the leader *of a term*, and numbered, so that it is not appended twice if
its frame arrives twice, late, or after the leader has crashed; see `requests`.
"""

from dataclasses import dataclass
from typing import assert_never

from raft_ref.cluster.server.replies import Reply, size_of_reply
from raft_ref.messages import AppendEntries, InstallSnapshot, Message
from raft_ref.types import Command, Index, NodeId, Term

VERSION = 10
"""The version of the handshake, of frames and their encoding (see `wire`), and of the effects of
commands. Increase it when any of them changes."""

OVERHEAD = 100
"""The size that `size_of` adds for each frame, and for each entry in one."""


class Malformed(Exception):
    """A peer violates the protocol, or claims to be another server."""


@dataclass(frozen=True, slots=True)
class ForwardId:
    """Identifies a forwarded request among all of the server that forwards it."""

    incarnation: int
    """A number that the forwarding server draws at random whenever it starts."""
    number: int
    """Ascending within an incarnation."""


@dataclass(frozen=True, slots=True)
class RaftFrame:
    """A Raft message."""

    message: Message


@dataclass(frozen=True, slots=True)
class Forward:
    """A client's request, for the leader of ``term`` only."""

    id: ForwardId
    term: Term
    command: Command


@dataclass(frozen=True, slots=True)
class ForwardedReply:
    """The outcome of a forwarded request."""

    id: ForwardId
    reply: Reply | None
    """None if the request is in no log and never will be."""


@dataclass(frozen=True, slots=True)
class SnapshotOffer:
    """A leader's InstallSnapshot, with the size and the SHA-256 of its file; see `download`."""

    message: InstallSnapshot
    size: int
    checksum: bytes


@dataclass(frozen=True, slots=True)
class ChunkRequest:
    """Asks for a part of the snapshot with this checksum."""

    checksum: bytes
    offset: int
    length: int


@dataclass(frozen=True, slots=True)
class Chunk:
    """A part of the snapshot with this checksum."""

    checksum: bytes
    offset: int
    data: bytes


@dataclass(frozen=True, slots=True)
class SnapshotRejected:
    """All parts of a snapshot have arrived, and do not have its checksum."""

    checksum: bytes


@dataclass(frozen=True, slots=True)
class Reminder:
    """A leader reminds a follower whose log seems too short of what it has acknowledged in a term.

    Usually the follower's rejection was only late. Otherwise it runs from an older copy of its
    directory, and must stop.
    """

    term: Term
    index: Index


SnapshotFrame = SnapshotOffer | ChunkRequest | Chunk | SnapshotRejected

Frame = RaftFrame | Forward | ForwardedReply | SnapshotFrame | Reminder


def servers_in(source: NodeId, frame: Frame) -> frozenset[NodeId]:
    """The sender of a frame, and the members that it names."""
    servers = frozenset((source,))
    if isinstance(frame, RaftFrame) and isinstance(frame.message, AppendEntries):
        for entry in frame.message.entries:
            if entry.members is not None:
                servers |= entry.members.servers
    elif isinstance(frame, SnapshotOffer) and frame.message.members is not None:
        servers |= frame.message.members.servers
    return servers


def size_of(frame: Frame) -> int:
    """The approximate size of a frame in memory, in characters or bytes."""
    match frame:
        case RaftFrame(AppendEntries(entries=entries)):
            return OVERHEAD * (1 + len(entries)) + sum(entry.size for entry in entries)
        case RaftFrame() | SnapshotOffer() | ChunkRequest() | SnapshotRejected() | Reminder():
            return OVERHEAD
        case Chunk(_, _, data):
            return OVERHEAD + len(data)
        case Forward(_, _, command):
            return OVERHEAD + len(command)
        case ForwardedReply(_, reply):
            return OVERHEAD + size_of_reply(reply)
        case _:
            assert_never(frame)
