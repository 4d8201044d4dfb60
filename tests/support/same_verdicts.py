"""Compares each reduction with the full state space."""

from collections.abc import Collection, Hashable, Iterable
from dataclasses import dataclass, replace
from random import Random
from typing import cast

from model_check.kernel.explore import Exploration
from model_check.kernel.network import Fifo, Once, Replayable
from model_check.kernel.node import Node, Outcome
from model_check.kernel.system import System
from tests.support.engines import assert_replays
from tests.support.random_systems import (
    FORMS,
    LIMITS,
    Dice,
    LetterNetwork,
    LetterSystem,
    NoSuchStep,
    RandomNodes,
    RandomSystem,
    RetiringNodes,
    SymmetricNodes,
)

EVERY_NETWORK: tuple[Hashable, ...] = (
    Replayable(),
    Once(),
    Once(),  # twice, since all reductions apply to it
    *(Fifo(capacity, loss) for capacity in (1, 2, 3) for loss in (True, False)),
)


def world(seed: int) -> LetterSystem:
    """A random system that sends messages. The networks take turns."""
    random = Random(seed)  # noqa: S311 - no secret
    kind = random.choice([RandomNodes, RandomNodes, SymmetricNodes, RetiringNodes])
    node = kind(
        Dice(seed),
        nodes=random.choice([2, 2, 3]),
        levels=random.randint(2, 7),
        events_at_once=random.randint(1, 2),
        kinds=random.randint(1, 3),
        most_letters=random.randint(1, 3),
        failures=random.choice([0, 0, 1]),
        has_restarts=random.random() < 0.5,
        to_self=random.random() < 0.25,
        most_outcomes=random.choice([1, 1, 3]),
    )
    forms = random.sample(FORMS, random.randint(1, 3))
    limits = random.sample(LIMITS, random.choice([0, 0, 1, 2]))
    if kind is RetiringNodes:  # these two would see the arrival of a dead message
        forms = [each for each in forms if each is not NoSuchStep]
        limits = [each for each in limits if each is not LIMITS[1]]
    percent = random.choice([2, 5, 10])
    system = RandomSystem(node, "once", tuple(forms), percent, tuple(limits)).system()
    network = cast(LetterNetwork, EVERY_NETWORK[seed % len(EVERY_NETWORK)])
    return System(node, network, system.monitor)


@dataclass(frozen=True)
class SendingOnly[S: Hashable, E: Hashable, O: Hashable, M: Hashable](Node[S, E, O, M]):
    """Nodes whose messages only reach the network if they are among ``carried``."""

    inner: Node[S, E, O, M]
    carried: Collection[Hashable]

    @property
    def count(self) -> int:
        return self.inner.count

    def initial(self, node: int) -> S:
        return self.inner.initial(node)

    def events(self, node: int, state: S) -> Iterable[E]:
        return self.inner.events(node, state)

    def outcomes(self, node: int, state: S, event: E) -> tuple[Outcome[S, O, M], ...]:
        return tuple(
            replace(each, messages=tuple(sent for sent in each.messages if sent in self.carried))
            for each in self.inner.outcomes(node, state, event)
        )

    def arrival(self, message: M) -> tuple[int, E]:
        return self.inner.arrival(message)

    def sender(self, message: M) -> int:
        return self.inner.sender(message)

    def is_restart(self, event: E) -> bool:
        return self.inner.is_restart(event)


def assert_same_verdict[
    S: Hashable,
    E: Hashable,
    O: Hashable,
    M: Hashable,
    Q: Hashable,
    H: Hashable,
](system: System[S, E, O, M, Q, H], full: Exploration[E, M], found: Exploration[E, M]) -> None:
    """A counterexample must be a run of ``system``, and the symbolic explorer must be exact."""
    assert found.verdict == full.verdict
    if found.violation is not None:
        assert_replays(system, found)
        assert len(found.actions) >= len(full.actions)
        return
    assert found.reached.keys() == full.reached.keys()
    if found.control_states is not None:
        assert (found.states, found.transitions) == (full.states, full.transitions)
