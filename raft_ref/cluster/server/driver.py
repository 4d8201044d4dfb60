"""Carries out the effects that a server has returned (a `Batch`): persist, then trace, then send.

A message may promise a vote or an entry, so the change must be durable before it leaves (Figure 2).
The *trace* is the optional log of the server's steps, which ``raft-ref trace`` checks. The `Driver`
works through interfaces, so that the live cluster and the simulation share it.

The package docstring says more on this order; see also `raft_ref.Transition`.
"""

from collections.abc import Sequence
from typing import Protocol

from raft_ref.cluster.server.batch import Batch
from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.frames import Frame
from raft_ref.cluster.server.jobs import FileJob
from raft_ref.cluster.server.orders import AdminAnswer
from raft_ref.cluster.server.replies import Reply
from raft_ref.cluster.server.requests import RequestId
from raft_ref.cluster.server.storage import Storage
from raft_ref.types import NodeId


class Sender(Protocol):
    """Sends frames to other servers and replies to clients, and starts jobs."""

    def send(self, destination: NodeId, frame: Frame) -> None:
        """Send a frame to another server without waiting. It may get lost."""

    def reply(self, request: RequestId, reply: Reply) -> None:
        """Reply to a client of this server, if it is still connected."""

    def answer(self, request: RequestId, answer: AdminAnswer) -> None:
        """Answer an operator."""

    def start_job(self, job: FileJob) -> None:
        """Have a job done without waiting for it; see `jobs`."""


class TraceWriter(Protocol):
    """Keeps the trace of a server."""

    def note(self, steps: Sequence[ServerStep]) -> bytes:
        """The data to store with the change that these steps made, so that a crash between saving
        the change and `write` can be repaired."""

    def write(self, steps: Sequence[ServerStep]) -> None:
        """Append steps to the trace."""


class NoTrace:
    """A `TraceWriter` that keeps nothing."""

    def note(self, steps: Sequence[ServerStep]) -> bytes:
        """Nothing."""
        return b""

    def write(self, steps: Sequence[ServerStep]) -> None:
        """Do nothing."""


class Driver:
    """Carries out the batches of one server."""

    def __init__(self, storage: Storage, trace: TraceWriter, sender: Sender) -> None:
        self._storage = storage
        self._trace = trace
        self._sender = sender

    async def carry_out(self, batch: Batch) -> None:
        """Carry out a batch completely. Inputs may be queued for the next one meanwhile.

        Raises:
            StorageError: if the change may not have become durable. Then nothing has been sent
                that relies on it.
        """
        # A trace claims that each step is durable before its messages leave.
        if batch.may_send_first and isinstance(self._trace, NoTrace):
            self._send(batch)
            await self._persist(batch)
        else:
            await self._persist(batch)
            self._send(batch)

    async def _persist(self, batch: Batch) -> None:
        if batch.change is not None:
            await self._storage.save(batch.change, self._trace.note(batch.steps))
        self._trace.write(batch.steps)
        for job in batch.jobs:
            self._sender.start_job(job)

    def _send(self, batch: Batch) -> None:
        for destination, frame in batch.sends:
            self._sender.send(destination, frame)
        for request, reply in batch.replies:
            self._sender.reply(request, reply)
        for request, answer in batch.answers:
            self._sender.answer(request, answer)
