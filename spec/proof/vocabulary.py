"""The basic symbols of first-order logic in which the proof of Raft's safety is written.

Servers, quorums, entries and messages are uninterpreted sorts, and their fields are functions:
``message_term(m)`` is the term of the message m. A log is a length and a function from indexes to
entries. All that is assumed of quorums is in `ASSUMPTIONS`, so the proof holds for any number of
servers. The helpers here return formulas (`Expr`), not booleans.

No symbol changes with time: a message has its fields whether or not it was ever sent.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from raft_ref import messages
from raft_ref.schema import Kind, Scalar, fields_of
from spec.proof.logic.formulas import (
    And,
    Equal,
    Expr,
    ForAll,
    FunctionSymbol,
    If,
    Implies,
    Or,
    Sort,
    constant,
    expr_of,
)

FOLLOWER = expr_of(0)
CANDIDATE = expr_of(1)
LEADER = expr_of(2)
"""A pre-candidate is a follower here: no rule of safety tells them apart."""

KINDS: tuple[type, ...] = (
    messages.RequestVote,
    messages.RequestVoteReply,
    messages.AppendEntries,
    messages.AppendEntriesReply,
    messages.PreVote,
    messages.PreVoteReply,
    messages.TimeoutNow,
    messages.InstallSnapshot,
)
"""The kinds of messages, but those of follower reads. In formulas, a kind is its position here."""
(
    REQUEST_VOTE,
    REQUEST_VOTE_REPLY,
    APPEND_ENTRIES,
    APPEND_ENTRIES_REPLY,
    PRE_VOTE,
    PRE_VOTE_REPLY,
    TIMEOUT_NOW,
    INSTALL_SNAPSHOT,
) = (expr_of(number) for number in range(len(KINDS)))

# --- servers and quorums -------------------------------------------------------------------------

is_member = FunctionSymbol("is_member", "Bool", 2)
"""Whether a server belongs to a quorum: a set of servers that elects, commits or confirms."""
is_electing = FunctionSymbol("is_electing", "Bool", 1)
"""Whether the votes of a quorum elect a leader."""
is_confirming = FunctionSymbol("is_confirming", "Bool", 1)
"""Whether the answers of a quorum confirm a read."""
common_member = FunctionSymbol("common_member", "Node", 2)
"""A server that belongs to both of two quorums, if there is one."""
is_majority_alone = FunctionSymbol("is_majority_alone", "Bool", 1)
"""Whether a server is a majority by itself."""

ASSUMPTIONS: dict[str, Expr] = {
    "majorities-intersect": ForAll(
        ("Quorum", "Quorum"),
        lambda p, q: Implies(
            Or(is_electing(p), is_electing(q)),
            And(is_member(common_member(p, q), p), is_member(common_member(p, q), q)),
        ),
    ),
    "majority-alone-is-only-server": ForAll(
        ("Node", "Node", "Quorum"),
        lambda n, m, q: Implies(is_majority_alone(n), And(Equal(n, m), is_electing(q))),
    ),
}
"""All that the proof assumes of quorums: an electing quorum meets every quorum, and the only server
of a cluster elects itself. Two quorums that only commit need not meet (H. Howard et al., "Flexible
Paxos", 2016).

Majorities are such quorums for every number n of servers: two sets with more than n/2 members each
have more than n together, so they share one; and if one server is more than n/2 servers, n is 1."""

# --- entries and messages ------------------------------------------------------------------------

SCALARS: Mapping[str, Scalar] = {
    field.name: field.shape
    for kind in KINDS
    for field in fields_of(kind)
    if isinstance(field.shape, Scalar)
}
"""The fields of messages that hold a single number or truth value, by name."""


def _field(name: str, symbol: str | None = None) -> FunctionSymbol:
    """The symbol of a field of messages; its sort follows from the field's declaration."""
    scalar = SCALARS[name]
    sort: Sort = "Bool" if scalar.type is bool else "Int"
    return FunctionSymbol(symbol or name, "Node" if scalar.kind is Kind.SERVER else sort, 1)


entry_term = FunctionSymbol("entry_term", "Int", 1)

kind = FunctionSymbol("kind", "Int", 1)
source = _field("source")
destination = _field("destination")
message_term = _field("term", "message_term")
last_log_index = _field("last_log_index")
last_log_term = _field("last_log_term")
vote_granted = _field("vote_granted")
by_transfer = _field("by_transfer")
prev_log_index = _field("prev_log_index")
prev_log_term = _field("prev_log_term")
last_new_index = FunctionSymbol("last_new_index", "Int", 1)
"""The index of the last entry of an AppendEntries; ``prev_log_index`` if it has no entries."""
sent_entry = FunctionSymbol("sent_entry", "Entry", 2)
"""The entry of an AppendEntries for an index."""
leader_commit = _field("leader_commit")
success = _field("success")
match_index = _field("match_index")
message_round = _field("round")
last_included_index = _field("last_included_index")
last_included_term = _field("last_included_term")
names_other_members = FunctionSymbol("names_other_members", "Bool", 1)
"""Whether an InstallSnapshot names members, and not those of the cluster."""


def is_vote(message: Expr) -> Expr:
    """Whether a message grants a vote."""
    return And(Equal(kind(message), REQUEST_VOTE_REPLY), vote_granted(message))


def has_entry_for(request: Expr, index: Expr) -> Expr:
    """Whether an AppendEntries has an entry for an index."""
    return And(prev_log_index(request) < index, index <= last_new_index(request))


def is_acknowledgement(message: Expr) -> Expr:
    """Whether a message acknowledges entries."""
    return And(Equal(kind(message), APPEND_ENTRIES_REPLY), success(message))


# --- logs ----------------------------------------------------------------------------------------


_ZERO = expr_of(0)


@dataclass(frozen=True, slots=True)
class SymbolicLog:
    """A log: the entries after its base (§7). Guards see such logs; invariants see `whole` ones."""

    length: Expr
    """The last index."""
    at: Callable[[Expr], Expr]
    """The entry at an index, meaningful from 1 to `length`. Up to `base` it is a ghost: the server
    has discarded it, and no guard depends on it."""
    base: Expr = _ZERO
    base_term: Expr = _ZERO

    @property
    def whole(self) -> SymbolicLog:
        """The log with its discarded entries put back."""
        return SymbolicLog(self.length, self.at)

    @property
    def last_term(self) -> Expr:
        """The term of the last entry; that of the base if there is none."""
        return If(Equal(self.length, self.base), self.base_term, entry_term(self.at(self.length)))

    def covers(self, index: Expr) -> Expr:
        """Whether the log has an entry at an index."""
        is_after_base = expr_of(1) <= index if self.base == _ZERO else self.base < index
        return And(is_after_base, index <= self.length)

    def has_discarded(self, index: Expr) -> Expr:
        """Whether a snapshot has replaced the entry at an index."""
        return And(expr_of(1) <= index, index <= self.base)

    def has_term(self, index: Expr, term: Expr) -> Expr:
        """Whether the entry or the base at an index has this term."""
        return If(
            Equal(index, self.base),
            Equal(term, self.base_term),
            And(self.covers(index), Equal(entry_term(self.at(index)), term)),
        )

    def accepts(self, index: Expr, term: Expr) -> Expr:
        """Whether the log `has_term`, or the index is before the base and cannot be compared."""
        return Or(index < self.base, self.has_term(index, term))

    def has(self, index: Expr, entry: Expr) -> Expr:
        """Whether the log has this entry at an index."""
        return And(self.covers(index), Equal(self.at(index), entry))

    def has_prefix(self, other: SymbolicLog, length: Expr) -> Expr:
        """Whether the log begins with the first ``length`` entries of another."""
        same = ForAll(
            ("Int",),
            lambda i: Implies(And(expr_of(1) <= i, i <= length), Equal(self.at(i), other.at(i))),
        )
        return And(length <= self.length, same)

    def matches(self, request: Expr) -> Expr:
        """Whether the log has all entries of an AppendEntries, and the one that precedes them.
        Every log begins at index 0, even a compacted one."""
        index, term = prev_log_index(request), prev_log_term(request)
        entries = ForAll(
            ("Int",),
            lambda i: Implies(has_entry_for(request, i), self.has(i, sent_entry(request, i))),
        )
        return And(If(Equal(index, 0), Equal(term, 0), self.has_term(index, term)), entries)

    def contains(self, request: Expr) -> Expr:
        """Whether the log `matches` a request in all that its snapshot does not cover."""
        entries = ForAll(
            ("Int",),
            lambda i: Implies(
                And(has_entry_for(request, i), self.base < i), self.has(i, sent_entry(request, i))
            ),
        )
        return And(self.accepts(prev_log_index(request), prev_log_term(request)), entries)


def is_up_to_date(term: Expr, index: Expr, other_term: Expr, other_index: Expr) -> Expr:
    """Whether a log whose last entry is ``index`` of ``term`` is at least as up-to-date as the
    other (§5.4.1)."""
    return If(Equal(term, other_term), other_index <= index, other_term < term)


# --- persistent states ----------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class SymbolicPersistent:
    """A persistent state: in memory, in a write, or on the disk."""

    current_term: Expr
    has_voted: Expr
    voted_for: Expr
    """Meaningful only if the server has voted."""
    log: SymbolicLog

    def has_vote_for(self, candidate: Expr) -> Expr:
        """Whether it has a vote, and for this server."""
        return And(self.has_voted, Equal(self.voted_for, candidate))

    def keeps_vote(self, term: Expr, candidate: Expr) -> Expr:
        """Whether it has a vote for a candidate in a term, or is in a later term."""
        is_there = And(Equal(self.current_term, term), self.has_vote_for(candidate))
        return Or(term < self.current_term, is_there)


def any_persistent(name: str) -> SymbolicPersistent:
    """An unconstrained persistent state, whose symbols begin with ``name``."""
    return SymbolicPersistent(
        current_term=constant(f"{name}_current_term", "Int"),
        has_voted=constant(f"{name}_has_voted", "Bool"),
        voted_for=constant(f"{name}_voted_for", "Node"),
        log=SymbolicLog(
            constant(f"{name}_log_length", "Int"),
            FunctionSymbol(f"{name}_log_entry", "Entry", 1),
            constant(f"{name}_log_base", "Int"),
            constant(f"{name}_log_base_term", "Int"),
        ),
    )
