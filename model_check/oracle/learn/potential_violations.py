"""Checking the rules on the learnt steps of each server, without exploring the cluster.

A rule may depend on the messages that arrived before a step. Here a server is examined alone, and
every message that was ever sent to it may have arrived, in any combination. This includes all that
can happen in a run of the cluster, and more. So a rule that no step breaks here is obeyed in every
run that was explored. A step that breaks one is only a *potential* violation: it is real if a run
of the cluster contains it (see `witness`).

The cost is proportional to the steps of single servers. To check the rules while the cluster is
explored, the monitor's evidence must be part of its state, which may mean a hundred times more
states.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import NamedTuple, cast

from model_check.kernel.deadline import Deadline
from model_check.kernel.node import Node
from model_check.kernel.relaxation import EnabledStep, relaxation
from model_check.oracle.adapter.observed import (
    ForeignEvent,
    ForeignOutput,
    ObservedState,
    as_core_output,
    observed_event,
)
from model_check.oracle.foreign.step import in_core_terms
from model_check.oracle.learn.foreign_node import ForeignNode
from model_check.oracle.learn.table import Table
from model_check.oracle.wire.messages import ForeignMessage
from model_check.raft.monitored import MonitoredNode, StepChecker, server_of
from raft_ref import NodeId, NodeState, Output
from spec.monitor.checker import RuleChecker
from spec.property_forms import Step
from spec.rule_forms import Mismatch, NotDecidable, Rule


class PotentialViolation(NamedTuple):
    """A step that breaks a rule, unless a message that arrived before it allows it."""

    rule: Rule
    node: NodeId
    before: ObservedState
    event: ForeignEvent
    broken: Mismatch


@dataclass
class RuleCheck:
    """The result of checking the rules on the learnt steps."""

    steps: int = 0
    """The number of steps checked; one counts again with each different evidence before it."""
    violations: list[PotentialViolation] = field(default_factory=list)
    """For each rule that is potentially broken, the step that breaks it soonest."""
    undecided: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """The rules that could not be checked on some step, each with what was not observed."""


class MonitoredForeignNode(MonitoredNode[ForeignEvent, ForeignOutput, ForeignMessage]):
    """The servers behind an adapter, each with a monitor."""

    def _observed_outputs(self, outputs: tuple[ForeignOutput, ...]) -> tuple[Output, ...]:
        return tuple(filter(None, map(as_core_output, outputs)))


def monitored_node(
    node: ForeignNode, rules: Iterable[Rule], checker: RuleChecker
) -> MonitoredForeignNode:
    """The servers behind an adapter, with the evidence that ``rules`` need in their states."""
    evidence = frozenset(name for rule in rules for name in checker.profile.evidence_for(rule))
    evidence |= checker.evidence & {"effective_index"}  # it decides the members, for every rule
    evidence |= {"confirmed_earlier"} if "confirmed_index" in evidence else set()
    server = cast("Node[NodeState, ForeignEvent, ForeignOutput, ForeignMessage]", node)
    return MonitoredForeignNode(server, observed_event, evidence)


def check_rules(
    node: ForeignNode,
    table: Table,
    checker: RuleChecker,
    result: RuleCheck | None = None,
    deadline: Deadline | None = None,
) -> RuleCheck:
    """Check every rule on every step in ``table``.

    The findings are added to ``result`` as they are made, so that none is lost on an exception.

    Raises:
        OutOfTime: if the deadline passes first.
    """
    result, deadline = result or RuleCheck(), deadline or Deadline()
    # Rules that need the same evidence are checked together: more evidence means more states.
    for evidence in dict.fromkeys(map(checker.profile.evidence_for, checker.rules)):
        group = tuple(
            rule
            for rule in checker.rules
            if checker.profile.evidence_for(rule) == evidence and rule.id not in checker.ignored
        )
        hidden = {rule.id: tuple(sorted(rule.observes & checker.unobserved)) for rule in group}
        result.undecided |= {rule: fields for rule, fields in hidden.items() if fields}
        rules = tuple(rule for rule in group if not hidden[rule.id])
        if rules:
            _check_rules(node, table, checker, rules, result, deadline)
    result.violations.sort(key=lambda each: checker.rules.index(each.rule))
    return result


def _check_rules(
    node: ForeignNode,
    table: Table,
    checker: RuleChecker,
    rules: tuple[Rule, ...],
    result: RuleCheck,
    deadline: Deadline,
) -> None:
    def is_known(possible: EnabledStep[NodeState, ForeignEvent]) -> bool:
        number, state, event = possible
        return (number, cast(ObservedState, server_of(state)), event) in table

    broken_rules: set[Rule] = set()
    of_steps = StepChecker(node.count, checker)
    for move in relaxation(monitored_node(node, rules, checker), is_known):
        deadline.check()
        if move.outcome.failure is not None:
            continue
        after, outputs = move.outcome.state, move.outcome.outputs
        step = in_core_terms(Step(move.node, move.before, move.event, after, outputs))
        result.steps += 1
        for rule in rules:
            match of_steps.verdict(rule, step):
                case Mismatch() as broken if rule not in broken_rules:
                    broken_rules.add(rule)
                    before = cast(ObservedState, server_of(move.before))
                    result.violations.append(
                        PotentialViolation(rule, move.node, before, move.event, broken)
                    )
                case NotDecidable(unobserved):
                    result.undecided.setdefault(rule.id, unobserved)
                case Mismatch() | None:
                    pass
