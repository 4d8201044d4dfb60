"""Allocates the scratch arrays of one worker of the compiled search.

Compiled code may not allocate, so these are made once, at their full size. The worker writes the
successors of its states there, sorted by the worker that will store them, and its *misses*: the
table entries that it has lacked. `layout.Buffers` describes each array. Their sizes depend on the
symmetry *group*, the renamings of nodes and values under which states count as equal.
"""

from typing import NamedTuple

import numpy as np

from model_check.kernel.engine.compiled import Int64s
from model_check.kernel.engine.layout import NO_PARENT, NO_VIOLATION, Buffers, LabellingBuffers
from model_check.kernel.engine.symmetry import RenamingGroup

MOST_MISSES = 1 << 20
"""The number of misses that a worker can record in one phase."""


class GroupShape(NamedTuple):
    """The sizes of a symmetry group, which determine those of the buffers."""

    nodes: int
    renamings: int
    is_large: bool


def shape_of(group: RenamingGroup) -> GroupShape:
    """The sizes of ``group``."""
    return GroupShape(group.origins.shape[1], len(group), group.is_large)


def worker_buffers(group: GroupShape, workers: int, portion: int, room: int) -> Buffers:
    """The buffers of one worker, for ``portion`` rows and ``room`` successors for each owner."""
    width = group.nodes + 1
    return Buffers(
        rows=np.empty((workers, room, width), np.int32),
        parents=np.empty((workers, room), np.uint32),
        hashes=np.empty((workers, room), np.uint64),
        stabilizers=np.empty((workers, room), np.int32),
        counts=np.zeros(workers, np.int64),
        misses=np.empty((MOST_MISSES, 3), np.int64),
        deferred=np.empty(portion, np.int64),
        reached=np.zeros(2, np.int64),
        violation=np.array([NO_VIOLATION, NO_PARENT], np.int64),
        ranks=np.full(portion, NO_VIOLATION, np.int32),
        enabled=np.empty(((width - 1) ** 2, 4), np.int64),
        scratch=np.empty((2, width), np.int32),
        counts_before=np.empty(workers, np.int64),
        labelling=labelling_buffers(group),
    )


def labelling_buffers(group: GroupShape) -> LabellingBuffers:
    """The buffers to label one row after the other."""
    nodes = group.nodes
    return LabellingBuffers(
        misses=np.empty((MOST_MISSES if group.is_large else 0, 3), np.int64),
        missed=np.zeros(1, np.int64),
        colours=np.empty(nodes, np.int64),
        twins=np.empty(nodes, np.int64),
        blocks=np.empty((nodes + 1, group.renamings), np.int64),
    )


def take_misses(buffers: LabellingBuffers) -> Int64s:
    """Remove the misses from ``buffers``. The result is valid until these are used again."""
    misses = buffers.misses[: buffers.missed[0]]
    buffers.missed[0] = 0
    return misses
