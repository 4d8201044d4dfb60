"""The compiled explorer agrees with the reference explorer on Raft, both correct and broken."""

from collections.abc import Callable, Iterable
from dataclasses import replace

import pytest

from model_check.kernel.engine.explorer import explore
from model_check.kernel.engine.search import CompiledSearch, EngineOptions
from model_check.kernel.explore import Budget, Figures
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.support.deadline import Deadline
from spec.properties import PROPERTY_NAMES
from tests.support import broken_cores
from tests.support.engines import assert_replays, by_reference, compiled, summary

Break = Callable[[pytest.MonkeyPatch], None]

TWO = Bounds(servers=2, values=1)
VOTES = Bounds(servers=2, max_log=0, restarts=True)
TWO_LEADERS = Setup(
    bounds=replace(VOTES, servers=3, script=("timeout 1", "timeout 2", "restart 3")),
    properties=("ElectionSafety",),
)
"""If a restart forgets the vote."""

SAMPLE = [
    Setup(bounds=Bounds(servers=1, max_term=2, max_log=2, restarts=True)),
    Setup(bounds=Bounds(servers=2, max_term=0)),
    Setup(bounds=Bounds(servers=3, max_log=0, heartbeats=False, only_timeout=(1, 3))),
    Setup(bounds=replace(VOTES, max_restarts=1, max_heartbeats=1)),
    Setup(bounds=replace(VOTES, max_term=2, script=("timeout 1", "restart 2", "timeout 2"))),
    Setup(bounds=TWO, properties=("LogMatching", "CommitStability")),
    Setup(bounds=VOTES, network="once", properties=()),
    Setup(bounds=TWO, network="fifo", max_in_flight=2),
    Setup(bounds=VOTES, network="fifo", max_in_flight=1, loss=False),
]
"""Each network, each kind of limit, and all, some or no properties. The slow tests have more."""


def describe(setup: Setup) -> str:
    bounds = "-".join(
        f"{value:d}" if isinstance(value, int) else "x"
        for value in setup.described_bounds().values()
    )
    properties = "" if setup.properties == PROPERTY_NAMES else f"-{len(setup.properties)}"
    return f"{setup.network}-{bounds}{properties}"


def assert_agree(setup: Setup, ways: Iterable[tuple[int, bool | None]]) -> str:
    """Each of ``ways`` has a number of workers and a choice of symmetry. Returns the verdict."""
    expected = by_reference(setup.system())
    for workers, symmetry in ways:
        found = compiled(setup.system(), workers=workers, symmetry=symmetry)
        assert summary(found) == summary(expected)
        if found.violation is None:
            assert found.core_calls == expected.core_calls
            assert (found.frontier, found.notes) == (0, [])
        else:
            assert_replays(setup.system(), found)
    return expected.verdict


WAYS = (1, False), (2, None)


@pytest.mark.expensive
@pytest.mark.parametrize("setup", SAMPLE, ids=describe)
def test_both_explorers_agree(setup: Setup) -> None:
    assert assert_agree(setup, WAYS) == "holds"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("break_core", "setup"),
    [
        (broken_cores.forget_vote_in_restart, Setup(bounds=VOTES, network="fifo")),
        (
            broken_cores.forget_vote_in_restart,
            TWO_LEADERS,
        ),
        (
            broken_cores.truncate_without_conflict,
            Setup(bounds=replace(TWO, max_log=2, only_timeout=(1,))),
        ),
        (broken_cores.divide_by_zero_on_commit, Setup(bounds=TWO, properties=())),
    ],
)
def test_both_explorers_agree_on_broken_cores(
    monkeypatch: pytest.MonkeyPatch, break_core: Break, setup: Setup
) -> None:
    break_core(monkeypatch)
    assert assert_agree(setup, WAYS) == "violated"


# --- figures -----------------------------------------------------------------------------------

SOME = Setup(bounds=Bounds(restarts=True))
"""179,727 states in 15,209 orbits."""
FEW = Setup(bounds=VOTES)


@pytest.mark.expensive
def test_figures_do_not_depend_on_the_number_of_workers() -> None:
    one, *others = (compiled(FEW.system(), workers=workers) for workers in (1, 2, 3))
    for other in others:
        assert (summary(other), other.orbits) == (summary(one), one.orbits)


@pytest.mark.expensive
def test_a_counterexample_is_reproducible(monkeypatch: pytest.MonkeyPatch) -> None:
    broken_cores.forget_vote_in_restart(monkeypatch)
    one, other = (compiled(TWO_LEADERS.system(), workers=2) for _ in range(2))
    assert one.actions == other.actions != []
    assert summary(one) == summary(other)


@pytest.mark.expensive
def test_a_state_of_three_servers_takes_at_most_24_bytes() -> None:
    found = compiled(SOME.system(), workers=2, symmetry=False)
    assert found.state_bytes is not None
    assert found.state_bytes <= 24 * found.orbits


# --- budgets and interrupts --------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize("workers", [1, 2, 3])
def test_a_budget_of_exactly_all_states_suffices(workers: int) -> None:
    system = Setup(bounds=VOTES).system()
    options = EngineOptions(workers=workers, symmetry=False)
    assert explore(system, Budget(max_states=37), options).verdict == "holds"
    found = explore(system, Budget(max_states=36), options)
    assert (found.verdict, found.states) == ("inconclusive", 36)
    assert found.stopped_by == "the budget of 36 states"
    assert found.frontier > 0


@pytest.mark.expensive
def test_a_budget_of_states_limits_the_orbits_stored() -> None:
    found = explore(SOME.system(), Budget(max_states=100))
    assert (found.verdict, found.orbits) == ("inconclusive", 100)
    assert found.states > 500


def test_a_budget_of_seconds_ends_the_exploration() -> None:
    now = 0.0

    def wait(found: Figures) -> None:
        nonlocal now
        now += 1

    deadline = Deadline(2, clock=lambda: now)
    found = explore(SOME.system(), Budget(deadline=deadline), on_progress=wait)
    assert (found.verdict, found.stopped_by) == ("inconclusive", "the budget of 2 seconds")
    assert 0 < found.states < 179_727
    assert found.frontier > 0


def test_a_budget_of_memory_ends_the_exploration() -> None:
    found = explore(SOME.system(), Budget(max_memory=2**20))
    assert found.verdict == "inconclusive"
    assert found.stopped_by == "the budget of 0.000977 GiB of memory"
    assert 0 < found.states < 179_727


@pytest.mark.expensive
def test_an_interrupt_ends_the_exploration_with_a_report() -> None:
    def interrupt(found: Figures) -> None:
        if found.states > 100:
            raise KeyboardInterrupt

    found = explore(SOME.system(), on_progress=interrupt)
    assert (found.verdict, found.stopped_by) == ("inconclusive", "an interrupt")
    assert 100 < found.states < 179_727
    assert found.frontier > 0


def test_an_interrupt_before_the_first_state_leaves_a_report(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def interrupt(_search: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(CompiledSearch, "_begin", interrupt)
    found = explore(SOME.system())
    assert (found.verdict, found.stopped_by, found.states) == ("inconclusive", "an interrupt", 0)


def test_a_violation_outranks_an_exhausted_budget(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    broken_cores.forget_vote_in_restart(monkeypatch)
    found = explore(SOME.system(), Budget(max_states=20), EngineOptions(symmetry=False))
    assert found.verdict == "violated"
