"""The known bugs of KRaft show without raft-ref, and small fixes remove them."""

from pathlib import Path

import pytest

from model_check.building.catalogue import choose
from model_check.building.known_bugs import known_bugs_of, shipped_schedules
from model_check.stepped.confirming.failures import failure_label
from tests.support.edits import edited_release, read_edits
from tests.support.java import compiled, output_of
from tests.support.libraries import LIBRARIES, played_on, report_on, run_on

pytestmark = pytest.mark.slow("kafka_raft")


NAME = "kafka-raft"
LIBRARY = choose(NAME).library
RELEASES = [f"{NAME}@{version}" for version in LIBRARY.versions]
SCHEDULES = shipped_schedules(LIBRARY)
UNFIXED = {"stalls-after-a-leader-removes-itself"}
"""A candidate must be a voter throughout the library, so there is no small fix."""
SYMPTOMS = {
    "restarts-as-a-candidate": (
        "S1 leads epoch 1 with a of epoch 1, S2 leads epoch 1 with a control record of epoch 1"
    ),
    "restarted-candidate-crashes": "Received unexpected invalid request error",
    "removed-candidate-cannot-restart": "must be in the set of voters",
    "misses-voters-after-a-truncation": (
        "S1 commits x of epoch 3 at 6, S2 commits y of epoch 2 at 6"
    ),
    "keeps-voters-after-a-snapshot": "[1, 2] at offset 4, S2 has the voters [1, 2, 3] at",
    "writes-old-voters-to-a-snapshot": "S1 writes [1, 2, 3], S2 writes [2, 3]",
    "snapshot-forgets-the-voters": "S1 has the voters [], S1 is in epoch 2, S3 is in epoch 2",
    "stalls-after-a-leader-removes-itself": "S1 is in epoch 2, S2 is in epoch 2",
    "observer-refuses-pre-votes-for-ever": "S2 is in epoch 1, S3 is in epoch 1, S4 is in epoch 1",
    "crashes-without-the-leaders-address": "Expected to be Follower",
    "crashes-on-an-unknown-leader": "Unknown leader endpoints",
    "crashes-on-a-removed-voters-answer": "Unexpected acknowledgement from non-voter 3",
    "removed-leader-stays-after-a-timeout": "leads epoch 1, S1 has the voters [2, 3] at offset 4",
    "removed-leader-skips-the-quorum-check": "S1 leads epoch 1",
    "cannot-encode-a-snapshot-error": '"this.unalignedRecords" is null',
    "accepts-a-change-behind-a-change": "commits x of epoch 1 at 6, S2 commits y of epoch 2 at 6",
    "observer-retries-a-dead-leader": "S4 is in epoch 1, with fast ones S4 is in epoch 2",
    "commits-before-the-flush": "committed x of epoch 1, and now has a control record of epoch 2",
    "observer-never-sleeps": "5 idle polls wait 0 times",
    "second-shutdown-drops-the-first": "false, true",
    "differs-from-its-documentation": "last fetch at 1000000, IllegalArgumentException",
}


@pytest.fixture(scope="module")
def fixed(tmp_path_factory) -> Path:
    fixes = read_edits(NAME)
    assert fixes.keys() | UNFIXED == {bug.name for bug in known_bugs_of(LIBRARY)}
    return edited_release(f"{NAME}@4.3.1", tmp_path_factory.mktemp("fixed"), fixes.values())


def shown_by_the_public_api(library: str, scratch: Path, source: Path | None = None) -> set[str]:
    paths = compiled(library, LIBRARIES / "kafka_raft", scratch, source)
    lines = output_of("java", "-cp", paths, "KnownBugs", scratch).splitlines()
    printed = dict(line.split(": ", 1) for line in lines)
    return {name for name, symptom in SYMPTOMS.items() if symptom in printed[name]}


@pytest.mark.parametrize("release", RELEASES)
def test_each_bug_shows_without_raft_ref(release, tmp_path):
    assert shown_by_the_public_api(release, tmp_path) == SCHEDULES.keys()


@pytest.mark.parametrize("release", RELEASES)
@pytest.mark.parametrize("name", SCHEDULES)
def test_a_schedule_shows_the_finding_that_it_names(name, release):
    violated = report_on(release, "conform", "replay", name)["finding"]["property"]
    assert SCHEDULES[name].read_text("utf-8").startswith(f"# {violated}:")


@pytest.mark.parametrize("server", ["2", "3"])
def test_a_crash_that_names_a_directory_has_the_same_key_at_each_server(server, tmp_path):
    text = SCHEDULES["removed-candidate-cannot-restart"].read_text("utf-8")
    path = tmp_path / "run.txt"
    path.write_text(text.translate(str.maketrans(f"2{server}", f"{server}2")), "utf-8")
    (finding,) = played_on(NAME, path).replay.findings
    assert f"({server}, disk{server})" in finding.violation.explanation
    keys = {entry.key for bug in known_bugs_of(LIBRARY) for entry in bug.signatures}
    assert failure_label(finding.violation.explanation).removeprefix("Totality: ") in keys


@pytest.mark.parametrize("release", RELEASES)
def test_a_crash_has_a_stack_with_or_without_sources(release, monkeypatch):
    monkeypatch.delenv("RAFT_REF_VERBOSE", raising=False)
    answer = run_on(release, "conform", "replay", "crashes-on-an-unknown-leader").stdout
    assert "stack       transitionToFollower (KafkaRaftClient.java:" in answer


def test_a_stall_without_a_cycle_shows_its_last_steps(monkeypatch):
    monkeypatch.delenv("RAFT_REF_VERBOSE", raising=False)
    answer = run_on(NAME, "conform", "replay", "observer-refuses-pre-votes-for-ever").stdout
    assert "FetchRefused" in answer.partition("last steps")[2].partition("evidence")[0]
    assert "S1, which is cut off, leads term 1" in answer


def test_the_fixes_remove_the_bugs(fixed, tmp_path):
    assert shown_by_the_public_api(NAME, tmp_path, fixed) == UNFIXED
    assert {it for it in SCHEDULES if played_on(NAME, it, fixed).replay.findings} == UNFIXED


def test_quick_names_all_that_it_finds():
    causes = report_on(NAME, "conform", "--depth=quick")["causes"]
    assert causes
    assert all(cause["known"] for cause in causes)
    losses = [cause for cause in causes if "LeaderCompleteness" in cause["violated"]]
    names = {bug["name"] for cause in losses for bug in cause["known"]}
    assert "misses-voters-after-a-truncation" in names


def test_with_all_fixes_quick_finds_nothing_else(fixed):
    report = report_on(NAME, "conform", "--source", fixed, "--depth=quick")
    assert report["verdict"] in ("conforms", "violates")
    names = [{bug["name"] for bug in cause["known"]} for cause in report["causes"]]
    assert names in ([], [UNFIXED]), [found["explanation"] for found in report["findings"]]
