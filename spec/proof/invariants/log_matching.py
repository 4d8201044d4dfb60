"""The inductive invariants from which Raft's Log Matching follows (§5.3).

Each function takes a symbolic state of the cluster, and returns the formula that its docstring
states. Solvers prove that every step preserves them all. The state includes *ghost variables*,
which record history, such as the log of the leader of each term.

The paper argues by induction on AppendEntries. Here, the induction is in one invariant: up to each
of its entries, every log equals the log of the leader of that entry's term.
"""

from spec.proof.invariants.invariant import invariant
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, Implies, Or, expr_of
from spec.proof.state import ClusterState
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    SymbolicLog,
    entry_term,
    is_acknowledgement,
    kind,
    last_new_index,
    match_index,
    message_term,
    prev_log_index,
    source,
)


def _has_leader_prefixes(state: ClusterState, log: SymbolicLog) -> Expr:
    """Whether up to each entry, a log equals the log of the leader of the entry's term."""

    def is_in_leader_log(i: Expr, j: Expr) -> Expr:
        term = entry_term(log.at(i))
        return And(
            state.has_leader(term),
            i <= state.leader_length(term),
            Equal(log.at(j), state.leader_entry(term, j)),
        )

    return ForAll(
        ("Int", "Int"),
        lambda i, j: Implies(And(expr_of(1) <= j, j <= i, i <= log.length), is_in_leader_log(i, j)),
    )


@invariant("log matching")
def logs_have_leader_prefixes(state: ClusterState) -> Expr:
    """Up to each of its entries, a server's log equals the log of the leader of the entry's
    term."""
    return ForAll(("Node",), lambda n: _has_leader_prefixes(state, state.log(n)))


@invariant("log matching")
def leader_logs_have_leader_prefixes(state: ClusterState) -> Expr:
    """Up to each of its entries, the log of the leader of a term equals the log of the leader of
    the entry's term."""
    return ForAll(
        ("Int",),
        lambda t: Implies(state.has_leader(t), _has_leader_prefixes(state, state.leader_log(t))),
    )


@invariant("log matching")
def start_logs_have_leader_prefixes(state: ClusterState) -> Expr:
    """Up to each of its entries, the log with which a server entered a term equals the log of the
    leader of the entry's term."""
    return ForAll(("Node", "Int"), lambda n, t: _has_leader_prefixes(state, state.start_log(n, t)))


@invariant("log matching")
def entries_are_of_terms_reached(state: ClusterState) -> Expr:
    """The terms of a server's entries do not exceed its current term."""
    return ForAll(
        ("Node", "Int"),
        lambda n, i: Implies(
            state.log(n).covers(i), entry_term(state.log_entry(n, i)) <= state.current_term(n)
        ),
    )


@invariant("log matching")
def leader_entries_are_of_terms_reached(state: ClusterState) -> Expr:
    """The terms of the entries in the log of the leader of a term are not negative, and do not
    exceed that term."""

    def is_in_range(t: Expr, i: Expr) -> Expr:
        term = entry_term(state.leader_entry(t, i))
        return And(expr_of(0) <= term, term <= t)

    return ForAll(
        ("Int", "Int"),
        lambda t, i: Implies(
            And(state.has_leader(t), state.leader_log(t).covers(i)), is_in_range(t, i)
        ),
    )


@invariant("log matching")
def lengths_are_nonnegative(state: ClusterState) -> Expr:
    """No log has a negative length."""
    return ForAll(
        ("Node", "Int"),
        lambda n, t: And(
            expr_of(0) <= state.log_length(n),
            expr_of(0) <= state.leader_length(t),
            expr_of(0) <= state.start_length(n, t),
        ),
    )


@invariant("log matching")
def logs_are_unchanged_without_leader(state: ClusterState) -> Expr:
    """Until its current term has a leader, a server has the log with which it entered the term."""

    def is_unchanged(n: Expr) -> Expr:
        start = state.start_log(n, state.current_term(n))
        return And(
            Equal(state.log_length(n), start.length), state.log(n).has_prefix(start, start.length)
        )

    return ForAll(("Node",), lambda n: Or(state.has_leader(state.current_term(n)), is_unchanged(n)))


