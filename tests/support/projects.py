"""A user's project for tests: the Python skeleton's Raft, and an adapter in a file of its own."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from model_check.adapters.skeletons import skeleton_files
from model_check.cli.main import run

RAFT = skeleton_files("python")["adapter.py"]
VOTES_TWICE = RAFT.replace("self.vote in (None, source) and ", "")
ADAPTER = """\
from raft_ref.adapter import serve
from myraft import ExampleServer
serve("mine", ExampleServer)
"""
COMMAND = f"{sys.executable} adapter.py"
TWO_VOTES = """\
servers 3
timeout 1
timeout 2
deliver newest RequestVote 1 -> 3
deliver newest RequestVote 2 -> 3
"""


def git(*words):
    identity = "-c", "user.name=test", "-c", "user.email=test@example.com"
    subprocess.run(["git", *identity, *words], check=True, capture_output=True)  # noqa: S603, S607


def write(files):
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)


def commit(files):
    write(files)
    git("add", "--all")
    git("commit", "--message", "a change")


def project_file(more="", **keys):
    lines = (f"{key} = {json.dumps(value)}" for key, value in keys.items())
    return {"raft-ref.toml": "\n".join(["[conform]", *lines, more])}


@pytest.fixture
def repository(tmp_path, monkeypatch):
    """An empty repository as the current directory, and an empty cache of builds."""
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    monkeypatch.setattr("model_check.building.cache.user_cache", lambda: tmp_path / "cache")
    (root := tmp_path / "repo").mkdir()
    monkeypatch.chdir(root)
    git("init")
    return root


@pytest.fixture
def raft_ref(capsys):
    """A function that runs a command line, and returns its exit code and all its output."""

    def ran(*words):
        return run([*words]), " ".join("".join(capsys.readouterr()).split())

    return ran


def fake_raft_ref(directory, script):
    """Return a PATH on which raft-ref is this shell script."""
    write({directory / "raft-ref": f"#!/bin/sh\n{script}\n"})
    (directory / "raft-ref").chmod(0o755)
    return f"{directory}{os.pathsep}{os.environ['PATH']}"
