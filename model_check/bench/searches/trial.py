"""Times the random searches of one plan, on one build and one seed, until they find its bugs.

The time of a bug ends at its first violation in a run that Python has checked. Nothing is shortened
or confirmed. If a historical bug was put back into a release, any violation that the unchanged
release does not show counts as finding it.
"""

from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from functools import partial
from time import monotonic
from typing import Any, cast

from model_check.bench.searches.clock import ProcessorClock
from model_check.bench.searches.targets import BenchTarget, credited_bug, is_drawn
from model_check.findings.signature import Baseline, Signature
from model_check.output.report import Duration, ReportPart
from model_check.simulator.against.comparison import BaseComparison, RunComparison
from model_check.simulator.against.replay import Occurrence
from model_check.simulator.guided.continuing import ContinuingChecker, ContinuingSearch
from model_check.simulator.guided.large import Stratum
from model_check.simulator.run import Run
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.settings import SettingPart
from model_check.stepped.servers.against import AdapterBuild
from model_check.support.deadline import OutOfTime
from model_check.support.garbage import without_garbage_collection
from spec.properties import PROPERTY_NAMES

POLL = 0.5
"""The seconds between two comparisons of the clock with the limit."""


class TrialResult(ReportPart, frozen=True, kw_only=True):
    """The figures of one plan on one build and one seed. All times are processor seconds."""

    release: str
    seed: int
    simulates: bool
    found_after: Mapping[str, Duration | None]
    """The time until each bug was found; null for a miss."""
    violations: Mapping[str, str]
    """The violation by which each bug was found."""
    seconds: Duration
    checked_steps: int
    simulated_steps: int
    simulating_seconds: Duration
    """The adapter's own time in the searches that simulate, with that for their replays."""
    failures: Sequence[str]
    """The faults of the adapter, each of which has ended one search."""


class UntimedComparison(BaseComparison):
    """A comparison with the release that ``command`` starts, during which ``clock`` is paused."""

    def __init__(self, command: tuple[str, ...], known: Baseline, clock: ProcessorClock) -> None:
        super().__init__(AdapterBuild(command), AdapterBuild(), known)
        self._clock = clock

    def is_old(self, occurrence: Occurrence, run: RunComparison, *, follows_old: bool) -> bool:
        """Return whether the release shows this violation too, with the clock paused."""
        with self._clock.paused():
            return super().is_old(occurrence, run, follows_old=follows_old)

    def repeats(self, occurrence: Occurrence) -> bool:
        """Return whether a suspected stall needs no further waiting, with the clock paused."""
        with self._clock.paused():
            return super().repeats(occurrence)


class SearchTrial:
    """Looks for the bugs of ``target`` that the ``declared`` settings allow, for ``limit`` seconds.

    Searches must call `check` before each step. For a bug that was put back, they must compare
    their violations with the unchanged release.
    """

    def __init__(self, target: BenchTarget, declared: Sequence[SettingPart], limit: float) -> None:
        self._target = target
        self._limit = limit
        self._known = [bug for bug in target.known if is_drawn(bug, declared)]
        self._names = [target.bug.commit] if target.bug else [bug.name for bug in self._known]
        self._found: dict[str, float] = {}
        self._violations: dict[str, str] = {}
        self._failures: list[str] = []
        self._checked = self._simulated = 0
        self._simulating_seconds = self._next_poll = 0.0
        self.clock = ProcessorClock()

    @property
    def is_over(self) -> bool:
        """Whether all bugs are found, or the time is up."""
        return len(self._found) == len(self._names) or self.clock.seconds() >= self._limit

    def check(self) -> None:
        """Raise `OutOfTime` soon after the trial is over."""
        if (now := monotonic()) >= self._next_poll:
            self._next_poll = now + POLL
            if self.is_over:
                raise OutOfTime

    def take(
        self, start: AbstractContextManager[tuple[ContinuingSearch[Any], int, Sequence[Stratum]]]
    ) -> None:
        """Run a search until it or the trial ends. ``start`` provides the search, its number of
        steps, and the descriptions of its large runs."""
        try:
            with start as (search, steps, strata):
                self._search(search, steps, strata)
        except AdapterFailed as failed:
            self._failures.append(failed.reason)
        except OutOfTime:
            pass

    @without_garbage_collection()  # as in a check
    def _search(self, search: ContinuingSearch[Any], steps: int, strata: Sequence[Stratum]) -> None:
        coverage = search.coverage
        before = self.clock.adapter_seconds()
        signatures = coverage.variants.signatures
        search.on_violation = partial(self._notice, signatures)
        try:
            for _ in search.discoveries(steps, strata):
                signatures.clear()  # the next run may have other settings
        finally:
            self._checked += coverage.steps
            self._simulated += coverage.simulated_steps
            if coverage.simulated_steps:
                self._simulating_seconds += self.clock.adapter_seconds() - before

    def _notice(self, broken: set[Signature], run: Run[Any]) -> None:
        """Mark the bugs as found that explain the violation at the end of ``run``, or its
        ``broken`` rules and promises."""
        if self._target.bug:
            self._credit(self._target.bug.commit, run.label)
            return
        found = {*broken}
        checker = cast(ContinuingChecker, run.checker)
        # After a violation such as two leaders (`is_corrupted`), correct code may crash or stall,
        # too.
        if (ending := run.ending) and not checker.is_corrupted:
            found.add(ending)
        # A property is credited only if no broken rule has led to it.
        if run.label in PROPERTY_NAMES and not checker.broken:
            found.update(checker.baseline_monitor.of_property(run.label))
        for signature in found:
            if name := credited_bug(self._known, signature, run.servers.settings):
                self._credit(name, str(signature))

    def _credit(self, name: str, violation: str) -> None:
        if name not in self._found and (seconds := self.clock.seconds()) < self._limit:
            self._found[name] = seconds
            self._violations[name] = violation
            self._next_poll = 0

    def result(self, seed: int, *, simulates: bool) -> TrialResult:
        """Return the figures so far."""
        return TrialResult(
            release=str(self._target.release),
            seed=seed,
            simulates=simulates,
            found_after={name: self._found.get(name) for name in self._names},
            violations=self._violations,
            seconds=self.clock.seconds(),
            checked_steps=self._checked,
            simulated_steps=self._simulated,
            simulating_seconds=max(0, self._simulating_seconds),
            failures=self._failures,
        )
