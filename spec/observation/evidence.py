"""The *evidence*: what the monitor of Raft's rules remembers of one server's past.

Rules (`spec.rules`) are about one step of one server. For most of them, the states before and after
it are enough. But whether a server *may* become leader depends on the votes that have arrived, and
whether a follower may acknowledge an entry on the request that confirmed it. A server may keep such
things wherever it likes, or not at all. So the monitor keeps its own record, which it derives from
the messages that have arrived, and never from what the server reports about itself.

Each field of `Evidence` is declared with the `Variable` that says how it begins, how it changes,
when one value includes another, and how much a message may have changed it that the monitor could
not read. To add a variable, add a field; everything else follows from its declaration.

See `spec.observation.variables`, and for reads `spec.observation.extensions.reads`.

A field that may be None is mostly recorded only on demand (`Evidence.recording`), and None then
means "not recorded". A *deviation* is a library's known safe departure from a rule.
"""

from collections.abc import Callable, Mapping
from dataclasses import field, fields, replace
from functools import cache
from operator import attrgetter, itemgetter
from typing import Any, TypeGuard, cast

from raft_ref.messages import AppendEntries, Message, RequestVoteReply
from raft_ref.types import Index, IndexMap, Log, NodeId, NodeState, PersistentState, Term
from spec.observation.events import UnknownMessage
from spec.observation.extensions import elections
from spec.observation.extensions.begun_reads import BegunRead
from spec.observation.extensions.reads import LeaseEvidence, ReadEvidence
from spec.observation.extensions.timers import IDLE, TimerEvidence
from spec.observation.records import monitor_record
from spec.observation.variables import (
    Acknowledged,
    ApplyVariable,
    ExpiringVariable,
    HighestConfirmed,
    MessageVariable,
    Senders,
    Variable,
    next_applied_unseen,
    next_highest_applied,
    next_last_applied,
    next_snapshot_at_start,
)


def _variable[V](variable: Variable[V]) -> V:
    """A field of `Evidence` that behaves as ``variable`` says."""
    declared: V = field(default=variable.initial, metadata={"variable": variable})
    return declared


