"""For a bug of the protocol itself: the run in which the core meets the same failures.

A fix that makes a leader wait also makes the run longer, so the mutant's actions cannot show it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.counterexample import replay
from model_check.raft.bounds import Bounds
from model_check.raft.check import RaftReplay, Setup
from model_check.raft.system import AnyDiskAction
from raft_ref import ChangeRequest, ClientRequest, ElectionTimeout, Event, Members, NodeId


class Exchange(NamedTuple):
    """An event at a server. Its latest request then reaches each of ``peers``, which answers."""

    server: NodeId
    event: Event
    peers: tuple[NodeId, ...] = ()

    def links(self) -> Iterator[tuple[NodeId, NodeId]]:
        """The source and the destination of each message."""
        for peer in self.peers:
            yield from ((self.server, peer), (peer, self.server))


@dataclass(frozen=True)
class FixedRun:
    """A run of the core, and what to see in it."""

    caption: str
    bounds: Bounds
    exchanges: tuple[Exchange, ...]

    def taken(self) -> RaftReplay:
        """The run, with all properties checked."""
        system = Setup(bounds=self.bounds).system()
        actions: list[AnyDiskAction] = []
        for each in self.exchanges:
            actions.append(Occur(each.server, each.event))
            for link in each.links():
                outcomes = (moment.outcome for moment in replay(system, actions).moments)
                sent = [message for outcome in outcomes if outcome for message in outcome.messages]
                actions.append(Deliver([m for m in sent if (m.source, m.destination) == link][-1]))
        return replay(system, actions)


_WITHOUT_3, _WITHOUT_4 = (ChangeRequest(Members.all_voting({1, 2, kept})) for kept in (4, 3))

FIXED_RUNS: Mapping[str, FixedRun] = {
    "change-before-own-term-commit": FixedRun(
        "S2 refuses its change until it has committed an entry of term 2. That takes three of the "
        "four old members, so S4 stores the entry too, and then refuses S1 its vote.",
        Bounds(servers=4, max_term=3, max_log=3, membership="single", redirects=True),
        (
            Exchange(1, ElectionTimeout(), (2, 3)),
            Exchange(1, ClientRequest("v1"), (2, 3, 4)),
            Exchange(1, _WITHOUT_3),
            Exchange(2, ElectionTimeout(), (3, 4, 1)),
            Exchange(2, _WITHOUT_4),
            Exchange(2, ClientRequest("v2"), (3, 4)),
            Exchange(2, _WITHOUT_4, (3,)),
            Exchange(1, ElectionTimeout(), (4,)),
        ),
    )
}
"""By the id of the mutant."""
