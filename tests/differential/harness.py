"""Runs comparisons in rounds. Hypothesis generates the cases of a round, and shrinks a failure."""

import signal
import traceback
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import count
from time import monotonic
from typing import Any
from unittest.mock import patch

import hypothesis
from hypothesis import HealthCheck, Phase, Verbosity
from hypothesis import strategies as st
from hypothesis.internal.conjecture import providers
from hypothesis.internal.constants_ast import Constants

from model_check.support.deadline import Deadline, enforced


@dataclass(frozen=True, kw_only=True)
class Comparison[Case]:
    """Two implementations of the same thing, and the cases on which they must agree."""

    name: str
    cases: st.SearchStrategy[Case]
    compare: Callable[[Case], Counter[str]]
    """Asserts agreement, and counts what it compared. It counts nothing of a trivial case."""
    needs: tuple[str, ...]
    """The counts without which agreement means nothing."""
    cases_per_round: int
    describe: Callable[[Case], str] = repr
    prepare: Callable[[Deadline], object] = lambda deadline: None
    """Runs once before all rounds, and raises an exception if a program is missing."""


@dataclass
class Tally:
    """The cases on which a comparison found agreement."""

    cases: int = 0
    nontrivial: int = 0
    counts: Counter[str] = field(default_factory=Counter)

    def add(self, other: Tally) -> None:
        self.cases += other.cases
        self.nontrivial += other.nontrivial
        self.counts += other.counts


@dataclass(frozen=True)
class Disagreement:
    """The smallest known case of a round on which the two sides differ, or one of them fails."""

    comparison: str
    round: int
    case: str
    error: str


@dataclass
class Findings:
    """The results of some rounds."""

    tallies: defaultdict[str, Tally] = field(default_factory=lambda: defaultdict(Tally))
    disagreement: Disagreement | None = None
    is_shrunk: bool = False
    """Whether Hypothesis has finished shrinking the disagreement."""

    def add(self, other: Findings) -> None:
        for name, tally in other.tallies.items():
            self.tallies[name].add(tally)
        if self.disagreement is None:
            self.disagreement, self.is_shrunk = other.disagreement, other.is_shrunk


@dataclass
class Rounds:
    """The rounds of one process. The cases of a round depend only on the seed and its number."""

    seed: int
    deadline: Deadline = field(default_factory=Deadline)
    findings: Findings = field(default_factory=Findings)

    def share_time(self, comparisons: Sequence[Comparison[Any]], first: int, stride: int) -> None:
        """Run rounds up to a disagreement, each of the comparison that has had the least time.

        Raises:
            KeyboardInterrupt: at the deadline.
        """
        numbers = {each.name: count(first, stride) for each in comparisons}
        seconds = dict.fromkeys(numbers, 0.0)
        while self.findings.disagreement is None:
            comparison = min(comparisons, key=lambda each: seconds[each.name])
            started = monotonic()
            self.run(comparison, next(numbers[comparison.name]))
            seconds[comparison.name] += monotonic() - started

    def run[Case](self, comparison: Comparison[Case], number: int) -> None:
        """Run one round, and shrink its first disagreement.

        Raises:
            KeyboardInterrupt: at the deadline. The findings so far are kept.
        """
        agreed: set[str] = set()  # different draws often give the same case; it counts once

        @hypothesis.seed(f"{self.seed} {comparison.name} {number}")
        @_settings(comparison.cases_per_round)
        @hypothesis.given(comparison.cases)
        def agrees(case: Case) -> None:
            if (key := repr(case)) not in agreed:
                self._compare(comparison, number, case)
                agreed.add(key)

        try:
            with _without_local_constants():
                agrees()
        except Exception as error:
            if self.findings.disagreement is None:
                raise  # a defect of the strategy
            self.findings.is_shrunk = not isinstance(error, hypothesis.errors.Flaky)

    def _compare[Case](self, comparison: Comparison[Case], number: int, case: Case) -> None:
        # Explorers and the trace checker catch an interrupt, and return an incomplete result. So
        # the deadline is checked before a result counts, as agreement or as disagreement.
        try:
            counts = comparison.compare(case)
        except Exception as error:
            self.deadline.check()
            text = "".join(traceback.format_exception(error))
            described = comparison.describe(case)
            self.findings.disagreement = Disagreement(comparison.name, number, described, text)
            raise
        self.deadline.check()
        if self.findings.disagreement is None:
            self.findings.tallies[comparison.name].add(Tally(1, int(any(counts.values())), counts))


def assert_equal(**sides: object) -> None:
    """The results of two sides are equal. Outside pytest, a plain ``assert`` would show neither."""
    first, second = sides.values()
    assert first == second, "".join(f"\n  {name}: {each}" for name, each in sides.items())


@contextmanager
def until(deadline: Deadline) -> Iterator[None]:
    """End the work at the deadline or at Ctrl-C. Only Ctrl-C sets ``deadline.ended``."""

    def on_interrupt(*_: object) -> None:
        if deadline.ended is None:  # a worker gets it from the terminal, and from its parent
            deadline.interrupted(KeyboardInterrupt())
            raise KeyboardInterrupt

    handler = signal.signal(signal.SIGINT, on_interrupt)
    try:
        with enforced(deadline):
            yield
    except KeyboardInterrupt:
        pass
    finally:
        signal.signal(signal.SIGINT, handler)


def _settings(cases: int) -> hypothesis.settings:
    """The same settings, whichever profile is loaded."""
    return hypothesis.settings(
        max_examples=cases,
        derandomize=False,
        database=None,
        deadline=None,
        phases=(Phase.generate, Phase.shrink),
        report_multiple_bugs=False,
        suppress_health_check=list(HealthCheck),
        verbosity=Verbosity.quiet,
        print_blob=False,
    )


@contextmanager
def _without_local_constants() -> Iterator[None]:
    """Hypothesis also draws constants from the modules that are imported so far.

    The cases of a round would then depend on the rounds before it. No setting turns this off.
    """
    with patch.object(providers, "_get_local_constants", Constants):
        providers.CONSTANTS_CACHE.cache.clear()
        try:
            yield
        finally:
            providers.CONSTANTS_CACHE.cache.clear()
