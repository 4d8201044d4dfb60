"""Both explorers agree on systems that are not Raft, many of them random."""

from collections.abc import Hashable
from typing import cast

import pytest
from hypothesis import assume, example, given, settings
from hypothesis import strategies as st

from model_check.kernel.engine.explorer import explore
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.explore import UNLIMITED, Beam, Budget
from model_check.kernel.monitor import Memory, PropertyMonitor
from model_check.kernel.network import Fifo, Network, Once, Replayable
from model_check.kernel.system import System
from spec.property_forms import Property
from tests.support.engines import (
    assert_replays,
    by_reference,
    compiled,
    first_shortest_run,
    named,
    summary,
)
from tests.support.random_systems import (
    Dice,
    NoSuchHistory,
    NoSuchStep,
    NotAllAt,
    NotTogether,
    RandomNodes,
    RandomSystem,
    random_systems,
)
from tests.support.sizes import each_value_once
from tests.support.toys import NeverAtTen, Reminder, SelfReminding

pytestmark = pytest.mark.expensive

SMALL_ENOUGH = Budget(max_states=3000)


GROWING_INBOXES = RandomSystem(
    RandomNodes(
        Dice(176515),
        nodes=3,
        levels=3,
        events_at_once=2,
        kinds=2,
        most_letters=2,
        failures=0,
        has_restarts=False,
    ),
    "replayable",
    (NotTogether, NotAllAt, NoSuchStep, NoSuchHistory),
    2,
    (),
)
"""A system whose inboxes grow by more than expected while entries for them are derived."""


@given(random_systems(), st.integers(1, 3))
@example(GROWING_INBOXES, 2)
@settings(max_examples=15)
def test_both_explorers_agree_on_random_systems(random_system: RandomSystem, workers: int) -> None:
    assert_agree(random_system, workers)


def assert_agree(random_system: RandomSystem, workers: int) -> None:
    system = random_system.system()
    expected = by_reference(system, SMALL_ENOUGH)
    assume(expected.verdict != "inconclusive")
    found = compiled(system, workers=workers)
    assert summary(found) == summary(expected)
    if found.violation is not None:
        assert_replays(system, found)
        assert found.actions[:-1] == first_shortest_run(system)


# --- messages of a node to itself --------------------------------------------------------------

SELF_NETWORKS: dict[str, Network[Reminder, Hashable]] = {
    name: cast("Network[Reminder, Hashable]", network)
    for name, network in {
        "replayable": Replayable(),
        "once": Once(),
        "fifo": Fifo(capacity=2),
        "fifo without loss": Fifo(capacity=2, loss=False),
    }.items()
}


def reminder_system(
    nodes: int, network: str, *properties: Property
) -> System[int, str | Reminder, str, Reminder, Hashable, Memory]:
    monitor: PropertyMonitor[int, str | Reminder, str, Reminder] = PropertyMonitor(properties)
    return System(SelfReminding(nodes), SELF_NETWORKS[network], monitor)


@pytest.mark.parametrize("properties", [(), (NeverAtTen(),)], ids=named)
@pytest.mark.parametrize(
    ("nodes", "network"), [(1, "once"), (2, "replayable"), (2, "fifo"), (3, "fifo without loss")]
)
@each_value_once
def test_messages_of_a_node_to_itself(
    nodes: int, network: str, properties: tuple[Property, ...]
) -> None:
    system = reminder_system(nodes, network, *properties)
    expected = by_reference(system)
    for workers, symmetry in ((1, False), (2, nodes > 1)):
        found = compiled(system, workers=workers, symmetry=symmetry)
        assert summary(found) == summary(expected)
        if found.violation is not None:
            assert_replays(system, found)
    wide = explore(
        system, UNLIMITED, EngineOptions(workers=2, symmetry=False, beam=Beam(width=10**6))
    )
    assert summary(wide) == summary(expected)
    if network == "replayable":
        for eager, forget in ((True, False), (False, True), (True, True)):
            reduced = explore(
                system, UNLIMITED, EngineOptions(workers=1, eager=eager, forget=forget)
            )
            assert reduced.verdict == expected.verdict


def test_figures_with_messages_of_a_node_to_itself() -> None:
    """The expected figures are those of the reference explorer."""
    found = compiled(reminder_system(2, "fifo without loss", NeverAtTen()))
    assert summary(found)[:4] == ("violated", 8, 12, 3)
    whole = compiled(reminder_system(2, "fifo without loss"))
    assert summary(whole)[:4] == ("holds", 16, 24, 6)
    alone = compiled(reminder_system(1, "replayable"))
    assert summary(alone)[:4] == ("holds", 7, 13, 4)
