"""The node: a pure step function, and the events that its environment may cause.

`Node` is what one implements to check a system of one's own. It must keep the contracts listed in
`model_check.kernel.contracts`.
"""

from abc import ABC, abstractmethod
from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field
from typing import NamedTuple

from spec.property_forms import NodeNumber, Renaming


class ExternalFailure(Exception):
    """A step could not be computed, for a reason that is not the node's fault.

    It ends the exploration. Every other exception in a step counts as a violation.
    """


@dataclass(frozen=True)
class Outcome[S: Hashable, O: Hashable, M: Hashable]:
    """The result of one step of a node."""

    state: S
    outputs: tuple[O, ...] = ()
    """Everything that the step put out, for the properties to inspect."""
    messages: tuple[M, ...] = ()
    """The messages that the network is to carry, in the order of sending."""
    failure: str | None = None
    """The exception that the step raised, as text; None if it raised none."""
    notes: tuple[str, ...] = field(default=(), compare=False, repr=False)
    """The node's remarks on the step, for the reader of a run."""


class Equivalence(NamedTuple):
    """A message's place among those that have the same effect: see `Node.equivalence`."""

    kind: Hashable
    """None for the messages that are equivalent to no message at all."""
    rank: tuple[int, ...] = ()
    """The equivalent messages of the least rank stay in flight."""


class Node[S: Hashable, E: Hashable, O: Hashable, M: Hashable](ABC):
    """The behaviour of all nodes of a system. All methods are pure functions."""

    guesses_claims = False
    """Whether its claims about messages are often wrong. The compiled engine then verifies them
    during the search, and not only at its end."""

    @property
    @abstractmethod
    def count(self) -> int:
        """The number of nodes, at least one. Nodes are numbered from 1."""

    @abstractmethod
    def initial(self, node: NodeNumber) -> S:
        """The initial state of ``node``."""

    @abstractmethod
    def events(self, node: NodeNumber, state: S) -> Iterable[E]:
        """The events that the environment may cause at ``node`` in ``state``: finitely many, in a
        fixed order. Duplicates count once."""

    def allows(self, node: NodeNumber, state: S, event: E) -> bool:
        """Whether a run that is replayed may have ``event`` here. It may have all `events`."""
        return event in self.events(node, state)

    def step(self, node: NodeNumber, state: S, event: E) -> Outcome[S, O, M]:
        """The outcome of ``event``. An exception violates `TOTALITY`."""
        raise NotImplementedError(f"{type(self).__name__} must define step or outcomes")

    def outcomes(self, node: NodeNumber, state: S, event: E) -> tuple[Outcome[S, O, M], ...]:
        """All possible outcomes of ``event``, in a fixed order.

        A deterministic node has one, that of `step`. Each outcome is a transition of its own, even
        if two are equal. An event without outcomes is not enabled.
        """
        return (self.step(node, state, event),)

    def prefetch(self, steps: Iterable[tuple[NodeNumber, S, E]]) -> None:  # noqa: B027 - optional
        """Announce steps that are about to be computed, so that a slow node can batch them."""

    @abstractmethod
    def arrival(self, message: M) -> tuple[NodeNumber, E]:
        """The receiver of ``message``, and the event of its arrival there."""

    @abstractmethod
    def sender(self, message: M) -> NodeNumber:
        """The sender of ``message``, which the message itself must identify.

        So no two nodes ever send equal messages. A step that sends in the name of another node, or
        to a node that does not exist, violates `TOTALITY`.
        """

    def is_dead_message(self, state: S, message: M) -> bool:
        """Whether ``message`` can no longer affect its receiver, which is in ``state``.

        That is: in ``state`` and in every state that the receiver can reach from there, its arrival
        changes nothing, sends nothing and leaves no fact for the properties. An engine that
        relies on this claim checks it.
        """
        return False

    def equivalence(self, state: S, message: M) -> Equivalence | None:
        """The equivalence class of ``message`` at its receiver, which is in ``state``, if any.

        Messages of one sender are equivalent if their ``kind`` is equal. Their arrivals must have
        the same effect, in ``state`` and in every state that the receiver can reach from there.
        Kind and rank must not depend on names. An engine that relies on this claim checks it.
        """
        return None

    def claim_name(self, state: S, message: M) -> str:
        """The name of the claims about ``message`` in ``state``. If an engine refutes a claim, it
        gives up all of that name. The name must not depend on the names of nodes."""
        return type(message).__name__

    def simulates(self, state: S, other: S) -> bool:
        """Whether a node in ``state`` can do all that one in ``other`` can, now and ever after.

        Properties must not distinguish the two. The relation must be reflexive and transitive. An
        engine that relies on this claim believes it: it only detects a cycle of three or more
        states that do not all simulate each other.
        """
        return state == other

    @abstractmethod
    def is_restart(self, event: E) -> bool:
        """Whether ``event`` breaks the node's connections. It may be the arrival of a message."""

    def renamings(self) -> Iterable[Renaming]:
        """The symmetry group of the system: the renamings under which it behaves the same.

        The first one must be the identity. Each must be a bijection of the nodes, and of the values
        that it renames; none may be given twice. Without renamings, no symmetry is claimed. The
        claim is verified: see `model_check.kernel.engine.symmetry`.
        """
        return ()

    def rename[T](self, value: T, renaming: Renaming) -> T:
        """``value``, which is a state, an event or a message, with all names in it replaced.

        Raises:
            TypeError: if it is none of these, or if the node claims no symmetry.
        """
        raise TypeError(f"{type(self).__name__} gives no renamings")

    def rename_state(self, node: NodeNumber, state: S, renaming: Renaming) -> S:
        """`rename` for a state, if its image also depends on the ``node`` that is in it."""
        return self.rename(state, renaming)
