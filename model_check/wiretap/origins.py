"""Finds where terms and indexes begin, from the first messages of a cluster.

Each field has its own origin: the value that it has for an empty log. If a field's origin is not
that of ``prevLogIndex``, the field may count entries, or it may only have another initial value.
The wire cannot tell which, so every check takes the reading that is best for the server.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from model_check.wiretap.calls import NO_TERM, TappedApply, TappedItem, TappedRequest

_LAST_FIRST_TERM = 2
"""The first election of a cluster usually has a term up to this."""


class IndexShift(NamedTuple):
    """The least and the most to add to a field, for the numbering of ``prevLogIndex``."""

    least: int
    most: int


@dataclass(frozen=True, slots=True)
class WireOrigins:
    """The conventions of one implementation."""

    first_term: int
    """Lower terms are those of placeholders."""
    empty: int
    """The index at which an empty log ends, in ``prevLogIndex``."""
    last: IndexShift
    commit: IndexShift
    snapshot: IndexShift
    apply: IndexShift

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
        return {name: sorted({self.empty - n for n in each}) for name, each in shifts.items()}


class OriginSurvey:
    """Collects the signs of the origins."""

    def __init__(self) -> None:
        self.first: TappedRequest | None = None
        self.first_term = 1 << 62
        """The lowest term of a request."""
        self.first_append: TappedRequest | None = None
        self.first_commit = 1 << 62
        """The lowest commit index of a leader, up to the first AppendEntries."""
        self.first_applied: TappedApply | None = None
        """The first command that is applied."""
        self.has_past = False
        """Whether the cluster is known to be older than the wire."""
        self.has_entries = False
        """Whether the logs are known not to be empty at the start."""
        self.has_placeholders = False
        self.has_plain_entries = False
        """Whether the entries of some request begin without a placeholder."""
        self._prev: int | None = None
        self._placeholders, self._placeholder_term = 0, 1
        self._first_command: Any = None
        self._first_real = 1 << 62
        """The lowest previous index that has a real term, if it is near the origin."""
        self._commit: int | None = None
        self._last_commit = self._last_index = NO_TERM

    @property
    def begins_empty(self) -> bool:
        """Whether the wire begins with a candidate whose log is empty."""
        first = self.first
        if first is None or first.kind != "vote" or self.has_entries:
            return first is None
        # Some implementations count a placeholder, or begin with one entry of the term before.
        is_new = not self.has_past and first.term <= _LAST_FIRST_TERM
        return -1 <= first.index <= (1 if is_new or first.index_term <= 0 else 0)

    @property
    def is_new_cluster(self) -> bool:
        """Whether nothing has happened before the wire."""
        return self.begins_empty and not self.has_past

    @property
    def has_unusual_start(self) -> bool:
        """Whether some message shows that terms or indexes do not begin as in the paper."""
        return min(self.first_term, self._placeholder_term) < 1 or (self._commit or 0) < 0

    def request(self, request: TappedRequest) -> None:
        """Note a request of a candidate or a leader."""
        if (first := self.first) is None:
            first = self.first = request
        if request.term < self.first_term:
            self.first_term = request.term
        if first.term > _LAST_FIRST_TERM:
            is_old = request.index > 1 and first.index_term < request.index_term < self.first_term
            self.has_past |= is_old or request.term < first.term
        if self.first_append is None and request.kind != "vote" and request.commit is not None:
            self.first_commit = min(self.first_commit, request.commit)
        if request.kind != "append" or (commit := request.commit) is None:
            return
        if self._commit is None or commit < self._commit:
            self._commit, self.first_append = commit, self.first_append or request
        if commit > self._last_commit:
            self._last_commit = commit
        if request.end > self._last_index:
            self._last_index = request.end
        if request.index <= 1 and request.index_term >= self.first_term and request.index > 0:
            self._first_real = min(self._first_real, request.index)

    def entries(self, request: TappedRequest, entries: Iterable[TappedItem]) -> None:
        """Note the first entries of an AppendEntries."""
        assert self.first is not None
        for placeholders, entry in enumerate(entries):
            if entry.term < self.first_term:
                self.has_placeholders = True
                self._placeholder_term = min(self._placeholder_term, entry.term)
                continue
            self.has_plain_entries |= not placeholders
            before = request.index + placeholders
            has_no_term = request.index_term < self.first_term
            is_at_start = has_no_term or request.index_term == self.first.index_term
            if is_at_start and before <= 1 and (self._prev is None or before < self._prev):
                self._prev, self._placeholders = before, placeholders
                self._first_command = entry.command
            return

    def origins(self, given: Mapping[Any, int]) -> WireOrigins:
        """The origins, unless they are ``given``."""
        if not self.begins_empty:
            return self._assumed(given)
        last, prev = self.first.index if self.first else 0, self._prev
        if prev is not None and (self._first_real <= prev or prev - self._placeholders == last):
            prev -= self._placeholders  # they have no index
        empty = given.get("prev", last if prev is None else prev)
        if self.first and self.has_past:
            return self._assumed({"prev": empty, "last": last, **given})
        commit = empty if self._commit is None else max(-1, min(self._commit, 1))
        first, apply = self.first_applied, max(empty, 0)
        if first and first.command == self._first_command and 0 <= first.index <= 2:
            apply = first.index - 1
        possible = {"last": (last, empty), "commit": (commit, empty), "apply": (apply,)}
        return _origins(self.first_term, empty, possible, given)

    def _assumed(self, given: Mapping[Any, int]) -> WireOrigins:
        """Without an empty log, the origins cannot be seen. Messages are taken to number entries
        alike, unless the commit index ends just behind the log."""
        empty = given.get("prev", 0)
        counts = self._last_commit == self._last_index + 1 or empty < 0
        possible = {
            "last": (empty,),
            "commit": (empty, empty + counts),
            "apply": (max(empty, 0),),
        }
        return _origins(min(self.first_term, 1), empty, possible, given)


def _origins(
    first_term: int, empty: int, possible: Mapping[str, tuple[int, ...]], given: Mapping[Any, int]
) -> WireOrigins:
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
