"""Assembles the proof of Raft's safety with asynchronous disks and membership changes.

An `ExtendedTheory` joins this package's `invariants` and `actions`, the atomic changes of a server
or its disk. From them, `spec.proof.induction` generates the *obligations*, the formulas that
``raft-ref prove`` gives to solvers. A theory can leave out a rule or an invariant, to show that the
proof then fails.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from spec.proof.extended import decomposition
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.actions.action import ExtendedAction
from spec.proof.extended.actions.disk import enabling_lemmas
from spec.proof.extended.consequences import DEFINITIONS
from spec.proof.extended.in_force import EXTENDED_CONSEQUENCES
from spec.proof.extended.invariants import EXTENDED_INVARIANTS
from spec.proof.extended.invariants.invariant import ExtendedInvariant
from spec.proof.extended.properties import action_properties
from spec.proof.extended.state import INITIAL, PRE
from spec.proof.extended.step_lemmas import STEP_LEMMAS
from spec.proof.extended.vocabulary import AXIOMS
from spec.proof.induction import Induction, InductionAction, LayerLemma, Obligation
from spec.proof.invariants.invariant import Layer

PREFIX = "extended/"
"""The beginning of the names of these obligations."""

_ONE_INDUCTION: tuple[Layer, ...] = ("election", "log matching", "completeness", "commit")
_USABLE_LAYERS: dict[Layer, tuple[Layer, ...]] = {
    **dict.fromkeys(_ONE_INDUCTION, _ONE_INDUCTION),
    "read": (*_ONE_INDUCTION, "read"),
}


@dataclass(frozen=True, slots=True)
class ExtendedTheory:
    """The parts of the proof: its invariants, its actions, and what servers obey."""

    invariants: tuple[ExtendedInvariant, ...] = EXTENDED_INVARIANTS
    without: frozenset[str] = frozenset()
    """Rules and assumptions that servers need not obey."""
    actions: tuple[ExtendedAction, ...] = EXTENDED_ACTIONS

    @property
    def left_out(self) -> frozenset[str]:
        """The names of the invariants that it lacks."""
        return frozenset(it.name for it in EXTENDED_INVARIANTS if it not in self.invariants)

    def obligations(self, properties: Iterable[str] | None = None) -> Iterator[Obligation]:
        """All obligations; or those on which some properties depend. Every property depends on
        all invariants but those of reads."""
        return self.induction().obligations(properties)

    def induction(self) -> Induction:
        """The proof with these parts."""
        consequences = (*EXTENDED_CONSEQUENCES, *enabling_lemmas())
        return Induction(
            prefix=PREFIX,
            axioms=AXIOMS,
            definitions=DEFINITIONS,
            pre=PRE,
            initial=INITIAL,
            invariants=self.invariants,
            consequences=[LayerLemma("commit", each) for each in consequences],
            usable_layers=_USABLE_LAYERS,
            actions=[*map(_as_action, self.actions)],
            step_hypotheses=decomposition.step_hypotheses(),
            step_lemmas=STEP_LEMMAS,
            substeps=decomposition.substeps(),
            without=self.without | self.left_out,
            splits_ground=False,
        )


def _as_action(own: ExtendedAction) -> InductionAction:
    lemmas = [LayerLemma("commit", each) for each in own.lemmas]
    lemmas += [LayerLemma("read", each) for each in own.read_lemmas]
    return InductionAction(
        own.name, own.step, own.post, own.hypotheses, lemmas, action_properties(own)
    )
