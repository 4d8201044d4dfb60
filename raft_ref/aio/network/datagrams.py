"""Simulated UDP: the transport that a Raft gets from ``loop.create_datagram_endpoint``.

Each datagram that it sends becomes one message, which the checker may deliver later, or never.
"""

import asyncio
from typing import Any

from raft_ref.aio.messages import Message
from raft_ref.aio.network.framing import Decoder
from raft_ref.aio.network.outbox import Outbox
from raft_ref.aio.network.streams import SocketStandIn


class Endpoint(asyncio.DatagramTransport):
    """A datagram socket on ``port``, which sends to ``remote`` by default."""

    def __init__(
        self, outbox: Outbox, decoder: Decoder, protocol: Any, port: int, remote: Any
    ) -> None:
        own = outbox.member.address(outbox.member.id)[0], port
        super().__init__({"sockname": own, "peername": remote, "socket": SocketStandIn(own)})
        self._outbox = outbox
        self._decoder = decoder
        self._protocol = protocol
        self._port = port
        self._remote = remote
        self._is_closed = False
        self._senders: dict[tuple[str, int], int] = {}
        protocol.connection_made(self)

    def sendto(self, data: Any, addr: Any = None) -> None:
        if not self._is_closed:
            host, port = (addr or self._remote)[:2]
            to = self._senders.get((host, port)) or self._outbox.resolve((host, port))
            self._outbox.note_contact(to)
            packet = {"datagram": bytes(data).decode("latin-1"), "ports": [self._port, int(port)]}
            self._outbox.name_copy(self._outbox.send(to, self._decoder.whole(bytes(data)), packet))
            self._outbox.traits.uses_datagrams |= self._outbox.traits.is_learning

    def has_heard_from(self, address: Any) -> bool:
        """Whether a datagram has come from ``address``."""
        return tuple(address[:2]) in self._senders

    def receive(self, message: Message) -> None:
        """Pass a datagram to the protocol."""
        if not self._is_closed:
            sender = (
                self._outbox.member.address(message.peer)[0],
                message.packet["ports"][0],
            )
            self._senders[sender] = message.peer
            self._outbox.messages.receive(message)
            data = message.packet["datagram"].encode("latin-1")
            self._outbox.loop.call_soon(self._protocol.datagram_received, data, sender)

    def close(self) -> None:
        if not self._is_closed:
            self._is_closed = True
            self._outbox.loop.call_soon(self._protocol.connection_lost, None)

    abort = close

    def get_protocol(self) -> Any:
        return self._protocol

    def is_closing(self) -> bool:
        return self._is_closed
