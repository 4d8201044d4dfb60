"""The errors of the disks in the adapters of KRaft and MicroRaft."""

from pathlib import Path

import pytest

from spec.observation.extensions.disk import storage_of
from tests.support.edits import edited_release, read_edits
from tests.support.libraries import played_on

pytestmark = pytest.mark.slow("libraries")


KAFKA, MICRORAFT = "kafka-raft", "microraft"
ERRORS = [
    *(f"raft.write_error {number}" for number in range(12)),
    *(f"raft.sync_error {number}" for number in range(6)),
    *("raft.writes_fail", "raft.syncs_fail"),
]
READ_ERRORS = [*(f"raft.read_error {number}" for number in range(5)), "raft.reads_fail"]
ELECTION = "timeout 1; settle; timeout 1; settle"  # a resigned leader of KRaft needs both


def play(library: str, run: str, folder: Path, source: Path | None = None):
    (schedule := folder / "run.txt").write_text(run.replace("; ", "\n"))
    return played_on(library, schedule, source)


def stops_in(played) -> set[int]:
    moments = played.replay.run.moments
    return {it.node for it in moments if storage_of(it.outcome.state).has_stopped}


@pytest.mark.parametrize(
    ("library", "option"),
    [
        (KAFKA, "slow_disk=false"),
        (KAFKA, "slow_disk=true"),
        (KAFKA, "snapshot_overtakes=true"),
        (MICRORAFT, "slow_disk=true"),
        (MICRORAFT, "separate_files=true"),
    ],
)
def test_each_error_is_survived_at_a_leader_and_at_a_follower(library, option, tmp_path):
    errors = ERRORS + READ_ERRORS * (library == KAFKA)
    rounds = (
        f"custom {node} {error}; request 1; settle; compact {node}; crash {node}; "
        f"custom {node} raft.disk_recovers; crash 1; crash 2; {ELECTION}; expect leader 1"
        for error in errors
        for node in (1, 2)
    )
    start = f"servers 2; option settings=default; option {option}; {ELECTION}"
    played = play(library, "; ".join([start, *rounds, "heal"]), tmp_path)
    assert (played.verdict, played.replay.findings) == ("played", ()), played.reason
    assert stops_in(played) == {1, 2}


@pytest.mark.parametrize("library", [KAFKA, MICRORAFT])
def test_a_sole_voter_may_stop_anywhere_in_its_start(library, tmp_path):
    errors = [it for it in ERRORS if "write" in it] + READ_ERRORS * (library == KAFKA)
    rounds = (
        f"custom 1 {error}; crash 1; timeout 1; custom 1 raft.disk_recovers; crash 1; timeout 1"
        for error in errors
    )
    played = play(library, "; ".join(["servers 1", *rounds, "expect leader 1"]), tmp_path)
    assert (played.verdict, played.replay.findings) == ("played", ()), played.reason
    assert stops_in(played) == {1}


@pytest.mark.parametrize("error", ["disk_recovers", "write_error 0", "read_error 0"])
def test_a_sole_voter_of_kraft_may_win_a_stopped_election_at_a_later_start(error, tmp_path):
    run = (
        "servers 1; option settings=default; request 1; custom 1 resign; "
        f"custom 1 raft.write_error 6; timeout 1; custom 1 raft.{error}; crash 1; "
        "custom 1 raft.disk_recovers; crash 1; expect leader 1"
    )
    played = play(KAFKA, run, tmp_path)
    assert (played.verdict, played.replay.findings) == ("played", ()), played.reason
    assert stops_in(played) == {1}


def test_a_leader_of_kraft_answers_a_failed_read_with_an_error_and_goes_on(tmp_path):
    run = (
        "servers 2; timeout 1; settle; request 1; custom 1 raft.read_error 0; settle; "
        "expect leader 1"
    )
    played = play(KAFKA, run, tmp_path)
    assert (played.verdict, played.replay.findings) == ("played", ()), played.reason
    assert any(storage_of(it.outcome.state).has_error for it in played.replay.run.moments)
    assert not stops_in(played)


@pytest.mark.parametrize(
    ("library", "options"),
    [(f"{KAFKA}@4.3.1", "option split_writes=true"), (MICRORAFT, "option slow_disk=true")],
)
def test_an_ignored_error_breaks_a_rule_of_durability(library, options, tmp_path):
    edits = read_edits(library, "ignored_errors.toml").values()
    source = edited_release(library, tmp_path / "source", edits)
    for run, rule in {  # the voter stores its term first, and then its vote
        "custom 2 raft.write_error 3; timeout 1; settle": "VOTE-DURABLE",
        "timeout 1; settle; custom 2 raft.sync_error 0; request 1; settle": "ACK-DURABLE",
    }.items():
        schedule = f"servers 2; option settings=default; {options}; {run}"
        assert not play(library, schedule, tmp_path).replay.findings
        findings = play(library.partition("@")[0], schedule, tmp_path, source).replay.findings
        assert rule in {finding.violation.property for finding in findings}


def test_a_broker_may_keep_a_snapshot_and_lose_the_log_before_it(tmp_path):
    run = (
        "servers 3; voters 2; option settings=default; option brokers=true; "
        "option snapshot_overtakes=true; manual writes; timeout 1; settle; write 2; write 3; "
        "settle; custom 3 createSnapshot; write 3; crash 3; expect snapshot 3 = 3; heal"
    )
    played = play(KAFKA, run, tmp_path)
    assert (played.verdict, played.replay.findings) == ("played", ()), played.reason


def test_a_follower_of_kraft_may_stop_anywhere_in_the_transfer_of_a_snapshot(tmp_path):
    rounds = (
        f"request 1; settle 1 2; compact 1; lose all 1 -> 3; crash 3; custom 3 {error}; settle; "
        "custom 3 raft.disk_recovers; crash 3; settle"
        for error in [*ERRORS[:12:2], *ERRORS[12:15], *READ_ERRORS[:3]]
    )
    start = "servers 3; option settings=default; option split_writes=true; timeout 1; settle"
    played = play(KAFKA, "; ".join([start, *rounds, "heal"]), tmp_path)
    assert (played.verdict, played.replay.findings) == ("played", ()), played.reason
    assert stops_in(played) == {3}


@pytest.mark.parametrize("node", [1, 2])
def test_kraft_makes_progress_while_one_disk_fails_for_good(node, tmp_path):
    played = play(KAFKA, f"timeout 1; settle; heal despite failing-disk {node}", tmp_path)
    assert (played.verdict, played.replay.findings) == ("played", ()), played.reason
    assert stops_in(played) == {node}
