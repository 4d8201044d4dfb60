"""The inductive invariants from which Leader Completeness (§5.4.3) follows, although members change
and disks are asynchronous.

Each function takes a symbolic state of a Raft cluster, and returns the formula that its docstring
states. An entry is *counted* once its own leader has committed it by a quorum. A server has
*matched* it once a request of that leader has confirmed its log up to the entry.

An entry is *overruled* once a leader of a later term is elected without it. Until then, no server
deletes it, except by a crash, and no server that has matched it votes for a candidate that lacks
it. None of this depends on quorums. These come in with one invariant: no counted entry is
overruled.
"""

from collections.abc import Callable

from spec.proof.extended.state import ExtendedClusterState
from spec.proof.extended.vocabulary import ON_APPLY, holds, is_quorum_of
from spec.proof.invariants.invariant import invariant
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, If, Implies, Not, Or, expr_of
from spec.proof.vocabulary import is_member


@invariant("completeness")
def later_leaders_hold_entries_unless_overruled(state: ExtendedClusterState) -> Expr:
    """The leaders of later terms have every entry that is not overruled."""
    return ForAll(
        ("Int", "Int", "Int"),
        lambda t, i, u: Implies(
            And(state.has_leader(u), t < u, Not(state.overruled(t, i))),
            holds(state.leader_log(u), t, i),
        ),
    )


@invariant("completeness")
def first_overruling_leaders_follow_directly(state: ExtendedClusterState) -> Expr:
    """The first leader to overrule an entry is of a later term, and was elected without entries of
    any later term."""

    def follows(t: Expr, i: Expr) -> Expr:
        later = state.overruled_in(t, i)
        length = state.elected_length(later)
        ends_early = Or(Equal(length, 0), state.leader_term(later, length) <= t)
        return And(state.has_leader(later), t < later, ends_early)

    return ForAll(("Int", "Int"), lambda t, i: Implies(state.overruled(t, i), follows(t, i)))


def _has_matched(state: ExtendedClusterState, node: Expr, term: Expr, index: Expr) -> Expr:
    """Whether a server has matched the leader of a term up to an entry of that term."""
    return And(state.matched(node, term, index), Equal(state.leader_term(term, index), term))


@invariant("completeness")
def overruling_voters_have_not_matched(state: ExtendedClusterState) -> Expr:
    """No server that has matched an entry is in the quorum of the first leader to overrule it."""
    return ForAll(
        ("Node", "Int", "Int"),
        lambda n, t, i: Implies(
            And(_has_matched(state, n, t, i), state.overruled(t, i)),
            Not(state.has_overruled(n, t, i)),
        ),
    )


@invariant("completeness")
def matched_entries_are_kept(state: ExtendedClusterState) -> Expr:
    """A server that has matched an entry still has it, unless it is overruled."""
    return ForAll(
        ("Node", "Int", "Int"),
        lambda n, t, i: Implies(
            And(_has_matched(state, n, t, i), Not(state.overruled(t, i))), holds(state.log(n), t, i)
        ),
    )


@invariant("completeness")
def candidates_have_matched_entries(state: ExtendedClusterState) -> Expr:
    """A server that stands has every entry of an earlier term that one of its voters has matched,
    unless it is overruled."""

    def has_entry(n: Expr, t: Expr, i: Expr, c: Expr) -> Expr:
        term = state.current_term(c)
        is_voter = And(state.stands(c), state.voted(n, term, c), t < term)
        is_needed = And(is_voter, _has_matched(state, n, t, i), Not(state.overruled(t, i)))
        return Implies(is_needed, holds(state.log(c), t, i))

    return ForAll(("Node", "Int", "Int", "Node"), has_entry)


# --- counted entries -----------------------------------------------------------------------------


def _of_counted(state: ExtendedClusterState, claim: Callable[[Expr, Expr], Expr]) -> Expr:
    """Whether ``claim`` holds of the term and index of each counted entry."""
    return ForAll(("Int", "Int"), lambda t, i: Implies(state.is_counted(t, i), claim(t, i)))


@invariant("commit")
def committed_index_is_counted(state: ExtendedClusterState) -> Expr:
    """The last entry committed in a term is of that term."""
    return ForAll(
        ("Int",),
        lambda t: Implies(
            expr_of(0) < state.committed_index(t), state.is_created(t, state.committed_index(t))
        ),
    )


@invariant("commit")
def counted_entries_have_quorum(state: ExtendedClusterState) -> Expr:
    """A leader has counted an entry on a quorum of the members that were in force then."""

    def has_quorum(t: Expr, i: Expr) -> Expr:
        length = state.counted_as_of(t, i)
        return And(
            If(ON_APPLY, 0, i) <= length,
            length <= state.leader_length(t),
            is_quorum_of(state.counted_quorum(t, i), state.leader_voters(t, length)),
        )

    return _of_counted(state, has_quorum)


@invariant("commit")
def counted_entries_are_secured(state: ExtendedClusterState) -> Expr:
    """Every server that was counted for an entry has matched it, and has it on its disk."""

    def is_secured(t: Expr, i: Expr) -> Expr:
        quorum = state.counted_quorum(t, i)
        return ForAll(("Node",), lambda n: Implies(is_member(n, quorum), state.is_secured(n, t, i)))

    return _of_counted(state, is_secured)


@invariant("commit")
def counted_entries_are_not_overruled(state: ExtendedClusterState) -> Expr:
    """No leader of a later term was elected without a counted entry."""
    return _of_counted(state, lambda t, i: Not(state.overruled(t, i)))
