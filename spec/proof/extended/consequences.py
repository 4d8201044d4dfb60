"""Proves which quorums intersect while a Raft cluster's members change (§6), and related lemmas.

They follow from the invariants of the proof of safety in a single state, and later proofs assume
them. An entry is *counted* once its own leader has committed it by a quorum, and *overruled* once a
later leader is elected without it. The *settled* entry is the last that a leader knows to be
committed. Two sets of voters are *adjacent* if one legal change leads from one to the other. "On
append" means that a configuration takes effect when it is appended.

A *position* is a term and an index: the log of that term's leader, up to the index. Every log is
one, by Log Matching. The *basis* of a position is the entry that was settled when its last change
of the voters was appended.

On append, if each of two positions holds the basis of the other, their quorums intersect. Take the
later basis, which both hold. After it, each has at most one change, so their voters are equal,
adjacent, or two successors of the same voters. Only two direct changes would not do. But the basis
of a direct change is of its own term, so both are of one term, and are the same entry.
"""

from spec.proof.extended.invariants.members import is_orderly_change
from spec.proof.extended.state import LOG_MEMBERS, PRE, log_members
from spec.proof.extended.vocabulary import (
    ON_APPLY,
    are_adjacent,
    holds,
    intersect,
    is_direct_change,
    is_quorum_of,
)
from spec.proof.invariants.consequences import later_leaders_have_committed_entries
from spec.proof.lemma import Lemma, LemmaProof, lemma, plain
from spec.proof.logic.formulas import (
    And,
    Distinct,
    Equal,
    Expr,
    ForAll,
    FunctionSymbol,
    If,
    Implies,
    Not,
    Or,
    expr_of,
)
from spec.proof.vocabulary import entry_term

# `PRE` is any state of the cluster. In the lemmas, (t, i) and (u, j) are positions, and p and q are
# sets of servers.
_ZERO = expr_of(0)
voters = PRE.leader_voters
term_at = PRE.leader_term

# --- definitions ---------------------------------------------------------------------------------

last_change = FunctionSymbol("last_change", "Int", 2)
"""By position: the first index from which its voters stay the same."""
basis = FunctionSymbol("basis", "Int", 2)
"""By position: the index of its basis; 0 if it has none."""


def defines_last_change(term: Expr, index: Expr) -> Expr:
    """The definition of `last_change` for one position."""
    change = last_change(term, index)
    are_same = ForAll(
        ("Int",),
        lambda i: Implies(
            And(change <= i, i <= index), Equal(voters(term, i), voters(term, index))
        ),
    )
    is_change = Implies(change > _ZERO, Distinct(voters(term, change - 1), voters(term, change)))
    return Implies(index >= _ZERO, And(change >= _ZERO, change <= index, is_change, are_same))


def _defines_basis(term: Expr, index: Expr) -> Expr:
    change = last_change(term, index)
    settled = PRE.settled_index(term_at(term, change), change)
    return Equal(basis(term, index), If(change > _ZERO, settled, 0))


DEFINITIONS: dict[str, Expr] = {
    "log-members": LOG_MEMBERS,
    "last-change": ForAll(("Int", "Int"), defines_last_change),
    "basis": ForAll(("Int", "Int"), _defines_basis),
}
"""Functions of the state. Such functions exist in every state, so these restrict no behaviour."""


def is_position(term: Expr, index: Expr) -> Expr:
    """Whether the log of the leader of a term reaches an index; at 0, it need not exist."""
    return Or(Equal(index, 0), And(PRE.has_leader(term), PRE.leader_log(term).covers(index)))


def holds_basis(term: Expr, index: Expr, other_term: Expr, other_index: Expr) -> Expr:
    """Whether a position holds the basis of another."""
    at = basis(other_term, other_index)
    return Or(Equal(at, 0), And(at <= index, Equal(term_at(term, at), term_at(other_term, at))))


# --- logs ----------------------------------------------------------------------------------------


@lemma("Int", "Int", "Int")
def leader_terms_are_ordered(term: Expr, i: Expr, j: Expr) -> LemmaProof:
    """Terms never decrease along the log of a leader."""
    return LemmaProof(
        given=And(PRE.has_leader(term), i > _ZERO, i <= j, j <= PRE.leader_length(term)),
        shows=term_at(term, i) <= term_at(term, j),
    )


