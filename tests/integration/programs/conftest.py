"""Runs single commands under the supervisor."""

import json
import platform
import re
import shutil
import sys
from pathlib import Path
from typing import NamedTuple

import pytest

from model_check.world.runs import HarnessRun, RunManner, run_and_check
from tests.support.linux_programs import program_harness


class Supervised(NamedTuple):
    lines: list[str]
    run: HarnessRun


@pytest.fixture(scope="session")
def harness(tmp_path_factory):
    if (sys.platform, platform.machine()) != ("linux", "x86_64") or not shutil.which("go"):
        pytest.skip("needs go, on Linux for x86-64")
    folder = tmp_path_factory.mktemp("script")
    return program_harness(folder, [Path(__file__).with_name("adapter.py")])


@pytest.fixture
def supervised(harness, tmp_path):
    """A function that runs a command as the only server, and returns what that prints."""

    def run(*words, seed=0):
        options, manner = (
            {"command": json.dumps([*map(str, words)])},
            RunManner(is_calm=True, is_detailed=True),
        )
        made = run_and_check(harness, seed, tmp_path, frozenset(), options, manner)
        return Supervised(
            re.findall(r"(?m)^\[.*? server 1\] (.*)", made.files["harness"].read_text()), made
        )

    return run
