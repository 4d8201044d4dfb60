"""Random runs of clusters of the core, and their traces."""

import random
from collections import deque
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from model_check.trace.steps import Place
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    Compact,
    Config,
    ContactLost,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    Leader,
    LeaseExpired,
    Log,
    Message,
    NodeId,
    NodeState,
    Output,
    ReadRequest,
    Receive,
    Restart,
    Send,
    step,
)
from raft_ref.features import MEMBERSHIP
from raft_ref.types import Members
from spec.property_forms import Step
from tests.support.trace_writer import recorded


@dataclass(frozen=True)
class Weather:
    """Events per hundred steps in which no message arrives."""

    restarts: float = 4
    elections: float = 8


STORMY, CALM = Weather(), Weather(restarts=0, elections=0.01)


def first_state(servers: int, features: Iterable[str]) -> NodeState:
    """The first state of all servers. If the members can change, the last one is none."""
    if MEMBERSHIP.isdisjoint(features):
        return NodeState()
    return NodeState().with_log(Log(snapshot_members=Members.all_voting(range(1, servers))))


def random_run(
    servers: int,
    steps: int,
    seed: int,
    weather: Weather = STORMY,
    learners: Collection[NodeId] = (),
    **options: Any,
) -> Iterator[Step[NodeState, Event, Output]]:
    """A random run in which messages are lost, repeated and reordered.

    The servers in ``learners`` never start an election. ``options`` are those of `Config`.
    """
    chance = random.Random(seed)  # noqa: S311
    everyone = frozenset(range(1, servers + 1))
    configs = {server: Config(id=server, servers=everyone, **options) for server in everyone}
    states = {server: first_state(servers, options) for server in everyone}
    in_flight: deque[Message] = deque(maxlen=100)
    for number in range(steps):
        server, event = _next(chance, states, in_flight, weather, number)
        others = list(_feature_events(chance, configs[server], states[server], number))
        if others and chance.random() < 0.2:
            event = chance.choice(others)  # a message that was to arrive is lost
        if server in learners and isinstance(event, ElectionTimeout):
            event = HeartbeatTimeout()
        before = states[server]
        transition = step(configs[server], before, event)
        states[server] = transition.state
        in_flight += [each.message for each in transition.outputs if isinstance(each, Send)]
        yield Step(server, before, event, transition.state, transition.outputs)


def random_trace(
    servers: int, steps: int, seed: int, weather: Weather = STORMY, **options: Any
) -> list[bytes]:
    """The lines of the trace of a random run."""
    return list(
        recorded((NodeState(),) * servers, random_run(servers, steps, seed, weather, **options))
    )


def placed(lines: Iterable[bytes]) -> Iterator[tuple[Place, bytes]]:
    """``lines`` with their places in one file."""
    return ((Place(number), line) for number, line in enumerate(lines, start=1))


def _feature_events(
    chance: random.Random, config: Config, state: NodeState, number: int
) -> Iterator[Event]:
    """Some events of features that may happen now. Clocks are arbitrary."""
    if config.snapshots and state.log.snapshot_index < state.last_applied:
        yield Compact(chance.randint(state.log.snapshot_index + 1, state.last_applied))
    if config.read_index or config.lease_reads:
        yield ReadRequest(number)
    if config.lease_reads:
        role = state.role
        yield LeaseExpired(role.reads.round) if isinstance(role, Leader) else ContactLost()
    old = state.log.members_at(state.log.last_index)
    if config.changes_members and old and isinstance(state.role, Leader):
        yield ChangeRequest(_next_members(chance, config, old))


def _next_members(chance: random.Random, config: Config, old: Members) -> Members:
    if old.outgoing:
        return Members(old.voters, learners=old.learners)
    is_joint = config.joint_consensus and chance.random() < 0.7
    voters = old.voters ^ set(chance.sample(sorted(config.servers), 1 + is_joint)) or old.voters
    learners = frozenset(each for each in config.servers - voters if chance.random() < 0.5)
    return Members(voters, old.voters if is_joint else frozenset(), learners)


def _next(
    chance: random.Random,
    states: dict[NodeId, NodeState],
    in_flight: deque[Message],
    weather: Weather,
    number: int,
) -> tuple[NodeId, Event]:
    """The next event, and the server at which it happens."""
    if in_flight and chance.random() < 0.75:
        # Mostly the newest, so that the cluster makes progress; some arrive late, or never.
        place = max(0, len(in_flight) - 1 - int(chance.expovariate(0.4)))
        message = in_flight[place]
        if chance.random() > 0.05:
            del in_flight[place]
        return message.destination, Receive(message)
    server = chance.choice(sorted(states))
    leaders = [server for server, state in states.items() if isinstance(state.role, Leader)]
    dice = chance.random() * 100
    if dice < weather.restarts:
        return server, Restart()
    if dice < weather.restarts + weather.elections or not leaders:
        return server, ElectionTimeout()
    leader = max(leaders, key=lambda each: states[each].current_term)
    is_request = chance.random() < 0.5
    return leader, ClientRequest(f"v{number}") if is_request else HeartbeatTimeout()
