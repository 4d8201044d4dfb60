"""Defines an *action* of the proof of Raft's safety: one atomic change of a server, such as a vote.

As in TLA+, an action relates the cluster's state before it, ``PRE``, to the state after it. It may
happen whenever its step obeys the *guards*, which are Raft's rules as formulas. The proof shows
that each action preserves each invariant. The constants here, such as `SERVER` and `MESSAGE`, stand
for any acting server and any event, and all actions share them.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cached_property

from spec.proof.guards import guards_of
from spec.proof.invariants.invariant import Layer
from spec.proof.logic.formulas import (
    FALSE,
    TRUE,
    And,
    Distinct,
    Equal,
    Exists,
    Expr,
    If,
    Implies,
    Not,
    Sort,
    constant,
    expr_of,
)
from spec.proof.state import PRE, ClusterState, StateSymbol
from spec.proof.step import (
    SymbolicEvent,
    SymbolicEvidence,
    SymbolicOutput,
    SymbolicServer,
    SymbolicStep,
)
from spec.proof.vocabulary import LEADER, destination

SERVER = constant("server", "Node")
"""The server that acts."""
RESTARTED = constant("restarted", "Bool")
RECEIVED = constant("received", "Bool")
MESSAGE = constant("message", "Message")
"""The message received, if `RECEIVED`."""
EVENT = SymbolicEvent(constant("timed_out", "Bool"), RESTARTED, RECEIVED, MESSAGE)
READ = constant("read", "Int")
"""The id of the read that the action is about, if any."""
NO_OUTPUT = SymbolicOutput(
    is_send=FALSE,
    message=MESSAGE,
    is_apply=FALSE,
    is_restore=FALSE,
    is_answer=FALSE,
    index=expr_of(0),
    entry=constant("no_entry", "Entry"),
)


def is_single_event(event: SymbolicEvent) -> Expr:
    """Whether at most one of a timeout, a restart and a receipt happens."""
    return And(
        Not(And(event.is_timeout, event.is_restart)),
        Not(And(event.is_timeout, event.is_receipt)),
        Not(And(event.is_restart, event.is_receipt)),
    )


DELIVERY = And(
    Implies(RECEIVED, And(PRE.sent(MESSAGE), Equal(destination(MESSAGE), SERVER))),
    is_single_event(EVENT),
)
"""The only assumption about the network: a message received was sent, to its receiver."""


@dataclass(frozen=True, slots=True)
class SkolemConstants:
    """Constants that satisfy a condition if any values do.

    They let an action record which values satisfied a guard that asks whether some exist. Such
    constants always exist, so their axiom restricts no behaviour.
    """

    sorts: tuple[Sort, ...]
    condition: Callable[..., Expr]
    constants: tuple[Expr, ...]
    """One of each sort."""

    @property
    def axiom(self) -> Expr:
        """The condition holds of the constants if it holds of any values."""
        return Implies(Exists(self.sorts, self.condition), self.condition(*self.constants))


@dataclass(frozen=True)
class ProofAction:
    """An atomic change of a server, and its effect on the state of the cluster."""

    name: str
    does: str
    """A phrase that continues "A server ..."."""
    step: SymbolicStep
    """The step of the server: what guards look at."""
    post: ClusterState
    """The state after the action, in terms of `PRE`."""
    side_conditions: Callable[[SymbolicStep], dict[str, Expr]] = lambda _: {}
    """Conditions, by name, under which a step consists of this action. They are assumed of the
    action, and proved of each part of a step that is taken for it (`spec.proof.decomposition`)."""
    skolem_constants: dict[str, SkolemConstants] = field(default_factory=dict)
    """By name of their axiom."""
    lemmas: dict[str, Expr] = field(default_factory=dict)
    """Formulas, by name, that follow from the hypotheses. Each is proved first, from those before
    it; then it is a hypothesis."""
    lemma_layer: Layer = "log matching"
    """The layer whose invariants the lemmas may use."""
    definitions: dict[str, Expr] = field(default_factory=dict)
    """Formulas, by name, that define new values of ghost variables or of evidence. Such values
    always exist, and the guards of the action ignore them, so this restricts no behaviour."""

    @cached_property
    def guards(self) -> dict[str, Expr]:
        """By rule, what the action must satisfy; rules that do not concern it are left out."""
        return guards_of(self.step)

    def hypotheses(self, without: frozenset[str] = frozenset()) -> dict[str, Expr]:
        """All constraints on the action, by name, if servers obey all rules but ``without``."""
        guards = {rule: formula for rule, formula in self.guards.items() if rule not in without}
        axioms = {name: each.axiom for name, each in self.skolem_constants.items()}
        conditions = self.side_conditions(self.step)
        return {"delivery": DELIVERY, **conditions, **self.definitions, **axioms, **guards}


def step_to(
    after: SymbolicServer,
    *,
    evidence: SymbolicEvidence | None = None,
    output: SymbolicOutput = NO_OUTPUT,
) -> SymbolicStep:
    """The step of `SERVER` from its state in `PRE` to ``after``, which has the same log."""
    before = PRE.server(SERVER)
    return SymbolicStep(
        server=SERVER,
        before=before,
        event=EVENT,
        after=after,
        evidence=evidence or PRE.evidence(SERVER, READ),
        output=output,
        first_removed=before.log.length + 1,
        keeps_log=TRUE,
    )


def was_no_leader(step: SymbolicStep) -> dict[str, Expr]:
    """The side condition that the server was not leader before."""
    return {"not-a-leader": Distinct(step.before.role, LEADER)}


def updated(part: StateSymbol, value: Expr) -> StateSymbol:
    """A part of a state with another value for `SERVER`."""
    return lambda n: If(Equal(n, SERVER), value, part(n))


def raised(part: StateSymbol, condition: Expr, value: Expr, *place: Expr) -> StateSymbol:
    """A part of a state that is at least ``value`` for the arguments ``place``, if a condition
    holds."""

    def after(*arguments: Expr) -> Expr:
        is_there = (Equal(*pair) for pair in zip(arguments, place, strict=True))
        return If(And(*is_there, condition, part(*place) < value), value, part(*arguments))

    return after
