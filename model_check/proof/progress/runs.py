"""Concrete runs that meet the assumptions of the proof of progress.

A run begins with random faults, and goes on with a majority that stays up and connected. From then
on it is deterministic, so a state that comes again will come for ever. Time passes in *ticks*: each
message arrives one tick after it was sent.
"""

from collections import deque
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from random import Random
from typing import Any, NamedTuple

from model_check.proof.core.replay import StepGivenUp
from model_check.raft.system import StepFunction
from raft_ref import (
    Apply,
    ClientRequest,
    Config,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    Leader,
    MalformedEvent,
    Message,
    NodeId,
    NodeState,
    Receive,
    ResetElectionTimer,
    Restart,
    Send,
)

HEARTBEAT = 2
"""The ticks between two heartbeats."""
TIMEOUTS = range(HEARTBEAT + 2, 13)
"""The lengths of election timers. Each server keeps the one that it has drawn."""
PAUSE = HEARTBEAT + 4
"""The fewest ticks between two elections. A timer that expires sooner waits."""
MOST_ELECTIONS = 300
"""Endless elections repeat no state, since terms rise. After this many, a run counts as stuck."""
MOST_STEPS = 100_000
"""The steps after which a run is given up, without a result."""
COMMAND = "new"


class RunScale(NamedTuple):
    """The sizes that the faults of a run aim at."""

    servers: int = 3
    terms: int = 0
    entries: int = 2
    settings: Mapping[str, Any] = {}
    """Further arguments of each server's `Config`."""


@dataclass(frozen=True, slots=True)
class StuckRun:
    """A run that meets the assumptions, and makes no progress."""

    lack: str
    """The part of the theorem that fails, in words."""
    states: Mapping[NodeId, NodeState]
    settings: Mapping[str, Any]
    majority: Sequence[NodeId]
    timed: Collection[NodeId]
    """The servers whose election timer runs."""
    steps: int
    """The number of steps before these states."""
    following: Sequence[tuple[NodeId, Event]]
    """The steps that lead back to these states; with endless elections, the next few."""
    is_cycle: bool


class _Cluster:
    """Servers, their messages and their election timers."""

    def __init__(self, step: StepFunction, scale: RunScale, random: Random) -> None:
        self._step = step
        self.random = random
        servers = range(1, scale.servers + 1)
        self._configs = {
            it: Config(id=it, servers=frozenset(servers), **scale.settings) for it in servers
        }
        self.states = dict.fromkeys(servers, NodeState())
        self._timeouts = {server: random.choice(TIMEOUTS) for server in servers}
        self.timers = dict(self._timeouts)
        """The ticks until each running timer expires."""
        self.in_flight: dict[Message, None] = {}
        self.have_applied: set[NodeId] = set()
        self.history: list[tuple[NodeId, Event]] = []

    def take(self, server: NodeId, event: Event) -> None:
        """Give an event to a server, and carry out its outputs."""
        self.history.append((server, event))
        if isinstance(event, ElectionTimeout):
            self.timers.pop(server, None)
        try:
            transition = self._step(self._configs[server], self.states[server], event)
            self.states[server] = transition.state
            outputs = [*transition.outputs]
        except MalformedEvent:  # a driver drops the message
            return
        except Exception as error:  # the proof of safety reports it
            raise StepGivenUp from error
        for output in outputs:
            if isinstance(output, Send):
                self.in_flight[output.message] = None
            elif isinstance(output, Apply) and output.entry.payload == COMMAND:
                self.have_applied.add(server)
        if isinstance(event, Restart) or ResetElectionTimer() in outputs:
            self.timers[server] = self._timeouts[server]

    def deliver(self, receivers: Sequence[NodeId]) -> None:
        """Deliver the messages that are in flight to these servers, and lose all others."""
        arriving, self.in_flight = self.in_flight, {}
        for message in arriving:
            if message.destination in receivers:
                self.take(message.destination, Receive(message))

    def leaders(self, among: Sequence[NodeId]) -> list[NodeId]:
        """Return those of some servers that are leaders."""
        return [it for it in among if isinstance(self.states[it].role, Leader)]


