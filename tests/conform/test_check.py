"""A check needs no command line, prints nothing, and returns all that the outputs show."""

import sys
from dataclasses import replace

import pytest

from model_check.building.session import BuildSession
from model_check.building.target import CommandTarget
from model_check.conform.answer import answer_of
from model_check.conform.check import check
from model_check.conform.observer import CheckObserver
from model_check.conform.options import CheckOptions
from model_check.conform.report import report_of
from model_check.plan.checking import PlanSettings
from model_check.raft.runs.stored import recorded_runs
from model_check.stepped.protocol.cluster import Adapter
from raft_ref.entry import CLASS_ADAPTER
from tests.support import in_process
from tests.support.partial_plans import use_only
from tests.support.plans import TOY


def checked(*command, options=(), **plan):
    how = CheckOptions(plan=PlanSettings(workers=1, **plan))
    how = replace(how, settings=replace(how.settings, options=options))
    with BuildSession() as session:
        return check(CommandTarget.of(command), how, session, CheckObserver())


@pytest.mark.expensive
@pytest.mark.parametrize(("fail_on", "status"), [("any", "failed"), ("safety", "passed")])
def test_a_crash_is_one_cause_with_its_consequence(fail_on, status, monkeypatch, capsys):
    runs = {name: recorded_runs()[name] for name in ["conflict-keeps-old-entry"]}
    monkeypatch.setattr("model_check.stepped.play.selection.recorded_runs", lambda: runs)
    monkeypatch.setattr(Adapter, "start", in_process.start)
    use_only(monkeypatch, lambda plan: [search for search in plan if search.name == "known-runs"])
    outcome = checked(sys.executable, str(TOY), options=(("bug", "crashes"),), fail_on=fail_on)
    (cause,) = outcome.causes
    assert (outcome.verdict, outcome.status) == ("failed-step", status)
    assert cause.findings == outcome.work.findings
    assert cause.consequence.worst_text == "crashes a server"
    answer = answer_of(outcome)
    assert (answer.verdict, answer.status) == (status, status)
    for causes in answer.causes, report_of(outcome, answer, "conform").causes:
        assert [it.fails for it in causes] == [status == "failed"]
    assert capsys.readouterr() == ("", "")


def test_an_adapter_that_does_not_start_is_an_outcome(tmp_path):
    outcome = checked(str(tmp_path / "missing"))
    assert (outcome.status, outcome.causes) == ("adapter-failed", ())
    assert "missing" in outcome.failure.reason


def test_an_adapter_that_does_not_start_gets_an_answer(tmp_path):
    answer = answer_of(checked(str(tmp_path / "missing")))
    assert (answer.verdict, answer.exit_code) == ("adapter-failed", 3)
    assert "missing" in answer.headline


def test_a_test_class_is_recognized_once_and_stays_one_behind_a_launcher():
    plain = Adapter(command=("python", "adapter.py"), servers=3, step_timeout=1)
    of_class = replace(plain, command=("python", "-m", CLASS_ADAPTER, "test_raft:MyRaft"))
    adapters = plain, of_class, replace(of_class, command=("./launcher",))
    assert [adapter.runs_test_class for adapter in adapters] == [False, True, True]
