"""A job that fails says why where CI shows it: in an annotation, and in the text of JUnit XML."""

import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from model_check.cli.main import run
from raft_ref import figure_2
from raft_ref.support.github import annotation
from tests.cli.test_internal_errors import end_of, fail
from tests.integration.packaging.shell import attempt
from tests.support.paths import SUPPORT

DIES = (sys.executable, "-S", "-c", "import sys; input(); sys.exit('100% broken')")
NEVER_ELECTS = (sys.executable, str(SUPPORT / "vacuous.py"), "never-times-out")


def annotations(text):
    return [line for line in text.splitlines() if line.startswith("::")]


def write_core(path, *, is_broken):
    """Write a user's copy of Figure 2. The broken one forgets its vote in a restart."""
    text = Path(figure_2.__file__).read_text("utf-8")
    if is_broken:
        text = text.replace("=state.persistent,", "=replace(state.persistent, voted_for=None),")
    path.write_text(text, "utf-8")


@pytest.mark.parametrize("command", ["conform", "conform play", "conform explore"])
def test_a_failed_adapter_is_an_annotation(command, capsys):
    arguments = [*command.split(), "--workers", "1"]
    assert run([*arguments, "--github", "--", *DIES]) == 3
    (line,) = annotations(capsys.readouterr().out)
    assert line.startswith("::error title=raft-ref adapter-failed::")
    assert "%0A  stderr      100%25 broken" in line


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
    assert "stderr      100% broken" in error.text


@pytest.mark.expensive
@pytest.mark.usefixtures("counted_budgets")
def test_every_outcome_of_a_plan_in_junit_has_text(tmp_path):
    path = tmp_path / "junit.xml"
    assert run(["check", "--budget", "0.001", "--junit", str(path)]) == 4
    suite = ElementTree.parse(path)  # noqa: S314 - written just now
    outcomes = [*suite.iter("error"), *suite.iter("skipped")]
    assert {each.tag for each in outcomes} == {"error", "skipped"}
    assert all(each.text.partition("\n")[0] == each.get("message") != "" for each in outcomes)


@pytest.fixture
def own_core(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    return tmp_path / "mine.py"


SMALL_CHECK = "check --servers 2 --max-term 1 --values 1 --restarts --engine reference"


@pytest.mark.expensive
@pytest.mark.parametrize("command", [SMALL_CHECK, "prove core --figure-2 --jobs 1"])
def test_a_broken_core_is_an_annotation_with_the_run(command, own_core, capsys):
    write_core(own_core, is_broken=True)
    assert run([*command.split(), "--core", f"{own_core}:step", "--github", "--json", "-"]) == 1
    out, err = capsys.readouterr()
    line, *places = annotations(err)
    assert places
    assert all(each.startswith("::warning ") and "mine.py,line=" in each for each in places)
    assert line.startswith("::error title=raft-ref violated::")
    assert " restarts" in line.split("%0A")[-2]
    assert annotations(out) == []


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("is_broken", "words", "code", "titles"),
    [
        (False, "--github", 0, []),
        (True, "", 1, []),
        (False, "--github --max-states 3", 4, ["::error title=raft-ref inconclusive"]),
    ],
)
def test_a_check_annotates_only_a_failure_and_only_if_asked(
    is_broken, words, code, titles, own_core, capsys
):
    write_core(own_core, is_broken=is_broken)
    assert run([*SMALL_CHECK.split(), "--core", f"{own_core}:step", *words.split()]) == code
    lines = annotations("".join(capsys.readouterr()))
    assert [line[: line.index("::", 2)] for line in lines] == titles


@pytest.mark.expensive
def test_pytest_annotates_each_failed_test_and_each_error(tmp_path):
    (tmp_path / "test_a.py").write_text(
        "def test_passes(): pass\ndef test_fails(): raise AssertionError('1. S1\\n2. S2')"
    )
    (tmp_path / "test_b.py").write_text("import no_such_core")
    command = [sys.executable, "-m", "pytest", "--continue-on-collection-errors", "--raft-github"]
    failed, error = annotations(attempt(command, tmp_path).stdout)
    assert failed.endswith("::test_a.py::test_fails: AssertionError: 1. S1%0A2. S2")
    assert "no_such_core" in error


@pytest.mark.parametrize("middle", ["a step\n" * 2000, "%" * 5000, "😀" * 3000], ids=range(3))
def test_a_long_annotation_keeps_its_headline_and_its_replay(middle):
    message = annotation("violated", f"violated: two leaders\n{middle}\nreplay  it").split("::")[2]
    assert len(message.encode("utf-16-le")) <= 2 * 4096
    assert message.startswith("violated: two leaders%0A")
    assert message.endswith("%0Areplay  it")


def test_an_annotation_at_the_limit_is_whole():
    assert annotation("violated", "x" * 4096).endswith("::" + "x" * 4096)
