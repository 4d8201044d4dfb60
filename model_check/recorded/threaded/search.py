"""Makes all runs of a Raft with threads, in parallel, and collects what they have found.

`search_runs` makes the runs, groups their findings, and drops the groups that the base has too. It
then *reduces* each group: it looks for an example with fewer non-default settings. Last, it keeps
the examples' files, and checks that each example can be shown again. An example
of the world is shortened instead, and saved; see `model_check.recorded.threaded.world`.
"""

from __future__ import annotations

import hashlib
import shutil
import tempfile
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Executor, Future
from contextlib import ExitStack, suppress
from copy import copy
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain, count, islice, repeat
from pathlib import Path
from typing import TypeVar

from model_check.findings.availability import AvailabilityLimit
from model_check.findings.base import OldViolations
from model_check.findings.cause import Cause, numbered
from model_check.findings.consequence import FailOn
from model_check.findings.controls import ControlResult
from model_check.findings.races import accepts
from model_check.findings.signature import Baseline, Signature
from model_check.kernel.deadline import Deadline, enforced, interrupts_deferred
from model_check.kernel.worker_processes import leaving_interrupts_to_the_parent, workers
from model_check.recorded.runner.activity import naming_long_runs
from model_check.recorded.runner.series import RunProgress, results_in_order
from model_check.recorded.threaded.against import FrequencyComparison, ThreadedBase
from model_check.recorded.threaded.causes import (
    FindingGroup,
    FindingTally,
    RunCounts,
    consequence_of,
)
from model_check.recorded.threaded.examples.keeping import (
    findings_directory,
    shortened_examples,
    with_saved_runs,
)
from model_check.recorded.threaded.examples.merging import merged, without_foreign_harm
from model_check.recorded.threaded.harness import UPGRADE, Harness
from model_check.recorded.threaded.reduce import simpler_examples
from model_check.recorded.threaded.runs import HarnessRun, RunManner, run_and_check
from model_check.recorded.threaded.scenes import HASTY, patient_seed, scene_seeds
from model_check.recorded.threaded.sources import RunFinding
from model_check.recorded.threaded.upgrades import with_upgrades, with_versions
from model_check.recorded.threaded.world.dependency_bugs import dependency_bug_of
from model_check.recorded.threaded.world.failures import LIMITS
from model_check.recorded.threaded.world.notes import LeftOut
from model_check.recorded.threaded.world.scope import CheckScope

_ResultT = TypeVar("_ResultT")

RUNS = {"quick": 500, "standard": 4_000, "deep": 40_000}
"""The number of runs, by the value of ``--depth``."""
WORLD_RUNS = {"quick": 200, "standard": 1_500, "deep": 15_000}
"""The same for the world, whose runs take longer."""
_REPEATED_ONE_IN = 25
"""The world makes one in this many runs twice, beginning with the first."""
_SHARE_TO_EXPLAIN, _SHARE_TO_LOCATE = 0.45, 0.2
"""The shares of the budget that a failed search of the world leaves for shortening and locating
together, and for locating alone."""
REDUCING_RUNS = 100, 50, 25, 6
"""The most runs for reducing the settings of the first cause, the second, and so on."""
REDUCING_RUNS_IF_KNOWN = 2
"""The most runs for reducing a known bug at ``--depth quick``, unless it is reduced first."""
DIRECTED = 1 << 62
"""The seeds above this one give *directed* runs, each of which aims at one kind of fault."""
_DIRECTED_ONE_IN = 3
DISK_FAULTS = DIRECTED + (1 << 61)
"""In a library's harness, the seeds from this one on give runs with harsher errors of the disk."""
_DISK_FAULTS_ONE_IN = 8
_QUEUED_PER_WORKER = 4
"""The number of runs that are submitted ahead for each worker, so that no worker is idle."""


