"""A guided search that goes on after a violation, and so finds all of them in one pass.

A bug shows in many runs. The survey keeps the *witness* that is easiest to explain and to shorten:
the run that has broken the fewest other rules before, and then the shortest.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import cast

from model_check.oracle.foreign.failures import MOST_WASTE, is_known
from model_check.oracle.guided.judge import Judge
from model_check.oracle.guided.run import Run
from model_check.oracle.guided.search import GuidedSearch
from model_check.oracle.guided.servers import M, Servers
from raft_ref import NodeState
from spec.monitor.run import MonitoredStep


class SurveyJudge(Judge):
    """Reports each property and rule once in a run. It checks the rules that ``servers`` ignore,
    too, since they may explain another violation."""

    def __init__(self, servers: Servers[M]) -> None:
        checks = servers.checks
        checker = replace(checks.checker, ignored=checks.checker.ignored - servers.setup.ignored)
        super().__init__(replace(checks, checker=checker), servers.initial)
        self.broken = self.earlier = frozenset[str]()
        """The rules that the run has broken; and those before the last step with a violation."""
        self.names: Sequence[str] = ()
        """The properties and rules that this step was the first to violate."""

    def violated(self, step: MonitoredStep, states: Sequence[NodeState]) -> str | None:
        """The first of `names`, if the step has any."""
        properties = self._violated_properties(step, states)
        rules = [rule.id for rule, _ in self.rules.observe(step) if rule.id not in self.broken]
        if not (properties or rules):
            return None
        self.names = (*properties, *rules)
        self.earlier, self.broken = self.broken, self.broken.union(rules)
        return self.names[0]


class Survey(GuidedSearch[M]):
    """Keeps a witness of each violation that ``servers`` do not ignore. Until the first violation,
    its runs are those of a `GuidedSearch` that heals."""

    def __init__(self, servers: Servers[M], seed: str, before_each: Callable[[], None]) -> None:
        super().__init__(servers, seed, before_each, heals=True)
        self.witnesses: dict[str, Run[M]] = {}
        """By label, in the order of their discovery."""
        self._merits: dict[str, tuple[int, int]] = {}
        self.is_given_up = False
        """Whether failures have wasted too much time."""

    def discoveries(self, steps: int) -> Iterator[list[str]]:
        """Take so many steps. After each run, gives the labels that it has added."""
        count = 0
        for run in self._runs(steps):
            if run.violated is not None:
                self._note_end(run)
            if self._healer is not None and self._healer.finding is not None:
                self._note_end(self._healer.finding)
                self._healer.finding = None
            yield [*self.witnesses][count:]
            count = len(self.witnesses)
            if self._servers.waste >= MOST_WASTE:
                self.is_given_up = True
                return

    def _begin(self, servers: Servers[M]) -> Run[M]:
        run = Run(servers)
        run.judge = SurveyJudge(servers)
        return run

    def _goes_on_after(self, run: Run[M]) -> bool:
        if run.failure is not None:
            return False
        judge = cast(SurveyJudge, run.judge)
        for name in judge.names:
            run.violated = name
            self._note(run, judge.earlier)
        run.violated = None
        return True

    def _note_end(self, run: Run[M]) -> None:
        self._note(run, cast(SurveyJudge, run.judge).broken)

    def _note(self, run: Run[M], earlier: frozenset[str]) -> None:
        label = run.label
        self.reach.precursors.add(label, earlier)
        if is_known(label, self._servers.setup.ignored.union(self.witnesses.keys() - {label})):
            return
        merit = len(earlier), len(run.moves) if run.stall is None else run.stall.begins
        if label not in self._merits or merit < self._merits[label]:
            self._merits[label], self.witnesses[label] = merit, run.copy()
