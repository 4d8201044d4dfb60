"""Removes faults, lost files and commands from the run of a finding, while the finding remains.

The run is one of the *world*, the Go program that simulates a user's cluster. Its *schedule* lists
the faults and commands that were injected. A *group* is a set of similar violations, and its
*example* the run that is shown for them.

Call `with_shorter_example`. It is delta debugging on the *items* of the run's schedule: `Removals`
chooses those to remove, and `Attempts` makes each run. The search is greedy and has a budget: the
result shows the finding, but may keep items that it does not need.

Without one item, all later events may shift, so that a crash no longer hits the leader. So the
later items of an attempt are *loose*: they follow their *aim*, such as the leader or a step on a
file, and not their server and time. See the world's ``loose.go``.

A *loss* is unsynced data that a crash has taken; a crash that *spares* the file keeps it. A
*choice* is an item that settles what Linux leaves open, and a *load* a burst of writes. The
*patience* is how long a run waits for the cluster to recover; attempts use a short one.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from model_check.kernel.shortening import first_success, in_halves, without_parts
from model_check.world.examples.attempts import (
    MILLISECOND,
    Attempts,
    PlayRun,
    losses_of,
    needs_patience,
    schedule_of,
    shown_at,
)
from model_check.world.examples.removals import Removals
from model_check.world.judges.notes import LossNote, RunSchedule
from model_check.world.tally import SimilarViolations

type _Item = dict[str, Any]
type _Aim = dict[str, Any]

_LEAST_GAP = 2
"""The election timeouts that a later start must save to be worth its run."""
_RUNS_FOR_LOSSES = 24
"""The runs beyond the budget that find the needed losses, on which stories and causes rest."""
_MOST_COST = 8
"""The greatest factor for `_RUNS_FOR_LOSSES`: the cost of a stall, whose losses matter as much."""


def with_shorter_example(
    group: SimilarViolations,
    play: PlayRun,
    most_runs: int,
    on_shorter: Callable[[SimilarViolations], None] = lambda _: None,
    repeat: PlayRun | None = None,
) -> SimilarViolations:
    """Return ``group`` with the shortest example that about ``most_runs`` runs find. ``on_shorter``
    gets each result on the way, which the caller can keep in case of an interrupt. ``repeat``
    makes the runs that confirm a result, in place of ``play``."""
    shortener = _Shortener(group, Attempts(play, repeat or play), on_shorter)
    if most_runs:
        shortener.shorten(most_runs)
    return shortener.confirmed


def with_needed_losses(group: SimilarViolations, play: PlayRun) -> SimilarViolations:
    """Return ``group`` with the same example, and with the losses that this needs, if replays can
    tell them within their budget."""
    if group.lost_files is not None or not losses_of(group):
        return group
    shortener = _Shortener(group, Attempts(play, play), may_loosen=False)
    shortener.settle_losses()
    remaining = shortener.confirmed.lost_files
    if remaining is None:
        return group
    needed = {(it.at, it.server, it.form) for it in remaining}
    own = (it for it in losses_of(group) if (it.at, it.server, it.form) in needed)
    return replace(group, lost_files=(*own,))


class _Shortener:
    """Chooses the changes of one example's schedule."""

    def __init__(
        self,
        group: SimilarViolations,
        attempts: Attempts,
        on_shorter: Callable[[SimilarViolations], None] = lambda _: None,
        *,
        may_loosen: bool = True,
    ) -> None:
        self._attempts = attempts
        self._on_shorter = on_shorter
        self._may_loosen = may_loosen
        self._best = group
        """The shortest example so far."""
        self.confirmed = group
        """The shortest example that a repetition has shown."""

    @property
    def _schedule(self) -> RunSchedule:
        return schedule_of(self._best)

    def shorten(self, most_runs: int) -> None:
        """Take all steps, of which the removals get ``most_runs`` runs."""
        attempts = self._attempts
        attempts.limit = most_runs
        if needs_patience(self._best) and not self._try(self._schedule):
            attempts.patience = 0
        first_fault = min((it["at"] for it in self._schedule.faults), default=0)
        for _ in "with a short patience", "with the full one":
            attempts.limit = attempts.runs + most_runs
            self._cut_end()
            self._lighten_loads()
            self._start_later(first_fault, _last_faults(self._schedule))
            is_halved = 2 * len(self._schedule.faults) < len(schedule_of(self.confirmed).faults)
            if is_halved and attempts.patience and needs_patience(self._best):
                self._confirm()  # an interrupt would lose much
            self._remove_items()
            attempts.limit = attempts.runs + 1
            self._start_later(first_fault, self._schedule.faults[:1])
            self._kill_instead()
            self._spare_files()
            is_last = not attempts.patience
            if self._confirm() or is_last:
                break
        self.settle_losses()

    def settle_losses(self) -> None:
        """Find the needed losses, unless they are known for the present schedule."""
        for _ in "with a short patience", "with the full one":
            if self.confirmed.lost_files is None:
                self._spare_files()
                self._confirm()

    def _confirm(self) -> bool:
        """Make the best example the confirmed one, and return True; or else go back to that."""
        is_same_run = self._best.run is self.confirmed.run
        confirmed = self._best if is_same_run else self._attempts.confirm(self._best)
        self._best = self.confirmed = confirmed or self.confirmed
        self._on_shorter(self.confirmed)
        return confirmed is not None

    # --- steps ---------------------------------------------------------------------------------

    def _cut_end(self) -> None:
        """End the faults as early as possible. The run stays the same until then, so bisect."""
        prefixes = _prefixes(self._best)
        low = 0
        high = len(prefixes)
        while low < high:
            middle = (low + high) // 2
            is_enough = self._try(prefixes[middle])
            if is_enough:
                high = middle
            else:
                low = middle + 1

    def _lighten_loads(self) -> None:
        first_success(map(self._try, _lighter_loads(self._schedule)))

    def _start_later(self, first: int, faults: Iterable[_Item]) -> None:
        """Drop the time from ``first`` to one of the ``faults``, which makes all runs shorter."""
        assert self._best.run.world is not None
        least = _LEAST_GAP * self._best.run.world.election_timeout * MILLISECOND
        for start in (it["at"] for it in faults if it["at"] - first > least):
            gap = start - first
            items = {
                place: it if it["at"] < first else it | {"at": it["at"] - gap}
                for place, it in enumerate(self._schedule.items)
                if not first <= it["at"] < start
            }
            if self._take(self._loosely(self._best, items, since=first, earlier=gap)):
                return

    def _remove_items(self) -> None:
        removals = Removals(self._best)
        while self._attempts.has_runs and (places := removals.most_promising()):
            before = self._best
            items = dict(enumerate(self._schedule.items))
            since = min(items.pop(place)["at"] for place in places)
            if not self._take(self._loosely(before, items, since)):
                removals.note_failure(places)
                continue
            if shown_at(self._best) < _last_item_before(before):  # it has made more items idle
                self._cut_end()
            removals.note_success(places, len(self._schedule.items))

    def _kill_instead(self) -> None:
        """Turn power losses into kills, which lose nothing."""

        def with_kills(
            group: SimilarViolations, crashes: Sequence[_Item]
        ) -> SimilarViolations | None:
            items = schedule_of(group).items
            changed = (it | {"kind": "kill"} if it in crashes else it for it in items)
            return self._with_crashes(group, changed)

        self._attempts.limit = self._attempts.runs + _RUNS_FOR_LOSSES // 2
        self._remove_in_halves(lambda group: _items_of(group, ["power"]), with_kills)

    def _spare_files(self) -> None:
        """Spare lost files, until the run passes without any one of those that remain."""

        def without_losses(
            group: SimilarViolations, losses: Sequence[LossNote]
        ) -> SimilarViolations | None:
            changed = (_sparing(item, losses) for item in schedule_of(group).items)
            return self._with_crashes(group, changed)

        cost = self._best.run.world.cost if self._best.run.world else 1
        self._attempts.limit = self._attempts.runs + _RUNS_FOR_LOSSES * min(cost, _MOST_COST)
        before = None
        while self._schedule != before:  # a spared file changes what later crashes take
            before = self._schedule
            self._remove_in_halves(losses_of, without_losses)
        if self._attempts.runs < self._attempts.limit:
            self._best = replace(self._best, lost_files=losses_of(self._best))

    # --- attempts ------------------------------------------------------------------------------

    def _remove_in_halves[PartT](
        self,
        parts_of: Callable[[SimilarViolations], Sequence[PartT]],
        without: Callable[[SimilarViolations, Sequence[PartT]], SimilarViolations | None],
    ) -> None:
        self._best = without_parts(self._best, parts_of, without, in_halves)

    def _try(self, schedule: RunSchedule) -> bool:
        """Make the run of ``schedule``, and return whether it has become the best example."""
        return self._take(self._attempts.example_with(schedule, self._best))

    def _take(self, found: SimilarViolations | None) -> bool:
        """Make ``found`` the best example, and return whether it is one."""
        if found is None:
            return False
        self._best = found
        if not (self._attempts.patience and needs_patience(found)):
            self._on_shorter(found)
        return True

    def _loosely(
        self, group: SimilarViolations, items: Mapping[int, _Item], since: int, earlier: int = 0
    ) -> SimilarViolations | None:
        """Try ``items``, by their places in the example, with an end that is ``earlier``. Those
        ``since`` a time follow the leader. Only a second attempt lets crashes wait for their steps
        on files, since such a crash may take an earlier step of the same kind."""
        schedule = schedule_of(group)
        notes = group.run.world.aims if group.run.world and self._may_loosen else ()
        aims = {place: it.aim for place, it in enumerate(notes)}
        leaders = {place: _without_step(aim) for place, aim in aims.items()}

        def attempt(aims: Mapping[int, _Aim]) -> SimilarViolations | None:
            loose = tuple(
                it | {"aim": aims[place]} if place in aims and it["at"] >= since else it
                for place, it in items.items()
            )
            changed = schedule._replace(end=schedule.end - earlier, items=loose)
            return self._attempts.example_with(changed, group)

        return attempt(leaders) or attempt(aims)

    def _with_crashes(
        self, group: SimilarViolations, changed: Iterable[_Item]
    ) -> SimilarViolations | None:
        """Try with items in which some crashes have ``changed``. A server then comes back with
        other files, so the later items are loose."""
        items = dict(enumerate(changed))
        old = schedule_of(group).items
        times = [it["at"] for place, it in items.items() if it != old[place]]
        return self._loosely(group, items, since=min(times) + 1) if times else None


