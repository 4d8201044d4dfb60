"""The event loop of one test run of Raft nodes that speak the protocol of Jepsen's Maelstrom.

It sends each node ``init``, issues client requests at random times, and routes whatever the nodes
write: to the simulated network, to a client, or to one of Maelstrom's services. `FaultSteering`
sets the network's faults, and says which event to wait for next. All messages are logged, to be
checked after the run. The callback ``on_tick`` may raise to interrupt the run.
"""

import json
from collections import Counter
from collections.abc import Callable
from itertools import count
from math import inf
from random import Random
from typing import BinaryIO

import msgspec

from model_check.maelstrom.clients import LinKvClients
from model_check.maelstrom.dialect import NodeDialect
from model_check.maelstrom.network import NOT_RAFT, MessageInFlight, NodeNetwork
from model_check.maelstrom.protocol import (
    NODE_NOT_FOUND,
    LoggedMessage,
    NodeFailed,
    NodeGroup,
    NodeMessage,
    answer,
)
from model_check.maelstrom.services import SERVICES, MaelstromServices
from model_check.maelstrom.steering import AwaitedEvent, FaultOrder, FaultSteering
from model_check.wire.corrections import FieldCorrections
from raft_ref.support.limits import size
from raft_ref.support.text import shortened

MOST_LOGGED = 64 << 20
"""Bytes of messages after which a run ends."""
_INIT_CLIENT = "c0"
"""The name of the client that sends ``init``."""
_TICK = 0.1
"""The most seconds between two calls of ``on_tick``."""


