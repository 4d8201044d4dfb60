"""Saves a search in the logs of `model_check.kernel.checkpoints`, and restores it.

**States.** Each partition has a log of its rows, each followed by its parent, as 32-bit numbers.
The hash index is rebuilt from them.

**Tables** are not saved, and so no value of the system has to be serialized. They are a function of
the system and of the misses that were filled in. The *journal* has these misses, and resuming fills
them in again. After each round, a checksum of all the system's answers must be what it was. So a
search is not resumed on a system that would have led it elsewhere, whatever file the change is in.
A round is 64-bit numbers: the number of misses, the checksum, and the misses.

**The position** is *marked* between batches, whenever no row is deferred and all buffers are empty.
That copies a few counters. Since rows and journal only grow, the last mark can be saved at any
later time, even after an interrupt in the middle of a batch. A resumed search takes the same
batches in the same order, so even reduced figures and counterexamples are the same.
"""

import time
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

import msgspec
import numpy as np

from model_check.kernel.checkpoints import (
    CheckpointDirectory,
    CheckpointError,
    Extent,
    append_log,
    read_log,
    reporting,
)
from model_check.kernel.engine.compiled import Int64s
from model_check.kernel.engine.position import SearchPosition
from model_check.kernel.engine.storage import CHUNK, StoredStates
from model_check.kernel.engine.tables import Tables, packed_misses, unpacked_misses
from model_check.kernel.explore import Figures

JOURNAL = "journal.bin"
STATES = "states-{}.bin"


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchMark:
    """A search between two batches. The last fields are those of `Figures`."""

    position: SearchPosition
    stored: list[int]
    states: list[int]
    """``stored`` and ``states`` are by partition: see `StatePartition`."""
    journal_bytes: int
    renamings: int
    depth: int
    seconds: float
    reached: dict[str, int]
    notes: list[str]


def saved_mark(directory: CheckpointDirectory | None) -> SearchMark | None:
    """The mark from which a search goes on; None if it starts at the beginning."""
    position = None if directory is None else directory.manifest.position
    return None if position is None else msgspec.convert(position, SearchMark)


def save_partition(partition: StoredStates, stored: int, path: Path, valid: Extent) -> Extent:
    """Extend the log of a partition to its first ``stored`` rows."""

    def chunks() -> Iterator[bytes]:
        for first in range(valid.size // (4 * (partition.width + 1)), stored, CHUNK):
            end = min(first + CHUNK, stored)
            records = np.empty((end - first, partition.width + 1), "<u4")
            records[:, :-1] = partition.rows(np.arange(first, end))
            records[:, -1] = partition.parents_of(first, end)
            yield records.tobytes()

    return append_log(path, valid, chunks())


def load_partition(
    partition: StoredStates, path: Path, valid: Extent, check_deadline: Callable[[], None]
) -> None:
    """Fill an empty partition, whose rows are wide enough, from its log.

    Raises:
        CheckpointError: if the log is damaged, or the partition too small.
    """
    for chunk in read_log(path, valid, CHUNK * 4 * (partition.width + 1)):
        check_deadline()
        records = np.frombuffer(chunk, "<u4").reshape(-1, partition.width + 1)
        rows = records[:, :-1].astype(np.int32)
        parents = records[:, -1]
        has_room = partition.append(rows, parents)
        if not has_room:
            raise CheckpointError(f"the states in {path} exceed the budget of memory")
    partition.reindex()


class Checkpointer[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """Saves and restores the search that has these tables and partitions."""

    def __init__(
        self,
        directory: CheckpointDirectory,
        tables: Tables[S, E, O, M, Q, H],
        partitions: Sequence[StoredStates],
    ) -> None:
        self._directory = directory
        self._tables = tables
        self._partitions = partitions
        self._journal = bytearray()
        self._rounds = 0
        """`Tables.rounds` at the last round of the journal."""
        self._mark: SearchMark | None = None
        self._saved_at = time.monotonic()

    def record(self, misses: Int64s) -> None:
        """Add a round of misses, which were just passed to `Tables.derive`, to the journal.

        The first round must be empty, so that no miss is ever filled into tables that differ.
        """
        if self._tables.rounds != self._rounds or not self._journal:
            self._rounds = self._tables.rounds
            packed = packed_misses(misses)
            header = len(packed), self._tables.checksum()
            self._journal += np.concatenate((header, packed)).astype("<i8").tobytes()

    def mark(self, position: SearchPosition, found: Figures) -> None:
        """Mark the end of a batch, and save it if that is due."""
        self._mark = SearchMark(
            position=position.copy(),
            stored=[partition.stored for partition in self._partitions],
            states=[partition.states for partition in self._partitions],
            journal_bytes=len(self._journal),
            renamings=found.renamings,
            depth=found.depth,
            seconds=found.seconds,
            reached=dict(found.reached),
            notes=list(found.notes),
        )
        if time.monotonic() - self._saved_at >= self._directory.manifest.every:
            self.save()

    def save(self) -> None:
        """Write a checkpoint at the last mark, if there is one.

        Raises:
            CheckpointError: if that fails. The checkpoint before remains valid.
        """
        mark = self._mark
        path = self._directory.path
        old = self._directory.manifest.logs
        if mark is None:
            return
        with reporting("write a checkpoint to", path):
            valid = old.get(JOURNAL, Extent())
            rounds = bytes(self._journal[valid.size : mark.journal_bytes])
            logs = {JOURNAL: append_log(path / JOURNAL, valid, [rounds])}
            for owner, partition in enumerate(self._partitions):
                name = STATES.format(owner)
                valid = old.get(name, Extent())
                logs[name] = save_partition(partition, mark.stored[owner], path / name, valid)
            self._directory.commit(asdict(mark), logs)
        self._saved_at = time.monotonic()

    def restore(self, mark: SearchMark, found: Figures, check_deadline: Callable[[], None]) -> None:
        """Restore the tables, which know the initial state only, the partitions, and ``found``.

        Raises:
            CheckpointError: if a log is damaged, or the system has changed.
        """
        path = self._directory.path
        logs = self._directory.manifest.logs
        journal = b"".join(read_log(path / JOURNAL, logs[JOURNAL]))
        if not self._replays(np.frombuffer(journal, "<i8")):
            raise changed_system(path)
        self._journal = bytearray(journal)
        self._rounds = self._tables.rounds
        for owner, partition in enumerate(self._partitions):
            name = STATES.format(owner)
            partition.widen(self._tables.widths)
            load_partition(partition, path / name, logs[name], check_deadline)
            partition.states = mark.states[owner]
        found.depth = mark.depth
        found.reached = mark.reached
        found.notes = mark.notes
        self._saved_at = time.monotonic()

    def _replays(self, journal: Int64s) -> bool:
        """Fill in the misses of a journal. Returns whether the answers were the same."""
        while len(journal):
            count, checksum = journal[:2].tolist()
            self._tables.answer()
            self._tables.derive(unpacked_misses(journal[2 : 2 + count]))
            if self._tables.checksum() != checksum:
                return False
            journal = journal[2 + count :]
        return True


def changed_system(path: Path) -> CheckpointError:
    """The error for a checkpoint of another system."""
    return CheckpointError(
        f"cannot resume {path}: a step, the network or a property gives another result than when "
        "the checkpoint was written"
    )
