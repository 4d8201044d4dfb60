"""One step of one Raft server in first-order logic: each of its parts is an expression (`Expr`).

The proof states each rule as a formula over a `SymbolicStep`, its *guard* (`guards`). This class is
to guards what `spec.observation.observed_step.ObservedStep` is to the rules in Python, and has the
same vocabulary. So "whether" in a docstring here means a formula, and not a boolean.

The *evidence* is a record of the messages that have reached the server, such as its votes. The
*base* of a log is the last entry that a snapshot has replaced.
"""

from collections.abc import Callable
from dataclasses import dataclass

from spec.proof.logic.formulas import (
    And,
    Distinct,
    Equal,
    Exists,
    Expr,
    ForAll,
    FunctionSymbol,
    Implies,
    Not,
    Or,
    constant,
    expr_of,
)
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    INSTALL_SNAPSHOT,
    LEADER,
    SymbolicPersistent,
    any_persistent,
    is_electing,
    is_majority_alone,
    is_member,
    kind,
    last_included_index,
    last_included_term,
    message_term,
    names_other_members,
)


@dataclass(frozen=True, slots=True)
class SymbolicServer(SymbolicPersistent):
    """The state of a server."""

    role: Expr
    commit_index: Expr


@dataclass(frozen=True, slots=True)
class SymbolicRead:
    """The evidence about a read: see `spec.observation.extensions.reads.PendingRead`."""

    is_pending: Expr
    """The other fields are meaningful only if it is."""
    commit_index: Expr
    has_led: Expr
    inherited_index: Expr
    """Meaningful only if the server has led since the read began."""
    is_confirmed: Expr


@dataclass(frozen=True, slots=True)
class SymbolicEvidence:
    """The evidence from messages of the current term: see
    `spec.observation.evidence.Evidence`."""

    votes_granted: Callable[[Expr], Expr]
    """Whether a server has granted it a vote."""
    match_index: Callable[[Expr], Expr]
    """The highest index that a server has acknowledged; 0 if none."""
    confirmed_index: Expr
    """Up to this index, AppendEntries have confirmed its log."""
    leader_commit: Expr
    """The highest ``leaderCommit`` received."""
    ever_applied: Expr
    """The highest index it has ever applied, in any term, before this step applies anything."""
    last_applied: Expr
    """The last index it has applied since it started, this step included; 0 if none."""
    received_round: Expr
    """The highest round received."""
    read: SymbolicRead
    """The read that the output answers, if it answers one."""


@dataclass(frozen=True, slots=True)
class SymbolicEvent:
    """The event of a step: one of these; if none, any other timeout or request."""

    is_timeout: Expr
    """Whether the election timer has fired, or a write is completed: either may start an
    election."""
    is_restart: Expr
    is_receipt: Expr
    message: Expr
    """The message received; meaningful only if one was."""


@dataclass(frozen=True, slots=True)
class SymbolicOutput:
    """One output of a step: a message sent, an entry applied, a snapshot restored, a read
    answered, or none of these."""

    is_send: Expr
    message: Expr
    is_apply: Expr
    is_restore: Expr
    is_answer: Expr
    index: Expr
    """The index of the entry, the snapshot or the answer."""
    entry: Expr


