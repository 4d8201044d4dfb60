"""Collections that spill to a temporary file, so that a trace of any length fits into memory.

Nothing of a trace can be forgotten: a message may arrive at any time after it was sent, and a
server that restarts may apply its first entry again. But old items are rarely needed. So the newest
stay in memory, and the others move to an SQLite database that is deleted with the collection. A
short trace never creates one.
"""

from __future__ import annotations

import io
import pickle
import sqlite3
import weakref
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import fields, is_dataclass
from functools import cache
from itertools import chain, islice
from typing import Any, Generic, TypeVar

K = TypeVar("K")
V = TypeVar("V")

ITEMS_IN_MEMORY = 4096
"""The number of items that a `SpillingDict` keeps in memory."""
PAGE = 1024
"""The number of items of a `SpillingList` that are written and read together."""


class SpillingDict(Generic[K, V]):
    """A dictionary. Keys are equal if their ``repr`` is; values are never None, and never mutated.

    Raises:
        sqlite3.OperationalError: if the temporary file cannot be written.
    """

    def __init__(self, in_memory: int | None = None) -> None:
        self._in_memory = in_memory or ITEMS_IN_MEMORY
        self._recent: dict[K, V] = {}
        self._file: sqlite3.Connection | None = None

    def get(self, key: K, /) -> V | None:
        """The value of ``key``; None if it has none."""
        value = self._recent.get(key)
        if value is None and self._file is not None:
            row = self._file.execute(
                "SELECT value FROM items WHERE key = ?", [repr(key)]
            ).fetchone()
            value = row and pickle.loads(row[0])  # noqa: S301 - only this process has the file
        return value

    def __getitem__(self, key: K) -> V:
        value = self.get(key)
        if value is None:
            raise KeyError(key)
        return value

    def __setitem__(self, key: K, value: V) -> None:
        self._recent[key] = value
        if len(self._recent) > self._in_memory:
            self._spill_older_half()

    def setdefault(self, key: K, value: V) -> V:
        """The value of ``key``, which becomes ``value`` if it has none."""
        known = self.get(key)
        if known is None:
            known = self[key] = value
        return known

    def _spill_older_half(self) -> None:
        if self._file is None:
            # The garbage collector may close it from any thread.
            self._file = sqlite3.connect("", check_same_thread=False)
            weakref.finalize(self, self._file.close)
            self._file.execute("CREATE TABLE items (key TEXT PRIMARY KEY, value BLOB)")
        older = list(islice(self._recent, len(self._recent) // 2))
        rows = [(repr(key), _pickled(self._recent.pop(key))) for key in older]
        self._file.executemany("INSERT OR REPLACE INTO items VALUES (?, ?)", rows)


class SpillingList(Generic[V]):
    """A list that grows at its end, and is read page by page."""

    def __init__(self, items: Iterable[V] = ()) -> None:
        self._full: SpillingDict[int, list[V]] = SpillingDict(in_memory=2)
        self._last: list[V] = []
        self.pages = 1
        """The number of pages; the last one may be empty."""
        for item in items:
            self.append(item)

    def append(self, item: V) -> None:
        """Add ``item`` at the end."""
        self._last.append(item)
        if len(self._last) == PAGE:
            self._full[self.pages - 1], self._last = self._last, []
            self.pages += 1

    def page(self, number: int) -> Sequence[V]:
        """The items of a page, from 0."""
        return self._last if number == self.pages - 1 else self._full[number]

    def __iter__(self) -> Iterator[V]:
        return chain.from_iterable(map(self.page, range(self.pages)))

    def __len__(self) -> int:
        return (self.pages - 1) * PAGE + len(self._last)


def _pickled(value: object) -> bytes:
    _DataclassPickler(file := io.BytesIO()).dump(value)
    return file.getvalue()


class _DataclassPickler(pickle.Pickler):
    """By default, the fields of a frozen dataclass are looked up anew for each instance. That took
    a third of the time to check a long trace."""

    def reducer_override(self, value: object) -> Any:
        kind: type = type(value)
        names = _field_names(kind)
        if not names:
            return NotImplemented
        return _instance, (kind, names, [getattr(value, name) for name in names])


@cache
def _field_names(kind: type) -> tuple[str, ...]:
    return tuple(each.name for each in fields(kind)) if is_dataclass(kind) else ()


def _instance(kind: type, names: Sequence[str], values: Sequence[object]) -> object:
    instance: object = object.__new__(kind)
    for position, name in enumerate(names):
        object.__setattr__(instance, name, values[position])
    return instance
