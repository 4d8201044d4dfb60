"""Finds where each message ends in the bytes that a Raft writes to a connection, and decodes it.

The checker delivers and loses whole messages, and reads their fields. But TCP carries only bytes,
and the Raft's format is unknown. So `Decoder` tries the user's own ``decode``, or else the common
formats: JSON, pickle, MessagePack, HTTP and others. A *frame* is the bytes of one message, with any
length before it or delimiter after it. The receiver gets those bytes unchanged.
"""

import ast
import gzip
import io
import json
import pickle
import re
import sys
import zlib
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any, NamedTuple
from urllib.parse import parse_qsl

from raft_ref.aio.errors import refuse_here
from raft_ref.aio.server import Server
from raft_ref.support.signatures import signature_of

type Frame = tuple[int, Any]
"""The length of a frame, and its message."""

DELIMITERS = b"\r\n\0 \x1e\x03\x04"
_HTTP = re.compile(rb"HTTP/1\.\d \d|[A-Z]+ \S+ HTTP/1\.\d\r\n")
_JSON = re.compile(r'\{\s*"|\[\s*(?:"|\{|\d+,|true|false)')
_LITERAL = re.compile(rb"[^{]{0,16}(\{)'\w+': ")
_ZLIB = re.compile(rb"\x78[\x01\x5e\x9c\xda]")
_LONGEST_HEADER = 64
_decode_json = json.JSONDecoder().raw_decode


class HttpMessage(NamedTuple):
    """A request or response, and its length with all framing."""

    start: list[str]
    headers: list[tuple[bytes, bytes]]
    body: bytes
    length: int


def parse_http(data: bytes) -> HttpMessage | None:
    """The HTTP/1.1 message with which ``data`` begins, or None if it is incomplete."""
    head, complete, _ = data.partition(b"\r\n\r\n")
    start, *lines = head.split(b"\r\n")
    parts = (line.partition(b":") for line in lines)
    headers = [(name.lower(), value.strip()) for name, _, value in parts]
    end = len(head) + 4
    if (b"transfer-encoding", b"chunked") in headers:
        body = b""
        size = -1
        while size:
            if (line_end := data.find(b"\r\n", end)) < 0:
                return None
            size = int(data[end:line_end], 16)
            end = line_end + size + 4
            body += data[line_end + 2 : end - 2]
    else:
        size = int(dict(headers).get(b"content-length") or 0)
        body = data[end : end + size]
        end = end + size
    message = HttpMessage(start.decode("latin-1").split(" ", 2), headers, body, end)
    return message if complete and end <= len(data) else None


