"""Encodes *frames*, the messages between live Raft servers: a four-byte length, then MessagePack.

Each kind of frame is a `Struct` with limits on each field, written as an array that begins with the
number of its kind. Lengths and numbers are checked while a frame is decoded, before any object is
built from it. Then a Raft message is checked as a whole, as the core checks it.

The largest frame that servers send (see `replication`) is encoded in about 0.5 ms and decoded in 5
ms. That is far less than an election timeout, so both are done in the event loop.

A frame is *malformed* if it cannot be decoded, is too large, or cannot occur in this cluster. Then
its sender violates the protocol, and the connection is closed. Other versions of the format are
refused in the `handshake`; see `frames.VERSION`.
"""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from operator import attrgetter
from typing import Annotated, Any, Union, assert_never
from zlib import crc32

import msgspec
from msgspec import Meta, Struct

from raft_ref.cluster.io.frame_checks import require_one_command, require_possible, term_in
from raft_ref.cluster.server.commands import MAX_TEXT
from raft_ref.cluster.server.compaction import MAX_CHUNK
from raft_ref.cluster.server.frames import (
    Chunk,
    ChunkRequest,
    Forward,
    ForwardedReply,
    ForwardId,
    Frame,
    Malformed,
    RaftFrame,
    Reminder,
    SnapshotFrame,
    SnapshotOffer,
    SnapshotRejected,
    servers_in,
)
from raft_ref.cluster.server.replies import Reply
from raft_ref.config import Config
from raft_ref.messages import InstallSnapshot, Message, PreVote, PreVoteReply
from raft_ref.schema import Array, Kind, Nullable, Record, Scalar, Shape, fields_of, members_of
from raft_ref.types import Entry, Members, NodeId, Term

MAX_FRAME = 8 * 2**20
"""In bytes: twice the size of the longest AppendEntries (see `replication`)."""

MAX_FRAME_ENTRIES = 2**14
"""The most entries in one AppendEntries. An entry of 3 bytes takes 100 in memory."""

MAX_ENTRY = 2 * MAX_TEXT
"""The longest payload of an entry, in bytes. It may hold several commands of clients."""

MAX_NUMBER = 2**52
"""The highest term or index accepted from another server, far beyond what a cluster reaches.
Storage and traces can represent numbers twice as high."""

MAX_RISE = 2**32
"""The most by which the term of a frame may exceed this server's own. With an election every half
second, a term rises that far in 68 years. All servers would adopt a forged higher term, so a single
forged message could use up all terms, and no election could ever follow."""

MAX_SERVERS = 1024
"""The most voters, and the most learners, in a configuration."""

MAX_SNAPSHOT = 2**40
"""The largest snapshot, in bytes. One for which the disk has no room is refused, too."""

LENGTH_SIZE = 4

_TLS_HANDSHAKE = b"\x16\x03"
"""The first bytes of every TLS connection. As a length they would be too large."""

_Node = Annotated[int, Meta(ge=0, le=2**63 - 1)]
"""The number of a server: any that its database can store."""
_Limited = Annotated[int, Meta(ge=0, le=MAX_NUMBER)]
"""A term or an index."""
_Number = Annotated[int, Meta(ge=0, lt=2**53)]
_Command = Annotated[str, Meta(max_length=MAX_ENTRY)]
_Servers = Annotated[frozenset[_Node], Meta(max_length=MAX_SERVERS)]
_Checksum = Annotated[bytes, Meta(min_length=32, max_length=32)]
_Offset = Annotated[int, Meta(ge=0, le=MAX_SNAPSHOT)]

type _Convert = Callable[[Any], Any]


class _Forward(Struct, frozen=True, tag=-1, array_like=True, forbid_unknown_fields=True):
    incarnation: _Number
    number: _Number
    term: _Number
    command: str


class _ForwardedReply(Struct, frozen=True, tag=-2, array_like=True, forbid_unknown_fields=True):
    incarnation: _Number
    number: _Number
    reply: Reply | None


class _Offer(Struct, frozen=True, tag=-3, array_like=True, forbid_unknown_fields=True):
    message: msgspec.Raw
    size: Annotated[int, Meta(ge=1, le=MAX_SNAPSHOT)]
    checksum: _Checksum


class _ChunkRequest(Struct, frozen=True, tag=-4, array_like=True, forbid_unknown_fields=True):
    checksum: _Checksum
    offset: _Offset
    length: Annotated[int, Meta(ge=1, le=MAX_CHUNK)]


class _Chunk(Struct, frozen=True, tag=-5, array_like=True, forbid_unknown_fields=True):
    checksum: _Checksum
    offset: _Offset
    data: Annotated[bytes, Meta(min_length=1, max_length=MAX_CHUNK)]
    crc: _Number


class _Rejected(Struct, frozen=True, tag=-6, array_like=True, forbid_unknown_fields=True):
    checksum: _Checksum


class _Reminder(Struct, frozen=True, tag=-7, array_like=True, forbid_unknown_fields=True):
    term: _Limited
    index: _Limited


