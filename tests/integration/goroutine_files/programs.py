"""Builds and runs ``program/``, a small world whose servers use the kit's disk and wall."""
# ruff: noqa: S603, S607 - go, and the program that it has built

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from model_check.building.go import find_go
from model_check.building.go_overlay import KIT, make_overlay
from model_check.world.runner.wall import behind_wall, scratch_directory


def build(folder, *modules):
    """Build the program together with the Go files in ``folder``, which need the ``modules``."""
    if not shutil.which("go"):
        pytest.skip("needs Go")
    shutil.copytree(Path(__file__).with_name("program"), folder, dirs_exist_ok=True)
    (folder / "go.mod").write_text(
        "module example.com/program\ngo 1.27\nrequire raftref/goroutines v0.0.0\n"
        f'replace raftref/goroutines => "{KIT}"\n' + "".join(f"require {it}\n" for it in modules)
    )
    overlay = make_overlay(find_go(folder).root, folder / ".overlay", [KIT])
    flags = "-mod=mod", "-trimpath", "-buildvcs=false", overlay.write(folder / "overlay.json")
    environment = os.environ | overlay.environment
    subprocess.run(["go", "build", *flags, "."], cwd=folder, env=environment, check=True)
    return folder / "program"


def run(program, directory, *arguments):
    """Return what the world prints."""
    with scratch_directory() as scratch:
        output = behind_wall(
            [scratch],
            lambda: subprocess.check_output(
                [program, *map(str, arguments)],
                cwd=directory,
                env={"RAFT_REF_LAB_SCRATCH": str(scratch)},
                timeout=300,
            ),
        )
    assert not scratch.exists()
    return json.loads(output)
