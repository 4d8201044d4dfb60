"""An incremental parser, with limits, for the Redis commands that clients send to the store.

Give `CommandParser.feed` the bytes as they arrive, and call `next_command` until it returns None.

A command is an array of bulk strings, so nothing is nested. Each length is checked when its header
arrives. No memory is allocated for announced data: the parser holds only bytes that have arrived,
and one command may not exceed the limits.

As in Redis, a command may also be *inline*: a line of words. A web page could make a browser send
such lines to a server on loopback, in the body of a request. So a line of HTTP is an error.

Error messages are those of Redis where Redis has one.
"""

import re

from raft_ref.cluster.io.limits import Bytes, ClientLimits
from raft_ref.cluster.server.numbers import as_integer

MAX_WORDS = 1024 * 1024
"""The longest array, as in Redis."""

WORD_OVERHEAD: Bytes = 64
"""The memory that a word takes beyond its content: an object, and a place in a list."""

MAX_INLINE: Bytes = 64 * 2**10
"""The longest inline command, as in Redis."""

MAX_UNAUTHENTICATED = 10, 16 * 2**10
"""The most words, and the longest one, of a client that has yet to give the password."""

_SHORT_COUNTS = {b"*%d\r\n" % count: count for count in range(1, 10)}
_INLINE_START = re.compile(rb"""[A-Za-z\s"']""")
_BLANK = re.compile(rb"\s*\n")
_INLINE_WORD = re.compile(
    rb"""\s*+([^\s"']*+)(?:"((?:[^"\\]|\\.)*+)"|'((?:\\'|[^'])*+)')?(?=\s|\Z)""", re.DOTALL
)
_ESCAPE = re.compile(rb"\\(x[0-9a-fA-F]{2}|.)", re.DOTALL)
_ESCAPED = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"b": b"\b", b"a": b"\a"}
_HTTP = re.compile(rb"(?i:post|host:)(\s|\Z)|\S+ \S+ HTTP/\d\.\d\Z")

_MAX_HEADER = 32
"""The longest header, in bytes: a type and a number."""


class ProtocolError(ValueError):
    """The input is not a command or exceeds a limit. What follows it cannot be parsed."""


