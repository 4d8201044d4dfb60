"""Which run of ``raft-ref lab`` decides, and on which clock. The runs are given."""

import json
from pathlib import Path
from types import SimpleNamespace

import pytest

from model_check.cli.main import run
from model_check.lab import check
from model_check.lab.answer import lab_answer
from model_check.lab.program import LabProgram
from model_check.lab.runs import LabOptions
from model_check.support.deadline import Deadline
from tests.support.labs import CHECKOUT
from tests.support.recorded_programs import GivenRun, recorded_program, two_leaders
from tests.support.wire_scripts import Script, led

PANIC = "panic: boom\n\ngoroutine 9 [running]:\nmain.tick(0x1)\n\t/raft.go:7 +0x1\n"
STALL = [("stall", "30 s\t[0 0 0]"), ("done", "")]


@pytest.fixture
def lab(tmp_path, monkeypatch):
    (tmp_path / "src/runtime").mkdir(parents=True)
    (tmp_path / "src/runtime/time_fake.go").touch()
    monkeypatch.setattr(check, "find_go", lambda _: SimpleNamespace(root=tmp_path, version="go"))

    def judged(virtual, real=None, seconds=None):
        deadline = Deadline()

        def build(_checkout, _go, kind, _place):
            deadline.seconds = seconds  # so that it expires during the runs
            root = tmp_path / str(kind.is_virtual)
            binary = recorded_program(root, virtual if kind.is_virtual else real)
            return LabProgram(
                binary=binary,
                root=root,
                is_virtual=kind.is_virtual,
                is_test=False,
                solution=frozenset(),
            )

        monkeypatch.setattr(check, "build", build)
        return check.check_lab(CHECKOUT, LabOptions(runs=4, keep=tmp_path / "kept"), deadline)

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


@pytest.mark.expensive
@pytest.mark.parametrize(("restarts", "rule"), [(False, "VOTE-ONCE"), (True, "RESTART-VOTE")])
def test_a_harmless_finding_is_reported_only_if_nothing_worse_is_found(restarts, rule, lab):
    harmless = {seed: GivenRun(votes_for_the_winner(restarts=restarts)) for seed in (1, 2)}
    report = lab(harmless)
    assert (report.verdict, report.runs, report.wire.findings[0].rule) == ("violates", 4, rule)
    report = lab(harmless | {3: GivenRun(two_leaders())})
    assert (report.run.seed, report.wire.findings[0].rule) == (3, "ElectionSafety")
    assert f"breaks {rule}, but is harmless" in report.notes[0]


def test_within_a_run_a_harmless_finding_comes_last(lab):
    script = votes_for_the_winner()
    report = lab({2: GivenRun(script, [], PANIC)})
    assert report.verdict == "failed"
    assert lab_answer(report, [], None).causes[0].worst.severity == "CRASH"
    script.offer(1, 2, 1)
    assert lab({2: GivenRun(script)}).reason.startswith("ElectionSafety")


@pytest.mark.expensive
@pytest.mark.parametrize("script", [Script, split_vote])
def test_real_time_is_tried_if_nobody_is_elected_in_virtual_time(script, lab):
    stalled = {1: GivenRun(script(), STALL)}
    report = lab(stalled, {})
    assert (report.verdict, report.time) == ("conforms", "real")
    assert report.notes == ["the runs are in real time, since no leader is elected in virtual time"]
    report = lab(stalled, stalled)
    assert (report.verdict, report.time) == ("inconclusive", "virtual")
    assert report.notes == ["no leader is elected in real time, either"]


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("first", "seconds", "advice"),
    [
        (GivenRun(Script(), STALL), None, "start an election timer"),
        (GivenRun(split_vote(), STALL), None, "check that votes are granted"),
        (GivenRun(led(), STALL), None, "check that a lagging server"),
        (GivenRun(led(), [("forgetful", ""), ("done", "")]), None, "persist the term"),
        (GivenRun(led(), [("cut", "too long"), ("done", "")]), None, "look in the run's output"),
        (GivenRun(led()), 0.0, "run it again with a larger --budget"),
        (GivenRun(led(), STALL), 0.0, "check that a lagging server"),
    ],
)
def test_the_advice_fits_the_reason(first, seconds, advice, lab):
    report = lab({1: first}, {1: first}, seconds)
    assert lab_answer(report, [], None).advice.startswith(advice)


def test_the_json_report_has_the_words_of_the_reason(lab, tmp_path, capsys):
    reason = lab({1: GivenRun(led(), STALL)}).reason
    assert run(["lab", str(CHECKOUT), "--runs=1", f"--keep={tmp_path}", "--json=-"]) == 4
    assert json.loads(capsys.readouterr().out)["reason"] == reason


def test_the_kept_files_replace_none_of_the_user(lab, tmp_path, capsys):
    def kept():
        assert run(["lab", str(CHECKOUT), "--runs=1", f"--keep={tmp_path}/kept", "--json=-"]) == 1
        shown = json.loads(capsys.readouterr().out)["run"]
        return {Path(shown["recording"]), Path(shown["output"])}

    lab({1: GivenRun(led(), [], PANIC)}, {})
    for path in (mine := kept()):
        path.write_text("mine")
    assert kept().isdisjoint(mine)
    assert {path.read_text() for path in mine} == {"mine"}


def test_a_panic_that_quotes_one_of_our_reasons_is_only_a_panic(lab):
    panic = PANIC.replace("boom", "no leader is elected at line 3")
    report = lab({2: GivenRun(led(), [], panic)}, {})
    assert (report.verdict, report.time) == ("failed", "virtual")
    assert lab_answer(report, [], None).headline.endswith("at line 3")
