"""What the two proofs of the rules establish, as hypotheses for `clients` and `leases`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from spec.proof.actions import ACTIONS
from spec.proof.extended import state as extended_state
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.consequences import DEFINITIONS, EXTENDED_CONSEQUENCES
from spec.proof.extended.invariants import EXTENDED_INVARIANTS
from spec.proof.extended.obligations import ExtendedObligation
from spec.proof.extended.vocabulary import AXIOMS
from spec.proof.invariants import INVARIANTS
from spec.proof.invariants.consequences import CONSEQUENCES
from spec.proof.invariants.invariant import Invariant
from spec.proof.logic.formulas import Expr
from spec.proof.obligations import Obligation, ObligationKind
from spec.proof.state import INITIAL, PRE, ClusterState
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import ASSUMPTIONS


class KnownAction(NamedTuple):
    """An action of either proof."""

    name: str
    step: SymbolicStep
    post: ClusterState
    known: Mapping[str, Expr]
    """Its hypotheses and lemmas, by name."""


class EstablishedTheory(NamedTuple):
    """One of the two proofs."""

    is_extended: bool
    pre: ClusterState
    initial: ClusterState
    invariants: tuple[Invariant[Any], ...]
    known: Mapping[str, Expr]
    """All that holds in a reachable state, by name."""
    actions: tuple[KnownAction, ...]

    def obligation(
        self,
        kind: ObligationKind,
        about: str,
        action: str,
        goal: Expr,
        given: Mapping[str, Expr],
        needed: Iterable[str],
    ) -> Obligation:
        """That a goal follows from the ``needed`` ones of the known and the ``given`` formulas. A
        name that only the other proof has is left out."""
        usable = {**self.known, **given}
        hypotheses = {name: usable[name] for name in needed if name in usable}
        make = ExtendedObligation if self.is_extended else Obligation
        return make(kind, about, action, 0, hypotheses, goal)


def established(*, with_changes: bool) -> Iterator[EstablishedTheory]:
    """`spec.proof`; ``with_changes``, also `spec.proof.extended`.

    The proof of the core has synchronous disks, so its servers never take the action ``crash``.
    """
    known = {each.name: each.formula(PRE) for each in (*INVARIANTS, *CONSEQUENCES)}
    actions = (
        KnownAction(it.name, it.step, it.post, it.hypotheses() | it.lemmas) for it in ACTIONS
    )
    yield EstablishedTheory(False, PRE, INITIAL, INVARIANTS, ASSUMPTIONS | known, (*actions,))
    if not with_changes:
        return
    pre, initial = extended_state.PRE, extended_state.INITIAL
    known = {**AXIOMS, **DEFINITIONS, **{it.name: it.formula(pre) for it in EXTENDED_INVARIANTS}}
    known |= {each.name: each.formula for each in EXTENDED_CONSEQUENCES}
    actions = (
        KnownAction(
            it.name, it.step, it.post, it.hypotheses | {k.name: k.formula for k in it.lemmas}
        )
        for it in EXTENDED_ACTIONS
        if it.name != "crash"
    )
    yield EstablishedTheory(True, pre, initial, EXTENDED_INVARIANTS, known, (*actions,))
