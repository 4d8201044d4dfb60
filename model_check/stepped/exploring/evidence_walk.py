"""Walks through the learnt steps of each server, with each evidence that can precede them.

*Evidence* is what a monitor remembers of earlier messages, for the rules to read.
`potential_violations` makes several walks, each for some rules. They may visit a million steps, so
they work on numbers: `NumberedSteps` numbers the table once. The monitor sees only a step's
*shape*, which is the step without its fingerprints. So an `EvidenceWalk` calls it once for each
shape and evidence.
"""

from collections.abc import Hashable, Iterable, Iterator
from typing import cast

from model_check.encoding.messages import AdapterMessage
from model_check.kernel.contracts import attempt
from model_check.kernel.interning import InternedNode, Memo, Numbering
from model_check.kernel.node import Node, Outcome
from model_check.kernel.relaxation import relaxation
from model_check.raft.monitored import MonitoredNode, MonitoredState, monitored
from model_check.stepped.exploring.appearance import Appearances
from model_check.stepped.exploring.learnt_node import LearntNode
from model_check.stepped.exploring.table import Table
from model_check.stepped.protocol.observed import AdapterEvent, AdapterOutput
from raft_ref import NodeId, NodeState
from spec.observation.evidence import Evidence
from spec.property_forms import Step

type EvidenceStep = Step[NodeState, AdapterEvent, AdapterOutput]
"""A step between two states with evidence."""
type _NumberedStep = tuple[NodeId, int, int]
"""A server, and the numbers of its state and of an event."""
type _Position = tuple[int, int]
"""The numbers of a state and of its evidence."""


class NumberedSteps:
    """The steps of ``table`` that ``node`` allows."""

    def __init__(self, node: LearntNode, table: Table) -> None:
        self.node = InternedNode(node)
        self._merged = node.merged
        self._table = table
        self._appearances = Appearances()
        self._shapes: Numbering[Hashable] = Numbering()
        self.is_learnt = Memo(self._is_learnt)
        self.shapes = Memo(self._shape)
        """By step that is enabled: the number of its shape."""

    def _is_learnt(self, step: _NumberedStep) -> bool:
        node, state, event = step
        before = self.node.state_numbers[state].as_reported
        return (node, before, self.node.event_numbers[event]) in self._table

    def _shape(self, step: _NumberedStep) -> int:
        node, state, event = step
        (numbered,) = self.node.outcomes(*step)
        outcome = self.node.original_outcomes[numbered.outputs[0]]
        before = self.node.state_numbers[state]
        merged = self._merged.get((node, before.as_reported, self.node.event_numbers[event]))
        states = self._appearances[before], self._appearances[outcome.state]
        is_idle = numbered.state == state
        return self._shapes.number((node, event, merged, states, is_idle, outcome.outputs))


class EvidenceWalk(Node[_Position, int, int, int]):
    """The servers of ``steps``, with the evidence that ``monitor`` keeps."""

    def __init__(
        self,
        steps: NumberedSteps,
        monitor: MonitoredNode[AdapterEvent, AdapterOutput, AdapterMessage],
    ) -> None:
        self._steps = steps
        self._servers = steps.node
        self._monitor = monitor
        self._evidence: Numbering[Evidence] = Numbering()
        self._evidence_after: dict[tuple[int, int], int | None] = {}
        """By shape and evidence: the next evidence; None if the step fails."""
        self._positions: dict[tuple[NodeId, _Position], None] = {}
        self.distinct: list[EvidenceStep] = []
        """The first step of each shape and evidence that `walk` has come to."""

    def walk(self) -> Iterator[None]:
        """Visit each step with each evidence, in breadth-first order. Yield once for each visit."""
        is_learnt = self._steps.is_learnt
        for move in relaxation(self, lambda step: is_learnt[step[0], step[1][0], step[2]]):
            self._positions[move.node, move.outcome.state] = None
            yield

    def evidence_by_state(self) -> Iterable[list[Evidence]]:
        """For each state that a step has led to: all the evidence that it came with."""
        found: dict[tuple[NodeId, int], list[Evidence]] = {}
        for node, (state, evidence) in self._positions:
            found.setdefault((node, state), []).append(self._evidence[evidence])
        return found.values()

    @property
    def count(self) -> int:
        return self._servers.count

    def initial(self, node: NodeId) -> _Position:
        return self._servers.initial(node), self._number(self._monitor.initial(node))

    def events(self, node: NodeId, state: _Position) -> Iterable[int]:
        return self._servers.events(node, state[0])

    def outcomes(
        self, node: NodeId, state: _Position, event: int
    ) -> tuple[Outcome[_Position, int, int], ...]:
        step = node, state[0], event
        outcomes = self._servers.outcomes(*step)
        if not outcomes or outcomes[0].failure is not None:
            return ()
        key = self._steps.shapes[step], state[1]
        if key not in self._evidence_after:
            self._evidence_after[key] = self._monitored_step(step, state[1])
        evidence = self._evidence_after[key]
        if evidence is None:
            return ()
        return (Outcome((outcomes[0].state, evidence), messages=outcomes[0].messages),)

    def _monitored_step(self, step: _NumberedStep, evidence: int) -> int | None:
        node, state, number = step
        before = monitored(self._servers.state_numbers[state], self._evidence[evidence])
        event = self._servers.event_numbers[number]
        (outcome,) = attempt(self._monitor, node, before, event)
        if outcome.failure is not None:
            return None
        self.distinct.append(Step(node, before, event, outcome.state, outcome.outputs))
        return self._number(outcome.state)

    def _number(self, state: NodeState) -> int:
        return self._evidence.number(cast(MonitoredState, state).evidence)

    def arrival(self, message: int) -> tuple[NodeId, int]:
        return self._servers.arrival(message)

    def sender(self, message: int) -> NodeId:
        return self._servers.sender(message)

    def is_restart(self, event: int) -> bool:
        return self._servers.is_restart(event)
