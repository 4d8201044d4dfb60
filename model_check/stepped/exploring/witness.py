"""Searches for a run of the cluster in which a suspicious step of another Raft really happens.

`potential_violations` checks Raft's rules on each server alone, as if any messages could have
reached it. That is cheap, but may flag a step that no run of the cluster takes. So it is reported
only with a *witness*: a run that ends by breaking the rule. If a complete search finds none, the
step is harmless within the bounds.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import cast

from model_check.encoding.messages import AdapterMessage
from model_check.kernel.counterexample import replay, replayed
from model_check.kernel.explore import Exploration
from model_check.raft.check import Setup
from model_check.raft.monitored import RuleProperty, StepChecker
from model_check.stepped.confirming.finding import cut_after, first_rule_violation, monitored_steps
from model_check.stepped.confirming.servers import AdapterSystem, adapter_system
from model_check.stepped.exploring.learnt_node import LearntNode
from model_check.stepped.exploring.potential_violations import PotentialViolation, monitored_node
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterReplay,
    ObservedState,
    observed_event,
)
from model_check.support.deadline import Deadline
from raft_ref import Event, NodeState, Output
from spec.monitor.checker import RuleChecker
from spec.monitor.run import RunMonitor
from spec.properties import RaftStep
from spec.property_forms import StepProperty

type Explore = Callable[[AdapterSystem], Exploration[AdapterEvent, AdapterMessage]]
"""Explores a system within the budget of the check."""


@dataclass(frozen=True)
class WitnessResult:
    """The result of the search for a witness."""

    potential_violation: PotentialViolation
    run: AdapterReplay | None
    """A run whose last action breaks the rule."""
    stopped_by: str | None = None
    """The reason why the search ended early. A complete search without a run refutes the
    violation."""


def find_witness(
    potential: PotentialViolation,
    node: LearntNode,
    space: Setup,
    checker: RuleChecker,
    explore: Explore,
    deadline: Deadline | None = None,
) -> WitnessResult:
    """Look for a run in which the rule is broken.

    The first candidate is a shortest run to the step in question. In that run, a message may have
    arrived before the step that allows it. Then all runs are explored, with the monitor's evidence
    as part of the state of each server; that costs more.
    """
    rule = potential.rule
    monitored = cast(LearntNode, monitored_node(node, [rule], checker))
    run = None
    for system in (
        adapter_system(node, space, [_StepNotTaken(potential)]),
        adapter_system(monitored, space, [RuleProperty(rule, StepChecker(node.count, checker))]),
    ):
        found = explore(system)
        run = None
        if found.violation is not None:
            actions = [moment.action for moment in replayed(system, found, deadline).moments]
            run = replay(adapter_system(node, space, ()), actions)
            breach = first_rule_violation(run, checker, rule)
            if breach is not None:
                return WitnessResult(potential, cut_after(run, breach))
        elif found.stopped_by is not None:
            return WitnessResult(potential, None, found.stopped_by)
    # The search has ended at a legal step, so the runs beyond that step are still open.
    if run is not None and _takes_held_requests(run, checker):
        return WitnessResult(potential, None, "a held request that no fingerprint identifies")
    return WitnessResult(potential, None)


def _takes_held_requests(run: AdapterReplay, checker: RuleChecker) -> bool:
    """Whether a server holds a request that came early, and handles it with a later one."""
    monitor = RunMonitor(run.initial, checker)
    for step in filter(None, monitored_steps(run)):
        monitor.observe(step)
    return monitor.has_merged


class _StepNotTaken(StepProperty[NodeState, Event, Output]):
    """A property that one given step violates, so that an engine finds a run to that step."""

    def __init__(self, potential: PotentialViolation) -> None:
        self._wanted = potential
        self._event = observed_event(potential.event, potential.before)

    @property
    def name(self) -> str:
        """The rule's id."""
        return self._wanted.rule.id

    def violation(self, step: RaftStep) -> str | None:
        wanted = self._wanted
        # By its fingerprint, since a restart is shown from the state that the crash has left.
        is_there = cast(ObservedState, step.before).fingerprint == wanted.before.fingerprint
        is_it = is_there and (step.node, step.event) == (wanted.node, self._event)
        return str(wanted.broken) if is_it else None
