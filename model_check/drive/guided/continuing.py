"""A guided search that goes on after a violation, and so finds all of them in one pass.

A bug shows in many runs. The survey keeps the *witness* that is easiest to explain and to shorten:
the run that has broken the fewest other rules before, then one in a new cluster, and then the
shortest. It also keeps `variants`, since another bug may break the same rule.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import starmap
from typing import cast

from model_check.drive.choosers.environment import Environment
from model_check.drive.failures import MOST_WASTE, is_known
from model_check.drive.guided.large import Stratum
from model_check.drive.guided.search import GuidedSearch
from model_check.drive.run import Run
from model_check.drive.run_checker import RunChecker
from model_check.drive.servers import M, Servers
from model_check.findings.cost import ANSWERS, HARM
from model_check.findings.signature import Signature
from model_check.raft.situations import Detailed
from raft_ref import NodeState
from spec.monitor.run import MonitoredStep, RunMonitor

KEPT_AFTER_KNOWN = 0.2
"""The chance that a run is kept for extension once it has met a known cause that other runs avoid.
It is not zero, since a new cause may need the same conditions."""


class ContinuingChecker(RunChecker):
    """Reports each property and rule once in a run. It checks the rules that ``servers`` ignore,
    too, since they may explain another violation. It adds each new breach to ``signatures``."""

    def __init__(
        self, servers: Servers[M], signatures: set[Signature], monitor: type[RunMonitor]
    ) -> None:
        checks = servers.checks
        checker = replace(checks.checker, ignored=checks.checker.ignored - servers.setup.ignored)
        super().__init__(replace(checks, checker=checker, monitor=monitor), servers.initial)
        self.broken = self.earlier = frozenset[str]()
        """The rules that the run has broken; and those before the last step with a violation."""
        self.names: Sequence[str] = ()
        """The properties and rules that this step was the first to violate."""
        self.breaches: dict[str, Signature] = {}
        """The signatures of these rules, unless they may follow from earlier `HARM`."""
        self.is_harmed = self.is_harmed_by_known = False
        self._signatures = signatures

    def violated(self, step: MonitoredStep, states: Sequence[NodeState]) -> str | None:
        """The first of `names`, if the step has any; or else the harm that a known cause does."""
        violated, broken = self._violated_properties(step, states), self.rules.observe(step)
        if not (violated or broken):
            return None
        known = self.known
        new = [it for it in starmap(known.of_breach, broken) if not known.accepts(it)]
        rules = {each.violates: each for each in new if each.violates not in self.broken}
        properties = [name for name in violated if not known.accepts(*known.of_property(name))]
        self.breaches = {} if self.is_harmed else rules
        self._signatures.update(() if self.is_harmed else new)
        harm = [name for name in violated if name in HARM]
        self.is_harmed |= bool(harm)
        self.is_harmed_by_known = not {*properties}.issuperset(harm)
        self.names = (*properties, *rules)
        self.earlier, self.broken = self.broken, self.broken.union(rules)
        return next(iter((*self.names, *harm)), None)


class ContinuingSearch(GuidedSearch[M]):
    """Keeps a witness of each violation that ``servers`` do not ignore. Until the first violation,
    its runs are those of a `GuidedSearch` that heals."""

    monitor: type[RunMonitor] = RunMonitor
    """Too few steps of random runs recur for one that remembers its verdicts."""

    def __init__(self, servers: Servers[M], seed: str, before_each: Callable[[], None]) -> None:
        super().__init__(servers, seed, before_each, heals=True)
        self.witnesses: dict[str, Run[M]] = {}
        """By label, in the order of their discovery."""
        self._merits: dict[str, tuple[int, bool, int]] = {}
        self._is_large = False
        self.is_given_up = False
        """Whether failures have wasted too much time."""

    def discoveries(self, steps: int, strata: Sequence[Stratum] = ()) -> Iterator[list[str]]:
        """Take so many steps. After each run, gives the labels that it has added."""
        count, self._is_large = 0, bool(strata)
        for run in self._runs(steps, strata):
            self._note_end(run)
            if self._healer is not None and self._healer.finding is not None:
                self._note_end(self._healer.finding)
                self._healer.finding = None
            yield [*self.witnesses][count:]
            count = len(self.witnesses)
            if self._servers.waste >= MOST_WASTE:
                self.is_given_up = True
                return

    @property
    def _unwanted(self) -> frozenset[str]:
        """None, so that the variants do not depend on what other rungs have found."""
        return frozenset()

    def _keep(self, discovery: Detailed, environment: Environment[M]) -> None:
        known = environment.run.judge.known
        is_avoidable = any(known.baseline[each].needs for each in known.seen)
        if not is_avoidable or self._chance.random() < KEPT_AFTER_KNOWN:
            super()._keep(discovery, environment)

    def _begin(self, servers: Servers[M]) -> Run[M]:
        run = Run(servers)
        run.judge = ContinuingChecker(servers, self.reach.variants.signatures, self.monitor)
        return run

    def _goes_on_after(self, run: Run[M]) -> bool:
        if run.failure is not None:
            return False
        judge = cast(ContinuingChecker, run.judge)
        for name in judge.names:
            run.violated = name
            self._note(run, judge.earlier)
        for signature in judge.breaches.values():
            self.reach.variants.add(run, signature, judge.earlier)
        if judge.is_harmed_by_known:
            return False
        run.violated = None
        return True

    def _note_end(self, run: Run[M]) -> None:
        judge = cast(ContinuingChecker, run.judge)
        if (ending := run.ending) is not None and not judge.known.accepts(ending):
            self._note(run, judge.broken)
            if not judge.is_harmed:
                self.reach.variants.add(run, ending, judge.broken)
        is_of_healing = run.violated == ANSWERS and not run.is_judged
        if is_of_healing and not judge.known.accepts(*judge.known.of_property(ANSWERS)):
            self._note(run, judge.broken)
        self.reach.known |= judge.known.seen

    def _note(self, run: Run[M], earlier: frozenset[str]) -> None:
        label = run.label
        # A healing phase checks no rule, and may be the first to deliver a burst or to send
        # the message on which a server fails.
        if run.is_judged or not (self._is_large or run.failure):
            self.reach.precursors.add(label, earlier)
        if is_known(label, self._servers.setup.ignored.union(self.witnesses.keys() - {label})):
            return
        is_old = run.servers.setup.age is not None
        merit = len(earlier), is_old, len(run.moves) if run.stall is None else run.stall.begins
        if label not in self._merits or merit < self._merits[label]:
            self._merits[label], self.witnesses[label] = merit, run.copy()
