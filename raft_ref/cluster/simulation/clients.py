"""The clients of a simulated key-value cluster. Each sends one command after another, in virtual
time.

They record each operation with its times and its reply. After the run, that history is checked for
linearizability.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from random import Random

from raft_ref.cluster.history import RecordedOperation, certainty
from raft_ref.cluster.server.commands import Words, as_text
from raft_ref.cluster.server.replies import Count, Reply
from raft_ref.cluster.server.state_machine import CALL, SESSION
from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.simulation.event_queue import EventQueue
from raft_ref.cluster.simulation.host import Host
from raft_ref.cluster.workload import Workload, counting

THINK_TIME: Seconds = 0.05
"""The mean pause before the next command."""


@dataclass(slots=True)
class SimulatedClient:
    """Sends the commands of its workload, each to a random server."""

    number: int
    queue: EventQueue
    chance: Random
    hosts: Sequence[Host]
    history: list[RecordedOperation]
    keys: Sequence[bytes]
    end: Seconds
    """When it stops sending commands."""
    workload: Workload = field(init=False)

    def __post_init__(self) -> None:
        self.workload = Workload(self.number, self.chance)

    def schedule(self) -> None:
        """Schedule the next command."""
        self.queue.after(self.chance.expovariate(1 / THINK_TIME), self._next)

    def _next(self) -> None:
        if self.queue.now < self.end and not self._send(self.workload.next_command(self.keys)):
            self.schedule()

    def _send(self, words: Words) -> bool:
        start = self.queue.now
        host = self.chance.choice(self.hosts)
        return host.execute(as_text(words), lambda reply: self._replied(words, start, reply))

    def _replied(self, words: Words, start: Seconds, reply: Reply) -> None:
        self.history.append(RecordedOperation(self.number, words, start, self.queue.now, reply))
        self.workload.replied(words, reply)
        self.schedule()


@dataclass(slots=True)
class SimulatedSessionClient:
    """Counts at a key of its own in a session, and retries each call until its outcome is known.

    So the reply to the n-th call must be n, whatever faults occur.
    """

    number: int
    queue: EventQueue
    chance: Random
    hosts: Sequence[Host]
    history: list[RecordedOperation]
    end: Seconds
    _session: int | None = None
    _sequence: int = 1
    _start: Seconds = field(default=0.0)

    def schedule(self) -> None:
        """Schedule the next call."""
        self.queue.after(self.chance.expovariate(1 / THINK_TIME), self._next)

    def _next(self) -> None:
        self._start = self.queue.now
        if self.queue.now < self.end:
            self._send()

    def _send(self) -> None:
        """Send the call to a random server. It is retried even after the end."""
        host = self.chance.choice(self.hosts)
        if not host.execute(as_text(self._words()), self._replied):
            self.queue.after(THINK_TIME, self._send)

    def _words(self) -> Words:
        if self._session is None:
            return (SESSION,)
        return CALL, b"%d" % self._session, b"%d" % self._sequence, *counting(self.number)

    def _replied(self, reply: Reply) -> None:
        is_certain = certainty(reply) == "ok"
        if is_certain and self._session is not None:
            operation = RecordedOperation(
                self.number, counting(self.number), self._start, self.queue.now, reply
            )
            self.history.append(operation)
            self._sequence += 1
            self.schedule()
        elif is_certain and isinstance(reply, Count):
            self._session = reply.number
            self.schedule()
        else:
            self.queue.after(THINK_TIME, self._send)
