"""Ladders: their verdicts, their budget, and the measurements behind their detection power."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import click
import pytest
from jsonschema import Draft202012Validator

from model_check.cli.main import run
from model_check.cli.options import DurationOption
from model_check.kernel.deadline import Deadline, OutOfTime
from model_check.kernel.engine.prepared import prepare
from model_check.oracle.adapter.cluster import Adapter
from model_check.raft.bounds import Bounds
from model_check.raft.known_runs import recorded_runs
from model_check.raft.mutants import MUTANTS
from model_check.studies.ladder.climb import (
    OUT_OF_TIME,
    Climb,
    RungFault,
    RungResult,
    Subject,
    climb,
)
from model_check.studies.ladder.core import CoreSubject
from model_check.studies.ladder.detection import MatrixCell, detection, ladder, matrix
from model_check.studies.ladder.measure import measure_matrix
from model_check.studies.ladder.rungs import RUNGS, Rung, SubjectKind
from spec import formats
from spec.monitor.profiles import Profile
from tests.support import in_process
from tests.support.paths import PEERS, SUPPORT

PLAIN = ladder("core", 1)[:3]
TOY = PEERS / "toy/adapter.py"
REACHED = {"election": 3, "commit": 6}


def rung_named(kind: SubjectKind, name: str) -> Rung:
    return next(each for each in RUNGS[kind] if each.name == name)


# --- climbing ------------------------------------------------------------------------------------


class Prepared(Subject[str]):
    """Each search gives the next of these fields of a result, or raises it."""

    kind = "core"

    def __init__(self, *results: dict[str, Any] | BaseException) -> None:
        self._results = iter(results)

    def search(self, rung: Rung, ignored: frozenset[str], deadline: Deadline) -> RungResult[str]:
        fields = next(self._results, {})
        if isinstance(fields, BaseException):
            raise fields
        return replace(RungResult[str](rung=rung, reached=REACHED), **fields)

    def obeys(self, finding: str, profile: Profile) -> bool:
        return finding == profile.name


def climbed(*results: dict[str, Any] | BaseException) -> Climb[str]:
    return climb(Prepared(*results), PLAIN, Deadline())


def test_a_rung_that_runs_out_of_time_does_not_count_and_the_next_is_run() -> None:
    result = climbed({}, OutOfTime("the budget"))
    assert [each.incomplete for each in result.results] == [None, OUT_OF_TIME, None]
    assert result.outcome == "passed"
    assert {*result.detection.found} < {*climbed().detection.found}


def test_an_interrupt_ends_the_ladder_and_keeps_its_findings() -> None:
    result = climbed({}, KeyboardInterrupt())
    assert (len(result.results), result.outcome) == (2, "inconclusive")
    fault = RungFault(("VOTE-ONCE",), 4, "")
    assert climbed({"faults": (fault,)}, KeyboardInterrupt()).faults == (fault,)


@pytest.mark.parametrize(
    "fields", [{"reached": {"election": 3}}, {"incomplete": "skipped"}, {"doubt": "unconfirmed"}]
)
def test_finding_nothing_must_mean_something(fields: dict[str, Any]) -> None:
    assert climbed(fields, fields, fields).outcome == "inconclusive"


def test_with_a_fallback_the_earlier_rungs_are_run_again() -> None:
    harmless, promise = (RungFault(("VOTE-SELF",), 3, each) for each in ("harmless", ""))
    result = climbed({}, {"faults": (harmless,)}, {}, {"faults": (promise,)})
    assert [each.rung for each in result.results] == [PLAIN[1], PLAIN[0], PLAIN[2]]
    assert (result.subject.tolerated, result.faults) == (harmless, (promise,))


def test_a_fallback_hides_no_property_and_is_not_combined() -> None:
    unsafe = RungFault(("ElectionSafety", "VOTE-SELF"), 6, "harmless")
    assert climbed({"faults": (unsafe,)}).faults == (unsafe,)
    first, other = (
        RungFault(("ACK-TERM",), 3, "harmless"),
        RungFault(("COMMIT-CLAIMED",), 9, "raft-rs"),
    )
    assert climbed({"faults": (first,)}, {}, {"faults": (other,)}).faults == (other,)
    assert climbed({"faults": (first, unsafe)}, OutOfTime("time")).faults == (unsafe,)


def test_a_failure_that_cannot_be_ignored_is_listed_once() -> None:
    failure = {"faults": (RungFault(("Totality",), 1, ""),)}
    result = climbed(*[failure] * 4)
    assert (len(result.faults), result.completed) == (1, ())


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("90", 90), ("90s", 90), ("1.5m", 90), ("2 minutes", 120), ("1h30m", 5400)],
)
def test_durations(text: str, seconds: float) -> None:
    assert DurationOption().convert(text, None, None) == seconds


@pytest.mark.parametrize("text", ["", "0s", "-2m", "5ms", "1m30", "soon", "inf"])
def test_other_texts_are_no_durations(text: str) -> None:
    with pytest.raises(click.BadParameter):
        DurationOption().convert(text, None, None)


# --- the commands --------------------------------------------------------------------------------


@pytest.fixture
def only(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Callable[..., None]:
    """Lets commands run only the rungs with these names, in an empty directory.

    A keyword gives the rung of its name a script, which leaves it few states.
    """
    monkeypatch.chdir(tmp_path)
    prepare(Deadline())

    def choose(*names: str, **scripts: str) -> None:
        def rungs(kind: SubjectKind, *_: object) -> list[Rung]:
            chosen = [rung_named(kind, each) for each in names]
            for name, script in scripts.items():
                rung = rung_named(kind, name)
                bounds = replace(rung.bounds, script=tuple(script.split(", ")))
                chosen.append(replace(rung, bounds=bounds))
            return chosen

        monkeypatch.setattr("model_check.cli.ladder.ladder", rungs)

    return choose


@pytest.fixture
def _few_runs_in_process(monkeypatch: pytest.MonkeyPatch) -> None:
    runs = {each: recorded_runs()[each] for each in ("entries-not-stored", "conflict-leaves-tail")}
    monkeypatch.setattr("model_check.oracle.play.plan.recorded_runs", lambda: runs)
    monkeypatch.setattr("model_check.oracle.self_test.checks.RANDOM_RUNS", 1)
    monkeypatch.setattr("model_check.oracle.self_test.checks.REPETITIONS", 2)
    monkeypatch.setattr("model_check.oracle.schedules.episodes.EPISODES", 2)
    monkeypatch.setattr(Adapter, "start", in_process.start)


COMMIT = "timeout 1, request 1, heartbeat 1"
TWO_CANDIDATES = "timeout 1, timeout 2"


FILES = ("--json", "report.json", "--junit", "junit.xml", "--workers", "1")


def written(schema: str) -> tuple[Any, ElementTree.Element]:
    report = json.loads(Path("report.json").read_text("utf-8"))
    Draft202012Validator(formats.schema(schema)).validate(report)
    return report, ElementTree.parse("junit.xml").getroot()  # noqa: S314 - written just now


def test_the_core_holds_with_its_detection_power(
    only: Callable[..., None], capsys: pytest.CaptureFixture[str]
) -> None:
    only(restarts=f"{COMMIT}, restart 2", order=COMMIT)
    assert run(["check", *FILES]) == 0
    (report, suite), shown = written("check_report"), capsys.readouterr()
    assert f"a run like this finds {len(report['detection']['found'])}; not those of" in shown.out
    assert "vote-not-persisted" in report["detection"]["found"]
    assert "quorum-of-three" in report["detection"]["missed"]
    assert shown.err.count("no violation so far (detection: ") == 2
    assert (suite.get("tests"), suite.get("failures"), suite.get("errors")) == ("3", "0", "0")


def test_one_violation_does_not_hide_the_next(only: Callable[..., None]) -> None:
    only(votes=TWO_CANDIDATES)
    arguments = ["check", "--mutant", "vote-forgets-voted-for", "--budget", "2m", *FILES]
    assert run(arguments) == 1
    report, suite = written("check_report")
    assert {*report["rungs"][0]["violated"]} == {
        "VoteOncePerTerm",
        "VOTE-ONCE",
        "VOTE-SELF",
        "ElectionSafety",
    }
    assert suite.get("failures") == "1"
    assert run(["check", "replay", "report.json"]) == 1
    assert run([*arguments, "--stop-at-first"]) == 1
    assert len(written("check_report")[0]["findings"]) == 1


@pytest.mark.parametrize(
    "declared", [(), ("snapshots",), ("lease_reads", "transfer"), ("joint_consensus",)]
)
def test_a_core_gets_the_rungs_and_bugs_of_its_features_alone(declared: tuple[str, ...]) -> None:
    subject = CoreSubject(core="raft_ref:step", features=frozenset(declared))
    rungs = ladder("core", 1, subject.features)
    assert {name for each in rungs for name in each.bounds.needed_features} == {*declared}
    bugs = Climb(subject=subject, planned=rungs).detection.missed
    assert {name for bug in bugs for name in MUTANTS[bug].bounds.needed_features} == {*declared}


def test_the_members_of_the_reference_core_change_only_on_request() -> None:
    for declared, kinds in [((), {"none"}), (("joint_consensus",), {"none", "joint"})]:
        rungs = ladder("core", 1, CoreSubject(features=frozenset(declared)).features)
        assert {each.bounds.membership for each in rungs} == kinds


def test_a_core_that_changes_members_on_apply_is_not_judged_on_append() -> None:
    subject = CoreSubject(mutant="campaign-waits-for-apply")
    result = subject.search(rung_named("core", "changes"), frozenset(), Deadline())
    assert result.incomplete == "skipped: this core changes members on apply"


def test_a_harmless_departure_is_a_note(
    only: Callable[..., None], capsys: pytest.CaptureFixture[str]
) -> None:
    only(restarts=COMMIT, votes=TWO_CANDIDATES)
    arguments = ["check", "--mutant", "candidate-clears-its-vote", "--budget", "2m", *FILES]
    assert run(arguments) == 0
    assert "with departures from VOTE-ONCE" in capsys.readouterr().out.splitlines()[0]
    report = written("check_report")[0]
    assert report["profile"] == "harmless"
    assert "vote-cleared-by-append" in report["detection"]["missed"]
    assert run([*arguments, "--profile", "paper"]) == 1


def test_a_finding_of_the_core_has_a_shortest_run_and_is_saved(only: Callable[..., None]) -> None:
    only(**{"four-servers": "timeout 1"})
    options = ["--mutant", "quorum-is-half", "--stop-at-first", "--save-schedule", "run.txt"]
    assert run(["check", *FILES, *options]) == 1
    assert written("check_report")[0]["findings"][0]["shortest"]
    assert run(["schedule", "run.txt", "--mutant", "quorum-is-half"]) == 1


@pytest.mark.usefixtures("_few_runs_in_process")
def test_conforms_carries_its_detection_power_everywhere(
    only: Callable[..., None], capsys: pytest.CaptureFixture[str]
) -> None:
    only("known-runs", "known-runs-of-five", restarts="timeout 1")
    assert run(["conform", *FILES, "--html", "page.html", "--", sys.executable, str(TOY)]) == 0
    power = written("conform_report")[0]["detection"]
    texts = [
        capsys.readouterr().out,
        *(Path(each).read_text() for each in ("page.html", "junit.xml")),
    ]
    assert all(f"a run like this finds {len(power['found'])};" in each for each in texts)
    assert "quorum-of-three" in power["found"]
    # This adapter reports no disk.
    assert "vote-sent-before-it-is-durable" in power["missed"]


@pytest.mark.usefixtures("_few_runs_in_process")
def test_a_finding_of_a_random_schedule_is_shortened(only: Callable[..., None]) -> None:
    only("episodes")
    options = ["--option", "bug=ignores-logs", "--stop-at-first"]
    assert run(["conform", *FILES, *options, "--", sys.executable, str(TOY)]) == 1
    (finding,) = written("conform_report")[0]["findings"]
    assert finding["first_breach"]["rule"] == "VOTE-UP-TO-DATE"
    assert finding["depth"] <= 40


@pytest.mark.usefixtures("_few_runs_in_process")
def test_an_adapter_that_delivers_nothing_is_inconclusive(only: Callable[..., None]) -> None:
    only("known-runs", restarts=COMMIT)
    assert (
        run(
            [
                "conform",
                *FILES,
                "--",
                sys.executable,
                str(SUPPORT / "vacuous.py"),
                "ignores-deliver",
            ]
        )
        == 4
    )
    report, suite = written("conform_report")
    assert "no leader was elected" in report["reason"]
    assert suite.get("errors") == "1"


def test_an_adapter_that_does_not_start_is_an_error_in_junit(only: Callable[..., None]) -> None:
    only("known-runs")
    assert run(["conform", *FILES, "--", sys.executable, "-c", ""]) == 3
    assert written("conform_report")[1].get("errors") == "1"


@pytest.mark.parametrize("other", [["--servers", "2"], ["--budget", "1m"]])
def test_options_that_exclude_each_other(other: list[str]) -> None:
    assert run(["check", "--depth", "quick", *other]) == 2


# --- the measurements ----------------------------------------------------------------------------


def test_rungs_are_ordered_by_new_bugs_per_second() -> None:
    finds = {"broad": "abcd", "cheap": "ab", "same": "ab", "other": "c"}
    seconds = {"broad": 10, "cheap": 1, "same": 1.5, "other": 2}

    def measure(rung: Rung, bug: str | None) -> MatrixCell:
        names = ("X",) if bug and bug in finds[rung.name] else ()
        return MatrixCell(rung.name, bug, names, 0, seconds[rung.name])

    cells = [
        *measure_matrix(
            [Rung(each, "", "plain", Bounds()) for each in finds], "abcd", measure, lambda *_: True
        )
    ]
    assert [each.rung for each in cells if not each.mutant] == ["cheap", "other", "broad", "same"]
    assert [each.mutant for each in cells if each.rung == "broad"] == [None, "d"]


def test_a_bug_does_not_count_if_its_rule_was_not_checked() -> None:
    cell = next(each for each in matrix("adapter") if each.found_by)
    assert cell.mutant in detection("adapter", {cell.rung: ()}).found
    assert cell.mutant in detection("adapter", {cell.rung: cell.found_by}).missed
