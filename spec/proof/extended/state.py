"""The state of a Raft cluster with asynchronous disks and changing members, in first-order logic.

The invariants of the extended proof of safety are formulas over it. So "whether" in a docstring
here means a formula, and not a boolean. Each server numbers its writes, and a crash returns it to
the last completed one.

The parts of `ClusterState` keep their meaning, as the state in memory, with two differences. A
message is `sent` once a step has put it out, and reaches the network only when it is `released`.
And a crash takes back what it loses: votes from `voted`, entries from `matched`, and the messages
that still wait from `sent`.
"""

from dataclasses import dataclass, replace
from typing import Annotated

from spec.proof.extended.step import follow_entries
from spec.proof.extended.vocabulary import (
    CHANGES_MEMBERS,
    INITIAL_MEMBERS,
    holds,
    is_active,
    voters_of,
)
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, FunctionSymbol, If, Not, Or
from spec.proof.state import PRE as BASIC_PRE
from spec.proof.state import ZEROS, ClusterState, StateSymbol, changed_parts, initial, uninterpreted
from spec.proof.vocabulary import CANDIDATE, SymbolicLog, SymbolicPersistent, entry_term, is_member


@dataclass(frozen=True, slots=True)
class ExtendedClusterState(ClusterState):
    """The state of the cluster. Each part is annotated as in `ClusterState`."""

    # --- servers, by server ----------------------------------------------------------------------
    base_members: Annotated[StateSymbol, "Members", 1]
    """The members as of the base of its log."""
    durable_write: Annotated[StateSymbol, "Int", 1]
    """The number of the last write that is completed."""
    latest_write: Annotated[StateSymbol, "Int", 1]
    """The number of the last write that was submitted."""

    # --- writes, by server and number: see `WRITTEN` ---------------------------------------------
    written_current_term: Annotated[StateSymbol, "Int", 2]
    written_has_voted: Annotated[StateSymbol, "Bool", 2]
    written_voted_for: Annotated[StateSymbol, "Node", 2]
    written_log_entry: Annotated[StateSymbol, "Entry", 3]
    written_log_length: Annotated[StateSymbol, "Int", 2]
    written_log_base: Annotated[StateSymbol, "Int", 2]
    written_log_base_term: Annotated[StateSymbol, "Int", 2]
    written_base_members: Annotated[StateSymbol, "Members", 2]
    written_known_index: Annotated[StateSymbol, "Int", 2]
    """A ghost: the server's `known_index` when it had this log."""
    written_commit_term: Annotated[StateSymbol, "Int", 2]

    # --- messages, by message --------------------------------------------------------------------
    released: Annotated[StateSymbol, "Bool", 1]
    """Whether it has left its sender. Only then can it arrive."""
    made_current_term: Annotated[StateSymbol, "Int", 1]
    """The persistent state in which it was last made: see `made_in`."""
    made_has_voted: Annotated[StateSymbol, "Bool", 1]
    made_voted_for: Annotated[StateSymbol, "Node", 1]
    made_log_entry: Annotated[StateSymbol, "Entry", 2]
    made_log_length: Annotated[StateSymbol, "Int", 1]
    made_log_base: Annotated[StateSymbol, "Int", 1]
    made_log_base_term: Annotated[StateSymbol, "Int", 1]

    # --- ghost variables: leaders, by term -------------------------------------------------------
    elected_length: Annotated[StateSymbol, "Int", 1]
    """The length of the log with which its leader was elected."""
    elected_as_of: Annotated[StateSymbol, "Int", 1]
    """The index as of which the voters of that election were in force."""
    elected_settled: Annotated[StateSymbol, "Int", 1]
    """As `settled_index`, at the time of that election."""

    # --- ghost variables: entries, by term and index ---------------------------------------------
    overruled: Annotated[StateSymbol, "Bool", 2]
    """Whether a leader of a later term was elected without an entry of this term at this index.
    The entry need not exist; there is none at index 0."""
    overruled_in: Annotated[StateSymbol, "Int", 2]
    """The term of the first such leader to be elected."""
    created_members: Annotated[StateSymbol, "Members", 2]
    """The members as of the entry, in the log of the leader that appended it."""
    settled_index: Annotated[StateSymbol, "Int", 2]
    """The index of an entry that was counted before this one was appended, and that covers all
    that the leader knew to be committed; 0 if it knew of none."""
    counted_as_of: Annotated[StateSymbol, "Int", 2]
    """The index as of which voters were in force when the leader counted the entry's replicas."""
    counted_settled: Annotated[StateSymbol, "Int", 2]
    """As `settled_index`, at that time."""
    counted_quorum: Annotated[StateSymbol, "Quorum", 2]
    """The quorum that it counted."""

    # --- disks -----------------------------------------------------------------------------------

    def as_written(self, write: Expr) -> ExtendedClusterState:
        """The state in which each server has what its write of a number stores."""

        def stored(part: StateSymbol) -> StateSymbol:
            return lambda n, *index: part(n, write, *index)

        return replace(self, **{name: stored(getattr(self, f"written_{name}")) for name in WRITTEN})

    def written(self, node: Expr, write: Expr) -> SymbolicPersistent:
        """The state that a write of a server stores."""
        return self.as_written(write).server(node)

    def durable(self, node: Expr) -> SymbolicPersistent:
        """The state that a crash of a server would keep."""
        return self.written(node, self.durable_write(node))

    def may_return_to(self, node: Expr, write: Expr) -> Expr:
        """Whether a write is the durable one or is outstanding."""
        return And(self.durable_write(node) <= write, write <= self.latest_write(node))

    def made_in(self, message: Expr) -> SymbolicPersistent:
        """The persistent state of the sender after the step that made a message."""
        log = SymbolicLog(
            self.made_log_length(message),
            lambda i: self.made_log_entry(message, i),
            self.made_log_base(message),
            self.made_log_base_term(message),
        )
        vote = self.made_has_voted(message), self.made_voted_for(message)
        return SymbolicPersistent(self.made_current_term(message), *vote, log)

    # --- elections -------------------------------------------------------------------------------

    def is_vote_durable(self, node: Expr, term: Expr, candidate: Expr) -> Expr:
        """Whether a server has voted for a candidate in a term, and no crash can take that back."""
        is_kept = self.durable(node).keeps_vote(term, candidate)
        return And(self.voted(node, term, candidate), is_kept)

    def is_active_in(self, node: Expr, term: Expr) -> Expr:
        """Whether a server is a candidate or the leader in a term."""
        return And(Equal(self.current_term(node), term), is_active(self.role(node)))

    def stands(self, node: Expr) -> Expr:
        """Whether a server is a candidate whose log is still the one of its requests for votes.

        With fixed members, the leader of its term may change that log. It has then lost anyway.
        """
        is_open = Or(CHANGES_MEMBERS, Not(self.has_leader(self.current_term(node))))
        return And(Equal(self.role(node), CANDIDATE), is_open)

    def has_overruled(self, node: Expr, term: Expr, index: Expr) -> Expr:
        """Whether a server is in the quorum that elected the first leader to overrule an entry."""
        return is_member(node, self.election_quorum(self.overruled_in(term, index)))

    # --- entries ---------------------------------------------------------------------------------

    def is_created(self, term: Expr, index: Expr) -> Expr:
        """Whether the leader of a term has appended an entry at an index."""
        return And(self.has_leader(term), holds(self.leader_log(term), term, index))

    def is_counted(self, term: Expr, index: Expr) -> Expr:
        """Whether the leader of a term has appended an entry at an index, and committed it."""
        return And(self.is_created(term, index), index <= self.committed_index(term))

    def is_secured(self, node: Expr, term: Expr, index: Expr) -> Expr:
        """Whether a server has matched the leader of a term up to an entry of that term, and its
        disk holds the entry."""
        is_durable = holds(self.durable(node).log.whole, term, index)
        return And(self.matched(node, term, index), is_durable)

    def members_in(self, log: SymbolicLog, index: Expr) -> Expr:
        """The members as of an index of a whole log, as the leader that appended it had them."""
        created = self.created_members(entry_term(log.at(index)), index)
        return If(index <= 0, INITIAL_MEMBERS, created)

    def leader_voters(self, term: Expr, index: Expr) -> Expr:
        """The voters as of an index in the log of the leader of a term."""
        return voters_of(self.members_in(self.leader_log(term), index))

    def leader_term(self, term: Expr, index: Expr) -> Expr:
        """The term of the entry at an index in the log of the leader of a term."""
        return entry_term(self.leader_entry(term, index))


