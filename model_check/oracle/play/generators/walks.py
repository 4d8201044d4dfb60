"""Random walks of the core that prefer rare steps."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Iterator
from typing import TypeAlias

from model_check.kernel.actions import Action, Occur
from model_check.kernel.interning import InternedSystem
from model_check.kernel.network import Replayable
from model_check.kernel.system import State
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftAction, RaftNode, raft_system
from raft_ref import Event, Message, NodeState, Output

WalkSystem: TypeAlias = InternedSystem[NodeState, Event, Output, Message]

LENGTH = 60
"""The number of actions of a walk."""
CHOICES = 4
"""The number of actions drawn at random; the one with the rarest local step is taken."""
MAX_TERM, MAX_LOG, VALUES, MAX_ENTRIES = 6, 5, 2, 2


def random_walks(servers: int, chance: random.Random) -> Iterator[list[RaftAction]]:
    """Walks without end, which share one count of the steps taken.

    A server may crash and restart at any moment, and every message sent may arrive at any time, any
    number of times.
    """
    bounds = Bounds(
        servers=servers,
        max_term=MAX_TERM,
        max_log=MAX_LOG,
        values=VALUES,
        max_entries=MAX_ENTRIES,
        restarts=True,
    )
    system = InternedSystem(raft_system(RaftNode(bounds), Replayable(), ()))
    times_taken: Counter[tuple[int, int, int] | None] = Counter()
    while True:
        state, walk = system.initial(), []
        for _ in range(LENGTH):
            possible = _possible(system, state)
            drawn = chance.sample(possible, min(CHOICES, len(possible)))
            action, step = min(
                ((each, system.step_of(state, each)) for each in drawn),
                key=lambda item: times_taken[item[1]],
            )
            times_taken[step] += 1
            successor = system.take(state, action)
            assert successor is not None, "every possible action is enabled"
            state = successor[0]
            walk.append(system.original(action))
        yield walk


def _possible(system: WalkSystem, state: State[int, int, int]) -> list[Action[int, int]]:
    occurrences: list[Action[int, int]] = [
        Occur(node, event)
        for node, local in enumerate(state.nodes, start=1)
        for event in system.node.events(node, local)
    ]
    return occurrences + [
        deliver for own in state.in_flight for deliver, _ in system.network.deliveries(own)
    ]
