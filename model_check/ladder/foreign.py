"""Rungs on the implementation behind an adapter."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from functools import cached_property, partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Self

from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.explore import Budget
from model_check.kernel.means import Means
from model_check.ladder.guided import GuidedRung
from model_check.ladder.rungs import Rung
from model_check.ladder.shortcuts import repeats_whole_runs, with_shortcuts
from model_check.ladder.subject import ObservedRun, RungFault, RungResult, Subject
from model_check.oracle.adapter.declarations import SOLE_VOTER_WAITS
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.adapter.replies import InitOk
from model_check.oracle.baseline.signature import Signature, covering
from model_check.oracle.consequences.causes import signatures_of
from model_check.oracle.consequences.guides import ClusterShape, shape_of
from model_check.oracle.coverage import NO_COMMIT, shortfalls
from model_check.oracle.foreign.fallbacks import first_breach, is_cleared
from model_check.oracle.foreign.finding import Finding, first_rule_violation, monitored_steps
from model_check.oracle.foreign.reader import StepReader
from model_check.oracle.guided.adapter import AdapterServers, confirmed, provided_events
from model_check.oracle.guided.run import Run
from model_check.oracle.guided.shortening import shortened_within
from model_check.oracle.guided.variants import VariantRun
from model_check.oracle.learn.exploration import NEEDED, Conformance, conform
from model_check.oracle.play.campaign import Campaign, run_campaign
from model_check.oracle.play.plan import Plan
from model_check.oracle.play.survey import survey_campaign
from model_check.oracle.schedules.episodes import play_random_schedules
from model_check.oracle.self_test.checks import SelfTest, self_test
from model_check.oracle.self_test.recording import RecordedStep
from model_check.oracle.self_test.visibility import visibility
from model_check.oracle.setup import ForeignSetup, foreign_milestones, unjudged, with_features
from model_check.oracle.wire.messages import ForeignMessage
from model_check.raft.bounds import ASYNC_DISK, Bounds
from raft_ref import ClientRequest, ContactLost, Leader
from raft_ref.features import MEMBERSHIP
from spec.milestones import RaftMilestone
from spec.monitor.profiles import Profile
from spec.properties import PROPERTY_NAMES


@dataclass
class ForeignSubject(Subject[Finding]):
    """An implementation; see `foreign_subject`."""

    given: ForeignSetup
    init: InitOk
    tested: SelfTest
    tables: Path
    """The directory of the learnt steps, which a worker's rungs with the same members share."""
    failure: AdapterFailed | None
    """The first fault of the adapter. After it, runs are still played, but nothing is explored."""
    seed: int = 0
    kind = "adapter"

    def __post_init__(self) -> None:
        self.profile, self.network = self.given.profile, self.given.space.network
        self.baseline = self.given.baseline
        self._has_disk = "disk" not in self.tested.hidden
        self.features = self.given.features.union([ASYNC_DISK] if self._has_disk else [])

    @property
    def setup(self) -> ForeignSetup:
        """The given setup, with the profile that is now in force."""
        return replace(self.given, profile=self.profile)

    @property
    def milestones(self) -> Sequence[RaftMilestone]:
        """Those of its features."""
        return foreign_milestones(self.features, has_disk=self._has_disk)

    @property
    def events(self) -> frozenset[type]:
        """All that the adapter provides; but the protocol lets ``contact_lost`` do nothing."""
        return provided_events(self.init) - {ContactLost}

    @property
    def promised(self) -> frozenset[str]:
        """The declared features. A no-op shows only if the adapter reports applied entries."""
        return self.features - {"noop"} if "applied" in self.tested.hidden else self.features

    def shortfalls(self) -> Iterator[str]:
        """Those of the self-test."""
        return (f"in the self-test, {each}" for each in self.tested.shortfalls)

    def learn_from(self, other: Self) -> None:
        """Also a fault of the adapter."""
        super().learn_from(other)
        self.failure = self.failure or other.failure

    def invisible(self) -> frozenset[str]:
        """Also the bugs that need a field or an event that the adapter does not provide."""
        return super().invisible().union(self._unobservable)

    @cached_property
    def _unobservable(self) -> tuple[str, ...]:
        return visibility(self.init.provided, self.features).invisible

    def obeys(self, finding: Finding, profile: Profile) -> bool:
        """Not if the adapter hides something that a condition of ``profile`` reads."""
        return is_cleared(finding, self.given, self.tested.hidden, profile)

    def uncleared(self, fault: RungFault[Finding]) -> RungFault[Finding] | None:
        """A run may violate a property long after a harmless departure, which is no diagnosis."""
        finding = fault.finding
        while (first := first_breach(finding)) and self.clears(_fault(first)):
            checker = self.setup.checker(self.tested.hidden)
            if finding.violation.property in self.profile.weakened:
                return None
            finding = Finding(finding.run, first_rule_violation(finding.run, checker))
        if finding is fault.finding:
            return fault
        return replace(fault, names=_fault(finding).names, finding=finding)

    def search(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline, *, goes_on: bool = False
    ) -> RungResult[Finding]:
        """Take or play the runs of ``rung``, or explore within its bounds."""
        if self.failure is not None and rung.is_exploration:
            return RungResult.skipped(rung, "the adapter has failed")
        try:
            return self._search(rung, ignored, deadline, goes_on=goes_on)
        except AdapterFailed as failed:
            self.failure = self.failure or failed
        # The runs before the adapter's fault may have had findings.
        first = (
            self.search(rung, ignored, deadline) if goes_on and not rung.is_exploration else None
        )
        if first is not None and first.faults:
            return first
        return RungResult(rung=rung, incomplete="the adapter has failed")

    def _search(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline, *, goes_on: bool
    ) -> RungResult[Finding]:
        if rung.steps:
            guided = partial(self._guided, rung, ignored, deadline, goes_on=goes_on)
            is_exact = self.tested.failure is not None or repeats_whole_runs(rung)
            return guided(shortcuts=False) if is_exact else with_shortcuts(guided)
        setup = self._setup_for(rung.bounds if rung.plan else self._adapted(rung), ignored)
        if not self._starts(setup):
            why = f"the adapter does not start with {setup.adapter.servers} servers"
            why += f", {voters} of them voters" if (voters := setup.adapter.voters) else ""
            return RungResult.skipped(rung, why)
        if rung.plan is not None:
            return self._play(rung, rung.plan, setup, deadline, goes_on=goes_on)
        return self._explore(rung, setup, deadline)

    def observed(self, finding: Finding) -> ObservedRun:
        """As far as the adapter shows it."""
        steps = [*monitored_steps(finding.run)]
        return ObservedRun(finding.run, steps, self.setup.checker(self.tested.hidden))

    def signed(self, fault: RungFault[Finding]) -> RungFault[Finding]:
        """Its diagnosis becomes the first breach that the baseline does not accept."""
        signatures = signatures_of(fault.finding, self.setup.checker(self.tested.hidden))
        if self.baseline and fault.finding.breach is not None:
            new = (it for it, own in signatures.breaches if not covering(self.baseline, own))
            finding = replace(fault.finding, breach=next(new, None))
            fault = _fault(finding, is_shortened=fault.is_shortened)
        return replace(fault, signatures=signatures)

    def fault_of(
        self, variant: VariantRun, known: Sequence[Signature], deadline: Deadline
    ) -> RungFault[Finding] | None:
        """None also if a departure tolerates it."""
        setup = self._setup_of(shape_of(variant.initial))
        setup = replace(setup, baseline=(*self.baseline, *known))
        try:
            with closing(AdapterServers(setup)) as servers:
                if (run := variant.taken_on(servers)) is None:
                    return None
                shortest, is_minimal = shortened_within(run, deadline)
            fault = self.signed(_fault(confirmed(setup, shortest), is_shortened=is_minimal))
        except AdapterFailed as failed:
            self.failure = self.failure or failed
            return None
        is_known = all(covering(setup.baseline, each) for each in fault.signatures.own)
        return None if is_known or self.clears(fault) else fault

    def servers_like(self, finding: Finding, shape: ClusterShape) -> AdapterServers | None:
        """Those of a new process."""
        try:
            return AdapterServers(self._setup_of(shape))
        except AdapterFailed:
            if shape.servers == len(finding.run.initial):
                raise
            return None

    def confirmed(self, run: Run[ForeignMessage]) -> RungFault[Finding]:
        """On new processes."""
        return _fault(confirmed(self._setup_of(shape_of(run.servers.initial)), run))

    def _setup_of(self, shape: ClusterShape) -> ForeignSetup:
        """With the property of redirections, for which the rungs have only a rule."""
        voters = shape.voters if shape.voters < shape.servers else None
        setup = self._setup_for(Bounds(servers=shape.servers, voters=voters), frozenset())
        return replace(setup, space=replace(setup.space, properties=PROPERTY_NAMES))

    def _setup_for(self, bounds: Bounds, ignored: frozenset[str]) -> ForeignSetup:
        adapter = replace(self.setup.adapter, servers=bounds.servers, voters=bounds.voters)
        space = replace(
            self.setup.space, bounds=with_features(bounds, self.init.features), ignored=ignored
        )
        return replace(self.setup, adapter=adapter, space=space, escalates=False, confirmed_walks=2)

    def _starts(self, setup: ForeignSetup) -> bool:
        if setup.adapter != self.setup.adapter:
            try:
                setup.adapter.start().close()
            except AdapterFailed:
                return False
        return True

    def _guided(
        self,
        rung: Rung,
        ignored: frozenset[str],
        deadline: Deadline,
        *,
        goes_on: bool,
        shortcuts: bool,
    ) -> RungResult[Finding]:
        """With the servers of the self-test, if the adapter cannot have those of ``rung``."""
        voters = rung.bounds.voters if self.features & MEMBERSHIP else None
        setup = self._setup_for(replace(rung.bounds, voters=voters), ignored)
        usual, remark = self._setup_for(self.given.space.bounds, ignored), None
        needs_two = self._has_disk and SOLE_VOTER_WAITS not in self.init.provided
        if needs_two and len(setup.adapter.initial_voters) == 1:
            setup = usual  # one voter alone may commit in memory
        try:
            servers = AdapterServers(setup, shortcuts=shortcuts)
        except AdapterFailed:
            remark = f"{usual.adapter.servers} servers, since the adapter does not start otherwise"
            servers = AdapterServers(setup := usual, shortcuts=shortcuts)

        def fault_of(run: Run[ForeignMessage]) -> RungFault[Finding]:
            return _fault(confirmed(setup, run))

        with closing(servers):
            result = GuidedRung(self, rung, servers, fault_of, deadline).result(goes_on=goes_on)
        unobserved = unjudged(setup.space, self.tested.hidden)
        return replace(result, remark=remark, unjudged={**result.unjudged, **unobserved})

    def _play(
        self, rung: Rung, plan: Plan, setup: ForeignSetup, deadline: Deadline, *, goes_on: bool
    ) -> RungResult[Finding]:
        if not plan.kinds:
            cover, finding = play_random_schedules(setup, plan.walks, deadline)
            if finding is None and (lacking := shortfalls(cover, self.tested.hidden)):
                return RungResult.skipped(rung, "; ".join(map(str, lacking)))
            return RungResult(
                rung=rung,
                faults=() if finding is None else (_fault(finding),),
                size=cover.steps,
                reached=cover.reached,
                unjudged=cover.undecided | unjudged(setup.space, self.tested.hidden),
            )
        plan = replace(plan, workers=1, seed=plan.seed + self.seed)
        if goes_on:
            played = survey_campaign(setup, plan, deadline, self._needs_fallback)
        else:
            played = run_campaign(setup, plan, deadline=deadline)
        result, progress = _result(rung, played, played.stopped_by), played.progress
        result = replace(result, size=progress.steps, reached=progress.reached, source=played)
        return replace(result, has_gone_on=goes_on, known=frozenset(progress.known))

    def _needs_fallback(self, finding: Finding) -> bool:
        fault = _fault(finding, is_shortened=False)
        return self.may_clear(finding.label) and self.takes_fallback(fault)

    def _explore(self, rung: Rung, setup: ForeignSetup, deadline: Deadline) -> RungResult[Finding]:
        if hidden := sorted(self.tested.hidden.intersection(NEEDED)):
            return RungResult.skipped(rung, f"the adapter does not give {', '.join(hidden)}")
        means = Means(workers=1, eager=setup.space.network == "replayable")
        name = f"{os.getpid()}-{rung.bounds.servers}-{len(rung.bounds.initial_voters)}.sqlite"
        table = self.tables / name if self.tables.is_dir() else None  # not on other machines
        budget = Budget(max_states=rung.max_states, deadline=deadline)
        explored = conform(setup, budget, means, table)
        found = explored.exploration
        is_cut = found.stopped_by == f"the budget of {rung.max_states} states"
        result = _result(rung, explored, deadline.ended if is_cut else found.stopped_by)
        if is_cut:
            result = replace(result, remark=f"only the first {rung.max_states:,} states")
        open_rules = [each.potential_violation.rule.id for each in explored.unresolved]
        if names := ", ".join((*open_rules, *explored.suspected)):
            doubt = f"{names} may be broken, and the search for such a run was not completed"
            is_planned = deadline.ended is None and not explored.suspected
            result = replace(result, remark=doubt) if is_planned else replace(result, doubt=doubt)
        return replace(result, size=found.states, reached=found.reached)

    def _adapted(self, rung: Rung) -> Bounds:
        """The rung's bounds, counted from the term and the log with which the servers start."""
        bounds = rung.bounds
        # Compactions, reads and changes multiply the states, and have explorations of their own.
        if not bounds.snapshots and "snapshots" in self.features:
            bounds = replace(bounds, max_compactions=0)
        if bounds.reads == "none" and "read" in self.init.provided:
            bounds = replace(bounds, max_reads=0)
        if bounds.membership == "none" and "change" in self.init.provided:
            bounds = replace(bounds, max_changes=0)
        initial = StepReader(self.init).initial[0]
        # A script would get stuck at a request if the entries of new leaders had filled the log.
        no_ops = bounds.max_term if bounds.script and any(map(_has_no_op, self.tested.steps)) else 0
        return replace(
            bounds,
            max_term=bounds.max_term + initial.current_term,
            max_log=bounds.max_log + initial.log.last_index + no_ops,
        )