@dataclass(frozen=True, slots=True)
class SymbolicStep:
    """A step, and one of its outputs: a guard on outputs must hold for each of them."""

    server: Expr
    before: SymbolicServer
    event: SymbolicEvent
    after: SymbolicServer
    evidence: SymbolicEvidence
    """Updated by the event."""
    output: SymbolicOutput
    first_removed: Expr
    """The first index at which the step `removes` an entry; if there is none, any index beyond the
    log before. It is a constant, constrained by `definitions`, because solvers cannot show that a
    *first* index exists: that takes induction."""

    keeps_log: Expr
    """Whether the log is the same before and after."""

    @property
    def definitions(self) -> Expr:
        """The definitions of `first_removed` and `keeps_log`."""
        first = self.first_removed
        return And(
            Equal(self.keeps_log, And(self.keeps_base, self.keeps_entries)),
            expr_of(1) <= first,
            Implies(first <= self.before.log.length, self.removes(first)),
            ForAll(("Int",), lambda i: Implies(i < first, Not(self.removes(i)))),
        )

    # --- messages --------------------------------------------------------------------------------

    def received(self, message_kind: Expr) -> Expr:
        """Whether the event is the receipt of a message of this kind."""
        return And(self.event.is_receipt, Equal(kind(self.event.message), message_kind))

    def sends(self, message_kind: Expr) -> Expr:
        """Whether the output is a message of this kind."""
        return And(self.output.is_send, Equal(kind(self.output.message), message_kind))

    @property
    def sends_current_term(self) -> Expr:
        """Whether the message sent has the sender's current term."""
        return Equal(message_term(self.output.message), self.after.current_term)

    # --- term, vote and role ---------------------------------------------------------------------

    @property
    def keeps_term(self) -> Expr:
        """Whether the term is the same before and after."""
        return Equal(self.before.current_term, self.after.current_term)

    @property
    def keeps_vote(self) -> Expr:
        """Whether the vote is the same before and after, or absent in both."""
        before, after = self.before, self.after
        is_same = And(after.has_voted, Equal(before.voted_for, after.voted_for))
        return And(
            Implies(before.has_voted, is_same),
            Implies(Not(before.has_voted), Not(after.has_voted)),
        )

    @property
    def votes_for_another(self) -> Expr:
        """Whether the server gives a vote to another server."""
        before, after = self.before, self.after
        is_same = And(
            self.keeps_term,
            Equal(before.has_voted, after.has_voted),
            Equal(before.voted_for, after.voted_for),
        )
        return And(after.has_voted, Distinct(after.voted_for, self.server), Not(is_same))

    @property
    def leads(self) -> Expr:
        """Whether the server leads the same term before and after."""
        return And(self.keeps_term, Equal(self.before.role, LEADER), Equal(self.after.role, LEADER))

    @property
    def is_alone(self) -> Expr:
        """Whether the server is a quorum by itself."""
        return is_majority_alone(self.server)

    @property
    def leads_with_peers(self) -> Expr:
        """Whether a server that is no majority alone leads before and after, in any terms."""
        leads = And(Equal(self.before.role, LEADER), Equal(self.after.role, LEADER))
        return And(leads, Not(self.is_alone))

    @property
    def is_elected(self) -> Expr:
        """Whether a non-leader becomes leader."""
        return And(Equal(self.after.role, LEADER), Distinct(self.before.role, LEADER))

    def is_elected_by(self, quorum: Expr) -> Expr:
        """Whether a quorum is an electing one, and the server has its votes."""
        return And(is_electing(quorum), self.has_votes_of(quorum))

    def has_votes_of(self, quorum: Expr) -> Expr:
        """Whether each member of a quorum is the server itself or has granted it a vote."""
        return ForAll(
            ("Node",),
            lambda m: Implies(
                is_member(m, quorum), Or(Equal(m, self.server), self.evidence.votes_granted(m))
            ),
        )

    # --- log -------------------------------------------------------------------------------------

    def removes(self, index: Expr) -> Expr:
        """Whether the log after lacks the entry that the log before has at an index, and its
        snapshot does not cover the index."""
        before, after = self.before.log, self.after.log
        return And(
            before.covers(index), after.base < index, Not(after.has(index, before.at(index)))
        )

    @property
    def keeps_entries(self) -> Expr:
        """Whether the log keeps its last index, and all entries after its new base."""
        before, after = self.before.log, self.after.log
        are_same = ForAll(
            ("Int",), lambda i: Implies(after.covers(i), Equal(before.at(i), after.at(i)))
        )
        return And(Equal(before.length, after.length), are_same)

    def adds(self, index: Expr) -> Expr:
        """Whether the log after has an entry at an index that the log before did not have there."""
        before, after = self.before.log, self.after.log
        return And(after.covers(index), Not(before.has(index, after.at(index))))

    @property
    def changes_log(self) -> Expr:
        """Whether the log of a non-leader changes, other than by a restart or a snapshot."""
        return And(
            Not(self.leads), Not(self.event.is_restart), Not(self.keeps_log), self.keeps_base
        )

    @property
    def changes_log_on_append(self) -> Expr:
        """Whether the log of a non-leader changes on receipt of an AppendEntries."""
        return And(self.received(APPEND_ENTRIES), self.changes_log)

    # --- snapshots -------------------------------------------------------------------------------

    @property
    def keeps_base(self) -> Expr:
        """Whether the base of the log is the same before and after."""
        before, after = self.before.log, self.after.log
        return And(Equal(before.base, after.base), Equal(before.base_term, after.base_term))

    @property
    def advances_base(self) -> Expr:
        """Whether the base moves to a later index, other than in a restart."""
        return And(self.before.log.base < self.after.log.base, Not(self.event.is_restart))

    @property
    def replaces_log(self) -> Expr:
        """Whether the base advances to an entry that the log did not hold."""
        return And(self.advances_base, Not(self._held_base))

    @property
    def shortens_log(self) -> Expr:
        """Whether the base advances to an entry that the log held."""
        return And(self.advances_base, self._held_base)

    @property
    def _held_base(self) -> Expr:
        return self.before.log.has_term(self.after.log.base, self.after.log.base_term)

    @property
    def installs(self) -> Expr:
        """Whether a non-leader's base advances to a snapshot just received in its current term."""
        request = self.event.message
        after = self.after
        return And(
            self.received(INSTALL_SNAPSHOT),
            self.advances_base,
            Equal(message_term(request), after.current_term),
            Distinct(after.role, LEADER),
            Equal(after.log.base, last_included_index(request)),
            Equal(after.log.base_term, last_included_term(request)),
        )

    def misnames_members(self, request: Expr) -> Expr:
        """Whether an InstallSnapshot names other members than those as of its last entry."""
        return names_other_members(request)

    # --- commit ----------------------------------------------------------------------------------

    def knows_committed(self, server: SymbolicServer, index: Expr) -> Expr:
        """Whether, `before` or `after`, an index is committed or was applied in an earlier step."""
        return Or(index <= server.commit_index, index <= self.evidence.ever_applied)

    @property
    def commits(self) -> Expr:
        """Whether the commit index rises, beyond the snapshot."""
        index = self.after.commit_index
        return And(self.before.commit_index < index, self.after.log.base < index)

    @property
    def commits_as_leader(self) -> Expr:
        """Whether the commit index of a leader rises."""
        return And(self.commits, Equal(self.after.role, LEADER))

    @property
    def commits_as_follower(self) -> Expr:
        """Whether the commit index of a non-leader rises."""
        return And(self.commits, Distinct(self.after.role, LEADER))

    def is_replicated_on(self, quorum: Expr, index: Expr) -> Expr:
        """Whether the log up to an index, not below the commit index, is known to be on every
        member of a quorum."""
        return And(
            self.after.commit_index <= index,
            index <= self.after.log.length,
            ForAll(("Node",), lambda m: Implies(is_member(m, quorum), self._has_replica(m, index))),
        )

    def is_replicated(self, index: Expr) -> Expr:
        """Whether the log up to an index, not below the commit index, is known to be on every
        member of some quorum."""
        return Exists(("Quorum",), lambda q: self.is_replicated_on(q, index))

    def _has_replica(self, server: Expr, index: Expr) -> Expr:
        return Or(Equal(server, self.server), index <= self.evidence.match_index(server))


