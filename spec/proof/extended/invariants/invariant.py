"""The type of invariants on the extended state."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from inspect import getdoc
from typing import TypeAlias

from spec.proof.extended.state import ExtendedClusterState
from spec.proof.invariants.invariant import Layer
from spec.proof.logic.formulas import Expr

StateFormula: TypeAlias = Callable[[ExtendedClusterState], Expr]


@dataclass(frozen=True, slots=True)
class ExtendedInvariant:
    """A formula that holds in every reachable state."""

    name: str
    layer: Layer
    """Only the read layer is apart. The others are one induction: which quorums intersect depends
    on what is committed, so Election Safety rests on Leader Completeness."""
    statement: str
    formula: StateFormula


def invariant(layer: Layer) -> Callable[[StateFormula], ExtendedInvariant]:
    """A decorator that makes an invariant of a formula: its docstring becomes the statement."""

    def make(formula: StateFormula) -> ExtendedInvariant:
        name, words = formula.__name__.replace("_", "-"), (getdoc(formula) or "").split()
        return ExtendedInvariant(name, layer, " ".join(words), formula)

    return make
