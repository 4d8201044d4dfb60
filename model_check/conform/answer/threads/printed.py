"""Chooses the lines of the servers' own output that help to explain a finding.

The *world*, the Go program that simulates a user's cluster, keeps what the servers print, as in
``[1234.5 ms server 2] error: bad record``. The *story* of a finding, its list of steps, has room
for only a few such lines. So this module picks rare warnings and errors. Lines are of one *kind* if
they differ only in numbers. The ``usual_output`` is that of a run without a finding.
"""

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import chain
from math import inf
from posixpath import basename

from model_check.world.judges.output import (
    UNEXPECTED,
    PrintedLine,
    is_alarming,
    is_complaint,
    lines_in,
)
from model_check.world.judges.story import StoryEvent
from model_check.world.runs import HarnessRun
from model_check.world.sources import without_numbers

MOST_CHOSEN = 3
_UNHELPFUL = re.compile(r"$|panic: signal|exit status|goroutine \d|.*raftref/goroutines/|\s+at ")
"""Matches the lines about a crash that the kit has printed, and the frames of a stack."""


def printed_lines(run: HarnessRun, until: float) -> list[PrintedLine]:
    """Return the lines of ``run`` up to a time; none if its output was not kept."""
    if not ((path := run.files.get("harness")) and path.exists()):
        return []
    with path.open(encoding="utf-8", errors="replace") as file:
        return [it for it in lines_in(file) if it.time <= until]


def chosen_lines(
    lines: Sequence[PrintedLine], usual_output: str, crashed: int | None = None
) -> list[PrintedLine]:
    """Return the last line of each of the rarest kinds of warnings and errors, in their order,
    but no kind that the ``usual_output`` has. Exceptions count as the rarest kinds. Among equally
    rare kinds, the later ones are closer to the finding. The last lines of a server that has
    ``crashed`` without a stack follow."""
    usual = _kinds_in(usual_output)
    alarming = [it for it in lines if is_alarming(it.text)]
    kinds = [without_numbers(line.text) for line in alarming]
    times = Counter(kinds)
    last = dict(zip(kinds, alarming, strict=True))
    rarest = sorted(last.keys() - usual, key=lambda kind: (times[kind], -last[kind].time, kind))
    rarest.sort(key=lambda kind: not UNEXPECTED.search(kind))
    own = [it for it in lines if it.server == crashed and not _UNHELPFUL.match(it.text)]
    own = own[-MOST_CHOSEN:]
    return sorted({last[kind] for kind in rarest[:MOST_CHOSEN]} - {*own}) + own


def warnings_after(
    story: Sequence[StoryEvent], lines: Sequence[PrintedLine], usual_output: str
) -> dict[StoryEvent, PrintedLine]:
    """Return for some crashes the line in which the server's next life complains of their files.

    A warning that names such a file counts even if the ``usual_output`` has it, since the same
    damage to a single server often does no harm. Failing that, a line must be unusual, and either
    a warning or about the file.
    """
    usual = _kinds_in(usual_output)
    found = {}
    for crash in (it for it in story if it.files):
        ends = (it.time for it in story if it.crashed == crash.crashed and it.time > crash.time)
        end = min(ends, default=inf)
        names = (re.escape(basename(it)) for it in crash.files)
        name = re.compile(rf"(?<![\w.-])(?:{'|'.join(names)})(?![\w-]|\.\w)")
        own = [it for it in lines if it.server == crash.crashed and crash.time < it.time <= end]
        unusual = [it for it in own if without_numbers(it.text) not in usual]
        fitting = chain(
            (it for it in own if name.search(it.text) and is_complaint(it.text)),
            (it for it in unusual if name.search(it.text)),
            (it for it in unusual if crash.losses and is_alarming(it.text)),
        )
        if line := next(fitting, None):
            found[crash] = line
    return found


def one_of_each_kind(lines: Iterable[PrintedLine]) -> list[PrintedLine]:
    """Return the last line of each of the last few kinds."""
    return sorted({without_numbers(it.text): it for it in lines}.values())[-MOST_CHOSEN:]


def _kinds_in(output: str) -> set[str]:
    return {without_numbers(it.text) for it in lines_in(output.splitlines())}
