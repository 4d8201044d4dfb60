"""Small programs in C, most of them aimed at a corner of Linux, get its results."""

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from model_check.world.judges.notes import RunSchedule, RunSettings
from model_check.world.runs import RunManner, run_and_check

pytestmark = pytest.mark.skipif(not shutil.which("gcc"), reason="needs gcc")

PROBES = Path(__file__).with_name("probes")
LOSES_ALL = RunSettings(3, 5, hard_disks=True)
"""The settings under which a power loss takes all that is not synced."""


def compiled(name, folder):
    command = ["gcc", "-w", "-O1", "-pthread", "-o", folder / name, PROBES / f"{name}.c"]
    subprocess.run(command, check=True)  # noqa: S603
    return str(folder / name)


def test_each_call_has_the_result_of_linux(supervised, tmp_path):
    lines, run = supervised(compiled("calls", tmp_path), "DIR")
    assert lines == (PROBES / "calls.txt").read_text().splitlines()
    assert run.inconclusive_reason == ""


def test_a_power_loss_leaves_what_the_manual_promises_and_no_more(harness, tmp_path):
    loss = RunSchedule(
        4 * 10**9, ({"at": 2 * 10**9, "kind": "power", "servers": [1]},), settings=LOSES_ALL
    )
    options = {"command": json.dumps([compiled("power", tmp_path), "DIR"])}
    manner = RunManner(loss, is_detailed=True)
    run = run_and_check(harness, 0, tmp_path, frozenset(), options, manner)
    results = re.findall(r"server 1\] (\w+): (\w+) (\w*)", run.files["harness"].read_text())
    assert len(results) == (PROBES / "power.c").read_text().count("\nP(")
    assert [name for name, promised, left in results if promised != left] == []
    assert run.inconclusive_reason == ""
