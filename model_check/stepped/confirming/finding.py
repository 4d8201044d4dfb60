"""A finding about a stepped Raft: a run with a violation, and the first rule that it breaks."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from model_check.findings.promises import PromiseViolation
from model_check.kernel.monitor import TOTALITY, Violation
from model_check.raft.monitored import step_of
from model_check.stepped.confirming.failures import failure_label
from model_check.stepped.confirming.step import in_core_terms
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.protocol.schedule import local_event
from model_check.stepped.setup import ConformanceVerdict
from spec.monitor.checker import RuleChecker
from spec.monitor.run import MonitoredStep, RuleViolation, rule_violations
from spec.rule_forms import Rule


@dataclass(frozen=True)
class ReplayedViolation:
    """A run that violates a property or a rule, or in which a server fails."""

    run: AdapterReplay
    breach: RuleViolation | None
    """The first rule that the run breaks: the diagnosis."""

    @property
    def violation(self) -> Violation:
        """The property or rule that the last action violates; `TOTALITY` if a server failed."""
        assert self.run.violation is not None
        return self.run.violation

    @property
    def is_broken_rule(self) -> bool:
        """Whether the run violates nothing but its first broken rule."""
        return self.breach is not None and self.breach.rule.id == self.violation.property

    @property
    def is_failure(self) -> bool:
        """Whether a server failed."""
        return self.violation.property == TOTALITY

    @property
    def label(self) -> str:
        """The name of the violation, with the kind of a failure or the name of a promise."""
        if isinstance(self.violation, PromiseViolation):
            return self.violation.promise.label
        return (
            failure_label(self.violation.explanation)
            if self.is_failure
            else self.violation.property
        )

    @property
    def labels(self) -> tuple[str, ...]:
        """The `label`, followed by the id of the first broken rule if that is a different name."""
        rules = () if self.breach is None or self.is_broken_rule else (self.breach.rule.id,)
        return self.label, *rules


def finding_in(run: AdapterReplay, breach: RuleViolation | None) -> ReplayedViolation | None:
    """Return the finding of ``run``: the violation that ends it, or else its first ``breach`` of a
    rule. None if it has neither."""
    if run.violation is not None:
        return ReplayedViolation(run, breach)
    return None if breach is None else ReplayedViolation(cut_after(run, breach), breach)


def verdict_on(findings: Iterable[ReplayedViolation], *, conforms: bool) -> ConformanceVerdict:
    """Return the verdict of ``findings``; if there are none, ``conforms`` decides."""
    failures = [finding.is_failure for finding in findings]
    if failures:
        return "failed-step" if all(failures) else "violates"
    return "conforms" if conforms else "inconclusive"


def first_rule_violation(
    run: AdapterReplay, checker: RuleChecker, rule: Rule | None = None
) -> RuleViolation | None:
    """The first violation of ``rule``, or of any rule if it is None, in a run."""
    found = rule_violations(run.initial, monitored_steps(run), checker)
    return next((each for each in found if rule in (None, each.rule)), None)


def cut_after(run: AdapterReplay, breach: RuleViolation) -> AdapterReplay:
    """``run`` up to and including the action of ``breach``."""
    violation = Violation(breach.rule.id, f"S{breach.node}: {breach.mismatch}")
    return replace(run, moments=run.moments[: breach.action], violation=violation, not_enabled=None)


def taken_steps(run: AdapterReplay) -> Iterator[tuple[int, MonitoredStep, bool]]:
    """Yield each step of a run with the number of its action, and whether its server has failed.
    The loss of a message is no step."""
    for number, moment in enumerate(run.moments, start=1):
        happened = local_event(moment.action)
        if happened is not None and moment.outcome is not None:
            step = in_core_terms(step_of(moment, happened[1]))
            yield number, step, moment.outcome.failure is not None


def monitored_steps(run: AdapterReplay) -> Iterator[MonitoredStep | None]:
    """The step of each action as the rules see it; None for a loss or a failure."""
    steps = {number: step for number, step, has_failed in taken_steps(run) if not has_failed}
    return map(steps.get, range(1, len(run.moments) + 1))
