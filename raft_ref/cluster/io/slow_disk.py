"""Keeps a leader in office while one write to its disk is slow.

A server takes no step while it waits for its disk, so a leader would send no heartbeats. A write
can take a second when large files are written beside it, and an election would only add to that.
So the last AppendEntries to each follower is sent again. That is safe, since the network may repeat
any message. A leader whose disk stays stalled for a request timeout falls silent, and is replaced.
"""

import asyncio
from collections.abc import Callable

from raft_ref.cluster.io.storage_thread import StorageThread
from raft_ref.cluster.server.frames import Frame, RaftFrame
from raft_ref.cluster.server.server import Server
from raft_ref.cluster.server.timers import Timing
from raft_ref.messages import AppendEntries
from raft_ref.types import NodeId


class HeartbeatRepeater:
    """Sends the frames of one server, and repeats its heartbeats while it cannot."""

    def __init__(self, send: Callable[[NodeId, Frame], None]) -> None:
        self._send = send
        self._last: dict[NodeId, AppendEntries] = {}

    def send(self, destination: NodeId, frame: Frame) -> None:
        """Send a frame."""
        if isinstance(frame, RaftFrame) and isinstance(frame.message, AppendEntries):
            self._last[destination] = frame.message
        self._send(destination, frame)

    async def run(self, server: Server, saving: StorageThread, timing: Timing) -> None:
        """Repeat them whenever that is needed."""
        while True:
            await asyncio.sleep(timing.heartbeat_interval)
            term = server.state.current_term if server.is_leader else None
            self._last = {peer: each for peer, each in self._last.items() if each.term == term}
            is_slow = saving.has_waited(timing.heartbeat_interval)
            if is_slow and not saving.has_waited(timing.request_timeout):
                for peer, message in self._last.items():
                    self._send(peer, RaftFrame(message))