@dataclass(frozen=True, kw_only=True)
class ThreadedSearch:
    """A search by random runs of a harness."""

    harness: Harness
    unusual: frozenset[str]
    """The names of the rare events by which the target's races are identified."""
    runs: int
    seed: int = 0
    workers: int = 1
    stop_at_first: bool = False
    baseline: Baseline = ()
    keep: Path | None = None
    """The directory for the recordings of findings; by default, a new one in the cache."""
    options: Mapping[str, str] = field(default_factory=dict)
    """The settings that the user has fixed for all runs."""
    base: ThreadedBase | None = None
    """The build whose findings do not count."""
    wanted: Baseline = ()
    """If not empty, only the findings that these entries accept count. A finding with an unusual
    condition that an entry does not name must be covered by that entry (`Signature.covers`)."""
    known: Baseline = ()
    """The signatures of the target's known bugs, whose settings are reduced last."""
    fail_on: FailOn = "any"
    """The mildest consequence that fails the check."""
    may_end_early: bool = False
    """Whether to hurry or stop at a finding, or stop at a run without a verdict, once stalls and
    limits have made the world's runs much longer. Also whether to leave a part of the budget for
    the examples."""
    shortens: bool = True
    """Whether to look for simpler examples."""
    scenes: int = 0
    """The number of the first ``runs`` that are the world's scenes."""
    is_calm: bool = False
    """Whether the world makes its runs without faults, and each twice."""
    without_upgrades: LeftOut | None = None
    """The words for a check in which no run has had an upgrade."""
    on_finding: Callable[[FindingGroup, int], None] = lambda *_: None
    """Is called at the first sight of each group, with the number of its run."""


@dataclass(frozen=True, kw_only=True)
class ThreadedResult:
    """The findings of a `ThreadedSearch`, and what its runs have reached."""

    search: ThreadedSearch
    runs: int
    causes: tuple[Cause[FindingGroup], ...]
    """The new causes, the worst first. The evidence of each is its groups."""
    seen: frozenset[int]
    """The indexes of the baseline's entries that have accepted a finding."""
    reached: Mapping[str, int]
    """The numbers of events such as elected leaders, summed over all runs."""
    inconclusive_reasons: Sequence[str]
    """The reasons why the check is incomplete: an interrupt, or runs that could not be checked."""
    unrepeated: frozenset[int] = frozenset()
    """The seeds of the examples whose finding did not show when the run was repeated."""
    old: OldViolations = field(default_factory=Counter)
    """The findings that the base has too."""
    run_counts: RunCounts = field(default_factory=Counter)
    limits: Sequence[tuple[AvailabilityLimit, HarnessRun]] = ()
    """The limits of availability that are no `causes`, each with a run whose files are gone."""
    scope: CheckScope | None = None
    """The checks and faults that the runs have had, if the world has made them."""
    controls: Sequence[ControlResult] = ()
    """The results of the control runs, which are made only for a check that would pass."""

    def repeats(self, group: FindingGroup) -> bool:
        """Return whether the finding of the group's example can be shown again."""
        needs_run = group.finding.judge == "harness" or group.run.world is not None
        return not (needs_run and group.run.seed in self.unrepeated)


def seeds_from(seed: int) -> Iterator[int]:
    """Yield the seeds of a search: ``seed``, and then always a hash of the previous seed.

    So the seed of any run begins a search with that run. Unlike with consecutive numbers, the
    searches of ``--seed 1`` and ``--seed 2`` do not overlap. A third of the hashes get the bit
    `DIRECTED`.
    """
    while True:
        yield seed
        seed = int.from_bytes(hashlib.sha256(str(seed % DIRECTED).encode()).digest()[:5], "big")
        if seed % _DIRECTED_ONE_IN == 0:
            seed += DIRECTED


def with_disk_faults(seeds: Iterable[int]) -> Iterator[int]:
    """Yield ``seeds``, with a seed of `DISK_FAULTS` added as every eighth.

    >>> [seed - DISK_FAULTS for seed in with_disk_faults(range(20)) if seed >= 20]
    [6, 13]
    """
    for number, seed in enumerate(seeds, start=1):
        yield seed
        if number % (_DISK_FAULTS_ONE_IN - 1) == 0:
            yield seed | DISK_FAULTS


def search_runs(
    search: ThreadedSearch, deadline: Deadline, on_progress: Callable[[str], None] = lambda _: None
) -> ThreadedResult:
    """Make and check the runs. After an interrupt, return the result of the runs so far.

    The deadline cuts short any run. Only the last replay of each example may take its overtime.

    Raises:
        TargetError: if the harness cannot work.
        OSError: if a file cannot be written.
    """
    with (
        tempfile.TemporaryDirectory(prefix="raft-ref-runs-", ignore_cleanup_errors=True) as name,
        naming_long_runs(Path(name), on_progress) as show,
    ):
        batch = _Batch(search, Path(name), deadline, show)
        batch.make_runs()
        with deadline.finishing():
            groups, why_new = batch.new_groups()
        # A search that ends after one run is taken for the replay of a seed, which a library's
        # harness shows unchanged.
        is_replay = batch.runs == 1 and not (
            search.base or search.baseline or search.harness.is_world
        )
        spare = _SHARE_TO_LOCATE * (deadline.seconds or 0) * search.harness.is_world
        if search.shortens and not (batch.stopped_by or is_replay):
            # This only simplifies the examples, so an interrupt here loses no finding.
            with suppress(KeyboardInterrupt), deadline.sparing(spare), enforced(deadline):
                _simplify(groups, search, Path(name), deadline, show)
        if search.base:
            others = search.harness, search.base, Path(name), deadline, show
            with deadline.sparing(spare / 2):
                groups = [with_versions(group, *others) for group in groups]
        with deadline.finishing():
            return batch.result(groups, why_new)


