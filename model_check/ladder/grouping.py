"""Groups the findings of a check into *causes*, so that a report lists each presumed bug once.

Findings come from the searches of the fixed plan (the *rungs*), and from later searches for their
consequences. Each is a run of the system under test (the *subject*) that ends in a violation. This
module finds all *breaches* in that run, the steps in which a server breaks a rule, and blames the
finding on some of those rules. Findings that are blamed on the same rules have one cause.

For example, a run in which a server votes twice, and a run in which a second vote leads to two
leaders, are both blamed on the rule VOTE-ONCE.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import Generic

from model_check.drive.consequences.cause_names import CauseNames, violated_by
from model_check.drive.consequences.causes import (
    Blame,
    SharedCause,
    all_causes,
    blamed,
    earlier_harm,
    earlier_liveness_rules,
    effective_breaches,
    serve_liveness,
    single_causes,
)
from model_check.drive.consequences.guides import Guide, guide_of
from model_check.drive.failures import is_failure
from model_check.drive.guided.earlier_violations import EarlierViolations
from model_check.findings.cost import DAMAGE, SAFETY, rank
from model_check.findings.signature import covering
from model_check.findings.stall import PROGRESS, Stall
from model_check.ladder.subject import F, RungFault, Subject
from model_check.ladder.verdict import PlanResult
from spec.monitor.run import RuleViolation, rule_violations
from spec.rules import RULES_BY_ID


@dataclass(frozen=True, eq=False)
class AnalysedFinding(Generic[F]):
    """A finding, with all breaches in its run, and that run as a guide for searches to follow."""

    fault: RungFault[F]
    guide: Guide
    breaches: Sequence[RuleViolation]
    suspects: Sequence[RuleViolation]
    """The breaches that may be to blame."""
    is_of_rung: bool
    """Whether a rung found it, rather than a search for consequences."""
    follows_harm: bool
    """Whether it is a breach, a crash or a stall that comes after a violated safety property."""
    is_explained_stall: bool
    """Whether it is a stall that follows such harm, or a breach before its fault-free phase."""

    @property
    def name(self) -> str:
        """The name of what the last step violates."""
        return self.fault.names[0]


@dataclass(frozen=True)
class PresumedCause(Generic[F]):
    """A presumed bug: its names, as `CauseNames` gives them, and its findings."""

    names: tuple[str, ...]
    findings: list[AnalysedFinding[F]]

    @property
    def violated(self) -> tuple[str, ...]:
        """The rules, or other violations, that the names stand for."""
        return violated_by(self.names)

    @property
    def is_open(self) -> bool:
        """Whether a search may find a worse consequence. That is not so once damage to data is
        shown, or if the cause is a crash or a stall without a broken rule."""
        is_final = all(is_failure(name) or name == PROGRESS for name in self.violated)
        return (
            bool(self.findings)
            and not is_final
            and all(finding.name not in DAMAGE for finding in self.findings)
        )


class FindingGroups(Generic[F]):
    """The findings so far. Their causes are computed on demand, since each new finding can change
    the grouping."""

    def __init__(self, result: PlanResult[F]) -> None:
        self._subject: Subject[F] = result.subject
        self.findings = [self._analyse(fault, is_of_rung=True) for fault in result.faults]
        self.found_by_rungs = {name for fault in result.faults for name in fault.names}
        """The names of the rules and properties that the rungs have found violated."""
        self.cause_names = CauseNames(
            signature for fault in result.faults for signature in fault.signatures.own
        )
        self.routine = frozenset[str]()
        """The rules that the subject breaks even in a fault-free run; set by the caller."""
        self._earlier_violations = EarlierViolations.of_all(
            rung_result.coverage.earlier_violations
            for rung_result in result.results
            if rung_result.coverage
        )

    def add(self, fault: RungFault[F]) -> list[PresumedCause[F]]:
        """Add a finding of a search for consequences, and return the causes that it involves."""
        for signature in fault.signatures.own:
            self.cause_names.add(signature)
        self.findings.append(finding := self._analyse(fault, is_of_rung=False))
        return [
            cause
            for cause in self.causes(single_causes)
            if {*cause.names} & {*self.blame(finding).blamed_on}
        ]

    def _analyse(self, fault: RungFault[F], *, is_of_rung: bool) -> AnalysedFinding[F]:
        """Find the breaches in the run of ``fault``, except those of bugs listed as known."""
        run, steps, checker = self._subject.observed(fault.finding)
        baseline = self._subject.baseline
        known = [
            breach
            for breach, signature in fault.signatures.breaches
            if covering(baseline, signature)
        ]
        breaches = [
            breach for breach in rule_violations(run.initial, steps, checker) if breach not in known
        ]
        is_harm = fault.names[0] in SAFETY and fault.names[0] not in RULES_BY_ID
        is_late = not is_harm and earlier_harm(run.initial, steps, checker) is not None
        effective = effective_breaches(breaches, steps)
        suspects = [
            breach for breach in breaches if breach in effective or breach.rule.id == fault.names[0]
        ]
        if is_harm and serve_liveness(breach.rule.id for breach in suspects):
            suspects = breaches
        is_explained = isinstance(stall := run.violation, Stall) and (
            is_late or any(breach.action <= stall.begins for breach in suspects)
        )
        guide = guide_of(run, steps)
        return AnalysedFinding(fault, guide, breaches, suspects, is_of_rung, is_late, is_explained)

    def blame(self, finding: AnalysedFinding[F]) -> Blame:
        """Return the names of the causes that ``finding`` is blamed on."""
        label, routine = finding.fault.labels[0], self.routine
        # Other stalls may only seem to need no breach, since a fault-free phase checks no rule.
        elsewhere = (
            () if finding.is_explained_stall else self._earlier_violations.sets.get(label, ())
        )
        # Another rule in the run may be a harmless deviation that no rung has met.
        known = [breach for breach in finding.suspects if breach.rule.id in self.found_by_rungs]
        rules = blamed(
            finding.name,
            known or finding.suspects,
            routine,
            elsewhere,
            after_harm=finding.follows_harm,
        )
        if not rules and finding.name in SAFETY:  # the rungs have met only rules of liveness
            early = (
                rule
                for rule in earlier_liveness_rules(finding.breaches, routine)
                if rule in self.found_by_rungs
            )
            rules = (*early, *blamed(finding.name, finding.breaches, routine))
        own, breaches = finding.fault.signatures
        signatures = (*(signature for _, signature in breaches), *own)
        last = {signature.violates: signature for signature in signatures}
        named = (
            self.cause_names.of(last[rule]) if rule in last else [rule] for rule in rules or [label]
        )
        return Blame(finding.name, tuple(dict.fromkeys(chain(*named))))

    def causes(
        self, group: Callable[[Sequence[Blame]], list[SharedCause]]
    ) -> list[PresumedCause[F]]:
        """Return the causes into which the function ``group`` sorts the current findings."""
        found = group([*map(self.blame, self.findings)])
        return [
            PresumedCause(names, [self.findings[position] for position in positions])
            for names, positions in found
        ]

    def open_causes(
        self, group: Callable[[Sequence[Blame]], list[SharedCause]]
    ) -> list[PresumedCause[F]]:
        """Return the `causes` for which a search may still find a worse consequence."""
        return [cause for cause in self.causes(group) if cause.is_open]

    def combined_cause(self) -> list[PresumedCause[F]]:
        """Return a list of one cause that merges all open causes that may affect safety; an empty
        list if there are fewer than two of them."""
        unsafe = [
            cause for cause in self.open_causes(all_causes) if not serve_liveness(cause.violated)
        ]
        names = tuple(name for cause in unsafe for name in cause.names)
        findings = [finding for cause in unsafe for finding in cause.findings]
        return [PresumedCause(names, findings)] if len(unsafe) > 1 else []

    def ranked(self, cause: PresumedCause[F]) -> PresumedCause[F]:
        """Return ``cause`` with its worst finding first; in a tie, a finding that needs no other
        cause. A search's finding is dropped if an earlier finding violates the same property."""

        def order(finding: AnalysedFinding[F]) -> tuple[int, bool]:
            return rank(finding.name), not {*cause.names}.issuperset(self.blame(finding).blamed_on)

        findings: list[AnalysedFinding[F]] = []
        for finding in sorted(cause.findings, key=order):
            if finding.is_of_rung or all(kept.name != finding.name for kept in findings):
                findings.append(finding)
        return PresumedCause(cause.names, findings)
