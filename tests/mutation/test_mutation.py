"""The mutation score means what it says, and its records agree with the source and the docs."""

from __future__ import annotations

import re
import runpy
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from tests.mutation import __main__ as command
from tests.mutation import faults, recorded, records, workspace
from tests.mutation.faults import SAMPLE_SIZE, Fault, faults_in, one_line
from tests.mutation.packages import COMPILED, PACKAGES, files_of
from tests.mutation.score import Score, table
from tests.mutation.workspace import Workspace
from tests.support.paths import ROOT

SOURCE = """\
LIMIT = 1

class Judge:
    @staticmethod
    def check(votes: "int | None", size):
        if 2 * votes > size and size:
            return "elected"
        return None
"""
TESTS = """\
from judge import Judge

def test_passes_anyway():
    pass

def test_a_majority_elects():
    assert Judge.check(2, 3)
"""


def fault_to(after: str) -> Fault:
    (fault,) = (each for each in faults_in("judge.py", SOURCE) if each.change.after == after)
    return fault


def test_the_faults_are_those_in_the_bodies_of_functions_even_decorated_ones() -> None:
    assert [(each.weakens, each.change.after) for each in faults_in("judge.py", SOURCE)] == [
        (True, "if False and (2 * votes > size and size):"),
        (True, "if 2 * votes > size:"),
        (True, "if size:"),
        (False, "if 2 * votes > size or size:"),
        (False, "if 2 / votes > size and size:"),
        (False, "if 3 * votes > size and size:"),
        (False, "if 2 * votes >= size and size:"),
    ]
    assert fault_to("if size:").applied_to(SOURCE) == SOURCE.replace("2 * votes > size and ", "")


def test_the_name_of_a_fault_does_not_depend_on_its_line() -> None:
    moved = faults_in("judge.py", f"import os\n\n{SOURCE}")
    assert [each.change for each in moved] == [e.change for e in faults_in("judge.py", SOURCE)]


def test_equal_changes_in_one_function_have_different_names() -> None:
    twice = faults_in("f.py", "def f():\n    check()\n    check()\n")
    assert [each.change.occurrence for each in twice] == [1, 2]


