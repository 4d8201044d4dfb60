"""The workers of a search: what the search asks of them, and the threads that do it by default."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass
from typing import NamedTuple, Protocol, TypeAlias, TypeVar

import numpy as np

from model_check.kernel.contracts import ContractError
from model_check.kernel.engine.buffers import GroupShape, take_misses, worker_buffers
from model_check.kernel.engine.compiled import Int64s
from model_check.kernel.engine.kernels import expand
from model_check.kernel.engine.layout import Buffers, KernelTables
from model_check.kernel.engine.storage import (
    HIGHEST_NUMBER,
    StatePartition,
    StorageBudget,
    StoredStates,
)
from model_check.kernel.explore import Budget, Figures
from model_check.kernel.machine import memory_used

A = TypeVar("A")
T = TypeVar("T")


@dataclass(frozen=True, slots=True, kw_only=True)
class WorkerSetup:
    """All that a worker knows of the search, besides the tables."""

    group: GroupShape
    owners: int
    batch: int
    room: int
    keeps_delivered: bool
    forget: bool
    eager: bool


class ExpandedBatch(NamedTuple):
    """The result of expanding a batch, besides the successors."""

    left: Int64s
    """The places that remain to be expanded."""
    misses: Int64s
    transitions: int
    successors: int
    reached: int
    violation: list[int]
    """Both as in `Buffers`."""


class SearchWorkers(Protocol):
    """The owners of the partitions. A *superstep* is `expand`, then `store`.

    Raises:
        WorkerLost: from any method but `close` and `memory_used`, and from the partitions.
    """

    @property
    def partitions(self) -> Sequence[StoredStates]:
        """By owner."""

    def expand(
        self, tables: KernelTables, widths: Sequence[int], batches: Sequence[Int64s]
    ) -> list[ExpandedBatch]:
        """Expand a batch of each partition. ``widths`` suffice for the successors."""

    def store(self) -> str | None:
        """Finish storing the successors. Returns why some had no room, as in "stopped by ..."."""

    def exhausted(self) -> str | None:
        """See `StorageBudget.exhausted`."""

    def memory_used(self) -> int:
        """Bytes of memory of all processes of the search."""

    def close(self) -> None:
        """End the workers."""


StartWorkers: TypeAlias = Callable[[WorkerSetup, Budget, Figures], SearchWorkers]
"""Starts workers, which add the time of their kernels to the figures."""


def expand_batch(
    setup: WorkerSetup,
    tables: KernelTables,
    buffers: Buffers,
    partition: StatePartition,
    owner: int,
    batch: Int64s,
) -> ExpandedBatch:
    """Replace the rows in ``buffers`` by the successors of the places in ``batch``.

    Raises:
        ContractError: if those of a single state do not fit.
    """
    buffers.counts[:] = 0
    taken, deferred, missed, transitions = expand(
        tables,
        buffers,
        partition.rows(batch),
        batch,
        owner,
        setup.keeps_delivered,
        setup.forget,
        setup.group.renamings,
        setup.eager,
    )
    if len(batch) and not taken and not missed and not buffers.counts.any():
        raise ContractError(f"more than {setup.room} actions are possible in one state")
    return ExpandedBatch(
        left=np.concatenate((buffers.deferred[:deferred], batch[taken:])),
        misses=np.concatenate((buffers.misses[:missed], take_misses(buffers.labelling))),
        transitions=transitions,
        successors=int(buffers.counts.sum()),
        reached=int(buffers.reached[0]),
        violation=buffers.violation.tolist(),
    )


class ThreadWorkers:
    """`SearchWorkers` that are threads of this process, and read each other's buffers."""

    def __init__(self, setup: WorkerSetup, budget: Budget, found: Figures) -> None:
        self._setup, self._counters = setup, found.kernels
        self._most = budget.max_states or HIGHEST_NUMBER
        self._room = StorageBudget(budget)
        self.partitions = self._room.partitions(setup.group.nodes + 1, setup.owners, setup.owners)
        self._buffers = [
            worker_buffers(setup.group, setup.owners, setup.batch, setup.room)
            for _ in self.partitions
        ]
        self._widths: Sequence[int] = ()
        self._pool = ThreadPoolExecutor(found.workers)

    def expand(
        self, tables: KernelTables, widths: Sequence[int], batches: Sequence[Int64s]
    ) -> list[ExpandedBatch]:
        """Let each thread expand its batch into its buffers."""

        def work(owner: int, batch: Int64s) -> ExpandedBatch:
            buffers, partition = self._buffers[owner], self.partitions[owner]
            return expand_batch(self._setup, tables, buffers, partition, owner, batch)

        self._widths = widths
        results, seconds = in_parallel(self._pool, work, batches)
        self._counters.expanding += seconds
        return results

    def store(self) -> str | None:
        """Let each partition store its rows from all buffers."""
        offered = sum(int(buffers.counts.sum()) for buffers in self._buffers)
        owners, renamings = range(self._setup.owners), self._setup.group.renamings

        def store(_: int, in_turn: Iterable[int]) -> bool:
            is_complete = True
            for owner in in_turn:
                partition = self.partitions[owner]
                limit = self._spare() + partition.stored
                is_complete &= partition.widen(self._widths) and all(
                    partition.insert(found, owner, limit, renamings) for found in self._buffers
                )
            return is_complete

        # Near the budget, one after the other, so that exactly as many are stored as it allows.
        # Never on this thread, where an interrupt could leave rows half widened.
        tasks = [list(owners)] if offered > self._spare() else [[owner] for owner in owners]
        complete, seconds = in_parallel(self._pool, store, tasks)
        self._counters.storing += seconds
        return None if all(complete) else self._room.why_full(self.partitions, len(owners))

    def _spare(self) -> int:
        return self._most - sum(partition.stored for partition in self.partitions)

    def exhausted(self) -> str | None:
        """See `StorageBudget.exhausted`."""
        return self._room.exhausted(self.partitions)

    def memory_used(self) -> int:
        """Bytes of memory of this process."""
        return memory_used()

    def close(self) -> None:
        """End the threads. The partitions can still be read."""
        self._pool.shutdown()


def in_parallel(
    pool: ThreadPoolExecutor, work: Callable[[int, A], T], arguments: Iterable[A]
) -> tuple[list[T], float]:
    """Call ``work`` with each argument and its number, and wait for all, even after an interrupt.

    Returns the results, and the processor seconds of all calls.
    """

    def timed(number: int, argument: A) -> tuple[T, float]:
        started = time.thread_time()
        return work(number, argument), time.thread_time() - started

    futures = [pool.submit(timed, *each) for each in enumerate(arguments)]
    try:
        wait(futures)
    except KeyboardInterrupt:
        wait(futures)
        raise
    results = [future.result() for future in futures]
    return [result for result, _ in results], sum(seconds for _, seconds in results)
