"""The inductive invariants from which Raft's Leader Completeness follows (§5.4.3).

Each function takes a symbolic state of the cluster, and returns the formula that its docstring
states. Solvers prove that every step preserves them all. A server has *matched* a leader up to an
index once a request of that leader has confirmed its log so far.

They are about one term T*, one index i* and one majority Q*: constants of which nothing is assumed,
so what is proved holds for all values. The entry at i* in the log of the leader of T* is
*choosable* if every member of Q* has matched that leader up to i* in term T*, or still may: a
server that has gone on to a later term no longer can. A committed entry is choosable, and the logs
of all later leaders have every choosable entry.
"""

from collections.abc import Callable

from spec.proof.invariants.invariant import invariant
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, Implies, Or, constant
from spec.proof.state import ClusterState
from spec.proof.vocabulary import SymbolicLog, entry_term, is_member

T_STAR = constant("term_star", "Int")
I_STAR = constant("index_star", "Int")
Q_STAR = constant("majority_star", "Quorum")


def _is_choosable(state: ClusterState, term: Expr, index: Expr, quorum: Expr) -> Expr:
    return And(
        state.has_leader(term),
        state.leader_log(term).covers(index),
        Equal(entry_term(state.leader_entry(term, index)), term),
        ForAll(
            ("Node",),
            lambda n: Implies(
                is_member(n, quorum),
                Or(state.matched(n, term, index), state.current_term(n) <= term),
            ),
        ),
    )


def _if_choosable(state: ClusterState, consequence: Callable[[SymbolicLog], Expr]) -> Expr:
    condition = _is_choosable(state, T_STAR, I_STAR, Q_STAR)
    return Implies(condition, consequence(state.leader_log(T_STAR)))


@invariant("completeness")
def choosable_entries_are_kept(state: ClusterState) -> Expr:
    """A server that has matched a leader up to a choosable entry still has it, and all entries
    before it."""
    return _if_choosable(
        state,
        lambda log: ForAll(
            ("Node",),
            lambda n: Implies(
                state.matched(n, T_STAR, I_STAR), state.log(n).has_prefix(log, I_STAR)
            ),
        ),
    )


@invariant("completeness")
def candidates_have_choosable_entries(state: ClusterState) -> Expr:
    """If a server that has matched a leader up to a choosable entry votes in a later term, then its
    candidate entered that term with the entry and all before it, unless the term has a leader."""

    def has_entry(t: Expr, c: Expr, log: SymbolicLog) -> Expr:
        return Or(state.has_leader(t), state.start_log(c, t).has_prefix(log, I_STAR))

    return _if_choosable(
        state,
        lambda log: ForAll(
            ("Node", "Int", "Node"),
            lambda n, t, c: Implies(
                And(state.matched(n, T_STAR, I_STAR), state.voted(n, t, c), t > T_STAR),
                has_entry(t, c, log),
            ),
        ),
    )


@invariant("completeness")
def later_leaders_have_choosable_entries(state: ClusterState) -> Expr:
    """The leaders of later terms have every choosable entry, and all entries before it."""
    return later_leaders_have_entry(state, T_STAR, I_STAR, Q_STAR)


def later_leaders_have_entry(state: ClusterState, term: Expr, index: Expr, quorum: Expr) -> Expr:
    """If the entry at an index in the log of the leader of a term is choosable by a majority, then
    the leaders of later terms have it, and all entries before it."""
    log = state.leader_log(term)
    return Implies(
        _is_choosable(state, term, index, quorum),
        ForAll(
            ("Int",),
            lambda t: Implies(
                And(state.has_leader(t), term < t), state.leader_log(t).has_prefix(log, index)
            ),
        ),
    )
