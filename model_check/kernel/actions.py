"""Actions: the labels of the transitions of a `model_check.kernel.system.System`.

A run is a sequence of actions. Given a state, an action determines the next state.
"""

from collections.abc import Hashable
from dataclasses import dataclass

from spec.property_forms import NodeNumber


@dataclass(frozen=True)
class Occur[E: Hashable]:
    """The environment causes an event at a node."""

    node: NodeNumber
    event: E
    choice: int = 0
    """The index of the outcome in `Node.outcomes`."""


@dataclass(frozen=True)
class Deliver[M: Hashable]:
    """The network delivers a message."""

    message: M
    choice: int = 0
    """The index of the outcome in `Node.outcomes`."""


@dataclass(frozen=True)
class Lose[M: Hashable]:
    """The network loses a message."""

    message: M


type Action[E: Hashable, M: Hashable] = Occur[E] | Deliver[M] | Lose[M]
