"""Refuses what no correct server would send, before a live server hands it to its Raft.

A *frame* is one message between two servers. `wire` decodes it and checks its types, and then calls
these functions for the checks that involve several fields. Each raises `Malformed`.
"""

from typing import assert_never

from raft_ref.cluster.server.commands import MAX_TEXT, InvalidCommand, as_words
from raft_ref.cluster.server.frames import (
    Chunk,
    ChunkRequest,
    Forward,
    ForwardedReply,
    Frame,
    Malformed,
    RaftFrame,
    Reminder,
    SnapshotOffer,
    SnapshotRejected,
)
from raft_ref.cluster.server.state_machine import refusal
from raft_ref.config import Config
from raft_ref.messages import AppendEntries, Message
from raft_ref.types import NodeId, Term
from raft_ref.wellformed import MalformedEvent, check_message


def require_one_command(text: str) -> None:
    """Refuse a command that a correct server would not have forwarded."""
    if len(text.encode()) > MAX_TEXT:
        raise Malformed(f"a forwarded command of more than {MAX_TEXT} bytes")
    try:
        refused = refusal(as_words(text))
    except InvalidCommand as error:
        raise Malformed(f"an invalid forwarded command: {error}") from None
    if refused is not None:
        raise Malformed(f"an invalid forwarded command: {refused.reason}")


def require_possible(
    message: Message, config: Config, source: NodeId, named: frozenset[NodeId], most: int
) -> None:
    """Refuse a Raft message that ``source`` cannot have sent. It may name new servers.

    ``most`` is the limit on the bytes of an entry.
    """
    try:
        check_message(message, receiver=config.id, known=config.known | named)
    except MalformedEvent as error:
        raise Malformed(str(error)) from None
    if message.source != source:
        raise Malformed(f"server {source} has sent a message of server {message.source}")
    if isinstance(message, AppendEntries):
        commands = [entry.payload for entry in message.entries if entry.payload is not None]
        if any(entry.members and entry.payload is not None for entry in message.entries):
            raise Malformed("an entry with both a command and members")
        longest = max((len(command.encode()) for command in commands), default=0)
        if longest > most:
            raise Malformed(f"an entry of {longest:,} bytes; the limit is {most:,}")


def term_in(frame: Frame) -> Term:
    """The term that a frame names; 0 if it names none."""
    match frame:
        case RaftFrame(message) | SnapshotOffer(message):
            return message.term
        case Forward(_, term) | Reminder(term):
            return term
        case ForwardedReply() | ChunkRequest() | Chunk() | SnapshotRejected():
            return 0
        case _:
            assert_never(frame)
