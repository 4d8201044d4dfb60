"""The example for goroutines is correct and repeats, and the world's faults expose classic bugs."""

from pathlib import Path

import pytest

from model_check.world.runs import RunManner, run_and_check
from tests.support.edits import edits_in
from tests.support.go_world import HISTORY_ALONE, OWN_FRAMING, WorldBuilder

pytestmark = pytest.mark.slow("goroutines")


BUGS = edits_in(Path(__file__).with_name("bugs.toml"))
SIGHTS = {"all": (), "states": OWN_FRAMING, "history": HISTORY_ALONE}
RUNS = 200
SHOWN_TO_CLIENTS = (
    "commits-an-older-term",
    "no-sync",
    "truncates-on-a-stale-request",
    "reads-at-a-deposed-leader",
    "acknowledges-a-replaced-entry",
    "deadlocks",
)
"""The bugs that the history alone shows well within `RUNS` runs."""


@pytest.fixture(scope="module")
def builder(tmp_path_factory):
    return WorldBuilder(tmp_path_factory.mktemp("world"))


def runs_of(harness, directory, count, *, is_repeated=False):
    for seed in range(count):
        manner = RunManner(is_repeated=is_repeated)
        run = run_and_check(harness, seed, directory, frozenset(), manner=manner)
        run.discard()
        yield run


@pytest.mark.parametrize("sight", SIGHTS)
def test_the_example_recovers_and_repeats(builder, tmp_path, sight):
    for run in runs_of(builder.example(sight, SIGHTS[sight]), tmp_path, 100, is_repeated=True):
        assert (run.findings, run.inconclusive_reason) == ([], ""), run.seed
        assert run.reached["recoveries"] == 1
        assert run.world.is_repeated
        assert run.world.difference is None


@pytest.mark.parametrize(
    ("bug", "sight"),
    [(bug, "all") for bug in BUGS] + [(bug, "history") for bug in SHOWN_TO_CLIENTS],
)
def test_a_classic_bug_is_found(builder, tmp_path, bug, sight):
    harness = builder.example(f"{bug}-{sight}", [*BUGS[bug], *SIGHTS[sight]])
    assert any(run.findings for run in runs_of(harness, tmp_path, RUNS))
