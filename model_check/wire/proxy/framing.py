"""Splits the HTTP bodies that etcd's members exchange into Raft messages, for the recording proxy.

There are four kinds of bodies: a single message, a snapshot, the general stream, and the stream of
entries (msgappv2). The last three are parsed by a `BodyFormat`, a generator that yields either a
message or the number of bytes that it needs next. So ``data = yield 8`` reads eight bytes.
`FramedBody` runs such a generator on bytes as they arrive.
"""

from collections.abc import Generator, Iterator
from typing import Protocol

from model_check.wire.proxy.raftpb import (
    MAX_REPEATED,
    RaftMessage,
    Undecodable,
    decode_entry,
    decode_message,
    in_range,
)
from raft_ref.support.limits import size

MAX_MESSAGE = 16 << 20
"""The most bytes that are kept to decode a message. By default, etcd accepts values of 1.5 MiB."""

type BodyFormat = Generator[int | RaftMessage, bytes]
_KEEP_ALIVE = b"\0"
_ENTRIES = b"\1"
_WHOLE = b"\2"
"""The kinds of frames of msgappv2."""


class Body(Protocol):
    """The body of one request or response. Both methods raise `Undecodable`."""

    def feed(self, data: bytes) -> Iterator[RaftMessage]:
        """The messages that these bytes complete."""

    def end(self) -> Iterator[RaftMessage]:
        """The messages that the end of the body completes."""


class PipelineBody:
    """A `Body` that is one message."""

    def __init__(self) -> None:
        self._data = bytearray()

    def feed(self, data: bytes) -> Iterator[RaftMessage]:
        """Buffer the bytes, and return no message: it is complete only at the end of the body."""
        _checked_length(len(self._data) + len(data))
        self._data += data
        return iter(())

    def end(self) -> Iterator[RaftMessage]:
        """Decode the buffered bytes, and return their message."""
        return filter(None, [decode_message(bytes(self._data))])


class FramedBody:
    """A `Body` with frames. Bytes after the end of its format are not kept."""

    def __init__(self, body_format: BodyFormat) -> None:
        self._format = body_format
        self._data = bytearray()
        self._step: int | RaftMessage | None = next(body_format)

    def feed(self, data: bytes) -> Iterator[RaftMessage]:
        """The messages that these bytes complete."""
        self._data += data
        while (step := self._step) is not None:
            taken = b""
            if isinstance(step, RaftMessage):
                yield step
            elif step <= len(self._data):
                taken = bytes(self._data[:step])
                del self._data[:step]
            else:
                return
            try:
                self._step = self._format.send(taken)
            except StopIteration:
                self._step = None
        self._data.clear()

    def end(self) -> Iterator[RaftMessage]:
        """Return no message: the receiver, too, drops a frame that is cut off."""
        return iter(())


def one_frame() -> BodyFormat:
    """Parse an 8-byte length and a message. A snapshot begins so, and the database follows."""
    length = _checked_length(_big_endian((yield 8)))
    if message := decode_message((yield length)):  # None for a keep-alive
        yield message


def message_stream() -> BodyFormat:
    """Parse the stream for everything but entries and snapshots."""
    while True:
        yield from one_frame()


def msgappv2_stream() -> BodyFormat:
    """Parse the stream for entries. A frame is a whole message, or continues the last message."""
    before: RaftMessage | None = None
    while True:
        kind = yield 1
        if kind == _KEEP_ALIVE:
            continue
        if kind == _WHOLE:
            length = _checked_length(_big_endian((yield 8)))
            before = decode_message((yield length))
        elif kind == _ENTRIES and before:
            before = yield from _continuation(before)
        else:
            raise Undecodable("a stream of entries has an unknown frame")
        if before:
            yield before


def _continuation(before: RaftMessage) -> Generator[int, bytes, RaftMessage]:
    """Parse a frame that has only entries and a commit index. It continues the message ``before``:
    if that ended at index 7 in term 2, the result has prevLogIndex=7 and prevLogTerm=2."""
    count = _big_endian((yield 8))
    entries = []
    total = 0
    if count > MAX_REPEATED:
        raise Undecodable(f"a message has over {MAX_REPEATED:,} entries")
    for _ in range(count):
        length = _big_endian((yield 8))
        total = _checked_length(total + length)
        entries.append(decode_entry((yield length)))
    previous = before.entries[-1].log_index if before.entries else before.log_index
    commit = in_range(_big_endian((yield 8)))
    return RaftMessage("MsgApp", before.to, before.term, before.term, previous, entries, commit)


def _big_endian(data: bytes) -> int:
    return int.from_bytes(data, "big")


def _checked_length(length: int) -> int:
    if length > MAX_MESSAGE:
        raise Undecodable(f"a message is longer than {size(MAX_MESSAGE)}")
    return length
