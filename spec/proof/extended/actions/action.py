"""The type of actions with disks and members, and how one is made of a basic action."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace

from spec.proof.actions.action import DELIVERY, MESSAGE, RECEIVED, SERVER, ProofAction, step_to
from spec.proof.extended.guards import STEP_CONDITIONS
from spec.proof.extended.lemma import Lemma, plain
from spec.proof.extended.state import PRE, ExtendedClusterState, extended_post, log_members
from spec.proof.extended.step import ANY_EXTENDED_STEP, ExtendedStep, MembersAt, extended_step
from spec.proof.logic.formulas import FALSE, And, Expr, Implies
from spec.proof.step import SymbolicStep

RELEASED_DELIVERY = And(DELIVERY, Implies(RECEIVED, PRE.released(MESSAGE)))
"""The only assumption about the network: a message received has left its sender."""

NO_WRITE = replace(ANY_EXTENDED_STEP.write, is_submitted=FALSE)
NOTHING_LEAVES = replace(ANY_EXTENDED_STEP.leaving, is_leaving=FALSE)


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


def own_members(index: Expr) -> Expr:
    """The members that the log of `SERVER` defines as of an index, in `PRE`."""
    return log_members(SERVER, index)


def with_disk(step: SymbolicStep, members_after: MembersAt = own_members) -> ExtendedStep:
    """A step of `SERVER`, in which its disk does nothing and no message leaves."""
    return extended_step(
        step,
        members_before=own_members,
        members_after=members_after,
        durable=PRE.durable(SERVER),
        write=NO_WRITE,
        leaving=NOTHING_LEAVES,
    )


UNCHANGED = with_disk(step_to(PRE.server(SERVER)))
"""The step in which nothing changes at `SERVER`."""


def extended(action: ProofAction, *rules: str) -> ExtendedAction:
    """An action of `spec.proof.actions`, with the same effect and lemmas, that obeys some rules."""
    axioms = {name: each.axiom for name, each in action.skolem_constants.items()}
    lemmas, is_read = plain(action.lemmas), action.lemma_layer == "read"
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