class MaelstromCluster:
    """The nodes of a run with their network, clients and services. Each message goes to ``log``
    before it has any effect, so the log is whole whenever the run is interrupted."""

    def __init__(
        self,
        nodes: NodeGroup,
        log: BinaryIO,
        corrections: FieldCorrections,
        rate: float,
        random: Random,
    ) -> None:
        """The clients make ``rate`` requests a second."""
        self._nodes = nodes
        self._log = log
        self._random = random
        self._dialect = NodeDialect(corrections)
        self._services = MaelstromServices()
        # A link carries ten messages for each client request, and at least 300 a second.
        self.network = NodeNetwork(max(300, 10 * rate))
        self.clients = LinKvClients(random)
        self.steering = FaultSteering(nodes.names, self.network, self.clients, nodes.now, random)
        self._numbers = count(1)
        self._uninitialised = list(nodes.names)
        self._next_request = inf
        self._rate = rate
        self._logged = 0
        self.now = 0.0
        self.notes: dict[str, str] = {}
        """The first example of each kind of unexpected message."""
        self.unanswered: Counter[str] = Counter()
        """For each node, the number of client requests since its last reply to anybody."""
        self.cut_short = ""
        """Why the run has ended early, if it has."""

    def initialise(self, seconds: float, on_tick: Callable[[], None]) -> None:
        """Send ``init``, and wait for all answers. Messages between nodes are held until then.

        Raises:
            NodeFailed: if a node does not answer in time, or otherwise fails.
        """
        names = list(self._nodes.names)
        for name in names:
            body = {"type": "init", "msg_id": 1, "node_id": name, "node_ids": names}
            self._send_directly(_INIT_CLIENT, {"src": _INIT_CLIENT, "dest": name, "body": body})
        self._run_until(AwaitedEvent(seconds, lambda: not self._uninitialised), on_tick)
        if self._uninitialised:
            name = self._uninitialised[0]
            reason = (
                f"{name} has not answered init with init_ok in {seconds:g} s; end each message "
                "with a line feed and flush standard output, or raise --init-timeout"
            )
            raise NodeFailed(name, reason, self._nodes.unfinished_line(name))
        # The messages that were held during init were not delayed by a fault.
        self.network.counts["late"] = 0

    def run(self, faults: FaultOrder | None, seconds: float, on_tick: Callable[[], None]) -> None:
        """Run the workload for about ``seconds``, and inject ``faults`` if any are given.

        Raises:
            NodeFailed: if a node fails.
        """
        self._next_request = self._nodes.now()
        for awaited in self.steering.run(faults, seconds):
            self._run_until(awaited, on_tick)
            if self.cut_short:
                return

    def _run_until(self, awaited: AwaitedEvent, on_tick: Callable[[], None]) -> None:
        """Move messages and issue requests until ``awaited`` occurs or expires, or the log is
        full."""
        nodes = self._nodes
        network = self.network
        while not awaited.has_come() and (now := nodes.now()) < awaited.until:
            self.now = now
            on_tick()
            if self._logged > MOST_LOGGED:
                self.cut_short = f"the nodes have sent {size(MOST_LOGGED)} in {now:.1f} s"
                return
            for flight in network.arrivals(now):
                self._deliver(flight.number, flight.message)
            if now >= self._next_request:
                self._issue_request(now)
            until = min(awaited.until, network.next_arrival, self._next_request, now + _TICK)
            for node, message in nodes.read(until):
                self._route(node, message)

    def _issue_request(self, now: float) -> None:
        """Send a client request to a random node, the leader, or the fault's favourite."""
        self._next_request = now + self._random.expovariate(self._rate)
        if self.steering.is_paused:
            return
        anyone = self._random.choice(self._nodes.names)
        node = self._random.choice([anyone, self.network.leader, self.steering.favourite])
        if request := self.clients.request(node or self.network.leader or anyone, now):
            self.unanswered[request["dest"]] += 1
            self._send_directly(request["src"], request)

    def _route(self, node: str, message: NodeMessage) -> None:
        """Log a message that a node has written, and pass it towards its destination."""
        number = self._log_sent(node, message)
        now = self._nodes.now()
        target = message["dest"]
        body = message["body"]
        if target in self._nodes.names:
            meaning = self._dialect.classify(body) or NOT_RAFT
            if meaning.is_reply:
                self.unanswered[node] = 0
            self.network.send(MessageInFlight(number, node, target, meaning, message), now)
        elif target == _INIT_CLIENT:
            self._handle_init_reply(node, body)
        elif isinstance(target, str) and target in self.clients:
            self.unanswered[node] = 0
            self.clients.receive(message, now)
        elif target in SERVICES:
            self._send_directly(target, self._services.reply_to(message | {"src": node}))
        else:
            self.notes.setdefault(
                "a message is sent to nobody", shortened(json.dumps(message), 200)
            )
            if "msg_id" in body and "in_reply_to" not in body and message.get("src") == node:
                refusal = answer(message, "error", code=NODE_NOT_FOUND, text="no such node")
                self._send_directly("", refusal | {"src": str(target)})

    def _handle_init_reply(self, node: str, body: dict[str, object]) -> None:
        if node not in self._uninitialised:
            return
        if body.get("type") != "init_ok":
            reason = f"{node} answers init with something other than init_ok"
            raise NodeFailed(node, reason, shortened(json.dumps(body), 500))
        self._uninitialised.remove(node)

    def _send_directly(self, by: str, message: NodeMessage) -> None:
        """Log a message of a client or a service, and deliver it at once, without faults."""
        self._deliver(self._log_sent(by, message), message)

    def _log_sent(self, by: str, message: NodeMessage) -> int:
        """Log a message as sent, and return the number that it gets."""
        number = next(self._numbers)
        self._write(LoggedMessage(self._milliseconds(), "sent", number, by, message))
        return number

    def _deliver(self, number: int, message: NodeMessage) -> None:
        self._write(LoggedMessage(self._milliseconds(), "delivered", number))
        self._nodes.write(message["dest"], message | {"id": number})

    def _milliseconds(self) -> float:
        return round(self._nodes.now() * 1000, 1)

    def _write(self, line: LoggedMessage) -> None:
        self._logged += self._log.write(msgspec.json.encode(line) + b"\n")