def _without_step(aim: _Aim) -> _Aim:
    return {name: value for name, value in aim.items() if name != "step"}


def _items_of(group: SimilarViolations, kinds: Collection[str]) -> list[_Item]:
    return [item for item in schedule_of(group).items if item["kind"] in kinds]


def _sparing(item: _Item, losses: Sequence[LossNote]) -> _Item:
    """Return ``item``; if it is the crash of some of the ``losses``, with their files spared."""
    own = {it.form for it in losses if it.at == item["at"] and [it.server] == item.get("servers")}
    return item | {"spares": sorted({*item.get("spares", ()), *own})} if own else item


def _prefixes(group: SimilarViolations) -> list[RunSchedule]:
    """Return the schedules that end just after a fault, after the last item before the violation,
    or after the violation. The shortest comes first."""
    schedule = schedule_of(group)
    violation = shown_at(group)
    times = sorted({_last_item_before(group), violation, *(it["at"] for it in schedule.faults)})
    ends = (time + MILLISECOND for time in times if time <= violation)
    return [
        schedule._replace(end=end, items=tuple(it for it in schedule.items if it["at"] < end))
        for end in ends
        if end < schedule.end
    ]


def _last_item_before(group: SimilarViolations) -> int:
    """Return the time of the last item up to the example's violation."""
    times = (it["at"] for it in schedule_of(group).items)
    return max((at for at in times if at <= shown_at(group)), default=0)


def _last_faults(schedule: RunSchedule) -> list[_Item]:
    """Return the last fault, the last but one, the last but three, and so on."""
    faults = schedule.faults
    return [faults[-(1 << power)] for power in range(len(faults).bit_length())]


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
