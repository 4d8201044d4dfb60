"""The states in which a Raft server may be, as far as its *trace*, its own log of its steps, shows.

The trace checker tests each logged step against Raft's rules, and needs the server's state for
that. One possible state is a *belief*. This module defines it, and `estimator` advances it.

A line may omit fields, so the checker keeps a set of possible states for each server. For example,
if a line shows that a RequestVote arrives, but neither the vote nor a reply, the server may have
voted in one belief and not in another. Later lines eliminate beliefs.

A server's first belief comes from `first_belief`, or from `belief_amid` if its start has no line.
The trace may then omit the entries that the server already has. These *unshown* entries are treated
like a snapshot at the ``beginning`` of the log, although they need not be committed.
"""

from dataclasses import dataclass, replace

from msgspec import UNSET, UnsetType

from model_check.trace.shown_logs import changed_log, holds_entry, rebased_log
from model_check.trace.steps import LogBase, ObservedFields, TraceStep
from raft_ref import Entry, Index, NodeId, NodeState, PersistentState, RoleName, Term
from raft_ref.types import Members
from spec.observation.events import UnknownMessage
from spec.observation.evidence import NO_EVIDENCE, UNREAD_EVIDENCE, Evidence
from spec.observation.extensions.disk import ReportedState
from spec.observation.observed_step import BARE_ROLES
from spec.observation.shared_log import Chain, Chains, SharedLog

BEFORE_THE_TRACE = "what came before the trace"
"""Stands for the kinds of the messages that arrived before the trace began."""

_UNKNOWN_PAST = frozenset({UnknownMessage(None, BEFORE_THE_TRACE)})


@dataclass(frozen=True, slots=True)
class Belief:
    """One possible state of a server, with its `evidence`: the history that the rules need, such as
    the votes and acknowledgements that the server has received."""

    log: Chain
    current_term: Term = 0
    voted_for: NodeId | None = None
    role: RoleName = "follower"
    commit_index: Index = 0
    evidence: Evidence = NO_EVIDENCE
    undecided: str | None = None
    """The reason why an earlier step could not be checked completely; None if all steps could."""
    is_commit_guessed: bool = False
    """Whether the commit index is an upper bound that no rule could confirm."""
    base: Index = 0
    """The last index that a snapshot is known to cover. ``log`` may still have these entries."""
    is_installed: bool = False
    """Whether ``log`` begins with a snapshot that was installed during the trace."""

    @property
    def unshown(self) -> Index:
        """The last index of the entries that the server may have, but that no line has shown."""
        return 0 if self.is_installed else self.log.beginning.last_index

    @property
    def state(self) -> NodeState:
        """The state as rules and properties look at it."""
        return NodeState(
            persistent=PersistentState(
                self.current_term, self.voted_for, SharedLog(self.log, self.base)
            ),
            role=BARE_ROLES[self.role],
            commit_index=self.commit_index,
            last_applied=self.commit_index,
        )

    def reporting(self, members: Members | None) -> NodeState:
        """Return the state with the reported ``members``. A joining server may know none yet."""
        state = self.state
        if members is None or (not members.voters and self.role == "follower"):
            return state
        return ReportedState(
            state.persistent, state.role, state.commit_index, state.last_applied, members=members
        )


def first_belief(step: TraceStep, chains: Chains) -> Belief:
    """Return a server's first state: as ``step`` shows it, or else the state of a new server."""
    seen = step.observed
    empty = chains.beginning()
    log = rebased_log(empty, given_or(seen.base, LogBase(0, 0)), seen.log, chains)
    log = log or _log_as_observed(empty, seen, 0, chains)
    term = given_or(seen.current_term, 0)
    has_past = term > 0 or log.last_index > 0
    return Belief(
        log=log,
        current_term=term,
        voted_for=given_or(seen.voted_for, None),
        role=given_or(seen.role, "follower"),
        commit_index=given_or(seen.commit_index, 0),
        evidence=Evidence(
            unknown_messages=_UNKNOWN_PAST if has_past else frozenset(),
            applied_unseen=log.last_index,
            snapshot_at_start=log.beginning.last_index,
        ),
    )


def belief_amid(step: TraceStep, chains: Chains) -> Belief:
    """The first belief about a server whose start is not in the trace: its state after ``step``."""
    seen = as_observed(Belief(chains.beginning()), step.observed, chains)
    past = Evidence(unknown_messages=_UNKNOWN_PAST, applied_unseen=seen.log.last_index)
    return replace(seen, evidence=past)


