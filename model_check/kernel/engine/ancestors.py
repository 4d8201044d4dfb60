"""Finds all states on shortest runs to a violation, so that the first such run can be chosen.

The parent of a stored state is whichever predecessor was expanded first, which depends on the
number of workers. The set of all its predecessors in the level before does not. So after a
violation, the search goes back level by level, from all states with a violating step, and collects
these *ancestors*. `runs.Runs.first_run_through` then takes the first action that leads to one.

Transitions are not stored, so rows must be expanded again. But a step changes the local state of at
most one node, and few rows agree with a target in all the others. A Bloom filter with one hash
function selects these. It only saves work: successors are compared with the targets in full.
"""

from collections.abc import Callable
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from model_check.kernel.engine.compiled import Int32s, UInt8s, UInt32s, compiled, natural

FILTER_SIZE = 1 << 16


class TargetRows(NamedTuple):
    """Rows whose predecessors are wanted."""

    keys: npt.NDArray[np.void]
    """The rows as strings of bytes, sorted."""
    components: Int32s
    """The distinct components in them."""
    codes: UInt32s
    """By local state: a random number, which is the same for all of an orbit."""
    sums: UInt8s
    """The Bloom filter, indexed by a sum of `codes`. It is set for each sum over all nodes but one
    of a target. For example, a target with the codes 3, 5 and 9 sets 8, 12 and 14."""

    def may_follow(self, rows: Int32s, local: Int32s) -> npt.NDArray[np.intp]:
        """The positions of the rows that pass the filter. ``local`` is that of `KernelTables`."""
        passed = np.zeros(len(rows), np.uint8)
        _filter_rows(rows, local, self.codes, self.sums, passed)
        return np.flatnonzero(passed)

    def among(self, rows: Int32s) -> npt.NDArray[np.intp]:
        """The positions of the rows that are targets."""
        likely = np.flatnonzero(np.isin(rows[:, :-1], self.components, kind="table").all(axis=1))
        keys = _keys_of(rows[likely])
        is_target = self.keys.take(self.keys.searchsorted(keys), mode="clip") == keys
        return likely.compress(is_target)


def target_rows(rows: Int32s, local: Int32s, orbit_of: Callable[[int], Int32s]) -> TargetRows:
    """``rows`` as targets. ``orbit_of`` gives the images of a local state."""
    locals_ = local[rows[:, :-1]]
    distinct = np.unique(locals_).tolist()
    codes = np.zeros(local.max() + 1, np.uint32)
    drawn = np.random.default_rng(0).integers(1, FILTER_SIZE, len(distinct))
    for each, code in zip(distinct, drawn, strict=True):
        if not codes[each]:
            orbit = orbit_of(each)
            codes[orbit[orbit < len(codes)]] = code
    sums = np.zeros(FILTER_SIZE, np.uint8)
    own = codes[locals_]
    sums[(own.sum(axis=1, keepdims=True) - own) % FILTER_SIZE] = 1
    return TargetRows(np.sort(_keys_of(rows)), np.unique(rows[:, :-1]), codes, sums)


def _keys_of(rows: Int32s) -> npt.NDArray[np.void]:
    return rows.view(np.dtype((np.void, rows.shape[1] * rows.itemsize))).ravel()


@compiled
def _filter_rows(rows: Int32s, local: Int32s, codes: UInt32s, sums: UInt8s, passed: UInt8s) -> None:
    for at in range(rows.shape[0]):
        total = 0
        for node in range(rows.shape[1] - 1):
            total += codes[natural(local[natural(rows[at, node])])]
        for node in range(rows.shape[1] - 1):
            others = total - codes[natural(local[natural(rows[at, node])])]
            passed[at] |= sums[others & (FILTER_SIZE - 1)]
