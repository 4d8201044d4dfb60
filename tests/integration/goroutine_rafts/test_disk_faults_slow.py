"""Bugs in the storage of the example for goroutines are found, and their corrections pass."""

from collections import Counter
from itertools import islice
from pathlib import Path

import pytest

from model_check.world.judges.story import story_of
from model_check.world.runs import RunManner, run_and_check
from model_check.world.search import WORLD_RUNS, seeds_from
from tests.support.edits import edits_in
from tests.support.go_world import WorldBuilder
from tests.support.sizes import SEEDS

pytestmark = pytest.mark.slow("goroutine_disks")


HERE = Path(__file__).parent
FAULTY = {
    "ignores-writes": "from a write to raft.log",
    "ignores-syncs": "from a sync of raft.log",
    "ignores-vote": " from a ",
    "ignores-own-vote": " from a ",
    "ignores-own-entry": " from a ",
    "syncs-again": "which drops the unsynced data",
    "appends-again": " from a ",
    "refuses forgets-to-store": " from a ",
    "stays-silent recovers": " from a ",
    "unreadable-is-end": "EIO from a read of raft.log",
    "one-file unreadable-is-missing": "EIO from",
    "interface ignores-entry": " from a ",
    "posix no-dir-sync": "the creation of raft.log (its directory was not synced)",
    "one-file no-dir-sync": "its directory was not synced",
    "no-faults one-file no-dir-sync": "the rename to snapshot (its directory was not synced)",
    "no-faults one-file renames-unsynced": "unsynced bytes of snapshot",
    "one-file renames-unsynced": "unsynced bytes of snapshot",
    "keys overwrites-first": "restarts with",
    "stores-commit commit-first": "index out of range",
    "snapshots cuts-first": "calls compact",
    "snapshots cuts-anyway": "snapshot",
    "damage cuts-at-bad-record": "gets bad bytes",
    "damage abstains forgets-damage": "gets bad bytes",
    "damage abstains never-applies repairs": "gets bad bytes",
    "damage one-file bad-is-missing": "gets bad bytes",
    "damage keeps-torn-record cuts-at-bad-record": "raft.log",
    "machine repeats-last": "after its state machine has resumed",
    "machine stores-commit resumes-at-commit": "and skips",
    "background index-first": " in main.applyInBackground (storage.go:",
    "segments rolls-unsynced": "unsynced bytes of segment-",
    "snapshots renames-first": "unsynced bytes of snapshot",
    "snapshots removes-first": "calls compact",
    "repairs-in-place": "restarts",
}
"""By the words that choose a bug in ``storage.go``, a part of its story."""
CORRECT = [
    *("panics stores-commit machine", "stays-silent", "rewrites", "refuses recovers", "keys"),
    *("interface", "interface in-memory", "damage snapshots", "damage abstains", "damage one-file"),
    *("posix", "no-dir-sync", "background snapshots", "segments"),
]


@pytest.fixture(scope="module")
def planted(tmp_path_factory):
    builder = WorldBuilder(tmp_path_factory.mktemp("world"))
    hooks = edits_in(HERE / "hooks.toml")["hooks"]
    return builder.example("planted", hooks, added=[HERE / "storage.go"])


@pytest.fixture
def run(planted, tmp_path, monkeypatch):
    def run(case, seed, **manner):
        monkeypatch.setenv("CASE", case)
        made = run_and_check(planted, seed, tmp_path, frozenset(), manner=RunManner(**manner))
        made.discard()
        return made

    return run


def quick(seed):
    return islice(seeds_from(seed), WORLD_RUNS["quick"])


@pytest.mark.parametrize("case", FAULTY)
def test_a_bug_is_found_on_four_of_five_seeds_and_is_told_and_repeated(run, case):
    found = (
        next((made for seed in quick(first) if (made := run(case, seed)).findings), None)
        for first in range(5)
    )
    runs = [*islice(filter(None, found), 4)]
    assert len(runs) == 4
    stories = (story_of(it.findings[0], it.world.events, it.world.losses) for it in runs)
    assert any(FAULTY[case] in event.text for story in stories for event in story)
    first = runs[0]
    assert run(case, first.seed, schedule=first.world.schedule).world.records == first.world.records


@pytest.mark.parametrize("first", SEEDS)
@pytest.mark.parametrize("case", CORRECT)
def test_a_correction_passes(run, case, first):
    errors = 0
    for seed in quick(first):
        made = run(case, seed)
        assert (made.findings, made.inconclusive_reason) == ([], ""), seed
        errors += made.reached.get("runs with write error", 0)
    assert errors > 10


@pytest.mark.parametrize(
    "case", ["ignores-writes", "no-dir-sync", "cuts-at-bad-record", "snapshots no-dir-sync", "keys"]
)
def test_an_adapter_gets_no_fault_that_it_has_not_asked_for(run, case):
    assert not any(run(f"no-faults {case}", seed).findings for seed in range(25))


def test_each_fault_that_an_adapter_asks_for_strikes_often_and_some_fault_in_most_runs(run):
    kinds = "write error", "sync error", "read error", "torn record", "bad record"
    struck = [
        [kind for kind in kinds if f"runs with {kind}" in reached]
        for reached in (run("damage abstains", seed).reached for seed in quick(0))
    ]
    counts = Counter(kind for each in struck for kind in each)
    assert min(counts[kind] for kind in kinds) > len(struck) / 8, counts
    assert sum(map(bool, struck)) > len(struck) / 2


def test_an_adapter_without_long_pauses_gets_none_at_a_lock(run):
    runs = (run("background short-pauses", seed, is_detailed=True) for seed in range(20))
    chosen = (item.get("pauses", {}) for made in runs for item in made.world.schedule.items)
    assert {pauses["Longest"] for pauses in chosen if "Site" in pauses} == {10_000_000}
