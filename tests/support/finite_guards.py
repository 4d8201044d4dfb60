"""Evaluates the guards of the proof on observed steps, to compare them with the rules.

`spec.proof.interpretation` gives the symbols their meaning. A guard looks at one output: a step
obeys a rule if its guard holds for each output.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from raft_ref.events import Output
from raft_ref.types import Index, NodeId
from spec.observation.observed_step import ObservedStep
from spec.proof.guards import Guard
from spec.proof.interpretation import (
    Undefined,
    majorities,
    message_symbols,
    output_symbols,
    step_symbols,
)
from spec.proof.logic.evaluation import Interpretation, compiled
from spec.proof.logic.formulas import Sort
from spec.proof.step import ANY_STEP


@dataclass(frozen=True, slots=True)
class FiniteGuard:
    """A guard that can be evaluated: its quantifiers range over some servers and indexes."""

    holds: Callable[[Interpretation], object]
    undefined: Undefined
    messages: Interpretation

    @classmethod
    def of(
        cls, guard: Guard, servers: frozenset[NodeId], max_index: Index, undefined: Undefined
    ) -> FiniteGuard:
        """The guard, for a cluster of these servers and indexes up to a bound."""
        domains: dict[Sort, Sequence[object]] = {
            "Node": sorted(servers),
            "Quorum": majorities(servers),
            "Int": range(max_index + 1),
        }
        messages = message_symbols(undefined, servers)
        return cls(compiled(guard(ANY_STEP), domains), undefined, messages)

    def obeys(self, step: ObservedStep) -> bool:
        """Whether a step satisfies the guard."""
        return all(map(self.holds, self.interpretations(step)))

    def interpretations(self, step: ObservedStep) -> list[Interpretation]:
        """The symbols of a step, once for each output. They are the same for all guards with the
        same servers and undefined values."""
        symbols = step_symbols(step, self.undefined)
        symbols.update(self.messages)
        outputs: Sequence[Output | None] = step.outputs or (None,)
        return [symbols | output_symbols(step, output, self.undefined) for output in outputs]
