"""Removes faults, lost files and commands from the run of a finding, while the finding remains.

Each attempt is a new run, in which a removed item may shift all later events. So an attempt that
fails is repeated with *loose* items; see the world's ``loose.go``. The search is greedy and has a
budget: the result shows the finding, but may keep items that it does not need. An attempt gives the
recovery only a short time, so it counts only once a run with the full time has confirmed it.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from random import Random
from typing import Any, TypeAlias, TypeVar

from model_check.findings.base import kind_of
from model_check.recorded.threaded.runs import HarnessRun
from model_check.recorded.threaded.tally import SimilarViolations
from model_check.recorded.threaded.world.notes import CHOICES, COMMANDS, LossNote, RunSchedule

PlayRun: TypeAlias = Callable[[RunSchedule], HarnessRun]
"""Makes the run of the finding's seed with a schedule, in files of its own."""
_Item: TypeAlias = dict[str, Any]
_T = TypeVar("_T")
_MILLISECOND, _SHORT_PATIENCE = 1_000_000, 15  # in nanoseconds, and in election timeouts
_RUNS_FOR_LOSSES = 24  # beyond the budget, since stories and causes rest on the needed losses
_RUNS_FOR_CHOICES = 12  # beyond the budget, too
_MOST_COST = 8  # that of a stall, whose losses matter as much
FEW_FAULTS, _SAMPLING = 5, 3
"""An example that keeps more faults gets this multiple of the budget, for random subsets."""


