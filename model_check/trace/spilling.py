"""Dictionaries and lists that move their older items to a temporary file.

The checker of *traces*, a real Raft cluster's logs of its steps, uses them so that millions of
steps fit into memory.

Nothing of a trace can be forgotten: a message may arrive at any time after it was sent, and a
server that restarts may apply its first entry again. But old items are rarely needed. So the newest
stay in memory, and the others move to an SQLite database that is deleted with the collection. A
short trace never creates one.
"""

import io
import pickle
import sqlite3
import weakref
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import fields, is_dataclass
from functools import cache
from itertools import chain, islice
from typing import Any

ITEMS_IN_MEMORY = 4096
"""About the number of items that a dictionary keeps in memory."""
BLOCK = 64
"""The number of neighbouring indexes whose items spill together."""
PAGE = 1024
"""The number of items of a `SpillingList` that are written and read together."""


class _TemporaryFile:
    """An SQLite table of values by the ``repr`` of their keys, created on the first `store`.

    Raises:
        sqlite3.OperationalError: if the file cannot be written.
    """

    def __init__(self) -> None:
        self._database: sqlite3.Connection | None = None

    def get(self, key: object) -> Any:
        """The value of ``key``; None if it has none."""
        if self._database is None:
            return None
        query = "SELECT value FROM items WHERE key = ?"
        row = self._database.execute(query, [repr(key)]).fetchone()
        return row and pickle.loads(row[0])  # noqa: S301 - only this process has the file

    def store(self, items: Iterable[tuple[object, object]]) -> None:
        """Set the values of some keys."""
        if self._database is None:
            # The garbage collector may close it from any thread.
            self._database = sqlite3.connect("", check_same_thread=False)
            weakref.finalize(self, self._database.close)
            self._database.execute("CREATE TABLE items (key TEXT PRIMARY KEY, value BLOB)")
        rows = [(repr(key), _pickled(value)) for key, value in items]
        self._database.executemany("INSERT OR REPLACE INTO items VALUES (?, ?)", rows)


class SpillingDict[K, V]:
    """A dictionary. Keys are equal if their ``repr`` is; values are never None, and never
    mutated."""

    def __init__(self, in_memory: int | None = None) -> None:
        self._in_memory = in_memory or ITEMS_IN_MEMORY
        self._recent: dict[K, V] = {}
        self._file = _TemporaryFile()

    def get(self, key: K, /) -> V | None:
        """The value of ``key``; None if it has none."""
        value: V | None = self._recent.get(key)
        return self._file.get(key) if value is None else value

    def __getitem__(self, key: K) -> V:
        value = self.get(key)
        if value is None:
            raise KeyError(key)
        return value

    def __setitem__(self, key: K, value: V) -> None:
        self._recent[key] = value
        if len(self._recent) > self._in_memory:
            older = list(islice(self._recent, len(self._recent) // 2))
            self._file.store((each, self._recent.pop(each)) for each in older)

    def setdefault(self, key: K, value: V) -> V:
        """The value of ``key``, which becomes ``value`` if it has none."""
        known = self.get(key)
        if known is None:
            known = self[key] = value
        return known


class Blocks[K, V](dict[Hashable, dict[K, V]]):
    """A dictionary of small dictionaries (*blocks*), which are created on demand and spill whole.
    Look a block up again before each change: an older reference may point to an evicted copy."""

    def __init__(self) -> None:
        self._file = _TemporaryFile()

    def __missing__(self, name: Hashable) -> dict[K, V]:
        if len(self) > ITEMS_IN_MEMORY // BLOCK:
            older = list(islice(self, len(self) // 4 + 1))
            self._file.store((each, self[each]) for each in older if self[each])
            for each in older:
                del self[each]
        block: dict[K, V] = self._file.get(name) or {}
        self[name] = block
        return block


class NumberedDict[K, V]:
    """A dictionary whose keys are numbers, such as indexes, or tuples that begin with one. Keys
    with neighbouring numbers spill together, which is much faster than one by one."""

    def __init__(self) -> None:
        self._blocks: Blocks[K, V] = Blocks()

    def get(self, key: Any, /) -> V | None:
        """The value of ``key``; None if it has none."""
        return self._blocks[(key[0] if type(key) is tuple else key) // BLOCK].get(key)

    def __setitem__(self, key: Any, value: V) -> None:
        self._blocks[(key[0] if type(key) is tuple else key) // BLOCK][key] = value

    def setdefault(self, key: Any, value: V) -> V:
        """The value of ``key``, which becomes ``value`` if it has none."""
        return self._blocks[(key[0] if type(key) is tuple else key) // BLOCK].setdefault(key, value)


class SpillingList[V]:
    """A list that grows at its end, and is read page by page. An item may count as several."""

    def __init__(self, items: Iterable[V] = ()) -> None:
        self._full: SpillingDict[int, list[V]] = SpillingDict(in_memory=2)
        self._last: list[V] = []
        self._length = self._in_full = 0
        self.pages = 1
        """The number of pages; the last one may be empty."""
        for item in items:
            self.append(item)

    def append(self, item: V, count: int = 1) -> None:
        """Add ``item`` at the end. It counts as ``count`` items towards the length and the page."""
        self._last.append(item)
        self._length += count
        if self._length - self._in_full >= PAGE:
            self._full[self.pages - 1], self._last = self._last, []
            self.pages = self.pages + 1
            self._in_full = self._length

    def page(self, number: int) -> Sequence[V]:
        """The items of a page, from 0."""
        return self._last if number == self.pages - 1 else self._full[number]

    def __iter__(self) -> Iterator[V]:
        return chain.from_iterable(map(self.page, range(self.pages)))

    def __len__(self) -> int:
        return self._length


def _pickled(value: object) -> bytes:
    _DataclassPickler(file := io.BytesIO()).dump(value)
    return file.getvalue()


class _DataclassPickler(pickle.Pickler):
    """A pickler that caches the field names of dataclasses. The default looks them up for each
    frozen instance, which costs a third of the time to check a long trace."""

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
