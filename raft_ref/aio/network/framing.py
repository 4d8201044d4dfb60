"""Finds the messages in the bytes that a Raft writes. The receiver gets the bytes unchanged."""

from __future__ import annotations

import io
import json
import pickle
import re
import sys
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any, NamedTuple, TypeAlias
from urllib.parse import parse_qsl

from raft_ref.aio.errors import refuse_here
from raft_ref.aio.server import Server

Frame: TypeAlias = tuple[int, Any]
"""The length of a frame, and its message."""

DELIMITERS = b"\r\n\0 \x1e\x03\x04"
_HTTP = re.compile(rb"HTTP/1\.\d \d|[A-Z]+ \S+ HTTP/1\.\d\r\n")
_JSON = re.compile(r'\{\s*"|\[\s*(?:"|\{|\d+,|true|false)')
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
        body, size = b"", -1
        while size:
            if (line_end := data.find(b"\r\n", end)) < 0:
                return None
            size = int(data[end:line_end], 16)
            end = line_end + size + 4
            body += data[line_end + 2 : end - 2]
    else:
        size = int(dict(headers).get(b"content-length") or 0)
        body, end = data[end : end + size], end + size
    message = HttpMessage(start.decode("latin-1").split(" ", 2), headers, body, end)
    return message if complete and end <= len(data) else None


class Decoder:
    """Decodes with `Server.decode`, or else as JSON, pickle or MessagePack."""

    def __init__(self, server: Server) -> None:
        is_custom = type(server).decode is not Server.decode
        self._custom: Callable[[bytes], Any] | None = server.decode if is_custom else None
        self.error: Exception | None = None
        """The last exception of `Server.decode`."""

    def whole(self, data: bytes) -> Any:
        """The message in a datagram or body; the bytes themselves if they cannot be decoded."""
        frame = self.first(data, [len(data)])
        return frame[1] if frame else data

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
        return _pickle(data) or _message_pack(data) or _json(data)

    def _http(self, data: bytes) -> Frame | None:
        if (message := parse_http(data)) is None:
            return None
        if (b"upgrade", b"websocket") in message.headers:
            refuse_here("opens a WebSocket", "Replace the transport by self.call() or self.send()")
        body = self.whole(message.body)
        if message.start[0].startswith("HTTP"):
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
    return end, [header, message] if re.search("[A-Za-z]{4}", header) else message


def _pickle(data: bytes) -> Frame | None:
    for found in re.finditer(rb"\x80[\x02-\x05]", data[:16]):
        with suppress(Exception):  # an incomplete pickle may raise anything
            stream = io.BytesIO(data[found.start() :])
            message = pickle.load(stream)  # noqa: S301 - the Raft under test has just made it
            return found.start() + stream.tell(), message
    return None


def _message_pack(data: bytes) -> Frame | None:
    if (msgpack := sys.modules.get("msgpack")) is None:
        return None
    for start in 0, 4, 2, 8, 5, 1:
        with suppress(ValueError, TypeError, msgpack.UnpackException):
            unpacker = msgpack.Unpacker(io.BytesIO(data[start:]), raw=False, strict_map_key=False)
            message = unpacker.unpack()
            is_record = isinstance(message, dict) and all(isinstance(key, str) for key in message)
            if message and (is_record or (isinstance(message, list) and message[:2] != [0, 0])):
                return start + unpacker.tell(), message
    return None
