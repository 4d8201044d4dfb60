"""The processes of differential testing end together, at a disagreement or at Ctrl-C."""

import subprocess
import sys

import pytest

from tests.support.paths import ROOT

WITH_TWO_WORKERS = """
import os, signal, sys
from dataclasses import replace
from tests.differential.__main__ import COMPARISONS, main

parent, guards = os.getpid(), COMPARISONS["guards"]
def compare(case):
    {}
    return guards.compare(case)
COMPARISONS["guards"] = replace(guards, compare=compare)
main(["--only", "guards", "--workers", "2"])
"""


@pytest.mark.parametrize(
    ("fault", "code", "line"),
    [
        ("assert not case.undefined", 1, "disagreement in guards"),
        ("os.kill(parent, signal.SIGINT)", 4, "inconclusive: stopped by an interrupt"),
    ],
    ids=["disagreement", "interrupt"],
)
def test_all_workers_end_together(fault: str, code: int, line: str) -> None:
    command = [sys.executable, "-c", WITH_TWO_WORKERS.format(fault)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=ROOT)  # noqa: S603
    assert (done.returncode, done.stderr) == (code, "")
    assert line in done.stdout
