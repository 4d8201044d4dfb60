"""The program in ``program/``, built with the overlay."""

# ruff: noqa: S603 - the tests start Go, and what it has built
import json
import os
import subprocess
from pathlib import Path

import pytest

from model_check.building.go import find_go
from model_check.building.go_overlay import KIT, make_overlay
from tests.support.libraries import require_tools

PROGRAM = Path(__file__).with_name("program")


@pytest.fixture(scope="session")
def go():
    """The Go on the PATH, or the one that GOTOOLCHAIN names."""
    require_tools("etcd-raft")
    return find_go(PROGRAM)


@pytest.fixture(scope="session")
def program(go, tmp_path_factory):
    place = tmp_path_factory.mktemp("go runtime")
    overlay = make_overlay(go.root, place, [KIT])
    flags = "-trimpath", "-buildvcs=false", overlay.write(place / "overlay.json")
    command = ["go", "build", *flags, "-o", place / "program"]
    subprocess.run(command, cwd=PROGRAM, env=os.environ | overlay.environment, check=True)
    return place / "program"


@pytest.fixture(scope="session")
def world(program):
    """Run a scenario, and return what the world has seen."""

    def world(scenario, *options, seed=1):
        command = [program, scenario, str(seed), *options]
        return json.loads(subprocess.check_output(command, timeout=300))

    return world
