"""Finds a run with fewer non-default settings for a group of findings.

A shipped library with threads is checked by random runs, whose seeds also choose its settings.
Similar violations form a *group*, and the user sees one of their runs, the *example*.

Changing almost any setting changes the whole run, so a run cannot be shortened step by step.
Instead, its kinds of faults are repeated with fresh random timing, with some settings at their
defaults. A run that shows the same finding with the same consequence becomes the example. So the
settings that are printed always suffice, but a rare finding may keep some that it does not need.

The first attempt drops all settings, that is, resets them to their defaults. Later attempts
alternate between dropping several, and dropping the single setting that was tried least often.
"""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain, count, repeat
from pathlib import Path
from random import Random

from model_check.findings.races import accepts
from model_check.findings.settings import changed_settings
from model_check.kernel.shortening import Shortening, without_parts
from model_check.support.deadline import Deadline
from model_check.world.planning import RUNS, ThreadedSearch
from model_check.world.runs import HarnessRun, RefusedSettings, run_and_check, varied
from model_check.world.tally import SimilarViolations

REDUCING_RUNS = 100, 50, 25, 6
"""The most runs for reducing the settings of the first cause, the second, and so on."""
REDUCING_RUNS_IF_KNOWN = 2
"""The most runs for reducing a known bug at ``--depth quick``, unless it is reduced first."""
_TRIES = 16
"""The number of failed attempts to drop a setting, after which it is kept."""

type MakeRun = Callable[[int, Mapping[str, str]], HarnessRun]
"""Makes the run of a seed with some options, in files of its own."""


def reduce_settings(
    groups: list[SimilarViolations],
    search: ThreadedSearch,
    directory: Path,
    deadline: Deadline,
    on_progress: Callable[[str], None],
) -> None:
    """Give the ``groups`` examples with fewer non-default settings, the unknown ones first."""
    numbers = count(1)

    def make_run(seed: int, options: Mapping[str, str]) -> HarnessRun:
        deadline.check()
        number = next(numbers)
        on_progress(f"reducing the settings of finding {rank + 1} of {len(groups)}: run {number}")
        prefix = f"reduced-{number}"  # the example of another group may have the same seed
        (directory / prefix).mkdir()
        run = run_and_check(search.harness, seed, directory / prefix, search.unusual, options)
        files = {
            source: path.rename(directory / f"{prefix}-{path.name}")
            for source, path in run.files.items()
        }
        return replace(run, files=files)

    def is_known(place: int) -> bool:
        found = groups[place].finding.signature
        return any(accepts(bug, found, search.unusual) for bug in search.known)

    limits = chain(REDUCING_RUNS, repeat(REDUCING_RUNS[-1]))
    for rank, place in enumerate(sorted(range(len(groups)), key=is_known)):
        limit = next(limits)
        if rank and search.runs <= RUNS["quick"] and is_known(place):
            limit = min(limit, REDUCING_RUNS_IF_KNOWN)
        keep = partial(groups.__setitem__, place)
        with_fewer_settings(groups[place], search.options, make_run, limit, on_simpler=keep)


def with_fewer_settings(
    group: SimilarViolations,
    pinned: Mapping[str, str],
    make_run: MakeRun,
    most_runs: int,
    on_simpler: Callable[[SimilarViolations], None] = lambda _: None,
) -> SimilarViolations:
    """Return ``group`` with an example that has as few non-default settings as ``most_runs`` runs
    find. ``on_simpler`` gets each result on the way, which the caller can keep in case of an
    interrupt.

    The options that the user has ``pinned`` stay. The option ``settings`` names a preset for all
    settings, so pinning it leaves nothing to reduce.
    """
    if "settings" in pinned:
        return group
    reduction = _Reduction(pinned, make_run, most_runs, on_simpler)
    return without_parts(group, reduction.free_options, reduction.without, reduction.with_retries)


@dataclass
class _Reduction:
    """The parts, the test and the order with which `without_parts` reduces one example."""

    pinned: Mapping[str, str]
    make_run: MakeRun
    most_runs: int
    on_simpler: Callable[[SimilarViolations], None]
    attempts: Counter[frozenset[str]] = field(default_factory=Counter)
    """For each set of options, the number of attempts to drop it."""
    variations: int = 0
    """The number of other timings that have been tried."""

    def free_options(self, group: SimilarViolations) -> list[str]:
        """Return the options of the example that may be dropped."""
        return [name for name in _changed_values(group) if name not in self.pinned]

    def without(self, group: SimilarViolations, options: Sequence[str]) -> SimilarViolations | None:
        """Make a run without these options, and return it as the example if it has the finding."""
        dropped = frozenset(options)
        values = _changed_values(group)
        kept = {name: value for name, value in values.items() if name not in dropped}
        # First keep the seed, since dropping an unused setting leaves the run as it is. Later
        # attempts at the same settings vary the timing.
        seed = group.run.seed
        if self.attempts[dropped]:
            self.variations += 1
            seed = varied(seed, self.variations)
        self.attempts[dropped] += 1
        try:
            run = self.make_run(seed, {"settings": "default", **kept, **self.pinned})
        except RefusedSettings:
            return None
        simpler = _shown_by(run, group) if len(run.changed_options) < len(values) else None
        if simpler is None:
            run.discard()
        else:
            self.on_simpler(simpler)
        return simpler

    def with_retries(self, shortening: Shortening[SimilarViolations]) -> None:
        """Try removals many times, since most runs lack the finding even with all settings."""
        random = Random(shortening.shortest.run.seed)  # noqa: S311 - no secret
        for number in range(self.most_runs):
            group = shortening.shortest
            free = self.free_options(group)
            tries = {name: self.attempts[frozenset([name])] for name in free}
            if not free or min(tries.values()) >= _TRIES:
                return
            dropped = {min(free, key=tries.__getitem__)}
            if number == 0:
                dropped = {*free}
            elif number % 2:
                some = dropped | {name for name in free if random.getrandbits(1)}
                # A setting that another run of the group lacks is probably not needed.
                dropped = {*free} - group.common_settings or some
            shortening.leave_out([place for place, name in enumerate(free) if name in dropped])


def _changed_values(group: SimilarViolations) -> dict[str, str]:
    """Return the options of the example that are not at their defaults."""
    return dict(setting.as_option for setting in changed_settings(group.run.settings))


def _shown_by(run: HarnessRun, group: SimilarViolations) -> SimilarViolations | None:
    """Return ``group`` with ``run`` as its example, or None. The run must have the same finding, at
    least as severe, and without a further unusual condition, which may mean another bug."""
    wanted = group.finding.signature
    for finding in run.findings:
        other = replace(group, run=run, finding=finding)
        found = finding.signature
        is_alike = replace(wanted, needs=group.signature.needs).covers(found)
        if (
            is_alike
            and found.needs & run.unusual <= wanted.needs
            and other.severity <= group.severity
        ):
            return other
    return None
