"""The inductive invariants from which Raft's State Machine Safety follows (§5.4.3).

Each function takes a symbolic state of the cluster, and returns the formula that its docstring
states. Solvers prove that every step preserves them all. *Ghost variables* in that state record
history, such as how far each server has *matched* the log of each term's leader.

An entry is *committed in* a term if the leader of that term committed it by counting replicas of an
entry of the term, itself or a later one. A server's commit index may be based on an earlier term
than its current one; ghost variables record which. A server *knows* the entries to be committed
up to the highest commit index that it has had, or the last snapshot that it has installed.
"""

from spec.proof.invariants.invariant import invariant
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, Implies, Or, expr_of
from spec.proof.state import ClusterState
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    LEADER,
    SymbolicLog,
    entry_term,
    is_member,
    kind,
    leader_commit,
    message_term,
)


@invariant("commit")
def committed_is_on_majority(state: ClusterState) -> Expr:
    """The last entry committed in a term is of that term, and every member of some majority has
    matched the leader of the term up to it."""

    def is_replicated(t: Expr, n: Expr) -> Expr:
        index = state.committed_index(t)
        return And(
            state.has_leader(t),
            state.leader_log(t).covers(index),
            Equal(entry_term(state.leader_entry(t, index)), t),
            Implies(is_member(n, state.commit_quorum(t)), state.matched(n, t, index)),
        )

    return ForAll(
        ("Int", "Node"),
        lambda t, n: Implies(expr_of(0) < state.committed_index(t), is_replicated(t, n)),
    )


def _is_committed(
    state: ClusterState, log: SymbolicLog, index: Expr, in_term: Expr, current_term: Expr
) -> Expr:
    """Whether a log, up to an index, was committed in a term that is not after the current one."""
    return And(
        index <= state.committed_index(in_term),
        in_term <= current_term,
        log.has_prefix(state.leader_log(in_term), index),
    )


@invariant("commit")
def known_index_is_committed(state: ClusterState) -> Expr:
    """A server's log, as far as it knows it to be committed, was committed in its current term or
    an earlier one. This includes the entries that it has discarded."""

    def is_committed(n: Expr) -> Expr:
        index = state.known_index(n)
        in_term = state.commit_term(n)
        return _is_committed(state, state.log(n), index, in_term, state.current_term(n))

    return ForAll(("Node",), lambda n: Implies(expr_of(0) < state.known_index(n), is_committed(n)))


@invariant("commit")
def commit_index_is_known(state: ClusterState) -> Expr:
    """A server knows its log to be committed up to its commit index."""
    return ForAll(("Node",), lambda n: state.commit_index(n) <= state.known_index(n))


@invariant("commit")
def ever_applied_is_known(state: ClusterState) -> Expr:
    """A server knows all entries that it has ever applied to be committed, even if a restart has
    reset its commit index."""
    return ForAll(("Node",), lambda n: state.ever_applied(n) <= state.known_index(n))


@invariant("commit")
def known_committed_is_committed(state: ClusterState) -> Expr:
    """An entry that a server has, in some term, known to be committed was committed in that term or
    an earlier one."""

    def is_committed(i: Expr, e: Expr, t: Expr) -> Expr:
        in_term = state.known_committed_in(i, e, t)
        return And(
            expr_of(1) <= i,
            i <= state.committed_index(in_term),
            in_term <= t,
            Equal(state.leader_entry(in_term, i), e),
        )

    return ForAll(
        ("Int", "Entry", "Int"),
        lambda i, e, t: Implies(state.known_committed(i, e, t), is_committed(i, e, t)),
    )


@invariant("commit")
def leader_commit_index_is_committed(state: ClusterState) -> Expr:
    """The log of the leader of a term, as far as it has known it to be committed, was
    committed in that term or an earlier one."""

    def is_committed(t: Expr) -> Expr:
        index = state.leader_commit_index(t)
        in_term = state.leader_commit_term(t)
        return _is_committed(state, state.leader_log(t), index, in_term, t)

    return ForAll(
        ("Int",),
        lambda t: Implies(
            And(state.has_leader(t), expr_of(0) < state.leader_commit_index(t)), is_committed(t)
        ),
    )


@invariant("commit")
def no_leader_commit_index_without_leader(state: ClusterState) -> Expr:
    """No leader's commit index is recorded for a term without a leader."""
    return ForAll(("Int",), lambda t: Or(state.has_leader(t), state.leader_commit_index(t) <= 0))


@invariant("commit")
def leader_commit_index_is_recorded(state: ClusterState) -> Expr:
    """A leader knows no more entries to be committed than are recorded for its term."""
    return ForAll(
        ("Node",),
        lambda n: Implies(
            Equal(state.role(n), LEADER),
            state.known_index(n) <= state.leader_commit_index(state.current_term(n)),
        ),
    )


@invariant("commit")
def sent_leader_commit_is_known(state: ClusterState) -> Expr:
    """The leaderCommit of an AppendEntries does not exceed the highest index that the leader of its
    term has known to be committed."""
    return ForAll(
        ("Message",),
        lambda m: Implies(
            And(state.sent(m), Equal(kind(m), APPEND_ENTRIES)),
            leader_commit(m) <= state.leader_commit_index(message_term(m)),
        ),
    )


@invariant("commit")
def received_leader_commit_is_known(state: ClusterState) -> Expr:
    """The highest leaderCommit that a server has received in its current term does not exceed the
    highest index that the leader of that term has known to be committed."""
    return ForAll(
        ("Node",),
        lambda n: Or(
            state.received_leader_commit(n) <= 0,
            state.received_leader_commit(n) <= state.leader_commit_index(state.current_term(n)),
        ),
    )


@invariant("commit")
def applied_is_committed(state: ClusterState) -> Expr:
    """An entry that has been applied at an index was committed at that index."""

    def is_committed(i: Expr, e: Expr) -> Expr:
        term = state.applied_term(i, e)
        return And(
            expr_of(1) <= i,
            i <= state.committed_index(term),
            Equal(state.leader_entry(term, i), e),
        )

    return ForAll(("Int", "Entry"), lambda i, e: Implies(state.applied(i, e), is_committed(i, e)))
