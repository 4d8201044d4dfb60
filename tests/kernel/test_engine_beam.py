"""Beam search: what it finds is real, but it may miss violations."""

import json
from pathlib import Path

import numpy as np
import pytest

from model_check.cli.main import run
from model_check.kernel.engine.beam import chosen
from model_check.kernel.explore import Beam
from model_check.raft.bounds import Bounds
from model_check.raft.check import CheckResult, Means, Setup, check

ELECTIONS = Setup(bounds=Bounds(max_log=0, heartbeats=False))
WITH_BUG = Setup(
    bounds=Bounds(max_log=0, restarts=True),
    properties=("ElectionSafety",),
    mutant="vote-not-persisted",
)


def by_beam(setup: Setup, width: int, seed: int = 0) -> CheckResult:
    return check(setup, means=Means(workers=2, eager=True, beam=Beam(width=width, seed=seed)))


def test_a_few_rows_of_each_group_are_chosen() -> None:
    views = np.array([[1, 2], [1, 3], [1, 2], [1, 2], [2, 2], [1, 3]], np.int32)
    rows = chosen(views, 2, np.random.default_rng(0))
    assert sorted(map(tuple, views[rows].tolist())) == [(1, 2), (1, 2), (1, 3), (1, 3), (2, 2)]
    assert list(rows) == sorted(rows)
    assert list(chosen(views, 9, np.random.default_rng(0))) == list(range(6))


@pytest.mark.expensive
def test_a_wide_beam_search_is_complete() -> None:
    whole = check(ELECTIONS, means=Means(eager=True)).exploration
    found = by_beam(ELECTIONS, width=10**6).exploration
    assert found.verdict == "holds"
    assert (found.states, found.transitions) == (whole.states, whole.transitions)
    assert found.depth == whole.depth


@pytest.mark.expensive
def test_a_narrow_beam_search_reports_the_states_it_skipped() -> None:
    found = by_beam(ELECTIONS, width=2).exploration
    assert found.verdict == "inconclusive"
    assert found.stopped_by is not None
    assert "the width of the beam, which skipped" in found.stopped_by
    assert found.frontier > 0


@pytest.mark.expensive
def test_a_beam_search_finds_a_bug_with_few_states() -> None:
    result = by_beam(WITH_BUG, width=6)
    found = result.exploration
    assert found.violation is not None
    assert found.violation.property == "ElectionSafety"
    assert (found.stopped_by, found.is_shortest) == (None, False)
    assert found.orbits < check(WITH_BUG, means=Means(eager=True)).exploration.orbits
    assert result.counterexample is not None
    assert len(result.counterexample.moments) == found.depth


@pytest.mark.expensive
def test_the_seed_determines_the_result() -> None:
    once, again, other = (by_beam(ELECTIONS, 1, seed).exploration for seed in (7, 7, 8))
    assert (once.states, once.transitions) == (again.states, again.transitions)
    assert once.states != other.states


@pytest.mark.parametrize("wrong", [{"width": 0}, {"seed": -1}])
def test_an_invalid_width_or_seed_is_refused(wrong: dict[str, int]) -> None:
    with pytest.raises(ValueError, match="must"):
        Beam(**wrong)


@pytest.mark.expensive
def test_the_command(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["check", "--max-log", "0", "--eager", "--search", "beam"]
    report = tmp_path / "report.json"
    assert run([*arguments, "--width", "2", "--seed", "5", "--json", str(report)]) == 4
    assert "a beam of width 2, seed 5" in capsys.readouterr().out
    found = json.loads(report.read_text())
    assert found["beam"] == {"width": 2, "seed": 5}
    assert "the width of the beam" in found["stopped_by"]


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["--width", "3"], "--width needs --search beam"),
        (["--seed", "3", "--max-term", "1"], "--seed needs --search beam"),
        (["--search", "beam", "--engine", "reference"], "--search beam needs --engine compiled"),
        (["--script", "timeout 4"], "script: there is no server 4"),
        (["--script", "timeout 01"], "script: there is no server 01"),
        (["--script", "restart 1"], "'restart 1' in the script needs restarts"),
        (["--script", "heartbeat 1", "--no-heartbeats"], "needs heartbeats"),
        (["--script", "timeout"], "'timeout' in the script must be one of timeout, heartbeat"),
        (["--script", "dance 1"], "'dance 1' in the script must be one of timeout, heartbeat"),
    ],
)
def test_a_usage_error_is_one_line(
    arguments: list[str], complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["check", *arguments]) == 2
    captured = capsys.readouterr()
    assert captured.out == ""
    assert complaint in captured.err
    assert len(captured.err.splitlines()) == 1


# --- scripts -------------------------------------------------------------------------------------


@pytest.mark.expensive
def test_a_script_restricts_the_environment(
    capsys: pytest.CaptureFixture[str],
) -> None:
    script = ["--max-term=1", "--script", " timeout 2,  request 2 ", "--values", "1"]
    assert run(["check", *script, "--json", "-"]) == 0
    report = json.loads(capsys.readouterr().out)
    assert report["bounds"]["script"] == ["timeout 2", "request 2"]
    reached = {name for name, least in report["reached"].items() if least is not None}
    assert {"election", "commit"} <= reached
    assert "split_vote" not in reached
    assert run(["check", *script, "--servers", "2"]) == 0
    assert "nothing but timeout at S2, request at S2, in this order" in capsys.readouterr().out


def test_a_script_ends_at_an_event_that_is_not_enabled() -> None:
    stuck = Bounds(max_log=0, script=("request 1", "timeout 1"))
    found = check(Setup(bounds=stuck)).exploration
    assert (found.states, found.transitions, found.verdict) == (1, 0, "holds")
