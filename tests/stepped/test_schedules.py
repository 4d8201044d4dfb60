"""Schedules as text: read, played, and written."""

import json
import sys
from dataclasses import replace

import pytest
from jsonschema import Draft202012Validator

from model_check.cli.main import run
from model_check.kernel.actions import Deliver
from model_check.kernel.counterexample import Moment
from model_check.stepped.protocol.observed import AdapterMoment
from model_check.stepped.schedules.parser import ScheduleError, parse_text_schedule
from model_check.stepped.schedules.writer import schedule_text
from spec import formats
from tests.support.paths import PEERS, ROOT, SUPPORT
from tests.support.schedules import played

TOY = (sys.executable, str(PEERS / "toy/adapter.py"))
PRE_VOTE = (sys.executable, str(PEERS / "toy_prevote/adapter.py"))
CARELESS = (sys.executable, str(SUPPORT / "careless_adapter.py"))
OUTDATED = ROOT / "docs/how-to/outdated-candidate.txt"
THREE = "timeout 1; settle; request 1 x3"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("# nothing", "no steps"),
        ("timeout 1; elect 1", "line 2: a line begins with one of"),
        ("timeout 4", "from 1 to 3"),
        ("timeout 1 x0", "a repetition"),
        ("timeout 1; servers 5", "before the first step"),
        ("deliver 1 2", "write it as: deliver"),
        ("deliver RequestVote 1 -> 2 trem=1", "no field 'trem'"),
        ("deliver 1 -> 2 success=yes", "yes is no number"),
        ("deliver 1 -> 2 success", "a test of a field"),
        ('request 1 "', "text in quotes"),
        ("expect log 1 > 2", "write it as: expect"),
        ("write 1", "manual writes"),
        ("manual RequestVote", "always manual"),
        ("network fifo lossless; lose 1 -> 2", "loses nothing"),
    ],
)
def test_a_wrong_line_is_refused(text: str, words: str) -> None:
    with pytest.raises(ScheduleError, match=words):
        parse_text_schedule(text.replace("; ", "\n"))


@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        (
            f"{THREE}; deliver 1->2; expect last 2 = 1; deliver newest 1 -> 2; expect log 2 = 1 1 1"
            "; deliver 2nd 1 -> 3; expect last 3 = 2; lose all 1 -> 3; settle; expect last 3 < 3",
            "played",
        ),
        (f"{THREE}; settle 1 2; expect commit 1 = 3; expect log 3 =; redeliver 1 -> 2", "played"),
        (f"{THREE}; crash 1; expect leader 1", "unexpected"),
        (f"network once; {THREE}; redeliver 1 -> 2", "inconclusive"),
        (f"network fifo; {THREE}; deliver newest 1 -> 2; deliver 1 -> 2", "inconclusive"),
        (f"network fifo; {THREE}; crash 2; settle; expect last 2 = 0", "played"),
        (f"network fifo 2; {THREE}; settle; expect last 2 = 2", "played"),
    ],
)
def test_steps(text: str, verdict: str) -> None:
    result = played(text.replace("; ", "\n"), TOY)
    last = None if verdict == "played" else text.count(";") + 1
    assert (result.verdict, result.line) == (verdict, last)


def test_the_reason_for_an_early_end_quotes_the_line() -> None:
    result = played("timeout 1\n\nexpect term 1 = 2", TOY)
    assert result.reason == "line 3, expect term 1 = 2: S1 has term 1"


@pytest.mark.parametrize(
    ("name", "line"), [("restart", "crash 1"), ("commit_index", "expect commit 1 = 0")]
)
def test_a_line_that_the_adapter_cannot_serve_is_inconclusive(name: str, line: str) -> None:
    assert played(f"option mistake=no-{name}\n{line}", CARELESS).verdict == "inconclusive"


@pytest.mark.parametrize("network", ["replayable", "fifo"])
def test_a_written_run_is_the_same_run(network: str) -> None:
    steps = f'{THREE}; request 1 "x2"; request 1 "a #b"; deliver 2nd 1 -> 2; timeout 3; settle'
    first = played(f"network {network}; {steps}".replace("; ", "\n"), PRE_VOTE).replay
    assert played(schedule_text(first.setup, first.run), PRE_VOTE).replay.run == first.run


def test_messages_with_equal_fields_are_written_with_their_position() -> None:
    """They differ only in their payloads."""
    result = played("timeout 1", TOY).replay
    (timeout,) = result.run.moments
    assert timeout.outcome is not None
    alike = tuple(replace(timeout.outcome.messages[0], payload=str(each)) for each in range(114))
    sending = replace(timeout, outcome=replace(timeout.outcome, messages=alike))
    for position in ["2nd", "3rd", "4th", "11th", "12th", "13th", "21st", "22nd", "23rd", "111th"]:
        delivery: AdapterMoment = Moment(Deliver(alike[int(position[:-2]) - 1]), None, None, None)
        text = schedule_text(result.setup, replace(result.run, moments=(sending, delivery)))
        assert f"deliver {position} RequestVote 1 -> 2" in text


@pytest.mark.parametrize(("source", "target"), [(TOY, PRE_VOTE), (PRE_VOTE, TOY)])
def test_a_written_run_fits_with_and_without_pre_votes(
    source: tuple[str, ...], target: tuple[str, ...]
) -> None:
    first = played(f"{THREE}; settle".replace("; ", "\n"), source).replay
    again = played(schedule_text(first.setup, first.run) + "expect commit 1 = 3", target)
    assert (again.verdict, bool(again.skipped)) == ("played", source == PRE_VOTE)


def test_a_run_goes_on_past_a_broken_rule(capsys: pytest.CaptureFixture[str]) -> None:
    options = ["--json", "-", "--option", "bug=ignores-logs"]
    assert run(["schedule", str(OUTDATED), *options, "--", *TOY]) == 1
    report = json.loads(capsys.readouterr().out)
    Draft202012Validator(formats.schema("conform_report")).validate(report)
    assert report["finding"]["property"] == "LeaderCompleteness"
    assert report["finding"]["first_breach"]["rule"] == "VOTE-UP-TO-DATE"


@pytest.mark.parametrize(
    "words", ["--mutant none", "--option disk=fast", "--option a=b", "--mutant any -- adapter"]
)
def test_a_wrong_core_is_a_usage_error(words: str) -> None:
    assert run(["schedule", str(OUTDATED), *words.split()]) == 2


def test_the_python_package_reports_a_disk() -> None:
    text = "manual writes\ntimeout 1\nsettle\nexpect term 2 = 0\ncrash 1\nexpect term 1 = 0\n"
    text += "timeout 1\nwrite 1\nsettle\nwrite 2\nsettle\nexpect leader 1"
    assert played(f"option mistake=slow-disk\n{text}", CARELESS).verdict == "played"
