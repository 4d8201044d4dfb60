"""The large cases of `tests.kernel.test_same_verdicts`."""

from collections.abc import Iterator
from dataclasses import replace

import pytest

from model_check.kernel.actions import Deliver
from model_check.kernel.explore import UNLIMITED, Budget
from model_check.kernel.system import System
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, explore_system
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import kept_actions
from model_check.raft.setup import NetworkName
from model_check.raft.system import RaftSystem
from tests.kernel.test_same_verdicts import EXPLICIT, compare_worlds
from tests.support.caught_within import caught_within, script_of
from tests.support.recorded_searches import SEARCHES
from tests.support.same_verdicts import SendingOnly, assert_same_verdict

pytestmark = pytest.mark.slow("verdicts")


FULL = Means(workers=1)


@pytest.mark.parametrize("million", range(1, 5))
def test_random_worlds(million: int) -> None:
    compare_worlds(million * 10**6, 500)


def smaller_bounds(bounds: Bounds) -> Iterator[tuple[str, Bounds]]:
    try:
        two = replace(bounds, servers=2, max_heartbeats=1 if bounds.heartbeats else None)
    except ValueError:  # the script needs a third server
        for length in range(len(bounds.script), 0, -1):
            yield f"{length} events of its script", replace(bounds, script=bounds.script[:length])
        return
    yield "two servers", two
    yield "two servers", replace(two, max_log=1, max_term=2)
    yield "two servers", replace(two, max_log=1, max_term=2, max_election_timeouts=3)


def narrowing(name: str, setup: Setup) -> Iterator[tuple[str, RaftSystem]]:
    """Ever smaller systems with a mutant: its own bounds are often too wide for a full search."""
    bounds, run = setup.bounds, kept_actions(name)
    if 0 < len(run) < 10 or bounds.servers == 2 or bounds.max_term == 1:
        yield "its own bounds", setup.system()
    if not run:
        for within, each in smaller_bounds(bounds):
            yield within, replace(setup, bounds=each).system()
        return
    system = replace(setup, bounds=replace(bounds, script=script_of(name))).system()
    yield "the events of its run", system
    node = SendingOnly(system.node, {each.message for each in run if isinstance(each, Deliver)})
    yield "the events and messages of its run", System(node, system.network, system.monitor)


@pytest.mark.parametrize(
    ("network", "loss"), [("replayable", True), ("once", True), ("fifo", True), ("fifo", False)]
)
@pytest.mark.parametrize("name", MUTANTS)
def test_mutants(name: str, network: NetworkName, loss: bool) -> None:
    """``pytest -s`` shows in which system each was compared, and its verdict."""
    mutant = MUTANTS[name]
    setup = Setup(
        bounds=mutant.bounds, properties=mutant.violable, mutant=name, network=network, loss=loss
    )
    within, system, full = next(
        (within, system, full)
        for within, system in narrowing(name, setup)
        if not (full := explore_system(system, Budget(max_states=50_000), FULL)).stopped_by
    )
    print(f"\n{network}, loss {loss}, {mutant.kind}, {within}: {full.verdict}")
    assert network != "replayable" or (full.verdict == "violated") == bool(mutant.expected)
    for means in (replace(FULL, reduce=True), *[EXPLICIT[2]] * (network == "once")):
        assert_same_verdict(system, full, explore_system(system, UNLIMITED, means))


def test_the_widest_explorations_catch_the_bugs_that_the_docs_say() -> None:
    for search in SEARCHES["widest"]:
        assert len(caught_within(search.options.split())) >= search.bugs, search.options
