"""The proof obligations: all formulas that must be proved, each with its hypotheses.

- *decomposition*: every step is equivalent to a sequence of actions.
- *initiation*: an invariant holds in the initial state.
- *lemma*: a consequence holds in every state in which the invariants hold, or a lemma of an action
  follows from its hypotheses.
- *consecution*: an action preserves an invariant, if all invariants hold before it.
- *property*: a property holds in every state, or of every action.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from typing import Literal, TypeAlias

from spec.proof.actions import ACTIONS
from spec.proof.actions.action import ProofAction
from spec.proof.decomposition import step_hypotheses, substeps
from spec.proof.guards import READ_GUARDS, guards_of
from spec.proof.invariants import INVARIANTS
from spec.proof.invariants.completeness import later_leaders_have_choosable_entries
from spec.proof.invariants.consequences import (
    CONSEQUENCES,
    later_leaders_have_committed_entries,
    later_leaders_have_committed_if_choosable,
)
from spec.proof.invariants.invariant import Invariant, Layer
from spec.proof.logic.formulas import FALSE, TRUE, Expr, subgoals
from spec.proof.logic.smtlib import is_alpha_equivalent
from spec.proof.properties import ACTION_PROPERTIES, STATE_PROPERTIES
from spec.proof.state import INITIAL, PRE, ClusterState
from spec.proof.vocabulary import ASSUMPTIONS

ObligationKind: TypeAlias = Literal[
    "decomposition", "initiation", "lemma", "consecution", "property"
]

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

PROPERTY_LAYERS: dict[str, Layer] = {
    "ElectionSafety": "election",
    "LeaderAppendOnly": "log matching",
    "LogMatching": "log matching",
    "LeaderCompleteness": "commit",
    "StateMachineSafety": "commit",
    "MonotonicTerm": "election",
    "VoteOncePerTerm": "election",
    "CommitStability": "commit",
    "SnapshotsAreCommitted": "commit",
    "LogTermOrder": "log matching",
    "LinearizableReads": "read",
}
"""By property: the layer that implies it."""


@dataclass(frozen=True, slots=True)
class Obligation:
    """A formula to be proved from hypotheses."""

    kind: ObligationKind
    about: str
    """The invariant, lemma, property or rule."""
    action: str
    """The action taken; empty if the obligation is on a single state."""
    part: int
    """The number of the subgoal: conjunctions are proved part by part."""
    hypotheses: dict[str, Expr]
    goal: Expr

    @property
    def name(self) -> str:
        """A unique name."""
        words = (self.kind, self.action, self.about, str(self.part))
        return "/".join(word for word in words if word)

    def only(self, names: Container[str]) -> dict[str, Expr]:
        """The hypotheses of these names."""
        return {name: formula for name, formula in self.hypotheses.items() if name in names}


@dataclass(frozen=True, slots=True)
class Theory:
    """The parts of a proof: its invariants, its actions, and the rules that servers obey."""

    invariants: tuple[Invariant[ClusterState], ...] = INVARIANTS
    without: frozenset[str] = frozenset()
    """Rules that servers need not obey."""
    actions: tuple[ProofAction, ...] = ACTIONS
    without_lemmas: frozenset[str] = frozenset()
    """Actions whose lemmas are not assumed, because one of them cannot be proved."""

    def obligations(self, properties: Iterable[str] | None = None) -> Iterator[Obligation]:
        """All obligations; or those on which some properties depend."""
        chosen = set(PROPERTY_LAYERS) if properties is None else set(properties)
        layers = {layer for name in chosen for layer in _needed_layers(PROPERTY_LAYERS[name])}
        yield from self._decomposition(layers)
        yield from self._initiation(layers)
        for action in self.actions:
            yield from self._lemmas(action, layers)
            yield from self._consecution(action, layers)
        yield from self._consequences(layers)
        yield from self._properties(chosen)

    def _decomposition(self, layers: set[Layer]) -> Iterator[Obligation]:
        left_out = self.without | {each.name for each in INVARIANTS if each not in self.invariants}
        known = {name: each for name, each in step_hypotheses().items() if name not in left_out}
        of_reads = {name: known.pop(name) for name in READ_GUARDS if name in known}
        for substep in substeps():
            taken = {**known, "is-taken": substep.is_taken}
            for rule, goal in guards_of(substep.step).items():
                if rule not in self.without and (rule not in READ_GUARDS or "read" in layers):
                    usable = taken | of_reads if rule in READ_GUARDS else taken
                    yield from _split("decomposition", rule, substep.action, usable, goal)
            goal = substep.side_conditions
            yield from _split("decomposition", "side-conditions", substep.action, taken, goal)
            skipped = {**known, "is-skipped": substep.is_skipped}
            goal = substep.changes_nothing
            yield from _split("decomposition", "changes-nothing", substep.action, skipped, goal)

    def _initiation(self, layers: set[Layer]) -> Iterator[Obligation]:
        for each in self.invariants:
            if each.layer in layers:
                goal = each.formula(INITIAL)
                yield from _split("initiation", each.name, "", ASSUMPTIONS, goal)

    def _lemmas(self, action: ProofAction, layers: set[Layer]) -> Iterator[Obligation]:
        if action.lemma_layer not in layers:
            return
        known = {**self._known(action.lemma_layer), **self._assumed_of(action, action.lemma_layer)}
        for name, formula in action.lemmas.items():
            yield from _split("lemma", name, action.name, known, formula)
            known = {**known, name: formula}

    def _consecution(self, action: ProofAction, layers: set[Layer]) -> Iterator[Obligation]:
        known = {layer: self._known_of(action, layer) for layer in layers}
        for each in self.invariants:
            if each.layer not in layers:
                continue
            goal = each.formula(action.post)
            if not is_alpha_equivalent(goal, each.formula(PRE)):
                yield from _split("consecution", each.name, action.name, known[each.layer], goal)

    def _consequences(self, layers: set[Layer]) -> Iterator[Obligation]:
        for number, each in enumerate(CONSEQUENCES):
            if each.layer not in layers:
                continue
            known = self._known(each.layer, CONSEQUENCES[:number])
            result = later_leaders_have_choosable_entries
            if each is later_leaders_have_committed_entries and result in self.invariants:
                known[result.name] = later_leaders_have_committed_if_choosable(PRE)
            yield from _split("lemma", each.name, "", known, each.formula(PRE))

    def _properties(self, chosen: set[str]) -> Iterator[Obligation]:
        for name, state_property in STATE_PROPERTIES.items():
            if name in chosen:
                known = self._known(PROPERTY_LAYERS[name])
                yield from _split("property", name, "", known, state_property(PRE))
        for action in self.actions:
            for name, action_property in ACTION_PROPERTIES.items():
                goal = action_property(action.post)
                if name in chosen and not is_alpha_equivalent(goal, action_property(PRE)):
                    known = self._known_of(action, PROPERTY_LAYERS[name])
                    yield from _split("property", name, action.name, known, goal)

    def _known(
        self, layer: Layer, consequences: tuple[Invariant[ClusterState], ...] = CONSEQUENCES
    ) -> dict[str, Expr]:
        """All that a proof in a layer may assume of a reachable state."""
        invariants = (*self.invariants, *consequences)
        usable = (each for each in invariants if each.layer in USABLE_LAYERS[layer])
        return {**ASSUMPTIONS, **{each.name: _assumed(each) for each in usable}}

    def _known_of(self, action: ProofAction, layer: Layer) -> dict[str, Expr]:
        """All that a proof in a layer may assume when an action is taken: its lemmas, too, where
        they are proved."""
        is_proved = action.lemma_layer in _needed_layers(layer)
        lemmas = action.lemmas if is_proved and action.name not in self.without_lemmas else {}
        return {**self._known(layer), **self._assumed_of(action, layer), **lemmas}

    def _assumed_of(self, action: ProofAction, layer: Layer) -> dict[str, Expr]:
        """The hypotheses of an action. Only the read layer assumes the rules on reads."""
        return action.hypotheses(self.without.union(() if layer == "read" else READ_GUARDS))


@cache
def _assumed(invariant: Invariant[ClusterState]) -> Expr:
    """An invariant as a hypothesis, which hundreds of obligations share."""
    return invariant.formula(PRE)


def _needed_layers(layer: Layer) -> tuple[Layer, ...]:
    """The layers that must be proved for a property of one of them."""
    if layer == "election":
        return (layer,)
    return tuple(each for each in USABLE_LAYERS if each != "read" or layer == "read")


def _split(
    kind: ObligationKind, about: str, action: str, hypotheses: dict[str, Expr], goal: Expr
) -> Iterator[Obligation]:
    """An obligation for each subgoal of ``goal``."""
    known = {name: formula for name, formula in hypotheses.items() if formula != TRUE}
    if FALSE in known.values():  # for a substep that is never skipped
        return
    for number, part in enumerate(subgoals(goal)):
        yield Obligation(kind, about, action, number, known, part)