def recording(
    first: Belief, names: frozenset[str], servers: frozenset[NodeId], sees_answers: bool
) -> Belief:
    """The belief ``first``, set up to record the optional evidence variables ``names``.

    Their initial values allow for the unknown past: before the trace began, any of ``servers`` may
    have granted a pre-vote, or have led a term.
    """
    evidence = first.evidence.recording(names | UNREAD_EVIDENCE, sees_answers=sees_answers)
    if "pre_votes" in names and (evidence.unknown_messages or first.role == "pre_candidate"):
        evidence = replace(evidence, pre_votes=servers)
    if "earlier_leaders" in names and first.current_term > 0:
        evidence = replace(evidence, earlier_leaders=servers)
    if "informed_terms" in names and first.current_term > 0:
        evidence = replace(evidence, informed_terms=frozenset({first.current_term}))
    is_term_hidden = first.role == "leader" and first.log.beginning.last_term == first.current_term
    if evidence.reads and is_term_hidden:  # the leader's term may begin at any unshown entry
        evidence = replace(evidence, reads=replace(evidence.reads, inherited_index=0))
    return replace(first, evidence=evidence)


def as_observed(belief: Belief, seen: ObservedFields, chains: Chains) -> Belief:
    """``belief`` overwritten with the observed fields. No rule is checked."""
    term = given_or(seen.current_term, belief.current_term)
    keeps_term = term == belief.current_term
    log = _log_as_observed(belief.log, seen, term, chains)
    base = seen.base.index if isinstance(seen.base, LogBase) else min(belief.base, log.last_index)
    is_installed = belief.is_installed
    if log.beginning is not belief.log.beginning:
        is_installed = seen.base == LogBase(log.beginning.last_index, log.beginning.last_term)
    return replace(
        belief,
        log=log,
        base=base,
        is_installed=is_installed,
        current_term=term,
        voted_for=given_or(seen.voted_for, belief.voted_for if keeps_term else None),
        role=given_or(seen.role, belief.role if keeps_term else "follower"),
        commit_index=given_or(seen.commit_index, min(belief.commit_index, log.last_index)),
        evidence=belief.evidence if keeps_term else belief.evidence.in_next_term(),
    )


def _log_as_observed(log: Chain, seen: ObservedFields, term: Term, chains: Chains) -> Chain:
    """The log with its observed part. A snapshot stands for entries that were never shown."""
    shown = changed_log(log, seen.log, chains)
    if isinstance(seen.base, LogBase):
        is_hidden = seen.base.index < log.beginning.last_index
        if shown is None or not (is_hidden or holds_entry(shown, seen.base)):
            shown = rebased_log(log, seen.base, seen.log, chains)
    if shown is not None and seen.log is not UNSET:
        return shown
    log = shown or log
    entries: tuple[Entry, ...] = ()
    end = given_or(seen.last_log_index, log.last_index)
    if not isinstance(seen.log, UnsetType):
        end = seen.log.start - 1
        entries = seen.log.entries
    kept = log.until(end)
    # The line's log goes beyond the known entries, so a new beginning stands for the gap.
    if kept.last_index != end:
        last_term = entries[0].term if entries else given_or(seen.last_log_term, term)
        kept = chains.beginning(end, last_term)
    return chains.extended(kept, *entries)


def contradiction(belief: Belief) -> str | None:
    """Return why no server that obeys the rules can be in this state; None if it is possible."""
    log = belief.log
    if belief.commit_index > log.last_index:
        return f"the commit index is {belief.commit_index}, but the log ends at {log.last_index}"
    terms = [(chain.last_index, entry.term) for chain, entry in log.back_to(0)]
    # Skip an empty log in term 0, where etcd starts with a snapshot of term 1.
    if terms or belief.current_term:
        terms.append((log.beginning.last_index, log.beginning.last_term))
    next_term = belief.current_term
    for index, term in terms:
        if term > next_term:
            is_last = index == log.last_index
            following = "the current term" if is_last else f"the term of entry {index + 1}"
            return f"the term of entry {index} is {term}, but {following} is {next_term}"
        next_term = term
    return None


def is_possible_within(before: Belief, observed: ObservedFields, after: Belief) -> bool:
    """Whether a server may show these fields within the step from ``before`` to ``after``.

    Each field has its value from before or from after the step. But the term changes first, and the
    vote of another term is forgotten with it.
    """
    keeps_term = before.current_term == after.current_term
    vote = before.voted_for if keeps_term else None
    commits = range(before.commit_index, after.commit_index + 1)
    return (
        observed.current_term in (UNSET, after.current_term)
        and observed.voted_for in (UNSET, vote, after.voted_for)
        and observed.role in (UNSET, before.role, after.role)
        and (isinstance(observed.commit_index, UnsetType) or observed.commit_index in commits)
    )


def given_or[X](value: X | UnsetType, otherwise: X) -> X:
    """Return a field of a trace, or ``otherwise`` if the trace leaves it out."""
    return otherwise if isinstance(value, UnsetType) else value
