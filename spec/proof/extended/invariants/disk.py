"""The inductive invariants that keep an acknowledged entry safe although disks are asynchronous.

A crash may return a server to any of its outstanding writes, so each of them must keep what the
server has promised. Each function takes a symbolic state of the cluster, and returns the formula
that its docstring states. A message is first *made*, and then waits until it may *leave*. An entry
is *overruled* once a later leader is elected without it; from then on it may be lost.
"""

from collections.abc import Callable

from spec.proof.extended.state import ExtendedClusterState
from spec.proof.extended.vocabulary import holds
from spec.proof.invariants.invariant import invariant
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, If, Implies, Not, expr_of
from spec.proof.vocabulary import (
    SymbolicLog,
    entry_term,
    is_acknowledgement,
    match_index,
    message_term,
    source,
)

# --- writes --------------------------------------------------------------------------------------


def _of_writes(state: ExtendedClusterState, claim: Callable[[Expr, Expr], Expr]) -> Expr:
    """Whether ``claim`` holds of each server, and each write to which a crash may return it."""
    return ForAll(("Node", "Int"), lambda n, w: Implies(state.may_return_to(n, w), claim(n, w)))


def keeps_entries(state: ExtendedClusterState, old: SymbolicLog, new: SymbolicLog) -> Expr:
    """Whether a log has all entries of an older one, except those that are overruled."""

    def is_kept(i: Expr) -> Expr:
        term = entry_term(old.at(i))
        return Implies(And(old.covers(i), Not(state.overruled(term, i))), holds(new, term, i))

    return ForAll(("Int",), is_kept)


@invariant("log matching")
def durable_write_was_submitted(state: ExtendedClusterState) -> Expr:
    """No write is completed before it is submitted."""
    return ForAll(("Node",), lambda n: state.durable_write(n) <= state.latest_write(n))


@invariant("election")
def written_votes_were_given(state: ExtendedClusterState) -> Expr:
    """A write has a term that the server has reached, and a vote only if the server has given it in
    that term."""

    def was_given(n: Expr, w: Expr) -> Expr:
        write = state.written(n, w)
        return And(
            write.current_term <= state.current_term(n),
            Implies(write.has_voted, state.voted(n, write.current_term, write.voted_for)),
        )

    return _of_writes(state, was_given)


@invariant("completeness")
def logs_keep_written_entries(state: ExtendedClusterState) -> Expr:
    """A server has all entries of its writes, except those that are overruled."""
    return _of_writes(
        state, lambda n, w: keeps_entries(state, state.written(n, w).log.whole, state.log(n))
    )


@invariant("commit")
def logs_keep_written_commits(state: ExtendedClusterState) -> Expr:
    """A server still knows the entries to be committed that it knew to be when it submitted a
    write."""

    def is_kept(n: Expr, w: Expr) -> Expr:
        known = state.written_known_index(n, w)
        log = state.written(n, w).log.whole
        return And(known <= state.known_index(n), state.log(n).has_prefix(log, known))

    return _of_writes(state, is_kept)


@invariant("completeness")
def later_writes_keep_promises(state: ExtendedClusterState) -> Expr:
    """A write has the term of an earlier one or a later term, its vote if the term is the same, and
    all its entries except those that are overruled."""

    def follows(n: Expr, v: Expr, w: Expr) -> Expr:
        old, new = state.written(n, v), state.written(n, w)
        is_given = And(old.has_voted, Equal(old.current_term, new.current_term))
        is_kept = And(
            old.current_term <= new.current_term,
            Implies(is_given, new.has_vote_for(old.voted_for)),
            keeps_entries(state, old.log.whole, new.log.whole),
        )
        are_ordered = And(state.durable_write(n) <= v, v <= w, w <= state.latest_write(n))
        return Implies(are_ordered, is_kept)

    return ForAll(("Node", "Int", "Int"), follows)


# --- acknowledgements ----------------------------------------------------------------------------


def backs(state: ExtendedClusterState, node: Expr, term: Expr, index: Expr) -> Expr:
    """Whether a leader may count a server for an entry of its term: the server has secured it; or
    the entry is overruled, and not by a vote of this server, so that no quorum can back it."""
    return If(
        state.overruled(term, index),
        Not(state.has_overruled(node, term, index)),
        state.is_secured(node, term, index),
    )


def is_acknowledged_safely(
    state: ExtendedClusterState, node: Expr, term: Expr, index: Expr
) -> Expr:
    """Whether the leader of a term has an entry at an index, which a server backs if the leader may
    yet count its replicas."""
    is_open = And(Equal(state.leader_term(term, index), term), state.committed_index(term) < index)
    return And(
        state.has_leader(term),
        index <= state.leader_length(term),
        Implies(is_open, backs(state, node, term, index)),
    )


def _acknowledges(message: Expr, index: Expr) -> Expr:
    return And(is_acknowledgement(message), expr_of(1) <= index, index <= match_index(message))


@invariant("log matching")
def released_messages_were_sent(state: ExtendedClusterState) -> Expr:
    """A message that has left its sender was sent."""
    return ForAll(("Message",), lambda m: Implies(state.released(m), state.sent(m)))


@invariant("log matching")
def made_bases_are_in_whole_log(state: ExtendedClusterState) -> Expr:
    """In the log with which a message was made, the base is the last entry that was discarded."""

    def has_base(m: Expr) -> Expr:
        log = state.made_in(m).log
        return log.whole.has_term(log.base, log.base_term)

    return ForAll(("Message",), has_base)


@invariant("commit")
def waiting_acknowledgements_are_matched(state: ExtendedClusterState) -> Expr:
    """While an acknowledgement waits, its sender has matched the leader of its term up to every
    index acknowledged. It was made with these entries of the leader; those of its term that were
    discarded by then are committed in it."""

    def is_matched(m: Expr, i: Expr) -> Expr:
        term = message_term(m)
        log = state.made_in(m).log
        is_discarded = And(i <= log.base, Equal(state.leader_term(term, i), term))
        return Implies(
            And(state.sent(m), Not(state.released(m)), _acknowledges(m, i)),
            And(
                state.matched(source(m), term, i),
                log.whole.has(i, state.leader_entry(term, i)),
                Implies(is_discarded, i <= state.committed_index(term)),
            ),
        )

    return ForAll(("Message", "Int"), is_matched)


@invariant("commit")
def released_acknowledgements_are_safe(state: ExtendedClusterState) -> Expr:
    """If an acknowledgement has left, its sender backs every entry acknowledged that the leader may
    yet count."""
    return ForAll(
        ("Message", "Int"),
        lambda m, i: Implies(
            And(state.released(m), _acknowledges(m, i)),
            is_acknowledged_safely(state, source(m), message_term(m), i),
        ),
    )


@invariant("commit")
def received_acknowledgements_are_safe(state: ExtendedClusterState) -> Expr:
    """If a server has received an acknowledgement in its current term, the sender backs every entry
    acknowledged that the leader may yet count."""
    return ForAll(
        ("Node", "Node", "Int"),
        lambda n, m, i: Implies(
            And(expr_of(1) <= i, i <= state.acknowledged_index(n, m)),
            is_acknowledged_safely(state, m, state.current_term(n), i),
        ),
    )
