"""One step of one server that has a disk and reads its members from its log, symbolically."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, fields
from typing import Any, TypeAlias

from spec.proof.extended.vocabulary import (
    HAS_ASYNCHRONOUS_DISKS,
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
    Not,
    Or,
    constant,
)
from spec.proof.step import ANY_STEP, SymbolicStep
from spec.proof.vocabulary import (
    LEADER,
    SymbolicLog,
    SymbolicPersistent,
    any_persistent,
    is_member,
    last_included_index,
)

MembersAt: TypeAlias = Callable[[Expr], Expr]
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

    All guards of `spec.proof.guards` apply to it. They then count quorums of the members after the
    step, and a leader counts itself only for entries that are durable.
    """

    members_before: MembersAt
    members_after: MembersAt
    durable: SymbolicPersistent
    """The state that a crash after the step would keep."""
    write: SymbolicWrite
    leaving: SymbolicLeaving

    # --- members ---------------------------------------------------------------------------------

    def voters_at(self, index: Expr) -> Expr:
        """The voters as of an index of the log after the step."""
        return voters_of(self.members_after(index))

    def is_quorum(self, servers: Expr) -> Expr:
        """Whether a set of servers is a quorum of the members in force after the step."""
        return is_quorum_of(servers, self.voters_at(self.after.log.length))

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
        return And(self.is_quorum(quorum), SymbolicStep.is_elected_by(self, quorum))

    def is_replicated_on(self, quorum: Expr, index: Expr) -> Expr:
        """Whether these servers are a quorum, and are known to hold the log up to an index."""
        return And(self.is_quorum(quorum), SymbolicStep.is_replicated_on(self, quorum, index))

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
        """The index up to which configurations were known to be committed before the step."""
        return Max(self.before.commit_index, self.before.log.base)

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
        after, durable = self.after, self.durable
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
        made, durable = self.leaving.made_in.log, self.durable.log
        first = self.leaving.first_unwritten
        is_first = And(
            made.base < first,
            durable.base < first,
            have_same_entries(made, durable, first - 1),
            Not(And(made.covers(first), durable.has(first, made.at(first)))),
        )
        return Implies(And(self.leaving.is_leaving, hold_bases(made, durable)), is_first)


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