class _Members(Struct, frozen=True, forbid_unknown_fields=True):
    """`Members` with limits. They are encoded as a map, which msgspec does by itself."""

    voters: Annotated[frozenset[_Node], Meta(min_length=1, max_length=MAX_SERVERS)]
    outgoing: _Servers
    learners: _Servers


def _members(found: _Members | None) -> Members | None:
    return Members(found.voters, found.outgoing, found.learners) if found else None


_NEVER_SET = {(InstallSnapshot, "round"), (PreVote, "committed"), (PreVoteReply, "committed")}
"""The core leaves these fields at their defaults, and the protocol has no place for them."""


@dataclass(frozen=True, slots=True)
class _WireKind:
    """The encoding of one kind of message, derived from its declaration in the core."""

    kind: type[Message]
    struct: type[Struct]
    names: tuple[str, ...]
    values: Callable[[Message], tuple[Any, ...]]
    """The function from a message to the values of its fields."""
    converted: tuple[tuple[int, _Convert, _Convert], ...]
    """For each field whose value is not encoded as it is: its place, the function from its value
    to what is encoded, and the inverse."""

    @classmethod
    def of(cls, kind: type[Message], tag: int) -> _WireKind:
        declared = [each for each in fields_of(kind) if (kind, each.name) not in _NEVER_SET]
        struct = msgspec.defstruct(
            f"_{kind.__name__}",
            [(each.name, _type_of(each.shape)) for each in declared],
            tag=tag,
            frozen=True,
            array_like=True,
            forbid_unknown_fields=True,
        )
        names = tuple(each.name for each in declared)
        both = ((at, _writer(each.shape), _reader(each.shape)) for at, each in enumerate(declared))
        converted = tuple(each for each in both if each[1:] != (_identity, _identity))
        return cls(kind, struct, names, attrgetter(*names), converted)

    def to_struct(self, message: Message) -> Struct:
        values = list(self.values(message))
        for at, write, _ in self.converted:
            values[at] = write(values[at])
        return self.struct(*values)

    def from_struct(self, found: Struct) -> Message:
        values = msgspec.structs.asdict(found)
        for at, _, read in self.converted:
            values[self.names[at]] = read(values[self.names[at]])
        return self.kind(**values)


def _type_of(shape: Shape) -> Any:
    """The encoded type of values of this shape. A record is an array of its fields."""
    match shape:
        case Scalar(kind=Kind.SERVER):
            return _Node
        case Scalar(kind=Kind.COMMAND):
            return _Command
        case Scalar(scalar_type):
            return _Limited if scalar_type is int else scalar_type
        case Nullable(item):
            return Union[_type_of(item), None]  # noqa: UP007 - the type is dynamic
        case Array(item):
            items = tuple[_type_of(item), ...]  # type: ignore[misc, valid-type] # dynamic
            return Annotated[items, Meta(max_length=MAX_FRAME_ENTRIES)]
        case Record(value_type) if value_type is Members:
            return _Members
        case Record(value_type):
            types = tuple(_type_of(each.shape) for each in fields_of(value_type))
            return tuple[types]  # type: ignore[valid-type] # dynamic
        case _:
            raise TypeError(f"fields of messages cannot have this shape: {shape}")


def _writer(shape: Shape) -> _Convert:
    """The function from values of this shape to what is encoded."""
    match shape:
        case Nullable(Record(value_type)) if value_type is not Members:
            values = _values_of(value_type)
            return lambda value: None if value is None else values(value)
        case Array(Record(value_type)):
            values = _values_of(value_type)
            return lambda items: tuple(map(values, items))
        case _:
            return _identity


def _reader(shape: Shape) -> _Convert:
    """The function from what was encoded to values of this shape."""
    match shape:
        case Nullable(Record(value_type)) if value_type is Members:
            return _members
        case Nullable(Record(value_type)):
            return lambda found: None if found is None else value_type(*found)
        case Array(Record(value_type)) if value_type is Entry:
            return lambda found: tuple([Entry(t, text, m and _members(m)) for t, text, m in found])
        case _:
            return _identity


def _values_of(value_type: type) -> _Convert:
    """The function from a record, of two or more scalars or sets, to the tuple of its fields."""
    return attrgetter(*(each.name for each in fields_of(value_type)))


def _identity(value: Any) -> Any:
    return value


# Raft's messages have the tags from 1 on. The other frames, above, have negative ones.
_KINDS = tuple(_WireKind.of(kind, tag) for tag, kind in enumerate(members_of(Message), start=1))
_BY_KIND: Mapping[type, _WireKind] = {each.kind: each for each in _KINDS}
_BY_STRUCT: Mapping[type, _WireKind] = {each.struct: each for each in _KINDS}

_encoder = msgspec.msgpack.Encoder(order="deterministic")
_decoder: msgspec.msgpack.Decoder[Struct] = msgspec.msgpack.Decoder(
    Union[
        (
            *_BY_STRUCT,
            _Forward,
            _ForwardedReply,
            _Offer,
            _ChunkRequest,
            _Chunk,
            _Rejected,
            _Reminder,
        )
    ]
)
_offered: msgspec.msgpack.Decoder[Struct] = msgspec.msgpack.Decoder(
    _BY_KIND[InstallSnapshot].struct
)
_UNREADABLE = (msgspec.DecodeError, UnicodeDecodeError, RecursionError)


