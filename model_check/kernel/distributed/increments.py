"""Copies of the kernel tables, which are kept up to date by increments.

Compiled functions write to the tables all over, and keep no record of it. So the driver has a copy
of its own, and an increment is the difference to that.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple, TypeAlias

import numpy as np
import numpy.typing as npt

from model_check.kernel.engine.compiled import Int64s
from model_check.kernel.engine.layout import GroupTables, KernelTables, LabellingTables

_NESTED = {"symmetry": LabellingTables, "group": GroupTables}


class ArrayChange(NamedTuple):
    """New values in one table."""

    places: Int64s | None
    """Positions in the flattened table; None if it has grown, and is replaced."""
    values: npt.NDArray[Any]


TableIncrement: TypeAlias = dict[int, ArrayChange]
"""By the number of a table."""


class TableReplica:
    """A copy of the tables. Its arrays are writable, as those that the kernels are compiled for."""

    def __init__(self) -> None:
        self._arrays: dict[int, npt.NDArray[Any]] = {}

    def increment_to(self, tables: KernelTables) -> TableIncrement:
        """The changes that make this copy equal to ``tables``, with which they may share memory."""
        increment = {}
        for number, new in enumerate(_arrays_of(tables)):
            old = self._arrays.get(number)
            if old is None or old.shape != new.shape:
                increment[number] = ArrayChange(None, new)
            elif len(places := np.flatnonzero(old != new)):
                increment[number] = ArrayChange(places, new.take(places))
        return increment

    def apply(self, increment: TableIncrement) -> None:
        """Make these changes."""
        for number, (places, values) in increment.items():
            if places is None:
                self._arrays[number] = values.copy()
            else:
                self._arrays[number].put(places, values)

    def tables(self) -> KernelTables:
        """The tables, after at least one increment."""
        values = (each if each.ndim else each.item() for each in self._arrays.values())

        def fields(names: tuple[str, ...]) -> Iterator[Any]:
            for name in names:
                nested: Any = _NESTED.get(name)
                yield next(values) if nested is None else nested(*fields(nested._fields))

        return KernelTables(*fields(KernelTables._fields))


def _arrays_of(tables: tuple[object, ...]) -> Iterator[npt.NDArray[Any]]:
    for each in tables:
        if isinstance(each, tuple):
            yield from _arrays_of(each)
        else:
            yield np.asarray(each)