WRITTEN_WITH_LOG = (
    "log_entry",
    "log_length",
    "log_base",
    "log_base_term",
    "base_members",
    "known_index",
    "commit_term",
)
WRITTEN = ("current_term", "has_voted", "voted_for", *WRITTEN_WITH_LOG)
"""The parts of a server's state of which each write has a copy."""

PRE = uninterpreted(ExtendedClusterState)
"""The pre-state of every action. Its symbols include those of `spec.proof.state.PRE`."""

INITIAL = initial(PRE, {**ZEROS, "Members": INITIAL_MEMBERS})
"""The initial state: as `spec.proof.state.INITIAL`, on the disks, too; and all servers have the
same members."""


def extended_post(post: ClusterState, **changes: StateSymbol) -> ExtendedClusterState:
    """The post-state of an action of `spec.proof.actions`, with further changes."""
    return replace(PRE, **changed_parts(BASIC_PRE, post) | changes)


log_members = FunctionSymbol("log_members", "Members", 2)
"""The members that the log of a server defines as of an index, in `PRE`."""

LOG_MEMBERS = ForAll(
    ("Node",),
    lambda n: And(
        Equal(log_members(n, PRE.log_base(n)), PRE.base_members(n)),
        follow_entries(lambda i: log_members(n, i), PRE.server(n).log),
    ),
)
"""The definition of `log_members`."""
