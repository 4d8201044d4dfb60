"""The replies to steps that an adapter has taken ahead of a run, in one exchange.

A round trip for each step makes both processes wait and lose their caches. The protocol lets
requests be pipelined, so any adapter can take a known stretch of a run at once.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice

from model_check.stepped.protocol.cluster import MOST_PREFETCHED
from model_check.stepped.protocol.observed import AdapterEvent
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import EventReply
from raft_ref import NodeId, NodeState

type LocalEvent = tuple[NodeId, AdapterEvent]


class Prefetch:
    """The ``expected`` events of a run, whose ``past`` events have led to ``states``."""

    def __init__(
        self,
        past: Iterable[LocalEvent],
        states: Sequence[NodeState],
        expected: Iterator[LocalEvent],
    ) -> None:
        self._past = past
        self._taken = list[LocalEvent]()
        self._expected = expected
        self.states = [*states]
        """The states that the run has reached."""
        self.events: deque[LocalEvent] = deque()
        """The events that were sent to the adapter, and that the run has yet to take."""
        self.replies: deque[EventReply] = deque()
        """Their replies; none after a `fault`."""
        self.fault: AdapterFailed | None = None
        """The error to raise if the exchange has failed, but its steps succeed one by one."""

    def next_batch(self) -> list[LocalEvent]:
        """Return the events of the next exchange, and note them as sent."""
        self.events += islice(self._expected, MOST_PREFETCHED)
        return [*self.events]

    def advance(self, state: NodeState) -> None:
        """Note that the run has taken the next event, which has led its server to ``state``."""
        taken = self.events.popleft()
        self._taken.append(taken)
        self.states[taken[0] - 1] = state

    def history(self) -> list[LocalEvent]:
        """Return all events that the run has taken."""
        self._past = [*self._past]
        return self._past + self._taken
