"""Tells what has happened to the files that are involved in a finding of a Linux program.

A program has no source lines to name. But the world, which simulates its disk, knows each call on
a file, and the clients' values in each write. A file is involved if it has lost changes that the
finding needs, if it has held a value that the finding is about, or if the finding names it.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from math import inf
from posixpath import basename

from model_check.world.judges.file_calls import FileCall
from model_check.world.judges.notes import LossNote
from model_check.world.judges.story import VALUE, StoryEvent, time_text
from model_check.world.sources import RunFinding

_LAST_CALLS = {"write": "last write", "truncate": "truncated", "rename": "renamed"}
_LAST_CALLS |= {"remove": "removed", "synced": "last sync"}
"""The words for the last call of each kind."""


def file_histories(
    calls: Sequence[FileCall],
    finding: RunFinding,
    losses: Collection[LossNote],
    events: Sequence[StoryEvent],
) -> Iterator[str]:
    """Yield the last calls on each file that is involved, until its server has crashed."""
    calls = [call for call in calls if call.t <= finding.time and call.kind != "failed"]
    values = {value for moment in finding.moments for value in VALUE.findall(moment.text)}
    holding = [it for it in calls if it.kind == "values" and values & {*it.detail.split()}]
    ends = dict[tuple[int, str], float]()
    for loss in losses:
        for call in calls:
            if call.server == loss.server and f"/{call.file}".endswith(f"/{loss.file}"):
                ends[call.server, call.file] = loss.t
    for call in sorted(holding, key=lambda it: it.server != finding.server):
        crashes = (it.time for it in events if it.crashed == call.server and it.time >= call.t)
        ends.setdefault((call.server, call.file), min(crashes, default=inf))
    words = {*re.findall(r"[\w.-]*\w", finding.summary)}
    for call in calls:
        if call.server == finding.server and call.kind == "write" and basename(call.file) in words:
            ends.setdefault((call.server, call.file), inf)
    for (server, file), end in ends.items():
        own = [it for it in calls if (it.server, it.file) == (server, file) and it.t <= end]
        parts = [*_last_calls(own, values)]
        if end <= finding.time:
            parts.append(f"crash at {time_text(end)}")
        yield f"server {server}, {basename(file)}: {', '.join(parts)}"


def _last_calls(calls: Sequence[FileCall], values: Collection[str]) -> Iterator[str]:
    """Yield the first write of each of the ``values``, and the last call of each kind, in order."""
    times = dict[str, float]()
    for call in calls:
        if call.kind == "values":
            for value in (it for it in call.detail.split() if it in values):
                times.setdefault(f"gets {value}", call.t)
        elif call.kind in _LAST_CALLS:
            times.pop(_LAST_CALLS[call.kind], None)  # which keeps the order within an instant
            times[_LAST_CALLS[call.kind]] = call.t
    for words, time in times.items():
        yield f"{words} at {time_text(time)}"
    if _LAST_CALLS["synced"] not in times:
        yield "never synced"
