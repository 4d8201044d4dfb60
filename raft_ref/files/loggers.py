"""The prefixes and wrappers that loggers and container runtimes add to a line."""

from __future__ import annotations

import codecs
import json
import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Any, NamedTuple

from raft_ref.files.limits import open_objects
from raft_ref.files.sources import decoded

# fmt: off
LOGGER_FIELDS = frozenset({
    "ts", "t", "time", "timestamp", "datetime", "date", "asctime", "created", "msecs", "instant",
    "timemillis", "relativecreated", "level", "lvl", "levelname", "levelno", "levelvalue",
    "loglevel", "severity", "priority", "v", "msg", "message", "caller", "source", "src", "file",
    "filename", "pathname", "line", "lineno", "linenumber", "func", "funcname", "function",
    "module", "modulepath", "class", "method", "target", "logger", "loggername", "loggerfqcn",
    "name", "component", "service", "app", "thread", "threadid", "threadname", "threadpriority",
    "taskname", "goroutine", "pid", "process", "processname", "host", "hostname", "pod",
    "container", "stream", "stack", "stacktrace", "excinfo", "endofbatch", "contextmap", "mdc",
    "span", "spans", "spanid", "traceid", "tags", "version", "ecsversion", "servicename",
    "loglogger", "processthreadname", "seq",
})
# fmt: on
"""The fields that loggers add to an object, as `plain` spells them."""

_LEVELS = ("level", "lvl", "levelname", "severity", "log.level", "loglevel", "L", "@level")
_SEPARATORS = str.maketrans("", "", "_-. @")
_COLOURS = re.compile(rb"\x1b\[[0-9;?]*[A-Za-z]")
_CRI = re.compile(rb"\d{4}-\d\d-\d\dT\S{8,30} (stdout|stderr) ([PF])(?: |$)")


@lru_cache(maxsize=4096)
def plain(name: str) -> str:
    """A name without what its spellings differ in: letter case and separators.

    >>> plain("voted_for") == plain("VotedFor") == plain("voted-for")
    True
    """
    return name.translate(_SEPARATORS).lower()


def has_level(value: Mapping[str, Any]) -> bool:
    """Whether an object has the level of a logger, and so may be any of its lines."""
    return not value.keys().isdisjoint(_LEVELS)


def is_logger_field(name: str) -> bool:
    """Whether loggers add a field of this name."""
    return name in LOGGER_FIELDS or name.startswith(("_", "@")) or plain(name) in LOGGER_FIELDS


def without_colours(text: bytes) -> bytes:
    """A text without the codes that colour it on a terminal."""
    return _COLOURS.sub(b"", text) if 27 in text else text


def cleaned(line: bytes) -> str:
    """A line as text, without colours, and without the zeros that a crash leaves in a file."""
    if 0 in line:  # also those of UTF-16, in a file that begins as UTF-8
        line = line.replace(b"\0", b"").removeprefix(codecs.BOM_UTF16_LE)
    return decoded(without_colours(line))


class Piece(NamedTuple):
    """A record of a container runtime: a line of its program, or a part of a long one."""

    stream: str
    text: bytes
    is_last: bool
    may_be_whole: bool = False
    """Whether it counts as a whole line if no other piece has begun one."""


def piece_of_line(line: bytes) -> Piece | None:
    """The piece in a line of Kubernetes' container runtime interface, if it is one."""
    found = _CRI.match(line)
    return found and Piece(found[1].decode(), line[found.end() :], found[2] == b"F")


def piece_of_object(value: Mapping[str, Any]) -> Piece | None:
    """The piece in an object of Docker's json-file driver or of journalctl, if it is one."""
    match value:
        case {"log": str(text), "stream": str(stream)}:
            data = _bytes(text.rstrip("\r\n"))
            # Collectors that pass Docker's objects on may drop the line end.
            is_last = text.endswith("\n")
            return Piece(stream, data, is_last, may_be_whole=is_last or _is_balanced(data))
        case {"MESSAGE": str() | list() as message}:
            is_split = value.get("_LINE_BREAK") == "line-max"
            is_partial = value.get("CONTAINER_PARTIAL_MESSAGE") == "true"
            is_last = value.get("CONTAINER_PARTIAL_LAST") == "true" or not (is_split or is_partial)
            writer = value.get("CONTAINER_ID") or value.get("_PID")
            return Piece(str(writer), _bytes(message), is_last)
        case _:
            return None


def _is_balanced(text: bytes) -> bool:
    quotes = text.replace(b"\\\\", b"").replace(b'\\"', b"").count(b'"')
    return quotes % 2 == 0 and open_objects(text) <= 0


def _bytes(message: str | list[Any]) -> bytes:
    """The journal gives a message that has control characters as an array of its bytes."""
    if isinstance(message, str):
        return message.encode(errors="backslashreplace")
    try:
        return bytes(message)
    except (TypeError, ValueError):
        return json.dumps(message).encode()
