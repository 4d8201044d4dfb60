"""Rungs on the implementation behind an adapter."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from tempfile import TemporaryDirectory

from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.explore import Budget
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.adapter.protocol import InitOk
from model_check.oracle.coverage import NO_COMMIT, shortfalls
from model_check.oracle.learn.exploration import Conformance, conform
from model_check.oracle.learn.finding import Finding, first_rule_violation
from model_check.oracle.learn.table import Table
from model_check.oracle.play.campaign import Campaign, run_campaign
from model_check.oracle.schedules.episodes import play_random_schedules
from model_check.oracle.self_test.checks import SelfTest, self_test
from model_check.oracle.self_test.recording import RecordedStep
from model_check.oracle.self_test.visibility import visibility
from model_check.oracle.setup import ForeignSetup, unjudged
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means
from model_check.studies.ladder.climb import RungFault, RungResult, Subject
from model_check.studies.ladder.rungs import Rung
from raft_ref import ClientRequest, Leader
from spec.monitor.checker import RuleChecker
from spec.monitor.profiles import Profile


@dataclass
class ForeignSubject(Subject[Finding]):
    """An implementation; see `foreign_subject`."""

    given: ForeignSetup
    init: InitOk
    tested: SelfTest
    tables: Path
    """The directory of the learnt steps, which all rungs with the same members share."""
    workers: int | None
    failure: AdapterFailed | None
    """The first fault of the adapter. After it, runs are still played, but nothing is explored."""
    kind = "adapter"

    def __post_init__(self) -> None:
        self.profile, self.features = self.given.profile, self.given.features

    @property
    def setup(self) -> ForeignSetup:
        """The given setup, with the profile that is now in force."""
        return replace(self.given, profile=self.profile)

    def invisible(self) -> frozenset[str]:
        """Also the bugs that need a field or an event that the adapter does not provide."""
        return super().invisible().union(self._unobservable)

    @cached_property
    def _unobservable(self) -> tuple[str, ...]:
        return visibility(self.init.provided, self.features).invisible

    def obeys(self, finding: Finding, profile: Profile) -> bool:
        """Not if the adapter hides something that a condition of ``profile`` reads."""
        hidden = self.tested.hidden
        if any(each.observes & hidden for each in profile.departures):
            return False
        checker = RuleChecker(profile, hidden, features=self.features)
        return first_rule_violation(finding.run, checker) is None

    def search(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline
    ) -> RungResult[Finding]:
        """Play the runs of ``rung``, or explore within its bounds."""
        if self.failure is not None and rung.plan is None:
            return RungResult(rung=rung, incomplete="skipped: the adapter has failed")
        adapter = replace(
            self.setup.adapter, servers=rung.bounds.servers, voters=rung.bounds.voters
        )
        if adapter != self.setup.adapter:
            try:
                adapter.start().close()
            except AdapterFailed:
                reason = f"skipped: the adapter does not start with {adapter.servers} servers"
                reason += f", {adapter.voters} of them voters" if adapter.voters else ""
                return RungResult(rung=rung, incomplete=reason)
        space = replace(self.setup.space, bounds=self._adapted(rung), ignored=ignored)
        setup = replace(
            self.setup, adapter=adapter, space=space, escalates=False, confirmed_walks=2
        ).declaring(self.init.features)
        try:
            return self._search(rung, setup, deadline)
        except AdapterFailed as failed:
            self.failure = self.failure or failed
            return RungResult(rung=rung, incomplete="the adapter has failed")

    def _search(self, rung: Rung, setup: ForeignSetup, deadline: Deadline) -> RungResult[Finding]:
        if rung.plan is not None and not rung.plan.kinds:
            cover, finding = play_random_schedules(setup, rung.plan.walks, deadline)
            return RungResult(
                rung=rung,
                faults=() if finding is None else (_fault(finding),),
                incomplete="; ".join(map(str, shortfalls(cover, self.tested.hidden))) or None,
                size=cover.steps,
                reached=cover.reached,
                unjudged=cover.undecided | unjudged(setup.space, self.tested.hidden),
            )
        if rung.plan is not None:
            played = run_campaign(
                setup, replace(rung.plan, workers=self.workers), deadline=deadline
            )
            result = _result(rung, played, played.stopped_by)
            progress = played.progress
            return replace(result, size=progress.steps, reached=progress.reached, source=played)
        means = Means(workers=self.workers, eager=setup.space.network == "replayable")
        table = self.tables / f"{rung.bounds.servers}-{len(rung.bounds.initial_voters)}.sqlite"
        explored = conform(setup, Budget(deadline=deadline), means, table)
        found = explored.exploration
        result = _result(rung, explored, found.stopped_by)
        open_rules = [each.potential_violation.rule.id for each in explored.unresolved]
        if names := ", ".join((*open_rules, *explored.suspected)):
            doubt = f"{names} may be broken, and the search for such a run was not completed"
            result = replace(result, doubt=doubt, incomplete=doubt)
        return replace(result, size=found.states, reached=found.reached)

    def _adapted(self, rung: Rung) -> Bounds:
        """The rung's bounds, counted from the term and the log with which the servers start."""
        bounds = rung.bounds
        # Compactions, reads and changes multiply the states, and have explorations of their own.
        if rung.plan is None and not bounds.snapshots and "snapshots" in self.features:
            bounds = replace(bounds, max_compactions=0)
        if rung.plan is None and bounds.reads == "none" and "read" in self.init.provided:
            bounds = replace(bounds, max_reads=0)
        if rung.plan is None and bounds.membership == "none" and "change" in self.init.provided:
            bounds = replace(bounds, max_changes=0)
        initial = Table(self.init, {}).initial[0]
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
    return RungResult(
        rung=rung,
        faults=tuple(map(_fault, judged.findings)),
        incomplete=f"stopped by {stopped_by}" if stopped_by else lacking or None,
        doubt=None
        if seen is None
        else f"no time to confirm a violation of {seen.violation.property}",
        unjudged=judged.unjudged,
    )


def _fault(finding: Finding) -> RungFault[Finding]:
    rules = () if finding.breach is None or finding.is_broken_rule else (finding.breach.rule.id,)
    return RungFault((finding.violation.property, *rules), len(finding.run.moments), finding)


@contextmanager
def foreign_subject(
    setup: ForeignSetup, workers: int | None, deadline: Deadline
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
        yield ForeignSubject(setup, tested.init, tested, Path(tables), workers, tested.failure)
