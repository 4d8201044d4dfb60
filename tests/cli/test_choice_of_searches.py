"""No option replaces the plan of ``check`` or ``conform`` by a weaker search."""

import json
import sys
from pathlib import Path

import pytest

from model_check.cli import check, conform
from model_check.cli.main import run
from model_check.plan import subject as subjects
from model_check.plan.plan import plan_of
from model_check.plan.search import GuidedRuns
from raft_ref.examples import toy

BROKEN = "--mutant", "broken.py:is_up_to_date"
SMALL = "--servers=2", "--max-log=0"


class PlanBegins(BaseException):
    """Ends a command in place of its plan, with the plan's arguments."""


@pytest.fixture(autouse=True)
def _with_a_broken_function(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("broken.py").write_text("def is_up_to_date(*arguments): return True")


@pytest.fixture
def plan_for(monkeypatch):
    """Returns the arguments with which a command line begins its plan."""

    def begin(*arguments, **_):
        raise PlanBegins(*arguments)

    def begun(*words):
        with pytest.raises(PlanBegins) as caught:
            run(words)
        return caught.value.args

    monkeypatch.setattr(check, "check_by_plan", begin)
    monkeypatch.setattr(conform, "check", begin)
    return begun


@pytest.mark.parametrize(
    "options",
    [
        "--seed 1",
        "--rules",
        "--profile strict",
        "--mutant quorum-is-half --seed 1",
        "--engine reference --max-log 0 --only-timeout 1",
        "--engine reference --max-log 0 --only-timeout 1 --mutant broken.py:is_up_to_date",
    ],
)
def test_check_runs_its_whole_plan(plan_for, options):
    subject, settings, *_ = plan_for("check", *options.split())
    assert subject.plan(settings.depth) == plan_of("core", "standard", subject.features)
    assert not subject.space.ignored


def test_check_narrows_its_plan_by_what_is_named(plan_for):
    subject, *_ = plan_for("check", "--servers=3", "--network=once", "--property=LogMatching")
    assert {search.bounds.servers for search in subject.plan("standard")} == {3}
    assert subject.network == "once"
    assert {"ElectionSafety", "VOTE-ONCE"} <= subject.space.ignored
    assert "LogMatching" not in subject.space.ignored


@pytest.mark.expensive
def test_the_plan_follows_a_resumed_search_that_had_no_bound_on_terms(plan_for):
    assert run(["check", *SMALL, "--checkpoint=saved", "--max-states=5"]) == 4
    assert run(["check", "--resume=saved", "--max-states=7"]) == 4
    subject, *_ = plan_for("check", "--resume=saved")
    assert subject.is_reference


@pytest.mark.expensive
@pytest.mark.parametrize("options", ["--values 1 --only-timeout 1", "--network fifo --servers 3"])
def test_a_bug_of_two_terms_is_found_without_a_bound_on_terms(options, monkeypatch, capsys):
    def guided_only(*arguments, **others):
        return tuple(it for it in plan_of(*arguments, **others) if isinstance(it, GuidedRuns))

    monkeypatch.setattr(subjects, "plan_of", guided_only)
    monkeypatch.setattr("model_check.plan.checking.with_worse_bugs", lambda result, *_: result)
    plan = "--stop-at-first", "--workers=1", "--json=-"
    assert run(["check", *BROKEN, *options.split(), *plan]) == 1
    assert json.loads(capsys.readouterr().out)["command"] == "check ladder"


@pytest.mark.parametrize(
    "option",
    [
        *("--seed=1", "--servers=3", "--walks=5", "--schedules=mutants", "--voters=2"),
        *("--property=LogMatching", "--no-rules", "--engine=local", "--budget=9"),
    ],
)
def test_conform_runs_its_plan(plan_for, option):
    _, options, *_ = plan_for("conform", option, "--", sys.executable, toy.__file__)
    assert options.plan.depth == "standard"
    assert bool(options.added) == option.startswith(("--walks", "--schedules", "--voters"))
