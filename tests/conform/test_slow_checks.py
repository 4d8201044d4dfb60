"""A check that runs out of time, or is interrupted, still says where to look and what was slow."""

import re
import shlex
import sys
from itertools import count
from types import SimpleNamespace

import pytest

from model_check.cli import status_line
from model_check.plan import worse
from model_check.plan.consequences import _ConsequenceAnalysis
from model_check.plan.results import SearchFinding
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.speed import AdapterSpeed
from model_check.stepped.self_test.checks import CUT_SHORT, self_test
from model_check.support.deadline import Deadline, OutOfTime
from tests.support import in_process, projects
from tests.support.partial_plans import use_only
from tests.support.paths import PEERS

repository, raft_ref = projects.repository, projects.raft_ref


@pytest.mark.expensive
@pytest.mark.usefixtures("repository")
def test_a_finding_is_located_before_its_consequences_are_sought(raft_ref, monkeypatch):
    def interrupted(*_):
        monkeypatch.setattr(Adapter, "start", lambda _: pytest.fail("a start after the interrupt"))
        raise KeyboardInterrupt

    use_only(monkeypatch, lambda plan: [search for search in plan if search.name == "known-runs"])
    monkeypatch.setattr("model_check.stepped.self_test.checks.RANDOM_RUNS", 0)
    monkeypatch.setattr("model_check.locating.recording.PASSING_STEPS", 100)
    monkeypatch.setattr(_ConsequenceAnalysis, "search_all", interrupted)
    projects.write({"adapter.py": projects.VOTES_TWICE})
    flags = "--depth=quick", "--stop-at-first", "--workers=1", "--budget=1h"
    code, printed = raft_ref("conform", *flags, "--", sys.executable, "adapter.py")
    assert code == 1
    assert "look at ExampleServer._request_vote" in printed
    assert "not all causes were located" not in printed


@pytest.mark.parametrize(
    ("name", "budget", "expected"),
    [
        ("VOTE-SELF", 30, ["worse bug", "consequences"]),
        ("VOTE-SELF", 3000, ["consequences"]),
        ("VOTE-SELF", None, ["consequences"]),
        ("ElectionSafety", 30, ["consequences"]),
    ],
)
def test_a_tight_budget_goes_to_a_worse_bug_first(name, budget, expected, monkeypatch):
    order = []
    result = SimpleNamespace(search_findings=[SearchFinding((name,), 1, "")], consequences=())
    monkeypatch.setattr(worse, "_with_further_findings", lambda *_: order.append("worse bug"))
    deadline = Deadline(budget, started=0, clock=lambda: 10)
    worse.with_worse_bugs(
        result, lambda _: order.append("consequences") or result, deadline, lambda: None
    )
    assert order == expected


def test_an_inner_reserve_does_not_use_up_an_outer_one():
    deadline = Deadline(100, started=0, clock=lambda: 90)
    with deadline.sparing(20), deadline.sparing(1), pytest.raises(OutOfTime):
        deadline.check()


def test_only_a_slow_adapter_is_mentioned_and_its_explanation_comes_once(monkeypatch, capsys):
    monkeypatch.setattr(status_line, "SPEED", speed := AdapterSpeed(explanation="state() is slow"))
    status = status_line.WithSpeed("searching")
    for seconds, expected in ((0.001, ""), (0.079, "; the adapter takes 40 ms a step")):
        for _ in range(50):
            speed.record(seconds, is_start=False)
        assert str(status) == f"searching{expected}"
        status_line.explain_slowness()
    assert capsys.readouterr().err == "note: state() is slow\n"


@pytest.mark.expensive
def test_a_self_test_that_is_too_slow_for_the_budget_is_cut_short_and_allows_no_pass(monkeypatch):
    monkeypatch.setattr(Adapter, "start", in_process.start)
    command = sys.executable, str(PEERS / "toy/adapter.py")
    adapter = Adapter(command=command, servers=3, step_timeout=60)
    ample, tight = (
        self_test(adapter, Deadline(budget, clock=count().__next__)) for budget in (10**6, 1500)
    )
    assert (ample.verdict, tight.verdict) == ("passed", "inconclusive")
    assert (tight.shortfalls, tight.can_be_played) == ((CUT_SHORT,), True)
    assert len(tight.steps) < len(ample.steps)


@pytest.mark.expensive
@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(
    ("name", "phase"),
    [
        ("known-runs", "consequences._ConsequenceAnalysis.search_all"),
        ("random-1", "guided.GuidedSearchRunner._add_findings"),
    ],
)
def test_a_kill_leaves_the_run_of_a_finding(name, phase, raft_ref, monkeypatch, capsys):
    def killed(*_):
        raise SystemExit

    use_only(monkeypatch, lambda plan: [search for search in plan if search.name == name])
    monkeypatch.setattr("model_check.stepped.self_test.checks.RANDOM_RUNS", 0)
    monkeypatch.setattr(f"model_check.plan.{phase}", killed)
    projects.write({"adapter.py": projects.VOTES_TWICE})
    flags = "--depth=quick", "--workers=1", "--save-schedule=found/"
    with pytest.raises(SystemExit):
        raft_ref("conform", *flags, "--", sys.executable, "adapter.py")
    command = re.search("saved for now: raft-ref (.*)", capsys.readouterr().err)[1]
    monkeypatch.setattr("model_check.locating.recording.PASSING_STEPS", 100)
    assert raft_ref(*shlex.split(command))[0] == 1


def test_locating_may_exceed_the_budget_by_less_than_a_tenth():
    late = Deadline(100, started=0, clock=lambda: now).with_overtime()
    now = 101
    late.check()
    now = 109
    with pytest.raises(OutOfTime):
        late.check()
