"""Checking one run, step by step, against all properties and rules."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from copy import copy
from typing import Any, cast

from model_check.oracle.guided.servers import Checks
from raft_ref import NodeState
from spec.extensions.disk.evidence import from_durable_state
from spec.monitor.run import MonitoredStep, RunMonitor
from spec.properties import RaftStep
from spec.property_forms import HistoryProperty, PairProperty, StepProperty


class Judge:
    """The monitors of one run. Unlike `model_check.kernel.monitor.PropertyMonitor`, it evaluates a
    property again only if the step has changed what the property reads."""

    def __init__(self, checks: Checks, initial: tuple[NodeState, ...]) -> None:
        self._of_steps: list[StepProperty[Any, Any, Any]] = []
        self._of_pairs: list[PairProperty[Any, Hashable]] = []
        self._of_histories: list[HistoryProperty[Any, Any, Any, Hashable, Hashable]] = []
        for item in checks.properties:
            if isinstance(item, StepProperty):
                self._of_steps.append(item)
            elif isinstance(item, PairProperty):
                self._of_pairs.append(item)
            else:
                assert isinstance(item, HistoryProperty), "Raft has no global property"
                self._of_histories.append(item)
        self._memories = [item.initial() for item in self._of_histories]
        self.rules = RunMonitor(initial, checks.checker)

    def copy(self) -> Judge:
        """A judge that knows the same, for another continuation of the run."""
        other = copy(self)
        other._memories, other.rules = [*self._memories], self.rules.copy()
        return other

    def violated(self, step: MonitoredStep, states: Sequence[NodeState]) -> str | None:
        """The name of a property or rule that the next step violates; ``states`` are those of all
        servers after it."""
        visible = cast(RaftStep, from_durable_state(step))
        for name in self._properties(visible, states):
            return name
        return next((rule.id for rule, _ in self.rules.observe(step)), None)

    def _properties(self, step: RaftStep, states: Sequence[NodeState]) -> Iterator[str]:
        for place, item in enumerate(self._of_histories):
            if (fact := item.fact(step)) is not None:
                known = self._memories[place]
                memory = self._memories[place] = item.remember(known, fact)
                if memory != known and item.violation(memory):
                    yield item.name
        yield from (item.name for item in self._of_steps if item.violation(step))
        for pair in self._of_pairs:
            view = pair.view(step.after)
            if view != pair.view(step.before) and any(
                pair.violation(step.node, view, other, pair.view(state))
                for other, state in enumerate(states, start=1)
                if other != step.node
            ):
                yield pair.name
