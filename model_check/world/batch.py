"""Collects what the random runs of a Raft with threads show, and decides when to make no more.

`model_check.world.search` creates one `Batch` for a check. It counts the findings of each run in a
`FindingTally`. With ``--against``, it also compares them with those of the *base*, the build before
the user's change. Afterwards, `new_groups` has the findings to report.

A run in which the cluster stalls takes many times as long as a usual one. So if a check has failed
already and is slow, its remaining runs are *hasty*: they are cut if the cluster does not recover
soon. So are those of a check that cannot pass, since several runs have ended at a limit.

The *world* is the simulator for a user's own Raft. Similar findings form a *group*. A finding's
*signature* is its identity across runs, and the *baseline* lists those that the user accepts. A
*limit* is a stall that the Raft does not promise to avoid. A run's *excess cost* is the number of
further usual runs that would fit into its time.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from contextlib import ExitStack
from copy import copy
from dataclasses import replace
from pathlib import Path

from model_check.findings.availability import AvailabilityLimit
from model_check.findings.races import accepts
from model_check.findings.signature import Baseline, Signature
from model_check.scenes import SCENES
from model_check.support.advice import Advice
from model_check.support.deadline import Deadline, enforced, interrupts_deferred
from model_check.world.against import FrequencyComparison
from model_check.world.calm import long_value_doubt
from model_check.world.examples.merging import without_foreign_harm
from model_check.world.harness import UPGRADE
from model_check.world.judges.dependency_bugs import dependency_bug_of
from model_check.world.judges.failures import LIMITS
from model_check.world.judges.scope import CheckScope
from model_check.world.planning import Runner, ThreadedSearch
from model_check.world.pools import run_pool
from model_check.world.runner.activity import forget_runs
from model_check.world.runner.series import RunProgress
from model_check.world.runs import HarnessRun
from model_check.world.scenes import HASTY
from model_check.world.sources import RunFinding
from model_check.world.tally import FindingTally, SimilarViolations, consequence_of

_SHARE_TO_EXPLAIN = 0.45
"""The share of the budget that a failed search of the world leaves to shorten and to locate."""
_MOST_UNFINISHED = 3
"""The number of runs that end at a limit, after which a slow search goes on with hasty runs."""


class Batch:
    """The planned runs of a search, with their files in ``directory``, and what they have shown."""

    def __init__(
        self,
        search: ThreadedSearch,
        directory: Path,
        deadline: Deadline,
        on_progress: Callable[[str], None],
    ) -> None:
        self._search = search
        self._directory = directory
        self._deadline = deadline
        self._progress = RunProgress(planned=search.runs)
        self._on_progress = on_progress
        self.tally = FindingTally(search.baseline, search.unusual)
        self.reached = Counter[str]()
        self.scope = CheckScope(kit=search.harness.kit)
        self.milestones: set[str] = set()
        self.comparison: FrequencyComparison | None = None
        self.limits: dict[str, tuple[AvailabilityLimit, HarnessRun]] = {}
        self._unjudged: list[str] = []
        self.unfinished: list[HarnessRun] = []
        """The runs without a finding that have ended at a limit, but for hasty ones."""
        self._long_value_doubt: str | None = None
        self._shown: set[Signature] = set()
        self._excess_before_haste = 0
        """The excess cost at which the runs have become hasty, if they have."""
        self.passed: HarnessRun | None = None
        """The run with the most restarts among those without a finding."""
        self.stopped_by = ""
        """The interrupt or the limit that has ended the runs early."""

    @property
    def runs(self) -> int:
        """The number of runs so far."""
        return self._progress.done

    @property
    def planned(self) -> int:
        """The number of runs of a complete search, with the retries of scenes so far."""
        return self._progress.planned

    def make_runs(self) -> None:
        """Make the runs, until all are made, a finding suffices, or an interrupt comes."""
        search = self._search
        deadline = self._deadline
        untaken: dict[int, Future[HarnessRun]] = {}
        try:
            with enforced(deadline), ExitStack() as stack:
                stack.callback(forget_runs, self._directory)
                pool, count = stack.enter_context(run_pool(search.workers, search.ray, deadline))
                runner = Runner(replace(search, workers=count), self._directory, pool, deadline)
                if search.base:
                    self.comparison = FrequencyComparison(
                        search.harness,
                        search.base,
                        search.unusual,
                        runner.findings,
                        self._on_progress,
                        tolerates_some=search.fail_on != "any",
                    )
                if not search.harness.takes_long_values:
                    given = search.harness, search.options, self._directory
                    self._long_value_doubt = long_value_doubt(*given)
                runs = self._planned(runner, untaken)
                for run in self._progress.track(runs, deadline, self._on_progress):
                    with interrupts_deferred():
                        run = self._take(run)
                    may_stop = self._may_stop_after(run)
                    if may_stop:
                        return
                if self.comparison:
                    self.comparison.judge_all()
        except KeyboardInterrupt as interrupt:
            self.stopped_by = deadline.interrupted(interrupt)
            for future in untaken.values():  # these have waited behind a long run
                if future.done() and not (future.cancelled() or future.exception()):
                    self._progress.done += 1
                    self._take(future.result())

    def _planned(
        self, runner: Runner, untaken: dict[int, Future[HarnessRun]]
    ) -> Iterator[HarnessRun]:
        """Yield the planned runs, and then those that scenes need for their goals. Runs that were
        begun in vain are dropped, so that the result does not depend on the number of workers."""

        def drop_begun() -> None:
            while untaken:
                untaken.popitem()[1].cancel()

        for run in runner.planned(untaken):
            yield run
            if self._excess_before_haste:
                drop_begun()
                yield from runner.planned(untaken, hasty_from=self.runs)
                return
        for scene in SCENES:
            is_needed = scene.main_property and scene.name in self._search.scenes
            retries = runner.retried(scene.name, untaken) if is_needed else iter(())
            while not self.scope.goals[scene.name] and (retry := next(retries, None)):
                self._progress.planned += 1
                yield retry
            drop_begun()

    def _take(self, run: HarnessRun) -> HarnessRun:
        """Count a run, and show its findings of new kinds. Return it with the wanted findings."""
        search = self._search
        self.reached.update(run.reached)
        self.milestones |= run.milestones
        _note_limits(run, self.limits)
        world = run.world
        if world and search.without_upgrades and not run.reached.get(f"runs with {UPGRADE}"):
            world = replace(world, left_out=[*world.left_out, search.without_upgrades])
        self.scope.add(world)
        if run.inconclusive_reason:
            self._unjudged.append(f"with seed {run.seed}, {run.inconclusive_reason}")
            if world and world.is_at_limit and not (run.findings or run.seed & HASTY):
                self.unfinished.append(run)
        elif not run.findings:
            self.passed = max(self.passed or run, run, key=lambda it: it.reached.get("restarts", 0))
        run = _add_run(run, search, self.tally, self.comparison)
        for group in self.tally.groups() if run.findings else ():
            # `exceeded` is a baseline entry whose findings have become more frequent than it
            # allows.
            is_first = (group.runs == 1 or group.exceeded) and not group.finding.limit
            if is_first and (found := group.exceeded or group.finding.signature) not in self._shown:
                self._shown.add(found)
                search.on_finding(group, self.runs)
        return run

    def _may_stop_after(self, run: HarnessRun) -> bool:
        """Return whether to make no further run. A slow search that has failed first goes on with
        hasty runs, and stops if those are slow too. Otherwise no run that ends at a limit stops it,
        since the next may show a bug."""
        search = self._search
        comparison = self.comparison
        excess = self.scope.excess_cost
        # Slow: the excess amounts to more than half of the planned runs.
        is_slow = search.may_end_early and 2 * (excess - self._excess_before_haste) > search.runs
        if is_slow and self._would_haste_help():
            self._excess_before_haste = excess
            is_slow = False
        must_stop = is_slow and bool(run.inconclusive_reason)
        if must_stop and run.world and run.world.is_at_limit:
            must_stop = not comparison and self._has_failed()
        fails = self._has_own(run.findings) and consequence_of(run.findings, search.fail_on).fails
        if must_stop or (fails and (search.stop_at_first or is_slow)):
            found = (group.finding for group in self.tally.groups())
            must_stop |= comparison.has_new_kind() if comparison else self._has_own(found)
        return must_stop or self._must_explain()

    def _has_own(self, findings: Iterable[RunFinding]) -> bool:
        """Return whether some finding is no known bug of a dependency, which ends no search."""
        program = self._search.harness.program
        return not all(dependency_bug_of(it.signature, program) for it in findings)

    def _would_haste_help(self) -> bool:
        """Return whether the search cannot pass, so that it needs no verdict on further stalls. An
        endless loop takes as long in a hasty run, and a base must get the same runs."""
        if self._excess_before_haste or self.comparison:
            return False
        if not self._has_failed():
            return len(self.unfinished) >= _MOST_UNFINISHED
        return not any(it.signature.key in LIMITS for it in self._own_findings())

    def _own_findings(self) -> list[RunFinding]:
        return [it.finding for it in self.tally.groups() if self._has_own([it.finding])]

    def _has_failed(self) -> bool:
        found = self._own_findings()
        return bool(found) and consequence_of(found, self._search.fail_on).fails

    def _must_explain(self) -> bool:
        """Return whether the search has failed, and the rest of the budget is for its examples."""
        search = self._search
        seconds = self._deadline.seconds
        left = self._deadline.left
        if not ((search.harness.is_world or search.base) and search.may_end_early and seconds):
            return False
        if (left or 0) > _SHARE_TO_EXPLAIN * seconds:
            return False
        found = self._own_findings()
        if comparison := self.comparison:
            comparison.has_new_kind()
            found = [it for it in found if comparison.why_new(it.signature)]
        return bool(found) and consequence_of(found, search.fail_on).fails

    def new_groups(self) -> list[SimilarViolations]:
        """Return the groups that are not old, those that are new first."""
        comparison = self.comparison
        undecided = []
        if comparison:
            comparison.end()
            # Apart, or an undecided kind could become the example of a new kind's group.
            rest = copy(self.tally)
            rest.keep_only(comparison.why_undecided)
            undecided = [replace(it, is_undecided=True) for it in rest.groups() if not it.exceeded]
            self.tally.keep_only(comparison.why_new)
        groups = self.tally.groups()
        if self._search.harness.is_world:
            groups = without_foreign_harm(groups)
            groups.sort(key=lambda it: not self._has_own([it.finding]))
        groups += undecided
        if not comparison:
            return groups
        found = (group.finding.signature for group in groups)
        whys = (comparison.why_new(it) or comparison.why_undecided(it) for it in found)
        return [replace(it, why_new=why) for it, why in zip(groups, whys, strict=True)]

    def inconclusive_reasons(self) -> Iterator[str]:
        """Yield the reasons why the runs are no complete check."""
        if self.stopped_by:
            yield f"stopped by {self.stopped_by}"
        if unjudged := self._unjudged:
            yield f"{len(unjudged):,} of the runs cannot be judged: {unjudged[0]}"
        yield from self.comparison.undecided if self.comparison else ()
        if self._search.harness.is_world and not (self.stopped_by or unjudged):
            yield from self.scope.obstacles(self.reached)
        if self._long_value_doubt:
            problem = f"a long value does not come back ({self._long_value_doubt})"
            yield self._search.harness.kit.with_advice(problem, Advice("decide-on-long-values"))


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
