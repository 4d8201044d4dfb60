"""The inductive invariant that keeps a deposed leader from confirming a read, although members
change.

A leader confirms a read by a quorum's answers to a *round*, a numbered heartbeat. The servers that
have elected a later leader have left its term, and so do not answer. The other invariants on reads
do not depend on quorums, and are in `shared`.
"""

from functools import partial

from spec.proof.extended.invariants.shared import without_followers
from spec.proof.extended.state import ExtendedClusterState
from spec.proof.invariants.invariant import invariant
from spec.proof.invariants.read import is_old_answer, of_reads
from spec.proof.logic.formulas import Expr, ForAll, Implies, expr_of

NO_INDEX = expr_of(0)
"""No log has an entry here, so the first leader after a term overrules that term at this index."""


@invariant("read")
def overruling_voters_give_no_answers(state: ExtendedClusterState) -> Expr:
    """Take a term before the one in which the index that an unconfirmed read requires was
    committed. If the read's server leads it, or may yet, then no server that elected the first
    later leader has answered a round that would confirm the read."""

    def is_silent(n: Expr, r: Expr, m: Expr, t: Expr) -> Expr:
        is_old = is_old_answer(without_followers(state), n, r, m, t)
        return Implies(state.has_overruled(m, t, NO_INDEX), is_old)

    return of_reads(
        state, lambda n, r: ForAll(("Node", "Int"), partial(is_silent, n, r)), confirmed=False
    )
