"""Describes a search of a Raft with threads, chooses its seeds, and makes their runs.

Such a Raft is checked by many runs of a *harness*, a Go program that runs a whole cluster under the
random faults of one seed. It is either a shipped library's own, or the *world*, which runs a user's
Raft. High bits of a seed select special kinds of runs, so a seed alone repeats any run.
`ThreadedSearch` has the settings of a check, and `model_check.world.batch` takes the runs from a
`Runner`.

A finding's *signature* is its identity across runs, and the *baseline* lists those that the user
accepts. *Scenes* are scripted runs. A *hasty* run is cut if the cluster does not recover soon.
"""

import hashlib
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Executor, Future
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import cycle, islice
from pathlib import Path

from model_check.findings.consequence import FailOn
from model_check.findings.signature import Baseline, Signature
from model_check.support.deadline import Deadline
from model_check.support.worker_processes import leaving_interrupts_to_the_parent
from model_check.world.accepted_losses import without_accepted_losses
from model_check.world.against import ThreadedBase
from model_check.world.harness import Harness
from model_check.world.judges.notes import Omission
from model_check.world.pools import RayWorkers
from model_check.world.runner.series import results_in_order
from model_check.world.runs import HarnessRun, RunManner, run_and_check
from model_check.world.scenes import HASTY, Ways, patient_seed, scene_seed, with_scenes
from model_check.world.tally import SimilarViolations
from model_check.world.upgrades import with_upgrades

RUNS = {"quick": 500, "standard": 4_000, "deep": 40_000}
"""The number of runs, by the value of ``--depth``."""
WORLD_RUNS = {"quick": 200, "standard": 1_500, "deep": 15_000}
"""The same for the world, whose runs take longer."""
_REPEATED_ONE_IN = 25
"""The world makes one in this many runs twice, beginning with the first."""
_MOST_RETRIES = 12
"""The number of further runs for a scene that has missed its goal, and is needed for a pass."""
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
    ray: RayWorkers | None = None
    """The actors that make the runs in place of the local ``workers``."""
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
    scenes: Ways = field(default_factory=dict)
    """The world's scenes that are among the ``runs``."""
    is_calm: bool = False
    """Whether the world makes its runs without faults, and each twice."""
    without_upgrades: Omission | None = None
    """The words for a check in which no run has had an upgrade."""
    on_finding: Callable[[SimilarViolations, int], None] = lambda *_: None
    """Is called at the first sight of each group, with the number of its run."""
    before_shortening: Callable[[Sequence[SimilarViolations]], None] = lambda _: None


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


@dataclass(frozen=True)
class Runner:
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
        harness = self.search.harness
        chain_of_seeds = seeds_from(self.search.seed)
        if harness.is_world:
            draws = seeds_from(self.search.seed)
            chain_of_seeds = with_scenes(chain_of_seeds, self.search.scenes, draws)
            if harness.base_adapter:
                others = islice(seeds_from(self.search.seed + 1), 1, None)
                chain_of_seeds = with_upgrades(chain_of_seeds, others)
        else:
            chain_of_seeds = with_disk_faults(chain_of_seeds)
        seeds = [*islice(chain_of_seeds, self.search.runs)]
        step = 1 if self.search.is_calm else _REPEATED_ONE_IN
        twice = frozenset(seeds[::step] if harness.is_world else ())
        haste = HASTY if hasty_from else 0
        return self._runs((seed | haste for seed in seeds[hasty_from:]), twice, untaken)

    def retried(self, scene: str, untaken: dict[int, Future[HarnessRun]]) -> Iterator[HarnessRun]:
        """Yield further runs of a scene, in each of its ways in turn."""
        draws = islice(seeds_from(self.search.seed + 2), 1, _MOST_RETRIES + 1)
        ways = zip(cycle(self.search.scenes[scene]), draws, strict=False)
        return self._runs((scene_seed(scene, *it) for it in ways), frozenset(), untaken)

    def _runs(
        self, seeds: Iterable[int], twice: frozenset[int], untaken: dict[int, Future[HarnessRun]]
    ) -> Iterator[HarnessRun]:
        search = self.search
        make = partial(_planned_run, twice=twice, is_calm=search.is_calm, baseline=search.baseline)
        runs = self._results(make, ((search.harness, seed) for seed in seeds), untaken)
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

    def _results[ResultT](
        self,
        make: Callable[..., ResultT],
        runs: Iterable[tuple[Harness, int]],
        begun: dict[int, Future[ResultT]],
    ) -> Iterator[ResultT]:
        pool = self.pool
        others = (self.directory, self.search.unusual, self.search.options)
        if pool is None:
            return (make(*run, *others) for run in runs)

        def start(run: tuple[int, tuple[Harness, int]]) -> Future[ResultT]:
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
    baseline: Baseline,
) -> HarnessRun:
    """Return the checked run of a seed, which is made twice if it is among those seeds."""
    manner = RunManner(is_calm=is_calm, is_repeated=seed & ~HASTY in twice)
    run = run_and_check(harness, seed, directory, unusual, options, manner)
    # A scene's finding may count only if it remains after a wait for all voters to join.
    if patient := patient_seed(seed, run.findings):
        run.discard()
        first = run
        run = run_and_check(harness, patient, directory, unusual, options, manner)
        if first.world and run.world:
            run = replace(run, world=replace(run.world, cost=first.world.cost + run.world.cost))
    return without_accepted_losses(run, baseline, harness, directory)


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
