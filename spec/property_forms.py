"""The forms of safety properties, for any system of deterministic nodes, not only for Raft.

A property checks what happened; it never computes what should happen. It has one of four forms,
depending on how much of the system it needs to see:

- `StepProperty`: a single step of one node.
- `PairProperty`: the states of any two nodes at the same time, or a part of each, its *view*.
- `HistoryProperty`: all steps so far. The property extracts a *fact* from each step that matters,
  and combines the facts into a *memory*.
- `GlobalProperty`: the states of all nodes at the same time. It is the slowest form, and Raft does
  not need it.

The type parameters are ``S`` for the local state of a node, ``E`` for an event at a node, ``O`` for
an output, ``V`` for a view, ``F`` for a fact and ``H`` for a memory.

The less a property sees, the less often an engine has to evaluate it: a step property once for
each distinct step, a pair property once for each distinct pair of views.

A violation is reported as a sentence that says what is wrong, and at which nodes.

Nodes may be interchangeable, and so may the values that clients choose. A `Renaming` permutes them.
A history property whose memory contains such names defines how to rename it.

`Limit` and `Milestone` describe runs rather than properties: how often an event may happen in a
run, and what a run should reach before its verdict means much.
"""

import inspect
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Hashable, Iterator
from dataclasses import dataclass
from itertools import permutations, product
from typing import ClassVar, cast

NodeNumber = int
"""Nodes are numbered from 1."""


@dataclass(frozen=True)
class Step[S: Hashable, E: Hashable, O: Hashable]:
    """One step of one node: its state before, the event, its state after, and its outputs."""

    node: NodeNumber
    before: S
    event: E
    after: S
    outputs: tuple[O, ...]

    def __init__(
        self, node: NodeNumber, before: S, event: E, after: S, outputs: tuple[O, ...]
    ) -> None:
        # Twice as fast as the constructor of a frozen dataclass.
        own = self.__dict__
        own["node"] = node
        own["before"] = before
        own["event"] = event
        own["after"] = after
        own["outputs"] = outputs

    @property
    def last_observed(self) -> S:
        """The node's state after its previous step, which the properties have checked. It differs
        from ``before`` if a restart begins with the contents of a disk."""
        return self.before


class Property:
    """Something that must always hold. The class's docstring is its statement."""

    exercised_by: ClassVar[tuple[frozenset[str], ...]] = ()
    """Sets of milestones. Until a run has reached one milestone of each set, the property cannot be
    violated: it holds vacuously."""
    observes: ClassVar[frozenset[str]] = frozenset()
    """The observations that the property reads, by name. Without them, it cannot be checked."""
    observes_instead: ClassVar[frozenset[str]] = frozenset()
    """Observations that are enough to check the property if those of ``observes`` are missing, but
    may miss violations. Empty if there are none."""

    @property
    def name(self) -> str:
        """The name of the property in options and reports: that of its class."""
        return type(self).__name__

    @property
    def statement(self) -> str:
        """The property in words."""
        return inspect.getdoc(type(self)) or ""


class StepProperty[S: Hashable, E: Hashable, O: Hashable](Property, ABC):
    """A property of every single step of every node."""

    @abstractmethod
    def violation(self, step: Step[S, E, O]) -> str | None:
        """How ``step`` violates the property, or None."""


class PairProperty[S: Hashable, V: Hashable](Property, ABC):
    """A property of the states of any two nodes at the same time, given in either order."""

    @abstractmethod
    def view(self, state: S) -> V:
        """The part of a node's state that matters. The smaller it is, the fewer pairs there are."""

    @abstractmethod
    def violation(self, node: NodeNumber, view: V, other: NodeNumber, other_view: V) -> str | None:
        """How the two nodes violate the property, or None."""


class HistoryProperty[S: Hashable, E: Hashable, O: Hashable, F: Hashable, H: Hashable](
    Property, ABC
):
    """A property of all steps so far, including those of nodes that have crashed since."""

    @abstractmethod
    def initial(self) -> H:
        """The memory before the first step."""

    @abstractmethod
    def fact(self, step: Step[S, E, O]) -> F | None:
        """The part of ``step`` to remember; None for most steps."""

    @abstractmethod
    def remember(self, memory: H, fact: F) -> H:
        """The memory after ``fact``. The less it holds, the fewer states there are to explore."""

    @abstractmethod
    def violation(self, memory: H) -> str | None:
        """How the remembered history violates the property, or None."""

    def harm(self, memory: H) -> str:
        """What a client suffers by the `violation`, if the property has several kinds of harm."""
        return ""

    def rename(self, memory: H, renaming: Renaming) -> H:
        """``memory`` with nodes and values renamed. Override this if a memory contains any."""
        return memory


