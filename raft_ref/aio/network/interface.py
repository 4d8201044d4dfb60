"""The simulated network as one server's event loop sees it.

The virtual loop forwards ``create_connection``, ``create_server`` and its other methods for
networking to a `Network`, which opens transports in memory instead of sockets. When the checker
delivers a message to this server, `Network.deliver` passes it to the right transport.
"""

import socket
from collections.abc import Callable
from typing import Any

from raft_ref.aio.errors import refuse_here
from raft_ref.aio.loop import SOCKET_ADVICE
from raft_ref.aio.messages import Message
from raft_ref.aio.network.asgi import serve_asgi
from raft_ref.aio.network.calls import Calls
from raft_ref.aio.network.datagrams import Endpoint
from raft_ref.aio.network.framing import Decoder
from raft_ref.aio.network.grpc import stub_error
from raft_ref.aio.network.outbox import Outbox
from raft_ref.aio.network.socket_calls import SocketCalls
from raft_ref.aio.network.streams import Connection, Listener, Streams
from raft_ref.aio.network.transports import Loopback


class Network(SocketCalls):
    """The network of one server. The methods without a docstring are those of asyncio's loop."""

    serve_asgi = staticmethod(serve_asgi)
    stub_error = staticmethod(stub_error)

    def __init__(self, outbox: Outbox) -> None:
        super().__init__()
        self._outbox = outbox
        self.decoder = Decoder(outbox.server)
        self.calls = Calls(outbox, self.decoder)
        self.streams = Streams(outbox, self.decoder)
        self._endpoints: dict[int, Endpoint] = {}
        self.has_clients = False

    def deliver(self, message: Message) -> None:
        """Pass a message to its transport."""
        self._outbox.note_duplicate(message)
        if "call" in message.packet:
            self.calls.deliver(message)
        elif "connection" in message.packet:
            self.streams.deliver(message)
        elif endpoint := self._endpoints.get(message.packet["ports"][1]):  # a datagram's target
            endpoint.receive(message)

    def open_calls(self) -> list[tuple[int, Callable[[], None]]]:
        """For each call that waits, the oldest first: its peer, and a function that fails it."""
        return [*self.calls.open_calls(), *self.streams.open_calls()]

    def is_listening(self) -> bool:
        """Whether the server has opened its port, and has begun to read from it."""
        port = int(self._outbox.member.address(self._outbox.member.id)[1])
        if listener := self.streams.listeners.get(port):
            reader = getattr(listener.factory, "__self__", None)
        elif endpoint := self._endpoints.get(port):
            reader = endpoint.get_protocol()
        else:
            return self.calls.is_served
        # Only a blocking socket has ``is_served``: whether a thread has looked for its input.
        return bool(getattr(reader, "is_served", True) or self._outbox.traits.accepted_early)

    def host(self) -> str:
        """The host at which the others reach this server."""
        return self._outbox.member.address(self._outbox.member.id)[0]

    def free_port(self) -> int:
        """A port that no server has used."""
        outbox = self._outbox
        # The counter survives restarts. The servers take turns in the range of ephemeral ports.
        outbox.tokens["ports"] += 1
        return 32768 + outbox.tokens["ports"] * len(outbox.member.servers) + outbox.member.id

    def own_listener(self, address: Any) -> Listener | None:
        """This server's listener at ``address``, unless that is the address of another server."""
        listener = self.streams.listeners.get(int(address[1]))
        is_own = self._outbox.states.number(tuple(address[:2])) in (
            None,
            self._outbox.member.id,
        )
        return listener if is_own else None

    def is_client(self, address: Any) -> bool:
        """Whether an address is taken for that of a client, which gets its reply on a connection of
        its own. Before the first command, an unknown address is a mistake."""
        states = self._outbox.states
        if states.number(tuple(address[:2])) is not None:
            return False
        # A command has been proposed here, or has come from a peer.
        return self.has_clients or bool(self._outbox.messages.terms and states.read().log)

    def connect(self, protocol: Any, address: Any) -> Connection | Loopback:
        """Open a TCP connection."""
        host, port = address[:2]
        member = self._outbox.member
        if int(port) != int(member.address(member.id)[1]) and (own := self.own_listener(address)):
            source = self.host(), self.free_port()
            return Loopback.connect(protocol, source, own.factory(), (host, port))
        return Connection(self.streams, self._outbox.resolve((host, port)), protocol, int(port))

    def listen(self, factory: Callable[[], Any], address: tuple[str, int]) -> Listener:
        """Open a TCP port."""
        self._note_port(address[1])
        self.streams.listeners[address[1]] = listener = Listener(factory, address)
        return listener

    def _note_port(self, port: int) -> None:
        if (traits := self._outbox.traits).is_learning and not self.has_clients:
            traits.ports.setdefault(port, set()).add(self._outbox.member.id)

    def open_endpoint(self, protocol: Any, local: Any, remote: Any) -> Endpoint:
        """Open a UDP socket."""
        port = (int(local[1]) if local else 0) or self.free_port()
        if local and local[1]:
            self._note_port(port)
        self._endpoints[port] = Endpoint(self._outbox, self.decoder, protocol, port, remote)
        return self._endpoints[port]

    async def create_server(
        self, protocol_factory: Any, host: Any = None, port: Any = None, **_: Any
    ) -> Listener:
        if port is None:
            refuse_here("listens on a real socket", SOCKET_ADVICE)
        return self.listen(protocol_factory, (host, int(port)))

    async def create_unix_server(self, protocol_factory: Any, path: Any = "", **_: Any) -> Listener:
        """A listener to which nobody connects, such as that of a console."""
        return Listener(protocol_factory, path)

    async def create_connection(
        self, protocol_factory: Any, host: Any = None, port: Any = None, **options: Any
    ) -> tuple[Connection | Loopback, Any]:
        if unconnected := options.get("sock"):
            if unconnected not in self._destinations:
                refuse_here("uses a real socket", SOCKET_ADVICE)
            host, port = self._destinations.pop(unconnected)[:2]
            unconnected.close()
        return self.connect(protocol := protocol_factory(), (host, port)), protocol

    async def getaddrinfo(self, host: str, port: int, **_: Any) -> list[Any]:
        return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", (host, port))]

    async def create_datagram_endpoint(
        self, protocol_factory: Any, local_addr: Any = None, remote_addr: Any = None, **options: Any
    ) -> tuple[Endpoint, Any]:
        if options.get("sock"):
            refuse_here("uses a real socket", SOCKET_ADVICE)
        protocol = protocol_factory()
        return self.open_endpoint(protocol, local_addr, remote_addr), protocol
