"""Makes the actors of a Ray cluster the workers of the compiled breadth-first search.

The search itself (`model_check.kernel.engine.search`) runs unchanged in the process of the command,
the *driver*, and gets `ActorWorkers` in place of threads. Each `actor` owns a *partition* of the
states. In each *superstep*, the driver sends all actors the new entries of the transition tables,
has them expand a batch, and tells each where to fetch the successors that it owns.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, cast

import numpy as np
import ray

from model_check.kernel.distributed.actor import PartitionActor, StoredBatch
from model_check.kernel.distributed.connection import answers, end_actors, processors, start_actors
from model_check.kernel.distributed.increments import TablePublisher
from model_check.kernel.engine.ancestors import TargetRows
from model_check.kernel.engine.batches import keyed_places
from model_check.kernel.engine.compiled import Int32s, Int64s, UInt32s, UInt64s
from model_check.kernel.engine.prepared import source_stamp
from model_check.kernel.engine.storage import (
    HIGHEST_NUMBER,
    StatePartition,
    StorageBudget,
    StoredStates,
)
from model_check.kernel.engine.tables import distinct_misses
from model_check.kernel.engine.workers import AnyTables, ExpandedBatch, WorkerSetup
from model_check.kernel.explore import Budget, Figures
from model_check.support.machine import memory_used
from model_check.support.worker_processes import LOSS, ClusterUnavailable, WorkerLost


class RemotePartition(StoredStates):
    """A proxy for the states that one actor stores. The counters are kept in the driver, so that
    they survive the loss of the actor."""

    def __init__(self, actor: Any, width: int) -> None:
        self._actor = actor
        self.width = width
        self.stored = 0
        self.states = 0
        self.last: StoredBatch | None = None

    @property
    def bytes_used(self) -> int:
        return 0 if self.last is None else self.last.bytes_used

    def rows(self, places: Int64s) -> Int32s:
        return self._call(StatePartition.rows, places).copy()

    def parents_of(self, first: int, end: int) -> UInt32s:
        return self._call(StatePartition.parents_of, first, end)

    def widen(self, widths: Sequence[int]) -> bool:
        return self._call(StatePartition.widen, widths)

    def append(self, rows: Int32s, parents: UInt32s) -> bool:
        fits = self._call(StatePartition.append, rows, parents)
        self.stored += len(rows) if fits else 0
        return fits

    def reindex(self) -> None:
        self._call(StatePartition.reindex)

    def _call[T](self, method: Callable[..., T], *arguments: object) -> T:
        return cast(T, answers([self._actor.call.remote(method, *arguments)])[0])


class ActorWorkers:
    """`SearchWorkers` that are actors of the connected cluster.

    Raises:
        ClusterUnavailable: if a machine has another version of the engine.
    """

    def __init__(
        self, setup: WorkerSetup, tables: AnyTables, budget: Budget, found: Figures
    ) -> None:
        self._setup = setup
        self._counters = found.kernels
        self._deadline = budget.begun()[1]
        self._most = budget.max_states or HIGHEST_NUMBER
        self._room = StorageBudget(replace(budget, spill=None))  # for the tables
        self._tables = tables
        self._publisher = TablePublisher()
        self._misses = np.empty((0, 3), np.int64)
        """The table misses since the last increment."""
        self._published: int | None = None
        """`Tables.rounds` at that increment."""
        self._storing: dict[int, Any] = {}
        """For each actor that is storing successors: the Ray reference to its `StoredBatch`."""
        self._processors = processors()
        self._actors = start_actors(PartitionActor, setup.owners, setup)
        self.partitions = [RemotePartition(each, setup.group.nodes + 1) for each in self._actors]
        found.workers = setup.owners
        try:
            with self._deadline.phase("waiting for the workers on Ray"):
                self._begin(replace(budget, deadline=None))
        except BaseException:
            self.close()
            raise

    def _begin(self, budget: Budget) -> None:
        def check() -> None:
            self._deadline.check()
            if processors() < self._processors:  # some actors might never find a place
                raise WorkerLost(LOSS)

        identities = answers([actor.identify.remote() for actor in self._actors], check)
        for machine, stamp in identities:
            if stamp != source_stamp():
                raise ClusterUnavailable(
                    f"{machine} has another version of raft-ref: install the same one on all nodes"
                )
        one_a_machine = dict(zip(identities, self._actors, strict=True)).values()
        answers([actor.compile.remote() for actor in one_a_machine], check)
        begun = [
            actor.begin.remote(owner, budget, identities.count(identities[owner]))
            for owner, actor in enumerate(self._actors)
        ]
        answers(begun, check)

    def keyed_places(self, level: Sequence[range]) -> list[UInt64s]:
        calls = [
            actor.call.remote(keyed_places, places)
            for actor, places in zip(self._actors, level, strict=True)
        ]
        return answers(calls, self._deadline.check)

    def expand(
        self, batches: Sequence[Int64s], meanwhile: Callable[[], None]
    ) -> list[ExpandedBatch]:
        owners = self._setup.owners
        widths = self._tables.widths
        increment = self._publish()
        calls = [
            actor.expand.options(num_returns=1 + owners).remote(increment, _compact(batch))
            for actor, batch in zip(self._actors, batches, strict=True)
        ]
        # Each actor returns its report, and a parcel of successors for each owner. These are
        # references, so parcels go from actor to actor without passing through the driver.
        reports, *parcels = zip(*calls, strict=True)

        def begin_storing(*, in_turn: bool) -> None:
            for owner, actor in enumerate(self._actors):
                if in_turn:
                    self._await_stores()
                limit = self._spare() + self.partitions[owner].stored
                self._storing[owner] = actor.store.remote(list(parcels[owner]), widths, limit)

        # Near the state limit, actors store in turn, so that the limit is met exactly.
        may_be_near = self._most < HIGHEST_NUMBER and self._spare() < owners**2 * self._setup.room
        if not may_be_near:
            begin_storing(in_turn=False)
        meanwhile()
        results: list[ExpandedBatch] = answers(reports, self._deadline.check)
        if may_be_near:
            begin_storing(in_turn=sum(each.successors for each in results) > self._spare())
        self._misses = np.concatenate([self._misses, *(each.misses for each in results)])
        self._counters.supersteps += 1
        return results

    def predecessors(self, places: Sequence[range], targets: TargetRows) -> list[Int32s]:
        increment = self._publish()
        shared = ray.put(targets)
        calls = [
            actor.predecessors.remote(increment, own, shared)
            for actor, own in zip(self._actors, places, strict=True)
        ]
        return answers(calls, self._deadline.check)

    def _publish(self) -> object:
        """A Ray reference to the table changes since the last call; empty if nothing was missed."""
        tables = self._tables
        if self._published == tables.rounds:
            return {}
        self._published = tables.rounds
        misses = distinct_misses(self._misses)
        self._misses = misses[:0]
        increment = self._publisher.increment(tables.kernel_tables(), tables.rows_used(), misses)
        parts = (each for change in increment.values() for each in change)
        self._counters.table_bytes += sum(getattr(each, "nbytes", 0) for each in parts)
        return ray.put(increment)

    def _spare(self) -> int:
        return self._most - sum(partition.stored for partition in self.partitions)

    def _await_stores(self) -> None:
        reports: list[StoredBatch] = answers(list(self._storing.values()), self._deadline.check)
        for owner, report in zip(self._storing, reports, strict=True):
            partition = self.partitions[owner]
            partition.last = report
            partition.stored = report.stored
            partition.states += report.new_states
            self._counters.expanding += report.expanding
            self._counters.storing += report.storing
            self._counters.row_bytes += report.received
        self._storing.clear()

    def _reports(self) -> list[StoredBatch]:
        return [each.last for each in self.partitions if each.last is not None]

    def store(self, meanwhile: Callable[[], None]) -> str | None:
        meanwhile()
        self._await_stores()
        return next((each.why_full for each in self._reports() if each.why_full), None)

    def exhausted(self) -> str | None:
        of_actors = (each.exhausted for each in self._reports() if each.exhausted)
        return next(of_actors, self._room.exhausted([]))

    def memory_used(self) -> int:
        return memory_used() + sum(each.memory for each in self._reports())

    def close(self) -> None:
        end_actors(self._actors)


def _compact(batch: Int64s) -> range | Int64s:
    """Places as a range if they are consecutive: that needs no object in the store."""
    if len(batch) and (np.diff(batch) == 1).all():
        return range(batch[0], batch[-1] + 1)
    return batch
