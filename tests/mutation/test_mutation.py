"""The mutation score means what it says, and a recorded fault is followed or reported."""

from __future__ import annotations

import runpy
import shutil
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from tests.mutation import __main__ as command
from tests.mutation import first_run, plugin, recorded, records, workspace
from tests.mutation.faults import Change, Fault, faults_in
from tests.mutation.packages import COMPILED
from tests.mutation.places import Project
from tests.mutation.reach import Reach
from tests.mutation.score import interval
from tests.mutation.search import Fate, KillerSearch
from tests.mutation.workspace import Failure, Workspace, sources_of_compiled_code
from tests.support.paths import ROOT

JUDGE = "spec/judge.py"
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
from spec.judge import Judge

def test_passes_anyway():
    pass

def test_a_majority_elects():
    assert Judge.check(2, 3)
"""


def fault_to(after: str) -> Fault:
    (fault,) = (each for each in faults_in(JUDGE, SOURCE) if each.change.after == after)
    return fault


def test_the_faults_are_those_in_the_bodies_of_functions_even_decorated_ones() -> None:
    assert [(each.weakens, each.change.after) for each in faults_in(JUDGE, SOURCE)] == [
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
    moved = faults_in(JUDGE, f"import os\n\n{SOURCE}")
    assert [each.change for each in moved] == [e.change for e in faults_in(JUDGE, SOURCE)]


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
    """A tiny project, with records of its own."""
    root = tmp_path / "project"
    for folder in ("model_check", "raft_ref", "spec", "tests", "tests/mutation"):
        (root / folder).mkdir(parents=True)
        (root / folder / "__init__.py").touch()
    shutil.copy(plugin.__file__, root / "tests/mutation")
    (root / JUDGE).write_text(SOURCE)
    (root / TEST_FILE).write_text(TESTS)
    (tmp_path / "equivalent.toml").touch()
    for module in (command, recorded):
        monkeypatch.setattr(module, "ROOT", root)
    monkeypatch.setattr(records, "KILLED", tmp_path)
    monkeypatch.setattr(records, "EQUIVALENT", tmp_path / "equivalent.toml")
    monkeypatch.setattr(first_run, "FIRST_RUNS", tmp_path / "first_runs")
    monkeypatch.setattr(Workspace, "prepare", lambda *_: None)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")  # pytest then starts much sooner
    return root


@pytest.fixture
def in_process(project: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The same, whose tests are run without the start of pytest."""

    def first_failure(space: Workspace, tests: list[str], _: object = ()) -> Failure | None:
        judge = runpy.run_path(str(next(space.root.rglob("judge*.py"))))["Judge"]
        tried = any(not test.endswith("anyway") for test in tests)
        return Failure(KILLER) if tried and not judge.check(2, 3) else None

    monkeypatch.setattr(Workspace, "first_failure", first_failure)
    return project


TEST_FILE = "tests/test_judge.py"
KILLER = f"{TEST_FILE}::test_a_majority_elects"
HARMLESS = f"{TEST_FILE}::test_passes_anyway"
SKIPPED = "if False and (2 * votes > size and size):"
HALF = "if 2 * votes >= size and size:"
NAMED = ("--seconds", "0", "--try", TEST_FILE)


def run(main: Any, *arguments: str) -> tuple[int, str]:
    result = CliRunner().invoke(main, arguments, catch_exceptions=False)
    return result.exit_code, result.output


# --- running tests -------------------------------------------------------------------------------


@pytest.mark.parametrize(("after", "failure"), [(SKIPPED, Failure(KILLER)), (HALF, None)])
def test_a_fault_is_tested_in_a_copy(after: str, failure: Failure | None, project: Path) -> None:
    with Workspace(project).copy(fault_to(after)) as faulty:
        assert faulty.first_failure([TEST_FILE]) == failure
    assert (project / JUDGE).read_text() == SOURCE


def test_a_planted_fault_leaves_neither_source_nor_bytecode_behind(project: Path) -> None:
    with Workspace(project).planted(fault_to(SKIPPED)) as faulty:
        assert faulty.first_failure([TEST_FILE]) == Failure(KILLER)
        (bytecode,) = project.rglob("judge.*.pyc")
    assert (project / JUDGE).read_text() == SOURCE
    assert not bytecode.exists()


