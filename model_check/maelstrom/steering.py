"""Network faults that steer a running Raft cluster into the situations in which bugs show.

A fault sets the network's ``fate``, a function that delivers, delays, holds or loses each message.
Timeouts differ a hundredfold between implementations, so a fault lasts until the nodes have
reacted, not for a fixed time. Each fault is a generator: it yields the events for which the event
loop must wait, and returns whether it has brought its situation about. The recorded messages are
checked elsewhere, after the run.

The *scenes* come before the faults. They test Raft's own promise: any majority serves clients.
"""

from collections import Counter
from collections.abc import Callable, Generator, Iterator, Sequence
from math import inf
from random import Random
from typing import NamedTuple

from model_check.maelstrom.clients import LinKvClients
from model_check.maelstrom.network import AT_ONCE, HELD, LOST, MessageInFlight, NodeNetwork

MIN_ELECTION_WAIT = 8.0
"""The minimum time limit for an election, in seconds. Maelstrom's own demos take up to four."""
REACTION_SECONDS = 0.3
"""The time that a node is given to react to a message."""
SCENES = _SILENT_MINORITY, _FIRST_READ = "a silent minority", "a read at a new leader"
"""The situations that `FaultSteering.scenes` brings about."""
_FIRST_RIVAL_WINS = 0.7
"""The probability that one of two rival candidates gets its requests delivered first."""
_SPARE_SCENES = 3
"""The further minorities that are silenced, if no scene has yet had a read at a new leader."""


class AwaitedEvent(NamedTuple):
    """An event to wait for. The fault resumes when ``has_come`` is true, or at ``until``."""

    until: float
    has_come: Callable[[], object]


type _Steered = Generator[AwaitedEvent, None, bool]
"""A fault or a wait: it yields the events to wait for, and returns whether it reached its goal."""


