"""``.ci/slow`` runs every slow test in some part, and fails if a part fails."""

import os
import re
import shutil
import subprocess

import pytest

from tests.support.paths import ROOT, TESTS
from tests.support.slow import SLOW_FILES

MARK = re.compile(r'pytest\.mark\.slow\("(\w+)"\)')
MARKED_PARTS = (
    "compatibility",
    "installed",
    "quick",
    "programs",
    "matrix",
    "proofs",
    "site",
    "soundness",
    "etcd_raft",
    "etcd_raft_deep",
    "kernel",
)
IDLE = (
    "bin/python3",
    "bin/python",
    "bin/pip",
    "docs/install-tools",
    "docs/check-scripts",
    "tests/install-debian",
    "tests/install-toolchains",
    "tests/peers/install-debian",
)
"""The programs whose stand-ins do nothing."""


def slow(*arguments, root=ROOT, **environment):
    command = [root / ".ci/slow", *arguments]
    return subprocess.run(command, env=os.environ | environment, capture_output=True, text=True)  # noqa: S603


def test_each_slow_file_is_in_one_part():
    """No other run collects such a file, so without a part it would never run."""
    parts = slow("--list").stdout.split()
    for path in TESTS.rglob(SLOW_FILES):
        marked = MARK.findall(path.read_text("utf-8"))
        assert len(marked) == 1, f"{path} needs one pytest.mark.slow with the name of its part"
        assert marked[0] in parts


@pytest.fixture
def run(tmp_path):
    """Runs the script on a file for each part, with stand-ins for the programs that it calls.

    Returns its result, and the test files that it gave to pytest. Those of ``failing`` fail.
    """
    for folder in (".ci", "bin", "docs", "tests/peers"):
        (tmp_path / folder).mkdir(parents=True)
    shutil.copy(ROOT / ".ci/slow", tmp_path / ".ci")
    for part in MARKED_PARTS:
        (tmp_path / f"tests/test_{part}_slow.py").write_text(f'pytest.mark.slow("{part}")')
    (tmp_path / "tests/long.txt").write_text("tests/test_long_slow.py")
    programs = dict.fromkeys(IDLE, "true") | {
        ".ci/run": "pytest tests/test_run_slow.py",
        "bin/pytest": 'echo "$@"; [[ $* != *test_${FAILING}_slow* ]]',
    }
    for name, command in programs.items():
        (tmp_path / name).write_text(f"#!/usr/bin/env bash\n{command}\n")
        (tmp_path / name).chmod(0o755)

    def outcome(*arguments, failing=""):
        path = f"{tmp_path / 'bin'}:{os.environ['PATH']}"
        result = slow(*arguments, root=tmp_path, PATH=path, FAILING=failing)
        return result, re.findall(r"tests/test_(\w+)_slow\.py", result.stdout)

    return outcome


def test_a_named_part_runs_only_its_own_files(run):
    result, ran = run("etcd_raft", "kernel")
    assert (result.returncode, ran) == (0, ["etcd_raft", "kernel"])


@pytest.mark.parametrize("failing", ["", "run", "site", "soundness"])
def test_the_gate_runs_all_its_parts_and_fails_if_one_fails(run, tmp_path, failing):
    result, ran = run("--release", failing=failing)
    assert {"run", "long", "quick", "proofs", "site", "soundness"} <= {*ran}
    assert result.returncode == (1 if failing else 0)
    summary = (tmp_path / "build/results/summary.txt").read_text()
    assert re.findall(r"(?m)^(\w+) .*FAILED", summary) == failing.split()


def test_an_unknown_part_is_refused_before_anything_runs(run):
    result, ran = run("kernel", "kernle")
    assert (result.returncode, ran) == (2, [])
    assert "'kernle'" in result.stderr