def test_only_a_fault_that_may_reach_compiled_code_needs_compiling() -> None:
    names = {Path(file).stem for file in sources_of_compiled_code(ROOT)}
    assert names >= {"kernels", "layout", "compiling", "tarjan"}
    assert names.isdisjoint({"search", "storage"})


def test_a_test_that_is_gone_or_ignored_kills_nothing(project: Path) -> None:
    with Workspace(project).copy(fault_to(SKIPPED)) as faulty:
        tests = [f"{TEST_FILE}::test_gone", "test_gone.py::test", KILLER]
        assert faulty.first_failure(tests, [KILLER]) is None


@pytest.mark.parametrize("body", ["time.sleep(600)", "while True: pass"])
def test_a_test_that_never_ends_fails(body: str, project: Path, monkeypatch) -> None:
    (project / TEST_FILE).write_text(f"import time\ndef test_hangs():\n    {body}\n")
    monkeypatch.setattr(workspace, "PATIENCE", 0.4)
    failure = Workspace(project).first_failure([f"{TEST_FILE}::test_hangs"])
    assert failure == Failure(f"{TEST_FILE}::test_hangs", ended=False)


@pytest.mark.parametrize(
    ("fails", "fate"),
    [
        ([True, False, True], (Fate.KILLED, KILLER)),
        ([True, True, False], (Fate.OUT_OF_TIME, None)),  # it fails without the fault, too
        ([True, False, False, False], (Fate.OUT_OF_TIME, None)),  # it failed only once
    ],
)
def test_a_killer_fails_twice_and_passes_without_the_fault(fails, fate, project, monkeypatch):
    results = (Failure(KILLER) if each else None for each in fails)
    monkeypatch.setattr(Workspace, "first_failure", lambda *_: next(results))
    search = KillerSearch(Workspace(project), [TEST_FILE], 0, project, 1)
    assert search.fate(fault_to(SKIPPED)) == fate


def test_the_tests_that_reach_a_fault_are_known_after_both_have_moved(project, tmp_path) -> None:
    (project / "tests/test_other.py").write_text("def test_other(): pass\n")
    Reach(Workspace(project), tmp_path / "reach", 1)
    (project / JUDGE).rename(project / "raft_ref/moved.py")
    (project / TEST_FILE).rename(project / "tests/test_moved.py")
    change = next(faults_in("raft_ref/moved.py", SOURCE)).change
    ((tests, _),) = Reach(Workspace(project), tmp_path / "reach", 1).batches(change)
    assert tests == [each.replace("judge", "moved") for each in (KILLER, HARMLESS)]


def test_a_fault_in_a_kernel_clears_what_numba_has_compiled(tmp_path: Path) -> None:
    file = f"{COMPILED[0]}judge.py"
    cache = Path(COMPILED[0], "__pycache__")
    (tmp_path / cache).mkdir(parents=True)
    (tmp_path / file).write_text(SOURCE)
    for name in ("caller.nbi", "caller.nbc", "raft-ref-marker", "judge.cpython-311.pyc"):
        (tmp_path / cache / name).touch()
    with Workspace(tmp_path).copy(next(faults_in(file, SOURCE))) as faulty:
        assert list((faulty.root / cache).iterdir()) == []


# --- the recorded faults -------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("files", "found"),
    [
        ({"spec/new.py": SOURCE}, ("spec/new.py", "Judge.check")),
        ({"spec/new.py": SOURCE.replace("Judge", "Other")}, ("spec/new.py", "Other.check")),
        ({"spec/new.py": SOURCE.replace("check", "_check")}, ("spec/new.py", "Judge._check")),
        ({JUDGE: SOURCE.replace("check", "count")}, (JUDGE, "Judge.count")),
        ({JUDGE: SOURCE, "spec/copy.py": SOURCE}, (JUDGE, "Judge.check")),
        ({"spec/one.py": SOURCE, "spec/two.py": SOURCE}, None),
        ({"spec/new.py": SOURCE.replace("check", "count")}, None),
        ({JUDGE: SOURCE.replace("2 * votes", "votes * 2")}, None),
        ({}, None),
    ],
)
def test_a_fault_is_followed_if_only_one_place_can_be_meant(files, found, project) -> None:
    (project / JUDGE).unlink()
    for file, text in files.items():
        (project / file).write_text(text)
    fault = Project(project).fault(fault_to(HALF).change)
    assert (fault and (fault.change.file, fault.change.function)) == found


