"""The inductive invariants which show that each Raft snapshot stands for a committed prefix (§7).

Each function takes a symbolic state of the cluster, and returns the formula that its docstring
states. Solvers prove that every step preserves them all.

The other invariants are about *whole* logs, in which the proof keeps the entries that a snapshot
has replaced. These connect them to the *base*, the index and term of the last such entry, which is
all that a real server keeps.
"""

from collections.abc import Callable

from spec.proof.invariants.invariant import invariant
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, Implies, expr_of
from spec.proof.state import ClusterState
from spec.proof.vocabulary import (
    INSTALL_SNAPSHOT,
    SymbolicLog,
    entry_term,
    kind,
    last_included_index,
    last_included_term,
    message_term,
)


@invariant("log matching")
def bases_are_in_whole_log(state: ClusterState) -> Expr:
    """The base of a log has the index and term of the last entry that was discarded."""
    return ForAll(
        ("Node",), lambda n: state.log(n).has_term(state.log_base(n), state.log_base_term(n))
    )


@invariant("commit")
def bases_are_known(state: ClusterState) -> Expr:
    """A server knows all entries that it has discarded to be committed."""
    return ForAll(("Node",), lambda n: state.log_base(n) <= state.known_index(n))


def of_sent_snapshots(state: ClusterState, claim: Callable[[Expr, Expr], Expr]) -> Expr:
    """Whether ``claim`` holds of each InstallSnapshot sent, and its term."""
    return ForAll(
        ("Message",),
        lambda m: Implies(
            And(state.sent(m), Equal(kind(m), INSTALL_SNAPSHOT)), claim(m, message_term(m))
        ),
    )


@invariant("log matching")
def sent_snapshots_match_leader_log(state: ClusterState) -> Expr:
    """An InstallSnapshot ends with an entry in the log of the leader of its term."""
    return of_sent_snapshots(
        state,
        lambda m, t: And(
            state.has_leader(t),
            state.leader_log(t).has_term(last_included_index(m), last_included_term(m)),
        ),
    )


@invariant("commit")
def sent_snapshots_are_known(state: ClusterState) -> Expr:
    """The leader of its term has known the entries of an InstallSnapshot to be committed."""
    return of_sent_snapshots(
        state, lambda m, t: last_included_index(m) <= state.leader_commit_index(t)
    )


def _were_held(state: ClusterState, log: SymbolicLog, index: Expr) -> Expr:
    return ForAll(
        ("Int",),
        lambda i: Implies(
            And(expr_of(1) <= i, i <= index), state.committed_while_held(i, entry_term(log.at(i)))
        ),
    )


@invariant("commit")
def known_entries_were_held(state: ClusterState) -> Expr:
    """Each entry that a server knows to be committed was committed by a server that held it."""
    return ForAll(("Node",), lambda n: _were_held(state, state.log(n), state.known_index(n)))


@invariant("commit")
def known_leader_entries_were_held(state: ClusterState) -> Expr:
    """Each entry that the leader of a term has known to be committed was committed by a server that
    held it."""
    return ForAll(
        ("Int",), lambda t: _were_held(state, state.leader_log(t), state.leader_commit_index(t))
    )
