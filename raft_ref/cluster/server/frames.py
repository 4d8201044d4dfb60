"""The frames that servers send each other: Raft messages, and forwarded requests.

A request is forwarded to the leader *of a term*, and numbered, so that it is not appended twice if
its frame arrives twice, late, or after the leader has crashed; see `requests`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias, assert_never

from raft_ref.cluster.server.replies import Count, Done, Failed, Reply, Value
from raft_ref.messages import AppendEntries, Message
from raft_ref.types import Command, Term

VERSION = 8
"""The version of frames and of their encoding (see `wire`). Increase it when either changes:
servers of different versions refuse each other's connections. Frames of version 2 were JSON."""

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


Frame: TypeAlias = RaftFrame | Forward | ForwardedReply


def size_of(frame: Frame) -> int:
    """The approximate size of a frame in memory, in characters or bytes."""
    match frame:
        case RaftFrame(AppendEntries(entries=entries)):
            return OVERHEAD * (1 + len(entries)) + sum(entry.size for entry in entries)
        case RaftFrame():
            return OVERHEAD
        case Forward(_, _, command):
            return OVERHEAD + len(command)
        case ForwardedReply(_, reply):
            return OVERHEAD + _size_of_reply(reply)
        case _:
            assert_never(frame)


def _size_of_reply(reply: Reply | None) -> int:
    match reply:
        case Value(bytes() as data):
            return len(data)
        case Failed(_, reason):
            return len(reason)
        case Value() | Done() | Count() | None:
            return 0
