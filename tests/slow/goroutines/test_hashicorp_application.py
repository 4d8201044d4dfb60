"""An application of hashicorp/raft, with its TCP transport, bolt store and file snapshots."""

import re
from itertools import islice
from pathlib import Path

import pytest

from model_check.recorded.threaded.runs import RunManner, run_and_check
from model_check.recorded.threaded.search import WORLD_RUNS, seeds_from
from tests.support.go_world import WorldBuilder

COMPACTED_FOLLOWER = re.compile(r'failed to get (log entry|previous log).*"log not found"')
"""The trace of the library's known bug ``compacted-follower``."""


@pytest.fixture(scope="module")
def harness(tmp_path_factory):
    builder = WorldBuilder(tmp_path_factory.mktemp("world"))
    return builder.module(Path(__file__).with_name("hashicorp_application"))


def quick_runs(harness, directory, **options):
    for seed in islice(seeds_from(0), WORLD_RUNS["quick"]):
        run = run_and_check(
            harness, seed, directory, frozenset(), options, RunManner(is_detailed=True)
        )
        yield run
        run.discard()


def test_the_correct_application_shows_only_a_known_bug(harness, tmp_path):
    # A sample, since a run with that bug retries at full speed, and takes about a minute.
    for run in islice(quick_runs(harness, tmp_path), 30):
        assert not run.inconclusive_reason
        for found in (finding.signature for finding in run.findings):
            assert (found.violates, found.key) == ("Progress", "behind"), run.seed
            last_lines = run.files["harness"].read_text().splitlines()[-20:]
            assert any(map(COMPACTED_FOLLOWER.search, last_lines)), run.seed


def test_a_restore_that_replaces_the_state_and_then_fails_is_found(harness, tmp_path):
    runs = quick_runs(harness, tmp_path, bug="restore")
    assert any(it.signature.violates == "StateMachineOrder" for run in runs for it in run.findings)
