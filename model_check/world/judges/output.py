"""Reads the lines that the servers of a simulated cluster have printed.

The *world*, the Go program that simulates a user's cluster, puts the time and the server before
each line, as in ``[1234.5 ms server 2] error: bad record``.
"""

import re
from collections.abc import Iterable
from typing import NamedTuple

_LINE = re.compile(r"\[(?P<ms>[\d.]+) ms server (?P<id>\d+)\] (?:[\d/:.TZ+ -]{8,} )?(?P<text>.*)")
"""Matches a line of the world's output. The groups leave out the time that a logger adds."""
_ALARM = re.compile(r"(?i)\b(?:w(?:rn|arn|arning)|err|error|ftl|fatal|corrupt\w*)\b")
_OF_NETWORK = re.compile(r"(?i)connect|\bdial|time(?:d )?out|deadline|broken pipe|unreachable")
"""Matches the complaints that any fault of the network causes."""
UNEXPECTED = re.compile(r"(?i)\b(?:exception|panicked)\b")
"""Matches the complaints about an error that the code does not handle, whatever its source."""


class PrintedLine(NamedTuple):
    """A line of a server's output, with its time in milliseconds."""

    time: float
    server: int
    text: str


def lines_in(output: Iterable[str]) -> list[PrintedLine]:
    """Return the servers' lines among those of the world's ``output``."""
    found = filter(None, map(_LINE.match, output))
    return [PrintedLine(float(it["ms"]), int(it["id"]), it["text"]) for it in found]


def is_complaint(text: str) -> bool:
    """Return whether a line is a warning or an error."""
    return bool(_ALARM.search(text))


def is_alarming(text: str) -> bool:
    """Return whether a line complains of more than any fault of the network causes."""
    return is_complaint(text) and bool(UNEXPECTED.search(text) or not _OF_NETWORK.search(text))