@invariant("log matching")
def leader_logs_are_recorded(state: ClusterState) -> Expr:
    """If a server has been leader in its current term, its log is the one recorded for the leader
    of that term."""

    def is_recorded(n: Expr) -> Expr:
        log = state.leader_log(state.current_term(n))
        return And(Equal(state.log_length(n), log.length), state.log(n).has_prefix(log, log.length))

    return ForAll(
        ("Node",), lambda n: Implies(state.was_leader(n, state.current_term(n)), is_recorded(n))
    )


# --- replication ---------------------------------------------------------------------------------


@invariant("log matching")
def matches_are_in_leader_log(state: ClusterState) -> Expr:
    """If a server has matched the leader of a term up to an index, then it has reached the term,
    and the leader's log has that index."""
    return ForAll(
        ("Node", "Int", "Int"),
        lambda n, t, i: Implies(
            state.matched(n, t, i),
            And(state.has_leader(t), t <= state.current_term(n), state.leader_log(t).covers(i)),
        ),
    )


@invariant("log matching")
def matches_last_for_their_term(state: ClusterState) -> Expr:
    """If a server has matched the leader of its current term up to an index, it still does."""
    return ForAll(
        ("Node", "Int"),
        lambda n, i: Implies(
            state.matched(n, state.current_term(n), i),
            state.log(n).has_prefix(state.leader_log(state.current_term(n)), i),
        ),
    )


@invariant("log matching")
def leaders_match_themselves(state: ClusterState) -> Expr:
    """A server that has been leader in its current term has matched itself up to the end of its
    log."""
    return ForAll(
        ("Node", "Int"),
        lambda n, i: Implies(
            And(state.was_leader(n, state.current_term(n)), state.log(n).covers(i)),
            state.matched(n, state.current_term(n), i),
        ),
    )


@invariant("log matching")
def confirmed_is_matched(state: ClusterState) -> Expr:
    """A server has matched the leader of its current term up to every index that AppendEntries of
    the term have confirmed."""
    return ForAll(
        ("Node", "Int"),
        lambda n, i: Implies(
            And(expr_of(1) <= i, i <= state.confirmed_index(n)),
            state.matched(n, state.current_term(n), i),
        ),
    )


@invariant("log matching")
def received_acknowledgements_are_matched(state: ClusterState) -> Expr:
    """If a server has received an acknowledgement in its current term, the sender has matched the
    leader of that term up to every index acknowledged."""
    return ForAll(
        ("Node", "Node", "Int"),
        lambda n, m, i: Implies(
            And(expr_of(1) <= i, i <= state.acknowledged_index(n, m)),
            state.matched(m, state.current_term(n), i),
        ),
    )


# --- messages ------------------------------------------------------------------------------------


def _is_sent_append(state: ClusterState, message: Expr) -> Expr:
    return And(state.sent(message), Equal(kind(message), APPEND_ENTRIES))


@invariant("log matching")
def append_entries_are_from_leaders(state: ClusterState) -> Expr:
    """The sender of an AppendEntries has been leader in the term of the message."""
    return ForAll(
        ("Message",),
        lambda m: Implies(_is_sent_append(state, m), state.was_leader(source(m), message_term(m))),
    )


@invariant("log matching")
def append_entries_match_leader_log(state: ClusterState) -> Expr:
    """The log of the leader of a term has all entries of each AppendEntries of that term, and the
    entry that precedes them."""
    return ForAll(
        ("Message",),
        lambda m: Implies(
            _is_sent_append(state, m),
            And(
                state.leader_log(message_term(m)).matches(m),
                expr_of(0) <= prev_log_index(m),
                prev_log_index(m) <= last_new_index(m),
            ),
        ),
    )


@invariant("log matching")
def sent_acknowledgements_are_matched(state: ClusterState) -> Expr:
    """If a server has sent an acknowledgement, it has matched the leader of the message's term up
    to every index acknowledged."""
    return ForAll(
        ("Message", "Int"),
        lambda m, i: Implies(
            And(state.sent(m), is_acknowledgement(m), expr_of(1) <= i, i <= match_index(m)),
            state.matched(source(m), message_term(m), i),
        ),
    )