def with_length(content: bytes) -> bytes:
    """Prefix the content of a frame with its length."""
    return len(content).to_bytes(LENGTH_SIZE, "big") + content


def encode_frame(frame: Frame) -> bytes:
    """Encode a frame, prefixed with its length."""
    return with_length(_encoder.encode(_as_struct(frame)))


def _as_struct(frame: Frame) -> Struct:
    match frame:
        case RaftFrame(message):
            if type(message) not in _BY_KIND:
                raise TypeError(f"{type(message).__name__} is not a kind of message")
            return _BY_KIND[type(message)].to_struct(message)
        case Forward(identifier, term, command):
            return _Forward(identifier.incarnation, identifier.number, term, command)
        case ForwardedReply(identifier, reply):
            return _ForwardedReply(identifier.incarnation, identifier.number, reply)
        case _:
            return _as_struct_of_snapshots(frame)


def _as_struct_of_snapshots(frame: SnapshotFrame | Reminder) -> Struct:
    match frame:
        case SnapshotOffer(message, size, checksum):
            encoded = _encoder.encode(_BY_KIND[InstallSnapshot].to_struct(message))
            return _Offer(msgspec.Raw(encoded), size, checksum)
        case ChunkRequest(checksum, offset, length):
            return _ChunkRequest(checksum, offset, length)
        case Chunk(checksum, offset, data):
            return _Chunk(checksum, offset, data, crc32(data))
        case SnapshotRejected(checksum):
            return _Rejected(checksum)
        case Reminder(term, index):
            return _Reminder(term, index)
        case _:
            assert_never(frame)


async def read_frame(reader: asyncio.StreamReader, most: int = MAX_FRAME) -> bytes:
    """Read the content of the next frame.

    Raises:
        asyncio.IncompleteReadError, OSError: if the connection ends.
        Malformed: if the frame is longer than ``most`` bytes. Then its content is not read.
    """
    prefix = await reader.readexactly(LENGTH_SIZE)
    return await reader.readexactly(decode_length(prefix, most))


def decode_length(prefix: bytes | bytearray, most: int = MAX_FRAME) -> int:
    """The length of a frame. Raises `Malformed` if it is longer than ``most``."""
    if prefix.startswith(_TLS_HANDSHAKE):
        raise Malformed("the peer uses TLS, and this server has no certificates")
    length = int.from_bytes(prefix, "big")
    if length > most:
        raise Malformed(f"a frame of {length:,} bytes; the limit is {most:,}")
    return length


def decode_frame(content: bytes, config: Config, source: NodeId, current_term: Term) -> Frame:
    """Decode and validate a frame from ``source``, received in ``current_term``.

    Raises:
        Malformed: if it is invalid, or ``source`` cannot have sent it.
    """
    try:
        frame = _as_frame(_decoder.decode(content))
    except _UNREADABLE as error:
        raise Malformed(str(error)) from None
    if isinstance(frame, RaftFrame | SnapshotOffer):
        require_possible(frame.message, config, source, servers_in(source, frame), MAX_ENTRY)
    highest = min(MAX_NUMBER, current_term + MAX_RISE)
    term = term_in(frame)
    if term > highest:
        raise Malformed(
            f"term {term} is impossible: the highest that this server accepts is {highest}"
        )
    return frame


def _as_frame(decoded: Struct) -> Frame:
    if (kind := _BY_STRUCT.get(type(decoded))) is not None:
        return RaftFrame(kind.from_struct(decoded))
    match decoded:
        case _Forward(incarnation, number, term, command):
            require_one_command(command)
            return Forward(ForwardId(incarnation, number), term, command)
        case _ForwardedReply(incarnation, number, reply):
            return ForwardedReply(ForwardId(incarnation, number), reply)
        case _:
            return _as_frame_of_snapshots(decoded)


def _as_frame_of_snapshots(decoded: Struct) -> SnapshotFrame | Reminder:
    match decoded:
        case _Offer(encoded, size, checksum):
            message = _BY_KIND[InstallSnapshot].from_struct(_offered.decode(encoded))
            if not isinstance(message, InstallSnapshot) or message.members is None:
                raise Malformed("a snapshot without members")
            return SnapshotOffer(message, size, checksum)
        case _ChunkRequest(checksum, offset, length):
            return ChunkRequest(checksum, offset, length)
        case _Chunk(checksum, offset, data, crc):
            if crc32(data) != crc:
                raise Malformed(f"the chunk at byte {offset:,} of a snapshot has a wrong checksum")
            return Chunk(checksum, offset, data)
        case _Rejected(checksum):
            return SnapshotRejected(checksum)
        case _:
            assert isinstance(decoded, _Reminder)
            return Reminder(decoded.term, decoded.index)
