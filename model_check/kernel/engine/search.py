"""The compiled search: breadth-first, level by level, in batches.

For each batch, every worker expands rows of its own partition into buffers (`kernels.expand`); then
every worker stores the rows that it owns (`insertion.insert`). During both phases, the tables are
extended by what earlier batches have missed. Between the phases, all threads wait for each other,
so none ever reads what another one writes. See `model_check.kernel.engine` for the whole picture.

A *row* is a global state as a few numbers. Its successors are looked up in tables, which are filled
on demand: a lookup without an entry is a *miss*. A violation is recorded as the *rank* of its
property, the lowest of which is reported. A *beam* search expands only some states of each level.
"""

import time
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
from functools import partial

import numpy as np

from model_check.kernel.checkpoints import CheckpointDirectory, Checkpoints
from model_check.kernel.engine.batches import batches_by_key
from model_check.kernel.engine.beam import chosen
from model_check.kernel.engine.buffers import shape_of
from model_check.kernel.engine.compiled import Int32s, Int64s
from model_check.kernel.engine.global_properties import GlobalChecks
from model_check.kernel.engine.layout import NO_PARENT
from model_check.kernel.engine.position import SearchPosition
from model_check.kernel.engine.prepared import prepare_if_worthwhile
from model_check.kernel.engine.resuming import Checkpointer, saved_mark
from model_check.kernel.engine.rows import hash_row
from model_check.kernel.engine.runs import Runs
from model_check.kernel.engine.storage import HIGHEST_NUMBER
from model_check.kernel.engine.symmetry import RenamingGroup
from model_check.kernel.engine.tables import Tables
from model_check.kernel.engine.workers import StartWorkers, ThreadWorkers, WorkerSetup
from model_check.kernel.explore import (
    RESUMING,
    AsymmetryError,
    Beam,
    Budget,
    Exploration,
    Figures,
    verdict,
)
from model_check.kernel.forgetting import DropPolicy
from model_check.kernel.system import System
from model_check.support.garbage import without_garbage_collection
from model_check.support.machine import cores
from model_check.support.stop_reason import StopReason, out_of_states
from model_check.support.worker_processes import LOSS, WorkerLost

BATCH = 1 << 14
"""The number of rows that a worker expands before the successors are stored."""
PORTION = 1 << 12
"""The number of rows after which a worker lets another thread have its turn."""
BATCHES_IN_SERIES = 32
"""The number of batches after which no row remains deferred, so that a checkpoint is possible."""
LARGEST_FACTOR = 8
"""A batch of a sorted level has at most this many times `BATCH` rows."""
GENERATORS_OF_BATCH = 120
"""With more generators than this, batches are smaller, since each row takes longer and the deadline
is only checked between batches."""
BATCHES_BACK = 16
"""The number of batches that a worker searches for ancestors at a time. It expands few of them."""
ROOM = 1 << 19
"""The number of rows in a worker's buffer for one owner."""

_NO_MISSES = np.empty((0, 3), np.int64)

type _Batch = Sequence[range | Int64s]
"""By partition: the places of some rows."""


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
    """Whether to drop messages that can no longer affect their receiver: see `forgetting`."""
    subsume: bool = False
    kept: tuple[str, ...] = ()
    """With ``forget``: see `DropPolicy`."""
    beam: Beam | None = None
    """The beam search to use; None for a complete search."""
    checkpoints: Checkpoints | None = None
    """Where to save the search, or to resume it from."""
    batch_factor: int = 1
    """A batch has this many times `BATCH` rows."""

    def __post_init__(self) -> None:
        if self.workers is not None and self.workers < 1:
            raise ValueError(f"workers must be at least 1, not {self.workers}")


