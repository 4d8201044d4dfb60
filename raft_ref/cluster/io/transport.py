"""Manages the TCP connections of a live Raft server to its peers. Each is used in one direction.

`node` calls `Transport.send` with a *frame*, one message for another server, and
`Transport.follow_members` when the members change.

Each server connects to every other member, and to any other server to which it has something to
send. After the `handshake`, the connecting server sends frames (`peer_sender`), and the accepting
one receives them (`peer_listener`). When a server has connected to this one, this one at once
connects to it, too.
"""

import asyncio
from collections.abc import Callable
from random import Random

from raft_ref.cluster.io.acquaintances import Acquaintances
from raft_ref.cluster.io.logs import log_failure
from raft_ref.cluster.io.metrics import ServerMetrics
from raft_ref.cluster.io.peer_listener import FAREWELL, CurrentTerm, OnFrame, OnOrder, PeerListener
from raft_ref.cluster.io.peer_sender import PeerSender
from raft_ref.cluster.io.secret import read_secret
from raft_ref.cluster.io.settings import Settings
from raft_ref.cluster.io.tls import contexts
from raft_ref.cluster.server.frames import Frame
from raft_ref.types import NodeId


class Transport:
    """All connections of one server to the others. By default, these are those in its settings.

    Raises:
        SettingsError: if its certificates or its secret cannot be used.
    """

    def __init__(
        self,
        settings: Settings,
        metrics: ServerMetrics,
        deliver: OnFrame,
        current_term: CurrentTerm,
        chance: Random,
        others: Acquaintances | None = None,
        administer: OnOrder | None = None,
    ) -> None:
        tls = None if settings.certificates is None else contexts(settings.certificates)
        secret = None if settings.secret is None else read_secret(settings.secret)
        known = self._others = others or Acquaintances(
            settings.identity, settings.servers, announced=dict.fromkeys(settings.servers)
        )
        self._new_sender: Callable[[NodeId], PeerSender] = lambda peer: PeerSender(
            known, peer, secret, tls and tls.connecting, metrics, chance
        )
        self._listener = PeerListener(
            settings,
            known,
            secret,
            tls and tls.accepting,
            metrics,
            deliver,
            current_term,
            self._connected,
            administer,
        )
        self._senders: dict[NodeId, tuple[PeerSender, asyncio.Task[None]]] = {}
        self._is_started = False

    async def start(self) -> None:
        """Listen, and connect to all others. Raises `OSError` if the address is not available."""
        await self._listener.start()
        self._is_started = True
        self.follow_members()

    def follow_members(self) -> None:
        """Connect to the present members, and let go of those that were removed."""
        if not self._is_started:
            return
        for peer in self._others.announced.keys() - {self._others.identity.server}:
            self._sender(peer)
        self._listener.dismiss_removed()
        for peer in self._senders:
            if peer in self._others.removed:  # it may still wait for replies to its clients
                asyncio.get_running_loop().call_later(FAREWELL, self._drop, peer)

    def send(self, destination: NodeId, frame: Frame) -> None:
        """Send a frame as soon as possible. It may get lost."""
        if (sender := self._sender(destination)) is not None:
            sender.put(frame)

    async def stop(self) -> None:
        """Close all connections."""
        tasks = [task for _, task in self._senders.values()]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await self._listener.stop()

    def _sender(self, peer: NodeId) -> PeerSender | None:
        if peer not in self._senders:
            if peer in self._others.removed:
                return None
            sender = self._new_sender(peer)
            task = asyncio.create_task(sender.run(), name=f"sending to server {peer}")
            task.add_done_callback(log_failure)
            self._senders[peer] = sender, task
        return self._senders[peer][0]

    def _connected(self, peer: NodeId) -> None:
        if peer in self._senders:
            self._senders[peer][0].connect_now()

    def _drop(self, peer: NodeId) -> None:
        if peer in self._senders:
            self._senders.pop(peer)[1].cancel()
