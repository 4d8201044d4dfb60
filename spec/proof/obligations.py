"""Assembles the proof that servers which obey the rules have Raft's safety properties.

A `Theory` joins the `invariants` and the `actions`, the atomic changes of a server. From them,
`spec.proof.induction` generates the *obligations*, the formulas that ``raft-ref prove`` gives to
solvers: each invariant holds initially, each action preserves it, and together they imply the
properties. A theory can leave out a rule or an invariant, to show that the proof then fails.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from spec.proof.actions import ACTIONS
from spec.proof.actions.action import ProofAction
from spec.proof.decomposition import step_hypotheses, substeps
from spec.proof.induction import Induction, InductionAction, LayerLemma, Obligation
from spec.proof.invariants import INVARIANTS
from spec.proof.invariants.completeness import later_leaders_have_choosable_entries
from spec.proof.invariants.consequences import (
    CONSEQUENCES,
    later_leaders_have_committed_entries,
    later_leaders_have_committed_if_choosable,
)
from spec.proof.invariants.invariant import Invariant, Layer
from spec.proof.lemma import plain
from spec.proof.properties import ACTION_PROPERTIES
from spec.proof.state import INITIAL, PRE, ClusterState
from spec.proof.vocabulary import ASSUMPTIONS

USABLE_LAYERS: dict[Layer, tuple[Layer, ...]] = {
    "election": ("election",),
    "log matching": ("election", "log matching"),
    "completeness": ("election", "log matching", "completeness"),
    "commit": ("election", "log matching", "commit"),
    "read": ("election", "log matching", "commit", "read"),
}
"""By layer: the layers whose invariants may be hypotheses in its proofs.

The completeness layer is about one entry, that at T* and i*. The commit layer needs its result for
all committed entries, and so has it as a lemma: `later_leaders_have_committed_entries`.

Lemmas of actions may come from a higher layer. With snapshots, Log Matching depends on the commit
layer in this way: a server does not compare what it has discarded. That is no circle, since all
invariants are assumed of the pre-state alone."""


@dataclass(frozen=True, slots=True)
class Theory:
    """The parts of a proof: its invariants, its actions, and the rules that servers obey."""

    invariants: tuple[Invariant[ClusterState], ...] = INVARIANTS
    without: frozenset[str] = frozenset()
    """Rules that servers need not obey."""
    actions: tuple[ProofAction, ...] = ACTIONS
    without_lemmas: frozenset[str] = frozenset()
    """See `Induction.without_lemmas`."""

    def obligations(self, properties: Iterable[str] | None = None) -> Iterator[Obligation]:
        """All obligations; or those on which some properties depend."""
        return self.induction().obligations(properties)

    def induction(self) -> Induction:
        """The proof with these parts."""
        return Induction(
            axioms=ASSUMPTIONS,
            pre=PRE,
            initial=INITIAL,
            invariants=self.invariants,
            consequences=[*map(_as_lemma, CONSEQUENCES)],
            usable_layers=USABLE_LAYERS,
            actions=[*map(_as_action, self.actions)],
            step_hypotheses=step_hypotheses(),
            substeps=substeps(),
            without=self.without.union(it.name for it in INVARIANTS if it not in self.invariants),
            without_lemmas=self.without_lemmas,
        )


def _as_lemma(consequence: Invariant[ClusterState]) -> LayerLemma:
    (lemma,) = plain({consequence.name: consequence.formula(PRE)})
    if consequence is not later_leaders_have_committed_entries:
        return LayerLemma(consequence.layer, lemma)
    result = later_leaders_have_committed_if_choosable(PRE)
    return LayerLemma(consequence.layer, lemma, {later_leaders_have_choosable_entries.name: result})


def _as_action(own: ProofAction) -> InductionAction:
    lemmas = [LayerLemma(own.lemma_layer, each) for each in plain(own.lemmas)]
    return InductionAction(
        own.name, own.step, own.post, own.hypotheses(), lemmas, ACTION_PROPERTIES
    )