@lemma("Int", "Int", "Int", "Int")
def later_positions_hold_entries(term: Expr, index: Expr, later: Expr, last: Expr) -> LemmaProof:
    """A log that ends with a later entry has every entry that is not overruled (§5.4.1)."""
    is_later = Or(term < later, And(Equal(term, later), index <= last, PRE.is_created(term, index)))
    return LemmaProof(
        given=And(PRE.is_created(later, last), is_later, Not(PRE.overruled(term, index))),
        shows=And(index <= last, holds(PRE.leader_log(later), term, index)),
    )


@lemma("Int", "Node", by_induction=True)
def logs_have_created_members(index: Expr, node: Expr) -> LemmaProof:
    """The members that a server reads from its log are those that the leaders had."""
    log = PRE.log(node)
    base = PRE.log_base(node)
    term = entry_term(log.at(index))
    before = index - 1
    earlier = PRE.members_in(PRE.leader_log(term), before)
    return LemmaProof(
        given=And(base <= index, index <= log.length),
        steps={
            "entry-is-created": Implies(
                base < index,
                And(
                    index > _ZERO,
                    PRE.is_created(term, index),
                    Equal(log.at(index), PRE.leader_entry(term, index)),
                    Equal(PRE.members_in(log, before), earlier),
                    Equal(log_members(node, before), PRE.members_in(log, before)),
                ),
            )
        },
        shows=Equal(log_members(node, index), PRE.members_in(log, index)),
    )


# --- positions -----------------------------------------------------------------------------------


def has_basis(term: Expr, index: Expr) -> Expr:
    """Whether the basis of a position was counted, and has adjacent voters."""
    at = basis(term, index)
    change = last_change(term, index)
    old, new = voters(term, at), voters(term, index)
    is_own = And(at > _ZERO, Equal(term_at(term, at), term_at(term, change)))
    is_change = And(
        at < change,
        Distinct(old, new),
        are_adjacent(old, new),
        Implies(And(Not(ON_APPLY), is_direct_change(old, new)), is_own),
    )
    return And(
        at >= _ZERO,
        change >= _ZERO,
        change <= index,
        Equal(voters(term, change), new),
        Implies(at > _ZERO, PRE.is_counted(term_at(term, at), at)),
        Implies(Equal(change, 0), Equal(at, 0)),
        Implies(change > _ZERO, is_change),
    )


def _copies_change(term: Expr, index: Expr) -> dict[str, Expr]:
    """Steps that carry the invariants over from the leader that appended the last change."""
    at = basis(term, index)
    change = last_change(term, index)
    creator = term_at(term, change)

    def are_same(i: Expr) -> Expr:
        is_same = Implies(i > _ZERO, Equal(PRE.leader_entry(term, i), PRE.leader_entry(creator, i)))
        return Implies(And(change > _ZERO, i <= change), is_same)

    is_counted = Implies(at > _ZERO, PRE.is_counted(term_at(creator, at), at))
    return {
        "is-last-change": defines_last_change(term, index),
        "is-basis": _defines_basis(term, index),
        "is-created": Implies(change > _ZERO, PRE.is_created(creator, change)),
        "is-creators": ForAll(("Int",), are_same),
        "is-settled": Implies(change > _ZERO, And(at >= _ZERO, at < change, is_counted)),
        "is-orderly": Implies(change > _ZERO, is_orderly_change(PRE, creator, change)),
    }


@lemma("Int", "Int")
def positions_have_basis(term: Expr, index: Expr) -> LemmaProof:
    """The basis of a position was counted, and has voters adjacent to those of the position."""
    at = basis(term, index)
    change = last_change(term, index)
    are_old = ForAll(
        ("Int",),
        lambda i: Implies(And(at <= i, i < change), Equal(voters(term, i), voters(term, at))),
    )
    return LemmaProof(
        given=is_position(term, index),
        steps=_copies_change(term, index),
        shows=And(has_basis(term, index), are_old),
    )


