"""The logical symbols that the proof of Raft's safety needs for membership changes and disks.

A configuration is a value of an uninterpreted sort, so solvers never count servers. They know only
the facts in `COUNTING`, such as that the quorums of two adjacent configurations intersect. Three
*switches* say whether disks are asynchronous, whether members change, and when a change takes
effect. The helpers return formulas (`Expr`), not booleans.
"""

from spec.proof.logic.formulas import (
    And,
    Equal,
    Expr,
    ForAll,
    FunctionSymbol,
    Implies,
    Not,
    Or,
    constant,
)
from spec.proof.vocabulary import (
    CANDIDATE,
    LEADER,
    SymbolicLog,
    common_member,
    entry_term,
    is_member,
)

HAS_ASYNCHRONOUS_DISKS = constant("has_asynchronous_disks", "Bool")
CHANGES_MEMBERS = constant("changes_members", "Bool")
ON_APPLY = constant("members_on_apply", "Bool")
"""The switches. They are constants of which only `AXIOMS` are known, so one proof covers all five
combinations."""

# --- configurations ------------------------------------------------------------------------------

INITIAL_MEMBERS = constant("initial_members", "Members")
is_configuration = FunctionSymbol("is_configuration", "Bool", 1)
"""Whether an entry names members."""
entry_members = FunctionSymbol("entry_members", "Members", 1)
sent_members = FunctionSymbol("sent_members", "Members", 1)
"""The members that an InstallSnapshot names."""
voters_of = FunctionSymbol("voters_of", "Members", 1)
"""A configuration without its learners: its *voters*, the old and the new ones if it is joint."""

is_quorum_of = FunctionSymbol("is_quorum_of", "Bool", 2)
"""Whether a set of servers is a quorum of some voters. Here, the sort `Quorum` has all sets."""
are_adjacent = FunctionSymbol("are_adjacent", "Bool", 2)
"""Whether the second voters may follow the first, by MEMBERS-ADJACENT."""
is_direct_change = FunctionSymbol("is_direct_change", "Bool", 2)
"""Whether two sets of voters differ, and neither is joint."""


def intersect(one: Expr, other: Expr) -> Expr:
    """Whether two sets share a server; `common_member` is then such a server."""
    shared = common_member(one, other)
    return And(is_member(shared, one), is_member(shared, other))


def are_close(one: Expr, other: Expr) -> Expr:
    """Whether two sets of voters are equal, or adjacent in either order."""
    return Or(Equal(one, other), are_adjacent(one, other), are_adjacent(other, one))


def _adjacent_intersect(p: Expr, q: Expr, one: Expr, other: Expr) -> Expr:
    are_quorums = And(is_quorum_of(p, one), is_quorum_of(q, other))
    return Implies(And(are_quorums, are_close(one, other)), intersect(p, q))


def _siblings_intersect(p: Expr, q: Expr, one: Expr, other: Expr, parent: Expr) -> Expr:
    are_siblings = And(are_adjacent(parent, one), are_adjacent(parent, other))
    are_direct = And(is_direct_change(parent, one), is_direct_change(parent, other))
    are_quorums = And(is_quorum_of(p, one), is_quorum_of(q, other))
    return Implies(And(are_quorums, are_siblings, Not(are_direct)), intersect(p, q))


COUNTING: dict[str, Expr] = {
    "adjacent-quorums-intersect": ForAll(
        ("Quorum", "Quorum", "Members", "Members"), _adjacent_intersect
    ),
    "sibling-quorums-intersect": ForAll(
        ("Quorum", "Quorum", "Members", "Members", "Members"), _siblings_intersect
    ),
}
"""All facts about quorums that the proof trusts. Two majorities share a server if their sets of
voters differ by at most one. Adjacent configurations have two such sets, and so do two successors
of one configuration, unless both are direct changes: one that is joint contains the old voters."""

AXIOMS: dict[str, Expr] = {
    **COUNTING,
    "some-switch-is-on": Or(HAS_ASYNCHRONOUS_DISKS, CHANGES_MEMBERS),
    "on-apply-has-changes": Implies(ON_APPLY, CHANGES_MEMBERS),
    "members-are-fixed": Or(
        CHANGES_MEMBERS, ForAll(("Members",), lambda members: Equal(members, INITIAL_MEMBERS))
    ),
}

# --- roles and logs -------------------------------------------------------------------------------


def is_active(role: Expr) -> Expr:
    """Whether a role is candidate or leader."""
    return Or(Equal(role, CANDIDATE), Equal(role, LEADER))


def holds(log: SymbolicLog, term: Expr, index: Expr) -> Expr:
    """Whether a log has an entry of a term at an index. By Log Matching, there is only one."""
    return And(log.covers(index), Equal(entry_term(log.at(index)), term))


def holds_base(log: SymbolicLog, other: SymbolicLog) -> Expr:
    """The formula for `spec.observation.extensions.disk.holds_base`."""
    return Or(other.base < log.base, log.has_term(other.base, other.base_term))


def hold_bases(log: SymbolicLog, other: SymbolicLog) -> Expr:
    """Whether each of two logs holds the base of the other."""
    return And(holds_base(log, other), holds_base(other, log))


def have_same_entries(log: SymbolicLog, other: SymbolicLog, index: Expr) -> Expr:
    """Whether two logs reach an index, and have the same entries from their bases up to it."""

    def is_same(i: Expr) -> Expr:
        is_between = And(log.base < i, other.base < i, i <= index)
        return Implies(is_between, Equal(log.at(i), other.at(i)))

    return And(index <= log.length, index <= other.length, ForAll(("Int",), is_same))


def agree_up_to(log: SymbolicLog, other: SymbolicLog, index: Expr) -> Expr:
    """Whether an index is at most `spec.observation.extensions.disk.last_common_index`."""
    is_discarded = And(index <= log.base, index <= other.base)
    return Or(is_discarded, And(hold_bases(log, other), have_same_entries(log, other, index)))
