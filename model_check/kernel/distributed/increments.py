"""Copies of the kernel tables, which are kept up to date by increments.

The compiled search looks up its steps in tables that grow as it goes. On a Ray cluster, only the
`driver` fills them, after a worker has reported a *miss*, a lookup without an entry. It sends the
changes, an *increment*, to the copy that each worker has.

Compiled functions keep no record of what they write. The two largest tables need none: `entries`
only grows at its end, and the new keys of `received` are among the misses of the workers. For
the others, the driver keeps a copy, and sends the difference to that.
"""

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from model_check.kernel.engine.compiled import UNKNOWN, Int64s
from model_check.kernel.engine.growing import APPEND_ONLY
from model_check.kernel.engine.hash_tables import put_all, slots_with
from model_check.kernel.engine.layout import (
    MISS_RECEIVED,
    GroupTables,
    KernelTables,
    LabellingTables,
)

type _Array = npt.NDArray[Any]

_NESTED = {"symmetry": LabellingTables, "group": GroupTables}


class ArrayChange(NamedTuple):
    """New values in one table."""

    shape: tuple[int, ...]
    places: slice | Int64s | None
    """Positions in the flattened table; None for `received`, whose rows have keys."""
    values: _Array


type TableIncrement = dict[str, ArrayChange]
"""The changes to the tables, by table name."""


class TableReplica:
    """A copy of the tables. Its arrays are writable, as those that the kernels are compiled for."""

    def __init__(self) -> None:
        self._arrays: dict[str, _Array] = {}

    def apply(self, increment: TableIncrement) -> None:
        """Make these changes."""
        for name, (shape, places, values) in increment.items():
            array = self.grown(name, shape, values.dtype)
            if places is None:
                put_all(array, values.copy())
            else:
                array.reshape(-1)[places] = values

    def grown(self, name: str, shape: tuple[int, ...], dtype: np.dtype[Any]) -> _Array:
        """A table, extended to ``shape`` by `UNKNOWN`."""
        old = self._arrays.get(name)
        if old is None or old.shape != shape:
            new = self._arrays[name] = np.full(shape, np.array(UNKNOWN).astype(dtype))
            if old is not None and name == "received":
                put_all(new, old)
            elif old is not None:
                new[: len(old)] = old
        return self._arrays[name]

    def tables(self) -> KernelTables:
        """The tables, after at least one increment."""

        def value(name: str, kind: Any) -> Any:
            if kind is not None:
                return kind(*(value(each, _NESTED.get(each)) for each in kind._fields))
            return self._arrays[name] if self._arrays[name].ndim else self._arrays[name].item()

        return KernelTables(*value("", KernelTables))


class TablePublisher:
    """Makes the increments. Each replica must apply all of them, in order."""

    def __init__(self) -> None:
        self._copy = TableReplica()
        self._sent: dict[str, tuple[tuple[int, ...], int]] = {}
        """By table: its shape at the last increment, and the number of values in use."""
        self._awaited = np.empty((0, 2), np.int64)
        """The keys of `received` that were missed, and are not filled in yet."""

    def increment(
        self, tables: KernelTables, used: Mapping[str, int], misses: Int64s
    ) -> TableIncrement:
        """The changes since the last call, after which the workers had these ``misses``.

        ``used`` is the number of rows in use, where that is known.
        """
        increment = {}
        for name, array in _arrays_of(tables):
            shape, before = self._sent.get(name, (None, 0))
            values = (array[: used[name]] if name in used else array).reshape(-1)
            if name == "received":
                rows = self._new_rows(array, None if shape is None else misses)
                change = ArrayChange(array.shape, None, rows)
            elif name in APPEND_ONLY:
                change = ArrayChange(array.shape, slice(before, len(values)), values[before:])
            else:
                old = self._copy.grown(name, array.shape, array.dtype).reshape(-1)
                places = np.flatnonzero(old[: len(values)] != values)
                change = ArrayChange(array.shape, places, values[places])
                old[places] = change.values
            if len(change.values) or shape != array.shape:
                increment[name] = change
            self._sent[name] = array.shape, len(values)
        return increment

    def _new_rows(self, received: Int64s, misses: Int64s | None) -> Int64s:
        if misses is None:
            return received.compress(received[:, 0] != UNKNOWN, axis=0)
        keys = np.concatenate((self._awaited, misses[misses[:, 0] == MISS_RECEIVED, 1:]))
        slots = slots_with(received, keys)
        is_filled = slots[:, 0] != UNKNOWN
        self._awaited = keys[~is_filled]
        return slots.compress(is_filled, axis=0)


def _arrays_of(tables: NamedTuple) -> Iterator[tuple[str, _Array]]:
    for name, each in tables._asdict().items():
        if name in _NESTED:
            yield from _arrays_of(each)
        else:
            yield name, np.asarray(each)