class CompiledSearch[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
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
        directory: CheckpointDirectory | None = None,
        start_workers: StartWorkers = ThreadWorkers,
    ) -> None:
        self.found: Exploration[E, M] = Exploration(violation=system.initial_violation())
        self._started = time.monotonic()
        self._system = system
        self._budget, self._deadline = budget.begun()
        policy = DropPolicy(options.subsume, options.kept) if options.forget else None
        self.tables = Tables(system, group, forget=policy, check_deadline=self._deadline.check)
        self._group = group
        self._batch = BATCH * GENERATORS_OF_BATCH // max(len(group.generators), GENERATORS_OF_BATCH)
        self._batch *= options.batch_factor
        self._options = options
        self._on_progress = on_progress
        self._saved = saved_mark(directory)
        # The order of a search depends on its partitions, so a resumed one keeps their number.
        threads = options.workers or cores()
        owners = threads if self._saved is None else len(self._saved.stored)
        self.found.workers = min(threads, owners)
        setup = WorkerSetup(
            group=shape_of(group),
            owners=owners,
            portion=PORTION,
            room=ROOM,
            keeps_delivered=system.network.keeps_delivered,
            forget=options.forget,
            eager=options.eager,
        )
        self._workers = start_workers(setup, self.tables, self._budget, self.found)
        self.partitions = self._workers.partitions
        self.runs = Runs(system, self.tables, self.partitions)
        self._global = GlobalChecks(system, self.tables, self.partitions, self._deadline.check)
        self._checkpointer = (
            None if directory is None else Checkpointer(directory, self.tables, self.partitions)
        )
        self._at = SearchPosition()
        self._calls_at_check = 0
        """The calls of the node up to the last `_check_drops`."""
        self.has_begun = False
        """Whether the initial state is stored, or the checkpoint restored."""
        if system.monitor.has_global_properties:
            self.found.notes.append(
                "a global property was evaluated on every single state, which is slow"
            )

    def run(self) -> Exploration[E, M]:
        """Search until the end, and return the result."""
        found = self.found
        try:
            with without_garbage_collection():
                self._run()
        except WorkerLost:
            found.stopped_by = LOSS
            if self._at.is_violated:
                found.notes.append("a step violates a property, but the run to it was lost")
        finally:
            self._workers.close()
        self._update_figures()
        found.verdict = verdict(found)
        return found

    def _run(self) -> None:
        found = self.found
        ancestors = None
        try:
            self._begin()
            self._search()
            if found.stopped_by is None:
                self._check_assumptions()
                # Parents depend on the number of workers. So, unless a beam has skipped states,
                # find all shortest runs, and report the first of them.
                if self._at.is_violated and not self._at.skipped:
                    ancestors = self._ancestors()
        except WorkerLost:
            raise  # nothing can be saved without its partition
        except KeyboardInterrupt as interrupt:
            found.stopped_by = self._deadline.interrupted(interrupt)
        if self._checkpointer is not None and found.stopped_by and not self._at.is_violated:
            with self._deadline.finishing():
                self._checkpointer.save()
        if self._at.skipped and found.stopped_by is None and not self._at.is_violated:
            found.stopped_by = StopReason(
                "beam", f"the width of the beam, which skipped {self._at.skipped:,} states"
            )
        if self._at.is_violated:
            with self._deadline.finishing():
                rank, number = self._at.violation
                found.violation, found.actions = (
                    self.runs.run_to_violation(rank, number)
                    if ancestors is None
                    else self.runs.first_run_through(rank, ancestors)
                )
            found.depth = len(found.actions)

    def _ancestors(self) -> list[Int32s]:
        """For each level after the first: its rows on shortest runs to the violation."""
        at = self._at
        count = len(self.partitions)
        places, owners = np.divmod(np.unique(at.violators), count)
        # By level and partition: the place of the level's first row. Walk back from the level of
        # the violating states, and keep the rows that have a successor among those kept before.
        starts = np.reshape(at.levels + at.first, (-1, count))
        depth = int(starts[:, owners[0]].searchsorted(places[0], "right")) - 1
        parts = [each.rows(places[owners == owner]) for owner, each in enumerate(self.partitions)]
        found = []
        for before in reversed(range(depth)):
            found.append(np.concatenate(parts))
            targets = self.tables.targets(found[-1])
            parts = []
            level = list(map(range, starts[before], starts[before + 1], strict=False))
            step = BATCHES_BACK * self._batch
            for done in range(0, max(map(len, level)), step):
                self._deadline.check()
                some = [each[done : done + step] for each in level]
                parts += self._workers.predecessors(some, targets)
        return found[::-1]

    def _check_assumptions(self) -> None:
        """Check the contracts that the search relied on, as far as that is possible.

        Raises:
            ContractError: if a step has another result when it is repeated.
            UnsoundReductionError: if a claim that a reduction relied on is wrong.
            OutOfTime: at the deadline.
        """
        steps = self.tables.steps
        with self._deadline.phase("repeating some steps"):
            steps.check_pure(self._deadline.check)
        if self._options.eager:
            steps.check_simulations()
        self._check_drops()

    def _check_drops(self) -> None:
        """Check the dropped messages in all later states that are known so far."""
        steps = self.tables.steps
        if self._options.forget:
            with self._deadline.phase("checking that dropped messages stay without effect"):
                self.tables.forgetting.check_lasting(steps.next_states(), self._deadline.check)
        self._calls_at_check = steps.calls

    def _begin(self) -> None:
        """Store the initial state, or restore the checkpoint."""
        row, stabilizer = self.tables.canonical(self.tables.row(self._system.initial()))
        # The stabilizer is the number of renamings that leave the state unchanged.
        if stabilizer < len(self._group):
            raise AsymmetryError("the nodes do not all start in the same state")
        if self._checkpointer is None or self._saved is None:
            self._store_initial(row)
            self._derive(_NO_MISSES)  # see `Checkpointer.record`
        else:
            with self._deadline.phase(RESUMING):
                self._checkpointer.restore(self._saved, self.found, self._deadline.check)
            self._at = self._saved.position
            self._started -= self._saved.seconds
        self.has_begun = True

    def _store_initial(self, row: Int32s) -> None:
        partition = self.partitions[hash_row(row) % len(self.partitions)]
        partition.widen(self.tables.widths)  # every partition has room for one row
        partition.append(row[np.newaxis], np.array([NO_PARENT], np.uint32))
        partition.states = 1
        partition.reindex()
        self._at.first, self._at.end = [0] * len(self.partitions), self._stored()
        self._at.checked = self._stored()  # by `System.initial_violation`

    def _stored(self) -> list[int]:
        return [partition.stored for partition in self.partitions]

    def _search(self) -> None:
        """Expand level after level; a level is all states at the same distance from the start."""
        found = self.found
        at = self._at
        # A level that was begun before a checkpoint is completed, even after a violation.
        while found.violation is None and (at.done or not at.is_violated):
            level = self._chosen_states()
            self._expand_level(self._batches(level))
            if found.stopped_by is not None:
                return
            if self._system.monitor.has_global_properties and at.is_violated:
                self._global.check_level_again(at, level)
            # The current level is the places from ``at.first`` to ``at.end`` of each partition. If
            # nothing was stored beyond it, the search is complete.
            if at.end == self._stored():
                return
            at.levels += at.first
            at.first, at.end, at.done = at.end, self._stored(), 0
            found.depth += 1
            # A checkpoint can only restore the values that the search itself has numbered.
            checks_early = self._system.node.guesses_claims and self._checkpointer is None
            if checks_early and self.tables.steps.calls > 2 * self._calls_at_check:
                self._check_drops()

    def _chosen_states(self) -> list[range | Int64s]:
        """The states of the current level to expand, by partition."""
        at = self._at
        beam = self._options.beam
        level: list[range | Int64s] = list(map(range, at.first, at.end, strict=False))
        if beam is None:
            return level
        # Each partition's share of the width, rounded up.
        width = -(-beam.width // len(self.partitions))
        for owner, states in enumerate(map(_array, level)):
            random = np.random.default_rng((beam.seed, self.found.depth, owner))
            if len(states):
                rows = self.partitions[owner].rows(states)
                level[owner] = states[chosen(self.tables.views_of(rows), width, random)]
                if not at.done:  # otherwise, they were counted before the checkpoint
                    at.skipped += len(states) - len(level[owner])
        return level

    def _batches(self, level: _Batch) -> Sequence[_Batch]:
        """The chosen states of the current level, in batches."""
        if self._options.eager and self._options.beam is None:
            places = list(map(range, self._at.first, self._at.end, strict=True))
            rows = sum(map(len, places))
            # All workers share such a batch, so it may be larger, as far as the level has rows.
            size = max(rows // BATCHES_IN_SERIES + 1, self._batch)
            count = -(-rows // min(size, LARGEST_FACTOR * self._batch))
            return batches_by_key(self._workers.keyed_places(places), count)
        starts = range(0, max(map(len, level)), self._batch)
        return [[each[start : start + self._batch] for each in level] for start in starts]

    def _expand_level(self, batches: Sequence[_Batch]) -> None:
        """Expand the batches that are not done yet, and store their successors.

        A row that lacks an entry of a table is deferred. The system is asked for that entry during
        the next batch, and the row joins the batch after that.
        """
        at = self._at
        nothing = [np.empty(0, np.int64)] * len(self.partitions)
        waiting = ready = nothing
        for number, batch in enumerate(batches[at.done :], start=at.done + 1):
            deferred = self._expand(_joined(ready, batch))
            ready = waiting
            waiting = deferred
            if number % BATCHES_IN_SERIES == 0 or number == len(batches):
                self._expand_deferred(_joined(ready, waiting))
                waiting = ready = nothing
            if self.found.stopped_by is not None:
                return
            if not any(map(len, (*ready, *waiting))) and not self.tables.has_questions:
                at.done = number
                if self._checkpointer is not None:
                    self._checkpointer.mark(at, self.found)

    def _expand_deferred(self, batch: list[Int64s]) -> None:
        """Fill in all misses and expand these rows, again and again until none is deferred."""
        while self.found.stopped_by is None:
            if self.tables.has_questions:
                self.tables.answer()
                self._derive(_NO_MISSES)
            elif any(map(len, batch)):
                batch = self._expand(batch)
            else:
                return

    def _expand(self, batch: list[Int64s]) -> list[Int64s]:
        """Expand some rows of each partition, and store their successors. Meanwhile, do one round
        of filling the tables. Returns the deferred rows."""
        found = self.found
        at = self._at
        tables = self.tables
        deferred = [places[:0] for places in batch]
        misses = [_NO_MISSES]
        answer = tables.answer
        while found.stopped_by is None:
            prepare_if_worthwhile(sum(map(len, batch)), self._system.node.count, self._deadline)
            results = self._workers.expand(batch, answer)
            for places, result in zip(batch, results, strict=True):
                at.expanded += len(places) - len(result.left) - len(result.deferred)
                at.transitions += result.transitions
                at.record_violation(result.violation[0], result.violation[1], result.violators)
                found.kernels.probes += result.successors
                for milestone in tables.milestones(result.reached):
                    found.reached.setdefault(milestone, found.depth + 1)
                misses.append(result.misses)
            deferred = _joined(deferred, [result.deferred for result in results])
            batch = [result.left for result in results]
            # Where full buffers interrupt a batch depends on the workers. The tables must not.
            is_complete = not any(map(len, batch))
            self._store(partial(self._derive, np.concatenate(misses)) if is_complete else _nothing)
            if self._system.monitor.has_global_properties:
                self._global.check_new_states(at)
            self._deadline.check()
            self._update_figures()
            self._on_progress(self.found)
            if is_complete:
                break
            answer = _nothing
        return deferred

    def _derive(self, misses: Int64s) -> None:
        self.tables.derive(misses)
        if self._checkpointer is not None:
            self._checkpointer.record(misses)

    def _store(self, meanwhile: Callable[[], None]) -> None:
        why_full = self._workers.store(meanwhile)
        most = self._budget.max_states or HIGHEST_NUMBER
        if why_full is None:
            self.found.stopped_by = self._workers.exhausted()
        else:
            is_spent = sum(self._stored()) >= most
            self.found.stopped_by = out_of_states(most) if is_spent else why_full

    def _update_figures(self) -> None:
        found = self.found
        partitions = self.partitions
        found.seconds = time.monotonic() - self._started
        found.states = (
            sum(partition.states for partition in partitions) - self._at.global_violations
        )
        found.orbits = (
            sum(partition.stored for partition in partitions) - self._at.global_violations
        )
        found.transitions = self._at.transitions
        found.frontier = found.orbits - self._at.expanded
        found.renamings = len(self._group)
        found.is_reduced = self._options.eager or self._options.forget
        found.beam = self._options.beam
        found.is_shortest = not found.is_reduced and not self._at.skipped
        found.core_calls = self.tables.steps.calls
        found.state_bytes = sum(partition.bytes_used for partition in partitions)
        found.memory_bytes = self._workers.memory_used()


def _nothing() -> None:
    pass


def _joined(one: Sequence[Int64s], other: _Batch) -> list[Int64s]:
    return [np.concatenate((own, _array(more))) for own, more in zip(one, other, strict=True)]


def _array(places: range | Int64s) -> Int64s:
    return np.arange(places.start, places.stop) if isinstance(places, range) else places
