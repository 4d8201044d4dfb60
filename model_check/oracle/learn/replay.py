"""Replaying a schedule on a new process."""

from __future__ import annotations

from dataclasses import dataclass

from model_check.kernel.counterexample import replay
from model_check.oracle.adapter.observed import ForeignReplay
from model_check.oracle.adapter.schedule import Schedule
from model_check.oracle.learn.confirm import confirm
from model_check.oracle.learn.finding import Finding, cut_after, first_rule_violation
from model_check.oracle.learn.foreign_node import ScheduledNode, foreign_system
from model_check.oracle.learn.learner import Learner
from model_check.oracle.setup import ConformanceVerdict, ForeignSetup, judgeable, unjudged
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


def replay_schedule(setup: ForeignSetup, schedule: Schedule) -> ReplayResult:
    """Replay ``schedule``, and check every property and rule that the observations allow.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    with Learner(setup.adapter, workers=1) as learner:
        setup = setup.declaring(learner.table.init.features)
        hidden = learner.table.hidden
        judged, _ = judgeable(setup.space.chosen_properties, hidden)
        node = ScheduledNode(learner, setup.space.bounds, schedule.actions)
        run = replay(foreign_system(node, setup.space, judged), schedule.actions)
        confirm(setup.adapter, learner.table, run)
        breach = first_rule_violation(run, setup.checker(hidden)) if setup.space.rules else None
        if run.violation is None and breach is not None:
            run = cut_after(run, breach)
        return ReplayResult(
            setup=setup,
            name=learner.table.init.name,
            run=run,
            breach=breach,
            judged=tuple(item.name for item in judged),
            unjudged=unjudged(setup.space, hidden),
            hidden=hidden,
        )