class Assumption[S: Hashable, E: Hashable, O: Hashable, F: Hashable, H: Hashable](
    HistoryProperty[S, E, O, F, H], ABC
):
    """A history property that is assumed, not checked: a step that violates it is not enabled."""


class GlobalProperty[S: Hashable](Property, ABC):
    """A property of the states of all nodes at the same time."""

    @abstractmethod
    def violation(self, states: tuple[S, ...]) -> str | None:
        """How the states, in the order of the nodes, violate the property, or None."""


@dataclass(frozen=True)
class Renaming:
    """A permutation of the nodes, and of the values that clients choose.

    If a system does not depend on their names, renaming all steps of a run gives another run.
    """

    nodes: tuple[NodeNumber, ...]
    """Node ``i`` becomes ``nodes[i - 1]``."""
    values: tuple[tuple[Hashable, Hashable], ...] = ()
    """Pairs of a value and its new name. All other values stay the same."""

    def node(self, node: NodeNumber) -> NodeNumber:
        """The new name of ``node``."""
        return self.nodes[node - 1]

    def value[V: Hashable](self, value: V) -> V:
        """The new name of ``value``."""
        return next((cast(V, new) for old, new in self.values if old == value), value)

    def keeps(self, sets: Collection[frozenset[NodeNumber]]) -> bool:
        """Whether it turns each of these sets of nodes into one of them."""
        return all(frozenset(map(self.node, each)) in sets for each in sets)

    @classmethod
    def all_of(cls, nodes: int, values: tuple[Hashable, ...] = ()) -> Iterator[Renaming]:
        """All renamings of nodes 1 to ``nodes`` and of ``values``. The first is the identity."""
        for numbers, renamed in product(permutations(range(1, nodes + 1)), permutations(values)):
            yield cls(numbers, tuple(zip(values, renamed, strict=True)))


class Limit[Observable: Hashable](ABC):
    """A limit on events in a run: how often some may happen, or in which order.

    Its state is a number: how many of these events have happened so far.
    """

    @abstractmethod
    def counted(self, node: NodeNumber, event: Observable) -> Hashable | None:
        """The part of an event that the limit depends on; None if it does not limit the event."""

    @abstractmethod
    def after(self, count: int, counted: Hashable) -> int | None:
        """The count after such an event; None if the limit does not allow the event now."""


@dataclass(frozen=True)
class AtMost[Observable: Hashable](Limit[Observable]):
    """Some events happen at most ``most`` times in a run."""

    name: str
    most: int
    is_one: Callable[[Observable], bool]
    """Whether an event is one of these."""

    def counted(self, node: NodeNumber, event: Observable) -> Hashable | None:
        """True if the event is one of these, otherwise None."""
        return True if self.is_one(event) else None

    def after(self, count: int, counted: Hashable) -> int | None:
        """One more, unless the limit is reached."""
        return count + 1 if count < self.most else None


@dataclass(frozen=True)
class InOrder[Observable: Hashable](Limit[Observable]):
    """Events that have a label happen only in the order of ``labels``. A run may stop early."""

    labels: tuple[Hashable, ...]
    label: Callable[[NodeNumber, Observable], Hashable | None]

    def counted(self, node: NodeNumber, event: Observable) -> Hashable | None:
        """The label of the event."""
        return self.label(node, event)

    def after(self, count: int, counted: Hashable) -> int | None:
        """One more, if the label is the next one."""
        return count + 1 if self.labels[count : count + 1] == (counted,) else None


@dataclass(frozen=True)
class Milestone[S: Hashable, E: Hashable, O: Hashable]:
    """An event that a run should include: without it, the verdict on the run may mean little."""

    name: str
    description: str
    reached_by: Callable[[Step[S, E, O]], bool]
