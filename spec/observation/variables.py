"""The kinds of fields in the *evidence*, the rule monitor's record of a Raft server's past.

For example, the votes that a server has received are a set of senders that starts anew in each
term. `spec.observation.evidence.Evidence` declares each field with a `Variable` of one of three
kinds:

- A `MessageVariable` is changed by messages of one kind. It is about one term, and starts anew in
  the next: what a message of another term confirmed, it confirmed to another leader (§5.1).
- An `ApplyVariable` is about the entries that the server applied, whatever the term.
- An `ExpiringVariable` is about one term, too, but a timer may end it earlier. Only the rules of
  features read it, so it is None unless a monitor asks for it (`Evidence.recording`).
"""

from abc import ABC, abstractmethod
from collections.abc import Callable

from raft_ref.messages import AppendEntries, AppendEntriesReply, Message
from raft_ref.types import Index, IndexMap, Log, NodeId
from spec.observation.extensions import elections
from spec.observation.extensions.pulling import FetchDiverged, LastEntryReply
from spec.observation.records import monitor_record
from spec.observation.shared_log import differences, unshared_entries

_HIGHEST: Index = 2**53 - 1
"""The highest index that a message can name."""


class Variable[V](ABC):
    """How one field of the evidence behaves."""

    def __init__(self, initial: V) -> None:
        self.initial = initial

    @abstractmethod
    def includes(self, value: V, other: V) -> bool:
        """Whether ``value`` allows a server at least what ``other`` allows."""


class MessageVariable[V, M: Message](Variable[V]):
    """A variable that messages of one kind change."""

    def __init__(self, initial: V, kind: type[M]) -> None:
        super().__init__(initial)
        self.kind = kind

    @abstractmethod
    def updated(self, value: V, message: M, log: Log) -> V:
        """The value once a message of the current term has arrived and left this log."""

    @abstractmethod
    def upper_bound(self, value: V, senders: frozenset[NodeId], log: Log) -> V:
        """The value if ``senders`` have sent the most that such a message can say."""


class Senders[M: Message](MessageVariable[frozenset[NodeId], M]):
    """The servers that have sent a message such as this."""

    def __init__(self, kind: type[M], is_one: Callable[[M], bool] = lambda _: True) -> None:
        super().__init__(frozenset(), kind)
        self._is_one = is_one

    def updated(self, value: frozenset[NodeId], message: M, log: Log) -> frozenset[NodeId]:
        """With the sender."""
        is_new = message.source not in value and self._is_one(message)
        return value | {message.source} if is_new else value

    def upper_bound(
        self, value: frozenset[NodeId], senders: frozenset[NodeId], log: Log
    ) -> frozenset[NodeId]:
        """All of them have."""
        return value | senders

    def includes(self, value: frozenset[NodeId], other: frozenset[NodeId]) -> bool:
        """As a set."""
        return value >= other


class Acknowledged(MessageVariable[IndexMap, AppendEntriesReply]):
    """By server, the highest index that it has acknowledged; without those that have not."""

    def __init__(self) -> None:
        super().__init__(IndexMap(), AppendEntriesReply)

    def updated(self, value: IndexMap, message: AppendEntriesReply, log: Log) -> IndexMap:
        """With the index that the reply acknowledges, if it is higher."""
        # Such a reply names an entry, and acknowledges it only if the leader's log has it too.
        if isinstance(message, LastEntryReply):
            return value.raised(message.source, message.acknowledged_in(log))
        if not message.success or dict(value.pairs).get(message.source, -1) >= message.match_index:
            return value
        return value.raised(message.source, message.match_index)

    def upper_bound(self, value: IndexMap, senders: frozenset[NodeId], log: Log) -> IndexMap:
        """They have acknowledged the whole log."""
        return IndexMap(
            tuple(sorted((dict(value) | dict.fromkeys(senders, log.last_index)).items()))
        )

    def includes(self, value: IndexMap, other: IndexMap) -> bool:
        """By server."""
        return all(value.get(server, 0) >= index for server, index in other.items())


class HighestConfirmed(MessageVariable[Index, AppendEntries]):
    """The highest index named by an AppendEntries that the receiver's log matches."""

    def __init__(self, index: Callable[[AppendEntries], Index]) -> None:
        super().__init__(0, AppendEntries)
        self._index = index

    def updated(self, value: Index, message: AppendEntries, log: Log) -> Index:
        """With the index that the request names, if the log now has its entries."""
        # In a Raft whose followers pull, this reply confirms no more than the log has of a term.
        if isinstance(message, FetchDiverged):
            message = message.limited_to(log)
        index = self._index(message)
        return index if index > value and log_contains(log, message) else value

    def upper_bound(self, value: Index, senders: frozenset[NodeId], log: Log) -> Index:
        """They named the highest index there is."""
        return _HIGHEST

    def includes(self, value: Index, other: Index) -> bool:
        """As a number."""
        return value >= other


class ExpiringVariable[V](Variable[V | None]):
    """A variable that timers change, and that is recorded only on demand."""

    def __init__(self, start: V, updated: Callable[[V, elections.ElectionStep], V]) -> None:
        """``start`` is its value at the start of each term, if it is recorded."""
        super().__init__(None)
        self.start = start
        self.updated = updated

    def includes(self, value: V | None, other: V | None) -> bool:
        """Only an equal value."""
        return value == other


class ApplyVariable(Variable[Index]):
    """A variable about the entries that the server applied."""

    def __init__(self, updated: Callable[[Index, ApplyStep], Index]) -> None:
        super().__init__(0)
        self.updated = updated

    def includes(self, value: Index, other: Index) -> bool:
        """More allows something else: to apply an entry again, or the next one."""
        return value == other


@monitor_record
class ApplyStep:
    """The part of a step that concerns applied entries."""

    is_restart: bool
    applied: tuple[Index, ...]
    """The indexes that it applies."""
    before: Log
    after: Log


def next_last_applied(value: Index, changes: ApplyStep) -> Index:
    """`Evidence.last_applied` after a step. A restart resets it."""
    if changes.applied:
        return changes.applied[-1]
    return 0 if changes.is_restart else value


def next_highest_applied(value: Index, changes: ApplyStep) -> Index:
    """`Evidence.highest_applied` after a step. It outlasts restarts."""
    return max(value, *changes.applied) if changes.applied else value


def next_applied_unseen(value: Index, changes: ApplyStep) -> Index:
    """`Evidence.applied_unseen` after a step. It ends before the first entry that changes."""
    if not value or changes.before == changes.after:
        return value
    changed = next(differences(changes.before, changes.after, until=value), None)
    return value if changed is None else changed - 1


def next_snapshot_at_start(value: Index, changes: ApplyStep) -> Index:
    """`Evidence.snapshot_at_start` after a step. Only a restart sets it."""
    return changes.after.snapshot_index if changes.is_restart else value


def log_contains(log: Log, request: AppendEntries) -> bool:
    """Whether ``log`` has the entries of ``request``, and the one before them.

    A log has what its snapshot covers: that is committed, so the leader has the same (§7).
    """
    first = request.prev_log_index
    matches = first < log.snapshot_index or log.term_at(first) == request.prev_log_term
    return matches and not any(unshared_entries(log, request))
