"""Facts about one state of a Raft cluster that follow from the invariants of the proof of safety.

An example is that a term has at most one leader. Unlike for an invariant, nobody has to show that
each step preserves such a *consequence*. A solver proves it from the invariants of its *layer*, its
stage of the argument, and from the consequences before it. Later proofs then assume it like an
invariant. An entry is *choosable* if a majority holds it from its leader, or still may.
"""

from spec.proof.invariants.completeness import Q_STAR, later_leaders_have_entry
from spec.proof.invariants.invariant import Invariant, invariant
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, Implies, expr_of
from spec.proof.state import ClusterState
from spec.proof.vocabulary import common_member, is_member


@invariant("election")
def one_leader_per_term(state: ClusterState) -> Expr:
    """At most one server has been leader in a term (Election Safety): a second one would need a
    vote of a server that is in both electing quorums."""
    return ForAll(
        ("Node", "Node", "Int"),
        lambda n, m, t: Implies(And(state.was_leader(n, t), state.was_leader(m, t)), Equal(n, m)),
    )


@invariant("completeness")
def majorities_reach_terms_with_leader(state: ClusterState) -> Expr:
    """Every quorum has a member that has reached each term with a leader: one that is also in the
    quorum that elected the leader."""

    def is_reached(t: Expr) -> Expr:
        member = common_member(state.election_quorum(t), Q_STAR)
        return And(is_member(member, Q_STAR), t <= state.current_term(member))

    return ForAll(("Int",), lambda t: Implies(state.has_leader(t), is_reached(t)))


@invariant("commit")
def later_leaders_have_committed_entries(state: ClusterState) -> Expr:
    """The leaders of later terms have all entries committed in a term, since these are
    choosable."""
    return ForAll(
        ("Int", "Int"),
        lambda t, u: Implies(
            And(expr_of(0) < state.committed_index(t), state.has_leader(u), t < u),
            state.leader_log(u).has_prefix(state.leader_log(t), state.committed_index(t)),
        ),
    )


CONSEQUENCES: tuple[Invariant[ClusterState], ...] = (
    one_leader_per_term,
    majorities_reach_terms_with_leader,
    later_leaders_have_committed_entries,
)
"""All consequences, layer by layer."""


def later_leaders_have_committed_if_choosable(state: ClusterState) -> Expr:
    """`later_leaders_have_choosable_entries` for the last entry committed in each term: all that
    the commit layer uses of the completeness layer."""
    return ForAll(
        ("Int",),
        lambda t: later_leaders_have_entry(
            state, t, state.committed_index(t), state.commit_quorum(t)
        ),
    )
