"""One worker of a breadth-first search that is spread over a Ray cluster.

Each state belongs to one worker, by its hash; those of a worker are its *partition*. A state is a
*row* of numbers (`model_check.kernel.engine`). In each *superstep*, the `driver` has every
`PartitionActor` expand a batch of its rows. The actor sends the successors that others own to them,
in a `Parcel` each, and stores the new rows among those that it gets.
"""

import socket
import time
from collections.abc import Callable, Sequence
from copy import deepcopy
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np
import ray

from model_check.kernel.distributed.increments import TableIncrement, TableReplica
from model_check.kernel.engine.ancestors import TargetRows
from model_check.kernel.engine.buffers import worker_buffers
from model_check.kernel.engine.compiled import Int32s, Int64s, UInt32s, UInt64s
from model_check.kernel.engine.prepared import prepare, source_stamp
from model_check.kernel.engine.storage import StorageBudget
from model_check.kernel.engine.tables import distinct_misses
from model_check.kernel.engine.workers import WorkerSetup, expand_batch, predecessors_in
from model_check.kernel.explore import Budget
from model_check.support.deadline import Deadline
from model_check.support.machine import memory_limit, memory_used


class Parcel(NamedTuple):
    """The successors that one actor has found for another: the first columns of `Buffers`."""

    rows: Int32s
    parents: UInt32s
    hashes: UInt64s
    stabilizers: Int32s


class StoredBatch(NamedTuple):
    """The report of an actor at the end of a superstep."""

    stored: int
    new_states: int
    bytes_used: int
    memory: int
    why_full: str | None
    exhausted: str | None
    """``why_full`` and ``exhausted`` are the results of these methods of `StorageBudget`."""
    expanding: float
    storing: float
    """``expanding`` and ``storing`` are processor seconds in this superstep."""
    received: int
    """The bytes of its parcels."""


class PartitionActor:
    """A partition, a copy of the tables, and buffers. Ray runs the driver's calls in order."""

    def __init__(self, setup: WorkerSetup) -> None:
        self._setup = setup
        self._replica = TableReplica()
        self._buffers = worker_buffers(setup.group, setup.owners, setup.portion, setup.room)
        self._inbox = worker_buffers(setup.group, 1, 0, setup.room)
        self._expanding = 0.0

    def identify(self) -> tuple[str, str]:
        """The name of this machine, and the version of the engine on it."""
        return socket.gethostname(), source_stamp()

    def compile(self) -> None:
        """Compile the kernels, unless this machine has them."""
        prepare(Deadline())

    def begin(self, owner: int, budget: Budget, sharing: int) -> None:
        """Create the partition. By default, it gets one of ``sharing`` parts of the memory."""
        memory = budget.max_memory or memory_limit(None) // sharing
        setup = self._setup
        self._owner = owner
        self._room = StorageBudget(replace(budget, max_memory=memory))
        (self._partition,) = self._room.partitions(setup.group.nodes + 1, 1, setup.owners)

    def call[T](self, method: Callable[..., T], *arguments: object) -> T:
        """Call a method of the partition."""
        writable = (each.copy() if isinstance(each, np.ndarray) else each for each in arguments)
        return method(self._partition, *writable)

    def expand(self, increment: TableIncrement, batch: range | Int64s) -> tuple[object, ...]:
        """Returns an `ExpandedBatch`, then by owner a `Parcel`; None for this actor itself."""
        self._replica.apply(increment)
        tables = self._replica.tables()
        buffers = self._buffers
        started = time.thread_time()
        places = np.arange(batch.start, batch.stop) if isinstance(batch, range) else batch.copy()
        result = expand_batch(self._setup, tables, buffers, self._partition, self._owner, places)
        self._expanding = time.thread_time() - started
        columns = [getattr(buffers, name) for name in Parcel._fields]
        parcels = (
            None if owner == self._owner else Parcel(*(each[owner, :count] for each in columns))
            for owner, count in enumerate(buffers.counts)
        )
        return result._replace(misses=distinct_misses(result.misses)), *parcels

    def predecessors(self, increment: TableIncrement, places: range, targets: TargetRows) -> Int32s:
        """See `predecessors_in`."""
        self._replica.apply(increment)
        tables = self._replica.tables()
        writable = deepcopy(targets)
        return predecessors_in(
            self._setup, tables, self._buffers, self._partition, places, writable
        )

    def store(self, parcels: list[Any], widths: Sequence[int], limit: int) -> StoredBatch:
        """Store the rows of the parcels with these references, up to ``limit`` rows in total."""
        partition = self._partition
        renamings = self._setup.group.renamings
        ray.wait(parcels, num_returns=len(parcels), timeout=0)  # begins to fetch all of them
        before = partition.states
        seconds = 0.0
        received = 0
        fits = partition.widen(widths)
        for sender, reference in enumerate(parcels):
            # Its own successors are still in its buffers. Those of others come as a parcel.
            buffers = self._buffers
            place = sender
            if sender != self._owner:
                buffers = self._inbox
                place = 0
                received += self._receive(ray.get(reference))
            started = time.thread_time()
            fits = fits and partition.insert(buffers, place, limit, renamings)
            seconds += time.thread_time() - started
        return StoredBatch(
            stored=partition.stored,
            new_states=partition.states - before,
            bytes_used=partition.bytes_used,
            memory=memory_used(),
            why_full=None if fits else self._room.why_full([partition], self._setup.owners),
            exhausted=self._room.exhausted([partition]),
            expanding=self._expanding,
            storing=seconds,
            received=received,
        )

    def _receive(self, parcel: Parcel) -> int:
        """Copy a parcel to the inbox, and return its size.

        Ray's arrays are read-only, and numba would compile the kernels again for these.
        """
        self._inbox.counts[0] = len(parcel.rows)
        for name, column in parcel._asdict().items():
            getattr(self._inbox, name)[0, : len(column)] = column
        return sum(column.nbytes for column in parcel)