def shorter_examples(
    group: SimilarViolations, play: PlayRun, most_runs: int
) -> Iterator[SimilarViolations]:
    """Yield ``group`` with the shortest example that is found, even after an interrupt."""
    shortener = _Shortener(group, play)
    try:
        shortener.shorten(most_runs)
        while shortener.sample(most_runs * _SAMPLING):
            shortener.shorten(shortener.runs + most_runs // 3 + 1)
        if most_runs:
            shortener.settle_losses()
    finally:
        yield shortener.confirmed


def with_needed_losses(group: SimilarViolations, play: PlayRun) -> SimilarViolations:
    """Return ``group`` with the same example, and with the losses that this needs, if replays can
    tell them within their budget."""
    if group.lost_files is not None or not _losses(group):
        return group
    shortener = _Shortener(group, play, is_exact=True)
    shortener.settle_losses()
    if (left := shortener.confirmed.lost_files) is None:
        return group
    needed = {(it.at, it.server, it.form) for it in left}
    own = (it for it in _losses(group) if (it.at, it.server, it.form) in needed)
    return replace(group, lost_files=(*own,))


class _Shortener:
    """The shortest example so far, and the number of runs. A long run counts as several. If
    it ``is_exact``, no item is made loose."""

    def __init__(self, group: SimilarViolations, play: PlayRun, *, is_exact: bool = False) -> None:
        self.confirmed = self._group = group
        self._is_exact = is_exact
        self._play, self._patience, self._tried = play, _SHORT_PATIENCE, list[RunSchedule]()
        self.runs = self._limit = 0

    @property
    def _schedule(self) -> RunSchedule:
        return _schedule(self._group)

    def shorten(self, most_runs: int) -> None:
        """Repeat the steps while they help. Each gets a share of the runs that are left."""
        steps: list[tuple[Callable[[], object], float]] = [
            (self._cut_end, 1),
            (self._drop_choices, 0),
            (lambda: any(map(self._attempt, _lighter_loads(self._schedule))), 1),
            (self._start_later, 0.25),
            (lambda: _halve(lambda: self._schedule.faults, self._remove), 0.7),
            (self._kill_instead, 0),
            (self._spare_files, 0),
            (lambda: _halve(lambda: self._items(COMMANDS), self._remove), 1),
        ]
        before = None
        while (self._schedule, self._patience) != before and self.runs < most_runs:
            before = self._schedule, self._patience
            for step, share in steps:
                self._limit = self.runs + int(max(most_runs - self.runs, 0) * share)
                step()
                if 2 * len(self._schedule.faults) < len(_schedule(self.confirmed).faults):
                    self._confirm()  # an interrupt would lose much
            self._confirm()

    def settle_losses(self) -> None:
        """Find the needed losses, unless they are known for the present schedule."""
        for _ in "with a short patience", "with the full one":
            if self.confirmed.lost_files is None:
                self._group, self._limit = self.confirmed, self.runs
                self._spare_files()
                self._confirm()

    def sample(self, most_runs: int) -> bool:
        """Return whether a random subset of the faults around a loss, or the last fault, will do.
        If a finding needs luck, too, removing one fault fails as often as removing many."""
        faults, random = [*enumerate(self._schedule.faults)], Random(self.runs)  # noqa: S311
        lossy = {loss.at for loss in _losses(self._group)}
        centers = [place for place, it in faults if it["at"] in lossy] or [len(faults) - 1]
        self._limit = most_runs
        for _ in range(most_runs * (len(faults) > FEW_FAULTS)):
            center, chance = max(random.choices(centers, k=2)), random.uniform(0.7, 0.95)
            far = [it for place, it in faults if random.random() > chance ** abs(place - center)]
            if far and self._remove(far, gap=0):
                return True
        return False

    def _confirm(self) -> None:
        """Repeat the example with the full patience. If it passes, begin again with that."""
        if self._group.run is self.confirmed.run:
            self.confirmed = self._group
        else:
            if not (confirmed := shown_by(self._play(self._schedule), self._group)):
                self._patience, self._tried, self.runs = 0, [], 1 if self._patience else self.runs
            self.confirmed = self._group = confirmed or self.confirmed

    def _attempt(self, schedule: RunSchedule) -> bool:
        """Make the run of ``schedule``, and return whether it has become the example."""
        if schedule in self._tried or self.runs >= self._limit:
            return False
        self._tried.append(schedule)
        run = self._play(schedule._replace(patience=self._patience))
        self.runs += run.world.cost if run.world else 1
        if (shorter := shown_by(run, self._group)) is None:
            run.discard()
        self._group = shorter or self._group
        return shorter is not None

    def _change(self, changed: Callable[[_Item, _T], _Item], parts: _T) -> bool:
        """Try with changed crashes. A later fault may only miss its aim then, as the server comes
        back with other files, so that is made loose in a second attempt."""
        schedule, world = self._schedule, self._group.run.world
        items = tuple(changed(item, parts) for item in schedule.items)
        first = min((it["at"] for it in items if it not in schedule.items), default=None)
        if first is None or self._attempt(schedule._replace(items=items)):
            return first is not None
        if self._is_exact or not (world and world.aims) or schedule.faults[-1]["at"] <= first:
            return False
        aimed = zip(items, world.aims, strict=True)
        loose = tuple(it | {"aim": note.aim} if it["at"] > first else it for it, note in aimed)
        return self._attempt(schedule._replace(items=loose))

    def _items(self, kinds: Iterable[str]) -> list[_Item]:
        return [item for item in self._schedule.items if item["kind"] in kinds]

    def _cut_end(self) -> None:
        """End the faults as early as possible. The run stays the same until then, so bisect."""
        if not self.runs and not self._attempt(self._schedule):  # a replay also has more aims
            self._patience = 0
        (end, items, _), shown = self._schedule, _shown_at(self._group)
        last = max((it["at"] for it in items if it["at"] <= shown), default=0)
        times = sorted({last, shown, *(it["at"] for it in self._schedule.faults)})
        ends = (it + _MILLISECOND for it in times if it <= shown and it + _MILLISECOND < end)
        prefixes = [RunSchedule(at, tuple(it for it in items if it["at"] < at)) for at in ends]
        bisect_left(prefixes, 1, key=self._attempt)

    def _start_later(self) -> bool:
        """Drop the time from the first fault to a later one. Some only pick a leader."""
        first, *later = sorted({it["at"] for it in self._schedule.faults}) or [0]
        spans = {at: [it for it in self._schedule.items if first <= it["at"] < at] for at in later}
        return any(self._remove(spans[at], at - first) for at in reversed(later))

    def _remove(self, removed: Sequence[_Item], gap: int | None = None) -> bool:
        """Try without some items. With a ``gap``, later items are loose and that much earlier."""
        (end, items, _), world, shift = self._schedule, self._group.run.world, gap or 0
        loose = tuple(
            it | {"aim": note.aim, "at": it["at"] - shift} if it["at"] >= removed[0]["at"] else it
            for it, note in zip(items, world.aims if world else (), strict=False)
            if it not in removed
        )
        exact = tuple(it for it in items if it not in removed)
        attempts = [exact] * (gap is None) + [loose] * bool(loose)
        return any(self._attempt(RunSchedule(end - shift, it)) for it in attempts)

    def _drop_choices(self) -> None:
        """Try without the choices that Linux leaves open, since the story names all that remain."""
        self._limit += _RUNS_FOR_CHOICES
        _halve(lambda: self._items(CHOICES), self._remove)

    def _kill_instead(self) -> None:
        """Turn power losses into kills, which lose nothing."""

        def killed(item: _Item, crashes: Sequence[_Item]) -> _Item:
            return item | {"kind": "kill"} if item in crashes else item

        self._limit = self.runs + _RUNS_FOR_LOSSES // 2
        _halve(lambda: self._items(["power"]), partial(self._change, killed))

    def _spare_files(self) -> None:
        """Spare lost files, until the run passes without any one of those that remain."""

        def spared(item: _Item, losses: Sequence[LossNote]) -> _Item:
            crash = item["at"], item.get("servers")
            own = {it.form for it in losses if (it.at, [it.server]) == crash}
            return item | {"spares": sorted({*item.get("spares", ()), *own})} if own else item

        cost = self._group.run.world.cost if self._group.run.world else 1
        self._limit, before = self.runs + _RUNS_FOR_LOSSES * min(cost, _MOST_COST), None
        while self._schedule != before:  # a spared file changes what later crashes take
            before = self._schedule
            _halve(lambda: _losses(self._group), partial(self._change, spared))
        if self.runs < self._limit:
            self._group = replace(self._group, lost_files=_losses(self._group))


def _halve(parts: Callable[[], Sequence[_T]], remove: Callable[[Sequence[_T]], bool]) -> None:
    """Try to remove all ``parts``, then halves, quarters and so on, the last first."""
    size = len(parts())
    while size:
        for end in range(len(parts()), 0, -size):
            if removed := parts()[max(end - size, 0) : end]:
                remove(removed)
        size = min((size + 1) // 2, size - 1, len(parts()))


def shown_by(run: HarnessRun, group: SimilarViolations) -> SimilarViolations | None:
    """Return ``group`` with ``run`` as its example, if that has the same finding with at least as
    bad a consequence."""
    for finding in run.findings:
        found, wanted = finding.signature, group.finding.signature
        other = replace(group.with_example(run, finding), needs=group.needs & found.needs)
        is_alike = kind_of(found) == kind_of(wanted) and found.needs & run.unusual <= wanted.needs
        if is_alike and other.severity <= group.severity:
            if not _losses(other):
                return replace(other, lost_files=())
            # In another run, a loss of the same file may be idle.
            is_same = _schedule(other) == _schedule(group) and _losses(other) == _losses(group)
            return other if is_same else replace(other, lost_files=None)
    return None


def sparing(run: HarnessRun, forms: Iterable[str]) -> RunSchedule:
    """Return the schedule of a run of the world, in which no crash loses these kinds of files."""
    assert run.world is not None
    assert run.world.schedule is not None
    (end, items, _), spared = run.world.schedule, {"spares": sorted(forms)}
    losing = "power", "torn-record"
    return RunSchedule(end, tuple(it | spared if it["kind"] in losing else it for it in items))


def _schedule(group: SimilarViolations) -> RunSchedule:
    assert group.run.world is not None
    assert group.run.world.schedule is not None
    return group.run.world.schedule


def _shown_at(group: SimilarViolations) -> int:
    return int((group.finding.harm or group.finding).time * _MILLISECOND)


def _losses(group: SimilarViolations) -> tuple[LossNote, ...]:
    losses = group.run.world.losses if group.run.world else ()
    return tuple(loss for loss in losses if loss.at <= _shown_at(group))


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
