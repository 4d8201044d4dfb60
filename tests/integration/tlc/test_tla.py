"""TLC explores `spec/tla/raft.tla`, and finds as many states as our explorers do."""

import pytest

from model_check.bench.tlc import TlcMissing, run_tlc
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check
from tests.spec.test_tla import CHANGES, CONFIGURATIONS


def describe(setup: Setup) -> str:
    defaults = Setup(bounds=Bounds()).described_bounds()
    changed = (each for each in setup.described_bounds().items() if each not in defaults.items())
    return "-".join([setup.network, *(f"{name}={value}" for name, value in changed)])


@pytest.mark.parametrize("setup", CONFIGURATIONS, ids=describe)
def test_tlc_finds_as_many_states_and_transitions(setup: Setup) -> None:
    assert_same_counts(setup)


def assert_same_counts(setup: Setup) -> None:
    try:
        found = run_tlc(setup, workers=1)  # several report a depth that is not quite exact
    except TlcMissing as missing:
        pytest.skip(str(missing))
    ours = check(setup, means=Means(symmetry=False)).exploration
    assert (found.states, found.transitions, found.depth) == (
        ours.states,
        ours.transitions,
        ours.depth,
    )
    assert {name for name in CHANGES if CHANGES[name] == setup.bounds} <= ours.reached.keys()