class _Batch:
    """The planned runs of a search, with their files in ``directory``, and what they have shown."""

    def __init__(
        self,
        search: ThreadedSearch,
        directory: Path,
        deadline: Deadline,
        on_progress: Callable[[str], None],
    ) -> None:
        self._search, self._directory, self._deadline = search, directory, deadline
        self._progress, self._on_progress = RunProgress(planned=search.runs), on_progress
        self._tally = FindingTally(search.baseline, search.unusual)
        self._reached, self._scope = Counter[str](), CheckScope()
        self._comparison: FrequencyComparison | None = None
        self._limits: dict[str, tuple[AvailabilityLimit, HarnessRun]] = {}
        self._unjudged: list[str] = []
        self._shown: set[Signature] = set()
        self._excess_before_haste = 0
        """The excess cost at which the runs have become hasty, if they have."""
        self.stopped_by = ""
        """The interrupt or the limit that has ended the runs early."""

    @property
    def runs(self) -> int:
        return self._progress.done

    def make_runs(self) -> None:
        search, deadline = self._search, self._deadline
        untaken: dict[int, Future[HarnessRun]] = {}
        try:
            with enforced(deadline), ExitStack() as stack:
                pool = stack.enter_context(workers(search.workers)) if search.workers > 1 else None
                runner = _Runner(search, self._directory, pool, deadline)
                if search.base:
                    self._comparison = FrequencyComparison(
                        search.harness,
                        search.base,
                        search.unusual,
                        runner.findings,
                        self._on_progress,
                        tolerates_some=search.fail_on != "any",
                    )
                runs = self._planned(runner, untaken)
                for run in self._progress.track(runs, deadline, self._on_progress):
                    with interrupts_deferred():
                        run = self._take(run)
                    if self._may_stop_after(run):
                        return
                if self._comparison:
                    self._comparison.judge_all()
        except KeyboardInterrupt as interrupt:
            self.stopped_by = deadline.interrupted(interrupt)
            for future in untaken.values():  # these have waited behind a long run
                if future.done() and not (future.cancelled() or future.exception()):
                    self._progress.done += 1
                    self._take(future.result())

    def _planned(
        self, runner: _Runner, untaken: dict[int, Future[HarnessRun]]
    ) -> Iterator[HarnessRun]:
        """Yield the runs. Those that were begun before the haste are dropped, so that the result
        does not depend on the number of workers."""
        for run in runner.planned(untaken):
            yield run
            if self._excess_before_haste:
                while untaken:
                    untaken.popitem()[1].cancel()
                yield from runner.planned(untaken, hasty_from=self.runs)
                return

    def _take(self, run: HarnessRun) -> HarnessRun:
        """Count a run, and show its findings of new kinds. Return it with the wanted findings."""
        search = self._search
        self._reached.update(run.reached)
        _note_limits(run, self._limits)
        world = run.world
        if world and search.without_upgrades and not run.reached.get(f"runs with {UPGRADE}"):
            world = replace(world, left_out=[*world.left_out, search.without_upgrades])
        self._scope.add(world)
        if run.inconclusive_reason:
            self._unjudged.append(f"with seed {run.seed}, {run.inconclusive_reason}")
        run = _add_run(run, search, self._tally, self._comparison)
        for group in self._tally.groups() if run.findings else ():
            is_first = (group.runs == 1 or group.exceeded) and not group.finding.limit
            if is_first and (found := group.exceeded or group.finding.signature) not in self._shown:
                self._shown.add(found)
                search.on_finding(group, self.runs)
        return run

    def _may_stop_after(self, run: HarnessRun) -> bool:
        """Return whether to make no further run. A slow search that has failed first goes on with
        hasty runs, and stops if those are slow too."""
        search, comparison, excess = self._search, self._comparison, self._scope.excess_cost
        is_slow = search.may_end_early and 2 * (excess - self._excess_before_haste) > search.runs
        if is_slow and self._would_haste_help():
            self._excess_before_haste, is_slow = excess, False
        must_stop = is_slow and bool(run.inconclusive_reason)
        fails = self._has_own(run.findings) and consequence_of(run.findings, search.fail_on).fails
        if must_stop or (fails and (search.stop_at_first or is_slow)):
            found = (group.finding for group in self._tally.groups())
            must_stop |= comparison.has_new_kind() if comparison else self._has_own(found)
        return must_stop or self._must_explain()

    def _has_own(self, findings: Iterable[RunFinding]) -> bool:
        """Return whether some finding is no known bug of a dependency, which ends no search."""
        program = self._search.harness.program
        return not all(dependency_bug_of(it.signature, program) for it in findings)

    def _would_haste_help(self) -> bool:
        """Return whether the search has failed, so that it needs no verdict on further stalls. An
        endless loop takes as long in a hasty run, and a base must get the same runs."""
        if self._excess_before_haste or self._comparison:
            return False
        found = [it.finding for it in self._tally.groups() if self._has_own([it.finding])]
        has_failed = bool(found) and consequence_of(found, self._search.fail_on).fails
        return has_failed and not any(it.signature.key in LIMITS for it in found)

    def _must_explain(self) -> bool:
        """Return whether the search has failed, and the rest of the budget is for its examples."""
        search, seconds, left = self._search, self._deadline.seconds, self._deadline.left
        if not ((search.harness.is_world or search.base) and search.may_end_early and seconds):
            return False
        if (left or 0) > _SHARE_TO_EXPLAIN * seconds:
            return False
        found = [it.finding for it in self._tally.groups() if self._has_own([it.finding])]
        if comparison := self._comparison:
            comparison.has_new_kind()
            found = [it for it in found if comparison.why_new(it.signature)]
        return bool(found) and consequence_of(found, search.fail_on).fails

    def new_groups(self) -> tuple[list[FindingGroup], list[str]]:
        """Return the groups that are not old, those that are new first, and for each the result of
        its comparison."""
        comparison, undecided = self._comparison, []
        if comparison:
            comparison.end()
            # Apart, or an undecided kind could become the example of a new kind's group.
            (rest := copy(self._tally)).keep_only(comparison.why_undecided)
            undecided = [replace(it, is_undecided=True) for it in rest.groups() if not it.exceeded]
            self._tally.keep_only(comparison.why_new)
        groups = self._tally.groups()
        if self._search.harness.is_world:
            groups = without_foreign_harm(groups)
            groups.sort(key=lambda it: not self._has_own([it.finding]))
        groups += undecided
        if not comparison:
            return groups, [""] * len(groups)
        found = (group.finding.signature for group in groups)
        return groups, [comparison.why_new(it) or comparison.why_undecided(it) for it in found]

    def result(self, groups: list[FindingGroup], why_new: Sequence[str]) -> ThreadedResult:
        """Keep the files of the examples, and return the result with them."""
        search = self._search
        self._on_progress(f"saving the runs of {len(groups)} findings")
        late = self._deadline.with_overtime()
        groups, unrepeated = _kept_and_repeated(groups, search, self._directory, late)
        new = {group.finding.limit.name for group in groups if group.finding.limit}
        return ThreadedResult(
            search=search,
            runs=self.runs,
            causes=numbered(causes_of(groups, why_new, search)),
            seen=self._tally.seen,
            reached=dict(self._reached),
            inconclusive_reasons=[*self._inconclusive_reasons()],
            unrepeated=frozenset(unrepeated),
            old=self._comparison.old if self._comparison else Counter(),
            run_counts=self._tally.run_counts,
            limits=[self._limits[name] for name in sorted(self._limits.keys() - new)],
            scope=self._scope if search.harness.is_world else None,
        )

    def _inconclusive_reasons(self) -> Iterator[str]:
        if self.stopped_by:
            yield f"stopped by {self.stopped_by}"
        if unjudged := self._unjudged:
            yield f"{len(unjudged):,} of the runs cannot be judged: {unjudged[0]}"
        yield from self._comparison.undecided if self._comparison else ()
        if self._search.harness.is_world and not (self.stopped_by or unjudged):
            yield from self._scope.obstacles(self._reached)


