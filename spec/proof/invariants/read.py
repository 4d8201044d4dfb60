"""The inductive invariants which show that Raft's reads are linearizable (§8; dissertation §6.4).

Each function takes a symbolic state of the cluster, and returns the formula that its docstring
states. Solvers prove that every step preserves them all. A leader *confirms* a read by a majority's
answers to a *round*, a numbered heartbeat.

A read *requires* the highest index that any server had committed when it began. The leader of some
term U committed that index, so a majority had reached U by then. A majority that confirms the read
in term T shares a server with it, which answered a round of T after the read began. So U is at most
T. If U is T, the leader had committed the index itself; otherwise it has inherited the entry.
"""

from collections.abc import Callable

from spec.proof.invariants.invariant import invariant
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, If, Implies, Not, Or, expr_of
from spec.proof.state import ClusterState
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    APPEND_ENTRIES_REPLY,
    entry_term,
    is_electing,
    is_member,
    kind,
    message_round,
    message_term,
    source,
)

# --- the highest commit index --------------------------------------------------------------------


@invariant("read")
def last_applied_is_known(state: ClusterState) -> Expr:
    """A server knows the last entry that it has applied to be committed."""
    return ForAll(("Node",), lambda n: state.last_applied(n) <= state.known_index(n))


@invariant("read")
def highest_commit_covers_known(state: ClusterState) -> Expr:
    """No server knows, and no leader has known, more to be committed than some server has
    committed."""
    return And(
        ForAll(("Node",), lambda n: state.known_index(n) <= state.highest_commit()),
        ForAll(("Int",), lambda t: state.leader_commit_index(t) <= state.highest_commit()),
    )


def _still_in_led_term(state: ClusterState, server: Expr, term: Expr) -> Expr:
    return And(Equal(state.current_term(server), term), state.was_leader(server, term))


@invariant("read")
def highest_commit_is_a_leaders(state: ClusterState) -> Expr:
    """The highest index that any server has committed was committed in some term. While the leader
    of that term stays in it, the evidence shows that it has committed the index."""
    index, term = state.highest_commit(), state.highest_commit_term()
    is_shown = ForAll(
        ("Node",),
        lambda n: Implies(_still_in_led_term(state, n, term), index <= state.led_commit_index(n)),
    )
    return Implies(expr_of(0) < index, And(index <= state.committed_index(term), is_shown))


@invariant("read")
def earlier_entries_are_inherited(state: ClusterState) -> Expr:
    """If a server has been leader in its current term, the index that it has inherited covers all
    entries of earlier terms in its log."""

    def is_inherited(n: Expr, i: Expr) -> Expr:
        term = state.current_term(n)
        log = state.leader_log(term)
        is_earlier = And(state.was_leader(n, term), log.covers(i), entry_term(log.at(i)) < term)
        return Implies(is_earlier, i <= state.inherited_index(n))

    return ForAll(("Node", "Int"), is_inherited)


# --- rounds --------------------------------------------------------------------------------------


@invariant("read")
def rounds_are_sent_by_leaders(state: ClusterState) -> Expr:
    """Only a term with a leader has rounds. While that leader stays in the term, the evidence shows
    that it has sent them."""

    def is_shown(n: Expr) -> Expr:
        term = state.current_term(n)
        sent = state.sent_round(n)
        has_sent_all = Implies(state.was_leader(n, term), state.leader_round(term) <= sent)
        return And(expr_of(0) <= sent, has_sent_all)

    return And(
        ForAll(("Int",), lambda t: expr_of(0) <= state.leader_round(t)),
        ForAll(("Int",), lambda t: Or(state.has_leader(t), state.leader_round(t) <= 0)),
        ForAll(("Node",), is_shown),
    )


@invariant("read")
def rounds_in_messages_are_recorded(state: ClusterState) -> Expr:
    """The round of an AppendEntries is recorded as sent in the term of the message, and that of a
    reply as answered by its sender."""

    def is_recorded(m: Expr) -> Expr:
        term = message_term(m)
        number = message_round(m)
        answered = state.answered_round(source(m), term)
        return And(
            Implies(Equal(kind(m), APPEND_ENTRIES), number <= state.leader_round(term)),
            Implies(Equal(kind(m), APPEND_ENTRIES_REPLY), number <= answered),
        )

    return ForAll(("Message",), lambda m: Implies(state.sent(m), is_recorded(m)))


