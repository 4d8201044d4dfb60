"""Infers where an implementation's terms and indexes begin, from its recorded messages.

The *origin* of an index field is its value for an empty log: 0 in the paper, and -1 if the first
entry has index 0. Some logs also begin with a *placeholder*, a dummy entry whose term is below any
real term. So origins are expected between -1 and 1. Other logs begin with *bootstrap entries*:
real entries of term 0, which were written before the first election.

`OriginEvidence` sees each request, and `OriginEvidence.origins` then decides. In a new cluster, the
first RequestVote shows the origin of lastLogIndex, the request with the first entry that of
prevLogIndex, and the lowest leaderCommit its own. If the recording misses the cluster's beginning,
the paper's numbering is assumed. The same evidence tells which of the two cases holds.

The result is a *shift* for each field: the number to add to convert it to the numbering of
prevLogIndex. For example, the first AppendEntries has prevLogIndex=-1 and leaderCommit=0. Then
leaderCommit may count entries, or may be an index that merely starts at 0. So its shift is -1 or 0,
and each check takes the value that is best for the server.

A request's ``index`` and ``index_term`` are its prevLogIndex and prevLogTerm, or in a RequestVote
its lastLogIndex and lastLogTerm. Its ``runs`` are its entries, which go up to the index ``end``.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from model_check.wire.calls import NO_TERM, TappedApply, TappedItem, TappedRequest

_MAX_FIRST_TERM = 2
"""The highest term that the first election of a cluster usually has."""

_INFINITY = 1 << 62
"""Above every term and index: the value of a minimum before any message has lowered it."""


class IndexShift(NamedTuple):
    """The least and the most to add to a field to convert it to the numbering of
    ``prevLogIndex``."""

    least: int
    most: int


@dataclass(frozen=True, slots=True)
class WireOrigins:
    """The numbering of one implementation, with the shifts of lastLogIndex, leaderCommit,
    lastIncludedIndex and the index of an applied command."""

    first_term: int
    """The lowest real term. An entry with a lower term is a placeholder, or a bootstrap entry."""
    empty: int
    """The index at which an empty log ends, in ``prevLogIndex``."""
    last: IndexShift
    commit: IndexShift
    snapshot: IndexShift
    apply: IndexShift
    bootstrap: int = NO_TERM
    """The index of the last bootstrap entry. A log that has any has no placeholder."""

    def names_no_entry(self, request: TappedRequest) -> bool:
        """Whether a leader's request is a heartbeat that leaves its previous entry unset."""
        is_zero = request.index == request.index_term == 0
        return not request.runs and (is_zero or request.index_term < self.first_term)

    def by_name(self) -> dict[str, list[int]]:
        """The possible origins of each kind of index."""
        shifts = {
            "prev": IndexShift(0, 0),
            "last": self.last,
            "commit": self.commit,
            "snapshot": self.snapshot,
            "apply": self.apply,
        }
        return {
            name: sorted({self.empty - shift.least, self.empty - shift.most})
            for name, shift in shifts.items()
        }


