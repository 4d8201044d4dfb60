"""Long traces of the core, for the benchmark of ``raft-ref trace``.

The servers have no-ops, pre-votes, pipelining and snapshots. Messages arrive in order, but some are
lost. The same workload and length always give the same lines.
"""

import random
from collections import deque
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import msgspec

from raft_ref import (
    ClientRequest,
    Compact,
    Config,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    Leader,
    Message,
    NodeId,
    NodeState,
    ReadRequest,
    Receive,
    Restart,
    Send,
    step,
)
from raft_ref.config import Window
from raft_ref.tracing import (
    EVENTS,
    TracePart,
    event_line,
    header,
    output_lines,
    start_line,
    state_part,
)
from spec.observation.shared_log import differences

_LOSS = 0.01
_KEPT_ENTRIES = 500
"""A server compacts its log to this length when it has applied twice as many."""


@dataclass(frozen=True, slots=True)
class TracedWorkload:
    """The clients and the faults of a recorded run."""

    name: str
    clients: int
    """The number of commands that arrive together."""
    steps_per_crash: int
    """The leader crashes after this many steps."""
    has_one_file: bool = True
    servers: tuple[NodeId, ...] = (1, 2, 3)
    reads: float = 0
    """The share of the requests that are reads."""

    def config(self, server: NodeId) -> Config:
        """The configuration of a server."""
        return Config(
            id=server,
            servers=frozenset(self.servers),
            pipelining=Window(max_entries=64),
            noop=True,
            pre_vote=True,
            snapshots=True,
            read_index=self.reads > 0,
        )


WORKLOADS = (
    TracedWorkload("one client", 1, 10_000),
    TracedWorkload("20 clients, a file for each server", 20, 10_000, has_one_file=False),
    TracedWorkload("five servers, half reads", 4, 10_000, servers=(1, 2, 3, 4, 5), reads=0.5),
    TracedWorkload("one client, a crash every 200 steps", 1, 200),
)


def record(workload: TracedWorkload, lines: int, directory: Path) -> int:
    """Write a trace of at least this many lines into an empty directory, and return their count."""
    encode = msgspec.json.Encoder().encode
    written = 0
    names = {each: "all" if workload.has_one_file else f"s{each}" for each in workload.servers}
    events = [*EVENTS, "read"] if workload.reads else EVENTS
    features = ["pre_vote", "read_index"] if workload.reads else ["pre_vote"]
    with ExitStack() as stack:
        files = {
            name: stack.enter_context((directory / f"{name}.ndjson").open("wb"))
            for name in set(names.values())
        }
        for file in files.values():
            file.write(encode(header(workload.servers, events, features)) + b"\n")
        for server, of_step in _RecordedCluster(workload).steps():
            files[names[server]].writelines(encode(each) + b"\n" for each in of_step)
            written += len(of_step)
            if written >= lines:
                break
    return written


class _RecordedCluster:
    def __init__(self, workload: TracedWorkload) -> None:
        self._workload = workload
        self._chance = random.Random(0)  # noqa: S311
        self._states = dict.fromkeys(workload.servers, NodeState())
        self._in_flight: deque[Message] = deque()
        self._steps = 0

    def steps(self) -> Iterator[tuple[NodeId, list[TracePart]]]:
        """The lines of each step, without end."""
        configs = {each: self._workload.config(each) for each in self._states}
        for server, state in self._states.items():
            yield server, [start_line(server, state_part(state, start=1))]
        for server, event in self._events():
            before = self._states[server].log
            transition = step(configs[server], self._states[server], event)
            after = self._states[server] = transition.state
            # A line lists the log only from the first index that the step has changed.
            start = after.log.last_index + 1
            if after.log is not before:
                is_longer = after.log.term_at(before.last_index) == before.last_term
                changes = [before.last_index + 1] if is_longer else differences(before, after.log)
                start = min(start, next(iter(changes), start))
            lines = [event_line(server, event, state_part(after, start=start))]
            for output in transition.outputs:
                lines += output_lines(server, output)
                if isinstance(output, Send) and self._chance.random() > _LOSS:
                    self._in_flight.append(output.message)
            self._steps += 1
            yield server, lines

    def _request(self) -> Event:
        if self._workload.reads and self._chance.random() < self._workload.reads:
            return ReadRequest(self._steps)
        return ClientRequest(f"set key{self._steps % 1000} {self._steps}")

    def _events(self) -> Iterator[tuple[NodeId, Event]]:
        crashes = 0
        while True:
            leaders = [each for each in self._states if isinstance(self._states[each].role, Leader)]
            leader = max(leaders, key=lambda each: self._states[each].current_term, default=None)
            if leader is None:
                yield self._chance.choice(self._workload.servers), ElectionTimeout()
            elif self._steps // self._workload.steps_per_crash > crashes:
                crashes = self._steps // self._workload.steps_per_crash
                yield leader, Restart()
            else:
                for _ in range(self._workload.clients):
                    yield leader, self._request()
                if self._chance.random() < 0.1:
                    yield leader, HeartbeatTimeout()
            while self._in_flight:
                message = self._in_flight.popleft()
                yield message.destination, Receive(message)
            for server, state in self._states.items():
                if state.last_applied > state.log.snapshot_index + 2 * _KEPT_ENTRIES:
                    yield server, Compact(state.last_applied - _KEPT_ENTRIES)
