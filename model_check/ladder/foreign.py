"""Runs the searches of ``raft-ref conform`` on an external Raft implementation.

The implementation is driven step by step through an *adapter* process. `ForeignSubject` makes it
the system under test of the fixed plan of searches. Each search, or *rung*, is of one of three
kinds: it takes guided random runs, *plays* prepared schedules, or explores all states within small
bounds. A violation that it finds is a `RungFinding`, which is confirmed on a new process.

Two kinds of violations are not reported: the harmless deviations from the paper's rules that the
*profile* allows, and the known bugs in the user's *baseline*. The baseline matches a violation by
its *signature*: its name, with the conditions of its run.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from functools import cached_property, partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Self, cast

from model_check.drive.against.comparison import BaseComparison
from model_check.drive.consequences.guides import ClusterShape, shape_of
from model_check.drive.guided.variants import VariantRun
from model_check.drive.run import Run
from model_check.drive.shorten import shortened_within
from model_check.findings.crashes import failure_key
from model_check.findings.signature import Signature, covering
from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.explore import Budget
from model_check.kernel.means import Means
from model_check.kernel.monitor import TOTALITY
from model_check.kernel.stop_reason import limit_of
from model_check.ladder.foreign_results import played_result, rung_finding, rung_result
from model_check.ladder.guided import GuidedRung
from model_check.ladder.large import smaller
from model_check.ladder.played import PlayedSearch
from model_check.ladder.rungs import Rung, SchedulesToPlay
from model_check.ladder.shortcuts import repeats_whole_runs, with_shortcuts
from model_check.ladder.subject import ObservedRun, RungFinding, RungResult, Subject
from model_check.oracle.adapter.declarations import SOLE_VOTER_WAITS, WIDE_LIMITS
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.adapter.replies import InitOk
from model_check.oracle.foreign.fallbacks import first_breach, is_cleared
from model_check.oracle.foreign.finding import Finding, first_rule_violation, monitored_steps
from model_check.oracle.foreign.reader import StepReader
from model_check.oracle.foreign.signatures import signatures_of
from model_check.oracle.guided.adapter import AdapterServers, confirmed, provided_events
from model_check.oracle.guided.against import ComparedFinding, compare_finding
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
from spec.monitor.checker import RuleChecker
from spec.monitor.profiles import Profile
from spec.properties import PROPERTY_NAMES


@dataclass
class ForeignSubject(Subject[Finding]):
    """An external implementation as the system under test; `foreign_subject` creates it."""

    given: ForeignSetup
    init: InitOk
    """The adapter's first reply, which declares its features and what it provides."""
    tested: SelfTest
    """The result of the adapter's self-test, with the state fields that the adapter hides."""
    tables: Path
    """The directory in which explorations cache the implementation's steps. The rungs of one worker
    share a file if they have the same members."""
    failure: AdapterFailed | None
    """The first error of the adapter itself. After it, runs go on, but explorations are skipped."""
    seed: int = 0
    kind = "adapter"
    _has_old_crash_in_self_test = False

    def __post_init__(self) -> None:
        self.profile, self.network = self.given.profile, self.given.space.network
        self.baseline, self.base = self.given.baseline, self.given.base
        self._has_disk = "disk" not in self.tested.hidden
        self.features = self.given.features.union([ASYNC_DISK] if self._has_disk else [])

    @property
    def setup(self) -> ForeignSetup:
        """The given setup, with the profile that is now in force."""
        return replace(self.given, profile=self.profile)

    @property
    def milestones(self) -> Sequence[RaftMilestone]:
        """The notable events, such as a commit, that runs with the declared features can reach."""
        return reachable_milestones(self.features, has_disk=self._has_disk)

    @property
    def events(self) -> frozenset[type]:
        """The event types that must have an effect: all that the adapter provides, except
        ``contact_lost``, which the protocol allows to do nothing."""
        return provided_events(self.init) - {ContactLost}

    @property
    def features_to_exercise(self) -> frozenset[str]:
        """The features that must have an effect: all declared features, except a no-op that cannot
        be seen since the adapter does not report applied entries."""
        return self.features - {"noop"} if "applied" in self.tested.hidden else self.features

    def shortfalls(self) -> Iterator[str]:
        """Yield the reasons to distrust a pass that the adapter's self-test has found."""
        if self._has_old_crash_in_self_test:
            return iter(())
        return (f"in the self-test, {shortfall}" for shortfall in self.tested.shortfalls)

    def learn_from(self, other: Self) -> None:
        """Merge what a worker's copy has learnt, including an error of the adapter."""
        super().learn_from(other)
        self.failure = self.failure or other.failure
        self._has_old_crash_in_self_test |= other._has_old_crash_in_self_test

    def invisible(self) -> frozenset[str]:
        """Return the catalogued bugs that the check could miss here, including those that need a
        field or an event that the adapter does not provide."""
        return super().invisible().union(self._unobservable)

    @cached_property
    def _unobservable(self) -> tuple[str, ...]:
        return visibility(self.init.provided, self.features).invisible

    def obeys(self, counterexample: Finding, profile: Profile) -> bool:
        """Whether ``profile`` allows the run of ``counterexample``. It does not if the adapter
        hides a field that a side condition of the profile reads."""
        return is_cleared(counterexample, self.given, self.tested.hidden, profile)

    def uncleared(self, finding: RungFinding[Finding]) -> RungFinding[Finding] | None:
        """Allow the harmless deviations in the run of ``finding``, and return what remains, or
        None.

        A run may violate a property long after such a deviation. The finding then stays, and names
        the first broken rule that is not allowed.
        """
        counterexample = finding.counterexample
        while (first := first_breach(counterexample)) and self.clears(rung_finding(first)):
            checker = self._checker_of(counterexample)
            if counterexample.violation.property in self.profile.weakened:
                return None
            counterexample = Finding(
                counterexample.run, first_rule_violation(counterexample.run, checker)
            )
        if counterexample is finding.counterexample:
            return finding
        return replace(
            finding, names=rung_finding(counterexample).names, counterexample=counterexample
        )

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
        # The runs before the adapter's failure may have had findings.
        if goes_on and not rung.is_exploration:
            first = self.search(rung, ignored, deadline)
            if first.findings:
                return first
        return RungResult(rung=rung, incomplete="the adapter has failed")

    def complete(
        self, rung: Rung, known: frozenset[str], deadline: Deadline, *, stop_at_first: bool
    ) -> RungResult[Finding]:
        """As for any subject, with the violations that the base shows too."""
        if self.base is None:
            return super().complete(rung, known, deadline, stop_at_first=stop_at_first)
        with closing(self.base):
            self.base.begin(deadline)
            result = super().complete(rung, known, deadline, stop_at_first=stop_at_first)
            result = replace(result, old=self.base.old)
            if rung.is_exploration and result.old:  # it has ignored their other runs
                remarks = result.remark, "only one run to each old violation was compared"
                result = replace(result, remark="; ".join(filter(None, remarks)))
            if label := self.tested.failed_step:
                crash = Signature(TOTALITY, failure_key(label.partition(": ")[2]))
                self._has_old_crash_in_self_test |= crash in self.base.first_old
            self.base.begin(deadline)
        return result

    def _search(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline, *, goes_on: bool
    ) -> RungResult[Finding]:
        if rung.steps:
            guided = partial(self._take_guided_runs, rung, ignored, deadline, goes_on=goes_on)
            is_exact = self.tested.failure is not None or repeats_whole_runs(rung)
            return guided(shortcuts=False) if is_exact else with_shortcuts(guided)
        setup = self._setup_for(rung.bounds if rung.plan else self._adapted_bounds(rung), ignored)
        if not self._starts(setup):
            why = f"the adapter does not start with {setup.adapter.servers} servers"
            why += f", {voters} of them voters" if (voters := setup.adapter.voters) else ""
            return RungResult.skipped(rung, why)
        if rung.plan is not None:
            return self._play(rung, rung.plan, setup, deadline, goes_on=goes_on)
        return self._explore(rung, setup, deadline)

    def observed(self, counterexample: Finding) -> ObservedRun:
        """Return the run of ``counterexample`` with its steps, and a checker of the observable
        rules."""
        steps = [*monitored_steps(counterexample.run)]
        return ObservedRun(counterexample.run, steps, self._checker_of(counterexample))

    def _checker_of(self, finding: Finding) -> RuleChecker:
        return self.setup.checker_of(finding.run, self.tested.hidden)

    def shortest(self, finding: RungFinding[Finding], deadline: Deadline) -> RungFinding[Finding]:
        """Return ``finding`` with the simplest settings, if it has the adapter's fixed ones."""
        found = finding.counterexample
        settings = found.run.initial[0].settings
        if settings is None or settings.chosen or self.accepts(finding):
            return finding
        name, actions = found.violation.property, [moment.action for moment in found.run.moments]
        variant = VariantRun(
            Signature(violates=name),
            frozenset(),
            found.run.initial,
            cast("list[Any]", actions),
            None,
        )
        simpler = self.finding_of(variant, (), deadline)
        return simpler if simpler and simpler.labels == finding.labels else finding

    def with_signatures(self, finding: RungFinding[Finding]) -> RungFinding[Finding]:
        """Return ``finding`` with its signatures. The broken rule that it names as its explanation
        becomes the first that is neither in the baseline nor old."""
        found = finding.counterexample
        signatures, compared = (
            signatures_of(found, self._checker_of(found)),
            ComparedFinding(finding.is_old, ()),
        )
        if self.base and not finding.is_old:
            with self.base.deadline.finishing():
                compared = self._compared(self.base, found, is_thorough=False)
        accepted = tuple(
            breach
            for breach, signature in signatures.breaches
            if covering(self.baseline, signature) or breach in compared.old_breaches
        )
        if (self.baseline or accepted) and found.breach is not None:
            new = (breach for breach, _ in signatures.breaches if breach not in accepted)
            finding = rung_finding(
                replace(found, breach=next(new, None)), is_shortened=finding.is_shortened
            )
        return replace(
            finding, signatures=signatures, is_old=compared.is_old, accepted_breaches=accepted
        )

    def is_shown_by(self, other: BaseComparison, finding: RungFinding[Finding]) -> bool:
        """Whether an ``other`` build shows ``finding``, in its run or near it."""
        return self._compared(other, finding.counterexample, is_thorough=True).is_old

    def _compared(
        self, base: BaseComparison, found: Finding, *, is_thorough: bool
    ) -> ComparedFinding:
        setup = replace(self._setup_like(shape_of(found.run.initial), found.run.initial), base=base)
        return compare_finding(setup, found, self._checker_of(found), is_thorough=is_thorough)

    def finding_of(
        self, variant: VariantRun, known: Sequence[Signature], deadline: Deadline
    ) -> RungFinding[Finding] | None:
        """Replay, shorten and confirm ``variant``, another run to a reported violation. Return its
        finding, or None if it does not recur, is ``known``, or is an allowed deviation."""
        setup = self._setup_like(shape_of(variant.initial), variant.initial)
        setup = replace(setup, baseline=(*self.baseline, *known))
        try:
            with closing(AdapterServers(setup)) as servers:
                if (run := variant.taken_on(servers)) is None:
                    return None
                shortest, is_minimal = shortened_within(run, deadline)
            finding = self.with_signatures(
                rung_finding(confirmed(setup, shortest), is_shortened=is_minimal)
            )
        except AdapterFailed as failed:
            self.failure = self.failure or failed
            return None
        is_known = all(
            covering(setup.baseline, signature) for signature in finding.signatures.of_finding
        )
        return None if is_known or finding.is_old or self.clears(finding) else finding

    def servers_like(self, counterexample: Finding, shape: ClusterShape) -> AdapterServers | None:
        """Start a cluster of the size ``shape`` at the initial term and index of
        ``counterexample``. Return None if the adapter does not support that size."""
        try:
            return AdapterServers(self._setup_like(shape, counterexample.run.initial))
        except AdapterFailed:
            if shape.servers == len(counterexample.run.initial):
                raise
            return None

    def confirmed(self, run: Run[ForeignMessage]) -> RungFinding[Finding]:
        """Return the finding of ``run``, after repeating it on new processes."""
        initial = run.servers.initial
        return rung_finding(confirmed(self._setup_like(shape_of(initial), initial), run))

    def _setup_like(self, shape: ClusterShape, like: Sequence[NodeState]) -> ForeignSetup:
        """Return a setup with the initial term, index and settings of the states ``like``.

        It checks all properties, even client redirection, for which the rungs check only a rule.
        """
        voters = shape.voters if shape.voters < shape.servers else None
        setup = self._setup_for(Bounds(servers=shape.servers, voters=voters), frozenset())
        setup = setup.configured_like(like).aged(age_of(like))
        return replace(setup, space=replace(setup.space, properties=PROPERTY_NAMES))

    def _setup_for(self, bounds: Bounds, ignored: frozenset[str]) -> ForeignSetup:
        adapter = replace(self.setup.adapter, servers=bounds.servers, voters=bounds.voters)
        space = replace(
            self.setup.space, bounds=with_features(bounds, self.init.features), ignored=ignored
        )
        return replace(self.setup, adapter=adapter, space=space, escalates=False, confirmed_walks=2)

    def _starts(self, setup: ForeignSetup) -> bool:
        """Whether the adapter starts with the cluster of ``setup``."""
        if setup.adapter != self.setup.adapter:
            try:
                setup.adapter.start().close()
            except AdapterFailed:
                return False
        return True

    def _take_guided_runs(
        self,
        rung: Rung,
        ignored: frozenset[str],
        deadline: Deadline,
        *,
        goes_on: bool,
        shortcuts: bool,
    ) -> RungResult[Finding]:
        """Take the guided random runs of ``rung``; on the self-test's cluster, if the adapter
        cannot start the rung's. With ``shortcuts``, states are restored by the shortest known
        path."""
        voters = rung.bounds.voters if self.features & MEMBERSHIP else None
        setup = self._setup_for(replace(rung.bounds, voters=voters), ignored)
        usual, remark = self._setup_for(self.given.space.bounds, ignored), None
        is_wide = bool(rung.strata) and WIDE_LIMITS in self.init.provided
        setup, usual = setup.widened(is_wide), usual.widened(is_wide)
        sized_rung = rung if WIDE_LIMITS in self.init.provided else smaller(rung)
        needs_two = self._has_disk and SOLE_VOTER_WAITS not in self.init.provided
        if needs_two and len(setup.adapter.initial_voters) == 1:
            setup = usual  # one voter alone may commit in memory
        try:
            servers = AdapterServers(setup, shortcuts=shortcuts)
        except AdapterFailed:
            remark = f"{usual.adapter.servers} servers, since the adapter does not start otherwise"
            servers = AdapterServers(setup := usual, shortcuts=shortcuts)

        def finding_of(run: Run[ForeignMessage]) -> RungFinding[Finding]:
            return rung_finding(confirmed(setup, run))

        with closing(servers):
            result = GuidedRung(self, sized_rung, servers, finding_of, deadline).result(
                goes_on=goes_on
            )
        result = replace(
            result,
            rung=rung,
            inconclusive_reason=result.inconclusive_reason or servers.process.failed_start,
        )
        unobserved = unjudged(setup.space, self.tested.hidden)
        return replace(result, remark=remark, unjudged={**result.unjudged, **unobserved})

    def _play(
        self,
        rung: Rung,
        runs: SchedulesToPlay,
        setup: ForeignSetup,
        deadline: Deadline,
        *,
        goes_on: bool,
    ) -> RungResult[Finding]:
        """Play the schedules of ``rung``: up to the first violation, or all if it ``goes_on``."""
        plan = Plan(kinds=runs.kinds, walks=runs.walks, workers=1, seed=runs.seed + self.seed)
        if not (goes_on or self.base):
            return played_result(rung, run_campaign(setup, plan, deadline=deadline))
        search = partial(self._play_past_violations, rung, plan, setup, deadline)
        may_cache = plan.kinds == ("mutants",) and self.tested.failure is None
        return with_shortcuts(search) if may_cache else search(shortcuts=False)

    def _play_past_violations(
        self, rung: Rung, plan: Plan, setup: ForeignSetup, deadline: Deadline, *, shortcuts: bool
    ) -> RungResult[Finding]:
        """Play all schedules and collect all findings. With ``shortcuts``, steps are cached."""

        def finding_of(run: Run[ForeignMessage]) -> RungFinding[Finding]:
            return rung_finding(confirmed(setup, run))

        with closing(player_for(setup, CachingServers if shortcuts else AdapterServers)) as player:
            if player.initial_violation:  # a PlayedSearch checks only steps
                return played_result(rung, run_campaign(setup, plan, deadline=deadline))
            runs = GuidedRung(self, rung, player.servers, finding_of, deadline)
            search = PlayedSearch(player, plan, deadline, runs.before_each)
            found = runs.result_of(search, goes_on=True)
        result = played_result(rung, search.campaign())
        if search.witnesses or found.incomplete:  # then missing coverage is no reason to skip
            result = replace(result, incomplete=found.incomplete, is_skipped=False)
        return replace(
            result,
            findings=found.findings,
            deferred=found.deferred,
            known=found.known,
            has_gone_on=True,
        )

    def _explore(self, rung: Rung, setup: ForeignSetup, deadline: Deadline) -> RungResult[Finding]:
        """Explore the states within the bounds of ``rung``. Reaching the rung's own limit on states
        counts as completing it, with a remark."""
        if hidden := sorted(self.tested.hidden.intersection(NEEDED)):
            return RungResult.skipped(rung, f"the adapter does not give {', '.join(hidden)}")
        means = Means(workers=1, eager=setup.space.network == "replayable")
        name = f"{os.getpid()}-{rung.bounds.servers}-{len(rung.bounds.initial_voters)}.sqlite"
        table = self.tables / name if self.tables.is_dir() else None  # not on other machines
        budget = Budget(max_states=rung.max_states, deadline=deadline)
        explored = conform(setup, budget, means, table)
        found = explored.exploration
        is_cut = limit_of(found.stopped_by) == "states"
        result = rung_result(rung, explored, deadline.ended if is_cut else found.stopped_by)
        if base := self.base:  # runs are compared as they are taken, but explorations are not
            marked = (replace(it, is_old=self.is_shown_by(base, it)) for it in result.findings)
            result = replace(result, findings=tuple(marked))
        if is_cut:
            result = replace(result, remark=f"only the first {rung.max_states:,} states")
        open_rules = [unresolved.potential_violation.rule.id for unresolved in explored.unresolved]
        if names := ", ".join((*open_rules, *explored.suspected)):
            why = f"{names} may be broken, and the search for such a run was not completed"
            is_planned = deadline.ended is None and not explored.suspected
            result = (
                replace(result, remark=why)
                if is_planned
                else replace(result, inconclusive_reason=why)
            )
        return replace(result, size=found.states, reached=found.reached)

    def _adapted_bounds(self, rung: Rung) -> Bounds:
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
    was_asked = any(isinstance(event, ClientRequest) for event in step.history)
    has_entry = isinstance(state.role, Leader) and state.log.last_term == state.current_term
    return has_entry and not was_asked


@contextmanager
def foreign_subject(
    setup: ForeignSetup, deadline: Deadline, seed: int = 0
) -> Iterator[ForeignSubject]:
    """Self-test the adapter of ``setup``, and give its implementation as a system under test.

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
    if setup.base:
        setup.base.begin(deadline)
    with TemporaryDirectory(prefix="raft-ref-") as tables:
        yield ForeignSubject(setup, tested.init, tested, Path(tables), tested.failure, seed)
