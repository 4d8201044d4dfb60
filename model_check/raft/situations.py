"""Classifies the steps of a Raft server, to measure coverage and to steer random searches.

The class of a step is its *situation*: the server's role, the kind of event, and how the event's
term and index relate to the server's, without concrete numbers or server ids.

>>> state = NodeState()
>>> request = RequestVote(source=2, destination=1, term=7, last_log_index=0, last_log_term=0)
>>> print(situation_of(state_class_of(state, has_reads=False), state, Receive(request)))
RequestVote (later term, equal log) at follower

A situation depends only on the state before a step and on its event. So it is known before the step
is taken, and means the same for every implementation.
"""

from collections.abc import Hashable
from functools import cache, lru_cache
from itertools import compress
from typing import NamedTuple

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Candidate,
    ChangeRequest,
    Compact,
    Follower,
    Index,
    InstallSnapshot,
    Leader,
    Log,
    Members,
    Message,
    NodeState,
    PreVote,
    PreVoteReply,
    Receive,
    RequestVote,
    RequestVoteReply,
    Term,
    role_name,
)
from spec.observation.events import ObservedEvent, UnknownMessage
from spec.observation.extensions.disk import disk_of
from spec.observation.extensions.pulling import PULL_TYPES, Fetch, FetchSnapshotReply
from spec.observation.observed_step import first_conflict


class Situation(NamedTuple):
    """The class of a step: what happens to a server in what kind of state."""

    role: str
    event: str
    term: str
    """How the term of a message relates to the server's; empty for other events."""
    entry: str
    """How the entry that the event names relates to the server's log; or the kind of a change."""
    pending: tuple[str, ...]
    """What the server has: a waiting ``read``, an uncommitted membership ``change``, a leadership
    ``transfer``, an outstanding disk ``write``, a ``snapshot``."""

    def __str__(self) -> str:
        relations = ", ".join(filter(None, (self.term and f"{self.term} term", self.entry)))
        pending = f" with {' and '.join(self.pending)}" if self.pending else ""
        return f"{self.event}{f' ({relations})' if relations else ''} at {self.role}{pending}"

    def includes(self, other: Situation) -> bool:
        """Whether this situation equals ``other``, except that it may have more `pending` items."""
        return self[:4] == other[:4] and {*self.pending} >= {*other.pending}


type Detailed = tuple[Situation, tuple[Hashable, ...]]
"""A situation with the finer distinctions of `model_check.simulator.details`."""


class ServerStateClass(NamedTuple):
    """The part of a situation that depends on the server alone."""

    role: str
    pending: tuple[str, ...]


def state_class_of(state: NodeState, *, has_reads: bool) -> ServerStateClass:
    """The role and the pending work of a server; ``has_reads`` says whether reads wait at it."""
    role = state.role
    log = state.log
    committed = state.commit_index
    disk = disk_of(state)
    has_change = bool(log.snapshot_members) and log.configuration_index(log.last_index) > committed
    transfers = isinstance(role, Leader) and role.transferee is not None
    writes = disk is not None and bool(disk.writes)
    return _interned_state_class(
        role_name(role), has_reads, has_change, transfers, writes, log.snapshot_index > 0
    )


@cache
def _interned_state_class(role: str, *has: bool) -> ServerStateClass:
    """The shared instance for a role, and for one flag for each kind of pending work."""
    return ServerStateClass(
        role, tuple(compress(("read", "change", "transfer", "write", "snapshot"), has))
    )


def situation_of(
    state_class: ServerStateClass, state: NodeState, event: ObservedEvent
) -> Situation:
    """The situation of ``event`` at a server in ``state``."""
    term = entry = ""
    if isinstance(event, Receive):
        message = event.message
        own = state.persistent.current_term
        name, entry = _classify_message(message, state)
        term = "same" if message.term == own else "later" if message.term > own else "earlier"
    else:
        name = event.kind if isinstance(event, UnknownMessage) else type(event).__name__
        if isinstance(event, Compact):
            is_committed = event.index <= state.commit_index
            entry = end_of(event.index, state.log) if is_committed else "uncommitted"
        elif isinstance(event, ChangeRequest) and not isinstance(state.role, (Follower, Candidate)):
            entry = _classify_change(state.log.members_at(state.log.last_index), event.members)
    return _situation(state_class.role, name, term, entry, state_class.pending)