def _disturb(cluster: _Cluster, scale: RunScale) -> None:
    """Lead the cluster to some reachable state, through partitions, losses and restarts."""
    random = cluster.random
    servers = [*cluster.states]
    # Copies of some messages, which arrive only after the faults have ended.
    late = deque[Message](maxlen=8)

    def exchange(side: Sequence[NodeId], ticks: int) -> None:
        while cluster.in_flight and (ticks := ticks - 1) >= 0:
            late.append(random.choice([*cluster.in_flight]))
            cluster.deliver(side)
        cluster.in_flight.clear()

    # First, one server raises its term to about that of the scale, mostly unheard.
    eager = random.choice(servers)
    for _ in range(scale.terms and scale.terms + random.randint(-5, 5)):
        cluster.take(eager, ElectionTimeout())
        exchange(servers if random.random() < 0.01 else (), 1)
    # In each episode, a server stands within some majority. Its election and its replication may be
    # cut short after a few ticks.
    for episode in range(random.randint(0, 6)):
        side = random.sample(servers, random.randint(len(servers) // 2 + 1, len(servers)))
        cluster.take(side[0], ElectionTimeout())
        exchange(side, random.choice((1, 2, 4, 4)))
        for leader in cluster.leaders(side):
            if random.random() < 0.5:  # its last timer as a candidate
                cluster.take(leader, ElectionTimeout())
            reached = side[: random.randint(1, len(side))]
            for number in range(random.choice((0, 1, 2, scale.entries, scale.entries + 1))):
                cluster.in_flight.clear()
                cluster.take(leader, ClientRequest(f"v{episode}.{number}"))
            exchange(reached, random.choice((1, 2, 4 * scale.entries + 9)))
        if random.random() < 0.3:
            cluster.take(random.choice(servers), Restart())
    cluster.in_flight = dict.fromkeys(random.sample(late, random.randint(0, len(late))))


class _StablePeriod:
    """The rest of a run, in which ``majority`` stays up and connected, and the others are down."""

    def __init__(self, cluster: _Cluster, majority: Sequence[NodeId]) -> None:
        self.cluster = cluster
        self.majority = majority
        self.ticks = self._pause = 0
        self._terms: set[int] = set()
        """Each term that has been the highest of the majority."""
        self._asked_in = 0
        """The latest term whose leader has got the new command."""

    @property
    def state(self) -> object:
        """All that the future of the run depends on."""
        cluster = self.cluster
        timers = [cluster.timers.get(each) for each in self.majority]
        clock = self.ticks % HEARTBEAT, self._pause, self._asked_in, timers
        return clock, [*cluster.in_flight], [*cluster.states.values()]

    @property
    def has_endless_elections(self) -> bool:
        """Whether the majority has gone through `MOST_ELECTIONS` terms."""
        return len(self._terms) > MOST_ELECTIONS

    def tick(self) -> None:
        """Deliver all messages, fire the timers that are due, and let a client act."""
        cluster = self.cluster
        majority = self.majority
        self.ticks = self.ticks + 1
        self._pause = max(self._pause - 1, 0)
        cluster.deliver(majority)
        for leader in cluster.leaders(majority) if self.ticks % HEARTBEAT == 0 else ():
            cluster.take(leader, HeartbeatTimeout())
        running = [server for server in majority if server in cluster.timers]
        for server in running:
            cluster.timers[server] -= 1
        first = min(running, key=cluster.timers.__getitem__, default=None)
        if first is not None and cluster.timers[first] < 0 and not self._pause:
            self._pause = PAUSE
            cluster.take(first, ElectionTimeout())
        self._terms.add(max(cluster.states[each].current_term for each in majority))
        # A command would also carry the older entries, which a follower must get without any.
        leader = self._leader
        term = cluster.states[leader].current_term if leader else 0
        if self._asked_in < term and not self._lagging(leader):
            self._asked_in = term
            cluster.take(leader, ClientRequest(COMMAND))

    @property
    def _leader(self) -> NodeId:
        """The leader of the majority's highest term; 0 if there is none."""
        terms = {it: self.cluster.states[it].current_term for it in self.majority}
        leaders = self.cluster.leaders(self.majority)
        return next((it for it in leaders if terms[it] == max(terms.values())), 0)

    def _lagging(self, leader: NodeId) -> list[NodeId]:
        log = self.cluster.states[leader].log
        states = self.cluster.states
        return [
            it for it in self.majority if states[it].log.term_at(log.last_index) != log.last_term
        ]

    @property
    def lack(self) -> str:
        """The first part of the theorem that has not come true; empty if all have."""
        waiting = [each for each in self.majority if each not in self.cluster.have_applied]
        if not waiting:
            return ""
        if not (leader := self._leader) or self.has_endless_elections:
            return "the majority gets no lasting leader"
        if lagging := self._lagging(leader):
            return f"S{lagging[0]} never catches up with the leader S{leader}"
        if leader in waiting:
            return f"the leader S{leader} never commits and applies a new command"
        return f"S{waiting[0]} never applies a committed command"


def _outcome(step: StepFunction, scale: RunScale, random: Random) -> StuckRun | bool:
    """Return the run if it gets stuck; else whether it has reached the goal within `MOST_STEPS`."""
    cluster = _Cluster(step, scale, random)
    _disturb(cluster, scale)
    size = random.choice((scale.servers // 2 + 1, scale.servers))
    majority = sorted(random.sample([*cluster.states], size))
    period = _StablePeriod(cluster, majority)
    limit = len(cluster.history) + MOST_STEPS
    # Brent's algorithm finds a cycle with one stored state.
    stored = period.state
    steps = len(cluster.history)
    while period.lack and len(cluster.history) < limit:
        period.tick()
        is_cycle = period.state == stored
        if period.lack and (is_cycle or period.has_endless_elections):
            end = period.lack, dict(cluster.states), scale.settings, majority, [*cluster.timers]
            if not is_cycle:
                steps = len(cluster.history)
                for _ in range(2 * TIMEOUTS.stop):
                    period.tick()
            return StuckRun(*end, steps, cluster.history[steps:], is_cycle)
        # The stored state is renewed at each power of two.
        if period.ticks.bit_count() == 1:
            stored = period.state
            steps = len(cluster.history)
    return not period.lack


def outcomes(
    step: StepFunction, scale: RunScale, runs: int, seed: int
) -> Iterator[StuckRun | bool]:
    """Yield each of some runs if it gets stuck, and otherwise whether it has reached the goal."""
    for number in range(runs):
        with suppress(StepGivenUp):
            yield _outcome(step, scale, Random(f"{seed} {number}"))  # noqa: S311 - no secret
