"""The results of checking an implementation."""

from __future__ import annotations

from dataclasses import dataclass

from model_check.oracle.adapter.observed import ForeignReplay
from model_check.oracle.foreign.finding import Finding
from model_check.oracle.setup import ConformanceVerdict, ForeignSetup
from spec.monitor.run import RuleViolation


@dataclass(frozen=True, kw_only=True)
class ReplayResult:
    """The result of a replay."""

    setup: ForeignSetup
    name: str
    """The implementation's name, as the adapter gives it."""
    run: ForeignReplay
    breach: RuleViolation | None
    """The first rule that the run breaks. Unless a property is violated, the run ends there."""
    judged: tuple[str, ...]
    """The properties that could be checked."""
    unjudged: dict[str, tuple[str, ...]]
    """The properties and rules that could not, with the hidden fields that they need."""
    hidden: frozenset[str]
    """The fields that the adapter does not give."""

    @property
    def findings(self) -> tuple[Finding, ...]:
        """The violation at the end of the run, if there still is one."""
        return () if self.run.violation is None else (Finding(self.run, self.breach),)

    @property
    def verdict(self) -> ConformanceVerdict | None:
        """The verdict on the implementation; None if the run violates nothing any more.

        If the run cannot be taken to its end, nothing is known: the implementation may still have
        the fault, and only name a field differently.
        """
        for finding in self.findings:
            return "failed-step" if finding.is_failure else "violates"
        return None if self.run.not_enabled is None else "inconclusive"