def are_quorums(t: Expr, i: Expr, p: Expr, u: Expr, j: Expr, q: Expr) -> Expr:
    """Whether two sets are quorums of the voters of two positions."""
    return And(
        is_position(t, i),
        is_position(u, j),
        is_quorum_of(p, voters(t, i)),
        is_quorum_of(q, voters(u, j)),
    )


@lemma("Int", "Int", "Quorum", "Int", "Int", "Quorum")
def quorums_intersect_after_later_basis(
    t: Expr, i: Expr, p: Expr, u: Expr, j: Expr, q: Expr
) -> LemmaProof:
    """On append, if a position holds the basis of another, and its own is no later, their quorums
    intersect."""
    fork = basis(u, j)
    first = last_change(t, i)
    second = last_change(u, j)
    parent = voters(u, fork)
    one = voters(t, i)
    other = voters(u, j)
    are_direct = And(
        fork < first,
        second > _ZERO,
        is_direct_change(parent, one),
        is_direct_change(parent, other),
    )
    are_same = And(
        Implies(first <= second, Equal(voters(u, first), voters(t, first))),
        Implies(second <= first, Equal(voters(t, second), voters(u, second))),
    )
    return LemmaProof(
        given=And(
            Not(ON_APPLY),
            are_quorums(t, i, p, u, j, q),
            basis(t, i) <= fork,
            holds_basis(t, i, u, j),
        ),
        steps={
            "first-has-basis": has_basis(t, i),
            "second-has-basis": has_basis(u, j),
            "share-parent": Equal(voters(t, fork), parent),
            "first-is-parent": Implies(first <= fork, Equal(voters(t, fork), one)),
            "first-follows": Implies(fork < first, Equal(voters(t, fork), voters(t, basis(t, i)))),
            "direct-are-of-one-term": Implies(
                are_direct, Equal(term_at(t, first), term_at(u, second))
            ),
            "direct-are-in-one-log": Implies(are_direct, are_same),
            "second-is-not-later": Implies(And(are_direct, first < second), Equal(one, parent)),
            "first-is-not-later": Implies(And(are_direct, second < first), Equal(other, parent)),
            "direct-are-equal": Implies(are_direct, Equal(one, other)),
        },
        shows=And(intersect(p, q), intersect(q, p)),
    )


def quorums_intersect_at(t: Expr, i: Expr, p: Expr, u: Expr, j: Expr, q: Expr) -> LemmaProof:
    """On append, if each of two positions holds the basis of the other, their quorums intersect."""
    hold_bases = And(Not(ON_APPLY), holds_basis(t, i, u, j), holds_basis(u, j, t, i))
    return LemmaProof(given=And(are_quorums(t, i, p, u, j, q), hold_bases), shows=intersect(p, q))


quorums_intersect = Lemma(
    "quorums-intersect", ("Int", "Int", "Quorum", "Int", "Int", "Quorum"), quorums_intersect_at
)


@lemma("Int", "Int")
def bases_are_counted(term: Expr, index: Expr) -> LemmaProof:
    """The basis of a position is one of its entries, and was counted."""
    at = basis(term, index)
    is_counted = And(
        at < index, term_at(term, at) <= term_at(term, index), PRE.is_counted(term_at(term, at), at)
    )
    return LemmaProof(given=is_position(term, index), shows=Or(Equal(at, 0), is_counted))


@lemma("Int", "Int", "Int")
def leaders_inherit_counted_entries(term: Expr, index: Expr, later: Expr) -> LemmaProof:
    """The leader of a later term was elected with every counted entry."""
    return LemmaProof(
        given=And(PRE.is_counted(term, index), PRE.has_leader(later), term < later),
        shows=And(index <= PRE.elected_length(later), holds(PRE.leader_log(later), term, index)),
    )


OF_POSITIONS: tuple[Lemma, ...] = (
    leader_terms_are_ordered,
    later_positions_hold_entries,
    leaders_inherit_counted_entries,
    *plain(
        {
            later_leaders_have_committed_entries.name: (
                later_leaders_have_committed_entries.formula(PRE)
            )
        }
    ),
    logs_have_created_members,
    positions_have_basis,
    bases_are_counted,
    quorums_intersect_after_later_basis,
    quorums_intersect,
)
"""Each is proved from the invariants and the consequences before it."""
