"""Names the functions of a target that most likely have the bug behind a finding.

A step's *spectrum* is the blocks of code that it executes. Functions rank high if the finding's run
executes them, and passing runs seldom do. Given a base, changed functions come first, led by those
that run in the first step on which the two builds differ.
"""

from __future__ import annotations

import weakref
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import replace
from functools import cached_property
from itertools import count
from tempfile import NamedTemporaryFile

from msgspec import structs

from model_check.findings.location import CauseLocation
from model_check.kernel.actions import Deliver
from model_check.kernel.machine import cores
from model_check.kernel.monitor import TOTALITY
from model_check.raft.age import age_of
from model_check.runs.configurations import voters_at_start
from model_check.stepped.confirming.confirm import outcome_change
from model_check.stepped.confirming.live_servers import LiveServers
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.schedule import local_event
from model_check.stepped.setup import AdapterSetup
from model_check.targets.base import BuiltBase
from model_check.targets.errors import TargetError
from model_check.targets.locating.places import MOST_FUNCTIONS, SuspectPlaces
from model_check.targets.locating.ranking import FunctionRanking, WeightedRun, step_weights
from model_check.targets.locating.recording import (
    PassingSpectra,
    RunSpectra,
    passing_spectra,
    run_spectra,
)
from model_check.targets.locating.slicing import ProbedStep, Slice, Span, windows
from model_check.targets.locating.topics import INSTALLS, TAKES, topic_of
from model_check.targets.probed import ProbedBuild
from spec.monitor.run import RuleViolation

MOST_PROCESSES = 2
"""The number of runs that are recorded at the same time."""


