"""Gathers the `Evidence` by which the `Locator` finds a bug in a stepped Raft.

A *stepped* Raft is one that the checker feeds one event at a time. A *finding* is a violation with
its run, *probes* are inserted calls that record which code runs, and the *base* is the version from
before the user's change.

`SteppedRecorder.evidence` repeats the run of each finding on the build with probes, and notes the
*spectrum* of each step: the blocks of code that it executes. It takes some passing runs for
comparison, once for all findings. Given a base, it also finds the first step on which the two
builds differ.
"""

import weakref
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import replace
from functools import cached_property
from itertools import count
from tempfile import NamedTemporaryFile

from model_check.building.errors import TargetError
from model_check.kernel.actions import Deliver
from model_check.kernel.monitor import TOTALITY
from model_check.locating.locator import MOST_FUNCTIONS, Evidence, Locator
from model_check.locating.ranking import ClusterReplay, WeightedRun, step_weights
from model_check.locating.recording import PassingSpectra, RunSpectra, passing_spectra, run_spectra
from model_check.locating.slicing import ProbedStep, Slice, Span, windows
from model_check.locating.topics import INSTALLS, TAKES, Effect, topic_of
from model_check.raft.age import age_of
from model_check.simulator.configurations import voters_at_start
from model_check.stepped.confirming.confirm import outcome_change
from model_check.stepped.confirming.live_servers import LiveServers
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.schedule import local_event
from model_check.stepped.setup import AdapterSetup
from model_check.support.machine import cores
from spec.monitor.run import RuleViolation

MOST_PROCESSES = 2
"""The number of runs that are recorded at the same time."""


class SteppedRecorder:
    """Repeats the findings of a check with ``setup`` on the build of a ``locator``."""

    def __init__(
        self, locator: Locator, setup: AdapterSetup, *, comparison_seconds: float | None = None
    ) -> None:
        """``comparison_seconds`` limits the time for the passing runs."""
        self.locator = locator
        build = locator.build
        self._comparison_seconds = comparison_seconds
        # With one file for the hits of probes, a Python process that starts slowly serves all runs.
        self._hits = None
        if build.language == "python":
            self._hits = NamedTemporaryFile()  # noqa: SIM115 - it lives as long as this object
            weakref.finalize(self, self._hits.close)
        self._table = build.table
        adapter = replace(setup.adapter, command=build.command)
        self._setup = replace(setup, adapter=adapter, base=None, baseline=())

    def fits(self, setup: AdapterSetup) -> bool:
        """Whether the same steps pass under ``setup``, a later setup of the same check."""
        return setup.profile == self._setup.profile

    def evidence(
        self, causes: Mapping[int, tuple[AdapterReplay, RuleViolation | None]]
    ) -> Iterator[Evidence]:
        """Yield the evidence of each numbered cause, given its run and any breach to blame.

        Raises:
            AdapterFailed: if the adapter fails.
            TargetError: if the build has no probes. The stacks of crashes are yielded before that.
        """
        if not self._table.probes:
            for cause, (run, _) in causes.items():
                if run.violation and run.violation.property == TOTALITY:
                    yield Evidence(cause=cause, crash=self._spectra(run).printed)
            raise TargetError("the Raft has no sources that compile with raft-ref's probes")
        if self._hits:
            _ = self._passing  # first, so that no finding's run has the imports of a new process
        # Each run needs a new process, whose start takes most of the time in a JVM. Other languages
        # use no thread, since a thread cannot be interrupted.
        pool = ThreadPoolExecutor(min(cores(), MOST_PROCESSES))
        try:
            runs = (run for run, _ in causes.values())
            recorded = (pool.map if self.locator.build.language == "java" else map)(
                self._spectra, runs
            )
            for (cause, (run, breach)), spectra in zip(causes.items(), recorded, strict=True):
                yield self._evidence(cause, run, breach, spectra)
        finally:
            pool.shutdown(cancel_futures=True)

    def _spectra(self, run: AdapterReplay) -> RunSpectra:
        return run_spectra(self._setup_of(run), self._table, run, self._hits)

    def _evidence(
        self, cause: int, run: AdapterReplay, breach: RuleViolation | None, spectra: RunSpectra
    ) -> Evidence:
        assert run.violation is not None
        has_crashed = run.violation.property == TOTALITY
        return Evidence(
            cause=cause,
            crash=f"{spectra.printed}\n{run.violation.explanation}" if has_crashed else "",
            run=weighted_run(run, breach, spectra.steps),
            passing=tuple(self._passing.compared_with(breach)),
            diverges_at=self._divergence(self._setup_of(run), run),
        )

    @cached_property
    def _passing(self) -> PassingSpectra:
        # If the answer can name every changed function anyway, a brief comparison is enough.
        all_are_named = 0 < len(self.locator.changed) <= MOST_FUNCTIONS
        return passing_spectra(
            self._setup,
            self._table,
            self._hits,
            is_brief=all_are_named,
            seconds=self._comparison_seconds,
        )

    def _setup_of(self, run: AdapterReplay) -> AdapterSetup:
        """Return the setup in which the servers start as in ``run``."""
        setup = self._setup.configured_like(run.initial)
        servers = len(run.initial)
        bounds = replace(setup.space.bounds, servers=servers, voters=voters_at_start(run.initial))
        space = replace(setup.space, bounds=bounds, age=setup.space.age or age_of(run.initial))
        return replace(setup, adapter=replace(setup.adapter, servers=servers), space=space)

    def _divergence(self, setup: AdapterSetup, run: AdapterReplay) -> int | None:
        """Return the number of the first action that has another outcome on the base, if any."""
        if self.locator.base is None:
            return None
        adapter = replace(setup.adapter, command=self.locator.base.command)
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


