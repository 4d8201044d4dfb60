"""Random runs of clusters of the core, and their traces.

``python -m tests.support.recorded_runs STEPS`` writes the trace of a run with few elections.
"""

from __future__ import annotations

import random
import sys
from collections import deque
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from model_check.oracle.traces.steps import Place
from raft_ref import (
    ClientRequest,
    Compact,
    Config,
    ContactLost,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    Leader,
    LeaseExpired,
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
from spec.property_forms import Step
from tests.support.trace_writer import recorded


@dataclass(frozen=True)
class Weather:
    """Events per hundred steps in which no message arrives."""

    restarts: float = 4
    elections: float = 8


STORMY, CALM = Weather(), Weather(restarts=0, elections=0.01)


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
    states = {server: NodeState() for server in everyone}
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
    """Some events of snapshots, reads and leases that may happen now. Clocks are arbitrary."""
    if config.snapshots and state.log.snapshot_index < state.last_applied:
        yield Compact(chance.randint(state.log.snapshot_index + 1, state.last_applied))
    if config.read_index or config.lease_reads:
        yield ReadRequest(number)
    if config.lease_reads:
        role = state.role
        yield LeaseExpired(role.reads.round) if isinstance(role, Leader) else ContactLost()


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


if __name__ == "__main__":
    sys.stdout.buffer.writelines(random_trace(3, int(sys.argv[1]), seed=1, weather=CALM))
