"""Defines an invariant of the proof of Raft's safety: a named formula over the cluster's state.

The other modules of this package write theirs as functions with the decorator `invariant`. Each
belongs to a *layer* of the argument, which limits the invariants that its proof may assume.
"""

from collections.abc import Callable
from dataclasses import dataclass
from inspect import getdoc
from types import ModuleType
from typing import Any, Literal

from spec.proof.logic.formulas import Expr
from spec.proof.state import ClusterState

Layer = Literal["election", "log matching", "completeness", "commit", "read"]
"""The part of the paper's safety argument that an invariant carries.

- *election*: Election Safety (§5.2): a server votes once in a term, and two majorities intersect.
- *log matching*: Log Matching (§5.3): every log consists of prefixes of leaders' logs.
- *completeness*: Leader Completeness (§5.4.3), for one entry and one majority.
- *commit*: State Machine Safety (§5.4.3): all that is committed is in the logs of later leaders.
- *read*: linearizable reads (§8): a leader that confirms a read has all that was committed before.

Invariants on messages belong to the layer of what the messages state.
"""


@dataclass(frozen=True)
class Invariant[State: ClusterState]:
    """A formula that holds in every reachable state. One on `ClusterState` applies to the state of
    the extended proof, too."""

    name: str
    layer: Layer
    statement: str
    formula: Callable[[State], Expr]


def invariant[State: ClusterState](
    layer: Layer,
) -> Callable[[Callable[[State], Expr]], Invariant[State]]:
    """A decorator that makes an invariant of a formula: its docstring becomes the statement."""

    def make(formula: Callable[[State], Expr]) -> Invariant[State]:
        name = formula.__name__.replace("_", "-")
        return Invariant(name, layer, " ".join((getdoc(formula) or "").split()), formula)

    return make


def defined_in(*modules: ModuleType) -> tuple[Invariant[Any], ...]:
    """The invariants of some modules, in the order of their definitions."""
    values = (value for module in modules for value in vars(module).values())
    return tuple(value for value in values if isinstance(value, Invariant))