class Decoder:
    """Decodes with `Server.decode`, or else as JSON, pickle, MessagePack, XML-RPC or a literal."""

    def __init__(self, server: Server) -> None:
        is_custom = type(server).decode is not Server.decode
        self._custom: Callable[[bytes], Any] | None = server.decode if is_custom else None
        self.error: Exception | None = None
        """The last exception of `Server.decode`."""
        self._server = server
        self.dispatchers: list[Any] = []
        """The server's XML-RPC servers."""

    def whole(self, data: bytes) -> Any:
        """The message in a datagram or body; the bytes themselves if they cannot be decoded."""
        frame = self.first(data, [len(data)])
        return frame[1] if frame else data

    def last(self, data: bytes) -> Any:
        """The message in the bytes with which a stream ends, as an HTTP response may."""
        if data.startswith(b"HTTP/") and (message := parse_http(data)):
            return self.whole(data[message.length :])
        return data

    def named(self, method: str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        """The arguments of a call by the names of its handler's parameters, if those are needed
        and known. The caller has the same handlers as the receiver."""
        if not any(isinstance(each, int) for each in args):
            return None
        owners = [
            *(each.instance for each in self.dispatchers),
            getattr(self._server, "node", None),
        ]
        functions = [each.funcs.get(method) for each in self.dispatchers]
        for handler in *functions, *(getattr(each, method, None) for each in owners):
            with suppress(TypeError, ValueError):
                return signature_of(handler).bind_partial(*args, **kwargs).arguments  # type: ignore[arg-type]
        return None

    def first(self, data: bytes, ends: Iterable[int]) -> Frame | None:
        """The first frame, if it is complete. ``ends`` are the positions at which writes ended."""
        if _HTTP.match(data):
            return self._http(data)
        if self._custom:
            for end in ends:
                try:
                    if (message := self._custom(data[:end])) is not None:
                        return end, message
                except Exception as error:
                    self.error = error
            return None
        if data.startswith(b"<?xml") and "xmlrpc.client" in sys.modules:
            return self._xml_rpc(data)
        frame = self._compressed(data) or _pickle(data) or _message_pack(data)
        return frame or _literal(data, ends) or _json(data)

    def _compressed(self, data: bytes) -> Frame | None:
        if found := _ZLIB.search(data, 0, 10):
            with suppress(zlib.error):
                content = (stream := zlib.decompressobj()).decompress(data[found.start() :])
                if stream.eof:
                    return len(data) - len(stream.unused_data), self.whole(content)
        return None

    def _xml_rpc(self, data: bytes) -> Frame | None:
        client = sys.modules["xmlrpc.client"]
        try:
            values, method = client.loads(data, use_builtin_types=True)
        except client.Fault as fault:
            return len(data), {"fault": fault.faultString}
        except Exception:  # it is incomplete
            return None
        decoded = [self.whole(each) if isinstance(each, bytes) else each for each in values]
        if method is None:
            return len(data), decoded[0]
        return len(data), [method, self.named(method, values, {}) or decoded]

    def _http(self, data: bytes) -> Frame | None:
        if (message := parse_http(data)) is None:
            return None
        if (b"upgrade", b"websocket") in message.headers:
            refuse_here("opens a WebSocket", "Replace the transport by self.call() or self.send()")
        is_response = message.start[0].startswith("HTTP")
        headers = dict(message.headers)
        has_length = headers.keys() & {b"content-length", b"transfer-encoding"}
        # The statuses 1xx, 204 and 304 have no body.
        if is_response and not has_length and not re.fullmatch("1..|[23]04", message.start[1]):
            return None  # it ends with the stream
        is_gzip = headers.get(b"content-encoding") == b"gzip"
        body = self.whole(gzip.decompress(message.body) if is_gzip else message.body)
        if is_response:
            return message.length, body
        path, _, query = message.start[1].partition("?")
        form = parse_qsl(f"{query}&{body.decode('latin-1')}" if isinstance(body, bytes) else query)
        fields: dict[str, Any] = dict(form)
        for name, text in form:
            with suppress(ValueError):
                fields[name] = json.loads(text)
        return message.length, [path, fields, body]


def _json(data: bytes) -> Frame | None:
    text = data.decode("latin-1")
    if (found := _JSON.search(text, 0, _LONGEST_HEADER)) is None:
        return None
    start = found.start()
    if (
        text[start] == "["
        and text[start - 1 : start] < "\t"
        and start
        and _JSON.match(text, start + 1)
    ):
        start += 1  # the bracket is the last byte of a length
    try:
        message, end = _decode_json(text, start)
    except ValueError:
        return None
    header = text[:start]
    if header.isprintable():  # otherwise a NUL or a newline may begin the next length
        end = len(data) - len(data[end:].lstrip(DELIMITERS))
    # A word before the JSON may be the message's type, so keep it.
    return end, [header, message] if re.search("[A-Za-z]{4}", header) else message


def _literal(data: bytes, ends: Iterable[int]) -> Frame | None:
    """A dict as `str` prints it."""
    if found := _LITERAL.match(data):
        for end in ends:
            with suppress(ValueError, SyntaxError):
                return end, ast.literal_eval(data[found.start(1) : end].decode())
    return None


def _pickle(data: bytes) -> Frame | None:
    # A pickle begins with its protocol's number, perhaps after a short header.
    for found in re.finditer(rb"\x80[\x02-\x05]", data[:16]):
        with suppress(Exception):  # an incomplete pickle may raise anything
            stream = io.BytesIO(data[found.start() :])
            message = pickle.load(stream)  # noqa: S301 - the Raft under test has just made it
            return found.start() + stream.tell(), message
    return None


def _message_pack(data: bytes) -> Frame | None:
    if (msgpack := sys.modules.get("msgpack")) is None:
        return None
    # The usual sizes of a header. Its bytes may also decode, so accept only what looks like a
    # message.
    for start in 0, 4, 2, 8, 5, 1:
        with suppress(ValueError, TypeError, msgpack.UnpackException):
            unpacker = msgpack.Unpacker(io.BytesIO(data[start:]), raw=False, strict_map_key=False)
            message = unpacker.unpack()
            is_record = isinstance(message, dict) and all(isinstance(key, str) for key in message)
            if message and (is_record or (isinstance(message, list) and message[:2] != [0, 0])):
                return start + unpacker.tell(), message
    return None
