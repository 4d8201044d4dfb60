"""What ``raft-ref lab`` says about a run that has ended early."""

import json

import pytest

from model_check.lab.answer import lab_answer
from model_check.lab.failures import failure_of, standstill_cause
from model_check.lab.report import LabReport, LabRun
from model_check.pages.answer import write_answer
from model_check.world.runner.process import EndedRun, RunSpec
from tests.support.wire_scripts import led

SOLUTION = {"/raft.go"}


@pytest.fixture
def ended(tmp_path):
    def made(script, printed="", **notes):
        wire, output = tmp_path / "wire", tmp_path / "printed"
        wire.write_text("".join(f"{json.dumps(each)}\n" for each in script.records))
        output.write_text(printed)
        spec = RunSpec(seed=1)
        return EndedRun(
            spec=spec, exit_code=2, stopped_by="", notes=notes, wire=wire, printed=output
        )

    return made


def panic_in(function):
    stack = f"checkout/raft.(*Raft).{function}(0x1)\n\t/raft.go:7 +0x1\n"
    return f"panic: <boom>\n\ngoroutine 9 [running]:\n{stack}"


def test_a_panic_in_a_handler_shows_its_request(ended):
    script = led()
    script.deliver(script.send(0, 1, "Raft.Heartbeat", Term=1, Commit=0))
    script.restart(1)
    script.reply(script.deliver(script.send(0, 1, "Raft.Heartbeat", Term=1, Commit=1)), Term=1)
    script.deliver(script.send(0, 2, "Raft.Heartbeat", Term=1, Commit=2))
    _, request, fields = failure_of(ended(script, panic_in("Heartbeat")), SOLUTION).details
    assert request.endswith("0 -> 2 Raft.Heartbeat: this is its request")
    assert fields.strip() == "Term=1 Commit=2"
    elsewhere = failure_of(ended(script, panic_in("tick")), SOLUTION)
    assert elsewhere.details == ["at /raft.go:7 in tick"]


def test_an_index_out_of_order_is_shown_in_the_fields_of_the_solution(ended):
    script = led()
    script.apply(0, 2)
    note = f"server 0 applies index 2 after index 0\t[2 {len(script.records)}]"
    start, applied, fields = failure_of(ended(script, order=[note]), SOLUTION).details
    assert "0 starts" in start
    assert "0 applies: the harness refuses this" in applied
    assert fields.strip() == 'Command="x" CommandIndex=2'


def test_a_busy_loop_is_named_as_the_cause_of_a_standstill(ended):
    cause = standstill_cause(ended(led(), busy=["raft.go:9"]), SOLUTION)
    assert cause == "the loop at raft.go:9 turns without sleeping"


def test_there_is_a_page_for_a_failure_and_for_a_build_that_fails(ended, tmp_path):
    failure, page = failure_of(ended(led(), panic_in("tick")), SOLUTION), tmp_path / "page.html"
    run = LabRun(seed=1, test=None, recording="", output="", failure=failure, places={}, repeats=1)
    failed = LabReport(verdict="failed", reason=failure.summary, run=run)
    write_answer(lab_answer(failed, [], None), "lab", page)
    assert "at /raft.go:7 in tick" in page.read_text()
    assert "<boom>" not in page.read_text()
    unbuilt = LabReport(verdict="malformed", reason="no build", details=["undefined: x"])
    write_answer(lab_answer(unbuilt, [], None), "lab", page)
    assert "undefined: x" in page.read_text()
