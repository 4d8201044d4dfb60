"""Faults that are aimed at the moments at which Raft's rules matter.

Timeouts differ a hundredfold between implementations. So a fault lasts until the nodes have reacted
to it, not for a fixed time. Each is a generator that yields what it waits for, and returns whether
it has reached its moment.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Generator, Iterator, Sequence
from random import Random
from typing import NamedTuple, TypeAlias

from model_check.wiretap.maelstrom.clients import LinKvClients
from model_check.wiretap.maelstrom.network import AT_ONCE, HELD, LOST, NodeFlight, NodeNetwork

PATIENCE = 8.0
"""The least seconds to wait for an election. Maelstrom's own demos take up to four."""
MOMENT = 0.3
"""Seconds in which a node reacts to a message."""


class AwaitedEvent(NamedTuple):
    """Steering goes on when ``has_come`` is true, or at the time ``until``."""

    until: float
    has_come: Callable[[], object]


_Steered: TypeAlias = Generator[AwaitedEvent, None, bool]


class FaultSteering:
    """Steers one run."""

    def __init__(
        self,
        names: Sequence[str],
        network: NodeNetwork,
        clients: LinKvClients,
        now: Callable[[], float],
        random: Random,
    ) -> None:
        self._names, self._network, self._clients = names, network, clients
        self._now, self._random, self._start, self._end = now, random, now(), 0.0
        self.is_paused = False
        """Whether the clients ask nothing."""
        self.favourite: str | None = None
        """A node that clients ask as often as the leader."""
        self.reached: Counter[str] = Counter()
        """By fault, how often it has reached its moment."""
        self.healed = now()
        """The end of the last fault."""

    def run(self, faults: FaultOrder | None, seconds: float) -> Iterator[AwaitedEvent]:
        """A calm beginning, faults until the time is up, and a calm end."""
        self._start = self._now()
        self._end = self._start + seconds
        self._heal()
        works = yield from self._writes(3, seconds)
        while works and self._now() < self._end:
            if faults is None or len(self._names) < 2:
                yield from self._wait(lambda: False, seconds)
                return
            leader = self._network.leader or self._random.choice(self._names)
            name, is_first = next(faults), not self.reached
            has_reached = yield from FAULTS[name](self, leader)
            self.reached[name] += has_reached
            if not (has_reached or is_first) and self._now() >= self._end:
                faults.put_back(name)
            self._heal()
            yield from self._wait(lambda: False, MOMENT)
            # Later faults must not hide that the cluster has not got over this one.
            end, self._end = self._end, self._now() + 2 * self._patience
            works = yield from self._writes(3, 2 * self._patience)
            self._end = end

    @property
    def _patience(self) -> float:
        first = self._network.first_campaign
        return PATIENCE if first is None else max(PATIENCE, 3 * (first - self._start))

    def _heal(self) -> None:
        self._network.fate = lambda _: AT_ONCE
        self._network.release(self._now())
        self.is_paused, self.favourite, self.healed = False, None, self._now()

    def _wait(self, has_come: Callable[[], object], seconds: float | None = None) -> _Steered:
        if seconds is None:  # messages that are not understood will never show the event
            seconds = self._patience if self._network.leader else PATIENCE / 2
        yield AwaitedEvent(min(self._now() + seconds, self._end), has_come)
        return bool(has_come())

    def _writes(self, count: int, seconds: float | None = None) -> _Steered:
        goal = self._clients.writes_done + count
        return self._wait(lambda: self._clients.writes_done >= goal, seconds)

    def _new_leader(self, seconds: float | None = None) -> _Steered:
        before = self._network.leaderships
        return self._wait(lambda: self._network.leaderships > before, seconds)

    def _campaign(self, node: str) -> _Steered:
        before = self._network.campaigns[node]
        return self._wait(lambda: self._network.campaigns[node] > before)

    def _cut_off(self, *nodes: str) -> None:
        """A few of their requests are kept, and arrive when the cluster has moved on."""
        network = self._network

        def fate(flight: NodeFlight) -> float:
            is_kept = flight.source in nodes and flight.gist.asks("append", "vote")
            if not flight.touches(*nodes):
                return AT_ONCE
            return HELD if is_kept and len(network.held) < 4 * len(self._names) else LOST

        network.fate = fate

    def overtaken_entries(self, leader: str) -> _Steered:
        """Entries reach a follower after it has acknowledged later ones (§5.3). It is then left
        alone, and its RequestVote shows what it has kept."""
        network, later = self._network, 0
        follower = self._random.choice([each for each in self._names if each != leader])

        def fate(flight: NodeFlight) -> float:
            nonlocal later
            gist = flight.gist
            if flight.target == follower and gist.is_of_leader and gist.entries:
                if not network.held:
                    return HELD
                later += gist.end > network.held[0].gist.end or gist.term is None
            elif flight.source == follower and gist.is_reply and gist.success is not False:
                later += 100 * (later >= 2)
            return AT_ONCE

        network.fate = fate
        is_overtaken = yield from self._wait(lambda: later >= 100, 3)
        self._cut_off(follower)
        network.release(self._now())
        return (yield from self._campaign(follower)) and is_overtaken

    def old_entries(self, leader: str) -> _Steered:
        """A new leader has uncommitted entries of its predecessor, and none of its own (§5.4.2,
        Figure 8). Then clients write to it, and read from the old one (§8)."""
        network, offered = self._network, set()

        def fate(flight: NodeFlight) -> float:
            if flight.source == leader and flight.gist.entries:
                offered.add(flight.target)
            return HELD if flight.target == leader and flight.gist.is_reply else AT_ONCE

        network.fate = fate
        yield from self._wait(lambda: len(offered) == len(self._names) - 1, 2)
        self.is_paused = True
        self._cut_off(leader)
        is_elected = yield from self._new_leader()
        if is_elected and (new := network.leader):
            goal = network.appends[new] + 3 * len(self._names)
            yield from self._wait(lambda: network.appends[new] >= goal, 2.5)
        self.is_paused, self.favourite = False, leader
        yield from self._writes(8, 2)
        return is_elected

    def deposed_leader(self, leader: str) -> _Steered:
        """A leader in a minority goes on taking commands. Once it is deposed, it stands with that
        long but stale log (§5.4.1), which is then repaired (§5.3)."""
        network = self._network
        others = [each for each in self._names if each != leader]
        minority = leader, *self._random.sample(others, max((len(self._names) - 3) // 2, 0))
        self._cut_off(*minority)
        self.favourite = leader
        is_elected = yield from self._new_leader()
        yield from self._writes(self._random.choice([1, 1, 8]), 2)
        self.is_paused = True
        network.fate = lambda flight: (
            LOST if flight.target in minority and flight.gist.is_of_leader else AT_ONCE
        )
        network.release(self._now())
        return is_elected and (yield from self._campaign(leader))

    def late_votes(self, leader: str) -> _Steered:
        """Votes arrive when their candidate stands in a later term (§5.2)."""
        network = self._network
        stands_again: set[str] = set()

        def fate(flight: NodeFlight) -> float:
            gist = flight.gist
            if flight.touches(leader):
                return LOST
            if gist.is_reply and gist.kind in ("vote", "") and gist.success is not False:
                return LOST if stands_again else HELD
            if gist.asks("vote"):
                granted = [each.gist for each in network.held if each.target == flight.source]
                if any(each.term != gist.term for each in granted):
                    stands_again.add(flight.source)
            return AT_ONCE

        network.fate = fate
        yield from self._wait(lambda: stands_again, 2 * self._patience)
        network.release(self._now())
        yield from self._new_leader(MOMENT)
        return bool(stands_again)

    def rival_candidates(self, leader: str) -> _Steered:
        """Two candidates with equal logs ask for votes in one term (§5.2). The second may come
        only when the first leads."""
        network = self._network
        terms: dict[str, int | None] = {}

        def fate(flight: NodeFlight) -> float:
            if flight.gist.asks("vote"):
                terms[flight.source] = flight.gist.term
                return HELD
            return LOST if flight.source == leader and flight.gist.is_of_leader else AT_ONCE

        def are_rivals() -> bool:
            return len(set(terms.values())) < len(terms)

        self.is_paused = True
        yield from self._wait(lambda: False, MOMENT)
        network.fate = fate
        has_rivals = yield from self._wait(are_rivals)
        if has_rivals and self._random.random() < 0.7:
            first = next(iter(terms))
            network.fate = lambda flight: HELD if flight.gist.asks("vote") else AT_ONCE
            network.release(self._now(), lambda flight: flight.source == first)
            yield from self._new_leader(1)
            yield from self._wait(lambda: False, 0.05)
        return has_rivals

    def unreliable_links(self, leader: str) -> _Steered:
        """Messages overtake each other or are lost, and one link may fail in one direction."""
        random, loss = self._random, self._random.choice([0, 0.1, 0.3])
        broken = random.sample([leader, random.choice(self._names)], 2)

        def fate(flight: NodeFlight) -> float:
            if random.random() < loss or [flight.source, flight.target] == broken:
                return LOST
            return random.uniform(0, MOMENT) if random.random() < 0.5 else AT_ONCE

        self._network.fate, end = fate, self._now() + 1.5
        yield from self._wait(lambda: False, 1.5)
        return self._now() >= end


FAULTS: dict[str, Callable[[FaultSteering, str], _Steered]] = {
    "overtaken entries": FaultSteering.overtaken_entries,
    "old entries": FaultSteering.old_entries,
    "unreliable links": FaultSteering.unreliable_links,
    "rival candidates": FaultSteering.rival_candidates,
    "deposed leader": FaultSteering.deposed_leader,
    "late votes": FaultSteering.late_votes,
}


class FaultOrder(Iterator[str]):
    """The faults in rounds: at first as they are listed, which is by how common their bugs are, and
    then at random. Slow nodes get through only a few in a run, so the runs share one order."""

    def __init__(self, random: Random) -> None:
        self._random, self._left = random, list(FAULTS)
        self.is_first_round = True

    def __next__(self) -> str:
        if not self._left:
            self._left, self.is_first_round = self._random.sample(list(FAULTS), len(FAULTS)), False
        return self._left.pop(0)

    def put_back(self, name: str) -> None:
        """The end of a run has cut a fault short, so it begins the next."""
        self._left.insert(0, name)
