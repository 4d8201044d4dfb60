"""The adapter of KRaft is deterministic, and builds with the raft module of a Kafka checkout."""

from pathlib import Path

import pytest

from model_check.building.checkout import mirror
from model_check.building.release import release_files
from tests.support.libraries import played_on, report_on, require_tools, run_on

pytestmark = pytest.mark.slow("kafka_raft")


NAME = "kafka-raft"


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """The release 4.3.1 as in Git: with the schema, but not the classes generated from it."""
    require_tools(NAME)
    files = {
        "raft/" + name.replace("java/common/", "resources/common/"): content
        for name, content in release_files(NAME, "4.3.1").items()
        if "/generated/" not in name
    }
    mirror({**files, "gradle.properties": b"version=4.3.2-SNAPSHOT\n"}, tmp_path)
    return tmp_path


@pytest.mark.parametrize("version", [0, 1])
def test_nine_servers_are_deterministic(version):
    report = report_on(NAME, "adapter", "test", "--servers=9", f"--option=kraft_version={version}")
    assert report["verdict"] == "passed", report


def test_a_checkout_gets_the_generated_classes_of_its_release(checkout):
    assert report_on(NAME, "adapter", "test", "--source", checkout)["verdict"] == "passed"


def test_a_checkout_may_draw_its_timeouts_in_another_way(checkout):
    (path,) = checkout.rglob("QuorumState.java")
    before, after = path.read_text("utf-8").split("random.nextInt(electionTimeoutMs)")
    # The drawn timeout then equals the rest of a follower's fetch timer.
    drawn = "electionTimeoutMs - random.nextInt(1, electionTimeoutMs)"
    path.write_text(f"{before}{drawn}{after}", "utf-8")
    (schedule := checkout / "run.txt").write_text("network once\ntimeout 1\nsettle\ntimeout 2\n")
    assert not played_on(NAME, schedule, checkout).replay.findings


@pytest.mark.parametrize(
    ("file", "old", "words"),
    [
        ("QuorumStateData.json", "VotedId", "generate its classes"),
        ("QuorumState.java", "common.Uuid", "against the other modules of release"),
    ],
)
def test_a_change_that_needs_gradle_is_refused(file, old, words, checkout):
    (path,) = checkout.rglob(file)
    path.write_text(path.read_text("utf-8").replace(old, f"{old}2"), "utf-8")
    done = run_on(NAME, "adapter", "test", "--source", checkout)
    assert done.returncode == 2
    assert words in done.stderr
