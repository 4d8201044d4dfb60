"""The monitor: all properties and milestones of a system, evaluated together.

`Monitor` is the interface that engines use. `PropertyMonitor` implements it for properties of the
forms of `spec.property_forms`; there should be no need for another implementation.

The monitor's memory, which history properties need, is part of the global state.
"""

from abc import ABC, abstractmethod
from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field
from typing import NamedTuple, cast

from model_check.kernel.node import Outcome
from spec.property_forms import (
    Assumption,
    GlobalProperty,
    HistoryProperty,
    Limit,
    Milestone,
    NodeNumber,
    PairProperty,
    Property,
    Renaming,
    Step,
    StepProperty,
)

TOTALITY = "Totality"
"""The property that every system has: a step is defined for every enabled event, and a node sends
in its own name only, to nodes that exist."""


@dataclass(frozen=True, slots=True)
class Violation:
    """A property that is violated, and how."""

    property: str
    explanation: str
    harm: str = field(default="", kw_only=True, compare=False)
    """See `HistoryProperty.harm`."""


class Observation(NamedTuple):
    """The part of a monitor's evaluation of a step that depends on the step alone."""

    fact: Hashable | None
    """The fact that history properties must remember of the step; None if there is none."""
    violation: Violation | None
    """The step property that the step violates."""
    reached: tuple[str, ...]
    """The milestones that the step reaches."""


class Monitor[S: Hashable, E: Hashable, O: Hashable, M: Hashable, H: Hashable](ABC):
    """All properties and milestones of a system. All methods are pure functions."""

    @abstractmethod
    def initial(self) -> H:
        """The memory before the first step."""

    @abstractmethod
    def observe(
        self, node: NodeNumber, before: S, event: E, outcome: Outcome[S, O, M]
    ) -> Observation:
        """Evaluate one step, regardless of the steps before it."""

    @abstractmethod
    def remember(self, memory: H, fact: Hashable) -> H:
        """``memory`` with ``fact`` added."""

    @abstractmethod
    def check_history(self, memory: H) -> Violation | None:
        """The violation of a history property that ``memory`` shows."""

    def is_limited(self, fact: Hashable) -> bool:
        """Whether a run may contain only a limited number of steps with this fact.

        Must be true of every fact that can make a memory exceed a limit.
        """
        return False

    def exceeds_limit(self, memory: H) -> bool:
        """Whether a limit is exceeded. Then the last step was not enabled."""
        return False

    @abstractmethod
    def view(self, state: S) -> Hashable:
        """The part of a state that `check_pair` needs."""

    @abstractmethod
    def check_pair(
        self, node: NodeNumber, view: Hashable, other: NodeNumber, other_view: Hashable
    ) -> Violation | None:
        """The violation by the states of two nodes at the same time. Called in both orders."""

    @property
    @abstractmethod
    def has_global_properties(self) -> bool:
        """Whether `check_global` checks anything."""

    @abstractmethod
    def check_global(self, states: tuple[S, ...]) -> Violation | None:
        """The violation by the states of all nodes at the same time."""

    @abstractmethod
    def rank(self, violation: Violation) -> int:
        """The rank of the violated property, from 0 to 2**20 - 1, distinct for each property.

        Of several violations, the one with the lowest rank is reported.
        """

    @abstractmethod
    def rename(self, memory: H, renaming: Renaming) -> H:
        """``memory`` with all names in it replaced."""


Memory = tuple[Hashable, ...]
"""The memory of each history property, in their order; then the count of each limit, or None if it
is exceeded."""


