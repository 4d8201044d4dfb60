"""The compiled search: breadth-first, level by level, in batches.

For each batch, every worker expands rows of its own partition into buffers (`kernels.expand`); the
tables are extended by what was missing; then every worker stores the rows that it owns
(`insertion.insert`). Between these phases, all workers wait for each other, so none ever reads what
another one writes. See `model_check.kernel.engine` for the whole picture.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass
from typing import Generic, TypeVar

import numpy as np

from model_check.kernel.contracts import ContractError
from model_check.kernel.engine.beam import chosen
from model_check.kernel.engine.buffers import take_misses, worker_buffers
from model_check.kernel.engine.compiled import Int64s
from model_check.kernel.engine.kernels import expand
from model_check.kernel.engine.layout import NO_PARENT, NO_VIOLATION, KernelTables
from model_check.kernel.engine.rows import hash_row
from model_check.kernel.engine.runs import Runs
from model_check.kernel.engine.storage import StatePartition, cores, memory_available, memory_used
from model_check.kernel.engine.symmetry import RenamingGroup
from model_check.kernel.engine.tables import Tables
from model_check.kernel.explore import (
    AsymmetryError,
    Beam,
    Budget,
    Exploration,
    Figures,
    verdict,
)
from model_check.kernel.network import Q
from model_check.kernel.node import M
from model_check.kernel.system import System
from spec.property_forms import E, H, O, S

A = TypeVar("A")
T = TypeVar("T")

BATCH = 1 << 14
"""The number of rows that a worker expands before the successors are stored."""
GENERATORS_OF_BATCH = 120
"""With more generators than this, batches are smaller, since each row takes longer and the deadline
is only checked between batches."""
ROOM = 1 << 19
"""The number of rows in a worker's buffer for one owner."""
SHARE_OF_MEMORY = 0.75
"""The share of the free memory that is used by default."""
HIGHEST_NUMBER = NO_PARENT - 1
"""State numbers have 32 bits."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EngineOptions:
    """How to explore. No option changes the verdict, except that a beam search may miss violations.

    Raises:
        ValueError: if there is less than one worker.
    """

    workers: int | None = None
    """The number of threads; None for one for each processor."""
    symmetry: bool | None = None
    """Whether to use symmetry reduction; None for wherever it is possible."""
    eager: bool = False
    """Whether to use confluence reduction, which takes invisible steps first: see `layout.EAGER`.
    """
    forget: bool = False
    """Whether to drop messages that can no longer affect their receiver: see `kernels.prune`."""
    beam: Beam | None = None
    """The beam search to use; None for a complete search."""

    def __post_init__(self) -> None:
        if self.workers is not None and self.workers < 1:
            raise ValueError(f"workers must be at least 1, not {self.workers}")


class CompiledSearch(Generic[S, E, O, M, Q, H]):
    """One exploration.

    A state has a number, which is its place in its partition times the number of partitions, plus
    the number of the partition.
    """

    def __init__(
        self,
        system: System[S, E, O, M, Q, H],
        group: RenamingGroup,
        options: EngineOptions,
        budget: Budget,
        on_progress: Callable[[Figures], None],
    ) -> None:
        self.found: Exploration[E, M] = Exploration(violation=system.initial_violation())
        self._started = time.monotonic()
        self._system = system
        self._budget, self._deadline = budget.begun()
        self.tables = Tables(
            system, group, prunes=options.forget, check_deadline=self._deadline.check
        )
        self._group = group
        self._batch = BATCH * GENERATORS_OF_BATCH // max(len(group.generators), GENERATORS_OF_BATCH)
        self._options = options
        workers = options.workers or cores()
        self._on_progress = on_progress
        self._memory = budget.max_memory or int(SHARE_OF_MEMORY * memory_available())
        width = system.node.count + 1
        size, most = self._memory // workers, HIGHEST_NUMBER // workers
        self.partitions = [StatePartition(width, size, most) for _ in range(workers)]
        self.runs = Runs(system, self.tables, self.partitions)
        self._buffers = [worker_buffers(group, workers, BATCH, ROOM) for _ in range(workers)]
        self._pool = ThreadPoolExecutor(workers)
        self._expanded = 0
        self._transitions = 0
        self._skipped = 0
        """The number of states that the beam search did not expand."""
        self._violation = (NO_VIOLATION, NO_PARENT)
        """The lowest rank of a violation, and the number of the state where the violating step
        starts."""
        self._checked = [0] * workers
        """By partition: the number of states on which the global properties were checked."""
        self._global_violations = 0
        if system.monitor.has_global_properties:
            self.found.notes.append(
                "a global property was evaluated on every single state, which is slow"
            )

    def run(self) -> Exploration[E, M]:
        """Search until the end, and return the result."""
        found = self.found
        try:
            self._store_initial()
            self._search()
            if found.stopped_by is None:
                self._check_assumptions()
        except KeyboardInterrupt as interrupt:
            found.stopped_by = self._deadline.interrupted(interrupt)
        finally:
            self._pool.shutdown()
        if self._skipped and found.stopped_by is None and self._violation[0] == NO_VIOLATION:
            found.stopped_by = f"the width of the beam, which skipped {self._skipped:,} states"
        if self._violation[0] < NO_VIOLATION:
            with self._deadline.finishing():
                found.violation, found.actions = self.runs.run_to_violation(*self._violation)
            found.depth = len(found.actions)
        self._update_figures()
        found.verdict = verdict(found)
        return found

    def _check_assumptions(self) -> None:
        """Check the contracts that the search relied on, as far as that is possible.

        Raises:
            ContractError: if a step has another result when it is repeated.
            MistakenClaim: if a claim that a reduction relied on is wrong.
            OutOfTime: at the deadline.
        """
        steps = self.tables.steps
        with self._deadline.phase("repeating some steps"):
            steps.check_pure(self._deadline.check)
        if self._options.eager:
            steps.check_simulations()
        if self._options.forget:
            with self._deadline.phase("checking that dead messages stay dead"):
                steps.check_dead_messages()

    def _store_initial(self) -> None:
        row, stabilizer = self.tables.canonical(self.tables.row(self._system.initial()))
        if stabilizer < len(self._group):
            raise AsymmetryError("the nodes do not all start in the same state")
        buffers, hashed = self._buffers[0], hash_row(row)
        owner = int(hashed) % len(self.partitions)
        buffers.rows[owner, 0] = row
        buffers.parents[owner, 0] = NO_PARENT
        buffers.hashes[owner, 0] = hashed
        buffers.stabilizers[owner, 0] = stabilizer
        buffers.counts[owner] = 1
        self._store()
        # `System.initial_violation` has checked this one.
        self._checked = [partition.stored for partition in self.partitions]

    def _search(self) -> None:
        """Expand level after level; a level is all states at the same distance from the start."""
        found = self.found
        first = [0] * len(self.partitions)
        while found.violation is None and self._violation[0] == NO_VIOLATION:
            end = [partition.stored for partition in self.partitions]
            level = self._chosen_states(first, end)
            rests = level
            while any(len(rest) for rest in rests):
                self._expand([rest[: self._batch] for rest in rests])
                if found.stopped_by is not None:
                    return
                rests = [rest[self._batch :] for rest in rests]
            if self._system.monitor.has_global_properties and self._violation[0] < NO_VIOLATION:
                self._check_level_again(level)
            if end == [partition.stored for partition in self.partitions]:
                return
            first = end
            found.depth += 1

    def _chosen_states(self, first: list[int], end: list[int]) -> list[Int64s]:
        """The states of a level to expand, by partition."""
        level = [np.arange(*bounds) for bounds in zip(first, end, strict=True)]
        beam = self._options.beam
        if beam is None:
            return level
        width = -(-beam.width // len(self.partitions))
        for owner, states in enumerate(level):
            random = np.random.default_rng((beam.seed, self.found.depth, owner))
            if len(states):
                rows = self.partitions[owner].rows(states)
                level[owner] = states[chosen(self.tables.views_of(rows), width, random)]
                self._skipped += len(states) - len(level[owner])
        return level

    def _expand(self, batches: list[Int64s]) -> None:
        """Expand some rows of each partition, and store their successors.

        Rows that lacked an entry in a table are expanded again once it has been filled in.
        """
        while any(len(batch) for batch in batches) and self.found.stopped_by is None:
            tables = self.tables.kernel_tables()

            def work(worker: int, batch: Int64s, tables: KernelTables = tables) -> tuple[int, ...]:
                return expand(
                    tables,
                    self._buffers[worker],
                    self.partitions[worker].rows(batch),
                    batch,
                    worker,
                    self._system.network.keeps_delivered,
                    self._options.forget,
                    len(self._group),
                    self._options.eager,
                )

            results = self._in_parallel(work, enumerate(batches))
            misses: list[Int64s] = []
            for worker, (taken, deferred, missed, transitions) in enumerate(results):
                buffers = self._buffers[worker]
                if len(batches[worker]) and not taken and not missed and not buffers.counts.any():
                    raise ContractError(f"more than {ROOM} actions are possible in one state")
                self._expanded += taken - deferred
                self._transitions += transitions
                misses += buffers.misses[:missed], take_misses(buffers.labelling)
                again = buffers.deferred[:deferred], batches[worker][taken:]
                batches[worker] = np.concatenate(again)
            self._record_milestones()
            self._record_violations()
            self._store()
            if self._system.monitor.has_global_properties:
                self._check_global()
            self.tables.fill(np.concatenate(misses))
            self._deadline.check()
            self._check_memory()
            self._update_figures()
            self._on_progress(self.found)

    def _store(self) -> None:
        """Let each partition store its rows from the buffers, and empty these."""
        stored = sum(partition.stored for partition in self.partitions)
        offered = sum(int(buffers.counts.sum()) for buffers in self._buffers)
        most = self._budget.max_states or HIGHEST_NUMBER
        if stored + offered <= most:
            limits = [most] * len(self.partitions)
            complete = self._in_parallel(self._store_partition, enumerate(limits))
        else:  # one after the other, so that exactly as many are stored as the budget allows
            complete = []
            for owner, partition in enumerate(self.partitions):
                others = sum(other.stored for other in self.partitions) - partition.stored
                complete.append(self._store_partition(owner, most - others))
        for buffers in self._buffers:
            buffers.counts[:] = 0
        if not all(complete):
            stored = sum(partition.stored for partition in self.partitions)
            self.found.stopped_by = (
                f"the budget of {most} states" if stored == most else self._memory_budget()
            )

    def _store_partition(self, owner: int, limit: int) -> bool:
        partition, renamings = self.partitions[owner], len(self._group)
        return partition.widen(self.tables.widths) and all(
            partition.insert(found, owner, limit, renamings) for found in self._buffers
        )

    def _in_parallel(
        self, work: Callable[[int, A], T], arguments: Iterable[tuple[int, A]]
    ) -> list[T]:
        """Call ``work`` for each worker, and wait for all of them, even after an interrupt."""
        futures = [self._pool.submit(work, *each) for each in arguments]
        try:
            wait(futures)
        except KeyboardInterrupt:
            wait(futures)
            raise
        return [future.result() for future in futures]

    # --- results -----------------------------------------------------------------------------

    def _record_milestones(self) -> None:
        for buffers in self._buffers:
            for milestone in self.tables.milestones(int(buffers.reached[0])):
                self.found.reached.setdefault(milestone, self.found.depth + 1)

    def _record_violations(self) -> None:
        for buffers in self._buffers:
            rank, number = buffers.violation.tolist()
            self._violation = min(self._violation, (rank, number))

    def _check_global(self) -> None:
        """Check the global properties on all new states."""
        for number, partition in enumerate(self.partitions):
            for place in range(self._checked[number], partition.stored):
                self._deadline.check()
                states = self.tables.states_of(partition.row(place))
                violation = self._system.monitor.check_global(states)
                if violation is not None:
                    rank = self._system.monitor.rank(violation)
                    self._violation = min(self._violation, (rank, int(partition.parents[place])))
                    self._global_violations += 1
            self._checked[number] = partition.stored

    def _check_level_again(self, level: list[Int64s]) -> None:
        """Find the violation of the lowest rank among all steps from a level.

        If a step violates a property of another form, its target is not stored, so `_check_global`
        never sees it. But the target may also violate a global property of a lower rank.
        """
        for owner, places in enumerate(level):
            partition = self.partitions[owner]
            for place in places.tolist():
                self._deadline.check()
                state = self.tables.state_of(partition.row(place))
                for _, _, violation, _ in self._system.successors(state):
                    if violation is not None:
                        number = place * len(self.partitions) + owner
                        rank = self._system.monitor.rank(violation)
                        self._violation = min(self._violation, (rank, number))

    def _check_memory(self) -> None:
        found = self.found
        growth = sum(partition.bytes_to_grow for partition in self.partitions)
        if found.stopped_by is None and memory_used() + growth > self._memory:
            found.stopped_by = self._memory_budget()

    def _memory_budget(self) -> str:
        return f"the budget of {self._memory / 2**30:.3g} GiB of memory"

    def _update_figures(self) -> None:
        found, partitions = self.found, self.partitions
        found.seconds = time.monotonic() - self._started
        found.states = sum(partition.states for partition in partitions) - self._global_violations
        found.orbits = sum(partition.stored for partition in partitions) - self._global_violations
        found.transitions = self._transitions
        found.frontier = found.orbits - self._expanded
        found.renamings = len(self._group)
        found.is_reduced = self._options.eager or self._options.forget
        found.beam = self._options.beam
        found.is_shortest = not found.is_reduced and not self._skipped
        found.workers = len(partitions)
        found.core_calls = self.tables.steps.calls
        found.state_bytes = sum(partition.bytes_used for partition in partitions)
        found.memory_bytes = memory_used()