_situation = lru_cache(maxsize=1 << 14)(Situation)
"""The constructor of `Situation`, cached since it is called for every step."""


def _classify_message(message: Message, state: NodeState) -> tuple[str, str]:
    """The `Situation.event` and `Situation.entry` of a message to a server in ``state``."""
    name = type(message).__name__
    log = state.persistent.log
    if type(message) in _FETCHING:
        return name, _classify_fetching(message, state)
    if isinstance(message, AppendEntries):
        return name if message.entries else "heartbeat", _classify_entries(message, log)
    if isinstance(message, AppendEntriesReply):
        if not message.success:
            return "rejection", ""
        return "acknowledgement", _classify_acknowledgement(message.match_index, state)
    if isinstance(message, (RequestVote, PreVote)):
        return name, _classify_candidate_log(message.last_log_term, message.last_log_index, log)
    if isinstance(message, (RequestVoteReply, PreVoteReply)):
        return name, "granted" if message.vote_granted else "refused"
    if isinstance(message, InstallSnapshot):
        index = message.last_included_index
        if log.snapshot_index <= index <= state.commit_index:
            return name, "committed"
        return name, unmatched(index, message.last_included_term, log) or end_of(index, log)
    return name, ""


_FETCHING = frozenset(PULL_TYPES) - {FetchSnapshotReply}


def _classify_fetching(message: Message, state: NodeState) -> str:
    """How a fetch, or the response to one, fits the receiver's log."""
    if isinstance(message, Fetch):
        why = unmatched(message.last_log_index, message.last_log_term, state.log)
        return why or _classify_acknowledgement(message.last_log_index, state)
    return _classify_entries(message, state.log) if isinstance(message, AppendEntries) else ""


def unmatched(index: Index, term: Term, log: Log) -> str:
    """Why ``log`` does not hold this entry; empty if it does."""
    if index < log.snapshot_index:
        return "compacted"
    if index > log.last_index:
        return "beyond the log"
    return "" if log.term_at(index) == term else "mismatch"


def end_of(index: Index, log: Log) -> str:
    """How ``index`` relates to the end of ``log``."""
    if index == (last := log.last_index):
        return "end of the log"
    return "within the log" if index < last else "extends the log"


def _classify_entries(request: AppendEntries, log: Log) -> str:
    """How a request fits the receiver's log: why it does not match, or else where it ends."""
    if why := unmatched(request.prev_log_index, request.prev_log_term, log):
        return why
    if request.entries and first_conflict(log, request) is not None:
        return "conflict"
    return end_of(request.prev_log_index + len(request.entries), log)


def _classify_acknowledgement(index: Index, state: NodeState) -> str:
    """How an acknowledged index relates to a leader's log; empty at other servers."""
    if not isinstance(state.role, Leader):
        return ""
    if index <= state.commit_index:
        return "committed"
    if index > state.log.last_index:
        return "beyond the log"
    return (
        end_of(index, state.log) if state.log.term_at(index) == state.current_term else "old entry"
    )


def _classify_candidate_log(term: Term, index: Index, log: Log) -> str:
    """How a candidate's log, with this last term and index, compares with the voter's ``log``."""
    last_term, last_index = log.last_term, log.last_index
    if (term, index) == (last_term, last_index):
        return "equal log"
    if (term, index) > (last_term, last_index):
        return "newer log" if index >= last_index else "newer but shorter log"
    return "older log" if index <= last_index else "older but longer log"


def _classify_change(old: Members | None, new: Members) -> str:
    """The kind of the membership change from ``old`` to ``new``."""
    if old is None or new.outgoing:
        return "joint"
    if old.voters == new.voters:
        return "same voters"
    if len(old.voters ^ new.voters) > 1:
        return "several voters"
    if old.voters > new.voters:
        return "one voter less"
    return "promotion" if old.learners & new.voters else "one voter more"
