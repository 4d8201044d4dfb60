"""The inductive invariants from which Election Safety follows (§5.2): at most one leader in a term.

A server votes once in a term, a leader has the votes of a quorum, and two quorums share a server.
Each function takes a symbolic state of the cluster, and returns the formula that its docstring
states. Solvers prove that every step preserves them all. The state includes *ghost variables*,
which record history, such as every vote that was ever given.
"""

from collections.abc import Callable

from spec.proof.invariants.invariant import invariant
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, Implies, Or, expr_of
from spec.proof.state import ClusterState
from spec.proof.vocabulary import (
    CANDIDATE,
    LEADER,
    REQUEST_VOTE,
    destination,
    is_electing,
    is_majority_alone,
    is_member,
    is_up_to_date,
    is_vote,
    kind,
    last_log_index,
    last_log_term,
    message_term,
    source,
)


@invariant("election")
def votes_are_of_terms_reached(state: ClusterState) -> Expr:
    """If a server has voted in a term, then it and its candidate have reached that term."""
    return ForAll(
        ("Node", "Int", "Node"),
        lambda n, t, c: Implies(
            state.voted(n, t, c), And(t <= state.current_term(n), t <= state.current_term(c))
        ),
    )


@invariant("election")
def one_vote_per_term(state: ClusterState) -> Expr:
    """A server votes for at most one candidate in a term."""
    return ForAll(
        ("Node", "Int", "Node", "Node"),
        lambda n, t, c, d: Implies(And(state.voted(n, t, c), state.voted(n, t, d)), Equal(c, d)),
    )


@invariant("election")
def voted_for_is_vote_of_term(state: ClusterState) -> Expr:
    """A server's votedFor is the candidate that it has voted for in its current term, if any."""
    return ForAll(
        ("Node", "Node"),
        lambda n, c: Equal(
            state.voted(n, state.current_term(n), c),
            state.server(n).has_vote_for(c),
        ),
    )


@invariant("election")
def candidates_vote_for_themselves(state: ClusterState) -> Expr:
    """A candidate has voted for itself."""
    return ForAll(
        ("Node",),
        lambda n: Implies(Equal(state.role(n), CANDIDATE), state.server(n).has_vote_for(n)),
    )


@invariant("election")
def received_votes_were_given(state: ClusterState) -> Expr:
    """If a server has received a vote in its current term, the sender has voted for it in that
    term."""
    return ForAll(
        ("Node", "Node"),
        lambda n, m: Implies(state.votes_granted(n, m), state.voted(m, state.current_term(n), n)),
    )


@invariant("election")
def leaders_have_majority(state: ClusterState) -> Expr:
    """Each leader has an electing quorum, such as a majority, whose members have all voted for it
    in its term. (A server that is a majority alone needs no vote.)"""

    def is_elected(n: Expr, t: Expr, m: Expr) -> Expr:
        quorum = state.election_quorum(t)
        has_voted = Or(state.voted(m, t, n), is_majority_alone(n))
        return And(is_electing(quorum), Implies(is_member(m, quorum), has_voted))

    return ForAll(
        ("Node", "Int", "Node"),
        lambda n, t, m: Implies(state.was_leader(n, t), is_elected(n, t, m)),
    )


@invariant("election")
def leaders_have_reached_term(state: ClusterState) -> Expr:
    """If a server has been leader in a term, it has reached the term, and the term is recorded as
    having a leader."""
    return ForAll(
        ("Node", "Int"),
        lambda n, t: Implies(
            state.was_leader(n, t), And(t <= state.current_term(n), state.has_leader(t))
        ),
    )


@invariant("election")
def leader_of_term_was_leader(state: ClusterState) -> Expr:
    """If a term has a leader, the server recorded as its leader has been leader in it."""
    return ForAll(
        ("Int",), lambda t: Implies(state.has_leader(t), state.was_leader(state.leader(t), t))
    )


@invariant("election")
def leaders_are_recorded(state: ClusterState) -> Expr:
    """A server whose role is leader is recorded as a leader of its current term."""
    return ForAll(
        ("Node",),
        lambda n: Implies(Equal(state.role(n), LEADER), state.was_leader(n, state.current_term(n))),
    )


@invariant("election")
def terms_are_nonnegative(state: ClusterState) -> Expr:
    """No current term is negative."""
    return ForAll(("Node",), lambda n: expr_of(0) <= state.current_term(n))


# --- messages ------------------------------------------------------------------------------------


@invariant("election")
def sent_votes_were_given(state: ClusterState) -> Expr:
    """If a server has sent a vote, it has voted for the receiver in the term of the message."""
    return ForAll(
        ("Message",),
        lambda m: Implies(
            And(state.sent(m), is_vote(m)),
            state.voted(source(m), message_term(m), destination(m)),
        ),
    )


def of_vote_requests(state: ClusterState, claim: Callable[[Expr, Expr, Expr], Expr]) -> Expr:
    """Whether ``claim`` holds of each RequestVote, its sender and its term."""
    return ForAll(
        ("Message",),
        lambda m: Implies(
            And(state.sent(m), Equal(kind(m), REQUEST_VOTE)), claim(m, source(m), message_term(m))
        ),
    )


@invariant("election")
def vote_requests_are_of_terms_reached(state: ClusterState) -> Expr:
    """The sender of a RequestVote has reached the term of the message."""
    return of_vote_requests(state, lambda _, n, term: term <= state.current_term(n))


@invariant("log matching")
def vote_requests_do_not_overstate_log(state: ClusterState) -> Expr:
    """Unless its term has a leader, a RequestVote describes a log no more up-to-date than the one
    with which the sender entered the term."""

    def is_not_overstated(m: Expr, n: Expr, term: Expr) -> Expr:
        log = state.start_log(n, term)
        is_true = is_up_to_date(log.last_term, log.length, last_log_term(m), last_log_index(m))
        return Or(state.has_leader(term), is_true)

    return of_vote_requests(state, is_not_overstated)
