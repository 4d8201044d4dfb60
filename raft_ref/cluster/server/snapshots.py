"""Takes a Raft server's snapshots, serves them to followers, and installs a leader's (§7).

The *core*, the pure Raft, never sees a snapshot's data, but only the event `Compact` and the
message InstallSnapshot (`raft_ref.extensions.snapshots`). This module moves the data, by *frames*
to other servers and *jobs* for the disk. It keeps one invariant: the log's *base*, the last entry
that it has discarded, always has a durable file, and the state machine is that file with the later
applied entries.
"""

from typing import assert_never

from raft_ref.cluster.server.batch import PendingEffects
from raft_ref.cluster.server.compaction import Compaction, SnapshotPolicy
from raft_ref.cluster.server.download import ArrivedSnapshot, Downloads
from raft_ref.cluster.server.frames import (
    Chunk,
    ChunkRequest,
    SnapshotFrame,
    SnapshotOffer,
    SnapshotRejected,
)
from raft_ref.cluster.server.jobs import (
    AppendChunk,
    JobDone,
    JobResult,
    LoadDownload,
    OpenDownload,
    ReadChunk,
    RemoveOlder,
    WriteSnapshot,
)
from raft_ref.cluster.server.replica import Replica
from raft_ref.cluster.server.storage import SnapshotFile
from raft_ref.events import Compact, Receive
from raft_ref.messages import InstallSnapshot
from raft_ref.types import Index, Leader, NodeId

KEEP_FOR = 20
"""In election timeouts: how long a leader keeps entries for a follower that has gone silent."""

RETRY_AFTER = 10
"""In election timeouts: the pause after a snapshot could not be written."""

MAX_READING = 64
"""The most chunks that are being read. Further requests are dropped, and will be repeated."""


class Snapshots:
    """The part of a server that deals with snapshots."""

    def __init__(self, replica: Replica, effects: PendingEffects) -> None:
        self._replica = replica
        self._effects = effects
        self._reading = 0
        self.compaction = Compaction()
        self.downloads = Downloads(replica.timing, effects, self.compaction.policy.chunk)

    def resume(self, policy: SnapshotPolicy, base: SnapshotFile | None) -> None:
        """Set the policy, and the snapshot from which the server has started."""
        self.compaction = Compaction(policy, base)
        self.downloads.chunk = policy.chunk

    def advance(self) -> None:
        """Discard the entries of a snapshot that is written, and begin one that is due."""
        replica = self._replica
        compaction = self.compaction
        file = compaction.written
        if file is not None and compaction.may_discard(self._needed_from()):
            replica.step(Compact(file.index))
            self._rebase(file)
        job = compaction.begin(replica.now, replica.state.last_applied, replica.state_machine)
        if job is not None:
            self._effects.jobs.append(job)

    def offer_for(self, message: InstallSnapshot) -> SnapshotOffer | None:
        """The frame for a message of the core; None if its snapshot has been replaced since."""
        base = self.compaction.base
        if base is None or base.index != message.last_included_index:
            return None
        return SnapshotOffer(message, base.size, base.checksum)

    def receive(self, source: NodeId, frame: SnapshotFrame) -> None:
        """Handle a frame of another server."""
        base = self.compaction.base
        match frame:
            case SnapshotOffer():
                self._offered(frame)
            case Chunk():
                self.downloads.arrived(self._replica.now, frame)
            case ChunkRequest(checksum, offset, length):
                has_it = base and base.checksum == checksum and offset + length <= base.size
                if base and has_it and self._reading < MAX_READING:
                    self._reading += 1
                    self._effects.jobs.append(ReadChunk(source, base, offset, length))
            # A follower has found the file damaged. A *suspect* snapshot is replaced by a new one.
            case SnapshotRejected(checksum):
                self.compaction.is_suspect |= base is not None and base.checksum == checksum
            case _:
                assert_never(frame)

    def done(self, ended: JobDone) -> None:
        """Take the result of a job."""
        replica = self._replica
        job = ended.job
        result = ended.result
        match job:
            case WriteSnapshot():
                retry_at = replica.now + RETRY_AFTER * replica.timing.election_timeout
                self.compaction.finish(result, replica.state_machine, retry_at)
                if self.compaction.written is None and self.compaction.base is not None:
                    self._effects.jobs.append(RemoveOlder(self.compaction.base))
            case ReadChunk():
                self._send_chunk(job, result)
            case OpenDownload() | AppendChunk() | LoadDownload():
                if (arrived := self.downloads.done(replica.now, job, result)) is not None:
                    self._install(arrived)
            case RemoveOlder():
                pass
            case _:
                assert_never(job)

    def _offered(self, offer: SnapshotOffer) -> None:
        replica = self._replica
        message = offer.message
        is_stale = message.term < replica.state.current_term
        if is_stale or message.last_included_index <= replica.state.commit_index:
            replica.step(Receive(message))  # the core answers it without the content
            return
        if not isinstance(replica.state.role, Leader):
            replica.timers.restart_election(replica.now)  # as each chunk does in Figure 13
        self.downloads.offered(replica.now, offer, self.compaction.base)

    def _install(self, arrived: ArrivedSnapshot) -> None:
        before = self._replica.state.log.snapshot_index
        self._replica.step(Receive(arrived.message), arrived.image)
        if self._replica.state.log.snapshot_index != before:
            self._rebase(arrived.file)

    def _rebase(self, file: SnapshotFile) -> None:
        assert self._replica.state.log.snapshot_index == file.index
        self._effects.jobs.append(RemoveOlder(file, self.compaction.base))
        self.compaction.rebase(file)

    def _send_chunk(self, job: ReadChunk, result: JobResult) -> None:
        self._reading -= 1
        if isinstance(result, bytes):
            self._effects.frames.append((job.peer, Chunk(job.file.checksum, job.offset, result)))
        elif job.file == self.compaction.base:
            self.compaction.is_suspect = True

    def _needed_from(self) -> Index | None:
        """The first entry that one of a leader's followers needs."""
        replica = self._replica
        leader = self._replica.state.role
        if not isinstance(leader, Leader):
            return None
        since = replica.now - KEEP_FOR * replica.timing.election_timeout
        peers = replica.members.peers(replica.config.id)
        waited_for = (each for each in peers if replica.heard.get(each, replica.elected) >= since)
        return min((leader.match_index[each] + 1 for each in waited_for), default=None)