@pytest.mark.expensive
@pytest.mark.parametrize("update", [(), ("--update", *NAMED)])
@pytest.mark.parametrize(
    ("change", "code", "said"),
    [
        (fault_to(SKIPPED).change, 0, "1 of 1 recorded faults are killed"),
        (fault_to(HALF).change, 1, f"SURVIVED {KILLER}"),
        (Change(JUDGE, "gone", "a", "b"), 1, "its code is gone"),
    ],
)
def test_a_recorded_fault_is_killed_or_reported_and_stays(change, code, said, update, in_process):
    records.record_killers("rules", {change: KILLER})
    exit_code, output = run(recorded.main, *update)
    assert exit_code == code
    assert said in output
    assert records.recorded_killers("rules") == {change: KILLER}


@pytest.mark.parametrize("test", ["tests/old/test_old.py::test_a_majority_elects", HARMLESS])
def test_an_update_records_the_present_place_and_killer(test: str, in_process: Path) -> None:
    records.record_killers("rules", {fault_to(SKIPPED).change: test})
    (in_process / JUDGE).rename(in_process / "raft_ref/judge.py")
    assert run(recorded.main, "--update", *NAMED)[0] == 0
    ((change, killer),) = records.recorded_killers("rules").items()
    assert (change.file, change.after, killer) == ("raft_ref/judge.py", SKIPPED, KILLER)


def test_a_recorded_killer_must_pass_without_its_fault(in_process: Path) -> None:
    (in_process / JUDGE).write_text(SOURCE.replace('"elected"', "None or 0"))
    records.record_killers("rules", {fault_to(HALF).change: KILLER})
    code, output = run(recorded.main)
    assert code == 2
    assert "test_a_majority_elects fails without a fault" in output


# --- a fresh sample ------------------------------------------------------------------------------


def test_a_seed_has_one_first_run(in_process: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(command, "sample", lambda *_: [fault_to(SKIPPED), fault_to(HALF)])
    for _ in range(2):
        code, output = run(command.main, "rules", "--seed", "1", *NAMED)
        assert code == 0
        assert "| all | 2 | 1 | 0 | 0 | 1 |" in output
        assert "| without equivalent faults | 1 of 2, 50.0 % | 9 to 91 % |" in output

    (in_process / TEST_FILE).write_text(f"{TESTS}    assert not Judge.check(2, 4)\n")
    code, output = run(command.main, "rules", "--seed", "1", *NAMED)
    assert code == 2
    assert "has had its first run" in output

    saved = first_run.load(1)
    assert saved is not None
    saved.trials[1].equivalent = "The size is odd."
    saved.save()
    _, output = run(command.main, "--seed", "1", "--show")
    assert "| without equivalent faults | 1 of 1, 100.0 %" in output
    assert "| of all faults | 1 of 2, 50.0 %" in output


@pytest.mark.parametrize(("killed", "faults"), [(0, 5), (1, 2), (273, 404), (76, 76)])
def test_the_bounds_of_the_interval_are_1_96_deviations_from_the_share(killed, faults) -> None:
    low, high = interval(killed, faults)
    assert low < high
    for bound in (low, high):
        variance = bound * (1 - bound) / faults
        assert (killed / faults - bound) ** 2 == pytest.approx(1.96**2 * variance, 1e-4, 1e-9)


@pytest.mark.parametrize(
    ("before", "after", "is_planted"),
    [
        ("if a:", "if a is ...:", True),
        ("if a:", "if a is:", False),
        ("if a", "if a is ...:", False),
        ("g(a)", "h(a)", False),
    ],
)
def test_a_fault_of_no_operator_must_replace_one_line_by_valid_code(
    before: str, after: str, tmp_path: Path, *, is_planted: bool
) -> None:
    source = "def f(a):\n    if a:\n        g(a)\n    g(a)\n"
    (tmp_path / "spec").mkdir()
    (tmp_path / "spec/f.py").write_text(source)
    fault = Project(tmp_path).fault(Change("spec/f.py", "f", before, after))
    planted = fault.applied_to(source) if fault else None
    assert planted == (source.replace(before, after) if is_planted else None)
