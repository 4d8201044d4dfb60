"""One step of a Raft server in first-order logic, with its disk and with changing members.

`ExtendedStep` adds these to `spec.proof.step.SymbolicStep`. The rules on disks and members are
formulas over it (`guards`), so "whether" in a docstring here means a formula. A message is first
*made*, and *leaves* only once the write that it depends on is durable.

"On apply" means a Raft in which a configuration takes effect when it is applied, and not when it is
appended. The *base* of a log is the last entry that a snapshot has replaced.
"""

from collections.abc import Callable
from dataclasses import dataclass, fields
from typing import Any

from spec.proof.extended.vocabulary import (
    HAS_ASYNCHRONOUS_DISKS,
    ON_APPLY,
    agree_up_to,
    entry_members,
    have_same_entries,
    hold_bases,
    is_configuration,
    is_quorum_of,
    sent_members,
    voters_of,
)
from spec.proof.logic.formulas import (
    And,
    Distinct,
    Equal,
    Exists,
    Expr,
    ForAll,
    FunctionSymbol,
    If,
    Implies,
    Max,
    Min,
    Not,
    Or,
    constant,
)
from spec.proof.step import ANY_STEP, SymbolicServer, SymbolicStep
from spec.proof.vocabulary import (
    LEADER,
    SymbolicLog,
    SymbolicPersistent,
    any_persistent,
    is_member,
    last_included_index,
)

type MembersAt = Callable[[Expr], Expr]
"""The members that a log defines as of an index; meaningful from its base to its end."""


@dataclass(frozen=True, slots=True)
class SymbolicWrite:
    """One write that a step submits, if it submits any: see `ObservedStep.stored`."""

    is_submitted: Expr
    previous: SymbolicPersistent
    """The state that it replaces on the disk."""
    term: Expr
    has_voted: Expr
    voted_for: Expr
    stores_log: Expr
    """Whether it stores the server's log; if not, the disk keeps that of `previous`."""


@dataclass(frozen=True, slots=True)
class SymbolicLeaving:
    """One message that leaves the server in a step, if any does: see `ObservedStep.leaving`."""

    is_leaving: Expr
    message: Expr
    made_in: SymbolicPersistent
    was_no_voter: Expr
    """Whether the log of `made_in` names members, among which the server has no vote."""
    first_unwritten: Expr
    """The first index at which the durable log lacks what the log of `made_in` has, or at which
    that ends. It is a constant for the same reason as `SymbolicStep.first_removed`."""


