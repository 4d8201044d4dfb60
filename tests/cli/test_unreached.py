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
        run(["check", "--values", "1", "--reduce", "--engine", "reference", *options.split()])
        return " ".join(capsys.readouterr().out.split())

    return of


def test_holds_names_figure_8_and_restarts(answer):
    text = answer("--servers 2 --max-term 2")
    assert "not reached Figure 8 (needs --max-term 4)" in text
    assert "--restarts)" in text


def test_a_milestone_that_was_reached_is_not_named(answer):
    assert "--restarts)" not in answer("--servers 2 --restarts")


def test_every_milestone_of_figure_2_has_bounds():
    assert "" not in unreached(Bounds(), reached=())


@pytest.mark.expensive
@pytest.mark.parametrize("options", ["--restarts", "--max-term 2"])
def test_the_named_bounds_reach_their_milestones(options, capsys):
    run(["check", "--values", "1", "--reduce", *options.split(), "--json", "-"])
    reached = json.loads(capsys.readouterr().out)["reached"]
    named = [name for name, each in SMALLEST.items() if each == options]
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
