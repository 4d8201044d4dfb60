"""A job that fails says why where CI shows it: in an annotation, and in the text of JUnit XML."""

from __future__ import annotations

import sys
from xml.etree import ElementTree

import pytest

from model_check.cli.main import run
from tests.cli.test_internal_errors import end_of, fail
from tests.support.paths import SUPPORT

DIES = (sys.executable, "-S", "-c", "import sys; input(); sys.exit('100% broken')")
NEVER_ELECTS = (sys.executable, str(SUPPORT / "vacuous.py"), "never-times-out")


def annotations(text):
    return [line for line in text.splitlines() if line.startswith("::")]


@pytest.mark.parametrize("command", ["conform", "conform play", "conform explore"])
def test_a_failed_adapter_is_an_annotation(command, capsys):
    arguments = [*command.split(), "--workers", "1"]
    assert run([*arguments, "--github", "--", *DIES]) == 3
    (line,) = annotations(capsys.readouterr().out)
    assert line.startswith("::error title=raft-ref adapter-failed::")
    assert "%0A  stderr       100%25 broken" in line


def test_an_annotation_stays_out_of_a_report_on_standard_output(capsys):
    assert run(["conform", "--workers", "1", "--github", "--json", "-", "--", *DIES]) == 3
    out, err = capsys.readouterr()
    assert (len(annotations(out)), len(annotations(err))) == (0, 1)


@pytest.mark.expensive
@pytest.mark.parametrize("budget", ["0.001", "10m"], ids=["out of time", "no leader"])
def test_an_inconclusive_end_is_an_annotation(budget, capsys):
    few = ["--schedules", "random", "--walks", "1", "--workers", "1", "--budget", budget]
    assert run(["conform", "play", *few, "--github", "--", *NEVER_ELECTS]) == 4
    (line,) = annotations("".join(capsys.readouterr()))
    assert line.startswith("::error title=raft-ref inconclusive::")


def test_a_usage_error_is_an_annotation(capsys):
    assert run(["conform", "--servrs", "3", "--github", "--", "adapter"]) == 2
    (line,) = annotations(capsys.readouterr().err)
    assert "--servrs" in line


def test_an_option_of_the_adapter_asks_for_no_annotation(capsys):
    assert run(["conform", "--servrs", "3", "--", "adapter", "--github"]) == 2
    assert run(["conform", "--workers", "1", "--", *DIES, "--github"]) == 3
    assert annotations("".join(capsys.readouterr())) == []


def test_an_internal_error_is_an_annotation(capsys, monkeypatch):
    monkeypatch.setattr("model_check.conform.single_search.run_campaign", fail)
    assert end_of(["conform", "play", "--github", "--", "adapter"], monkeypatch) == 70
    (line,) = annotations(capsys.readouterr().err)
    assert line.startswith("::error title=raft-ref internal error::")
    assert "it cannot be" in line


def test_an_error_in_junit_has_its_details_as_text(tmp_path):
    path = tmp_path / "junit.xml"
    assert run(["conform", "--workers", "1", "--junit", str(path), "--", *DIES]) == 3
    (error,) = ElementTree.parse(path).iter("error")  # noqa: S314 - written just now
    assert error.text.startswith(error.get("message") + "\n")
    assert "stderr       100% broken" in error.text


@pytest.mark.expensive
@pytest.mark.usefixtures("counted_budgets")
def test_every_outcome_of_a_plan_in_junit_has_text(tmp_path):
    path = tmp_path / "junit.xml"
    assert run(["check", "--budget", "0.001", "--junit", str(path)]) == 4
    suite = ElementTree.parse(path)  # noqa: S314 - written just now
    outcomes = [*suite.iter("error"), *suite.iter("skipped")]
    assert {each.tag for each in outcomes} == {"error", "skipped"}
    assert all(each.text == each.get("message") != "" for each in outcomes)