@monitor_record
class Evidence:
    """The messages of the current term that have arrived at a server, and the entries it has
    applied."""

    votes_granted: frozenset[NodeId] = _variable(
        Senders(RequestVoteReply, lambda reply: reply.vote_granted)
    )
    """The servers that have granted it their vote in this term."""
    match_index: IndexMap = _variable(Acknowledged())
    """By server, the highest index that it has acknowledged in this term."""
    confirmed_index: Index = _variable(
        HighestConfirmed(lambda request: request.prev_log_index + len(request.entries))
    )
    """The index up to which requests of this term have confirmed its log."""
    leader_commit: Index = _variable(HighestConfirmed(lambda request: request.leader_commit))
    """The highest ``leaderCommit`` in a request of this term that its log matches."""
    leaders: frozenset[NodeId] = _variable(Senders(AppendEntries))
    """The servers known to lead this term: a request of theirs has arrived; and the server itself,
    if it has led it. (More than one only where Election Safety is violated.)"""
    last_applied: Index = _variable(ApplyVariable(next_last_applied))
    """The last index applied since the server started or restarted; 0 if none was."""
    highest_applied: Index = _variable(ApplyVariable(next_highest_applied))
    """The highest index that it was ever observed to apply."""
    applied_unseen: Index = _variable(ApplyVariable(next_applied_unseen))
    """The highest index that it may have applied before it was first observed. Only committed
    entries are applied, and these stay in the log: an entry that leaves it was not applied."""
    snapshot_at_start: Index = _variable(ApplyVariable(next_snapshot_at_start))
    """The snapshot index of its log when it was first observed or last restarted."""
    pre_votes: frozenset[NodeId] | None = _variable(
        ExpiringVariable(frozenset[NodeId](), elections.pre_votes)
    )
    """The servers that have granted it a pre-vote since its last timeout."""
    late_pre_votes: frozenset[NodeId] | None = _variable(
        ExpiringVariable(frozenset[NodeId](), elections.late_pre_votes)
    )
    """Those, and the servers whose grant was for its current term. Only deviations read it."""
    in_contact: bool | None = _variable(ExpiringVariable(False, elections.in_contact))
    """Whether it has heard from its leader within the minimum election timeout."""
    silent_peers: frozenset[NodeId] | None = _variable(
        ExpiringVariable(frozenset[NodeId](), elections.silent_peers)
    )
    """The servers from which it has not heard since its last quorum check as leader."""
    sent_timeout_now: bool | None = _variable(ExpiringVariable(False, elections.sent_timeout_now))
    """Whether it is a leader that waits for the target of its transfer to be elected."""
    transfer_abandoned: bool | None = _variable(
        ExpiringVariable(False, elections.transfer_abandoned)
    )
    """Whether it is a leader whose last transfer has timed out."""
    highest_commit: Index | None = None
    """The highest ``leaderCommit`` that a leader has sent it while that leader's term was current,
    whether or not the log matched. Only deviations read it; None unless one does."""
    reported_commit: Index | None = None
    """The same, but outdated requests count too. Likewise."""
    deferred_commit: Index | None = None
    """The highest index that it could have committed, but had not, when it left a term or ceased to
    lead; 0 after a restart. Likewise."""
    earlier_leaders: frozenset[NodeId] | None = None
    """The servers that may have led an earlier term, by their messages of that term. Likewise."""
    reads: ReadEvidence | None = None
    """Rounds and pending reads; None unless a rule reads them."""
    lease: LeaseEvidence | None = None
    """Likewise."""
    effective_index: Index | None = None
    """If configurations take effect on apply, the last index that is both applied and known to be
    committed; otherwise None. All quorums depend on it, so once recorded it is always kept."""
    replaced_log: Log | None = None
    """The committed part of a log that a snapshot has replaced, while a crash may bring it back."""
    confirmed_earlier: tuple[PersistentState, ...] = ()
    """The confirmed log before each new term or snapshot that a crash may undo."""
    unknown_messages: frozenset[UnknownMessage] = frozenset()
    """Messages that the monitor could not read: there may be more evidence than this."""
    in_log_contact: bool | None = _variable(ExpiringVariable(False, elections.in_log_contact))
    """Whether it is `in_contact` by an AppendEntries. Only deviations read it."""
    informed_terms: frozenset[Term] | None = None
    """The terms that it has entered on a rejection, or has left with a known leader, from its
    durable term on. Only deviations read it; None unless one does."""
    begun_reads: tuple[BegunRead, ...] | None = field(default=None, hash=False)
    """The pending reads that began while it led. Likewise."""
    contact_expired: bool | None = _variable(ExpiringVariable(False, elections.contact_expired))
    """Whether a timer has ended its last contact, in any term. Only deviations read it."""
    in_possible_contact: bool | None = _variable(
        ExpiringVariable(False, elections.in_possible_contact)
    )
    """Whether a response to a fetch may have begun a contact, without a visible effect."""
    candidacy: tuple[int, ...] | None = _variable(
        ExpiringVariable(elections.NO_CANDIDACY, elections.candidacy)
    )
    """The last entry with which it has stood in this term. Only deviations read it."""
    unread_terms: frozenset[Term] | None = None
    """The later terms of the replies that have arrived since its last start. A server that awaits
    several replies reads them together. None for a step function, which reads each at once."""
    timer: TimerEvidence = IDLE
    """The causes for a reset of its election timer, if it reports that timer."""
    earlier_candidacies: tuple[elections.EarlierCandidacy, ...] = ()
    """The `candidacy` of each earlier term to which a crash may return it."""
    termless_leaders: frozenset[NodeId] = frozenset()
    """The servers whose heartbeat without a term has arrived in this term."""

    def only(self, names: frozenset[str]) -> Evidence:
        """The evidence with only these variables, the others as at first. Unknown messages are kept
        as long as a variable is that they may have changed."""
        own = _values_of(self)
        kept = _selector(names)(own + _INITIAL_VALUES)
        return self if kept == own else Evidence(*kept)

    def recording(self, names: frozenset[str], *, sees_answers: bool = True) -> Evidence:
        """This initial evidence, with those of ``names`` that are only recorded on demand. Unless
        the observer ``sees_answers``, a lease may depend on every round that arrives."""
        starts = {name: each.start for name, each in EXPIRING_VARIABLES.items()}
        lease = LeaseEvidence(is_unanswered=False if sees_answers else None)
        starts |= {"highest_commit": 0, "reads": ReadEvidence(), "lease": lease}
        starts |= {"reported_commit": 0, "deferred_commit": 0}
        starts |= {"informed_terms": frozenset(), "begun_reads": (), "unread_terms": frozenset()}
        starts |= {"effective_index": self.applied_unseen, "earlier_leaders": frozenset()}
        return replace(self, **{name: starts[name] for name in names & starts.keys()})

    @property
    def expiring(self) -> tuple[str, ...]:
        """The names of the expiring variables that are recorded."""
        return tuple([name for name in EXPIRING_VARIABLES if getattr(self, name) is not None])

    def in_next_term(self) -> Evidence:
        """The evidence when the term changes: what messages brought is gone."""
        applied = {name: getattr(self, name) for name in APPLY_EVIDENCE}
        started = {name: EXPIRING_VARIABLES[name].start for name in self.expiring}
        started["contact_expired"] = self.contact_expired
        earlier = self.earlier_leaders
        if earlier is not None:
            senders = (each.source for each in self.unknown_messages if each.source is not None)
            earlier = earlier.union(self.leaders, self.termless_leaders, senders)
        return Evidence(
            highest_commit=self.highest_commit,
            reported_commit=self.reported_commit,
            deferred_commit=self.deferred_commit,
            earlier_leaders=earlier,
            informed_terms=self.informed_terms,
            unread_terms=self.unread_terms,
            begun_reads=self.begun_reads,
            reads=self.reads and self.reads.in_next_term(),
            lease=self.lease and self.lease.in_next_term(),
            effective_index=self.effective_index,
            replaced_log=self.replaced_log,
            confirmed_earlier=self.confirmed_earlier,
            timer=self.timer,
            earlier_candidacies=self.earlier_candidacies,
            **applied,
            **started,
        )

    def is_raised_by(self, message: Message) -> TypeGuard[AppendEntries]:
        """Whether `reported_commit` is recorded, and ``message`` reports a higher index."""
        known = self.reported_commit
        return (
            known is not None
            and isinstance(message, AppendEntries)
            and message.leader_commit > known
        )

    def up_to(self, last: Index) -> Evidence:
        """The evidence once the entries after ``last`` are lost."""
        confirmed = min(self.confirmed_index, last)
        applied = min(self.highest_applied, last)
        unseen = min(self.applied_unseen, last)
        return replace(
            self, confirmed_index=confirmed, highest_applied=applied, applied_unseen=unseen
        )

    def with_applied(self, other: Evidence) -> Evidence:
        """This evidence, but the variables about applied entries those of ``other``."""
        applied = {name: getattr(other, name) for name in APPLY_EVIDENCE}
        return replace(self, effective_index=other.effective_index, **applied)

    def includes(self, other: Evidence) -> bool:
        """Whether it allows a server at least what ``other`` allows."""
        if (self.lease, self.replaced_log) != (other.lease, other.replaced_log):
            return False
        if not self.termless_leaders >= other.termless_leaders:
            return False
        for name in ("confirmed_earlier", "earlier_leaders", "informed_terms", "unread_terms"):
            if (needed := getattr(other, name)) and not {*(getattr(self, name) or ())} >= {*needed}:
                return False
        if (self.timer, self.earlier_candidacies) != (other.timer, other.earlier_candidacies):
            return False
        if (self.effective_index, self.begun_reads) != (other.effective_index, other.begun_reads):
            return False
        commits = "highest_commit", "reported_commit", "deferred_commit"
        if any((getattr(self, name) or 0) < (getattr(other, name) or 0) for name in commits):
            return False
        if self.reads and other.reads and not self.reads.includes(other.reads):
            return False
        return all(
            variable.includes(getattr(self, name), getattr(other, name))
            for name, variable in VARIABLES.items()
        )