def causes_of(
    groups: Sequence[FindingGroup], why_new: Sequence[str], search: ThreadedSearch
) -> Iterator[Cause[FindingGroup]]:
    """Yield the causes of the ``groups``, for each of which ``why_new`` has a text."""
    texts = dict(zip(map(id, groups), why_new, strict=True))
    is_world = search.harness.is_world
    parts = ([it for it in groups if it.is_undecided == flag] for flag in (False, True))
    for own in chain(*map(merged, parts)) if is_world else ([group] for group in groups):
        consequence = consequence_of([it.finding for it in own], search.fail_on)
        yield Cause(
            findings=tuple(own),
            why_new="; ".join(filter(None, (own[0].versions, texts[id(own[0])]))),
            consequence=consequence if is_world else None,
        )


def _simplify(
    groups: list[FindingGroup],
    search: ThreadedSearch,
    directory: Path,
    deadline: Deadline,
    on_progress: Callable[[str], None],
) -> None:
    """Give the ``groups`` simpler examples, as far as the harness allows."""
    if not search.harness.is_world:
        _reduce_settings(groups, search, directory, deadline, on_progress)
        return
    for place, it in shortened_examples(groups, search.harness, directory, deadline, on_progress):
        groups[place] = it


def _kept_and_repeated(
    groups: list[FindingGroup], search: ThreadedSearch, directory: Path, deadline: Deadline
) -> tuple[list[FindingGroup], set[int]]:
    """Return the groups with files that last, and the seeds of the examples that do not repeat."""
    if search.harness.is_world:
        return with_saved_runs(groups, search.harness, directory, search.keep, deadline)
    groups = _with_kept_files(groups, search.keep)
    return groups, {it.run.seed for it in groups if not _repeats(it, search, directory, deadline)}


