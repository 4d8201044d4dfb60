"""Draws the faults of a ``raft-ref cluster torture`` run, with their times, from a seed.

They are plain values, fixed before the live cluster starts, so a seed repeats them. `nemesis`
injects them. A *frame* is a message between two servers.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from random import Random

from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import NodeId


@dataclass(frozen=True, slots=True)
class Target:
    """The server that a fault concerns."""

    server: NodeId
    """Its place among the present servers, from 1."""
    prefers_leader: bool
    """Whether it is the leader instead, if one is known. Its faults have more consequences."""


@dataclass(frozen=True, slots=True)
class Kill:
    """SIGKILL; the server is restarted after some seconds."""

    target: Target
    seconds: Seconds


@dataclass(frozen=True, slots=True)
class Pause:
    """SIGSTOP; the server continues after some seconds, and does not notice the pause."""

    target: Target
    seconds: Seconds


@dataclass(frozen=True, slots=True)
class Partition:
    """For some seconds, no frames pass between these servers and the others."""

    servers: frozenset[NodeId]
    seconds: Seconds


@dataclass(frozen=True, slots=True)
class OneWayPartition:
    """For some seconds, all frames to one server are lost, or all frames from it."""

    target: Target
    is_deaf: bool
    """Whether those to it are."""
    seconds: Seconds


@dataclass(frozen=True, slots=True)
class Reset:
    """All connections between a server and the others are reset."""

    target: Target


@dataclass(frozen=True, slots=True)
class Storm:
    """For some seconds, more frames are lost, repeated and delayed on all links."""

    seconds: Seconds


@dataclass(frozen=True, slots=True)
class PowerCut:
    """SIGKILL, and the disk loses what was not synced; a restart follows after some seconds."""

    target: Target
    is_total: bool
    """Whether it hits all servers at once."""
    seconds: Seconds


@dataclass(frozen=True, slots=True)
class GracefulStop:
    """SIGTERM; the server is restarted after some seconds."""

    target: Target
    seconds: Seconds


@dataclass(frozen=True, slots=True)
class PartialPartition:
    """For some seconds, no frames pass between a server and one other."""

    target: Target
    seconds: Seconds


@dataclass(frozen=True, slots=True)
class Replacement:
    """An operator adds a new server, and then removes this one."""

    target: Target


@dataclass(frozen=True, slots=True)
class Transfer:
    """An operator makes a server the leader."""

    target: Target


Fault = (
    Kill
    | PowerCut
    | GracefulStop
    | Pause
    | Partition
    | OneWayPartition
    | PartialPartition
    | Reset
    | Storm
    | Replacement
    | Transfer
)


@dataclass(frozen=True, slots=True)
class PlannedFault:
    """A fault, and its time in seconds after the start of the run."""

    at: Seconds
    fault: Fault


def plan(
    seed: int, servers: Sequence[NodeId], end: Seconds, interval: Seconds
) -> list[PlannedFault]:
    """The faults up to ``end`` for a seed, one every ``interval`` on average."""
    return list(_drawn(Random(f"plan {seed}"), servers, end, interval))  # noqa: S311 - no secret


def _drawn(
    chance: Random, servers: Sequence[NodeId], end: Seconds, interval: Seconds
) -> Iterator[PlannedFault]:
    kinds, weights = zip(*_KINDS if len(servers) > 1 else _KINDS_ALONE, strict=True)
    at = chance.expovariate(1 / interval)
    while at < end:
        (draw,) = chance.choices(kinds, weights)
        yield PlannedFault(at, draw(chance, servers))
        at += chance.expovariate(1 / interval)


def _target(chance: Random, servers: Sequence[NodeId]) -> Target:
    return Target(chance.choice(servers), chance.random() < 0.5)


def _partition(chance: Random, servers: Sequence[NodeId]) -> Fault:
    some = chance.sample(servers, chance.randint(1, len(servers) - 1))
    return Partition(frozenset(some), chance.uniform(0.5, 4))


def _one_way(chance: Random, servers: Sequence[NodeId]) -> Fault:
    is_deaf = chance.random() < 0.5
    return OneWayPartition(_target(chance, servers), is_deaf, chance.uniform(0.5, 4))


def _power_cut(chance: Random, servers: Sequence[NodeId]) -> Fault:
    return PowerCut(_target(chance, servers), chance.random() < 0.25, chance.uniform(0.1, 2))


type _Draw = Callable[[Random, Sequence[NodeId]], Fault]

_KINDS_ALONE: tuple[tuple[_Draw, int], ...] = (
    (lambda chance, servers: Kill(_target(chance, servers), chance.uniform(0.1, 2)), 15),
    (_power_cut, 15),
    (lambda chance, servers: GracefulStop(_target(chance, servers), chance.uniform(0.1, 2)), 8),
    (lambda chance, servers: Pause(_target(chance, servers), chance.uniform(0.1, 3)), 15),
)
"""The kinds of faults for a cluster of one server, with their weights."""

_KINDS: tuple[tuple[_Draw, int], ...] = (
    *_KINDS_ALONE,
    (_partition, 20),
    (_one_way, 15),
    (
        lambda chance, servers: PartialPartition(_target(chance, servers), chance.uniform(0.5, 4)),
        10,
    ),
    (lambda chance, servers: Replacement(_target(chance, servers)), 10),
    (lambda chance, servers: Transfer(Target(chance.choice(servers), prefers_leader=False)), 8),
    (lambda chance, servers: Reset(_target(chance, servers)), 10),
    (lambda chance, _: Storm(chance.uniform(0.2, 2)), 10),
)
"""Those for any other cluster."""
