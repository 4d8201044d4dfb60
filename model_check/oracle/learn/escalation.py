"""Escalation: from a broken rule to a run that also violates a property.

A broken rule does not show what harm it does. For every necessary rule, the catalogue of mutants
has a run in which breaking it violates a property. The implementation is explored with the
environment of that run as a script: the same timeouts, client requests, reads, compactions and
restarts, in the same order. Only the network is free, so the implementation may send other messages
than the mutant did.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product
from typing import cast

from model_check.kernel.actions import Occur
from model_check.kernel.counterexample import replayed
from model_check.kernel.deadline import Deadline
from model_check.kernel.node import Node, Outcome
from model_check.oracle.adapter.observed import (
    ForeignEvent,
    ForeignOutput,
    ForeignReplay,
    observed_event,
)
from model_check.oracle.foreign.servers import foreign_system
from model_check.oracle.foreign.step import in_core_terms
from model_check.oracle.learn.foreign_node import ForeignNode
from model_check.oracle.learn.learner import Learner
from model_check.oracle.learn.potential_violations import MonitoredForeignNode
from model_check.oracle.learn.witness import Explore
from model_check.oracle.setup import with_features
from model_check.oracle.wire.messages import ForeignMessage
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.monitored import StepChecker
from model_check.raft.mutants import MUTANTS
from model_check.raft.mutants.catalogue import breaking
from model_check.raft.runs.stored import recorded_runs
from model_check.raft.scripts import scripted
from model_check.raft.system import RaftAction
from raft_ref import ChangeRequest, NodeId, NodeState, Restart
from spec.monitor.checker import RuleChecker
from spec.observation.evidence import APPLY_EVIDENCE, MESSAGE_EVIDENCE, READ_EVIDENCE
from spec.property_forms import Property, Step
from spec.rule_forms import Mismatch, Rule

UNBOUNDED = 1 << 30
FIRST_LOOK = 5_000_000
"""How many states are explored with each script before one is explored without this limit."""


def escalation(
    rule: Rule,
    learner: Learner,
    space: Setup,
    properties: Sequence[Property],
    checker: RuleChecker,
    explore: Explore,
    deadline: Deadline,
) -> ForeignReplay | None:
    """A run that violates one of ``properties`` and breaks no rule but ``rule``; None if none is
    found.

    Short scripts are tried first, and all of them with `FIRST_LOOK` before any without.

    Raises:
        OutOfTime: if the deadline passes, or an interrupt comes, before a run is found.
    """
    if rule.serves_liveness:
        return None
    scripts = sorted(_scripts(rule, space.bounds), key=lambda bounds: len(bounds.script))
    for max_states, bounds in product((FIRST_LOOK, None), dict.fromkeys(scripts)):
        node = ForeignNode(learner, bounds)
        scripted_space = replace(space, bounds=bounds)
        restricted = cast(ForeignNode, _ObeyingOtherRules(node, checker, rule))
        with deadline.phase(f"looking for a run in which breaking {rule.id} violates a property"):
            found = explore(foreign_system(restricted, scripted_space, properties), max_states)
        if found.violation is not None:
            return replayed(foreign_system(node, scripted_space, properties), found, deadline)
    return None


class _ObeyingOtherRules(MonitoredForeignNode):
    """Servers without the steps that break any rule but ``broken``."""

    def __init__(self, node: ForeignNode, checker: RuleChecker, broken: Rule) -> None:
        self._rules = [
            rule for rule in checker.rules if rule is not broken and not rule.serves_liveness
        ]
        self._checker = StepChecker(node.count, checker)
        server = cast("Node[NodeState, ForeignEvent, ForeignOutput, ForeignMessage]", node)
        on_demand = checker.evidence & (READ_EVIDENCE | {"effective_index"})
        evidence = MESSAGE_EVIDENCE | APPLY_EVIDENCE | on_demand
        super().__init__(server, observed_event, evidence)

    def outcomes(
        self, node: NodeId, state: NodeState, event: ForeignEvent
    ) -> tuple[Outcome[NodeState, ForeignOutput, ForeignMessage], ...]:
        return tuple(
            outcome
            for outcome in super().outcomes(node, state, event)
            if outcome.failure is not None or self._obeys(node, state, event, outcome)
        )

    def _obeys(
        self,
        node: NodeId,
        state: NodeState,
        event: ForeignEvent,
        outcome: Outcome[NodeState, ForeignOutput, ForeignMessage],
    ) -> bool:
        step = in_core_terms(Step(node, state, event, outcome.state, outcome.outputs))
        verdicts = (self._checker.verdict(rule, step) for rule in self._rules)
        return not any(isinstance(verdict, Mismatch) for verdict in verdicts)


def _scripts(rule: Rule, given: Bounds) -> Iterator[Bounds]:
    """Bounds with the environment of each mutant that breaks ``rule`` first as a script."""
    for name in breaking(rule):
        run, bounds = recorded_runs().get(name), MUTANTS[name].bounds
        is_possible = bounds.snapshots <= given.snapshots and bounds.reads in ("none", given.reads)
        if run is not None and is_possible and _fits_members(bounds, given):
            scripted_bounds = Bounds(
                servers=given.servers,
                voters=given.voters,
                configurations=_requested_voters(run),
                learners=bounds.learners,
                max_rounds=bounds.max_rounds if bounds.reads != "none" else given.max_rounds,
                clocks=given.clocks,
                max_term=UNBOUNDED,
                max_log=UNBOUNDED,
                values=bounds.values,
                restarts=any(isinstance(each, Occur) and each.event == Restart() for each in run),
                redirects=bounds.redirects,
                script=(*_environment(run), "heartbeats"),
            )
            yield with_features(scripted_bounds, given.features)


def _fits_members(bounds: Bounds, given: Bounds) -> bool:
    """Whether the ``given`` cluster starts with the same members, and can change them likewise."""
    is_alike = (
        given.membership in (bounds.membership, "both") and given.effective == bounds.effective
    )
    has_servers = bounds.servers <= given.servers and bounds.initial_voters == given.initial_voters
    return has_servers and (bounds.membership == "none" or is_alike)


def _requested_voters(run: Iterable[RaftAction]) -> tuple[str, ...]:
    events = (each.event for each in run if isinstance(each, Occur))
    asked = (each.members.voters for each in events if isinstance(each, ChangeRequest))
    return tuple(dict.fromkeys("+".join(map(str, sorted(each))) for each in asked))


def _environment(run: Iterable[RaftAction]) -> Iterator[str]:
    """The lines of a script, without heartbeats: implementations differ in when they send them."""
    for action in run:
        if isinstance(action, Occur):
            line = scripted(action.node, action.event)
            if line is not None and not line.startswith("heartbeat"):
                yield line
