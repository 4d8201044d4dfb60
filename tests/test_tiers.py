"""A plain run of pytest leaves out the expensive tests, and says so. A chosen test runs."""

import os
import re
import subprocess
import sys

import pytest

from tests.support.paths import ROOT

pytestmark = pytest.mark.expensive

SETTINGS = "[pytest]\ntestpaths = checks\nmarkers = expensive\n  slow\n"
CHECKS = """
import pytest

def test_small(): pass

@pytest.mark.expensive
def test_large(): assert False
"""
SLOW_CHECKS = """
import pytest

pytestmark = pytest.mark.slow
open("imported", "w").close()

def test_long(): pass
"""


@pytest.fixture
def run(tmp_path):
    """Runs pytest on `CHECKS`. Returns the tests that ran, and whether it told of any others."""
    (tmp_path / "pytest.ini").write_text(SETTINGS)
    (tmp_path / "checks").mkdir()
    (tmp_path / "checks/test_it.py").write_text(CHECKS)
    (tmp_path / "checks/test_it_slow.py").write_text(SLOW_CHECKS)
    environment = os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}

    def outcome(arguments):
        command = [sys.executable, "-m", "pytest", "-rpf", "-p", "tests.support.tiers"]
        output = subprocess.run(  # noqa: S603
            [*command, *arguments.split()],
            cwd=tmp_path,
            env=environment,
            capture_output=True,
            text=True,
        ).stdout
        return set(
            re.findall(r"(?m)^(?:PASSED|FAILED) \S+::test_(\w+)", output)
        ), "left out" in output

    return outcome


@pytest.mark.parametrize("arguments", ["", "-p xdist.plugin -n 1"])
def test_a_plain_run_leaves_out_the_expensive_tests(run, arguments):
    assert run(arguments) == ({"small"}, True)


@pytest.mark.parametrize(
    ("arguments", "tests"),
    [
        ("checks", {"small", "large"}),
        ("checks/test_it.py", {"small", "large"}),
        ("checks/test_it.py::test_large", {"large"}),
        ("-k large", {"large"}),
        ("-m expensive", {"large"}),
        ("checks/test_it_slow.py", {"long"}),
        ("checks -m slow", {"long"}),
        ("-p xdist.plugin -n 1 checks", {"small", "large"}),
    ],
)
def test_a_chosen_test_runs(run, tmp_path, arguments, tests):
    assert run(arguments) == (tests, False)
    assert (tmp_path / "imported").exists() == ("long" in tests)


def test_an_expensive_test_that_failed_last_runs_again(run):
    run("checks")
    assert run("--last-failed") == ({"large"}, False)
