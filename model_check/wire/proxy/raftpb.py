"""Decodes the Raft messages of etcd 3.4 to 3.7, for the proxy that records them.

They are the protocol buffers of etcd's ``raftpb/raft.proto``, and the numbers in the code are the
field numbers of that file. A small decoder here takes the place of a protobuf library.
"""

from typing import NamedTuple, NewType

from model_check.encoding.parts import MOST

MemberId = NewType("MemberId", int)

MAX_REPEATED = 200_000
"""The limit on the fields of a message, each entry being a field. etcd sends at most 1 MiB of
entries, and no entry is under 6 bytes."""

_MESSAGE_TYPES = {
    2: "MsgProp",
    3: "MsgApp",
    4: "MsgAppResp",
    5: "MsgVote",
    6: "MsgVoteResp",
    7: "MsgSnap",
    8: "MsgHeartbeat",
    9: "MsgHeartbeatResp",
    13: "MsgTransferLeader",
    14: "MsgTimeoutNow",
    15: "MsgReadIndex",
    16: "MsgReadIndexResp",
    17: "MsgPreVote",
    18: "MsgPreVoteResp",
}
"""The names of the message types, by number. The other types never leave a server."""
_ENTRY_TYPES = dict(enumerate(("EntryNormal", "EntryConfChange", "EntryConfChangeV2")))
_CHANGE_TYPES = dict(enumerate(("AddNode", "RemoveNode", "UpdateNode", "AddLearnerNode")))
_VARINT = 0
_BYTES = 2
_FIXED_SIZES = {1: 8, 5: 4}
"""The sizes in bytes of protobuf's fixed-width encodings, by their wire type."""


class Undecodable(Exception):
    """Bytes are not what etcd sends. The text is recorded, so it must not quote users' data."""


class RaftConfChange(NamedTuple):
    """A change of one member."""

    type: str
    node: MemberId
    context: bytes = b""


class RaftEntry(NamedTuple):
    """An entry of the log."""

    type: str
    term: int
    log_index: int
    data: bytes
    changes: tuple[RaftConfChange, ...] = ()
    enters_joint: bool = False


class SnapshotMetadata(NamedTuple):
    """The last entry of a snapshot, and its configuration."""

    log_index: int
    term: int
    voters: list[MemberId]
    learners: list[MemberId]
    voters_outgoing: list[MemberId]


class RaftMessage(NamedTuple):
    """A Raft message. Its field ``from`` is left out: in a forwarded message, it is not the
    sender."""

    type: str
    to: MemberId
    term: int
    log_term: int
    log_index: int
    entries: list[RaftEntry]
    commit: int
    reject: bool = False
    reject_hint: int = 0
    context: bytes = b""
    snapshot: SnapshotMetadata | None = None


def decode_message(data: bytes) -> RaftMessage | None:
    """Decode a message; None for a keep-alive, which is a heartbeat without addresses."""
    fields = _ProtobufFields(data)
    kind = fields.name(1, _MESSAGE_TYPES, "message")
    to = MemberId(fields.number(2))
    # Field 3 is the sender.
    if kind == "MsgHeartbeat" and not to and not fields.number(3):
        return None
    return RaftMessage(
        kind,
        to,
        term=in_range(fields.number(4)),
        log_term=in_range(fields.number(5)),
        log_index=in_range(fields.number(6)),
        entries=[*map(decode_entry, fields.strings(7))],
        commit=in_range(fields.number(8)),
        reject=bool(fields.number(10)),
        reject_hint=in_range(fields.number(11)),
        context=fields.string(12),
        snapshot=_decode_metadata(_ProtobufFields(fields.string(9)).string(2))
        if kind == "MsgSnap"
        else None,
    )


