"""Turns the results of a program's `Program.state` into the changes that the world notes.

The *world* is the Go program that simulates the cluster. `client` polls the state, and sends it
each change as a ``protocol.Change``. A log is compared with the last one, and only its new entries
are read.
"""

from collections.abc import Mapping
from itertools import takewhile

from raft_ref.program import State, values
from raft_ref.program.entries import Entry, index_of, listed, read_entry
from raft_ref.program.values import AdapterMistake

_USUAL_SIZE = 64 << 10
"""The size of a log, in bytes, whose polling costs as much as the rest of a sample."""
_COST_OF_ENTRY = 200
"""The number of bytes that cost as much as an entry itself."""


class StateChanges:
    """Compares each state of one life of a server with the last."""

    def __init__(self, hosts: Mapping[int, str]) -> None:
        self._hosts = hosts
        self._known = dict[str, object]()
        self._first: int | None = None
        """The index of the first entry; None while the log is not known."""
        self._given = list[object]()
        self._entries = list[Entry]()
        self._sizes = list[int]()
        self.has_stored_parts = False
        """Whether some state has had a vote or a log."""

    @property
    def is_empty(self) -> bool:
        """Whether no state has had any part."""
        return not (self._known or self.has_stored_parts)

    @property
    def cost(self) -> int:
        """The number of samples without a log that take about as long as one with this log."""
        return 1 + sum(self._sizes) // _USUAL_SIZE

    def take(self, state: object) -> dict[str, object]:
        """Return the parts of ``state`` that have changed.

        Raises:
            AdapterMistake: if it is no valid state.
        """
        if not isinstance(state, State):
            raise AdapterMistake(f"state returns {state!r:.60}: return a State")
        parts = {
            "term": values.number("State.term", state.term),
            "role": values.role(state.role),
            "commit": values.number("State.commit", state.commit),
            "applied": values.number("State.applied", state.applied),
        }
        # None means "not given", unless the adapter has shown a vote before.
        if state.voted_for is not None or (state.term is not None and "vote" in self._known):
            parts["vote"] = values.vote(state.voted_for, self._hosts)
        self.has_stored_parts |= "vote" in parts or state.log is not None
        return self._changed(parts) | self._take_log(state)

    def take_error(self) -> dict[str, object]:
        """Return the change for a state that cannot be read: the last role may be long over."""
        return self._changed({"role": "other"}) if "role" in self._known else {}

    def _changed(self, parts: Mapping[str, object]) -> dict[str, object]:
        change = {name: it for name, it in parts.items() if it not in (None, self._known.get(name))}
        self._known.update(change)
        return change

    def _take_log(self, state: State) -> dict[str, object]:
        given = [] if state.log is None else listed(state.log, "State.log")
        first = values.number("State.first_index", state.first_index)
        if first is None and given:
            first = _first_index(given)
        if state.log is None or first is None:
            was_known = self._first is not None
            self._first, self._given, self._entries, self._sizes = None, [], [], []
            return {"loses_log": True} if was_known else {}
        # The number of entries that a snapshot has replaced. If the log has moved back, none stays.
        is_later = self._first is not None and first >= self._first
        dropped = first - (self._first or 0) if is_later else len(self._given)
        old = self._entries[dropped:]
        same = _common_length(self._given[dropped:], given)
        read = [read_entry(it, "State.log") for it in given[same:]]
        # Entries may differ in parts that do not count, or have no comparison at all.
        kept = same + _common_length(old[same:], read)
        is_changed = first != self._first or not kept == len(old) == len(given)
        self._first, self._given, self._entries = first, given, old[:same] + read
        self._sizes = self._sizes[dropped : dropped + same]
        self._sizes += (_COST_OF_ENTRY + len(repr(it)) for it in given[same:])
        change = {"first": first, "from": first + kept, "add": self._entries[kept:]}
        return {"log": change} if is_changed else {}


def _first_index(given: list[object]) -> int | None:
    """Return the index of the first entry by the entries' own, or None if they skip an index. The
    first one's own may be wrong, since it may be a placeholder."""
    last = index_of(given[-1])
    if last is None:
        raise AdapterMistake(
            "State.log has entries without an index: set first_index to that of the first one, "
            "as commit counts"
        )
    first = last - (len(given) - 1)
    return first if len(given) < 3 or index_of(given[1]) == first + 1 else None


def _common_length[T](one: list[T], other: list[T]) -> int:
    shorter = min(len(one), len(other))
    if one[:shorter] == other[:shorter]:  # the usual case, which needs no loop in Python
        return shorter
    return sum(1 for _ in takewhile(lambda pair: pair[0] == pair[1], zip(one, other, strict=False)))