class CommandParser:
    """The parser state of one connection."""

    def __init__(self, limits: ClientLimits) -> None:
        self._max_bulk: Bytes = limits.proto_max_bulk_len
        self._max_query: Bytes = limits.client_query_buffer_limit
        self._short: Bytes = min(512, self._max_bulk, self._max_query)
        self.is_trusted = True
        """False while the client has yet to give the password."""
        self._unread = bytearray()
        self._at = 0
        """The offset of the first byte that was not parsed yet."""
        self._words: list[bytes] = []
        """The complete words of an unfinished command."""
        self._parsed: Bytes = 0
        """The length of the unfinished command so far, headers included."""
        self._missing = 0
        """The number of words that the unfinished command lacks; 0 between commands."""
        self._length: int | None = None
        """The length of the next word, once its header has been parsed."""

    @property
    def held(self) -> Bytes:
        """The memory taken by unparsed input and by the words of an unfinished command."""
        words = self._parsed + WORD_OVERHEAD * len(self._words)
        return len(self._unread) - self._at + words

    def feed(self, content: bytes) -> None:
        """Add input."""
        del self._unread[: self._at]
        self._at = 0
        self._unread += content

    def next_command(self) -> tuple[bytes, ...] | None:
        """The next command; None if it is incomplete.

        Raises:
            ProtocolError: if the input is not a command, or exceeds a limit.
        """
        if self._at == len(self._unread):
            return None
        if self._missing == 0 and (short := self._short_command()) is not None:
            return short
        while self._missing == 0:  # neither an empty array nor an empty line is a command
            if _INLINE_START.match(self._unread, self._at):
                words = self._inline()
                # None is an incomplete line, and () an empty one, which is skipped.
                if words != ():
                    return words
                continue
            length = self._header(b"*", "mbulk count string", "invalid multibulk length", MAX_WORDS)
            if length is None:
                return None
            if not self.is_trusted and length > MAX_UNAUTHENTICATED[0]:
                raise ProtocolError("unauthenticated multibulk length")
            self._missing = max(length, 0)
            self._parsed = 0
        while self._missing:
            word = self._next_word()
            if word is None:
                return None
            self._words.append(word)
            self._missing -= 1
        command = tuple(self._words)
        self._words = []
        self._parsed = 0
        return command

    def _short_command(self) -> tuple[bytes, ...] | None:
        """The next command, if it is complete and as most are: within all limits, by far."""
        start = self._at
        window = bytes(self._unread[start : start + self._short])
        # Such a command is "*2", "$3", "GET", "$1", "x", each followed by CRLF: after the count,
        # lengths and words alternate. If a word contains CRLF, its length does not match.
        count = _SHORT_COUNTS.get(window[:4], 0)
        lines = window.split(b"\r\n", 2 * count + 1)
        words = lines[2:-1:2]
        if not 0 < count == len(words) or lines[1:-1:2] != [b"$%d" % len(each) for each in words]:
            return None
        self._at = start + len(window) - len(lines[-1])
        return tuple(words)

    def _inline(self) -> tuple[bytes, ...] | None:
        """The words of the next line that has any; None if it is incomplete."""
        blank = _BLANK.match(self._unread, self._at)
        if blank is not None:
            self._at = blank.end()
            return ()
        end = self._unread.find(b"\n", self._at, self._at + MAX_INLINE)
        if end < 0:
            if len(self._unread) - self._at >= MAX_INLINE:
                raise ProtocolError("too big inline request")
            return None
        line = bytes(self._unread[self._at : end]).strip()
        self._at = end + 1
        if _HTTP.match(line):
            raise ProtocolError("this port is for the Redis protocol, not for HTTP")
        return _inline_words(line)

    def _next_word(self) -> bytes | None:
        if self._length is None:
            invalid = "invalid bulk length"
            self._length = self._header(b"$", "bulk count string", invalid, self._max_bulk)
            if self._length is None:
                return None
            if self._length < 0:
                raise ProtocolError(invalid)
            if not self.is_trusted and self._length > MAX_UNAUTHENTICATED[1]:
                raise ProtocolError("unauthenticated bulk length")
            if self._parsed + self._length > self._max_query:
                raise ProtocolError(f"a command of more than {self._max_query} bytes")
        start, end = self._at, self._at + self._length
        if len(self._unread) < end + 2:
            return None
        if self._unread[end : end + 2] != b"\r\n":
            raise ProtocolError("a bulk string is longer than announced")
        self._at = end + 2
        self._parsed += self._length + 2
        self._length = None
        return bytes(self._unread[start:end])

    def _header(self, kind: bytes, name: str, invalid: str, most: int) -> int | None:
        """The number in the next header, which begins with ``kind``; None if it is incomplete."""
        start = self._at
        if len(self._unread) == start:
            return None
        if self._unread[start] != kind[0]:
            found = chr(self._unread[start])
            shown = found if found.isprintable() else f"\\x{ord(found):02x}"
            raise ProtocolError(f"expected '{kind.decode()}', got '{shown}'")
        end = self._unread.find(b"\r\n", start, start + _MAX_HEADER)
        if end < 0:
            if len(self._unread) - start >= _MAX_HEADER:
                raise ProtocolError(f"too big {name}")
            return None
        number = as_integer(bytes(self._unread[start + 1 : end]))
        if number is None or number > most:
            raise ProtocolError(invalid)
        self._parsed += end + 2 - start
        self._at = end + 2
        return number


def _inline_words(line: bytes) -> tuple[bytes, ...]:
    """The words of a line without surrounding whitespace, with quotes and escapes as in Redis."""
    if b'"' not in line and b"'" not in line:
        return tuple(line.split())
    words = []
    at = 0
    while at < len(line):
        found = _INLINE_WORD.match(line, at)
        if found is None:
            raise ProtocolError("unbalanced quotes in request")
        plain, double, single = found.groups(b"")
        words.append(plain + _ESCAPE.sub(_unescaped, double) + single.replace(b"\\'", b"'"))
        at = found.end()
    return tuple(words)


def _unescaped(found: re.Match[bytes]) -> bytes:
    escape = found[1]
    return bytes([int(escape[1:], 16)]) if len(escape) == 3 else _ESCAPED.get(escape, escape)