def _note_limits(run: HarnessRun, limits: dict[str, tuple[AvailabilityLimit, HarnessRun]]) -> None:
    """Keep for each name of a limit the run that is nearest to the default settings."""
    for limit in (finding.limit for finding in run.findings if finding.limit):
        _, kept = limits.setdefault(limit.name, (limit, run))
        if len(run.changed_options) < len(kept.changed_options):
            limits[limit.name] = limit, run


def _add_run(
    run: HarnessRun,
    search: ThreadedSearch,
    tally: FindingTally,
    comparison: FrequencyComparison | None,
) -> HarnessRun:
    """Add the wanted findings of ``run`` to the tally and the comparison; return it with them."""

    def is_among(entries: Baseline, found: Signature) -> bool:
        return any(accepts(entry, found, search.unusual) for entry in entries)

    def is_wanted(found: Signature) -> bool:
        races = found.needs & search.unusual
        own = tuple(entry for entry in search.wanted if races <= entry.needs or entry.covers(found))
        return is_among(own, found)

    if search.wanted:
        wanted = [finding for finding in run.findings if is_wanted(finding.signature)]
        run = replace(run, findings=wanted)
    if comparison is None:
        tally.add(replace(run, findings=[found for found in run.findings if not found.limit]))
        return run
    tally.add(run)
    counted = (found for found in run.findings if not is_among(search.baseline, found.signature))
    comparison.add(
        run.seed,
        map(comparison.shared_signature, counted),
        limits={finding.signature for finding in run.findings if finding.limit},
    )
    return run