def decode_entry(data: bytes) -> RaftEntry:
    """Decode a log entry, with its membership changes if it has any."""
    fields = _ProtobufFields(data)
    kind = fields.name(1, _ENTRY_TYPES, "entry")
    entry = RaftEntry(
        kind, in_range(fields.number(2)), in_range(fields.number(3)), fields.string(4)
    )
    if kind == "EntryNormal":
        return entry
    change = _ProtobufFields(entry.data)
    if kind == "EntryConfChange":
        change_type = change.name(2, _CHANGE_TYPES, "change")
        node = MemberId(change.number(3))
        return entry._replace(changes=(RaftConfChange(change_type, node, change.string(4)),))
    # A ConfChangeV2: field 2 lists the changes, and field 1 asks for a joint configuration if set.
    changes = tuple(
        RaftConfChange(single.name(1, _CHANGE_TYPES, "change"), MemberId(single.number(2)))
        for single in map(_ProtobufFields, change.strings(2))
    )
    return entry._replace(changes=changes, enters_joint=len(changes) > 1 or change.number(1) != 0)


def in_range(number: int) -> int:
    """Return a term or an index; raise `Undecodable` if it is too large for a recording."""
    if number > MOST:
        raise Undecodable("a term or an index is above 2^53 - 1")
    return number


def _decode_metadata(data: bytes) -> SnapshotMetadata:
    fields = _ProtobufFields(data)
    configuration = _ProtobufFields(fields.string(1))
    voters, learners, outgoing = (
        [*map(MemberId, configuration.numbers(field))] for field in (1, 2, 3)
    )
    return SnapshotMetadata(
        in_range(fields.number(2)), in_range(fields.number(3)), voters, learners, outgoing
    )


class _ProtobufFields:
    """The fields of a protocol buffer, by their numbers. If a single-valued field occurs several
    times, its last value counts."""

    def __init__(self, data: bytes) -> None:
        self._values: dict[int, list[int | bytes]] = {}
        offset = 0
        for _ in range(MAX_REPEATED):
            if offset == len(data):
                return
            key, offset = _varint(data, offset)
            # A key's lowest three bits give the encoding, and the others the field's number.
            value, offset = _value(data, offset, key & 7)
            self._values.setdefault(key >> 3, []).append(value)
        raise Undecodable(f"a message has {MAX_REPEATED:,} fields or more")

    def number(self, field: int) -> int:
        value = self._values.get(field, (0,))[-1]
        if not isinstance(value, int):
            raise Undecodable("a message has bytes in place of a number")
        return value

    def numbers(self, field: int) -> list[int]:
        """Return the numbers of a repeated field. etcd never uses the packed encoding."""
        values = self._values.get(field, ())
        numbers = [value for value in values if isinstance(value, int)]
        if len(numbers) < len(values):
            raise Undecodable("a message has bytes in place of a number")
        return numbers

    def string(self, field: int) -> bytes:
        return (self.strings(field) or [b""])[-1]

    def strings(self, field: int) -> list[bytes]:
        values = self._values.get(field, ())
        strings = [value for value in values if isinstance(value, bytes)]
        if len(strings) < len(values):
            raise Undecodable("a message has a number in place of bytes")
        return strings

    def name(self, field: int, names: dict[int, str], subject: str) -> str:
        """Return the name of an enum field's value. ``subject`` is for the error message."""
        name = names.get(self.number(field))
        if name is None:
            raise Undecodable(f"the type of one {subject} is unknown")
        return name


def _value(data: bytes, offset: int, wire_type: int) -> tuple[int | bytes, int]:
    """Return the value at ``offset``, and the offset after it."""
    if wire_type == _VARINT:
        return _varint(data, offset)
    size, offset = (
        _varint(data, offset) if wire_type == _BYTES else (_FIXED_SIZES.get(wire_type, -1), offset)
    )
    if not 0 <= size <= len(data) - offset:
        raise Undecodable("a message is no protocol buffer")
    return data[offset : offset + size], offset + size


def _varint(data: bytes, offset: int) -> tuple[int, int]:
    """Return the variable-length integer at ``offset``, and the offset after it.

    >>> _varint(bytes([0x96, 0x01]), 0)
    (150, 2)
    """
    value = shift = 0
    for byte in data[offset : offset + 10]:
        value |= (byte & 0x7F) << shift
        shift += 7
        offset += 1
        if byte < 0x80:
            return value, offset
    raise Undecodable("a message is no protocol buffer")
