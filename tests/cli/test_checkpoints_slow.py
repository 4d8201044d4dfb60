"""The large cases of `tests.cli.test_checkpoints`."""

import os
import subprocess
import sys
import time
from pathlib import Path

import pytest

from model_check.kernel.checkpoints import MANIFEST, read_manifest
from tests.cli.test_checkpoints import _elsewhere, report_of

pytestmark = pytest.mark.slow("commands")


__all__ = ["_elsewhere"]  # fixtures


def expanded() -> int:
    position = Path("saved", MANIFEST).exists() and read_manifest(Path("saved")).position
    return position["position"]["expanded"] if position else 0


def test_a_process_is_killed_again_and_again() -> None:
    bounds = ["--max-term", "2", "--eager", "--rules", "--max-states", "40000"]
    arguments = [*bounds, "--checkpoint", "saved", "--every", "0.001"]
    program = [sys.executable, "-c", "from model_check.cli.main import main; main()", "check"]
    for goal in (10, 300, 3000, 10_000):
        environment = os.environ | {"PYTHONHASHSEED": str(goal)}
        with subprocess.Popen([*program, *arguments], env=environment) as child:  # noqa: S603
            while child.poll() is None and expanded() < goal:
                time.sleep(0.01)
            child.kill()
        assert expanded() >= goal
        arguments = ["--resume", "saved", *bounds[-2:]]
    assert report_of(4, *arguments) == report_of(4, *bounds)
