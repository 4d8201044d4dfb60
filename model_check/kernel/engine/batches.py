"""Divides a level of the compiled search into batches, by the contents of its rows.

With eager steps, the states that a search finds depend on how its values are numbered: that decides
which row represents an orbit, and which of its eager steps comes first. Values are numbered as the
batches miss them. So each batch must be the same set of rows, however many partitions there are.

The rows are sorted by the memory of the properties, and then by their first component. Neighbours
then read mostly the same entries of the tables, which are still in the processor's cache.
"""

from collections.abc import Sequence

import numpy as np

from model_check.kernel.engine.compiled import Int64s, UInt64s
from model_check.kernel.engine.storage import CHUNK, StoredStates


def keyed_places(partition: StoredStates, places: range) -> UInt64s:
    """``places``, each with the key of its row in its upper 32 bits, in ascending order."""
    keyed = np.arange(places.start, places.stop, dtype=np.uint64)
    for first in range(0, len(keyed), CHUNK):
        some = keyed[first : first + CHUNK]
        rows = partition.rows(some.view(np.int64)).view(np.uint32)
        keys = rows[:, -1] << 16 | rows[:, 0] & 0xFFFF
        some |= keys.astype(np.uint64) << 32
    keyed.sort()
    return keyed


def batches_by_key(level: Sequence[UInt64s], count: int) -> list[Sequence[Int64s]]:
    """The `keyed_places` of all partitions as ``count`` batches of places, of about equal size."""
    keys = np.concatenate([(keyed >> 32).astype(np.uint32) for keyed in level])
    keys.sort()
    bounds = keys[np.arange(1, count) * len(keys) // count].astype(np.uint64) << 32
    parts = [
        np.split((keyed & 0xFFFFFFFF).view(np.int64), keyed.searchsorted(bounds)) for keyed in level
    ]
    return list(zip(*parts, strict=True))
