"""Finds a run with fewer non-default settings for a group of findings.

Changing almost any setting changes the whole run, so a run cannot be shortened step by step.
Instead, its kinds of faults are repeated with fresh random timing, with some settings at their
defaults. A run that shows the same finding with the same consequence becomes the example. So the
settings that are printed always suffice, but a rare finding may keep some that it does not need.

The first attempt drops all settings, that is, resets them to their defaults. Later attempts
alternate between dropping several, and dropping the single setting that was tried least often.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from itertools import chain, count, repeat
from pathlib import Path
from random import Random
from typing import TypeAlias

from model_check.findings.races import accepts
from model_check.findings.settings import changed_settings
from model_check.kernel.deadline import Deadline
from model_check.recorded.threaded.planning import RUNS, ThreadedSearch
from model_check.recorded.threaded.runs import HarnessRun, RefusedSettings, run_and_check, varied
from model_check.recorded.threaded.tally import SimilarViolations

REDUCING_RUNS = 100, 50, 25, 6
"""The most runs for reducing the settings of the first cause, the second, and so on."""
REDUCING_RUNS_IF_KNOWN = 2
"""The most runs for reducing a known bug at ``--depth quick``, unless it is reduced first."""
_TRIES = 16
"""The number of failed attempts to drop a setting, after which it is kept."""

MakeRun: TypeAlias = Callable[[int, Mapping[str, str]], HarnessRun]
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
        for simpler in simpler_examples(groups[place], search.options, make_run, limit):
            groups[place] = simpler


def simpler_examples(
    group: SimilarViolations, pinned: Mapping[str, str], make_run: MakeRun, most_runs: int
) -> Iterator[SimilarViolations]:
    """Yield ``group`` with example runs that have ever fewer non-default settings.

    The options that the user has ``pinned`` stay. The option ``settings`` names a preset for all
    settings, so pinning it leaves nothing to reduce.
    """
    misses, variations = Counter[frozenset[str]](), count(1)
    random = Random(group.run.seed)  # noqa: S311 - no secret
    for attempt in range(0 if "settings" in pinned else most_runs):
        values = dict(setting.as_option for setting in changed_settings(group.run.settings))
        free = [name for name in values if name not in pinned]
        single = min((frozenset([name]) for name in free), key=misses.__getitem__, default=None)
        if single is None or misses[single] >= _TRIES:
            return
        dropped = single
        if attempt == 0:
            dropped = frozenset(free)
        elif attempt % 2:  # a setting that another run of the group lacks is probably not needed
            some = single | {name for name in free if random.getrandbits(1)}
            dropped = frozenset(free) - group.common_settings or some
        kept = {name: value for name, value in values.items() if name not in dropped}
        # First keep the seed, since dropping an unused setting leaves the run as it is. Later
        # attempts at the same settings vary the timing.
        seed = varied(group.run.seed, next(variations)) if misses[dropped] else group.run.seed
        misses[dropped] += 1
        try:
            run = make_run(seed, {"settings": "default", **kept, **pinned})
        except RefusedSettings:
            continue
        if len(run.changed_options) < len(values) and (simpler := _shown_by(run, group)):
            group = simpler
            yield group
        else:
            run.discard()


def _shown_by(run: HarnessRun, group: SimilarViolations) -> SimilarViolations | None:
    """Return ``group`` with ``run`` as its example, or None. The run must have the same finding, at
    least as severe, and without a further unusual condition, which may mean another bug."""
    wanted = group.finding.signature
    for finding in run.findings:
        other, found = replace(group, run=run, finding=finding), finding.signature
        is_alike = replace(wanted, needs=group.signature.needs).covers(found)
        if (
            is_alike
            and found.needs & run.unusual <= wanted.needs
            and other.severity <= group.severity
        ):
            return other
    return None