class OriginEvidence:
    """Collects evidence on the origins while a recording is read, and on whether the cluster is
    new."""

    def __init__(self) -> None:
        self.first: TappedRequest | None = None
        """The first request of a candidate or a leader."""
        self.first_term = _INFINITY
        """The lowest term of a request."""
        self.first_append: TappedRequest | None = None
        self.first_commit = _INFINITY
        """The lowest commit index of a leader, up to the first AppendEntries."""
        self.first_applied: TappedApply | None = None
        """The first command that is applied."""
        self.predates_recording = False
        """Whether the cluster is known to be older than the wire."""
        self.bootstrap = 0
        """The number of entries that the user, or a candidate before the first leader, has shown to
        precede all elections."""
        self._before_first_term: int | None = None
        """The index of the entry of term 0 that an entry of a real term follows in some request."""
        self._has_leader = False
        self.has_placeholders = False
        self.has_plain_entries = False
        """Whether the entries of some request begin without a placeholder."""
        self._before_first_entry: int | None = None
        """The index before the first real entry of the log, if each placeholder takes an index."""
        self._placeholders = 0
        self._placeholder_term = 1
        """The number of placeholders sent before that entry; the lowest term of any placeholder."""
        self._first_command: Any = None
        """That entry's command. The index at which it is applied shows the origin of applying."""
        self._first_real = _INFINITY
        """1 once a request has prevLogIndex=1 with a real term, so that no placeholder is there."""
        self._lowest_commit: int | None = None
        self._highest_commit = self._highest_index = NO_TERM

    @property
    def begins_empty(self) -> bool:
        """Whether the wire begins with a candidate whose log is empty.

        A lastLogIndex of -1 or 0 counts as empty. So does 1 if lastLogTerm is at most 0, or if the
        election is for term 1 or 2 and nothing shows that the cluster is older.
        """
        first = self.first
        if first is None or first.kind != "vote" or self.bootstrap:
            return first is None
        # Some implementations count a placeholder, or begin with one entry of the term before.
        is_new = not self.predates_recording and first.term <= _MAX_FIRST_TERM
        return -1 <= first.index <= (1 if is_new or first.index_term <= 0 else 0)

    @property
    def is_new_cluster(self) -> bool:
        """Whether nothing has happened before the wire."""
        first = self.first
        is_bootstrapped = bool(self.bootstrap and first and first.term <= _MAX_FIRST_TERM)
        return (self.begins_empty or is_bootstrapped) and not self.predates_recording

    @property
    def has_unusual_start(self) -> bool:
        """Whether some message shows that terms or indexes do not begin as in the paper."""
        placeholder_term = 1 if self._last_bootstrap_entry else self._placeholder_term
        return min(self.first_term, placeholder_term) < 1 or (self._lowest_commit or 0) < 0

    @property
    def _last_bootstrap_entry(self) -> int:
        """The index of the last bootstrap entry, or 0."""
        return 0 if self.begins_empty else self.bootstrap or self._before_first_term or 0

    def request(self, request: TappedRequest) -> None:
        """Record the terms and indexes in a request of a candidate or a leader.

        If the recording begins in a high term, such as 5, a later request of term 4 shows that the
        cluster is older than the recording.
        """
        if (first := self.first) is None:
            first = self.first = request
        if request.term < self.first_term:
            self.first_term = request.term
        self._before_first_leader(request, first)
        if first.term > _MAX_FIRST_TERM:
            # The cluster is also older if this log has an entry from before all recorded terms,
            # which the log of the first request's sender lacks.
            is_old = request.index > 1 and first.index_term < request.index_term < self.first_term
            self.predates_recording |= is_old or request.term < first.term
        if self.first_append is None and request.kind != "vote" and request.commit is not None:
            self.first_commit = min(self.first_commit, request.commit)
        if request.kind != "append" or (commit := request.commit) is None:
            return
        if self._lowest_commit is None or commit < self._lowest_commit:
            self._lowest_commit = commit
            self.first_append = self.first_append or request
        if commit > self._highest_commit:
            self._highest_commit = commit
        if request.end > self._highest_index:
            self._highest_index = request.end
        if request.index <= 1 and request.index_term >= self.first_term and request.index > 0:
            self._first_real = min(self._first_real, request.index)

    def _before_first_leader(self, request: TappedRequest, first: TappedRequest) -> None:
        """Count the bootstrap entries in a candidate's log."""
        self._has_leader |= request.kind != "vote"
        # Only logs that end in term 0 count, and only if elections begin above that term.
        if self._has_leader or not first.index_term == request.index_term == 0 < self.first_term:
            return
        # A placeholder takes at most index 1, and the same index in every log.
        shorter, longer = sorted((first.index, request.index))
        if longer > 1 or longer > shorter >= 0:
            self.bootstrap = max(self.bootstrap, longer)

    def entries(self, request: TappedRequest, entries: Iterable[TappedItem]) -> None:
        """Record the placeholders that begin an AppendEntries, and the position of its first real
        entry if that may be the first of the log.

        For example, the first election is for term 1, and a request has prevLogIndex=0,
        prevLogTerm=0 and entries of the terms 0 and 1. That is one placeholder, and the first real
        entry follows index 1, unless `origins` finds that the placeholder takes no index.
        """
        assert self.first is not None
        for placeholders, entry in enumerate(entries):
            if entry.term < self.first_term:
                self.has_placeholders = True
                self._placeholder_term = min(self._placeholder_term, entry.term)
                continue
            self.has_plain_entries |= not placeholders
            before = request.index + placeholders
            # The request starts the log if its prevLogTerm is no real term, or is the lastLogTerm
            # that the first candidate gave for its empty log. The lowest such position is kept.
            has_no_term = request.index_term < self.first_term
            is_at_start = has_no_term or request.index_term == self.first.index_term
            if (
                is_at_start
                and before <= 1
                and (self._before_first_entry is None or before < self._before_first_entry)
            ):
                self._before_first_entry = before
                self._placeholders = placeholders
                self._first_command = entry.command
            return

    def entries_after_term_0(self, request: TappedRequest, entries: Iterable[TappedItem]) -> None:
        """Record where the bootstrap entries end, if an AppendEntries with prevLogTerm=0 shows it.

        A single entry of term 0 may be a placeholder that takes no index, unless it states one.
        """
        index = request.index
        is_certain = True
        for count, entry in enumerate(entries):
            if entry.term != 0:
                if is_certain and index > 0 and self._before_first_term is None:
                    self._before_first_term = index
                return
            index += 1
            is_certain = count > 0 or entry.own_index == index

    def origins(self, given: Mapping[Any, int]) -> WireOrigins:
        """Return the inferred origins. Those ``given`` by the user take precedence.

        The first RequestVote shows the origin of lastLogIndex, and the request with the first entry
        that of prevLogIndex. If that entry's command is applied at index 1, applied indexes have
        the origin 0.
        """
        if not self.begins_empty:
            return self._assumed_origins(given)
        last = self.first.index if self.first else 0
        prev = self._before_first_entry
        if prev is not None and (self._first_real <= prev or prev - self._placeholders == last):
            # These placeholders are sent, but take no index in the log. For example, one is sent
            # after prevLogIndex=0, but index 1 has a real term elsewhere, or the empty log had
            # lastLogIndex=0. The origin is then 0, not 1.
            prev -= self._placeholders
        empty = given.get("prev", last if prev is None else prev)
        if self.first and self.predates_recording:
            return self._assumed_origins({"prev": empty, "last": last, **given})
        # The lowest leaderCommit, kept within -1 to 1, may be the value for "nothing committed".
        commit = empty if self._lowest_commit is None else max(-1, min(self._lowest_commit, 1))
        first = self.first_applied
        apply = max(empty, 0)
        if first and first.command == self._first_command and 0 <= first.index <= 2:
            apply = first.index - 1
        # Each field has either the origin that it has shown, or that of prevLogIndex.
        possible = {"last": (last, empty), "commit": (commit, empty), "apply": (apply,)}
        return _with_shifts(self.first_term, empty, possible, given)

    def _assumed_origins(self, given: Mapping[Any, int]) -> WireOrigins:
        """Return the origins for a recording that misses the cluster's beginning. All fields are
        taken to number entries alike, but leaderCommit may be a count if it ends one beyond the
        log, or if the first entry has index 0."""
        empty = given.get("prev", 0)
        commit_may_count = self._highest_commit == self._highest_index + 1 or empty < 0
        possible = {
            "last": (empty,),
            "commit": (empty, empty + 1 if commit_may_count else empty),
            "apply": (max(empty, 0),),
        }
        origins = _with_shifts(min(self.first_term, 1), empty, possible, given)
        last = self._last_bootstrap_entry
        return replace(origins, bootstrap=last) if last > max(empty, 0) else origins


def _with_shifts(
    first_term: int, empty: int, possible: Mapping[str, tuple[int, ...]], given: Mapping[Any, int]
) -> WireOrigins:
    """Convert the ``possible`` origins of each field, or the one ``given``, into shifts."""
    apply = (given["apply"],) if "apply" in given else possible["apply"]

    def shift(name: str, values: tuple[int, ...]) -> IndexShift:
        values = (given[name],) if name in given else values
        return IndexShift(empty - max(values), empty - min(values))

    return WireOrigins(
        first_term,
        empty,
        last=shift("last", possible["last"]),
        commit=shift("commit", possible["commit"]),
        snapshot=shift("snapshot", (empty, min(apply))),
        apply=shift("apply", apply),
    )
