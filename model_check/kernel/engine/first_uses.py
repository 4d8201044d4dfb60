"""Finds, for each distinct step of a single node, the first global state of a search that enables
it.

A search stores states breadth-first, so the run to that state is a shortest one.
`model_check.raft.cover` uses this to make a few short runs that together take every step.
"""

from collections.abc import Hashable, Iterator
from itertools import product
from typing import NamedTuple

import numpy as np

from model_check.kernel.engine.search import CompiledSearch
from spec.property_forms import NodeNumber


class FirstUse[S: Hashable, M: Hashable](NamedTuple):
    """The first stored state in which a node has a given local state and can receive
    ``message``."""

    place: int
    """The number of that stored state."""
    node: NodeNumber
    state: S
    message: M | None
    """None for the events of the environment."""


def first_uses[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    search: CompiledSearch[S, E, O, M, Q, H],
) -> Iterator[FirstUse[S, M]]:
    """The first uses in a search that has run with one worker, in no particular order.

    With symmetry reduction, each of them also represents its renamings.
    """
    (partition,) = search.partitions  # States are numbered in the order in which they are found.
    tables = search.tables
    rows = partition.rows(np.arange(partition.stored))[:, :-1]
    known = tables.kernel_tables()
    locals_ = known.local[rows]
    for node in range(1, rows.shape[1] + 1):
        numbers, places = np.unique(locals_[:, node - 1], return_index=True)
        for number, place in zip(numbers.tolist(), places.tolist(), strict=True):
            yield FirstUse(place, node, tables.local_state(number), None)
    for node, sender in product(range(1, rows.shape[1] + 1), repeat=2):
        inboxes = known.inbox[rows[:, sender - 1], node - 1].astype(np.int64)
        # The receiver's local state, and the messages that it may get from the sender, as one key.
        pairs = locals_[:, node - 1].astype(np.int64) << 32 | inboxes
        numbers, places = np.unique(pairs, return_index=True)
        for number, place in zip(numbers.tolist(), places.tolist(), strict=True):
            state = tables.local_state(number >> 32)
            for message in tables.deliverable(number & 0xFFFFFFFF):
                yield FirstUse(place, node, state, message)