class FaultSteering:
    """Injects the faults of one run, one after another."""

    def __init__(
        self,
        names: Sequence[str],
        network: NodeNetwork,
        clients: LinKvClients,
        now: Callable[[], float],
        random: Random,
    ) -> None:
        self._names = names
        self._network = network
        self._clients = clients
        self._now = now
        self._random = random
        self._start = now()
        self._end = 0.0
        self.is_paused = False
        """Whether the clients send no requests for now."""
        self.favourite: str | None = None
        """A node that clients ask as often as the leader."""
        self.reached: Counter[str] = Counter()
        """By fault, how often it has brought its situation about."""
        self.played: Counter[str] = Counter()
        """The same, by scene."""
        self.broken_promise = ""
        """How a scene has failed: a majority did not serve clients, or a minority did."""
        self.healed = now()
        """The time at which the last fault ended."""

    def run(self, faults: FaultOrder | None, seconds: float) -> Iterator[AwaitedEvent]:
        """Yield the waits of a whole run. Three writes must succeed on a healthy network before the
        first fault and after each fault; otherwise the run ends early."""
        self._start = self._now()
        self._end = self._start + seconds
        self._heal()
        works = yield from self._wait_for_writes(3, seconds)
        if works and faults and len(self._names) not in faults.sizes_with_scenes:
            faults.sizes_with_scenes.add(len(self._names))
            # The scenes wait as long as they need, but take at most a fifth of the faults' time.
            end, left, self._end = self._end, self._end - self._now(), inf
            works = yield from self.scenes()
            self._end = max(end, self._now() + 0.8 * left)
        while works and self._now() < self._end:
            if faults is None or len(self._names) < 2:
                yield from self._wait(lambda: False, seconds)
                return
            leader = self._network.leader or self._random.choice(self._names)
            name = next(faults)
            is_first = not self.reached
            has_reached = yield from FAULTS[name](self, leader)
            self.reached[name] += has_reached
            # Retry a fault that ran out of time in the next run, unless it was this run's first: it
            # would get no more time there.
            if not (has_reached or is_first) and self._now() >= self._end:
                faults.put_back(name)
            self._heal()
            yield from self._wait(lambda: False, REACTION_SECONDS)
            # Wait for recovery even beyond the run's end, so that no later fault hides a stall.
            end, self._end = self._end, self._now() + 2 * self._election_wait
            works = yield from self._wait_for_writes(3, 2 * self._election_wait)
            self._end = end
        if works and not self._clients.has_read_value:  # slow nodes may have got few requests
            self._clients.only_reads = True
            self._end = inf
            yield from self._wait(lambda: self._clients.has_read_value)

    @property
    def _election_wait(self) -> float:
        """The seconds to wait for an election: at least three times the delay before the first."""
        first = self._network.first_campaign
        if first is None:
            return MIN_ELECTION_WAIT
        return max(MIN_ELECTION_WAIT, 3 * (first - self._start))

    def _heal(self) -> None:
        self._network.fate = lambda _: AT_ONCE
        self._network.release(self._now())
        self.is_paused = False
        self.favourite = None
        self.healed = self._now()
        self._clients.only_reads = False

    def _wait(self, has_come: Callable[[], object], seconds: float | None = None) -> _Steered:
        """Wait for a condition, by default as long as for an election; return whether it holds. A
        condition that is always false makes a pause of ``seconds``."""
        if seconds is None:  # messages that are not understood will never show the event
            seconds = self._election_wait if self._network.leader else MIN_ELECTION_WAIT / 2
        yield AwaitedEvent(min(self._now() + seconds, self._end), has_come)
        return bool(has_come())

    def _wait_for_writes(self, count: int, seconds: float | None = None) -> _Steered:
        goal = self._clients.writes_done + count
        return self._wait(lambda: self._clients.writes_done >= goal, seconds)

    def _wait_for_new_leader(self, seconds: float | None = None) -> _Steered:
        before = self._network.leaderships
        return self._wait(lambda: self._network.leaderships > before, seconds)

    def _wait_for_candidacy(self, node: str) -> _Steered:
        before = self._network.campaigns[node]
        return self._wait(lambda: self._network.campaigns[node] > before)

    def _cut_off(self, *nodes: str) -> None:
        """Partition ``nodes`` from the rest. A few of their requests are held instead of lost, to
        arrive when the cluster has moved on."""
        network = self._network

        def fate(flight: MessageInFlight) -> float:
            is_kept = flight.source in nodes and flight.meaning.is_request_of("append", "vote")
            if not flight.crosses(*nodes):
                return AT_ONCE
            return HELD if is_kept and len(network.held) < 4 * len(self._names) else LOST

        network.fate = fate

    def scenes(self) -> _Steered:
        """Silence each node in turn, with others up to the largest minority, and a leader among
        them. Return whether writes succeed afterwards."""
        names = self._names
        size = (len(self._names) - 1) // 2
        network = self._network
        # The leader comes last, so that a single election suffices. But a node that returns may
        # depose it, so further leaders are tried until a scene has had one.
        order = sorted(names, key=lambda name: name == network.leader) * 2
        # Split the nodes into minorities. `order` has them twice, so that the last one is full,
        # too.
        left = [order[first : first + size] for first in range(0, len(names), size)] if size else []
        for _ in range(len(left) + _SPARE_SCENES if left else 0):
            minority = left.pop(0) if left else [network.leader or names[0]]
            self.played[_SILENT_MINORITY] += yield from self._silent_minority(minority)
            self._heal()
            is_done = not left and (self.played[_FIRST_READ] or not network.leader)
            if self.broken_promise or is_done:
                break
        return (yield from self._wait_for_writes(3, 2 * self._election_wait))

    def _silent_minority(self, minority: Sequence[str]) -> _Steered:
        """Cut a minority off just after a write has succeeded. The minority must acknowledge no
        further write, while the other nodes must serve a write and a read (§2)."""
        network = self._network
        clients = self._clients
        limit = 2 * self._election_wait
        before = clients.writes_done
        network.fate = lambda flight: (
            LOST if clients.writes_done > before and flight.crosses(*minority) else AT_ONCE
        )
        if not (yield from self._wait_for_writes(1, limit)):
            self.broken_promise = f"no write has succeeded in {limit:.0f} s between two partitions"
            return False
        since = self._now()
        self.favourite = asked = max(minority, key=lambda node: node == network.leader)
        yield from self._wait(lambda: clients.writes_at(asked, since))
        if asked == network.leader and not self.played[_FIRST_READ]:
            self.played[_FIRST_READ] += yield from self._read_at_new_leader(minority)
        start = self._now()
        invoked = clients.last_invoked
        has_served = yield from self._wait(
            lambda: min(invoked.get("write", 0), invoked.get("read", 0)) > start, limit
        )
        when = f"with {' and '.join(minority)} cut off"
        if alone := [node for node in minority if any(clients.writes_at(node, since))]:
            self.broken_promise = f"{when}, {alone[0]} has acknowledged a write without a majority"
        elif not has_served:
            self.broken_promise = (
                f"{when}, the other nodes have not served a write and a read in {limit:.0f} s, "
                "although they are a majority"
            )
        return not self.broken_promise

    def _read_at_new_leader(self, minority: Sequence[str]) -> _Steered:
        """Read the last key that was written from the successor of a silenced leader. That
        successor cannot commit yet, and so may not know of the last commit (§8)."""
        network = self._network
        clients = self._clients
        silenced = self._network.fate
        network.fate = lambda flight: LOST if flight.meaning.entries else silenced(flight)
        self.is_paused = clients.only_reads = True
        is_elected = yield from self._wait(lambda: network.leader not in minority)
        self.is_paused = False
        yield from self._wait(lambda: False, REACTION_SECONDS)
        network.fate = silenced
        clients.only_reads = False
        return is_elected

    def overtaken_entries(self, leader: str) -> _Steered:
        """Deliver an AppendEntries after its follower has acknowledged later ones (§5.3). Then
        isolate the follower, so that its RequestVote shows whether it has wrongly truncated its
        log."""
        network = self._network
        later = 0
        is_acknowledged = False
        follower = self._random.choice([name for name in self._names if name != leader])

        def fate(flight: MessageInFlight) -> float:
            nonlocal later, is_acknowledged
            meaning = flight.meaning
            if flight.target == follower and meaning.is_of_leader and meaning.entries:
                if not network.held:
                    return HELD
                # Count the requests that go beyond the held one, or whose fields are unreadable.
                later += meaning.end > network.held[0].meaning.end or meaning.term is None
            elif flight.source == follower and meaning.is_reply and meaning.success is not False:
                is_acknowledged = later >= 2
            return AT_ONCE

        network.fate = fate
        # Wait for a reply after two later requests, or for enough requests to need no reply.
        is_overtaken = yield from self._wait(lambda: is_acknowledged or later >= 100, 3)
        self._cut_off(follower)
        network.release(self._now())
        return (yield from self._wait_for_candidacy(follower)) and is_overtaken

    def old_entries(self, leader: str) -> _Steered:
        """Get a leader elected that has uncommitted entries of its predecessor, and none of its own
        (§5.4.2, Figure 8). Then let clients write to it, and read from the old leader (§8)."""
        network = self._network
        offered = set()

        def fate(flight: MessageInFlight) -> float:
            if flight.source == leader and flight.meaning.entries:
                offered.add(flight.target)
            return HELD if flight.target == leader and flight.meaning.is_reply else AT_ONCE

        network.fate = fate
        # For up to two seconds, let all followers get entries that the leader cannot commit.
        yield from self._wait(lambda: len(offered) == len(self._names) - 1, 2)
        self.is_paused = True
        self._cut_off(leader)
        is_elected = yield from self._wait_for_new_leader()
        if is_elected and (new := network.leader):
            # Let the new leader send a few rounds of requests, which show what it commits.
            goal = network.appends[new] + 3 * len(self._names)
            yield from self._wait(lambda: network.appends[new] >= goal, 2.5)
        self.is_paused = False
        self.favourite = leader
        yield from self._wait_for_writes(8, 2)
        return is_elected

    def deposed_leader(self, leader: str) -> _Steered:
        """Let a leader in a minority go on taking commands. Once it is deposed, make it start an
        election with that long but stale log (§5.4.1), which is then repaired (§5.3)."""
        network = self._network
        others = [name for name in self._names if name != leader]
        # Add followers to the leader, up to the largest minority.
        minority = leader, *self._random.sample(others, max((len(self._names) - 3) // 2, 0))
        self._cut_off(*minority)
        self.favourite = leader
        is_elected = yield from self._wait_for_new_leader()
        # Let the new leader commit; mostly just one write, so that the stale log stays the longer.
        yield from self._wait_for_writes(self._random.choice([1, 1, 8]), 2)
        self.is_paused = True
        network.fate = lambda flight: (
            LOST if flight.target in minority and flight.meaning.is_of_leader else AT_ONCE
        )
        network.release(self._now())
        return is_elected and (yield from self._wait_for_candidacy(leader))

    def late_votes(self, leader: str) -> _Steered:
        """Hold votes until their candidate has started an election in a later term (§5.2)."""
        network = self._network
        repeat_candidates: set[str] = set()

        def fate(flight: MessageInFlight) -> float:
            meaning = flight.meaning
            if flight.crosses(leader):
                return LOST
            if meaning.is_reply and meaning.kind in ("vote", "") and meaning.success is not False:
                return LOST if repeat_candidates else HELD
            if meaning.is_request_of("vote"):
                granted = [held.meaning for held in network.held if held.target == flight.source]
                if any(vote.term != meaning.term for vote in granted):
                    repeat_candidates.add(flight.source)
            return AT_ONCE

        network.fate = fate
        yield from self._wait(lambda: repeat_candidates, 2 * self._election_wait)
        network.release(self._now())
        yield from self._wait_for_new_leader(REACTION_SECONDS)
        return bool(repeat_candidates)

    def rival_candidates(self, leader: str) -> _Steered:
        """Hold RequestVotes until two candidates with equal logs ask in the same term (§5.2). In
        most cases, deliver the second candidate's requests only when the first leads."""
        network = self._network
        terms: dict[str, int | None] = {}

        def fate(flight: MessageInFlight) -> float:
            if flight.meaning.is_request_of("vote"):
                terms[flight.source] = flight.meaning.term
                return HELD
            return LOST if flight.source == leader and flight.meaning.is_of_leader else AT_ONCE

        def are_rivals() -> bool:
            # Two candidates have the same term.
            return len(set(terms.values())) < len(terms)

        self.is_paused = True
        yield from self._wait(lambda: False, REACTION_SECONDS)
        network.fate = fate
        has_rivals = yield from self._wait(are_rivals)
        if has_rivals and self._random.random() < _FIRST_RIVAL_WINS:
            first = next(iter(terms))
            network.fate = lambda flight: HELD if flight.meaning.is_request_of("vote") else AT_ONCE
            network.release(self._now(), lambda flight: flight.source == first)
            yield from self._wait_for_new_leader(1)
            yield from self._wait(lambda: False, 0.05)
        return has_rivals

    def unreliable_links(self, leader: str) -> _Steered:
        """Reorder and lose messages at random. A link of the leader may also fail one way."""
        random = self._random
        loss = self._random.choice([0, 0.1, 0.3])
        # The source and the target of the link that fails. Of the other messages, half are delayed.
        broken = random.sample([leader, random.choice(self._names)], 2)

        def fate(flight: MessageInFlight) -> float:
            if random.random() < loss or [flight.source, flight.target] == broken:
                return LOST
            return random.uniform(0, REACTION_SECONDS) if random.random() < 0.5 else AT_ONCE

        self._network.fate = fate
        end = self._now() + 1.5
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
    """An endless sequence of fault names, in rounds. The first round follows `FAULTS`, which begins
    with the commonest bugs; later rounds are shuffled. Slow nodes get through only a few faults in
    a run, so all runs share one sequence."""

    def __init__(self, random: Random) -> None:
        self._random = random
        self._left = list(FAULTS)
        self.is_first_round = True
        self.sizes_with_scenes: set[int] = set()
        """The sizes of the clusters so far. Only the first cluster of a size plays the scenes."""

    def __next__(self) -> str:
        if not self._left:
            self._left = self._random.sample(list(FAULTS), len(FAULTS))
            self.is_first_round = False
        return self._left.pop(0)

    def put_back(self, name: str) -> None:
        """Make a fault the next again, because the end of a run has cut it short."""
        self._left.insert(0, name)
