"""The disk of one Raft server in the deterministic simulation of the key-value cluster.

It stands in for SQLite. A write takes a random amount of simulated time, and if the server crashes
meanwhile, it is either durable or lost. The disk also keeps the server's *trace*, the list of its
steps, which is checked against Raft's rules after the run.
"""

from collections.abc import Awaitable, Generator, Sequence
from dataclasses import dataclass, field
from random import Random

from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.storage import Change, SnapshotFile, changed
from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.simulation.files import SimulatedFiles
from raft_ref.types import PersistentState


@dataclass(frozen=True, slots=True)
class Delay(Awaitable[None]):
    """Suspends the coroutine that awaits it: the host gets it, and resumes later."""

    seconds: Seconds

    def __await__(self) -> Generator[Delay]:
        yield self


@dataclass(slots=True)
class Disk:
    """The storage and the trace of one server: `storage.Storage` and `driver.TraceWriter`.

    A write is durable completely or not at all, as are the transactions of the real storage.
    ``tests/cluster/test_storage.py`` checks the latter with files that were cut off or damaged.
    """

    chance: Random
    durable: PersistentState = field(default_factory=PersistentState)
    trace: list[ServerStep | PersistentState] = field(default_factory=list)
    """The steps, and for each restart the persistent state."""
    files: SimulatedFiles = field(default_factory=SimulatedFiles)
    snapshot: SnapshotFile | None = None
    """That of the durable log."""
    epoch: int = 0
    writes: int = 0
    _writing: Change | None = None
    _noted: tuple[ServerStep, ...] = ()

    async def save(self, change: Change, note: bytes) -> None:
        """Usually takes one to three milliseconds, and sometimes a hundred."""
        self._writing = change
        await Delay(self._seconds())
        self._finish()

    def note(self, steps: Sequence[ServerStep]) -> bytes:
        """Remember these steps with the next change."""
        self._noted = tuple(steps)
        return b""

    def write(self, steps: Sequence[ServerStep]) -> None:
        """Append steps to the trace."""
        self.trace += steps

    def crash(self, *, is_power_cut: bool) -> None:
        """The server crashes. A write in progress is durable with probability 1/2."""
        if self._writing is not None and self.chance.random() < 0.5:
            self._finish()
            self.trace += self._noted
        self._writing = None
        self.trace.append(self.durable)
        if is_power_cut:
            self.files.cut_power(self.chance)

    def _finish(self) -> None:
        assert self._writing is not None
        self.durable = changed(self.durable, self._writing)
        if self._writing.base is not None:
            self.snapshot = self._writing.base.file
        if self._writing.epoch is not None:
            self.epoch = self._writing.epoch
        self._writing = None
        self.writes += 1

    def _seconds(self) -> Seconds:
        slow = self.chance.random() < 0.01
        return self.chance.uniform(0.02, 0.15) if slow else self.chance.uniform(0.0005, 0.003)
