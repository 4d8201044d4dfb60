"""Which run of ``raft-ref lab`` decides, and on which clock. The runs are given."""

from types import SimpleNamespace

import pytest

from model_check.kernel.deadline import Deadline
from model_check.wiretap.lab import plan
from model_check.wiretap.lab.answer import lab_answer
from model_check.wiretap.lab.program import LabProgram
from tests.support.labs import CHECKOUT
from tests.support.recorded_programs import GivenRun, recorded_program, two_leaders
from tests.support.wire_scripts import Script

PANIC = "panic: boom\n\ngoroutine 9 [running]:\nmain.tick(0x1)\n\t/raft.go:7 +0x1\n"
STALL = [("stall", "30 s\t[0 0 0]"), ("done", "")]


@pytest.fixture
def lab(tmp_path, monkeypatch):
    (tmp_path / "src/runtime").mkdir(parents=True)
    (tmp_path / "src/runtime/time_fake.go").touch()
    monkeypatch.setattr(plan, "find_go", lambda _: SimpleNamespace(root=tmp_path, version="go"))

    def judged(virtual, real=None):
        def build(_checkout, _go, kind, _place):
            root = tmp_path / str(kind.is_virtual)
            binary = recorded_program(root, virtual if kind.is_virtual else real)
            return LabProgram(binary=binary, root=root, folders=(), kind=kind, solution=frozenset())

        monkeypatch.setattr(plan, "build", build)
        return plan.judge_lab(CHECKOUT, plan.LabOptions(runs=4, keep=tmp_path / "kept"), Deadline())

    return judged


def votes_for_the_winner(*, restarts=False):
    script = Script()
    script.stand(2, 1, 1)
    late = script.stand(0, 2, 1)
    script.vote(0, 1, 1)
    script.append(0, 2, 1)
    if restarts:
        script.restart(2)
    script.reply(script.deliver(late), Term=1, VoteGranted=True)
    return script


def split_vote():
    script = Script()
    script.vote(0, 1, 1, granted=False)
    return script


@pytest.mark.parametrize(("restarts", "rule"), [(False, "VOTE-ONCE"), (True, "RESTART-VOTE")])
def test_a_harmless_finding_is_reported_only_if_nothing_worse_is_found(restarts, rule, lab):
    harmless = {seed: GivenRun(votes_for_the_winner(restarts=restarts)) for seed in (1, 2)}
    report = lab(harmless)
    assert (report.verdict, report.runs, report.wire.findings[0].rule) == ("violates", 4, rule)
    report = lab(harmless | {3: GivenRun(two_leaders())})
    assert (report.run.seed, report.wire.findings[0].rule) == (3, "ElectionSafety")
    assert f"breaks {rule}, but does no harm" in report.notes[0]


def test_within_a_run_a_harmless_finding_comes_last(lab):
    script = votes_for_the_winner()
    report = lab({2: GivenRun(script, [], PANIC)})
    assert report.verdict == "failed"
    assert lab_answer(report, [], None).causes[0].severity == "CRASH"
    script.offer(1, 2, 1)
    assert lab({2: GivenRun(script)}).reason.startswith("ElectionSafety")


@pytest.mark.parametrize("script", [Script, split_vote])
def test_real_time_is_tried_if_nobody_is_elected_in_virtual_time(script, lab):
    stalled = {1: GivenRun(script(), STALL)}
    report = lab(stalled, {})
    assert (report.verdict, report.time) == ("conforms", "real")
    assert report.notes == ["the runs are in real time, since no leader is elected in virtual time"]
    report = lab(stalled, stalled)
    assert (report.verdict, report.time) == ("inconclusive", "virtual")
    assert report.notes == ["no leader is elected in real time, either"]