class PropertyMonitor[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    Monitor[S, E, O, M, Memory]
):
    """Evaluates properties, milestones and limits.

    Of several violations, that of the property given first is reported, but `TOTALITY` precedes all
    of them.

    Raises:
        TypeError: if a property has none of the forms of `spec.property_forms`.
        ValueError: if two properties have the same name, or one has the name `TOTALITY`.
    """

    def __init__(
        self,
        properties: Iterable[Property],
        milestones: Iterable[Milestone[S, E, O]] = (),
        limits: Iterable[Limit[E]] = (),
    ) -> None:
        self._step_properties: list[StepProperty[S, E, O]] = []
        self._pair_properties: list[PairProperty[S, Hashable]] = []
        self._history_properties: list[HistoryProperty[S, E, O, Hashable, Hashable]] = []
        self._global_properties: list[GlobalProperty[S]] = []
        self._milestones = tuple(milestones)
        self._limits = tuple(limits)
        self._ranks = {TOTALITY: 0}
        for item in properties:
            if item.name in self._ranks:
                raise ValueError(f"two properties have the same name, {item.name}")
            self._ranks[item.name] = len(self._ranks)
            match item:
                case StepProperty():
                    self._step_properties.append(item)
                case PairProperty():
                    self._pair_properties.append(item)
                case HistoryProperty():
                    self._history_properties.append(item)
                case GlobalProperty():
                    self._global_properties.append(item)
                case _:
                    raise TypeError(f"{item.name} has none of the forms in spec.property_forms")
        # An assumption is a history property that limits the runs: a step that would violate it is
        # not enabled, and is not reported.
        self._assumptions = [
            (place, item)
            for place, item in enumerate(self._history_properties)
            if isinstance(item, Assumption)
        ]

    def initial(self) -> Memory:
        return (*(item.initial() for item in self._history_properties), *(0 for _ in self._limits))

    def observe(
        self, node: NodeNumber, before: S, event: E, outcome: Outcome[S, O, M]
    ) -> Observation:
        if outcome.failure is not None:
            return Observation(None, Violation(TOTALITY, outcome.failure), ())
        step = self.visible_step(Step(node, before, event, outcome.state, outcome.outputs))
        facts = (
            *(item.fact(step) for item in self._history_properties),
            *(limit.counted(node, event) for limit in self._limits),
        )
        has_fact = any(fact is not None for fact in facts)
        violation = _first((item, item.violation(step)) for item in self._step_properties)
        reached = tuple(item.name for item in self._milestones if item.reached_by(step))
        return Observation(facts if has_fact else None, violation, reached)

    def visible_step(self, step: Step[S, E, O]) -> Step[S, E, O]:
        """``step`` as properties and milestones are to see it: here, unchanged."""
        return step

    def remember(self, memory: Memory, fact: Hashable) -> Memory:
        facts = cast(Memory, fact)
        histories = len(self._history_properties)
        remembered = (
            old if new is None else item.remember(old, new)
            for item, old, new in zip(self._history_properties, memory, facts, strict=False)
        )
        counts = (
            old if new is None or old is None else limit.after(old, new)
            for limit, old, new in zip(
                self._limits, self._counts(memory), facts[histories:], strict=True
            )
        )
        return (*remembered, *counts)

    def check_history(self, memory: Memory) -> Violation | None:
        for item, remembered in zip(self._history_properties, memory, strict=False):
            explanation = None if isinstance(item, Assumption) else item.violation(remembered)
            if explanation is not None:
                return Violation(item.name, explanation, harm=item.harm(remembered))
        return None

    def is_limited(self, fact: Hashable) -> bool:
        facts = cast(Memory, fact)
        assumed = (facts[place] for place, _ in self._assumptions)
        return any(each is not None for each in (*assumed, *facts[len(self._history_properties) :]))

    def exceeds_limit(self, memory: Memory) -> bool:
        return None in self._counts(memory) or any(
            item.violation(memory[place]) for place, item in self._assumptions
        )

    def view(self, state: S) -> Memory:
        return tuple(item.view(state) for item in self._pair_properties)

    def check_pair(
        self, node: NodeNumber, view: Hashable, other: NodeNumber, other_view: Hashable
    ) -> Violation | None:
        views = zip(cast(Memory, view), cast(Memory, other_view), strict=True)
        pairs = zip(self._pair_properties, views, strict=True)
        return _first((item, item.violation(node, own, other, its)) for item, (own, its) in pairs)

    @property
    def has_global_properties(self) -> bool:
        return bool(self._global_properties)

    def check_global(self, states: tuple[S, ...]) -> Violation | None:
        return _first((item, item.violation(states)) for item in self._global_properties)

    def rank(self, violation: Violation) -> int:
        return self._ranks[violation.property]

    def rename(self, memory: Memory, renaming: Renaming) -> Memory:
        items = zip(self._history_properties, memory, strict=False)
        renamed = (item.rename(remembered, renaming) for item, remembered in items)
        return (*renamed, *self._counts(memory))

    def _counts(self, memory: Memory) -> tuple[int | None, ...]:
        return cast("tuple[int | None, ...]", memory[len(self._history_properties) :])


def _first(checked: Iterable[tuple[Property, str | None]]) -> Violation | None:
    """The first violation, given properties with the explanation of their violation, if any."""
    return next(
        (
            Violation(item.name, explanation)
            for item, explanation in checked
            if explanation is not None
        ),
        None,
    )
