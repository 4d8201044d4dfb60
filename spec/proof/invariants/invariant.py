"""The type of invariants."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from inspect import getdoc
from typing import Literal, TypeAlias

from spec.proof.logic.formulas import Expr
from spec.proof.state import ClusterState

Layer: TypeAlias = Literal["election", "log matching", "completeness", "commit", "read"]
"""The part of the paper's safety argument that an invariant carries.

- *election*: Election Safety (§5.2): a server votes once in a term, and two majorities intersect.
- *log matching*: Log Matching (§5.3): every log consists of prefixes of leaders' logs.
- *completeness*: Leader Completeness (§5.4.3), for one entry and one majority.
- *commit*: State Machine Safety (§5.4.3): all that is committed is in the logs of later leaders.
- *read*: linearizable reads (§8): a leader that confirms a read has all that was committed before.

Invariants on messages belong to the layer of what the messages state.
"""


@dataclass(frozen=True, slots=True)
class Invariant:
    """A formula that holds in every reachable state."""

    name: str
    layer: Layer
    statement: str
    formula: Callable[[ClusterState], Expr]


def invariant(layer: Layer) -> Callable[[Callable[[ClusterState], Expr]], Invariant]:
    """A decorator that makes an invariant of a formula: its docstring becomes the statement."""

    def make(formula: Callable[[ClusterState], Expr]) -> Invariant:
        name = formula.__name__.replace("_", "-")
        return Invariant(name, layer, " ".join((getdoc(formula) or "").split()), formula)

    return make