class SourceLocator:
    """Locates the findings of a check with ``setup``, by the probes of the target's ``build``."""

    def __init__(
        self,
        build: ProbedBuild,
        setup: AdapterSetup,
        base: BuiltBase | None = None,
        *,
        comparison_seconds: float | None = None,
    ) -> None:
        """``comparison_seconds`` limits the time for the passing runs."""
        self._comparison_seconds = comparison_seconds
        # With one file for the hits of probes, a Python process that starts slowly serves all runs.
        self._hits = None
        if build.language == "python":
            self._hits = NamedTemporaryFile()  # noqa: SIM115 - it lives as long as this object
            weakref.finalize(self, self._hits.close)
        self._build, self._table, self._base = build, build.table, base
        self._places = SuspectPlaces(build, base)
        adapter = replace(setup.adapter, command=build.command)
        self._setup = replace(setup, adapter=adapter, base=None, baseline=())

    def fits(self, setup: AdapterSetup) -> bool:
        """Whether the same steps pass under ``setup``, a later setup of the same check."""
        return setup.profile == self._setup.profile

    def locate(
        self, causes: Mapping[int, tuple[AdapterReplay, RuleViolation | None]]
    ) -> Iterator[CauseLocation]:
        """Yield the location of each numbered cause, given its run and the breach to blame, if any.

        Raises:
            AdapterFailed: if the adapter fails.
            TargetError: if the build has no probes. The stacks of crashes are yielded before that.
        """
        if not self._table.probes:
            for cause, (run, _) in causes.items():
                if run.violation and run.violation.property == TOTALITY:
                    printed = self._spectra(run).printed
                    if (location := self._build.crash_location(cause, printed)).stack:
                        yield location
            raise TargetError("the Raft has no sources that compile with raft-ref's probes")
        if self._hits:
            _ = self._passing  # first, so that no finding's run has the imports of a new process
        # Each run needs a new process, whose start takes most of the time in a JVM. Other languages
        # use no thread, since a thread cannot be interrupted.
        pool = ThreadPoolExecutor(min(cores(), MOST_PROCESSES))
        try:
            runs = (run for run, _ in causes.values())
            recorded = (pool.map if self._build.language == "java" else map)(self._spectra, runs)
            for (cause, (run, breach)), spectra in zip(causes.items(), recorded, strict=True):
                yield self._location(cause, run, breach, spectra)
        finally:
            pool.shutdown(cancel_futures=True)

    def _spectra(self, run: AdapterReplay) -> RunSpectra:
        return run_spectra(self._setup_of(run), self._table, run, self._hits)

    def _location(
        self, cause: int, run: AdapterReplay, breach: RuleViolation | None, spectra: RunSpectra
    ) -> CauseLocation:
        """Return the suspicious functions of one cause, and its stack if it is a crash."""
        table, setup = self._table, self._setup_of(run)
        steps, printed = spectra
        assert run.violation is not None
        violated, explanation = run.violation.property, run.violation.explanation
        crash = f"{printed}\n{explanation}" if violated == TOTALITY else ""
        decisive = breach.action if breach else len(run.moments)
        # A traceback quotes the callers' code, which would then seem to fit the finding's words.
        explanation = explanation.partition("\nTraceback ")[0]
        if breach is not None:
            explanation = f"{breach.rule.id} {breach.rule.statement} {breach.mismatch}"
        is_unsafe = breach is not None and not breach.rule.serves_liveness
        ranking = self._safety_ranking if is_unsafe else self._ranking
        diverges_at = self._divergence(setup, run)
        probes = (table.probes[block] for block in steps[diverges_at]) if diverges_at else ()
        diverging = {table.function_at(probe.file, probe.line) for probe in probes}
        topic = topic_of(breach.rule.id if breach else violated)
        servers = None, *(moment.node for moment in run.moments)
        last = Span(servers[decisive], decisive)  # the number of an action is its time
        spans = windows(last, last, since=decisive - 1, restart=decisive)
        likeliest = topic.effects  # unless the server has got or made a wrong snapshot
        for it in run.moments[:decisive]:
            if it.node == last.server and it.before and it.outcome:
                old, new = it.before.log, it.outcome.state.log
                if isinstance(it.action, Deliver) and "Snapshot" in it.action.message.kind:
                    likeliest = [*[INSTALLS] * (violated == "StateMachineOrder"), *likeliest]
                elif (end := old.entry_at(new.snapshot_index)) and end.term != new.snapshot_term:
                    likeliest = [*TAKES, *likeliest]
        effects = Slice(likeliest, [*map(ProbedStep, count(), servers, steps)], spans)
        weights = step_weights(run, decisive)
        weighted = WeightedRun(steps, weights, explanation, [topic.words], slice=effects)
        location = self._places.location(cause, ranking, weighted, crash, diverging=diverging)
        return structs.replace(location, diverges_at=diverges_at)

    @cached_property
    def _passing(self) -> PassingSpectra:
        all_are_named = 0 < len(self._places.changed) <= MOST_FUNCTIONS
        return passing_spectra(
            self._setup,
            self._table,
            self._hits,
            is_brief=all_are_named,
            seconds=self._comparison_seconds,
        )

    @cached_property
    def _ranking(self) -> FunctionRanking:
        return FunctionRanking(self._table, self._passing.steps)

    @cached_property
    def _safety_ranking(self) -> FunctionRanking:
        """The ranking for a safety bug. Steps that break only a harmless rule count as passing."""
        steps, harmless = self._passing
        return FunctionRanking(self._table, [*steps, *harmless]) if harmless else self._ranking

    def _setup_of(self, run: AdapterReplay) -> AdapterSetup:
        """Return the setup in which the servers start as in ``run``."""
        setup, servers = self._setup.configured_like(run.initial), len(run.initial)
        bounds = replace(setup.space.bounds, servers=servers, voters=voters_at_start(run.initial))
        space = replace(setup.space, bounds=bounds, age=setup.space.age or age_of(run.initial))
        return replace(setup, adapter=replace(setup.adapter, servers=servers), space=space)

    def _divergence(self, setup: AdapterSetup, run: AdapterReplay) -> int | None:
        """Return the number of the first action that has another outcome on the base, if any."""
        if self._base is None:
            return None
        adapter = replace(setup.adapter, command=self._base.command)
        # The base may lack a setting or an event of the run.
        with suppress(AdapterFailed), closing(adapter.start()) as cluster:
            servers = LiveServers(cluster, StepReader.of(adapter, cluster))
            for number, moment in enumerate(run.moments, start=1):
                if (happened := local_event(moment.action)) and moment.before and moment.outcome:
                    node, event = happened
                    outcome = servers.step(node, moment.before, event)
                    if outcome_change(moment.outcome, outcome, is_exact=False):
                        return number
        return None
