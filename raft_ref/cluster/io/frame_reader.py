"""Splits the TCP stream from another server into *frames*, its messages, with little overhead.

With a plain `asyncio.StreamReader`, each frame would wake a task. After the handshake,
`peer_listener` has this subclass pass frames straight to a callback as their bytes arrive.
"""

import asyncio
import sys
from collections.abc import Callable

from raft_ref.cluster.io.wire import LENGTH_SIZE, decode_length

FRAMES_PER_TURN = 250
"""The number of frames read from one server before other tasks have their turn."""


class FrameReader(asyncio.StreamReader):
    """A stream that is read as any other until `deliver_all` is called."""

    def __init__(self) -> None:
        super().__init__()
        self._unread = bytearray()
        self._delivery: tuple[Callable[[bytes], None], asyncio.ReadTransport] | None = None
        self._is_behind = False
        """Whether complete frames wait for the next turn. Then nothing more is read."""

    async def deliver_all(
        self, deliver: Callable[[bytes], None], transport: asyncio.ReadTransport
    ) -> None:
        """Give ``deliver`` the content of each frame, until the connection ends.

        Raises:
            Malformed: if a frame is too long. Errors of ``deliver`` are raised, too.
            OSError: if the connection breaks.
        """
        first = await self.read(sys.maxsize)  # with all that has followed the handshake
        self._delivery = deliver, transport
        try:
            self.feed_data(first)
            await self.read(1)  # returns only at the end
        finally:
            self._delivery = None

    def feed_data(self, data: bytes) -> None:  # type: ignore[override] # asyncio gives only bytes
        """Take data from the connection."""
        if self._delivery is None:
            super().feed_data(data)
            return
        self._unread += data
        if not self._is_behind:
            self._deliver_some()

    def _deliver_some(self) -> None:
        if self._delivery is None or self.exception() is not None:
            return
        deliver, transport = self._delivery
        unread = self._unread
        try:
            for _ in range(FRAMES_PER_TURN):
                has_length = len(unread) >= LENGTH_SIZE
                end = LENGTH_SIZE + (decode_length(unread[:LENGTH_SIZE]) if has_length else 0)
                if len(unread) < end:
                    if self._is_behind:
                        self._is_behind = False
                        transport.resume_reading()
                    return
                content = bytes(unread[LENGTH_SIZE:end])
                del unread[:end]
                deliver(content)
        except Exception as error:  # `deliver_all` raises it
            self.set_exception(error)
            return
        self._is_behind = True
        transport.pause_reading()
        asyncio.get_running_loop().call_soon(self._deliver_some)
