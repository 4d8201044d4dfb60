"""The outcome of checking a stepped Raft, one whose every step the checker chooses.

`SteppedWork` gives all kinds of search one shape. `outcome_of_plan` makes the outcome from the
default plan, which has grouped its violations into causes already. `outcome_of_search` makes it
from a single search or a replay, and groups violations by the rule that their runs break first.
`outcome_of_failure` is for an adapter that has failed.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from model_check.building.known_bugs import KnownBug
from model_check.building.target import target_of
from model_check.conform.outcome import CheckOutcome
from model_check.findings.consequence import CONSEQUENCES, rank
from model_check.findings.grouping import ViolationGroup, grouped, numbered, sharing_blame
from model_check.findings.settings import SettingValue
from model_check.plan.adapter.subject import AdapterSubject
from model_check.plan.verdict import PlanResult
from model_check.simulator.consequences.dependence import BlamedBreaches, blamed_breaches
from model_check.stepped.confirming.determinism import diagnosed
from model_check.stepped.confirming.finding import ReplayedViolation, monitored_steps, verdict_on
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.exploring.exploration import Conformance
from model_check.stepped.play.campaign import Campaign
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.schedules.interpreter import PlayedSchedule
from model_check.stepped.setup import AdapterSetup


class PlanRun(NamedTuple):
    """The result of the plan, with what its searches have learnt about the adapter."""

    result: PlanResult[ReplayedViolation]
    subject: AdapterSubject


class RepeatedRun(NamedTuple):
    """A run that once showed nondeterminism, and that new processes now take in the same way."""

    actions: int


type SingleSearch = Campaign | Conformance | ReplayResult | PlayedSchedule


@dataclass(frozen=True, kw_only=True)
class SteppedWork:
    """The record of a check through an adapter."""

    setup: AdapterSetup
    """The setup of the check, with all deviations that the check has allowed."""
    searched: PlanRun | SingleSearch | RepeatedRun | None = None
    """The work that was done; None if the adapter has failed before there was a result."""
    name: str = "the adapter"
    """The name that the adapter gives its Raft."""
    findings: tuple[ReplayedViolation, ...] = ()
    """The findings of all causes, in the order in which the details list them."""
    unconfirmed: ReplayedViolation | None = None
    """A finding that does not count, since there was no time to repeat its run."""
    hidden: frozenset[str] = frozenset()
    """The fields of a server's state that the adapter does not show."""
    unjudged: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The properties and rules that could not be checked, each with what was not observable."""
    saved_label: str = ""
    """In a replay: the name of the violation for which the schedule was saved."""
    bugs_of_schedule: Sequence[KnownBug] = ()
    """In a replay: the known bugs for which the schedule is stored."""
    simplest_settings: tuple[SettingValue, ...] = ()
    """In a replay: simpler settings than those of the schedule, with which its violation remains.
    """


type SteppedOutcome = CheckOutcome[ReplayedViolation, SteppedWork]


def blamed_steps(
    work: SteppedWork, cause: ViolationGroup[ReplayedViolation], finding: ReplayedViolation
) -> BlamedBreaches:
    """Return the steps in the run of one of the findings of ``cause`` that are to blame for it."""
    run = finding.run
    consequence = cause.consequence
    # A search does not name the rules that it has reported already, so a run may have a breach
    # although its finding has none. In a replay, that means that the baseline accepts them all.
    has_none = finding.breach is None and (consequence is None or not work.setup.space.rules)
    if has_none or (finding.is_broken_rule and finding.label not in CONSEQUENCES):
        return BlamedBreaches(finding.breach)
    checker = work.setup.checker_of(run, work.hidden)
    return blamed_breaches(
        run, [*monitored_steps(run)], checker, consequence.rules if consequence else None
    )


def outcome_of_plan(
    result: PlanResult[ReplayedViolation], subject: AdapterSubject
) -> SteppedOutcome:
    """Return the outcome of the plan, whose causes have their consequences."""
    searched = PlanRun(result, subject)
    if subject.failure is not None and not result.search_findings:
        return outcome_of_failure(subject.setup, subject.failure, searched)
    findings = tuple(finding.counterexample for finding in result.findings)
    work = SteppedWork(
        setup=subject.setup,
        searched=searched,
        name=subject.init.name,
        findings=findings,
        hidden=subject.tested.hidden,
        unjudged=result.unjudged,
    )
    return CheckOutcome(
        target=target_of(subject.setup.adapter),
        work=work,
        search_verdict=verdict_on(findings, conforms=result.outcome == "passed"),
        causes=tuple(
            cause.with_findings(finding.counterexample for finding in cause.findings)
            for cause in result.causes
        ),
        availability_limits=result.availability_limits,
        why_incomplete=(result.why_worse_may_be_missed or "") if result.is_tolerated else "",
        failure=subject.failure,
    )


def outcome_of_search(searched: SingleSearch) -> SteppedOutcome:
    """Return the outcome of a single search or run, which looks for no consequences."""
    result = searched.replay if isinstance(searched, PlayedSchedule) else searched
    work = SteppedWork(
        setup=result.setup,
        searched=searched,
        name=result.name,
        findings=result.findings,
        unconfirmed=result.unconfirmed,
        hidden=result.hidden,
        unjudged=result.unjudged,
    )
    return CheckOutcome(
        target=target_of(result.setup.adapter),
        work=work,
        search_verdict=searched.verdict or "not reproduced",
        causes=_by_first_broken_rule(result.findings),
        availability_limits=result.availability_limits if isinstance(result, ReplayResult) else (),
        failure=result.nondeterminism,
    )


def outcome_of_failure(
    setup: AdapterSetup, failed: AdapterFailed, searched: PlanRun | None = None
) -> SteppedOutcome:
    """Return the outcome of a check whose adapter has ``failed``, so that it says nothing about the
    Raft. A run that could not be repeated is examined for nondeterminism first."""
    return CheckOutcome(
        target=target_of(setup.adapter),
        work=SteppedWork(setup=setup, searched=searched),
        search_verdict="adapter-failed",
        failure=diagnosed(failed),
    )


def _by_first_broken_rule(
    findings: Sequence[ReplayedViolation],
) -> tuple[ViolationGroup[ReplayedViolation], ...]:
    """Return a cause for each rule that the runs of ``findings`` break first, the worst first."""

    def worst_first(finding: ReplayedViolation) -> tuple[int, bool]:
        is_minor = bool(finding.breach and finding.breach.rule.serves_liveness)
        return rank(finding.violation.property), is_minor

    alone = (
        ViolationGroup(findings=(finding,), blamed_on=finding.labels[-1:])
        for finding in sorted(findings, key=worst_first)
    )
    return numbered(grouped(alone, sharing_blame))
