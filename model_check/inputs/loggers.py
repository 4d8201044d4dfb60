"""Recognizes what logging libraries add to a line: times, levels, callers and colours.

Users write the JSON that raft-ref checks, such as a Raft server's steps, with their own logger. The
readers of those formats use this module to ignore the additions, and to compare field names however
they are spelt.
"""

import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Any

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


def binary_journal_message(entry: Mapping[str, Any]) -> str:
    """The message of an entry of ``journalctl -o json`` if it is an array of bytes, as it is for a
    line with colours; otherwise an empty string."""
    message = entry.get("MESSAGE")
    if not isinstance(message, list) or not all(
        type(it) is int and 0 <= it < 256 for it in message
    ):
        return ""
    return without_colours(bytes(message)).decode(errors="replace")