@dataclass(frozen=True, slots=True)
class ExtendedStep(SymbolicStep):
    """A step, and one each of its outputs, its writes and the messages that leave in it.

    All guards of `spec.proof.guards` apply to it. They then count quorums of the members in force,
    and a leader counts itself only for entries that are durable.
    """

    members_before: MembersAt
    members_after: MembersAt
    effective_before: Expr
    effective_after: Expr
    """On apply, the *effective index*: configurations up to it are both known to be committed and
    applied. See `MonitorState.settled_index`."""
    durable: SymbolicPersistent
    """The state that a crash after the step would keep."""
    write: SymbolicWrite
    leaving: SymbolicLeaving

    # --- members ---------------------------------------------------------------------------------

    def voters_at(self, index: Expr) -> Expr:
        """The voters as of an index of the log after the step."""
        return voters_of(self.members_after(index))

    @property
    def index_in_force(self) -> Expr:
        """The index as of which members are in force after the step."""
        return If(ON_APPLY, self.effective_after, self.after.log.length)

    def is_quorum(self, servers: Expr) -> Expr:
        """Whether a set of servers is a quorum of the members in force after the step."""
        return is_quorum_of(servers, self.voters_at(self.index_in_force))

    def changes_voters(self, index: Expr) -> Expr:
        """Whether the entry at an index of the log after the step changes the voters."""
        log = self.after.log
        differ = Distinct(self.voters_at(index - 1), self.voters_at(index))
        return And(log.covers(index), is_configuration(log.at(index)), differ)

    def has_one_change_after(self, index: Expr) -> Expr:
        """Whether that log has at most one change of the voters after an index."""
        return is_at_most_one_after(index, self.changes_voters)

    @property
    def effective_is_committed(self) -> Expr:
        """Whether, on apply, the effective index before the step is a committed one of the log."""
        return Implies(ON_APPLY, _is_committed(self.before, self.effective_before))

    @property
    def may_count(self) -> Expr:
        """For a step that keeps its log: whether, on apply, the voters in force are committed, and
        at most one change behind the log."""
        is_recent = Implies(ON_APPLY, self.has_one_change_after(self.effective_before))
        return And(self.effective_is_committed, is_recent)

    @property
    def follows_commit_index(self) -> Expr:
        """All that the proof uses of how a monitor updates the effective index: it is committed,
        and decreases only with the commit index or the log."""
        after = self.after
        index = self.effective_after
        least = Min(self.effective_before, Min(after.commit_index, after.log.length))
        follows = Implies(ON_APPLY, And(_is_committed(after, index), least <= index))
        return And(self.effective_is_committed, follows)

    @property
    def is_alone(self) -> Expr:
        """Whether the server is a quorum by itself."""

        def has_no_other(q: Expr) -> Expr:
            return ForAll(("Node",), lambda m: Implies(is_member(m, q), Equal(m, self.server)))

        return Exists(("Quorum",), lambda q: And(self.is_quorum(q), has_no_other(q)))

    @property
    def becomes_leader(self) -> Expr:
        """Whether the server leads a term that it did not lead before the step."""
        return And(Equal(self.after.role, LEADER), Not(self.leads))

    def is_elected_by(self, quorum: Expr) -> Expr:
        """Whether these servers are a quorum, and each has voted for the server or is itself."""
        return And(self.is_quorum(quorum), self.has_votes_of(quorum))

    def is_replicated_on(self, quorum: Expr, index: Expr) -> Expr:
        """Whether these servers are a quorum of `ObservedStep.committing_members`, and are known
        to hold the log up to an index."""
        old = voters_of(self.members_before(self.effective_before))
        voters = If(ON_APPLY, old, self.voters_at(self.after.log.length))
        return And(is_quorum_of(quorum, voters), SymbolicStep.is_replicated_on(self, quorum, index))

    def misnames_members(self, request: Expr) -> Expr:
        """Whether an InstallSnapshot names other members than those as of its last entry."""
        return Distinct(sent_members(request), self.members_after(last_included_index(request)))

    def appends_configuration(self, index: Expr) -> Expr:
        """Whether a leader appends a configuration entry at an index."""
        log = self.after.log
        is_new = And(self.before.log.length < index, log.covers(index))
        return And(self.leads, is_new, is_configuration(log.at(index)))

    @property
    def settled_index(self) -> Expr:
        """The index up to which configurations were committed and in effect before the step."""
        return If(ON_APPLY, self.effective_before, last_committed(self.before))

    @property
    def keeps_base_members(self) -> Expr:
        """Whether the members of the base are the same before and after."""
        before, after = self.before.log.base, self.after.log.base
        return Equal(self.members_before(before), self.members_after(after))

    # --- disk ------------------------------------------------------------------------------------

    def _has_replica(self, server: Expr, index: Expr) -> Expr:
        is_written = agree_up_to(self.after.log, self.durable.log, index)
        is_own = And(Equal(server, self.server), Implies(HAS_ASYNCHRONOUS_DISKS, is_written))
        return Or(is_own, index <= self.evidence.match_index(server))

    @property
    def is_durable(self) -> Expr:
        """Whether the disk has the persistent state after the step."""
        after = self.after
        durable = self.durable
        return And(
            Equal(durable.current_term, after.current_term),
            Equal(durable.has_voted, after.has_voted),
            Implies(after.has_voted, Equal(durable.voted_for, after.voted_for)),
            Equal(durable.log.base, after.log.base),
            Equal(durable.log.length, after.log.length),
            have_same_entries(after.log, durable.log, after.log.length),
        )

    @property
    def defines_first_unwritten(self) -> Expr:
        """The definition of `SymbolicLeaving.first_unwritten`, for logs that can be compared."""
        made = self.leaving.made_in.log
        durable = self.durable.log
        first = self.leaving.first_unwritten
        is_first = And(
            made.base < first,
            durable.base < first,
            have_same_entries(made, durable, first - 1),
            Not(And(made.covers(first), durable.has(first, made.at(first)))),
        )
        return Implies(And(self.leaving.is_leaving, hold_bases(made, durable)), is_first)


def last_committed(server: SymbolicServer) -> Expr:
    """The last index that a server's commit index or snapshot covers."""
    return Max(server.commit_index, server.log.base)


def _is_committed(server: SymbolicServer, index: Expr) -> Expr:
    log = server.log
    return And(log.base <= index, index <= log.length, index <= last_committed(server))


def is_at_most_one_after(index: Expr, holds: Callable[[Expr], Expr]) -> Expr:
    """Whether ``holds`` for at most one index after this one."""
    return ForAll(("Int", "Int"), lambda i, j: Not(And(index < i, i < j, holds(i), holds(j))))


def follow_entries(members_at: MembersAt, log: SymbolicLog) -> Expr:
    """The definition of the members as of each entry of a log, from those of its base (§6)."""

    def follows(i: Expr) -> Expr:
        entry = log.at(i)
        members = If(is_configuration(entry), entry_members(entry), members_at(i - 1))
        return Implies(log.covers(i), Equal(members_at(i), members))

    return ForAll(("Int",), follows)


def extended_step(step: SymbolicStep, **parts: Any) -> ExtendedStep:
    """A step with the further parts of an `ExtendedStep`."""
    return ExtendedStep(**{each.name: getattr(step, each.name) for each in fields(step)}, **parts)


ANY_EXTENDED_STEP = extended_step(
    ANY_STEP,
    members_before=FunctionSymbol("before_members", "Members", 1),
    members_after=FunctionSymbol("after_members", "Members", 1),
    effective_before=constant("before_effective_index", "Int"),
    effective_after=constant("after_effective_index", "Int"),
    durable=any_persistent("durable"),
    write=SymbolicWrite(
        is_submitted=constant("is_submitted", "Bool"),
        previous=any_persistent("previous"),
        term=constant("stored_term", "Int"),
        has_voted=constant("stored_has_voted", "Bool"),
        voted_for=constant("stored_voted_for", "Node"),
        stores_log=constant("stores_log", "Bool"),
    ),
    leaving=SymbolicLeaving(
        is_leaving=constant("is_leaving", "Bool"),
        message=constant("leaving_message", "Message"),
        made_in=any_persistent("made_in"),
        was_no_voter=constant("was_no_voter", "Bool"),
        first_unwritten=constant("first_unwritten", "Int"),
    ),
)
"""An unconstrained step: each part is an uninterpreted constant or function."""
