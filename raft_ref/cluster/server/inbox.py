"""The queue of a server's inputs, in which Raft messages precede clients' requests.

Clients can send more requests than a server can handle, and requests then wait. If a heartbeat
waited behind them, the server would start an election although the leader is alive.
"""

from raft_ref.cluster.server.batch import CommandRequested, FrameArrived, Input, QueryRequested
from raft_ref.cluster.server.frames import OVERHEAD, RaftFrame, size_of
from raft_ref.cluster.server.sized_queue import SizedQueue

MAX_WAITING = 10_000
"""A frame of another server is dropped if its queue holds this many inputs. There is one queue for
Raft messages and one for requests, so that neither displaces the other."""

MAX_WAITING_SIZE = 128 * 2**20
"""A frame of another server is also dropped if its queue would become larger than this, in the
units of `frames.size_of`. It is several times what correct servers send before they wait for an
answer."""

MAX_BATCH = 500
"""Inputs handled at once, so that a batch takes less time than an election timeout."""

MAX_BATCH_SIZE = 2**20
"""The size of all requests in one batch, for the same reason. A larger one is handled alone."""


class Inbox:
    """Inputs that were not handled yet."""

    def __init__(self) -> None:
        self._messages: SizedQueue[Input] = SizedQueue()
        self._requests: SizedQueue[Input] = SizedQueue()
        """Clients' requests, forwarded requests and their replies, and snapshots."""

    def __bool__(self) -> bool:
        return bool(self._messages.size or self._requests.size)  # no input has size 0

    def put_frame(self, arrived: FrameArrived) -> bool:
        """Queue a frame of another server; False if it was dropped."""
        queue = self._messages if isinstance(arrived.frame, RaftFrame) else self._requests
        size = size_of(arrived.frame)
        if len(queue) >= MAX_WAITING or queue.size + size > MAX_WAITING_SIZE:
            return False
        queue.put(arrived, size)
        return True

    def put_command(self, requested: CommandRequested) -> None:
        """Queue a command of a client of this server. The caller limits their number and size."""
        self._requests.put(requested, OVERHEAD + len(requested.command))

    def put_read(self, requested: QueryRequested) -> None:
        """Queue a read of such a client, within the same limits."""
        self._requests.put(requested, OVERHEAD + sum(map(len, requested.words)))

    def put_urgent(self, given: Input) -> None:
        """Queue an input of which there are few, such as the result of a job."""
        self._messages.put(given, OVERHEAD)

    def take(self) -> list[Input]:
        """Remove and return the inputs of the next batch."""
        taken: list[Input] = []
        while self._messages.size and len(taken) < MAX_BATCH:
            taken.append(self._messages.take())
        size = 0
        while self._requests.size and len(taken) < MAX_BATCH:
            size += self._requests.next_size
            if size > MAX_BATCH_SIZE and taken:
                break
            taken.append(self._requests.take())
        return taken