def _any_server(moment: str) -> SymbolicServer:
    own = any_persistent(moment)
    role, commit_index = (constant(f"{moment}_{part}", "Int") for part in ("role", "commit_index"))
    return SymbolicServer(
        own.current_term, own.has_voted, own.voted_for, own.log, role, commit_index
    )


ANY_STEP = SymbolicStep(
    server=constant("acting_server", "Node"),
    before=_any_server("before"),
    event=SymbolicEvent(
        is_timeout=constant("is_timeout", "Bool"),
        is_restart=constant("is_restart", "Bool"),
        is_receipt=constant("is_receipt", "Bool"),
        message=constant("received_message", "Message"),
    ),
    after=_any_server("after"),
    evidence=SymbolicEvidence(
        votes_granted=FunctionSymbol("evidence_votes_granted", "Bool", 1),
        match_index=FunctionSymbol("evidence_match_index", "Int", 1),
        confirmed_index=constant("evidence_confirmed_index", "Int"),
        leader_commit=constant("evidence_leader_commit", "Int"),
        ever_applied=constant("evidence_ever_applied", "Int"),
        last_applied=constant("evidence_last_applied", "Int"),
        received_round=constant("evidence_received_round", "Int"),
        read=SymbolicRead(
            is_pending=constant("answered_is_pending", "Bool"),
            commit_index=constant("answered_commit_index", "Int"),
            has_led=constant("answered_has_led", "Bool"),
            inherited_index=constant("answered_inherited_index", "Int"),
            is_confirmed=constant("answered_is_confirmed", "Bool"),
        ),
    ),
    output=SymbolicOutput(
        is_send=constant("is_send", "Bool"),
        message=constant("output_message", "Message"),
        is_apply=constant("is_apply", "Bool"),
        is_restore=constant("is_restore", "Bool"),
        is_answer=constant("is_answer", "Bool"),
        index=constant("output_index", "Int"),
        entry=constant("output_entry", "Entry"),
    ),
    first_removed=constant("first_removed", "Int"),
    keeps_log=constant("keeps_log", "Bool"),
)
"""An unconstrained step: each part is an uninterpreted constant or function."""
