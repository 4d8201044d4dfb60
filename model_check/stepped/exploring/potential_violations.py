"""Checking the rules on the learnt steps of each server, without exploring the cluster.

A rule may depend on the messages that arrived before a step. Here a server is examined alone, and
every message that was ever sent to it may have arrived, in any combination. This includes all that
can happen in a run of the cluster, and more. So a rule that no step breaks here is obeyed in every
run that was explored. A step that breaks one is only a *potential* violation: it is real if a run
of the cluster contains it (see `witness`).

A rule reads *evidence*: what the monitor remembers of earlier messages, such as the votes granted.
`check_rules` walks through each server's table from its initial state, and checks each step with
each evidence that can precede it. For example, a step to leadership is checked once for each set of
votes with which the candidate can reach that state.

The cost is proportional to the steps of single servers. To check the rules while the cluster is
explored, the monitor's evidence must be part of its state, which may mean a hundred times more
states.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, fields, replace
from itertools import islice
from typing import NamedTuple, cast

from model_check.encoding.messages import AdapterMessage
from model_check.kernel.node import Node, Outcome
from model_check.raft.monitored import MonitoredNode, StepChecker, server_of
from model_check.stepped.confirming.step import in_core_terms, monitored_step, outcome_of
from model_check.stepped.exploring.evidence_walk import EvidenceStep, EvidenceWalk, NumberedSteps
from model_check.stepped.exploring.learnt_node import LearntNode
from model_check.stepped.exploring.table import LocalEvent, Table
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterOutput,
    Continued,
    ObservedState,
    as_core_output,
    handled_event,
    observed_event,
)
from model_check.support.deadline import Deadline
from raft_ref import NodeId, NodeState, Output, Receive
from spec.monitor.checker import RuleChecker
from spec.observation.evidence import Evidence
from spec.observation.held import Held, held_after, merged_arrival
from spec.rule_forms import Mismatch, NotDecidable, Rule
from spec.rules import TIMER_RULES

SINGLE_PASS = 4
"""A pass with all evidence is given up after a quarter of the steps that separate passes need."""
MOST_REPEATS = 2
"""The limit on a pass with all evidence, as a multiple of the steps in the table."""


class PotentialViolation(NamedTuple):
    """A step that breaks a rule, unless a message that arrived before it allows it."""

    rule: Rule
    node: NodeId
    before: ObservedState
    event: AdapterEvent
    broken: Mismatch


@dataclass
class RuleCheck:
    """The result of checking the rules on the learnt steps."""

    steps: int = 0
    """The number of steps checked. A step counts again with each different evidence before it."""
    violations: list[PotentialViolation] = field(default_factory=list)
    """For each rule that is potentially broken, the step that breaks it soonest."""
    undecided: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """The rules that could not be checked on some step, each with what was not observed."""


class MonitoredLearntNode(MonitoredNode[AdapterEvent, AdapterOutput, AdapterMessage]):
    """The servers behind an adapter, each with a monitor."""

    def _outcomes(
        self, node: NodeId, server: NodeState, event: AdapterEvent
    ) -> Iterable[Outcome[NodeState, AdapterOutput, AdapterMessage]]:
        outcomes = super()._outcomes(node, server, event)
        merged = cast(LearntNode, self._node).merged
        if merged and (
            arrival := merged.get((node, cast(ObservedState, server).as_reported, event))
        ):
            return [replace(it, outputs=(Continued(arrival), *it.outputs)) for it in outcomes]
        return outcomes

    def _handled_event(
        self, event: AdapterEvent, outputs: tuple[AdapterOutput, ...]
    ) -> AdapterEvent:
        return handled_event(event, outputs)

    def _observed_outputs(self, outputs: tuple[AdapterOutput, ...]) -> tuple[Output, ...]:
        return tuple(filter(None, map(as_core_output, outputs)))


def monitored_node(
    node: LearntNode, rules: Iterable[Rule], checker: RuleChecker
) -> MonitoredLearntNode:
    """The servers behind an adapter, with the evidence that ``rules`` need in their states."""
    evidence = frozenset(name for rule in rules for name in checker.profile.evidence_for(rule))
    evidence |= checker.evidence & {"effective_index"}  # it decides the members, for every rule
    evidence |= {"confirmed_earlier"} if "confirmed_index" in evidence else set()
    server = cast("Node[NodeState, AdapterEvent, AdapterOutput, AdapterMessage]", node)
    return MonitoredLearntNode(server, observed_event, evidence)


def check_rules(
    node: LearntNode,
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
    result = result or RuleCheck()
    deadline = deadline or Deadline()
    first = node.initial(1)
    binding = checker.rules + TIMER_RULES * (first.reports_timer or first.has_equal_timeouts)
    wanted = [rule for rule in binding if rule.id not in checker.ignored]
    hidden = {rule.id: tuple(sorted(rule.observes & checker.unobserved)) for rule in wanted}
    result.undecided |= {rule: names for rule, names in hidden.items() if names}
    judged = [rule for rule in wanted if not hidden[rule.id]]
    groups = defaultdict[frozenset[str], list[Rule]](list)
    for rule in judged:
        groups[checker.profile.evidence_for(rule)].append(rule)
    numbered = NumberedSteps(node, table)
    # A state mostly determines its evidence, and then a single pass is cheapest. Otherwise the
    # combinations of all evidence are too many, and each group of rules whose evidence varies gets
    # a pass with only what it needs. The other groups try again to share a pass.
    while groups:
        rest = [rule for rules in groups.values() for rule in rules]
        most = min(len(table) * len(groups) // SINGLE_PASS, len(table) * MOST_REPEATS)
        shared = EvidenceWalk(numbered, monitored_node(node, rest, checker))
        steps = _walked(shared, deadline, most + 1)
        if steps <= most:
            _check(shared.distinct, rest, StepChecker(node.count, checker), result, deadline)
            result.steps += steps
            break
        varying = _varying_evidence(shared)
        for names in [names for names in groups if names & varying] or [*groups]:
            rules = groups.pop(names)
            own = EvidenceWalk(numbered, monitored_node(node, rules, checker))
            steps = _walked(own, deadline)
            _check(own.distinct, rules, StepChecker(node.count, checker), result, deadline)
            result.steps += steps
    result.violations.sort(key=lambda violation: binding.index(violation.rule))
    # A server may hold requests that arrive early, and handle them later together with another.
    # That looks like a violation, so check again, with each such group *merged* into one arrival.
    if result.violations and not node.merged and (merged := _merged_arrivals(table, deadline)):
        node.merged = merged
        result.violations = []
        return check_rules(node, table, checker, result, deadline)
    return result


def _merged_arrivals(table: Table, deadline: Deadline) -> dict[LocalEvent, Receive]:
    """Return the steps of ``table`` that take held requests, each with its merged arrival.

    A state counts as holding the requests that it may hold after *every* history in the table. A
    request that a server really holds is in its fingerprint, so this needs no further states.
    """
    steps = {}
    for (node, before, event), learnt in table.items():
        deadline.check()
        if learnt.failure is None:
            outputs = outcome_of(before, event, learnt, table.servers).outputs
            steps[node, before, event] = monitored_step(node, before, event, learnt.state, outputs)
    held: dict[tuple[NodeId, NodeState], Held] = {}
    earlier = None
    while held != earlier:
        deadline.check()
        earlier = dict(held)
        for step in steps.values():
            after = held_after(held.setdefault((step.node, step.before), frozenset()), step)
            held[step.node, step.after] = after & held.get((step.node, step.after), after)
    arrivals = {key: merged_arrival(held[key[:2]], step) for key, step in steps.items()}
    return {key: arrival for key, arrival in arrivals.items() if arrival}


def _walked(walk: EvidenceWalk, deadline: Deadline, most: int | None = None) -> int:
    """Take the steps of ``walk``, but no more than ``most``. Return their number."""
    steps = 0
    for _ in islice(walk.walk(), most):
        deadline.check()
        steps += 1
    return steps


def _varying_evidence(walk: EvidenceWalk) -> set[str]:
    """The variables of the evidence that have several values in one state of a server."""
    names = [variable.name for variable in fields(Evidence)]
    return {
        name
        for first, *others in walk.evidence_by_state()
        for other in others
        for name in names
        if getattr(other, name) != getattr(first, name)
    }


def _check(
    steps: Iterable[EvidenceStep],
    rules: Sequence[Rule],
    checker: StepChecker,
    result: RuleCheck,
    deadline: Deadline,
) -> None:
    """Add the verdicts of ``rules`` to ``result``."""
    for learnt in steps:
        deadline.check()
        step = in_core_terms(learnt)
        for rule in rules:
            match checker.verdict(rule, step):
                case Mismatch() as broken if all(
                    violation.rule != rule for violation in result.violations
                ):
                    before = cast(ObservedState, server_of(learnt.before))
                    event = handled_event(learnt.event, learnt.outputs)
                    if isinstance(cast(object, event), Receive):  # no run has a merged arrival
                        event = handled_event(learnt.event, learnt.outputs[1:])
                    result.violations.append(
                        PotentialViolation(rule, learnt.node, before, event, broken)
                    )
                case NotDecidable(unobserved):
                    result.undecided.setdefault(rule.id, unobserved)
                case Mismatch() | None:
                    pass
