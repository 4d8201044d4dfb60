"""Rungs on the implementation behind an adapter."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from functools import cached_property, partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Self, cast

from model_check.drive.consequences.guides import ClusterShape, shape_of
from model_check.drive.guided.variants import VariantRun
from model_check.drive.run import Run
from model_check.drive.shorten import shortened_within
from model_check.findings.signature import Signature, covering
from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.explore import Budget
from model_check.kernel.means import Means
from model_check.ladder.foreign_results import played_result, rung_fault, rung_result
from model_check.ladder.guided import GuidedRung
from model_check.ladder.large import smaller
from model_check.ladder.played import PlayedSearch
from model_check.ladder.rungs import PlayedRuns, Rung
from model_check.ladder.shortcuts import repeats_whole_runs, with_shortcuts
from model_check.ladder.subject import ObservedRun, RungFault, RungResult, Subject
from model_check.oracle.adapter.declarations import SOLE_VOTER_WAITS, WIDE_LIMITS
from model_check.oracle.adapter.observed import ObservedState
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.adapter.replies import InitOk
from model_check.oracle.foreign.fallbacks import first_breach, is_cleared
from model_check.oracle.foreign.finding import Finding, first_rule_violation, monitored_steps
from model_check.oracle.foreign.reader import StepReader
from model_check.oracle.foreign.signatures import signatures_of
from model_check.oracle.guided.adapter import AdapterServers, confirmed, provided_events
from model_check.oracle.learn.exploration import NEEDED, conform
from model_check.oracle.play.caching import CachingServers
from model_check.oracle.play.campaign import player_for, run_campaign
from model_check.oracle.play.plan import Plan
from model_check.oracle.self_test.checks import SelfTest, self_test
from model_check.oracle.self_test.recording import RecordedStep
from model_check.oracle.self_test.visibility import visibility
from model_check.oracle.setup import ForeignSetup, unjudged, with_features
from model_check.oracle.wire.messages import ForeignMessage
from model_check.raft.age import age_of
from model_check.raft.bounds import ASYNC_DISK, Bounds
from raft_ref import ClientRequest, ContactLost, Leader, NodeState
from raft_ref.features import MEMBERSHIP
from spec.milestones import RaftMilestone, reachable_milestones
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
        return reachable_milestones(self.features, has_disk=self._has_disk)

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
        while (first := first_breach(finding)) and self.clears(rung_fault(first)):
            checker = self.setup.checker(self.tested.hidden)
            if finding.violation.property in self.profile.weakened:
                return None
            finding = Finding(finding.run, first_rule_violation(finding.run, checker))
        if finding is fault.finding:
            return fault
        return replace(fault, names=rung_fault(finding).names, finding=finding)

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
            fault = rung_fault(finding, is_shortened=fault.is_shortened)
        return replace(fault, signatures=signatures)

    def fault_of(
        self, variant: VariantRun, known: Sequence[Signature], deadline: Deadline
    ) -> RungFault[Finding] | None:
        """None also if a departure tolerates it."""
        setup = self._setup_of(shape_of(variant.initial), variant.initial)
        setup = replace(setup, baseline=(*self.baseline, *known))
        try:
            with closing(AdapterServers(setup)) as servers:
                if (run := variant.taken_on(servers)) is None:
                    return None
                shortest, is_minimal = shortened_within(run, deadline)
            fault = self.signed(rung_fault(confirmed(setup, shortest), is_shortened=is_minimal))
        except AdapterFailed as failed:
            self.failure = self.failure or failed
            return None
        is_known = all(covering(setup.baseline, each) for each in fault.signatures.own)
        return None if is_known or self.clears(fault) else fault

    def servers_like(self, finding: Finding, shape: ClusterShape) -> AdapterServers | None:
        """Those of a new process, at the age of the finding."""
        try:
            return AdapterServers(self._setup_of(shape, finding.run.initial))
        except AdapterFailed:
            if shape.servers == len(finding.run.initial):
                raise
            return None

    def confirmed(self, run: Run[ForeignMessage]) -> RungFault[Finding]:
        """On new processes."""
        initial = run.servers.initial
        return rung_fault(confirmed(self._setup_of(shape_of(initial), initial), run))

    def _setup_of(self, shape: ClusterShape, like: Sequence[NodeState]) -> ForeignSetup:
        """With the age and the limits of the initial states ``like``; and with the property of
        redirections, for which the rungs have only a rule."""
        voters = shape.voters if shape.voters < shape.servers else None
        setup = self._setup_for(Bounds(servers=shape.servers, voters=voters), frozenset())
        setup = setup.widened(cast(ObservedState, like[0]).has_wide_limits).aged(age_of(like))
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
        is_wide = bool(rung.strata) and WIDE_LIMITS in self.init.provided
        setup, usual = setup.widened(is_wide), usual.widened(is_wide)
        own = rung if WIDE_LIMITS in self.init.provided else smaller(rung)
        needs_two = self._has_disk and SOLE_VOTER_WAITS not in self.init.provided
        if needs_two and len(setup.adapter.initial_voters) == 1:
            setup = usual  # one voter alone may commit in memory
        try:
            servers = AdapterServers(setup, shortcuts=shortcuts)
        except AdapterFailed:
            remark = f"{usual.adapter.servers} servers, since the adapter does not start otherwise"
            servers = AdapterServers(setup := usual, shortcuts=shortcuts)

        def fault_of(run: Run[ForeignMessage]) -> RungFault[Finding]:
            return rung_fault(confirmed(setup, run))

        with closing(servers):
            result = GuidedRung(self, own, servers, fault_of, deadline).result(goes_on=goes_on)
        result = replace(result, rung=rung, doubt=result.doubt or servers.process.failed_start)
        unobserved = unjudged(setup.space, self.tested.hidden)
        return replace(result, remark=remark, unjudged={**result.unjudged, **unobserved})

    def _play(
        self,
        rung: Rung,
        runs: PlayedRuns,
        setup: ForeignSetup,
        deadline: Deadline,
        *,
        goes_on: bool,
    ) -> RungResult[Finding]:
        plan = Plan(kinds=runs.kinds, walks=runs.walks, workers=1, seed=runs.seed + self.seed)
        if not goes_on:
            return played_result(rung, run_campaign(setup, plan, deadline=deadline))
        survey = partial(self._surveyed, rung, plan, setup, deadline)
        recalls = plan.kinds == ("mutants",) and self.tested.failure is None
        return with_shortcuts(survey) if recalls else survey(shortcuts=False)

    def _surveyed(
        self, rung: Rung, plan: Plan, setup: ForeignSetup, deadline: Deadline, *, shortcuts: bool
    ) -> RungResult[Finding]:
        def fault_of(run: Run[ForeignMessage]) -> RungFault[Finding]:
            return rung_fault(confirmed(setup, run))

        with closing(player_for(setup, CachingServers if shortcuts else AdapterServers)) as player:
            if player.initial_violation:  # a survey checks only steps
                return played_result(rung, run_campaign(setup, plan, deadline=deadline))
            runs = GuidedRung(self, rung, player.servers, fault_of, deadline)
            survey = PlayedSearch(player, plan, deadline, runs.before_each)
            found = runs.surveyed(survey, goes_on=True)
        result = played_result(rung, survey.campaign())
        if survey.witnesses or found.incomplete:  # then no shortfall counts
            result = replace(result, incomplete=found.incomplete, is_skipped=False)
        return replace(
            result,
            faults=found.faults,
            deferred=found.deferred,
            known=found.known,
            has_gone_on=True,
        )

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
        result = rung_result(rung, explored, deadline.ended if is_cut else found.stopped_by)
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
