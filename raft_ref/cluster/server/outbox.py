"""The queue of frames to one other server, in which Raft messages precede clients' requests.

Requests on their way to the leader can be many megabytes. If a heartbeat or a vote waited behind
them, a server could hear nothing of its leader and start an election.

The queue is bounded, since the other server may be down or slow. When it is full, the oldest frames
are dropped:

- Raft tolerates lost messages, and repeats them.
- The client of a dropped request or reply is told after the request timeout that the outcome is
  unknown. The oldest has the best chance that its client has timed out already.

An AppendEntries replaces the one directly before it if it contains all of it, as a repeated
heartbeat does. Frames are encoded only when they are taken, so those replaced or dropped cost
little.
"""

from raft_ref.cluster.server.frames import Frame, RaftFrame, size_of
from raft_ref.cluster.server.sized_queue import SizedQueue
from raft_ref.messages import AppendEntries

MAX_QUEUED = 64 * 2**20
"""The capacity of each of the two queues, in the units of `frames.size_of`. A single larger frame
is kept, too."""


class Outbox:
    """Frames that were not sent yet."""

    def __init__(self) -> None:
        self._messages: SizedQueue[Frame] = SizedQueue()
        self._requests: SizedQueue[Frame] = SizedQueue()
        """Forwarded requests and their replies, and snapshots."""

    def __bool__(self) -> bool:
        return bool(self._messages or self._requests)

    def put(self, frame: Frame) -> int:
        """Queue a frame; returns how many frames were dropped for it."""
        queue = self._messages if isinstance(frame, RaftFrame) else self._requests
        if (latest := queue.latest) is not None and _contains(frame, latest):
            queue.drop_latest()
        size = size_of(frame)
        dropped = 0
        while queue and queue.size + size > MAX_QUEUED:
            queue.take()
            dropped += 1
        queue.put(frame, size)
        return dropped

    def take(self) -> Frame | None:
        """Remove and return the next frame; None if there is none."""
        queue = self._messages or self._requests
        return queue.take() if queue else None


def _contains(later: Frame, earlier: Frame) -> bool:
    """Whether both are AppendEntries, and the later one contains all that the earlier one does.

    A leader's log only grows during its term. So of two messages that start at the same index, the
    longer one starts with the entries of the shorter.
    """
    match later, earlier:
        case RaftFrame(AppendEntries() as more), RaftFrame(AppendEntries() as less):
            return (
                more.term == less.term
                and more.prev_log_index == less.prev_log_index
                and len(more.entries) >= len(less.entries)
                and more.leader_commit >= less.leader_commit
                and more.round >= less.round
            )
        case _:
            return False