@invariant("read")
def received_rounds_were_sent(state: ClusterState) -> Expr:
    """A server has received no later round than was sent in its current term."""
    return ForAll(
        ("Node",), lambda n: state.received_round(n) <= state.leader_round(state.current_term(n))
    )


@invariant("read")
def answered_rounds_were_sent(state: ClusterState) -> Expr:
    """In each term, a server has answered no later round than was sent."""

    def was_sent(n: Expr, t: Expr) -> Expr:
        number = state.answered_round(n, t)
        return And(expr_of(0) <= number, number <= state.leader_round(t))

    return ForAll(("Node", "Int"), was_sent)


@invariant("read")
def received_answers_were_given(state: ClusterState) -> Expr:
    """If a server has received an answer to a round in its current term, the sender has answered
    that round or a later one in that term."""
    return ForAll(
        ("Node", "Node"),
        lambda n, m: (
            state.acknowledged_round(n, m) <= state.answered_round(m, state.current_term(n))
        ),
    )


# --- pending reads -------------------------------------------------------------------------------


def is_old_answer(state: ClusterState, node: Expr, read: Expr, other: Expr, term: Expr) -> Expr:
    """Whether another server has answered no round of a term that would confirm a read, if the
    read's server leads that term or may yet, and the read requires an entry of a later one."""
    own = state.current_term(node)
    may_lead = And(own <= term, Implies(state.has_leader(term), state.was_leader(node, term)))
    last = If(Equal(term, own), state.read_round(node, read), 0)
    is_deposed = And(may_lead, term < state.required_term(node, read))
    return Implies(is_deposed, state.answered_round(other, term) <= last)


def of_reads(state: ClusterState, claim: Callable[[Expr, Expr], Expr], *, confirmed: bool) -> Expr:
    """Whether ``claim`` holds of all pending reads that require an entry, by server and id."""

    def is_one(n: Expr, r: Expr) -> Expr:
        is_confirmed = state.read_is_confirmed(n, r)
        return And(
            state.read_is_pending(n, r),
            expr_of(0) < state.required_index(n, r),
            is_confirmed if confirmed else Not(is_confirmed),
        )

    return ForAll(("Node", "Int"), lambda n, r: Implies(is_one(n, r), claim(n, r)))


@invariant("read")
def required_index_is_committed(state: ClusterState) -> Expr:
    """The index that an unconfirmed read requires was committed in some term. If its server has led
    that term and is still in it, it had committed the index when the read began."""

    def is_committed(n: Expr, r: Expr) -> Expr:
        index, term = state.required_index(n, r), state.required_term(n, r)
        return And(
            index <= state.committed_index(term),
            Implies(_still_in_led_term(state, n, term), index <= state.read_commit_index(n, r)),
        )

    return of_reads(state, is_committed, confirmed=False)


@invariant("read")
def deposed_leaders_get_no_answers(state: ClusterState) -> Expr:
    """An electing quorum has reached the term in which the index that an unconfirmed read requires
    was committed. In an earlier term that the read's server leads, or may yet lead, no member has
    answered a round that would confirm the read."""

    def has_moved_on(n: Expr, r: Expr, m: Expr) -> Expr:
        return Implies(
            is_member(m, state.required_quorum(n, r)),
            And(
                state.required_term(n, r) <= state.current_term(m),
                ForAll(("Int",), lambda t: is_old_answer(state, n, r, m, t)),
            ),
        )

    def has_quorum(n: Expr, r: Expr) -> Expr:
        have_moved_on = ForAll(("Node",), lambda m: has_moved_on(n, r, m))
        return And(is_electing(state.required_quorum(n, r)), have_moved_on)

    return of_reads(state, has_quorum, confirmed=False)


@invariant("read")
def confirmed_reads_cover_required_index(state: ClusterState) -> Expr:
    """The leader that confirmed a read had committed the required index when the read began, or has
    inherited it."""

    def is_covered(n: Expr, r: Expr) -> Expr:
        index = state.required_index(n, r)
        return Or(index <= state.read_commit_index(n, r), index <= state.read_inherited_index(n, r))

    return of_reads(state, is_covered, confirmed=True)