def _reduce_settings(
    groups: list[FindingGroup],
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


@dataclass(frozen=True)
class _Runner:
    """Makes runs on the ``pool``, or else in this process, with their files in ``directory``."""

    search: ThreadedSearch
    directory: Path
    pool: Executor | None
    deadline: Deadline

    def planned(
        self, untaken: dict[int, Future[HarnessRun]], hasty_from: int = 0
    ) -> Iterator[HarnessRun]:
        """Yield the checked runs of the search, in the order of their seeds. ``untaken`` has those
        that were begun, but not yet yielded. With ``hasty_from``, skip that many runs, and make the
        others hasty."""
        harness, twice = self.search.harness, frozenset[int]()
        chain_of_seeds = seeds_from(self.search.seed)
        if harness.is_world:
            scenes = scene_seeds(self.search.scenes, seeds_from(self.search.seed))
            chain_of_seeds = chain(scenes, chain_of_seeds)
            if harness.base_adapter:
                others = islice(seeds_from(self.search.seed + 1), 1, None)
                chain_of_seeds = with_upgrades(chain_of_seeds, others)
            step = 1 if self.search.is_calm else _REPEATED_ONE_IN
            twice = frozenset(islice(seeds_from(self.search.seed), 0, self.search.runs, step))
        else:
            chain_of_seeds = with_disk_faults(chain_of_seeds)
        haste = HASTY if hasty_from else 0
        seeds = (seed | haste for seed in islice(chain_of_seeds, hasty_from, self.search.runs))
        make = partial(_planned_run, twice=twice, is_calm=self.search.is_calm)
        runs = self._results(make, ((harness, seed) for seed in seeds), untaken)
        for number, run in enumerate(runs):
            untaken.pop(number, None)
            yield run

    def findings(
        self, runs: Iterable[tuple[Harness, int]]
    ) -> Iterator[frozenset[Signature] | None]:
        """Yield the findings of a run for each harness and seed."""
        unshared = self.search.base.unshared if self.search.base else frozenset()
        for found in self._results(partial(findings_of_seed, unshared=unshared), runs, {}):
            self.deadline.check()
            yield found

    def _results(
        self,
        make: Callable[..., _ResultT],
        runs: Iterable[tuple[Harness, int]],
        begun: dict[int, Future[_ResultT]],
    ) -> Iterator[_ResultT]:
        pool, others = self.pool, (self.directory, self.search.unusual, self.search.options)
        if pool is None:
            return (make(*run, *others) for run in runs)

        def start(run: tuple[int, tuple[Harness, int]]) -> Future[_ResultT]:
            with leaving_interrupts_to_the_parent():
                return begun.setdefault(run[0], pool.submit(make, *run[1], *others))

        return results_in_order(start, enumerate(runs), _QUEUED_PER_WORKER * self.search.workers)


def _planned_run(
    harness: Harness,
    seed: int,
    directory: Path,
    unusual: frozenset[str],
    options: Mapping[str, str],
    *,
    twice: frozenset[int],
    is_calm: bool,
) -> HarnessRun:
    """Return the checked run of a seed, which is made twice if it is among those seeds."""
    manner = RunManner(is_calm=is_calm, is_repeated=seed & ~HASTY in twice)
    run = run_and_check(harness, seed, directory, unusual, options, manner)
    if patient := patient_seed(seed, run.findings):
        run.discard()
        first, run = run, run_and_check(harness, patient, directory, unusual, options, manner)
        if first.world and run.world:
            run = replace(run, world=replace(run.world, cost=first.world.cost + run.world.cost))
    return run


def findings_of_seed(
    harness: Harness,
    seed: int,
    directory: Path | None,
    unusual: frozenset[str],
    options: Mapping[str, str],
    *,
    unshared: frozenset[str] = frozenset(),
) -> frozenset[Signature] | None:
    """Return the signatures of one run's findings, and keep none of its files. Return None for a
    run that has no finding and cannot be judged. No key names one of the ``unshared`` functions."""
    with tempfile.TemporaryDirectory(dir=directory) as own:  # another build may have the same seed
        run = run_and_check(harness, seed, Path(own), unusual, options)
    if run.inconclusive_reason and not run.findings:
        return None
    return frozenset(finding.signature_without(unshared) for finding in run.findings)


def _with_kept_files(groups: Sequence[FindingGroup], directory: Path | None) -> list[FindingGroup]:
    """Copy each example's files to ``directory``, and return groups that name the copies."""
    if not groups:
        return []
    directory = findings_directory(directory)
    kept = []
    for group in groups:
        # Every group has a recording, though that of a store or transport alone is empty.
        files = {
            source: shutil.copyfile(path, directory / path.name)
            for source, path in group.run.files.items()
            if source == "wire" or path.stat().st_size
        }
        kept.append(replace(group, run=replace(group.run, files=files)))
    return kept


def _repeats(
    group: FindingGroup, search: ThreadedSearch, directory: Path, deadline: Deadline
) -> bool:
    """Return whether the user can see the group's example again.

    A finding in the messages or the clients' history can be checked again from the saved file. A
    finding of the harness itself needs its seed to repeat the run, which is tried if time allows.
    """
    if group.finding.judge != "harness":
        return True
    try:
        with enforced(deadline), deadline.phase("repeating a run"):
            again = run_and_check(
                search.harness, group.run.seed, directory, search.unusual, group.run.options
            )
    except KeyboardInterrupt as interrupt:  # the finding must not be lost
        deadline.interrupted(interrupt)
        return True
    return any(finding.signature == group.finding.signature for finding in again.findings)
