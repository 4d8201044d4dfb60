"""Defines an *action* of the proof with disks and membership changes: one transition of its model.

As in TLA+, an action relates the cluster's state before it, ``PRE``, to the state after it, and
solvers prove that it preserves each invariant. Unlike in the basic proof, an action lists the rules
that it relies on, and has *lemmas*, which guide the solvers in small steps. `extended` makes one
from an action of `spec.proof.actions`.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace

from spec.proof.actions.action import DELIVERY, MESSAGE, RECEIVED, ProofAction
from spec.proof.extended.guards import STEP_CONDITIONS
from spec.proof.extended.own_step import with_disk
from spec.proof.extended.state import PRE, ExtendedClusterState, extended_post
from spec.proof.extended.step import ExtendedStep
from spec.proof.lemma import Lemma, plain
from spec.proof.logic.formulas import And, Expr, Implies

RELEASED_DELIVERY = And(DELIVERY, Implies(RECEIVED, PRE.released(MESSAGE)))
"""The only assumption about the network: a message received has left its sender."""


@dataclass(frozen=True, slots=True)
class ExtendedAction:
    """An atomic change of a server or of its disk, and its effect on the state of the cluster."""

    name: str
    does: str
    """A phrase that continues "A server ..."."""
    step: ExtendedStep
    post: ExtendedClusterState
    rules: tuple[str, ...] = ()
    """The rules and assumptions that it obeys, by their names in `STEP_CONDITIONS`. Like the side
    conditions, they are proved of each part of a step that is taken for it."""
    side_conditions: Callable[[ExtendedStep], dict[str, Expr]] = lambda _: {}
    conditions: Mapping[str, Expr] = field(default_factory=dict)
    """Formulas, by name, that are not about the step: definitions of constants, and when the
    environment may take the action."""
    lemmas: tuple[Lemma, ...] = ()
    """Each is proved from the hypotheses and the lemmas before it; then it is a hypothesis."""
    read_lemmas: tuple[Lemma, ...] = ()
    """Lemmas that only the read layer may use."""

    @property
    def hypotheses(self) -> dict[str, Expr]:
        """All constraints on the action, by name."""
        guards = {rule: STEP_CONDITIONS[rule](self.step) for rule in self.rules}
        own = {**self.side_conditions(self.step), **self.conditions}
        return {"delivery": RELEASED_DELIVERY, **own, **guards}

    def requiring(self, name: str, holds: Callable[[ExtendedStep], Expr]) -> ExtendedAction:
        """The action with a further side condition."""
        return replace(
            self, side_conditions=lambda step: {**self.side_conditions(step), name: holds(step)}
        )


def extended(action: ProofAction, *rules: str) -> ExtendedAction:
    """An action of `spec.proof.actions`, with the same effect and lemmas, that obeys some rules."""
    axioms = {name: each.axiom for name, each in action.skolem_constants.items()}
    lemmas = plain(action.lemmas)
    is_read = action.lemma_layer == "read"
    return ExtendedAction(
        action.name,
        action.does,
        with_disk(action.step),
        extended_post(action.post),
        rules,
        action.side_conditions,
        {**action.definitions, **axioms},
        () if is_read else lemmas,
        lemmas if is_read else (),
    )
