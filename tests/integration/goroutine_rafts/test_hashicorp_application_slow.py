"""An application of hashicorp/raft, with its TCP transport, bolt store and file snapshots."""

import re
from dataclasses import replace
from itertools import islice
from pathlib import Path

import pytest

from model_check.findings.signature import Signature
from model_check.support.deadline import Deadline
from model_check.world.calm import calibrated
from model_check.world.examples.saved import read_saved
from model_check.world.replay import replay_saved
from model_check.world.runs import RunManner, run_and_check
from model_check.world.scenes import round_length
from model_check.world.search import WORLD_RUNS, ThreadedSearch, search_runs, seeds_from
from tests.support.go_world import WorldBuilder

pytestmark = pytest.mark.slow("goroutines")


DETAILED = RunManner(is_detailed=True)
SHORT_LOG = {"log": "short"}
"""The option with which leaders send snapshots."""
USELESS_SNAPSHOT = re.compile(r"snapshot: reaping snapshot")
"""The trace of a follower that gets a snapshot again and again, as with the library's known bugs
``compacted-follower``, ``conflicting-snapshot`` and ``unrestored-snapshot``."""
OTHER_ENVIRONMENT = {"GODEBUG": "randautoseed=0", "TZ": "Asia/Tokyo", "PADDING": "x" * 50_000}


@pytest.fixture(scope="module")
def harness(tmp_path_factory):
    builder = WorldBuilder(tmp_path_factory.mktemp("world"))
    return builder.module(Path(__file__).with_name("hashicorp_application"))


@pytest.fixture
def quick(harness, tmp_path):
    runs = WORLD_RUNS["quick"]
    return ThreadedSearch(
        harness=harness, unusual=frozenset(), runs=runs, shortens=False, keep=tmp_path
    )


def test_a_restore_that_replaces_the_state_and_then_fails_is_found_and_replayed(quick, monkeypatch):
    search = replace(quick, options=SHORT_LOG | {"bug": "restore"}, stop_at_first=True)
    # With a short log, a stall of the library itself may come first.
    search = replace(search, wanted=(Signature("StateMachineOrder"),))
    (cause,) = search_runs(search, Deadline(None)).causes
    assert "after a snapshot" in cause.worst.finding.summary
    for name, value in OTHER_ENVIRONMENT.items():
        monkeypatch.setenv(name, value)
    _, replay = replay_saved(read_saved(cause.worst.saved), search)
    assert (replay.is_shown, replay.same_until) == (True, None)


def test_a_correct_restore_shows_only_the_stalls_of_the_library(harness, tmp_path):
    early = []
    for number, seed in enumerate(islice(seeds_from(0), WORLD_RUNS["quick"])):
        if early and number >= 30:
            break
        run = run_and_check(harness, seed, tmp_path, frozenset(), SHORT_LOG, DETAILED)
        assert not run.inconclusive_reason
        for finding in run.findings:
            assert finding.rule == "Progress", seed
            last_lines = run.files["harness"].read_text().splitlines()[-20:]
            assert any(map(USELESS_SNAPSHOT.search, last_lines)), seed
            early += [run] * ("in vain" in finding.summary)
    run, *_ = early
    again = RunManner(run.world.schedule, is_detailed=True)
    replayed = run_and_check(harness, run.seed, tmp_path, frozenset(), SHORT_LOG, again)
    assert replayed.world.records == run.world.records


def test_servers_are_added_and_removed(harness, tmp_path, monkeypatch):
    monkeypatch.setenv("CHANGES_MEMBERS", "1")
    changes = set()
    for seed in range(10):
        run = run_and_check(harness, seed, tmp_path, frozenset(), manner=DETAILED)
        assert (run.findings, run.inconclusive_reason, run.reached["recoveries"]) == ([], "", 1)
        changes |= {event.text.partition(" has been ")[2] for event in run.world.events}
    assert {"added", "removed"} <= changes


@pytest.mark.parametrize(("bug", "keys"), [("", []), ("own-removal", ["endless-change"])])
def test_the_scenes_show_only_a_known_bug_and_an_endless_change(quick, monkeypatch, bug, keys):
    monkeypatch.setenv("CHANGES_MEMBERS", "1")
    scenes = calibrated(quick.harness, {}, lambda _: None).scenes
    search = replace(quick, options={"bug": bug}, runs=round_length(scenes), scenes=scenes)
    causes = search_runs(search, Deadline(None)).causes
    found = {cause.worst.finding.signature.key for cause in causes}
    assert found - {"no-commit/unfinished-change"} == {*keys}
    assert bug or found


def test_with_the_default_log_it_conforms_and_repeats(quick):
    result = search_runs(quick, Deadline(None))
    found = [(it.worst.run.seed, it.worst.finding.summary) for it in result.causes]
    assert (found, result.inconclusive_reasons) == ([], [])
    assert result.reached["recoveries"] == quick.runs
    assert {"reads", "applied entries", "state machines"} <= result.scope.checks.keys()
    assert result.scope.repeated > 5
    assert not result.scope.differences


def test_errors_of_its_files_do_no_harm(harness, tmp_path, monkeypatch):
    monkeypatch.setenv("DISK_ERRORS", "1")
    runs = [run_and_check(harness, it, tmp_path, frozenset()) for it in islice(seeds_from(0), 40)]
    assert not any(run.findings or run.inconclusive_reason for run in runs)
    for call in ("write", "sync", "read"):
        assert any(run.reached.get(f"runs with {call} error") for run in runs)