def test_an_exchanged_quantifier_gives_a_formula() -> None:
    source = "from spec.proof.logic.formulas import ForAll\ndef f(): return ForAll(['Int'], low)\n"
    (fault,) = faults_in("f.py", source)
    names: dict[str, Any] = {"low": lambda number: number <= 0}
    exec(fault.applied_to(source), names)  # noqa: S102 - the text above
    assert names["f"]().head == "exists"


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A tiny project, whose only file takes the place of every package."""
    root = tmp_path / "project"
    root.mkdir()
    (root / "judge.py").write_text(SOURCE)
    (root / "test_judge.py").write_text(TESTS)
    (tmp_path / "equivalent.toml").touch()
    for module in (command, faults):
        monkeypatch.setattr(module, "ROOT", root)
        monkeypatch.setattr(module, "files_of", lambda _: ["judge.py"])
    monkeypatch.setattr(records, "KILLED", tmp_path)
    monkeypatch.setattr(records, "EQUIVALENT", tmp_path / "equivalent.toml")
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")  # pytest then starts much sooner
    return root


def score(monkeypatch: pytest.MonkeyPatch, *afters: str) -> tuple[int, str]:
    """The exit code and the output of the command, if the sample is these faults."""
    monkeypatch.setattr(command, "sample", lambda *_: list(map(fault_to, afters)))
    arguments = ["rules", "--seconds", "0", "--try", "test_judge.py", "--record"]
    result = CliRunner().invoke(command.main, arguments, catch_exceptions=False)
    return result.exit_code, result.output


KILLER = "test_judge.py::test_a_majority_elects"
SKIPPED = "if False and (2 * votes > size and size):"
HALF = "if 2 * votes >= size and size:"


def first_failure_in_process(space: Workspace, _: object) -> str | None:
    """The result of `TESTS`, without the start of pytest."""
    judge = runpy.run_path(str(space.root / "judge.py"))["Judge"]
    return None if judge.check(2, 3) else KILLER


@pytest.mark.parametrize(("after", "failure"), [(SKIPPED, KILLER), (HALF, None)])
def test_a_fault_is_tested_in_a_copy(after: str, failure: str | None, project: Path) -> None:
    with Workspace(project).copy(fault_to(after)) as faulty:
        assert faulty.first_failure(["test_judge.py"]) == failure
    assert (project / "judge.py").read_text() == SOURCE


@pytest.mark.parametrize(
    ("change", "code", "said"),
    [
        (fault_to(SKIPPED).change, 0, "1 of 1 recorded faults are killed"),
        (fault_to(HALF).change, 1, f"SURVIVED {KILLER}"),
        (faults.Change("judge.py", "gone", "a", "b"), 1, "is no longer a fault of the source"),
    ],
)
def test_a_recorded_fault_must_still_be_killed(change, code, said, project, monkeypatch) -> None:
    monkeypatch.setattr(Workspace, "first_failure", first_failure_in_process)
    monkeypatch.setattr(recorded, "ROOT", project)
    records.record_killers("rules", {change: KILLER})
    result = CliRunner().invoke(recorded.main, [], catch_exceptions=False)
    assert result.exit_code == code
    assert said in result.output


@pytest.mark.usefixtures("project")
def test_a_survivor_fails_the_package_until_it_is_explained(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(Workspace, "first_failure", first_failure_in_process)
    code, output = score(monkeypatch, SKIPPED, HALF)
    assert (code, output.splitlines()[-2]) == (1, "| rules | 2 | 1 | 0 | 1 | 50 % |")
    assert records.recorded_killers("rules") == {fault_to(SKIPPED).change: KILLER}

    (entry,) = re.findall(r'^\[\[rules\]\].*?why = ""', output, re.MULTILINE | re.DOTALL)
    records.EQUIVALENT.write_text(entry)
    code, output = score(monkeypatch, SKIPPED, HALF)
    assert (code, output.splitlines()[-2]) == (0, "| rules | 2 | 1 | 1 | 0 | 100 % |")

    records.EQUIVALENT.write_text(entry.replace(">=", "=="))
    code, output = score(monkeypatch, SKIPPED, HALF)
    assert code == 2
    assert "remove this fault from equivalent.toml" in output


def test_a_test_that_fails_anyway_kills_nothing(
    project: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (project / "test_judge.py").write_text(TESTS.replace("pass\n", "assert False\n"))
    records.record_killers("rules", {fault_to(HALF).change: "test_judge.py::test_passes_anyway"})
    code, output = score(monkeypatch, HALF)
    assert code == 2
    assert "test_passes_anyway fails without a fault" in output


def test_a_recorded_test_that_is_gone_kills_nothing(project: Path) -> None:
    with Workspace(project).copy(fault_to(SKIPPED)) as faulty:
        assert faulty.first_failure(["test_judge.py::test_gone", "test_gone.py::test"]) is None


def test_a_test_that_never_ends_fails(project: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (project / "test_judge.py").write_text("import time\ndef test_hangs(): time.sleep(600)\n")
    monkeypatch.setattr(workspace, "PATIENCE", 0.5)
    assert Workspace(project).first_failure(["test_judge.py::test_hangs"]) is not None


def test_a_fault_in_a_kernel_clears_what_numba_has_compiled(tmp_path: Path) -> None:
    file = f"{COMPILED[0]}judge.py"
    cache = Path(COMPILED[0], "__pycache__")
    (tmp_path / cache).mkdir(parents=True)
    (tmp_path / file).write_text(SOURCE)
    for name in ("caller.nbi", "caller.nbc", "raft-ref-marker", "judge.cpython-311.pyc"):
        (tmp_path / cache / name).touch()
    with Workspace(tmp_path).copy(next(faults_in(file, SOURCE))) as faulty:
        assert list((faulty.root / cache).iterdir()) == []


# --- the records ---------------------------------------------------------------------------------


def test_all_compiled_functions_are_where_the_cache_is_cleared() -> None:
    files = (path.relative_to(ROOT).as_posix() for path in (ROOT / "model_check").rglob("*.py"))
    decorated = re.compile(r"^@(compiled|inlined)$", re.MULTILINE)
    compiled = [file for file in files if decorated.search((ROOT / file).read_text("utf-8"))]
    assert compiled
    assert all(file.startswith(COMPILED) for file in compiled)


def test_every_recorded_killer_is_run_by_the_command_of_the_readme(
    request: pytest.FixtureRequest,
) -> None:
    killers = {test for package in PACKAGES for test in records.recorded_killers(package).values()}
    assert killers
    assert [each for each in killers if each.startswith(("tests/slow", "tests/integration"))] == []
    config = request.config
    if config.args_source is pytest.Config.ArgsSource.TESTPATHS and not config.option.keyword:
        ids = {item.nodeid for item in request.session.items}
        assert killers - ids - {each.partition("[")[0] for each in ids} == set()


@pytest.mark.parametrize("package", PACKAGES)
def test_every_explanation_gives_a_reason_and_names_code_that_exists(package: str) -> None:
    for change, why in records.explanations(package).items():
        assert len(why.split()) >= 5, change
        assert change.file in files_of(package), change
        assert change.before in one_line((ROOT / change.file).read_text("utf-8")), change


def test_the_documentation_shows_the_recorded_scores() -> None:
    def score_of(package: str) -> Score:
        killed = len(records.recorded_killers(package))
        equivalent = len(records.explanations(package))
        return Score(killed, equivalent, SAMPLE_SIZE - killed - equivalent)

    page = (ROOT / "docs/explanation/checking-the-checker.md").read_text("utf-8")
    assert table({package: score_of(package) for package in PACKAGES}) in page
