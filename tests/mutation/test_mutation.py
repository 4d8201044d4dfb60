"""Which faults there are, and which of them a sample counts as killed."""

from typing import Any

import pytest
from click.testing import CliRunner, Result

from tests.mutation import __main__ as command
from tests.mutation.faults import Fault, faults_in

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
def sampling(tmp_path, monkeypatch):
    """Runs the command on all faults of `SOURCE`, in a tiny project with these tests."""
    (tmp_path / "spec").mkdir()
    (tmp_path / "spec/__init__.py").touch()
    (tmp_path / JUDGE).write_text(SOURCE)
    monkeypatch.setattr(command, "ROOT", tmp_path)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")

    def result(tests: str, *options: str) -> Result:
        (tmp_path / "test_judge.py").write_text(tests)
        done = CliRunner().invoke(command.main, ["spec", "test_judge.py", *options])
        assert (tmp_path / JUDGE).read_text() == SOURCE
        return done

    return result


@pytest.mark.expensive
def test_a_sample_shows_the_faults_that_no_test_notices(sampling) -> None:
    output = sampling(TESTS).output
    assert output.endswith("2 of 7 faults killed\n")
    assert "+ if 2 * votes >= size and size:" in output
    assert "+ if 2 / votes > size and size:" not in output


@pytest.mark.expensive
def test_tests_that_fail_anyway_give_no_score(sampling) -> None:
    done = sampling(TESTS.replace("pass\n", "assert False\n"))
    assert (done.exit_code, "killed" in done.output) == (2, False)


@pytest.mark.expensive
def test_a_test_that_never_ends_kills_its_fault(sampling, monkeypatch) -> None:
    monkeypatch.setattr(command, "PATIENCE", 0)
    monkeypatch.setattr(command, "GRACE_SECONDS", 1)
    is_faulty = f"open({JUDGE!r}).read() != {SOURCE!r}"
    waits = f"import time\ndef test_waits():\n    if {is_faulty}: time.sleep(600)\n"
    assert sampling(waits, "--size=1").output == "1 of 1 faults killed\n"
