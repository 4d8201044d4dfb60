"""The inductive invariants on membership changes (§6): each waits until the one before is
committed.

That keeps the configurations of any two leaders so close that their quorums intersect. Each
function takes a symbolic state of the cluster, and returns the formula that its docstring states.

An entry is *counted* once its own leader has committed it by a quorum. The entry that was *settled*
for another is the last committed one that the leader knew when it appended that other. "On append"
and "on apply" say when a configuration takes effect.
"""

from collections.abc import Callable

from spec.proof.extended.invariants.shared import of_writes
from spec.proof.extended.state import ExtendedClusterState
from spec.proof.extended.vocabulary import (
    ON_APPLY,
    are_adjacent,
    are_close,
    entry_members,
    holds,
    is_configuration,
    is_direct_change,
    sent_members,
)
from spec.proof.invariants.invariant import invariant
from spec.proof.invariants.snapshot import of_sent_snapshots
from spec.proof.logic.formulas import (
    And,
    Distinct,
    Equal,
    Expr,
    ForAll,
    If,
    Implies,
    Not,
    Or,
    expr_of,
)
from spec.proof.vocabulary import last_included_index


def _of_created(state: ExtendedClusterState, claim: Callable[[Expr, Expr], Expr]) -> Expr:
    """Whether ``claim`` holds of the term and index of each entry that a leader has appended."""
    return ForAll(("Int", "Int"), lambda t, i: Implies(state.is_created(t, i), claim(t, i)))


@invariant("log matching")
def created_members_follow_entries(state: ExtendedClusterState) -> Expr:
    """The members as of an entry are those that it names, or else those before it."""

    def follow(t: Expr, i: Expr) -> Expr:
        entry = state.leader_entry(t, i)
        earlier = state.members_in(state.leader_log(t), i - 1)
        members = If(is_configuration(entry), entry_members(entry), earlier)
        return Equal(state.created_members(t, i), members)

    return _of_created(state, follow)


@invariant("log matching")
def bases_have_their_members(state: ExtendedClusterState) -> Expr:
    """The base of a log has the members as of the last entry that was discarded."""
    return ForAll(
        ("Node",),
        lambda n: Equal(state.base_members(n), state.members_in(state.log(n), state.log_base(n))),
    )


written_bases_have_their_members = of_writes(bases_have_their_members)


@invariant("log matching")
def sent_snapshots_have_their_members(state: ExtendedClusterState) -> Expr:
    """An InstallSnapshot names the members as of its last entry."""

    def has_members(m: Expr, term: Expr) -> Expr:
        return Equal(
            sent_members(m), state.members_in(state.leader_log(term), last_included_index(m))
        )

    return of_sent_snapshots(state, has_members)


@invariant("commit")
def settled_entries_are_counted(state: ExtendedClusterState) -> Expr:
    """The entry that was settled when another was appended precedes it, and was counted."""

    def is_counted(t: Expr, i: Expr) -> Expr:
        settled = state.settled_index(t, i)
        was_counted = state.is_counted(state.leader_term(t, settled), settled)
        return And(expr_of(0) <= settled, settled < i, Implies(expr_of(0) < settled, was_counted))

    return _of_created(state, is_counted)


@invariant("commit")
def settled_entries_were_counted_first(state: ExtendedClusterState) -> Expr:
    """If a leader had appended an entry when it counted another, the entry that was settled for the
    first precedes the second. So an induction on indexes follows the order of commits."""
    return ForAll(
        ("Int", "Int", "Int"),
        lambda t, i, j: Implies(
            And(state.is_counted(t, i), state.is_created(t, j), j <= state.counted_as_of(t, i)),
            state.settled_index(t, j) < i,
        ),
    )


def is_orderly_change(state: ExtendedClusterState, term: Expr, index: Expr) -> Expr:
    """Whether an entry that a leader has appended obeys the rules, if it changes the voters."""
    old, new = state.leader_voters(term, index - 1), state.leader_voters(term, index)
    settled = state.settled_index(term, index)
    is_only_change = ForAll(
        ("Int",),
        lambda i: Implies(And(settled <= i, i < index), Equal(state.leader_voters(term, i), old)),
    )
    needs_own = And(Not(ON_APPLY), is_direct_change(old, new))
    has_own = Implies(needs_own, holds(state.leader_log(term), term, settled))
    return Implies(Distinct(old, new), And(are_adjacent(old, new), is_only_change, has_own))


@invariant("commit")
def changes_are_orderly(state: ExtendedClusterState) -> Expr:
    """A change of the voters is adjacent to the voters before it, and is the only one after the
    entry that was settled. If it is direct and on append, that entry is of its own term."""
    return _of_created(state, lambda t, i: is_orderly_change(state, t, i))


# --- on apply ------------------------------------------------------------------------------------


def is_settled(state: ExtendedClusterState, term: Expr, index: Expr, settled: Expr) -> Expr:
    """Whether an index of a leader's log is committed, with the counted entry at ``settled``."""
    is_counted = Or(Equal(settled, 0), state.is_counted(state.leader_term(term, settled), settled))
    return And(index <= settled, settled <= state.leader_length(term), is_counted)


def stay_close(state: ExtendedClusterState, term: Expr, first: Expr, last: Expr) -> Expr:
    """Whether all voters of a leader's log between two indexes are equal or adjacent to the
    first."""

    def is_close(i: Expr) -> Expr:
        old, new = state.leader_voters(term, first), state.leader_voters(term, i)
        return Implies(And(first <= i, i <= last), are_close(old, new))

    return ForAll(("Int",), is_close)


@invariant("commit")
def electing_voters_are_recent(state: ExtendedClusterState) -> Expr:
    """On apply, the voters of an election were committed, and at most one change behind the
    winner's log."""

    def are_recent(t: Expr) -> Expr:
        as_of = state.elected_as_of(t)
        settled = state.elected_settled(t)
        last = state.elected_length(t)
        return And(
            settled <= last, is_settled(state, t, as_of, settled), stay_close(state, t, as_of, last)
        )

    return ForAll(("Int",), lambda t: Implies(And(ON_APPLY, state.has_leader(t)), are_recent(t)))


@invariant("commit")
def counting_voters_are_recent(state: ExtendedClusterState) -> Expr:
    """On apply, the voters by which an entry was counted were committed with an earlier entry, and
    at most one change behind it."""

    def are_recent(t: Expr, i: Expr) -> Expr:
        as_of = state.counted_as_of(t, i)
        settled = state.counted_settled(t, i)
        return And(
            settled < i, is_settled(state, t, as_of, settled), stay_close(state, t, as_of, i)
        )

    return ForAll(
        ("Int", "Int"),
        lambda t, i: Implies(And(ON_APPLY, state.is_counted(t, i)), are_recent(t, i)),
    )
