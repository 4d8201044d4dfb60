"""A finding that there is no time to confirm does not count, but is reported and saved."""

import json
import sys
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator

from model_check.cli.main import run
from spec import formats
from tests.support.deadlines import out_of_time_when, use_deadline

pytestmark = pytest.mark.expensive

TOY = (sys.executable, "tests/peers/toy/adapter.py")
BOUNDS = (
    "--max-term",
    "2",
    "--values",
    "1",
    "--script",
    "timeout 1, request 1, timeout 3",
)
MODES = {
    "played": (["play", "--schedules", "mutants", "--workers", "1"], "shortening the run"),
    "explored": (["explore", *BOUNDS], "confirming what was found"),
}
BUG = ("--option", "bug=ignores-logs", "--", *TOY)


@pytest.mark.parametrize("mode", MODES)
def test_an_unconfirmed_finding_does_not_count_and_is_not_lost(
    mode: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    how, phase = MODES[mode]
    deadline = out_of_time_when(phase, late=2)
    use_deadline(monkeypatch, deadline)
    report, schedule = tmp_path / "report.json", tmp_path / "schedule.json"
    saved = ["--json", str(report), "--save-schedule", str(schedule)]
    assert run(["conform", *how, *saved, *BUG]) == 4
    said = capsys.readouterr().out
    assert said.startswith("inconclusive: stopped by the budget of 1 seconds, while ")
    assert "before a finding could be reproduced" in said
    assert "VOTE-UP-TO-DATE is violated after" in said or mode == "explored"
    assert "there was no time to do it again on a fresh process, so it does not count" in said
    data = json.loads(report.read_text())
    schema = formats.schema_text("conform_report")
    Draft202012Validator(json.loads(schema)).validate(data)
    assert (data["verdict"], data["findings"]) == ("inconclusive", [])
    assert data["unconfirmed"]["first_breach"]["rule"] == "VOTE-UP-TO-DATE"
    assert run(["conform", "replay", str(schedule), "--", *TOY]) == 1


@pytest.mark.parametrize("mode", MODES)
def test_a_finding_may_be_confirmed_shortly_after_the_deadline(
    mode: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    how, phase = MODES[mode]
    deadline = out_of_time_when(phase, late=0.9)
    use_deadline(monkeypatch, deadline)
    assert run(["conform", *how, "--json", "-", *BUG]) == 1
    data = json.loads(capsys.readouterr().out)
    assert data["unconfirmed"] is None
    assert data["findings"]
    assert data["stopped_by"].startswith("the budget of 1 seconds, while ")
