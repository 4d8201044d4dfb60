"""JSON objects that go on over several lines, of which the first or each may have a prefix."""

from __future__ import annotations

import re

from raft_ref.files.limits import open_objects

_BEGINS = re.compile(rb'[\s\[,]*\{\s*(?:"|$)')
_GOES_ON = re.compile(rb'[\s"\]},]|\{\s*$')
_FIRST_FIELD = re.compile(rb'([^"{]{0,300}[^"{\s])\s++"(?:[^"\\]++|\\.)*+"\s*+:')
_VARYING = re.compile(rb"\d{2,}|(?<=[.:])\d")
"""The numbers of a time. A single digit may be that of a server, as in ``node-1 |``."""


def begins_object(line: bytes) -> bool:
    """Whether a line opens an object that the next lines may go on with."""
    return bool(line.rstrip().endswith(b"{") or _BEGINS.match(line)) and open_objects(line) > 0


class BegunRecord:
    """The beginning of a record."""

    __slots__ = ("_prefix", "depth", "length", "number", "parts")

    def __init__(self, number: int) -> None:
        self.number, self.length, self.depth = number, 0, 0
        self.parts: list[bytes] = []
        self._prefix: re.Pattern[bytes] | None = None

    def continuation(self, line: bytes) -> bytes | None:
        """The part of the next line that belongs to the record; None if it is none of its lines."""
        if len(self.parts) == 1 and (field := _FIRST_FIELD.match(line)):
            pattern = re.compile(rb"\d+".join(map(re.escape, _VARYING.split(field[1]))))
            self._prefix = pattern if pattern.match(self.parts[0]) else None
        if self._prefix is None:
            return line if _GOES_ON.match(line) else None
        found = self._prefix.match(line)
        return found and line[found.end() :]
