"""Each stateful test keeps its own examples in the database of hypothesis, from run to run."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow("commands")

TESTS = """
from contextlib import suppress
from unittest import SkipTest

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import invariant, run_state_machine_as_test

import raft_ref
from model_check import adapter_machine, step_machine

FEW = settings(max_examples=1, stateful_step_count=2, deadline=None, phases=[Phase.PHASES])


def failing(machine, fails):
    class Own(machine):
        @invariant()
        def holds(self):
            assert not fails, "saved"

    return Own


def helper():
    return step_machine(raft_ref.step, servers=3)


def forgetful(config, state, event):
    is_restart = isinstance(event, raft_ref.Restart)
    return raft_ref.step(config, raft_ref.NodeState() if is_restart else state, event)


TestBroken = step_machine(forgetful, servers=3).TestCase
TestBroken.settings = settings(FEW, max_examples=100, stateful_step_count=20)
TestCorrect = step_machine(raft_ref.step, servers=3).TestCase
TestCorrect.settings = FEW
SHARED = helper()


@pytest.mark.parametrize("fails", [True, False])
def test_shared(fails):
    run_state_machine_as_test(failing(SHARED, fails), settings=FEW)


def test_loop():
    for fails in (False, True):
        with suppress(SkipTest):  # if there is no example to reuse
            run_state_machine_as_test(failing(helper(), fails), settings=FEW)


@pytest.mark.parametrize("fails", [True, False])
def test_adapter(fails):
    run_state_machine_as_test(failing(adapter_machine(TOY, servers=3), fails), settings=FEW)
"""


def failed(directory: Path, source: str, *arguments: str) -> set[str]:
    """The tests that fail. The database is used only outside of CI."""
    toy = f"TOY = {[sys.executable, '-m', 'raft_ref.examples.toy']}\n"
    (directory / "test_mine.py").write_text(source + toy)
    command = [sys.executable, "-m", "pytest", "-q", "--tb=no", "-p", "no:xdist", *arguments]
    environment = {name: os.environ[name] for name in ("PATH", "HOME") if name in os.environ}
    done = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True)  # noqa: S603
    lines = (line.split() for line in done.stdout.splitlines() if line.startswith("FAILED"))
    return {words[1].removeprefix("test_mine.py::") for words in lines}


def test_a_failing_example_outlasts_other_tests_and_an_edit(tmp_path: Path) -> None:
    broken = {"TestBroken::runTest", "test_shared[True]", "test_loop", "test_adapter[True]"}
    assert failed(tmp_path, TESTS.replace("PHASES", "reuse, Phase.generate")) == broken
    # Now only a saved example can fail a test, and those that pass have had their chance to delete.
    only_saved = "\n\n" + TESTS.replace("PHASES", "reuse")
    assert failed(tmp_path, only_saved, "-k", "Correct or False") == set()
    assert failed(tmp_path, only_saved) == broken
