"""Raft's safety properties (`spec.properties`) as formulas: the goals of the proof.

Each is about one symbolic state of the cluster, or about an *action*, one atomic change of a
server. Solvers derive them from the invariants. A *ghost variable* records history that no server
keeps.

They refer to the past by ghost variables: "the leader of term T" is any server that has been leader
in term T. Except in the properties of snapshots, a log is a whole one, with its discarded entries.
That says more than `spec.properties` can observe.
"""

from collections.abc import Callable

from spec.proof.actions.action import RESTARTED
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, Implies, Not, Or, expr_of
from spec.proof.state import PRE, ClusterState
from spec.proof.vocabulary import entry_term

type StateProperty = Callable[[ClusterState], Expr]
type ActionProperty = Callable[[ClusterState], Expr]
"""A relation between `PRE` and the post-state that is given."""


# --- on states -----------------------------------------------------------------------------------


def election_safety(state: ClusterState) -> Expr:
    """At most one server has been leader in a term."""
    return ForAll(
        ("Node", "Node", "Int"),
        lambda n, m, t: Implies(And(state.was_leader(n, t), state.was_leader(m, t)), Equal(n, m)),
    )


def log_matching(state: ClusterState) -> Expr:
    """If two logs have entries with the same term at an index, they are the same up to it."""

    def is_matched(n: Expr, m: Expr, i: Expr, j: Expr) -> Expr:
        terms = Equal(entry_term(state.log_entry(n, i)), entry_term(state.log_entry(m, i)))
        covered = And(state.log(n).covers(i), state.log(m).covers(i), expr_of(1) <= j, j <= i)
        return Implies(And(covered, terms), Equal(state.log_entry(n, j), state.log_entry(m, j)))

    return ForAll(("Node", "Node", "Int", "Int"), is_matched)


def leader_completeness(state: ClusterState) -> Expr:
    """If any server has, in a term, known an entry to be committed, the logs of the leaders of all
    later terms have it."""

    def is_complete(i: Expr, e: Expr, t: Expr, later: Expr) -> Expr:
        return Implies(
            And(state.known_committed(i, e, t), state.has_leader(later), t < later),
            state.leader_log(later).has(i, e),
        )

    return ForAll(("Int", "Entry", "Int", "Int"), is_complete)


def state_machine_safety(state: ClusterState) -> Expr:
    """Two entries applied at the same index are the same.

    The conclusion is stated for each order of the terms in which they were committed, which spares
    solvers to find this case distinction.
    """

    def is_safe(i: Expr, e: Expr, f: Expr) -> Expr:
        one, other = state.applied_term(i, e), state.applied_term(i, f)
        return Implies(
            And(state.applied(i, e), state.applied(i, f)),
            And(
                Implies(one < other, Equal(e, f)),
                Implies(Equal(one, other), Equal(e, f)),
                Implies(other < one, Equal(e, f)),
            ),
        )

    return ForAll(("Int", "Entry", "Entry"), is_safe)


def snapshots_are_committed(state: ClusterState) -> Expr:
    """The base of every log is an entry that some server has committed while it held it."""

    def is_committed(n: Expr) -> Expr:
        base = state.log_base(n)
        return Implies(expr_of(0) < base, state.committed_while_held(base, state.log_base_term(n)))

    return ForAll(("Node",), is_committed)


def log_term_order(state: ClusterState) -> Expr:
    """No entry of a log has an earlier term than the base, or than an entry before it."""

    def is_ordered(n: Expr, i: Expr, j: Expr) -> Expr:
        log = state.server(n).log
        term = entry_term(log.at(i))
        follows = Implies(And(log.covers(j), j <= i), entry_term(log.at(j)) <= term)
        return Implies(log.covers(i), And(log.base_term <= term, follows))

    return ForAll(("Node", "Int", "Int"), is_ordered)


# --- on actions ----------------------------------------------------------------------------------


def leader_append_only(post: ClusterState) -> Expr:
    """While a server stays in a term in which it has been leader, its log keeps all entries."""
    return ForAll(
        ("Node", "Int"),
        lambda n, i: Implies(
            And(
                PRE.was_leader(n, PRE.current_term(n)),
                Equal(post.current_term(n), PRE.current_term(n)),
                PRE.log(n).covers(i),
            ),
            post.log(n).has(i, PRE.log_entry(n, i)),
        ),
    )


def monotonic_term(post: ClusterState) -> Expr:
    """A server's term never decreases."""
    return ForAll(("Node",), lambda n: PRE.current_term(n) <= post.current_term(n))


def vote_once_per_term(post: ClusterState) -> Expr:
    """While a server stays in its term, it keeps its vote."""
    return ForAll(
        ("Node",),
        lambda n: Implies(
            And(PRE.has_voted(n), Equal(post.current_term(n), PRE.current_term(n))),
            And(post.has_voted(n), Equal(post.voted_for(n), PRE.voted_for(n))),
        ),
    )


def commit_stability(post: ClusterState) -> Expr:
    """Committed entries stay in the log. The commit index never decreases, except in a restart."""
    return ForAll(
        ("Node", "Int"),
        lambda n, i: And(
            Implies(
                And(expr_of(1) <= i, i <= PRE.commit_index(n)),
                post.log(n).has(i, PRE.log_entry(n, i)),
            ),
            Or(RESTARTED, PRE.commit_index(n) <= post.commit_index(n)),
        ),
    )


def linearizable_reads(post: ClusterState) -> Expr:
    """The answer to a read reflects all entries that any server had committed when the read began,
    and none that no server has committed."""

    def is_linearizable(least: Expr, index: Expr, most: Expr) -> Expr:
        is_new = And(post.answered(least, index, most), Not(PRE.answered(least, index, most)))
        return Implies(is_new, And(Implies(expr_of(0) < least, least <= index), index <= most))

    return ForAll(("Int", "Int", "Int"), is_linearizable)


STATE_PROPERTIES: dict[str, StateProperty] = {
    "ElectionSafety": election_safety,
    "LogMatching": log_matching,
    "LeaderCompleteness": leader_completeness,
    "StateMachineSafety": state_machine_safety,
    "SnapshotsAreCommitted": snapshots_are_committed,
    "LogTermOrder": log_term_order,
}
ACTION_PROPERTIES: dict[str, ActionProperty] = {
    "LeaderAppendOnly": leader_append_only,
    "MonotonicTerm": monotonic_term,
    "VoteOncePerTerm": vote_once_per_term,
    "CommitStability": commit_stability,
    "LinearizableReads": linearizable_reads,
}
"""By name in `spec.properties`."""
