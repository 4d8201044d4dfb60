"""Removes faults, lost files and commands from the run of a finding, while the finding remains.

The run is one of the *world*, the Go program that simulates a user's cluster. Its *schedule* lists
the faults and commands that were injected. A *group* is a set of similar violations, and its
*example* the run that is shown for them.

Call `with_shorter_example`. It is delta debugging (`model_check.kernel.shortening`) on the *items*
of the run's schedule, one kind after another, and `Attempts` makes each run. The search is greedy
and has a budget: the result shows the finding, but may keep items that it does not need.

Without one item, all later events may shift, so that a crash no longer hits the leader. So an
attempt that fails is repeated with *loose* items, which follow their *aim*, such as the leader or a
step on a file, and not their server and time. See the world's ``loose.go``.

A *loss* is unsynced data that a crash has taken; a crash that *spares* the file keeps it. A
*choice* is an item that settles what Linux leaves open, and a *load* a burst of writes. The
*patience* is how long a run waits for the cluster to recover; attempts use a short one.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Any

from model_check.kernel.shortening import first_success, in_halves, without_parts
from model_check.world.examples.attempts import (
    MILLISECOND,
    Attempts,
    PlayRun,
    losses_of,
    schedule_of,
    shown_at,
)
from model_check.world.judges.notes import CHOICES, COMMANDS, LossNote, RunSchedule
from model_check.world.tally import SimilarViolations

type _Item = dict[str, Any]

FEW_FAULTS = 5
"""The most faults of an example that counts as short."""
_SAMPLING = 3
"""An example that keeps more faults gets this multiple of the budget, for random subsets."""
_RUNS_FOR_LOSSES = 24
"""The runs beyond the budget that find the needed losses, on which stories and causes rest."""
_RUNS_FOR_CHOICES = 12
"""The runs beyond the budget that remove choices, since the story names all that remain."""
_MOST_COST = 8
"""The greatest factor for `_RUNS_FOR_LOSSES`: the cost of a stall, whose losses matter as much."""


def with_shorter_example(
    group: SimilarViolations,
    play: PlayRun,
    most_runs: int,
    on_shorter: Callable[[SimilarViolations], None] = lambda _: None,
) -> SimilarViolations:
    """Return ``group`` with the shortest example that about ``most_runs`` runs find. ``on_shorter``
    gets each result on the way, which the caller can keep in case of an interrupt."""
    shortener = _Shortener(group, play, on_shorter)
    shortener.shorten(most_runs)
    shortener.sample(most_runs)
    if most_runs:
        shortener.settle_losses()
    return shortener.confirmed


def with_needed_losses(group: SimilarViolations, play: PlayRun) -> SimilarViolations:
    """Return ``group`` with the same example, and with the losses that this needs, if replays can
    tell them within their budget."""
    if group.lost_files is not None or not losses_of(group):
        return group
    shortener = _Shortener(group, play, may_loosen=False)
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
        play: PlayRun,
        on_shorter: Callable[[SimilarViolations], None] = lambda _: None,
        *,
        may_loosen: bool = True,
    ) -> None:
        self._attempts = Attempts(play)
        self._on_shorter = on_shorter
        self._may_loosen = may_loosen
        self._best = group
        """The shortest example so far."""
        self.confirmed = group
        """The shortest example that a run with the full patience has shown."""

    @property
    def _schedule(self) -> RunSchedule:
        return schedule_of(self._best)

    def shorten(self, most_runs: int) -> None:
        """Repeat the steps while they help, until ``most_runs`` runs are made in all."""
        attempts = self._attempts
        # Each step has its share of the runs that are left. One without any has runs of its own.
        steps = [
            (self._cut_end, 1),
            (self._remove_choices, 0),
            (self._lighten_loads, 1),
            (self._start_later, 0.25),
            (self._remove_faults, 0.7),
            (self._kill_instead, 0),
            (self._spare_files, 0),
            (self._remove_commands, 1),
        ]
        before = None
        while (self._schedule, attempts.patience) != before and attempts.runs < most_runs:
            before = self._schedule, attempts.patience
            for step, share in steps:
                attempts.limit = attempts.runs + int(max(most_runs - attempts.runs, 0) * share)
                step()
                if 2 * len(self._schedule.faults) < len(schedule_of(self.confirmed).faults):
                    self._confirm()  # an interrupt would lose much
            self._confirm()

    def sample(self, most_runs: int) -> None:
        """While the example has many faults, try random subsets of them, and shorten each that
        works. If a finding needs luck, too, removing one fault fails as often as removing many."""
        while len(self._schedule.faults) > FEW_FAULTS:
            self._attempts.limit = most_runs * _SAMPLING
            subsets = _distant_faults(self._best, self._attempts.limit, self._attempts.runs)
            found = first_success(self._without(self._best, it, gap=0) for it in subsets)
            if found is None:
                return
            self._best = found
            self.shorten(self._attempts.runs + most_runs // 3 + 1)

    def settle_losses(self) -> None:
        """Find the needed losses, unless they are known for the present schedule."""
        for _ in "with a short patience", "with the full one":
            if self.confirmed.lost_files is None:
                self._best = self.confirmed
                self._spare_files()
                self._confirm()

    def _confirm(self) -> None:
        """Make the best example the confirmed one, or else go back to that."""
        is_same_run = self._best.run is self.confirmed.run
        confirmed = self._best if is_same_run else self._attempts.confirm(self._best)
        if confirmed is not None:
            self.confirmed = confirmed
            self._on_shorter(confirmed)
        self._best = self.confirmed

    # --- steps ---------------------------------------------------------------------------------

    def _cut_end(self) -> None:
        """End the faults as early as possible. The run stays the same until then, so bisect."""
        if not self._attempts.runs:  # a replay notes more aims than the run of a search
            is_repeated = self._try(self._schedule)
            if not is_repeated:
                self._attempts.patience = 0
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

    def _remove_choices(self) -> None:
        self._attempts.limit += _RUNS_FOR_CHOICES
        self._remove_in_halves(lambda group: _items_of(group, CHOICES), self._without)

    def _lighten_loads(self) -> None:
        first_success(map(self._try, _lighter_loads(self._schedule)))

    def _start_later(self) -> None:
        """Drop the time from the first fault to a later one. Some faults only pick a leader."""
        first, *later = sorted({it["at"] for it in self._schedule.faults}) or [0]
        for start in reversed(later):
            skipped = [it for it in self._schedule.items if first <= it["at"] < start]
            found = self._without(self._best, skipped, gap=start - first)
            if found is not None:
                self._best = found
                return

    def _remove_faults(self) -> None:
        self._remove_in_halves(lambda group: schedule_of(group).faults, self._without)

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

    def _remove_commands(self) -> None:
        self._remove_in_halves(lambda group: _items_of(group, COMMANDS), self._without)

    # --- attempts ------------------------------------------------------------------------------

    def _remove_in_halves[PartT](
        self,
        parts_of: Callable[[SimilarViolations], Sequence[PartT]],
        without: Callable[[SimilarViolations, Sequence[PartT]], SimilarViolations | None],
    ) -> None:
        self._best = without_parts(self._best, parts_of, without, in_halves)

    def _try(self, schedule: RunSchedule) -> bool:
        """Make the run of ``schedule``, and return whether it has become the best example."""
        found = self._attempts.example_with(schedule, self._best)
        self._best = found or self._best
        return found is not None

    def _without(
        self, group: SimilarViolations, removed: Sequence[_Item], gap: int | None = None
    ) -> SimilarViolations | None:
        """Try without some items, first exactly and then with the later items loose. With a
        ``gap``, those are only tried loose, and that much earlier."""
        schedule = schedule_of(group)
        shift = gap or 0
        aims = group.run.world.aims if group.run.world else ()
        exact = tuple(it for it in schedule.items if it not in removed)
        loose = tuple(
            it | {"aim": note.aim, "at": it["at"] - shift} if it["at"] >= removed[0]["at"] else it
            for it, note in zip(schedule.items, aims, strict=False)
            if it not in removed
        )
        variants = [exact] if gap is None else []
        if loose:
            variants.append(loose)
        schedules = (schedule._replace(end=schedule.end - shift, items=items) for items in variants)
        return first_success(self._attempts.example_with(it, group) for it in schedules)

    def _with_crashes(
        self, group: SimilarViolations, changed: Iterable[_Item]
    ) -> SimilarViolations | None:
        """Try with items in which some crashes have ``changed``. A server then comes back with
        other files, and a later fault may only miss its aim. So a second attempt makes it loose."""
        schedule = schedule_of(group)
        items = tuple(changed)
        first_change = min((it["at"] for it in items if it not in schedule.items), default=None)
        if first_change is None:
            return None
        found = self._attempts.example_with(schedule._replace(items=items), group)
        aims = group.run.world.aims if group.run.world else ()
        has_later_fault = schedule.faults[-1]["at"] > first_change
        if found is not None or not (self._may_loosen and aims and has_later_fault):
            return found
        loose = tuple(
            it | {"aim": note.aim} if it["at"] > first_change else it
            for it, note in zip(items, aims, strict=True)
        )
        return self._attempts.example_with(schedule._replace(items=loose), group)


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
    last_item = max((it["at"] for it in schedule.items if it["at"] <= violation), default=0)
    times = sorted({last_item, violation, *(it["at"] for it in schedule.faults)})
    ends = (time + MILLISECOND for time in times if time <= violation)
    return [
        schedule._replace(end=end, items=tuple(it for it in schedule.items if it["at"] < end))
        for end in ends
        if end < schedule.end
    ]


def _distant_faults(group: SimilarViolations, draws: int, seed: int) -> Iterator[list[_Item]]:
    """Yield random sets of faults to remove. A fault is the likelier in a set, the further it is
    from a crash that loses data, or else from the last fault."""
    faults = [*enumerate(schedule_of(group).faults)]
    random = Random(seed)  # noqa: S311 - no secret
    lossy = {loss.at for loss in losses_of(group)}
    centers = [place for place, it in faults if it["at"] in lossy] or [len(faults) - 1]
    for _ in range(draws):
        # Taking the later of two draws favours late crashes. `chance` is the probability that a
        # fault next to the center stays; it falls with the distance.
        center = max(random.choices(centers, k=2))
        chance = random.uniform(0.7, 0.95)
        distant = [it for place, it in faults if random.random() > chance ** abs(place - center)]
        if distant:
            yield distant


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
