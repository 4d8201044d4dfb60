"""Lays out, for an HTML page, which parts of the proof of Raft's safety depend on which.

The picture is a matrix, with a dot wherever one formula needs another. An *action* is a transition
of the proof's model, such as a vote.

In `proof_drawing`, a row is a hypothesis and a column is a goal. The solver proves a goal as many
*obligations*, and `UNSAT_CORES` holds the hypotheses that it used for each; another proof may need
others. A column has a dot for each hypothesis of any of its obligations.

An obligation is named ``kind/[action/]formula/part``. The kind ``consecution`` says that the action
preserves the formula, ``lemma`` and ``property`` that the formula follows from others.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from typing import Literal, get_args

from model_check.proof.prove import UNSAT_CORES
from spec.proof.actions import ACTIONS
from spec.proof.actions.action import ProofAction
from spec.proof.guards import GUARDS
from spec.proof.induction import PROPERTY_LAYERS
from spec.proof.invariants import INVARIANTS
from spec.proof.invariants.consequences import CONSEQUENCES
from spec.proof.invariants.invariant import Invariant, Layer
from spec.proof.state import ClusterState


@dataclass(frozen=True, slots=True)
class ProofRow:
    """An invariant, or a consequence of invariants."""

    invariant: Invariant[ClusterState]
    is_consequence: bool


@dataclass(frozen=True, slots=True)
class ProofColumn:
    """A goal of the proof: an invariant, a property, or that an action preserves all invariants."""

    block: Layer | Literal["property", "action"]
    """The part of the matrix that is drawn as one table."""
    heading: str
    title: str
    needed: frozenset[str]
    """The names of all hypotheses that its proofs need."""


@dataclass(frozen=True, slots=True)
class ActionRules:
    """The rules that are needed for an action to preserve all invariants."""

    action: ProofAction
    rules: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class ProofDrawing:
    """The matrix, and the rules that each action needs."""

    rows: tuple[ProofRow, ...]
    columns: tuple[ProofColumn, ...]
    actions: tuple[ActionRules, ...]

    @property
    def layers(self) -> tuple[Layer, ...]:
        """The layers of the proof, in order."""
        return tuple(dict.fromkeys(row.invariant.layer for row in self.rows))

    def part(self, columns: Iterable[ProofColumn]) -> tuple[ProofRow, ...]:
        """The rows that have a dot in one of ``columns``."""
        needed = frozenset[str]().union(*(column.needed for column in columns))
        return tuple(row for row in self.rows if row.invariant.name in needed)

    @property
    def dots(self) -> tuple[tuple[ProofRow, ProofColumn], ...]:
        """The cells whose row is needed for their column."""
        return tuple(
            (row, column)
            for row in self.rows
            for column in self.columns
            if row.invariant.name in column.needed
        )


def proof_drawing() -> ProofDrawing:
    """The drawing of the proof."""
    rows = tuple(_rows())
    invariants = [
        ProofColumn(
            row.invariant.layer, row.invariant.name, row.invariant.name, _needed_for_row(row)
        )
        for row in rows
    ]
    properties = [
        ProofColumn("property", name, name, _needed_for("property", name))
        for name in PROPERTY_LAYERS
    ]
    actions = [
        ProofColumn("action", each.name, each.does, _needed_for_action(each)) for each in ACTIONS
    ]
    rules = tuple(
        ActionRules(each, tuple(rule for rule in GUARDS if rule in _needed_for_action(each)))
        for each in ACTIONS
    )
    return ProofDrawing(rows, (*invariants, *properties, *actions), rules)


def _rows() -> Iterator[ProofRow]:
    """Layer by layer; in each, the consequences come last."""
    for layer in get_args(Layer):
        for each in (*INVARIANTS, *CONSEQUENCES):
            if each.layer == layer:
                yield ProofRow(each, each in CONSEQUENCES)


# --- needed hypotheses ---------------------------------------------------------------------------


def _needed_for_row(row: ProofRow) -> frozenset[str]:
    """Return the other hypotheses that are needed to derive or to preserve a row's formula."""
    name = row.invariant.name
    return _needed_for("lemma" if row.is_consequence else "consecution", name) - {name}


def _needed_for(kind: str, about: str) -> frozenset[str]:
    """The hypotheses needed for all obligations of a kind about one formula."""
    return _union(
        name for name in UNSAT_CORES if name.split("/")[0] == kind and name.split("/")[-2] == about
    )


def _needed_for_action(action: ProofAction) -> frozenset[str]:
    """The hypotheses needed for an action to preserve all invariants."""
    return _union(name for name in UNSAT_CORES if name.startswith(f"consecution/{action.name}/"))


def _union(obligations: Iterable[str]) -> frozenset[str]:
    return frozenset().union(*map(_needed_hypotheses, obligations))


@cache
def _needed_hypotheses(obligation: str) -> frozenset[str]:
    """The hypotheses needed for an obligation, and for the lemmas of its action that it needs."""
    _, *action, _, _ = obligation.split("/")
    needed = set(UNSAT_CORES[obligation])
    if action:
        lemmas = [
            name
            for name in UNSAT_CORES
            if name.startswith(f"lemma/{action[0]}/")
            and name.split("/")[2] in needed
            and name.split("/")[2] != obligation.split("/")[2]
        ]
        needed |= _union(lemmas)
    return frozenset(needed)
