"""Parses and stores the log entries that occur in a recording of Raft messages.

Leaders send the same entries many times. So a recording may write each entry once, as a numbered
*item*, and let requests refer to *runs* of item numbers: ``[[4, 6], [9, 9]]`` means items 4, 5, 6
and 9. Entries that a request spells out get numbers here, so the checks see only runs. An item
number is not a log index.
"""

from collections.abc import Iterator
from itertools import chain
from typing import Any

from model_check.encoding.parts import MOST
from model_check.wire.calls import TappedItem, TappedRequest
from model_check.wire.configurations import change_in
from model_check.wire.format import MalformedWire, out_of_range
from model_check.wire.shapes import NotUnderstood, ShapeTable
from model_check.wire.storage import BLOCK_BITS, PackedTable

_INLINE = 1 << 62
"""The first number given to entries that requests spell out. It is far above the recorded
numbers."""


class EntryTable:
    """The parsed entries of one recording, by item number."""

    def __init__(self, shapes: ShapeTable) -> None:
        self._shapes = shapes
        self._count = 0
        self._items: PackedTable[TappedItem] = PackedTable(TappedItem)
        self.has_etcd_types = False
        """Whether entries number their types, and may omit zeros, as those of etcd do."""

    def add(self, line: int, number: int, value: Any) -> None:
        """Parse and store the ``item`` record in ``line``.

        Raises:
            MalformedWire: if its number is not new.
        """
        if self._items.at(number) is not None:
            raise MalformedWire(line, f"item {number} is written twice", "give it a new number")
        self._store(line, number, value)

    def runs(self, line: int, entries: list[Any]) -> tuple[tuple[tuple[int, int], ...], int]:
        """Return a request's non-empty list of entries as runs of item numbers, and the number of
        entries.

        Raises:
            NotUnderstood: if they have another form.
            MalformedWire: if they name items that are not there.
        """
        if isinstance(entries[0], dict):
            first = _INLINE + self._count
            for number, entry in enumerate(entries, first):
                self._store(line, number, entry)
            return ((first, first + len(entries) - 1),), len(entries)
        runs = []
        count = 0
        for run in entries:
            # (1, 0) is an invalid run, which the next test refuses.
            first, last = run if type(run) is list and len(run) == 2 else (1, 0)
            if type(first) is not int or type(last) is not int or first > last:
                raise NotUnderstood("its entries are neither objects nor runs of item numbers")
            if last - first >= self._count:
                raise MalformedWire(line, f"there are no items {run}", "write them first")
            runs.append((first, last))
            count += last - first + 1
        return tuple(runs), count

    def entry(self, number: int, line: int) -> TappedItem:
        """Return the entry with this item number, to which the request in ``line`` refers.

        Raises:
            NotUnderstood: if it is no entry.
            MalformedWire: if there is no such item.
        """
        item = self._items[number >> BLOCK_BITS].get(number)
        if item is None:
            raise MalformedWire(line, f"there is no item {number}", "write it before the request")
        if item.problem:
            raise NotUnderstood(f"an entry is not understood: {item.problem}")
        return item

    def of(self, request: TappedRequest) -> Iterator[TappedItem]:
        """Return the parsed entries of a request."""
        return (self.entry(number, request.line) for number in _item_numbers(request))

    def recorded(self, request: TappedRequest) -> Iterator[Any]:
        """Return the entries of a request as they were recorded, to quote them to the user."""
        return (item and item.value for item in map(self._items.at, _item_numbers(request)))

    def freeze(self) -> None:
        """Declare that no more entries will be added, which makes reading faster."""
        self._items.freeze()

    def _store(self, line: int, number: int, value: Any) -> None:
        self._count += 1
        try:
            item = self._parse(line, value)
        except NotUnderstood as problem:
            # An item need not be a log entry, so the error waits until a request sends it as one.
            item = TappedItem(value, str(problem))
        self._items[number >> BLOCK_BITS][number] = item

    def _parse(self, line: int, value: Any) -> TappedItem:
        """Parse an entry's term, index, command and membership change, or raise `NotUnderstood`."""
        if not isinstance(value, dict):
            raise NotUnderstood("it is no object")
        shape = self._shapes.shape("", "entry", value)
        read = value
        # A shape says which field has which meaning. Numbers may be quoted, as in protobuf's JSON.
        if shape.problem or self._shapes.is_quoted:
            shape, read = self._shapes.unquoted("", "entry", value)
        term, index, command = shape.read(read)
        if term > MOST:
            raise out_of_range(line)
        change = None
        if shape.membership_fields:
            fields = {name: value[name] for name in value if name not in self._shapes.ignored}
            change = change_in(fields, has_etcd_types=self.has_etcd_types)
        return TappedItem(value, "", term, command, index, change)


def drop_first_entry(request: TappedRequest) -> None:
    """Change a request as if its first entry had not been sent."""
    (first, last), *others = request.runs
    request.runs = ((first + 1, last), *others) if first < last else tuple(others)
    request.end -= 1
    if not request.runs:
        request.end_term = request.index_term


def _item_numbers(request: TappedRequest) -> Iterator[int]:
    return chain.from_iterable(range(first, last + 1) for first, last in request.runs)
