"""The inductive invariants on elections with asynchronous disks: no crash takes back a counted
vote.

A vote may leave its server only once it is durable, so a leader's quorum outlasts any crash. Each
function takes a symbolic state of the cluster, and returns the formula that its docstring states.
Solvers prove that every step preserves them all.
"""

from spec.proof.extended.state import ExtendedClusterState
from spec.proof.extended.vocabulary import ON_APPLY, is_active, is_quorum_of
from spec.proof.invariants.election import of_vote_requests
from spec.proof.invariants.invariant import invariant
from spec.proof.logic.formulas import And, Distinct, Equal, Expr, ForAll, If, Implies, expr_of
from spec.proof.vocabulary import (
    destination,
    is_member,
    is_up_to_date,
    is_vote,
    last_log_index,
    last_log_term,
    message_term,
    source,
)


@invariant("election")
def candidates_and_leaders_have_own_vote(state: ExtendedClusterState) -> Expr:
    """A candidate or leader has voted for itself, in a term after the initial one."""

    def has_own_vote(n: Expr) -> Expr:
        return And(state.server(n).has_vote_for(n), expr_of(0) < state.current_term(n))

    return ForAll(("Node",), lambda n: Implies(is_active(state.role(n)), has_own_vote(n)))


@invariant("election")
def candidates_have_earlier_entries(state: ExtendedClusterState) -> Expr:
    """The log of a server that stands ends before its term."""
    return ForAll(
        ("Node",),
        lambda n: Implies(state.stands(n), state.log(n).last_term < state.current_term(n)),
    )


# --- requests for votes --------------------------------------------------------------------------


def is_candidacy_durable(state: ExtendedClusterState, node: Expr, term: Expr) -> Expr:
    """Whether a server's disk has reached a term, and has its own vote if it may yet lead it."""
    durable = state.durable(node)
    has_vote = Implies(state.is_active_in(node, term), durable.has_vote_for(node))
    return And(term <= durable.current_term, has_vote)


@invariant("election")
def vote_requests_do_not_overstate_candidate(state: ExtendedClusterState) -> Expr:
    """While a server stands, its requests of the term describe a log no more up-to-date than its
    own."""

    def is_not_overstated(m: Expr, n: Expr, term: Expr) -> Expr:
        log = state.log(n)
        return Implies(
            And(state.stands(n), Equal(state.current_term(n), term)),
            is_up_to_date(log.last_term, log.length, last_log_term(m), last_log_index(m)),
        )

    return of_vote_requests(state, is_not_overstated)


@invariant("election")
def vote_requests_are_made_with_own_vote(state: ExtendedClusterState) -> Expr:
    """A candidate or leader had voted for itself when it made its requests of the term."""
    return of_vote_requests(
        state, lambda m, n, t: Implies(state.is_active_in(n, t), state.made_in(m).has_vote_for(n))
    )


@invariant("election")
def released_vote_requests_are_durable(state: ExtendedClusterState) -> Expr:
    """If a RequestVote has left, the sender's disk has reached its term, and has the sender's own
    vote while that is a candidate or the leader in it."""
    return of_vote_requests(
        state, lambda m, n, t: Implies(state.released(m), is_candidacy_durable(state, n, t))
    )


# --- votes ---------------------------------------------------------------------------------------


@invariant("election")
def votes_are_for_durable_candidates(state: ExtendedClusterState) -> Expr:
    """If a server has voted for another, that one's disk has reached the term, and has its own vote
    while it is a candidate or the leader in it."""
    return ForAll(
        ("Node", "Int", "Node"),
        lambda n, t, c: Implies(
            And(state.voted(n, t, c), Distinct(n, c)), is_candidacy_durable(state, c, t)
        ),
    )


@invariant("election")
def released_votes_are_durable(state: ExtendedClusterState) -> Expr:
    """A vote that has left its sender is durable there."""
    return ForAll(
        ("Message",),
        lambda m: Implies(
            And(state.released(m), is_vote(m)),
            state.is_vote_durable(source(m), message_term(m), destination(m)),
        ),
    )


@invariant("election")
def received_votes_are_durable(state: ExtendedClusterState) -> Expr:
    """A vote that a server has received in its current term is durable at its sender."""
    return ForAll(
        ("Node", "Node"),
        lambda n, m: Implies(
            state.votes_granted(n, m), state.is_vote_durable(m, state.current_term(n), n)
        ),
    )


# --- leaders -------------------------------------------------------------------------------------


@invariant("election")
def leaders_are_unique_and_durable(state: ExtendedClusterState) -> Expr:
    """Only the server that is recorded as the leader of a term has led it, and its disk has reached
    the term."""
    return ForAll(
        ("Node", "Int"),
        lambda n, t: Implies(
            state.was_leader(n, t),
            And(Equal(state.leader(t), n), t <= state.durable(n).current_term),
        ),
    )


@invariant("election")
def leaders_have_durable_votes(state: ExtendedClusterState) -> Expr:
    """Every member of the quorum that elected a leader has voted for it, durably."""
    return ForAll(
        ("Int", "Node"),
        lambda t, n: Implies(
            And(state.has_leader(t), is_member(n, state.election_quorum(t))),
            state.is_vote_durable(n, t, state.leader(t)),
        ),
    )


@invariant("election")
def leaders_have_quorum_of_their_log(state: ExtendedClusterState) -> Expr:
    """A leader was elected by a quorum of the members that were in force then."""

    def has_quorum(t: Expr) -> Expr:
        length = state.elected_length(t)
        as_of = state.elected_as_of(t)
        return And(
            expr_of(0) <= as_of,
            If(ON_APPLY, as_of <= length, Equal(as_of, length)),
            length <= state.leader_length(t),
            is_quorum_of(state.election_quorum(t), state.leader_voters(t, as_of)),
        )

    return ForAll(("Int",), lambda t: Implies(state.has_leader(t), has_quorum(t)))


@invariant("election")
def leaders_inherit_earlier_entries(state: ExtendedClusterState) -> Expr:
    """A leader was elected with exactly those entries of its log that are of earlier terms."""
    return ForAll(
        ("Int", "Int"),
        lambda t, i: Implies(
            And(state.has_leader(t), state.leader_log(t).covers(i)),
            Equal(i <= state.elected_length(t), state.leader_term(t, i) < t),
        ),
    )