def _has_no_op(step: RecordedStep) -> bool:
    """Whether a leader has an entry of its term that no client has asked for."""
    state = step.result.state
    was_asked = any(isinstance(each, ClientRequest) for each in step.history)
    has_entry = isinstance(state.role, Leader) and state.log.last_term == state.current_term
    return has_entry and not was_asked


def _result(
    rung: Rung, judged: Campaign | Conformance, stopped_by: str | None
) -> RungResult[Finding]:
    seen = judged.unconfirmed
    # In the known runs of five servers, only a server with the bug commits anything.
    needs_commit = rung.plan is None or rung.plan.kinds != ("mutants",) or rung.bounds.servers == 3
    lacking = "; ".join(
        str(each) for each in judged.shortfalls if needs_commit or each.lack != NO_COMMIT
    )
    skipped = f"skipped: {lacking}" if lacking else None
    return RungResult(
        rung=rung,
        faults=tuple(_fault(each, is_shortened=not stopped_by) for each in judged.findings),
        incomplete=f"stopped by {stopped_by}" if stopped_by else skipped,
        is_skipped=bool(lacking) and not stopped_by,
        doubt=None
        if seen is None
        else f"no time to confirm a violation of {seen.violation.property}",
        unjudged=judged.unjudged,
    )


def _fault(finding: Finding, *, is_shortened: bool = True) -> RungFault[Finding]:
    label, *rules = finding.labels
    names, failure = (finding.violation.property, *rules), label if finding.is_failure else None
    return RungFault(names, len(finding.run.moments), finding, is_shortened, failure=failure)


@contextmanager
def foreign_subject(
    setup: ForeignSetup, deadline: Deadline, seed: int = 0
) -> Iterator[ForeignSubject]:
    """The implementation of ``setup``, after a self-test of its adapter.

    Raises:
        AdapterFailed: if not even runs can be played on it.
        OutOfTime: at the deadline.
    """
    with enforced(deadline), deadline.phase("testing the adapter"):
        tested = self_test(setup.adapter, deadline)
    if tested.failure is not None and not tested.can_be_played:
        raise tested.failure
    assert tested.init is not None
    setup = setup.declaring(tested.init.features)
    with TemporaryDirectory(prefix="raft-ref-") as tables:
        yield ForeignSubject(setup, tested.init, tested, Path(tables), tested.failure, seed)
