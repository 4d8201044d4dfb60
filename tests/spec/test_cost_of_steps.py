"""The lines of Python that a step takes outside the core do not grow with the size of its run.

Checks loop in Python only over the entries, reads and writes that a step changes. The rest is
copied or compared by built-in operations. These costs still grow:

- The core's own step looks at each waiting read, and each message that waits for the newest write.
- When an adapter releases a message, the rules look at all messages that wait for its disk.
- When a lease expires, the assumption about clocks looks at all running rounds.
"""

import sys
from collections import Counter
from contextlib import contextmanager
from dataclasses import replace

import pytest

import raft_ref
from model_check.raft.bounds import ASYNC_DISK, Bounds
from model_check.raft.check import Setup
from model_check.simulator.core import CoreServers, Swarm
from model_check.simulator.run import NEW_COMMAND, Run, RunMove
from model_check.simulator.situation_observer import SituationObserver
from raft_ref import (
    Compact,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    NodeState,
    PersistentState,
    ReadRequest,
    Restart,
    disk,
)
from spec.observation.extensions.disk import with_disk
from spec.observation.long_log import indexed
from spec.properties import PROPERTY_NAMES

FEATURES = frozenset(
    {"noop", "snapshots", "read_index", "follower_reads", "single_server_changes", "conflict_hints"}
)
BASE = 2**32 - 100


@contextmanager
def counting(lines):
    of_core, depth = (raft_ref.step.__code__, disk.submit.__code__), []

    def trace(frame, event, _):
        if frame.f_code in of_core:
            depth[:] = [] if event == "return" else [frame]
        elif depth:
            return None
        elif event == "line":
            lines[frame.f_code.co_qualname] += 1
        return trace

    earlier = sys.gettrace()
    sys.settrace(trace)
    try:
        yield
    finally:
        sys.settrace(earlier)


class SizedRun:
    """Three servers with logs of these lengths, of which the first has been elected."""

    def __init__(self, lengths, features=FEATURES):
        setup = Setup(bounds=Bounds(servers=3, max_entries=4096), properties=PROPERTY_NAMES)
        servers = CoreServers(setup, Swarm(features=features, required=features))
        entries = tuple(Entry(1, f"old{each}") for each in range(max(lengths)))
        empty = replace(servers.initial[0].log, snapshot_index=BASE, snapshot_term=1)
        logs = (indexed(empty.append(*entries[:each])) for each in lengths)
        states = [
            NodeState(PersistentState(1, None, log), commit_index=BASE, last_applied=BASE)
            for log in logs
        ]
        if ASYNC_DISK in features:
            states = [with_disk(each, disk.AsyncDisk(each.persistent)) for each in states]
        servers.initial = tuple(states)
        self.run, self.looks = Run(servers).resume(), False
        self.cause(1, ElectionTimeout())

    def take(self, move):
        run = self.run
        if self.looks:
            run.observer(SituationObserver).of_move(run, move)
        step = run.take(move)
        assert run.violated is None
        if self.looks:
            hash((step, run.checker.rules.evidence(step.node)))
            for each in run.servers.checks.milestones:
                each.reached_by(step)

    def cause(self, node, event, times=1):
        for _ in range(times):
            (move,) = self.run.moves_for(node, event)
            self.take(move)

    def deliver(self, sending):
        self.take(RunMove(sending.link[1], None, sending))

    def settle(self, most=200):
        for _ in range(most):
            if move := next(self.run.work_left(self.run.nodes), None):
                self.take(move)
            elif self.run.pending:
                self.deliver(self.run.pending[0])

    def exchange(self):
        """Deliver the oldest message, and its reply."""
        self.deliver(self.run.pending[0])
        self.deliver(self.run.sent[0])


def long_logs(size):
    sized = SizedRun([size] * 3, FEATURES | {ASYNC_DISK})
    sized.settle(40)
    sized.cause(1, HeartbeatTimeout())
    sized.settle(10)
    yield sized
    compact = Compact(BASE + size // 4)
    for node, event in (1, NEW_COMMAND), (2, compact), (2, ElectionTimeout()), (3, Restart()):
        sized.cause(node, event)
        sized.settle(20)
    assert sized.run.states[1].commit_index == BASE + size + 3


def long_batches(size):
    sized = SizedRun([size, 0, 0])
    sized.settle(8)
    yield sized
    sized.cause(1, NEW_COMMAND, 2)
    assert len(sized.run.sent[0].message.entries) > size


def waiting_reads(size):
    sized = SizedRun([0] * 3)
    sized.settle()
    sized.cause(1, ReadRequest(0), size)
    yield sized
    sized.cause(1, ReadRequest(0))
    sized.exchange()
    assert len(sized.run.requests.unanswered) == size


def forwarded_reads(size):
    sized = SizedRun([0] * 3)
    sized.settle()
    sized.cause(2, ReadRequest(0), size)
    sized.settle(size)
    yield sized
    sized.exchange()
    sized.deliver(sized.run.sent[0])
    assert sized.run.states[1].forwarding.waiting[0].index


def outstanding_writes(size):
    sized = SizedRun([0] * 3, FEATURES | {ASYNC_DISK})
    sized.settle()
    sized.cause(1, NEW_COMMAND, size)
    yield sized
    sized.cause(1, NEW_COMMAND)
    sized.cause(1, HeartbeatTimeout())
    sized.cause(1, disk.WriteCompleted())
    assert len(sized.run.states[0].disk.writes) == size


def lines_of(scenario, size):
    parts, lines = scenario(size), Counter()
    sized = next(parts)
    sized.looks = True
    sized.run.checker.baseline_monitor.of_property("")  # or it may work off earlier steps
    with counting(lines):
        next(parts, None)
    return lines


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("scenario", "size"),
    [
        (long_logs, 1000),
        (long_batches, 4000),
        (waiting_reads, 160),
        (forwarded_reads, 160),
        (outstanding_writes, 160),
    ],
)
def test_no_function_loops_over_what_the_step_leaves_alone(scenario, size):
    small, large = lines_of(scenario, 48), lines_of(scenario, size)
    assert large["updated_evidence"]
    # A loop takes a line for each further item, and bisection a few in all.
    assert {name: more for name, more in (large - small).items() if more > (size - 48) / 2} == {}
