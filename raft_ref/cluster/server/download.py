"""Fetches a leader's snapshot in chunks, for a lagging follower (Figure 13, receiver rules 2 to 5).

The *core*, the pure Raft, knows only a single InstallSnapshot without data. `Downloads` holds that
message back, and moves the file. It does no I/O: it returns *frames* to send and *jobs* for the
disk.

::

    leader                                   follower
    SnapshotOffer   message, size, checksum  ->
                                             <- ChunkRequest    checksum, offset, length
    Chunk           checksum, offset, data   ->
                                             <- the core's reply, or SnapshotRejected

The follower asks, so the leader keeps no state, and any frame may be lost, repeated or overtaken.
The leader repeats its offer with its heartbeats. If nothing has arrived for a while, the follower
then asks again for what it lacks. The file is named after the checksum, so a transfer is also
resumed after a restart. Only when the file is complete, verified and durable does the core get the
InstallSnapshot.
"""

from dataclasses import dataclass, field

from raft_ref.cluster.server.batch import PendingEffects
from raft_ref.cluster.server.frames import Chunk, ChunkRequest, SnapshotOffer, SnapshotRejected
from raft_ref.cluster.server.jobs import (
    AppendChunk,
    JobFailure,
    JobResult,
    LoadDownload,
    OpenDownload,
    received_file,
)
from raft_ref.cluster.server.state_machine import MachineImage
from raft_ref.cluster.server.storage import SnapshotFile
from raft_ref.cluster.server.timers import Seconds, Timing
from raft_ref.messages import InstallSnapshot

CHUNKS_IN_FLIGHT = 8
"""The most chunks that were asked for and are not on the disk yet."""

MAX_PATIENCE = 32
"""In heartbeat intervals: the longest wait before chunks are asked for again."""


@dataclass(slots=True)
class Download:
    """One snapshot on its way."""

    message: InstallSnapshot
    file: SnapshotFile
    progress_at: Seconds
    patience: int = 1
    """In heartbeat intervals. It doubles with each retry, so that a slow link is not flooded."""
    is_open: bool = False
    is_resumed: bool = False
    stored: int = 0
    """The number of bytes in the file."""
    submitted: int = 0
    """Those, and the ones that jobs are appending."""
    asked: int = 0
    """Those, and the ones that were asked for."""
    early: dict[int, bytes] = field(default_factory=dict)
    """By offset: chunks that have overtaken others."""

    @property
    def is_loading(self) -> bool:
        """Whether all of it has arrived."""
        return self.is_open and self.stored == self.file.size


@dataclass(frozen=True, slots=True)
class ArrivedSnapshot:
    """A snapshot that is complete, verified and durable."""

    message: InstallSnapshot
    file: SnapshotFile
    image: MachineImage


@dataclass(slots=True)
class Downloads:
    """The snapshots that one server receives, one at a time."""

    timing: Timing
    effects: PendingEffects
    chunk: int
    current: Download | None = None
    _not_before: Seconds = 0.0

    def offered(self, now: Seconds, offer: SnapshotOffer, base: SnapshotFile | None) -> None:
        """Begin or go on to receive a snapshot that the server needs."""
        message = offer.message
        current = self.current
        file = received_file(message.last_included_index, offer.size, offer.checksum)
        if current is not None and _rank(message) < _rank(current.message):
            return
        if current is not None and current.file == file:
            current.message = message
            self._retry(now, current)
        elif now >= self._not_before and not (current and current.is_loading):
            self.current = Download(message, file, now)
            self.effects.jobs.append(OpenDownload(file, base))

    def arrived(self, now: Seconds, chunk: Chunk) -> None:
        """Store a chunk, if it is one that was asked for."""
        current = self.current
        if current is None or chunk.checksum != current.file.checksum:
            return
        if chunk.offset not in range(current.submitted, current.asked, self.chunk):
            return
        if len(chunk.data) != self._length(current, chunk.offset):
            return
        current.early[chunk.offset] = chunk.data
        current.progress_at = now
        current.patience = max(1, current.patience // 2)
        while current.submitted in current.early:
            data = current.early.pop(current.submitted)
            self.effects.jobs.append(AppendChunk(current.file, current.submitted, data))
            current.submitted += len(data)

    def done(
        self, now: Seconds, job: OpenDownload | AppendChunk | LoadDownload, result: JobResult
    ) -> ArrivedSnapshot | None:
        """Take the result of a job; returns the snapshot if that was the last one."""
        current = self.current
        if current is None or current.file != job.file:
            return None
        if isinstance(result, MachineImage):
            self.current = None
            return ArrivedSnapshot(current.message, current.file, result)
        if isinstance(result, JobFailure):
            self._fail(now, current, result)
        elif isinstance(result, int):
            if isinstance(job, OpenDownload):
                current.is_open = True
                current.is_resumed = result > 0
                current.submitted = current.asked = result
            current.stored = result
            current.progress_at = now
            self._go_on(current)
        return None

    def _go_on(self, current: Download) -> None:
        if current.is_loading:
            self.effects.jobs.append(LoadDownload(current.file))
        end = min(current.file.size, current.stored + CHUNKS_IN_FLIGHT * self.chunk)
        while current.asked < end:
            self._ask(current, current.asked)
            current.asked += self._length(current, current.asked)

    def _retry(self, now: Seconds, current: Download) -> None:
        if now - current.progress_at < current.patience * self.timing.heartbeat_interval:
            return
        current.progress_at = now
        current.patience = min(2 * current.patience, MAX_PATIENCE)
        for offset in range(current.submitted, current.asked, self.chunk):
            if offset not in current.early:
                self._ask(current, offset)

    def _fail(self, now: Seconds, current: Download, failure: JobFailure) -> None:
        self.current = None
        if failure.is_damage and current.is_resumed:  # a power cut may have damaged its beginning
            return
        # Pause before the next attempt, so that a full disk or a bad snapshot causes no busy loop.
        self._not_before = now + 4 * self.timing.election_timeout
        if failure.is_damage:
            rejected = SnapshotRejected(current.file.checksum)
            self.effects.frames.append((current.message.source, rejected))

    def _ask(self, current: Download, offset: int) -> None:
        request = ChunkRequest(current.file.checksum, offset, self._length(current, offset))
        self.effects.frames.append((current.message.source, request))

    def _length(self, current: Download, offset: int) -> int:
        return min(self.chunk, current.file.size - offset)


def _rank(message: InstallSnapshot) -> tuple[int, int]:
    return message.term, message.last_included_index
