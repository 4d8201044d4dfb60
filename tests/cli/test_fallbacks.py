"""Each command takes up the built-in departures that a run needs, and names them."""

from __future__ import annotations

import gzip
import json
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.ladder.subject import RungFault, RungResult
from tests.ladder.test_ladder import PLAIN, Prepared
from tests.support.paths import TESTS

ROLLED_BACK = TESTS / "traces/departures/rolls_back_joint.ndjson.gz"
ACKS = "acknowledges-what-is-committed"


def test_a_trace_that_rolls_a_change_back(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["trace", str(ROLLED_BACK)]) == 0
    assert "note: tolerates rolls-back-a-joint-configuration" in capsys.readouterr().out
    assert run(["trace", str(ROLLED_BACK), "--profile", "paper"]) == 1


def test_a_fault_after_a_departure_is_still_found(tmp_path: Path, capsys) -> None:
    lines = gzip.decompress(ROLLED_BACK.read_bytes()).decode().splitlines()
    path, falls = tmp_path / "trace.ndjson", {"current_term": 0}
    last = {"event": "heartbeat_timeout", "server": 2, "state": falls}
    path.write_text("\n".join([*lines, json.dumps(last)]) + "\n")
    assert run(["trace", str(path)]) == 1
    assert capsys.readouterr().out.startswith("violates: TERM-MONOTONIC")


def test_a_schedule(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "run.txt"
    path.write_text(
        "manual raft.PreVote raft.PreVoteReply\ntimeout 1\ndeliver raft.PreVote 1 -> 2\n"
        "deliver raft.PreVoteReply 2 -> 1\ntimeout 1\n"
    )
    command = ["schedule", str(path), "--mutant", "candidate-retries-without-pre-vote"]
    assert run(command) == 0
    assert "note: tolerates retries-without-pre-vote" in capsys.readouterr().out
    assert run([*command, "--profile", "paper"]) == 1


def test_a_single_check(capsys: pytest.CaptureFixture[str]) -> None:
    command = ["check", "--mutant", "candidate-retries-without-pre-vote", "--rules", "--json", "-"]
    command += ["--servers=2", "--only-timeout=1", "--no-heartbeats", "--engine=reference"]
    for options, profile in (([], ""), (["--profile=even-quorum"], "even-quorum+")):
        assert run([*command, *options]) == 0
        report = json.loads(capsys.readouterr().out)
        assert report["profile"] == f"{profile}retries-without-pre-vote"
    assert run([*command, "--profile=paper"]) == 1


def test_a_ladder_combines_what_its_workers_have_cleared() -> None:
    acks = RungFault(("ACK-CONFIRMED",), 3, ACKS)
    stays = RungFault(("REMOVED-LEADER",), 3, "removed-leader-stays")
    half = RungFault(("COMMIT-QUORUM",), 3, "half-commits")
    subject, faults = Prepared(), []
    for fault in (acks, stays, half):
        copy = Prepared()
        assert copy.clears(fault)
        faults += subject.adopted(RungResult(rung=PLAIN[0]), copy).faults
    assert (subject.profile.name, faults) == (f"{ACKS}+removed-leader-stays", [half])
