"""Reads what the servers of the world have printed, and chooses the lines that a story shows."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from model_check.recorded.threaded.runs import HarnessRun
from model_check.recorded.threaded.sources import without_numbers

MOST_CHOSEN = 3
_LINE = re.compile(r"\[(?P<ms>[\d.]+) ms server (?P<id>\d+)\] (?:[\d/:.TZ+ -]{8,} )?(?P<text>.*)")
"""Matches a line of the world's output. The groups leave out the time that a logger adds."""
_ALARM = re.compile(r"(?i)\b(?:w(?:rn|arn|arning)|err|error|ftl|fatal|corrupt\w*)\b")
_OF_NETWORK = re.compile(r"(?i)connect|\bdial|time(?:d )?out|deadline|broken pipe|unreachable")
"""Matches the complaints that any fault of the network causes."""
_UNEXPECTED = re.compile(r"(?i)\b(?:exception|panicked)\b")
"""Matches the complaints about an error that the code does not handle, whatever its source."""
_UNHELPFUL = re.compile(r"$|panic: signal|exit status|goroutine \d|.*raftref/goroutines/|\s+at ")
"""Matches the lines about a crash that the kit has printed, and the frames of a stack."""


class PrintedLine(NamedTuple):
    """A line of a server's output, with its time in milliseconds."""

    time: float
    server: int
    text: str


def printed_lines(run: HarnessRun, until: float) -> list[PrintedLine]:
    """Return the lines of ``run`` up to a time; none if its output was not kept."""
    if not ((path := run.files.get("harness")) and path.exists()):
        return []
    with path.open(encoding="utf-8", errors="replace") as file:
        found = (it for it in map(_LINE.match, file) if it and float(it["ms"]) <= until)
        return [PrintedLine(float(it["ms"]), int(it["id"]), it["text"]) for it in found]


def chosen_lines(
    lines: Sequence[PrintedLine], usual_output: str, crashed: int | None = None
) -> list[PrintedLine]:
    """Return the last line of each of the rarest kinds of warnings and errors, in their order,
    but no kind that the ``usual_output`` has. Exceptions count as the rarest kinds. Among equally
    rare kinds, the later ones are closer to the finding. The last lines of a server that has
    ``crashed`` without a stack follow."""
    usual = {without_numbers(it["text"]) for it in _LINE.finditer(usual_output)}
    alarming = [it for it in lines if _is_alarming(it.text)]
    kinds = [without_numbers(line.text) for line in alarming]
    times, last = Counter(kinds), dict(zip(kinds, alarming, strict=True))
    rarest = sorted(last.keys() - usual, key=lambda kind: (times[kind], -last[kind].time, kind))
    rarest.sort(key=lambda kind: not _UNEXPECTED.search(kind))
    own = [it for it in lines if it.server == crashed and not _UNHELPFUL.match(it.text)]
    own = own[-MOST_CHOSEN:]
    return sorted({last[kind] for kind in rarest[:MOST_CHOSEN]} - {*own}) + own


def _is_alarming(text: str) -> bool:
    return bool(_ALARM.search(text) and (_UNEXPECTED.search(text) or not _OF_NETWORK.search(text)))
