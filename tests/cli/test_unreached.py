"""A bounded `holds` names the milestones that it did not reach, and the bounds that reach them."""

import json

import pytest

from model_check import Bounds, Means, Setup, check
from model_check.cli.main import run
from model_check.raft.bounds import following
from model_check.raft.vacuity import SMALLEST_BOUNDS, unreached

SMALLEST = json.loads(SMALLEST_BOUNDS.read_text())
FIGURE_8 = "timeout 1, request 1, timeout 3, request 3, timeout 1, timeout 3"


@pytest.fixture
def answer(capsys, monkeypatch):
    monkeypatch.delenv("RAFT_REF_VERBOSE", raising=False)

    def of(options):
        run(
            [
                "check",
                "--max-term=1",
                "--values",
                "1",
                "--reduce",
                "--engine",
                "reference",
                *options.split(),
            ]
        )
        return " ".join(capsys.readouterr().out.split())

    return of


def test_holds_names_figure_8_and_restarts(answer):
    assert "not reached Figure 8 (needs --max-term 4)" in answer("--max-log 1")
    assert "a leader restarted" in answer("--servers 2 --verbose")


def test_only_the_bounds_that_fall_short_are_named():
    missed = unreached(Bounds(servers=2, max_term=4, max_log=0), reached=())
    assert "figure_8" in missed["--max-log 1 --servers 3"]
    assert "restart_of_leader" in missed["--max-log 1 --restarts --servers 3"]


def test_a_milestone_that_was_reached_is_not_named(answer):
    assert "a leader restarted" not in answer("--servers 2 --restarts --verbose")


def test_every_milestone_of_figure_2_has_bounds():
    assert {each.name for each in Bounds().milestones} <= SMALLEST.keys()


@pytest.mark.expensive
@pytest.mark.parametrize("options", ["--restarts", "--max-term 2"])
def test_the_named_bounds_reach_their_milestones(options, capsys):
    run(["check", "--max-term=1", "--values", "1", "--reduce", *options.split(), "--json", "-"])
    reached = json.loads(capsys.readouterr().out)["reached"]
    named = unreached(Bounds(), reached=())[options]
    assert named
    assert all(reached[name] is not None for name in named)


@pytest.mark.expensive
@pytest.mark.parametrize("script", [FIGURE_8, FIGURE_8.removesuffix(", timeout 3")])
def test_figure_8_is_reached_where_its_bug_shows(script, tmp_path):
    planted = tmp_path / "figure_8.py"
    planted.write_text("from raft_ref.commit import has_majority as may_commit_by_counting")
    bounds, means = following(script), Means(reduce=True, workers=1)
    correct = check(Setup(bounds=bounds), means=means).exploration
    faulty = check(Setup(bounds=bounds, mutant=f"{planted}:may_commit_by_counting"), means=means)
    assert ("figure_8" in correct.reached) == (script == FIGURE_8)
    assert (faulty.exploration.verdict == "violated") == (script == FIGURE_8)
