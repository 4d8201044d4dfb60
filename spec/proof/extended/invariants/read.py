"""The invariant on reads that depends on quorums; the others are those of `invariants.shared`."""

from __future__ import annotations

from spec.proof.extended.invariants.shared import without_followers
from spec.proof.extended.state import ExtendedClusterState
from spec.proof.invariants.invariant import invariant
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, If, Implies, Not, expr_of

NO_INDEX = expr_of(0)
"""No log has an entry here, so the first leader after a term overrules that term at this index."""


@invariant("read")
def overruling_voters_give_no_answers(state: ExtendedClusterState) -> Expr:
    """Take a term before the one in which the index that an unconfirmed read requires was
    committed. If the read's server leads it, or may yet, then no server that elected the first
    later leader has answered a round that would confirm the read."""

    def is_silent(n: Expr, r: Expr, m: Expr, t: Expr) -> Expr:
        own, has_led = state.current_term(n), without_followers(state).was_leader(n, t)
        is_open = And(
            state.read_is_pending(n, r),
            Not(state.read_is_confirmed(n, r)),
            expr_of(0) < state.required_index(n, r),
        )
        may_lead = And(own <= t, Implies(state.has_leader(t), has_led))
        is_deposed = And(t < state.required_term(n, r), state.has_overruled(m, t, NO_INDEX))
        is_old = state.answered_round(m, t) <= If(Equal(t, own), state.read_round(n, r), 0)
        return Implies(And(is_open, may_lead, is_deposed), is_old)

    return ForAll(("Node", "Int", "Node", "Int"), is_silent)
