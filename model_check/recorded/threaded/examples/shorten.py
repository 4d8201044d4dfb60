"""Removes faults and commands from the run of a finding, while the finding remains.

Each attempt is a new run, in which a removed item may shift all later events. So the search is
greedy and has a budget: the result shows the finding, but may keep items that it does not need.
The faults are reduced before the commands, since they explain more.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import takewhile
from typing import Any, TypeAlias

from model_check.findings.base import kind_of
from model_check.recorded.threaded.causes import FindingGroup
from model_check.recorded.threaded.runs import HarnessRun
from model_check.recorded.threaded.world.notes import COMMANDS, RunSchedule

PlayRun: TypeAlias = Callable[[RunSchedule], HarnessRun]
"""Makes the run of the finding's seed with a schedule, in files of its own."""
_MILLISECOND = 1_000_000


def shorter_examples(group: FindingGroup, play: PlayRun, most_runs: int) -> Iterator[FindingGroup]:
    """Yield ``group`` with example runs that have ever fewer items, or end earlier."""
    shortener, before = _Shortener(group, play), None
    while shortener.schedule != before and shortener.runs < most_runs:
        before = shortener.schedule
        if any(map(shortener.attempt, _lighter_loads(shortener.schedule))):
            yield shortener.group
        if any(map(shortener.attempt, _earlier_ends(shortener.group))):
            yield shortener.group
        limit = shortener.runs + (most_runs - shortener.runs) // 4
        later = takewhile(lambda _: shortener.runs < limit, _later_starts(shortener.group))  # noqa: B023
        if any(map(shortener.attempt, later)):
            yield shortener.group
        # The commands must get a part of the budget, too.
        limit = shortener.runs + (most_runs - shortener.runs) * 2 // 3
        yield from shortener.remove(limit, are_commands=False)
        yield from shortener.remove(most_runs, are_commands=True)


class _Shortener:
    """The shortest example so far, and the schedules that were tried."""

    def __init__(self, group: FindingGroup, play: PlayRun) -> None:
        self.group, self._play = group, play
        self._tried: list[RunSchedule] = []
        self.runs = 0
        """The runs so far. A long one counts as several."""

    @property
    def schedule(self) -> RunSchedule:
        return _schedule(self.group)

    def attempt(self, schedule: RunSchedule) -> bool:
        """Make the run of ``schedule``, and return whether it has become the example."""
        if schedule in self._tried:
            return False
        self._tried.append(schedule)
        run = self._play(schedule)
        self.runs += run.world.cost if run.world else 1
        if (shorter := shown_by(run, self.group)) is None:
            run.discard()
            return False
        self.group = shorter
        return True

    def remove(self, most_runs: int, *, are_commands: bool) -> Iterator[FindingGroup]:
        """Remove all commands or all faults, then halves, quarters and so on, the last first."""

        def removable() -> list[dict[str, Any]]:
            return [it for it in self.schedule.items if (it["kind"] in COMMANDS) == are_commands]

        size = len(removable())
        while size:
            for end in range(len(removable()), 0, -size):
                if self.runs >= most_runs:
                    return
                removed = removable()[max(end - size, 0) : end]
                kept = tuple(item for item in self.schedule.items if item not in removed)
                if removed and self.attempt(self.schedule._replace(items=kept)):
                    yield self.group
            size = min((size + 1) // 2, size - 1, len(removable()))


def shown_by(run: HarnessRun, group: FindingGroup) -> FindingGroup | None:
    """Return ``group`` with ``run`` as its example, if that has the same finding with at least as
    bad a consequence."""
    for finding in run.findings:
        found, wanted = finding.signature, group.finding.signature
        other = replace(group.with_example(run, finding), needs=group.needs & found.needs)
        is_alike = kind_of(found) == kind_of(wanted) and found.needs & run.unusual <= wanted.needs
        if is_alike and other.severity <= group.severity:
            return other
    return None


def _schedule(group: FindingGroup) -> RunSchedule:
    assert group.run.world is not None
    assert group.run.world.schedule is not None
    return group.run.world.schedule


def _lighter_loads(schedule: RunSchedule) -> Iterator[RunSchedule]:
    """Yield schedules whose loads have fewer writes, the fewest first.

    >>> schedule = RunSchedule(9, ({"kind": "load", "count": 200}, {"kind": "write"}))
    >>> [it.commands for it in _lighter_loads(schedule)]
    [2, 17, 131]
    """
    most = max((item.get("count", 0) for item in schedule.items), default=0)
    for limit in (it for it in (1, 16, 130, 280, 550, 1100) if it < most):
        items = (
            {**it, "count": limit} if it.get("count", 0) > limit else it for it in schedule.items
        )
        yield schedule._replace(items=tuple(items))


def _later_starts(group: FindingGroup) -> Iterator[RunSchedule]:
    """Yield schedules without the time from the first fault to a later one, the shortest first.

    Early faults often matter only since they decide who leads. So the leader at that later time
    swaps places with the leader at the first fault.
    """
    schedule = _schedule(group)
    times = sorted({fault["at"] for fault in schedule.faults})
    events = group.run.world.events if group.run.world else ()
    elections = sorted(
        (it.time * _MILLISECOND, it.leader) for it in events if it.leader is not None
    )

    def leader_at(time: int) -> int | None:
        return next((leader for since, leader in reversed(elections) if since <= time), None)

    for resumed in reversed(times[1:]):
        start, pair = times[0], (leader_at(times[0]), leader_at(resumed))
        swapped = {} if None in pair else dict([pair, pair[::-1]])
        items = [item for item in schedule.items if item["at"] < start]
        for item in schedule.items[len(items) :]:
            passed = max(resumed - item["at"], 0)
            if not passed or item.get("lasts", 0) > passed:
                moved = {**item, "at": item["at"] + passed - (resumed - start)}
                moved["servers"] = [swapped.get(it, it) for it in item.get("servers", ())]
                items.append(moved | ({"lasts": item["lasts"] - passed} if passed else {}))
        yield RunSchedule(schedule.end - (resumed - start), tuple(items))


def _earlier_ends(group: FindingGroup) -> Iterator[RunSchedule]:
    """Yield schedules that end earlier, the earliest first: halfway, after the last item before
    the finding, and at the finding. The fault-free phase may still show it."""
    schedule, finding = _schedule(group), group.finding
    shown = int(max(finding.time, finding.harm.time if finding.harm else 0) * _MILLISECOND)
    last = max((item["at"] for item in schedule.items if item["at"] <= shown), default=0)
    for end in sorted({min(shown, schedule.end) // 2, last + _MILLISECOND, shown + _MILLISECOND}):
        if 0 < end < schedule.end:
            yield RunSchedule(end, tuple(item for item in schedule.items if item["at"] < end))
