"""Recognises the format of a file of a history by its beginning."""

import re
from collections.abc import Iterator, Sequence
from itertools import chain
from pathlib import Path
from typing import Literal

from model_check.inputs.loggers import without_colours
from model_check.inputs.sources import InputFile
from model_check.linearizability.jepsen import events
from model_check.linearizability.jepsen.events import SkippedLines
from raft_ref.support.limits import MAX_LINE

type HistoryFormat = Literal["raft-ref", "edn", "edn-in-log", "json", "columns"]
"""All but the first are Jepsen's. ``columns`` are those of ``history.txt`` and of its log."""

_EDN = re.compile(rb"(?:[\s,\[(]++|;.*+|(?:\^|#(?=\S))[^\s,\[({]*+)*+\{(?:[\s,]++|;.*+)*+:")
"""A map of keywords, after any brackets, comments, tags and metadata."""
_MAY_BE_EDN = re.compile(rb"[\s,\[(]*+(?:;|#_|\{[^{}]*:type\s)")
"""A comment, a discarded form, or an event whose first key is no keyword. No logger begins so."""
_SIGNS: Sequence[tuple[HistoryFormat, re.Pattern[bytes]]] = (
    ("raft-ref", re.compile(rb'invoked\\*"\s*:(?!\s*(?:true|false))')),
    (
        "columns",
        re.compile(rb"(?:\t|\\t|#011|\d |:nemesis ) *:(?:invoke|info) *(?:[\t\\#]|(?<= ):)"),
    ),
    ("json", re.compile(rb'type\\*"\s*:\s*\\*":?(?i:invoke)\\*"')),
)
_FIRST_EVENT = re.compile(rb'[^}]*index"?:? ?0\b')
"""Matches a text whose first event has the index 0, and so begins a run."""
_LINE_ENDS = (b"\n", b"\r\n", b"\r")
_MAP = re.compile(rb":type :invoke\b")


class HistoryFile(InputFile):
    """A file whose format is known from its beginning."""

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        self.skipped = SkippedLines()
        self._head: list[bytes] = []
        self._line_ends = bytearray()
        """For each line, the position of its end in `_LINE_ENDS`."""
        self._rest = super().chunks()
        self.has_events = True
        """Whether its beginning has an operation or an invocation."""
        self.format = self._recognised()
        self.begins_run = bool(self._head and _FIRST_EVENT.match(self._head[0]))

    def chunks(self) -> Iterator[bytes]:
        """The text in pieces. It can be read only once."""
        return chain(self._head, self._rest)

    def release(self) -> None:
        """Close the file until it is read, if it can be opened again."""
        if self.path.is_file():
            self._head = []
            self._rest = super().chunks()
            self._line_ends.clear()

    def _with_line_feeds(self, text: bytes) -> bytes:
        if b"\r" in text:
            self._line_ends.extend(map(_LINE_ENDS.index, re.findall(rb"\r\n?|\n", text)))
        else:
            self._line_ends.extend(bytes(text.count(b"\n")))
        return super()._with_line_feeds(text)

    def _end_before(self, number: int) -> str:
        """The line end before the line with this number, as the file has it."""
        return _LINE_ENDS[self._line_ends[number - 2]].decode() if number > 1 else ""

    def _recognised(self) -> HistoryFormat:
        length = 0
        has_map = False
        for chunk in self._rest:
            self._head.append(chunk)
            length += len(chunk)
            if length == len(chunk) and _EDN.match(chunk):
                self.has_events = b":invoke" in chunk
                return "edn"
            # The format whose sign comes first in the text wins.
            first: HistoryFormat | None = None
            text = without_colours(chunk)
            end = len(text)
            for name, sign in _SIGNS:
                if found := sign.search(text, 0, end):
                    first = name
                    end = found.start()
            if first:
                return first
            has_map = has_map or _MAP.search(chunk) is not None
            if length > MAX_LINE // 4:
                break
        self.has_events = has_map
        if has_map and _MAY_BE_EDN.match(self._head[0]):
            return "edn"
        return "edn-in-log" if has_map else "raft-ref"

    def events(self) -> Iterator[events.JepsenEvent]:
        """The events in a file of Jepsen's."""
        if self.format == "columns":
            return events.column_events(self, self.skipped)
        if self.format == "json":
            return events.json_events(self, self.skipped)
        lines = self.lines() if self.format == "edn" else events.maps_in_log(self, self.skipped)
        return events.edn_events(self, lines, self.skipped, self._end_before)
