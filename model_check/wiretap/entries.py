"""The entries of a wire, by the numbers under which its requests name them."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from typing import Any

from model_check.oracle.wire.parts import MOST
from model_check.wiretap.calls import TappedItem, TappedRequest
from model_check.wiretap.configurations import change_in
from model_check.wiretap.format import MalformedWire, out_of_range
from model_check.wiretap.shapes import NotUnderstood, ShapeTable
from model_check.wiretap.storage import BLOCK_BITS, PackedTable

_INLINE = 1 << 62
"""The first number of the entries that are written out in their requests."""


class EntryTable:
    """The lines ``item``, and the entries that requests spell out."""

    def __init__(self, shapes: ShapeTable) -> None:
        self._shapes, self._count = shapes, 0
        self._items: PackedTable[TappedItem] = PackedTable(TappedItem)
        self.has_etcd_types = False
        """Whether entries number their types, and may omit zeros, as those of etcd do."""

    def add(self, line: int, number: int, value: Any) -> None:
        """Store the item of a line.

        Raises:
            MalformedWire: if its number is not new.
        """
        if self._items.at(number) is not None:
            raise MalformedWire(line, f"item {number} is written twice", "give it a new number")
        self._store(line, number, value)

    def runs(self, line: int, entries: list[Any]) -> tuple[tuple[tuple[int, int], ...], int]:
        """The entries of a request as runs of item numbers, and how many they are.

        Raises:
            NotUnderstood: if they have another form.
            MalformedWire: if they name items that are not there.
        """
        if isinstance(entries[0], dict):
            first = _INLINE + self._count
            for number, entry in enumerate(entries, first):
                self._store(line, number, entry)
            return ((first, first + len(entries) - 1),), len(entries)
        runs, count = [], 0
        for run in entries:
            first, last = run if type(run) is list and len(run) == 2 else (1, 0)
            if type(first) is not int or type(last) is not int or first > last:
                raise NotUnderstood("its entries are neither objects nor runs of item numbers")
            if last - first >= self._count:
                raise MalformedWire(line, f"there are no items {run}", "write them first")
            runs.append((first, last))
            count += last - first + 1
        return tuple(runs), count

    def entry(self, number: int, line: int) -> TappedItem:
        """The item with this number, which the request in ``line`` names.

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
        """The entries of a request, as `entry` gives them."""
        return (self.entry(number, request.line) for number in _numbers(request))

    def recorded(self, request: TappedRequest) -> Iterator[Any]:
        """The entries of a request, as they were recorded."""
        return (item and item.value for item in map(self._items.at, _numbers(request)))

    def freeze(self) -> None:
        """The wire has ended."""
        self._items.freeze()

    def _store(self, line: int, number: int, value: Any) -> None:
        self._count += 1
        try:
            item = self._item(line, value)
        except NotUnderstood as problem:  # it matters only if it is sent as an entry
            item = TappedItem(value, str(problem))
        self._items[number >> BLOCK_BITS][number] = item

    def _item(self, line: int, value: Any) -> TappedItem:
        if not isinstance(value, dict):
            raise NotUnderstood("it is no object")
        shape, read = self._shapes.shape("", "entry", value), value
        if shape.problem or self._shapes.is_quoted:
            shape, read = self._shapes.unquoted("", "entry", value)
        term, index, command = shape.read(read)
        if term > MOST:
            raise out_of_range(line)
        change = None
        if shape.of_members:
            fields = {name: value[name] for name in value if name not in self._shapes.ignored}
            change = change_in(fields, has_etcd_types=self.has_etcd_types)
        return TappedItem(value, "", term, command, index, change)


def drop_first_entry(request: TappedRequest) -> None:
    """Change a request as if its first entry had not been sent."""
    (first, last), *others = request.runs
    request.runs = (*([(first + 1, last)] * (first < last)), *others)
    request.end -= 1
    if not request.runs:
        request.end_term = request.index_term


def _numbers(request: TappedRequest) -> Iterator[int]:
    return chain.from_iterable(range(first, last + 1) for first, last in request.runs)
