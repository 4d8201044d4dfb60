"""Finds where terms and indexes begin, from the first messages of a new cluster.

Each field has its own origin: the value that it has for an empty log. If a field's origin is not
that of ``prevLogIndex``, the field may count entries, or it may only have another initial value.
The wire cannot tell which, so every check takes the reading that is best for the server.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from model_check.wiretap.calls import TappedApply, TappedRequest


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
        self._prev: int | None = None
        self._commit: int | None = None
        self._first_command: Any = None
        self.first_applied: TappedApply | None = None
        """The first command that is applied."""

    @property
    def is_new_cluster(self) -> bool:
        """Whether the wire begins with a candidate whose log is empty."""
        return self.first is None or (self.first.kind == "vote" and -1 <= self.first.index <= 1)

    def request(self, request: TappedRequest) -> None:
        """Note any request."""
        if self.first is None:
            self.first = request
        if request.term < self.first_term:
            self.first_term = request.term
        commit = request.commit if request.kind == "append" else None
        if commit is not None and (self._commit is None or commit < self._commit):
            self._commit = commit

    def entries(self, request: TappedRequest, placeholders: int, command: Any) -> None:
        """Note an AppendEntries whose first real entry, after ``placeholders``, has ``command``."""
        assert self.first is not None
        before = request.index + placeholders
        has_no_term = request.index_term < self.first_term
        is_at_start = has_no_term or request.index_term == self.first.index_term
        if is_at_start and before <= 1 and (self._prev is None or before < self._prev):
            self._prev, self._first_command = before, command

    def origins(self, given: Mapping[Any, int]) -> WireOrigins:
        """The origins, unless they are ``given``."""
        last = self.first.index if self.first and self.is_new_cluster else 0
        empty = given.get("prev", last if self._prev is None else self._prev)
        commit = empty if self._commit is None else max(-1, min(self._commit, 1))
        first, apply = self.first_applied, max(empty, 0)
        if first and first.command == self._first_command and 0 <= first.index <= 2:
            apply = first.index - 1

        def shift(name: str, *possible: int) -> IndexShift:
            possible = (given[name],) if name in given else possible
            return IndexShift(empty - max(possible), empty - min(possible))

        return WireOrigins(
            self.first_term,
            empty,
            last=shift("last", last, empty),
            commit=shift("commit", commit, empty),
            snapshot=shift("snapshot", empty, given.get("apply", apply)),
            apply=shift("apply", apply),
        )
