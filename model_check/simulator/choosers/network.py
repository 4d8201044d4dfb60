"""Draws the network faults of a random run of a Raft cluster: partitions, and late or repeated
messages.

`NetworkChooser` is a base class of the strategies that choose a run's moves. It keeps the links
that are cut, and holds their messages back, so that they can arrive much later.
`model_check.simulator.choosers.environment` decides when each fault happens.
"""

from collections.abc import Iterator, Sequence
from itertools import permutations
from random import Random

from model_check.simulator.run import Run, RunMove, SentMessage, delivery_of, loss_of
from model_check.simulator.servers import RoutedMessage
from raft_ref import NodeId


def delay[MessageT: RoutedMessage](
    run: Run[MessageT], messages: list[SentMessage[MessageT]]
) -> Iterator[RunMove[MessageT]]:
    """Hold these messages back; on links that keep the order, lose them if that is allowed."""
    for sent in messages:
        if run.network != "fifo":
            run.links.hold_back(sent)
        elif run.servers.setup.loss:
            yield loss_of(sent)


class NetworkChooser[MessageT: RoutedMessage]:
    """A base class for choosers of random moves in ``run``, which keeps the current partition."""

    def __init__(self, run: Run[MessageT], chance: Random) -> None:
        self.run: Run[MessageT] = run
        self._chance = chance
        self._cut: frozenset[tuple[NodeId, NodeId]] = frozenset()
        """The links that deliver nothing."""

    def _reached_by(self, node: NodeId) -> list[NodeId]:
        """The servers to which ``node`` can send, including itself."""
        return [other for other in self.run.nodes if (node, other) not in self._cut]

    def _deliverable(self) -> list[SentMessage[MessageT]]:
        """The messages that can be delivered. Those on a link that is cut are held back."""
        run = self.run
        if self._cut and run.network == "fifo":
            return [sent for sent in run.deliverable() if sent.link not in self._cut]
        self._hold_back_on_cut_links()
        return run.deliverable()

    def _hold_back_on_cut_links(self) -> None:
        """Set aside the messages that a partition blocks. On FIFO links they stay queued."""
        if self._cut and self.run.network != "fifo":
            self.run.links.hold_back_on(self._cut)

    def _old_messages(self, count: int) -> list[RunMove[MessageT]]:
        """Deliveries of messages that were held back or delivered before, mostly recent ones."""
        run = self.run
        chance = self._chance
        drawn: list[SentMessage[MessageT]] = []
        # Half are held-back messages. The others are duplicates, or else messages in flight.
        for old in filter(None, (run.delayed, run.delivered or run.deliverable())):
            drawn += chance.choices(old[-chance.choice((6, 20, 60, len(old))) :], k=count // 2)
        return [*map(delivery_of, drawn)]

    def _draw_companion_count(self) -> int:
        """A random number of servers to cut off along with a given server, so that the rest remain
        a majority: 0 of three servers, 0 or 1 of five."""
        return self._chance.randint(0, max(0, (len(self.run.states) - 3) // 2))

    def _partition(self, leaders: list[NodeId]) -> None:
        """Cut random links, or cut off a random minority, perhaps in one direction only."""
        chance = self._chance
        nodes = self.run.nodes
        if chance.random() < 0.25:
            self._cut = frozenset(link for link in permutations(nodes, 2) if chance.random() < 0.3)
            return
        # Half of the time, the minority includes a leader.
        first = chance.choice((chance.random() < 0.5 and leaders) or nodes)
        self._split([first, *chance.sample(nodes, self._draw_companion_count())])
        if chance.random() < 0.35:  # Cut only the links from `first`, or only the links to it.
            end = chance.randrange(2)
            self._cut = frozenset(link for link in self._cut if link[end] == first)

    def _split(self, side: Sequence[NodeId]) -> None:
        """Cut exactly the links between ``side`` and the other servers."""
        links = permutations(self.run.nodes, 2)
        self._cut = frozenset(link for link in links if (link[0] in side) != (link[1] in side))
