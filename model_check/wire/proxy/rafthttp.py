"""Extracts the Raft messages from one connection of rafthttp, etcd's transport over HTTP/1.1.

The recording proxy feeds in the bytes of both directions. The *caller* has opened the connection to
the *callee*, and sends single messages and snapshots by POST. Most messages go the other way: the
caller opens a stream by GET, and receives them as the endless body of the response.
"""

import re
from collections import deque
from collections.abc import Callable, Iterator
from typing import NamedTuple

import h11

from model_check.wire.proxy.framing import (
    Body,
    FramedBody,
    PipelineBody,
    message_stream,
    msgappv2_stream,
    one_frame,
)
from model_check.wire.proxy.raftpb import MemberId, RaftMessage, Undecodable

_POSTS: dict[bytes, Callable[[], Body]] = {
    b"/raft": PipelineBody,
    b"/raft/snapshot": lambda: FramedBody(one_frame()),
}
"""The parser of a POST's body, by path."""
_STREAMS = {b"/raft/stream/message": message_stream, b"/raft/stream/msgapp": msgappv2_stream}
"""The format of a stream, by its path without the member ID at the end."""
_PROBE = b"/raft/probing"
_MOST_UNANSWERED = 100


class Transit(NamedTuple):
    """A decoded message, with its cluster, its sender and its receiver."""

    cluster_id: bytes
    sender: MemberId
    receiver: MemberId
    message: RaftMessage


class _Request(NamedTuple):
    method: bytes
    path: bytes
    headers: dict[bytes, bytes]

    def member_id(self, header: bytes) -> MemberId:
        value = self.headers.get(header, b"")
        if not re.fullmatch(rb"[0-9a-f]{1,16}", value):
            raise Undecodable(f"a request has no member ID in the header {header.decode()}")
        return MemberId(int(value, 16))


class _Carrier(NamedTuple):
    """An HTTP body that carries Raft messages, and the members between which they travel."""

    body: Body
    request: _Request
    sender: MemberId
    receiver: MemberId | None
    """The receiver of all messages; None if each message names its own."""

    def transits(self, event: h11.Data | h11.EndOfMessage) -> Iterator[Transit]:
        """Yield the messages that a piece of the body, or its end, completes."""
        cluster_id = self.request.headers.get(b"x-etcd-cluster-id", b"")
        messages = self.body.feed(event.data) if isinstance(event, h11.Data) else self.body.end()
        for message in messages:
            yield Transit(cluster_id, self.sender, self.receiver or message.to, message)


class ConnectionTap:
    """Decodes one connection. After it has raised `Undecodable`, it must get no more bytes."""

    def __init__(self) -> None:
        self.caller_urls: list[str] = []
        """The peer URLs that the caller advertises, once a request has stated them."""
        self._unanswered: deque[_Request] = deque()
        # An h11 connection expects requests and responses to alternate. Here the two directions are
        # independent, so each request and each response has a parser of its own.
        self._request_parser = h11.Connection(h11.SERVER)
        self._response_parser: h11.Connection | None = None
        self._post: _Carrier | None = None
        self._stream: _Carrier | None = None

    def from_caller(self, data: bytes) -> Iterator[Transit]:
        """The messages that these bytes of requests complete."""
        while data:
            parser, received, data = self._request_parser, data, b""
            for event in _events(parser, received):
                if isinstance(event, h11.Request):
                    self._post = self._begin_request(event)
                elif self._post and isinstance(event, h11.Data | h11.EndOfMessage):
                    yield from self._post.transits(event)
                if isinstance(event, h11.EndOfMessage):
                    self._request_parser = h11.Connection(h11.SERVER)
                    data = parser.trailing_data[0]

    def from_callee(self, data: bytes) -> Iterator[Transit]:
        """The messages that these bytes of responses complete."""
        while data:
            parser = self._response_parser = self._response_parser or self._expect_response()
            received, data = data, b""
            for event in _events(parser, received):
                if isinstance(event, h11.Response):
                    request = self._unanswered.popleft()
                    self._stream = _stream_of(request) if event.status_code == 200 else None
                elif self._stream and isinstance(event, h11.Data):
                    yield from self._stream.transits(event)
                elif isinstance(event, h11.EndOfMessage):
                    self._response_parser = None
                    data = parser.trailing_data[0]

    def _begin_request(self, head: h11.Request) -> _Carrier | None:
        """Queue a request until its response comes. Return the carrier of a posted message."""
        request = _Request(head.method, head.target.partition(b"?")[0], dict(head.headers))
        if not head.target.startswith(b"/") or len(self._unanswered) >= _MOST_UNANSWERED:
            raise Undecodable("a connection has requests that etcd does not send")
        self._unanswered.append(request)
        if urls := request.headers.get(b"x-peerurls"):
            self.caller_urls = urls.decode("latin-1").split(",")
        if request.method == b"POST" and request.path in _POSTS:
            body = _POSTS[request.path]()
            return _Carrier(body, request, request.member_id(b"x-server-from"), None)
        if request.path.startswith(b"/raft/") and request.method == b"POST":
            raise Undecodable("a request has an unknown path below /raft")
        return None

    def _expect_response(self) -> h11.Connection:
        """Return a parser for the response to the oldest unanswered request."""
        if not self._unanswered:
            raise Undecodable("a member answers before it has a whole request")
        parser = h11.Connection(h11.CLIENT)
        # The method decides whether a response has a body.
        method = self._unanswered[0].method
        parser.send(h11.Request(method=method, target="/", headers=[("Host", "")]))
        return parser


def _stream_of(request: _Request) -> _Carrier | None:
    """The stream that a successful request has opened, if any."""
    if not request.path.startswith(b"/raft/") or request.path == _PROBE:
        return None
    body_format = _STREAMS.get(request.path.rpartition(b"/")[0])
    if body_format is None:
        raise Undecodable("a request has an unknown path below /raft")
    # The messages flow back to the caller, so the request's addressee is their sender.
    sender, receiver = map(request.member_id, (b"x-raft-to", b"x-server-from"))
    return _Carrier(FramedBody(body_format()), request, sender, receiver)


def _events(parser: h11.Connection, data: bytes) -> Iterator[h11.Event]:
    """The events that these bytes complete, up to the end of one request or response."""
    parser.receive_data(data)
    event: object = None
    try:
        while not isinstance(event, h11.EndOfMessage):
            if not isinstance(event := parser.next_event(), h11.Event):
                return
            yield event
    except h11.RemoteProtocolError:
        raise Undecodable("a connection does not speak HTTP/1.1") from None
