"""Finds the messages in the four kinds of HTTP bodies that etcd's members exchange.

A format is a generator. It yields how many bytes it needs next, and is sent them; or it yields a
message. `FramedBody` runs it on bytes as they arrive.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Protocol, TypeAlias

from model_check.wiretap.proxy.raftpb import (
    MAX_REPEATED,
    RaftMessage,
    Undecodable,
    decode_entry,
    decode_message,
    in_range,
)
from raft_ref.files.limits import size

MAX_MESSAGE = 16 << 20
"""The most bytes that are kept to decode a message. By default, etcd accepts values of 1.5 MiB."""

BodyFormat: TypeAlias = Generator[int | RaftMessage, bytes, None]
_KEEP_ALIVE, _ENTRIES, _WHOLE = b"\0", b"\1", b"\2"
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
        """None yet."""
        _limited(len(self._data) + len(data))
        self._data += data
        return iter(())

    def end(self) -> Iterator[RaftMessage]:
        """The message."""
        return filter(None, [decode_message(bytes(self._data))])


class FramedBody:
    """A `Body` with frames. Bytes after the end of its format are not kept."""

    def __init__(self, body_format: BodyFormat) -> None:
        self._format, self._data = body_format, bytearray()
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
        """None: the receiver drops a frame that is cut off, too."""
        return iter(())


def one_frame() -> BodyFormat:
    """A length and a message. A snapshot begins so, and the database follows."""
    if message := decode_message((yield _limited(_number((yield 8))))):
        yield message


def message_stream() -> BodyFormat:
    """The stream for everything but entries and snapshots."""
    while True:
        yield from one_frame()


def msgappv2_stream() -> BodyFormat:
    """The stream for entries. A frame that continues the one before has no term and no index."""
    before: RaftMessage | None = None
    while True:
        kind = yield 1
        if kind == _KEEP_ALIVE:
            continue
        if kind == _WHOLE:
            before = decode_message((yield _limited(_number((yield 8)))))
        elif kind == _ENTRIES and before:
            before = yield from _continuation(before)
        else:
            raise Undecodable("a stream of entries has an unknown frame")
        if before:
            yield before


def _continuation(before: RaftMessage) -> Generator[int, bytes, RaftMessage]:
    count, entries, total = _number((yield 8)), [], 0
    if count > MAX_REPEATED:
        raise Undecodable(f"a message has over {MAX_REPEATED:,} entries")
    for _ in range(count):
        length = _number((yield 8))
        total = _limited(total + length)
        entries.append(decode_entry((yield length)))
    previous = before.entries[-1].log_index if before.entries else before.log_index
    commit = in_range(_number((yield 8)))
    return RaftMessage("MsgApp", before.to, before.term, before.term, previous, entries, commit)


def _number(data: bytes) -> int:
    return int.from_bytes(data, "big")


def _limited(length: int) -> int:
    if length > MAX_MESSAGE:
        raise Undecodable(f"a message is longer than {size(MAX_MESSAGE)}")
    return length