VARIABLES: Mapping[str, Variable[Any]] = {
    each.name: each.metadata["variable"] for each in fields(Evidence) if each.metadata
}
"""By the name of its field."""
MESSAGE_VARIABLES = {
    name: cast("MessageVariable[Any, Message]", variable)
    for name, variable in VARIABLES.items()
    if isinstance(variable, MessageVariable)
}
APPLY_VARIABLES = {
    name: variable for name, variable in VARIABLES.items() if isinstance(variable, ApplyVariable)
}
EXPIRING_VARIABLES: Mapping[str, ExpiringVariable[Any]] = {
    name: variable for name, variable in VARIABLES.items() if isinstance(variable, ExpiringVariable)
}
EXPIRING_EVIDENCE = frozenset(EXPIRING_VARIABLES)
"""The names of the variables that timers change."""
READ_EVIDENCE = frozenset({"reads", "lease"})
"""The names of the evidence about reads and leases, which is recorded only on demand."""
UNREAD_EVIDENCE = frozenset({"unread_terms"})
"""The names of the evidence about replies that a server may read later; recorded on demand."""
MESSAGE_EVIDENCE = frozenset(MESSAGE_VARIABLES)
"""The names of the variables that messages change."""
APPLY_EVIDENCE = frozenset(APPLY_VARIABLES)
"""The names of the variables about applied entries."""
NO_EVIDENCE = Evidence()

_FIELD_NAMES = [declared.name for declared in fields(Evidence)]
_values_of = attrgetter(*_FIELD_NAMES)
_INITIAL_VALUES = _values_of(NO_EVIDENCE)


@cache
def _selector(names: frozenset[str]) -> Callable[[tuple[Any, ...]], tuple[Any, ...]]:
    """A function that picks the field values of `Evidence.only` from a tuple: the values of some
    evidence, followed by the initial values. Searches call it for every step that they try."""
    kept = names | {"unknown_messages", "replaced_log"} if names & MESSAGE_EVIDENCE else names
    kept |= {"effective_index"}
    if "leaders" in names:
        kept |= {"termless_leaders"}
    if "candidacy" in names:
        kept |= {"earlier_candidacies"}
    places = (
        place if name in kept else len(_FIELD_NAMES) + place
        for place, name in enumerate(_FIELD_NAMES)
    )
    return itemgetter(*places)


def initial_evidence(state: NodeState) -> Evidence:
    """The evidence of a server that is first observed in ``state``.

    It may already have applied all that its log holds.
    """
    log = state.log
    if not log.last_index:
        return NO_EVIDENCE
    return Evidence(applied_unseen=log.last_index, snapshot_at_start=log.snapshot_index)
