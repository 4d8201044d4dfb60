"""Explores a system with both explorers, and compares what must be equal in their reports."""

from collections.abc import Callable, Hashable
from dataclasses import replace
from typing import NamedTuple, cast
from unittest.mock import patch

import pytest

from model_check.kernel.actions import Action
from model_check.kernel.contracts import ContractError
from model_check.kernel.counterexample import replay
from model_check.kernel.engine import explorer
from model_check.kernel.engine.runs import deliveries_first
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.explore import UNLIMITED, Budget, Exploration, explore
from model_check.kernel.interning import InternedSystem
from model_check.kernel.system import State, System
from spec.property_forms import Property, Renaming


class Summary(NamedTuple):
    """The part of a report that does not depend on the explorer and its options."""

    verdict: str
    states: int
    transitions: int
    depth: int
    reached: dict[str, int]
    violated: str | None
    actions: int


def summary[E: Hashable, M: Hashable](found: Exploration[E, M]) -> Summary:
    return Summary(
        found.verdict,
        found.states,
        found.transitions,
        found.depth,
        found.reached,
        None if found.violation is None else found.violation.property,
        len(found.actions),
    )


def named(properties: tuple[Property, ...]) -> str:
    """The id of a test with these properties."""
    return ", ".join(item.name for item in properties) or "no properties"


def by_reference[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H], budget: Budget = UNLIMITED
) -> Exploration[E, M]:
    interned = InternedSystem(system)
    found = explore(interned, budget)
    translated = cast("Exploration[E, M]", found)
    actions = [interned.original(action) for action in found.actions]
    return replace(translated, actions=actions, core_calls=interned.core_calls)


def first_shortest_run[
    S: Hashable,
    E: Hashable,
    O: Hashable,
    M: Hashable,
    Q: Hashable,
    H: Hashable,
](system: System[S, E, O, M, Q, H]) -> list[Action[E, M]]:
    """The reference explorer's run up to the violating step, if it tries deliveries first."""
    successors = system.successors
    with patch.object(system, "successors", lambda at: iter(deliveries_first(successors(at)))):
        return explore(system).actions[:-1]


def compiled[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H], *, workers: int = 1, symmetry: bool | None = None
) -> Exploration[E, M]:
    return explorer.explore(system, UNLIMITED, EngineOptions(workers=workers, symmetry=symmetry))


def assert_replays[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H], found: Exploration[E, M]
) -> None:
    """Replayed on the system itself, the run leads to the violation that was found."""
    replayed = replay(system, found.actions)
    assert replayed.not_enabled is None
    assert [moment.action for moment in replayed.moments] == found.actions
    assert replayed.violation == found.violation


def all_states[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H],
) -> set[State[S, Q, H]]:
    """All reachable states of a system, whose properties must hold."""
    states = {system.initial()}
    found = explore(system, record=lambda before, action, after: states.add(after))
    assert found.verdict == "holds"
    return states


def orbits[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H],
) -> int:
    """The number of orbits, counted naively."""
    left, count = all_states(system), 0
    while left:
        state = left.pop()
        left -= {renamed(system, state, names) for names in system.node.renamings()}
        count += 1
    return count


def renamed[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H], state: State[S, Q, H], names: Renaming
) -> State[S, Q, H]:
    """The image of a global state under a renaming."""
    node, network = system.node, system.network
    places = [names.nodes.index(number) for number in range(1, node.count + 1)]
    return State(
        tuple(node.rename(state.nodes[place], names) for place in places),
        tuple(
            network.rename(
                state.in_flight[place], lambda message: node.rename(message, names), names.node
            )
            for place in places
        ),
        system.monitor.rename(state.memory, names),
    )


def both_agree[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H], *, symmetry: bool | None = None
) -> Exploration[E, M]:
    """The result of the compiled explorer, which must agree with the reference explorer."""
    expected = by_reference(system)
    assert summary(explore(system)) == summary(expected)
    found = compiled(system, symmetry=symmetry)
    assert summary(found) == summary(compiled(system, workers=2, symmetry=symmetry))
    assert summary(found) == summary(expected)
    if found.violation is not None:
        assert_replays(system, found)
    return found


def both_refuse[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: Callable[[], System[S, E, O, M, Q, H]], complaint: str
) -> None:
    """Every explorer refuses the system with this message."""
    for found in (explore, by_reference, compiled):
        with pytest.raises(ContractError, match=complaint):
            found(system())