def weighted_run(
    run: ClusterReplay, breach: RuleViolation | None, spectra: list[frozenset[int]]
) -> WeightedRun:
    """Return the ``spectra`` of ``run``, weighted by their distance from the *decisive* step: that
    of the ``breach``, or else the last."""
    assert run.violation is not None
    decisive = breach.action if breach else len(run.moments)
    if breach is None:
        topic = topic_of(run.violation.property)
        # A traceback quotes the callers' code, which would then seem to fit the finding's words.
        description = run.violation.explanation.partition("\nTraceback ")[0]
    else:
        topic = topic_of(breach.rule.id)
        description = f"{breach.rule.id} {breach.rule.statement} {breach.mismatch}"
    # The number of an action is its time. Number 0 is the start of all servers.
    servers = None, *(moment.node for moment in run.moments)
    steps = [*map(ProbedStep, count(), servers, spectra)]
    last = Span(servers[decisive], decisive)
    spans = windows(last, last, since=decisive - 1, restart=decisive)
    effects = [*_effects_of_snapshots(run, last.server, decisive), *topic.effects]
    weights = step_weights(run, decisive)
    return WeightedRun(
        spectra, weights, description, [topic.words], slice=Slice(effects, steps, spans)
    )


def _effects_of_snapshots(run: ClusterReplay, server: int | None, until: int) -> Iterator[Effect]:
    """Yield what to look for if ``server`` may have got or made a wrong snapshot, the latest first.
    Such a snapshot explains more than the topic of the broken rule."""
    assert run.violation is not None
    for moment in reversed(run.moments[:until]):
        if moment.node != server or not (moment.before and moment.outcome):
            continue
        new_log = moment.outcome.state.log
        message = moment.action.message if isinstance(moment.action, Deliver) else None
        # An adapter names the kind of a message. For a core, the class does.
        if "Snapshot" in getattr(message, "kind", type(message).__name__):
            if run.violation.property == "StateMachineOrder":
                yield INSTALLS
        else:
            # A snapshot whose term differs from that of its last entry was taken wrongly.
            last_included = moment.before.log.entry_at(new_log.snapshot_index)
            if last_included and last_included.term != new_log.snapshot_term:
                yield from TAKES
