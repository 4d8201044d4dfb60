"""The network between the Raft servers in the deterministic simulation of the key-value cluster.

It loses, repeats and delays *frames*, the servers' messages, by the run's seeded generator. Delays
vary, which reorders them. `faults` partitions the network through ``cut``, and worsens its
``conditions`` for a while.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random

from raft_ref.cluster.server.frames import Frame
from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.simulation.event_queue import EventQueue
from raft_ref.types import NodeId

Deliver = Callable[[NodeId, NodeId, Frame], None]
"""Called with the source, the destination and the frame."""


@dataclass(frozen=True, slots=True)
class NetworkConditions:
    """The probabilities and the delay that apply to each frame."""

    loss: float = 0.01
    repetition: float = 0.01
    delay: Seconds = 0.005
    """The mean. Delays vary, so a later frame may arrive earlier."""


NORMAL = NetworkConditions()
PERFECT = NetworkConditions(loss=0, repetition=0)
STORM = NetworkConditions(loss=0.3, repetition=0.2, delay=0.05)


@dataclass(slots=True)
class SimulatedNetwork:
    """Carries frames between servers."""

    queue: EventQueue
    chance: Random
    deliver: Deliver
    conditions: NetworkConditions
    cut: set[tuple[NodeId, NodeId]] = field(default_factory=set)
    """The links, from source to destination, on which all frames are lost."""
    sent: int = 0
    lost: int = 0
    repeated: int = 0

    def send(self, source: NodeId, destination: NodeId, frame: Frame) -> None:
        """Send a frame."""
        self.sent += 1
        if self.chance.random() < self.conditions.loss:
            self.lost += 1
            return
        self._carry(source, destination, frame)
        if self.chance.random() < self.conditions.repetition:
            self.repeated += 1
            self._carry(source, destination, frame)

    def _carry(self, source: NodeId, destination: NodeId, frame: Frame) -> None:
        delay = 0.0002 + self.chance.expovariate(1 / self.conditions.delay)
        self.queue.after(delay, lambda: self._arrive(source, destination, frame))

    def _arrive(self, source: NodeId, destination: NodeId, frame: Frame) -> None:
        if (source, destination) in self.cut:
            self.lost += 1
        else:
            self.deliver(source, destination, frame)
