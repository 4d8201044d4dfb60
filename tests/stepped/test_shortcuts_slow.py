"""The controls of `model_check.raft.mutants.shortcuts` behind an adapter, and unsafe neighbours."""

from pathlib import Path

import pytest

from model_check.cli.main import run

pytestmark = pytest.mark.slow("oracle")


READS = "core reads=index; core follower_reads=true; "
OLDER_ENTRY = "timeout 1; settle; request 1; deliver AppendEntries 1 -> 2; timeout 2; settle 2 3"
CASES = {
    "leader-recorded-as-vote": (
        "timeout 1; timeout 2; settle 1 3; heartbeat 1; settle; expect vote 2 = 1",
        "moves-its-vote-to-the-leader",
    ),
    "entry-on-all-servers-committed": (
        f"{OLDER_ENTRY}; heartbeat 2; settle; heartbeat 2; settle; expect commit 2 = 1",
        "commits-what-all-hold",
    ),
    "earlier-leader-named": (
        "timeout 1; settle; timeout 2; deliver RequestVote 2 -> 3; request 3",
        "names-an-earlier-leader",
    ),
    "read-index-committed": (
        f"{READS}timeout 1; settle; request 1; settle; expect commit 2 = 0; read 2; settle; "
        "expect commit 2 = 1",
        "commits-up-to-a-read-index",
    ),
    "commits-with-next-message": (
        "timeout 1; settle; request 1; settle; heartbeat 1; settle; expect commit 2 = 0; "
        "timeout 3; deliver RequestVote 3 -> 2; expect commit 2 = 1",
        "commits-what-was-claimed-earlier",
    ),
    "read-index-passed-on": (
        f"{READS}timeout 1; settle; timeout 2; settle 1 2; request 2; settle 1 2; read 3; "
        "settle 1 3; settle 1 2; deliver raft.ReadIndexReply 1 -> 3",
        None,
    ),
}


def played(script: str, mutant: str, path: Path) -> int:
    path.write_text(script.replace("; ", "\n"))
    return run(["schedule", str(path), "--mutant", mutant])


@pytest.mark.parametrize("control", CASES)
def test_a_control_passes(control: str, tmp_path: Path, capsys) -> None:
    script, deviation = CASES[control]
    assert played(script, control, tmp_path / "run.txt") == 0
    out = capsys.readouterr().out
    assert f"tolerates {deviation}" in out if deviation else "tolerates" not in out


@pytest.mark.parametrize(
    ("bug", "script", "rule"),
    [
        (
            "commit-old-term-by-counting",
            f"{OLDER_ENTRY}; heartbeat 2; settle 2 3",
            "COMMIT-CURRENT",
        ),
        ("vote-named-as-leader", CASES["earlier-leader-named"][0], "REDIRECT-LEADER"),
        (
            "vote-cleared-by-append",
            "timeout 1; settle; heartbeat 1; settle",
            "VoteOncePerTerm",
        ),
    ],
)
def test_its_neighbour_does_not(bug: str, script: str, rule: str, tmp_path: Path, capsys) -> None:
    assert played(script, bug, tmp_path / "run.txt") == 1
    assert rule in capsys.readouterr().out
