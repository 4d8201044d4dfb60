"""Random schedules of leaders that are cut off in the middle of their work.

Runs of the core name single messages, which an implementation with pre-votes, no-ops and batches
may never send, above all on ordered links. These schedules name only links, so every line can be
played, and logs soon diverge.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from itertools import permutations
from random import Random

from model_check.oracle.schedules.parser import parse_text_schedule
from model_check.oracle.schedules.steps import TextSchedule
from model_check.oracle.schedules.writer import cluster_settings
from model_check.raft.check import Setup

EPISODES = 12


def random_schedule(space: Setup, seed: int, unsupported: Collection[str] = ()) -> TextSchedule:
    """A schedule for the servers and network of ``space``, without commands or heartbeats if these
    are ``unsupported``."""
    choices = Random(seed)  # noqa: S311 - no secret
    steps = (line for _ in range(EPISODES) for line in _episode(space, choices, unsupported))
    return parse_text_schedule("\n".join([*cluster_settings(space), *steps]))


def _episode(space: Setup, choices: Random, unsupported: Collection[str]) -> Iterator[str]:
    """A server stands for election, and talks to a bare majority for a while."""
    servers = range(1, space.bounds.servers + 1)
    leader, *others = choices.sample(servers, len(servers) // 2 + 1)
    yield f"timeout {leader}"
    for turn in range(choices.randint(2, 8)):
        for other in others:
            source, to = (other, leader) if turn % 2 else (leader, other)
            yield f"deliver all {source} -> {to}"
    if choices.random() < 0.5 and "propose" not in unsupported:
        yield f"request {leader}"
    for source, to in permutations(servers, 2):
        if choices.random() < 0.8 and space.loss:
            yield f"lose all {source} -> {to}"
    if choices.random() < 0.4:
        if "heartbeat_timeout" not in unsupported:
            yield f"heartbeat {leader}"
        yield "settle"
