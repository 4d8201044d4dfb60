r"""Encodes commands of the key-value store as text, and text as the payload of log entries.

A command is a tuple of words, which are byte strings, as in the Redis protocol: ``SET key value``.
Its text is a JSON array. A word that is not UTF-8 is written as ``{"base64": ...}``, so that traces
are readable and every byte survives:

>>> as_text((b"SET", b"k", b"v"))
'["SET","k","v"]'
>>> as_text((b"GET", bytes([255])))
'["GET",{"base64":"/w=="}]'
>>> as_words('["GET",{"base64":"/w=="}]')
(b'GET', b'\xff')

A log entry holds all commands that were waiting when it was appended, in the order in which they
are applied. So Raft replicates one entry for many commands.

>>> as_entry(['["GET","k"]', '["DEL","k"]'])
'[["GET","k"],["DEL","k"]]'
"""

from base64 import b64decode, b64encode
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import msgspec

from raft_ref.types import Command

type Words = tuple[bytes, ...]
"""A command: its name and its arguments."""

MAX_TEXT = 64 * 1024
"""The longest text of a command, and of all commands in one entry, in bytes."""


class _Binary(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A word that is not UTF-8."""

    base64: str


_encoder = msgspec.json.Encoder()
_TEXT = msgspec.json.Decoder(tuple[str | _Binary, ...])
_ENTRY = msgspec.json.Decoder(tuple[tuple[str | _Binary, ...], ...])


class InvalidCommand(ValueError):
    """A text does not encode a command, or an entry does not encode commands."""


def as_text(words: Words) -> str:
    """The text of a command."""
    try:
        return _encoder.encode([word.decode() for word in words]).decode()
    except UnicodeDecodeError:
        return _encoder.encode([_encoded(word) for word in words]).decode()


def as_words(text: str) -> Words:
    """The command with this text. Raises `InvalidCommand`."""
    try:
        return tuple(map(_decoded, _TEXT.decode(text)))
    except (msgspec.DecodeError, ValueError) as error:
        raise InvalidCommand(f"not a command: {error}") from None


def as_entry(texts: Iterable[str]) -> Command:
    """The payload of an entry that holds the commands with these texts."""
    return f"[{','.join(texts)}]"


def as_commands(entry: Command) -> tuple[Words, ...]:
    """The commands in the payload of an entry. Raises `InvalidCommand`."""
    try:
        commands = _ENTRY.decode(entry)
        decode: Callable[[Any], bytes] = _decoded if "{" in entry else str.encode
        return tuple([tuple(map(decode, command)) for command in commands])
    except (msgspec.DecodeError, ValueError) as error:
        raise InvalidCommand(f"not a list of commands: {error}") from None


def grouped[T](requests: Iterable[T], text_of: Callable[[T], str]) -> Iterator[list[T]]:
    """Splits requests into consecutive groups, each of which fits into one entry."""
    group: list[T] = []
    size = 0
    for request in requests:
        more = len(text_of(request).encode())
        if group and size + more > MAX_TEXT:
            yield group
            group = []
            size = 0
        group.append(request)
        size += more
    if group:
        yield group


def _encoded(word: bytes) -> str | _Binary:
    try:
        return word.decode()
    except UnicodeDecodeError:
        return _Binary(b64encode(word).decode())


def _decoded(item: str | _Binary) -> bytes:
    return item.encode() if isinstance(item, str) else b64decode(item.base64, validate=True)
