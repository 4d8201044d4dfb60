"""Whole checks of Rafts with threads: planted races are found, and correct ones conform."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.aio import test_threaded_transports as transports
from tests.aio.driver import ROOT
from tests.support.peers import PEERS, build
from tests.support.untested import UNREPORTED

pytestmark = pytest.mark.slow("aio")


__all__ = ["build"]

THREADED = PEERS / "threaded_raft/adapter.py"
RACES = {
    "vote-across-unlock": "VOTE-",
    "append-after-unlock": "LOG-SOURCE",
    "term-read-by-thread": "APPEND-LEADER",
}


def check(directory, flags, *adapter, **variables):
    flags = f"conform --depth quick --verbose --workers 1 --step-timeout 120 {flags} --".split()
    command = [sys.executable, "-m", "model_check", *flags, sys.executable, *adapter]
    options = {"cwd": directory, "env": os.environ | variables, "text": True}
    return subprocess.run(command, capture_output=True, **options)  # noqa: S603


@pytest.mark.parametrize("race", RACES)
def test_a_planted_race_is_found(tmp_path, race):
    result = check(tmp_path, f"--stop-at-first --option bug={race}", THREADED, "Calls")
    assert result.returncode == 1, result.stdout + result.stderr
    assert RACES[race] in result.stdout
    assert "Preempt" in result.stdout


@pytest.mark.parametrize("transport", ["Calls", "OneAtATime", "BusyLoop", "XmlRpc"])
def test_a_correct_raft_conforms(tmp_path, transport):
    result = check(tmp_path, UNREPORTED, THREADED, transport)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("transport", ["OneAtATime", "BusyLoop", "LoopInThread", "Uvicorn"])
def test_a_rarer_transport_commits_a_command(tmp_path, transport):
    transports.test_a_command_is_committed_and_survives_a_restart(tmp_path, transport)


def test_a_correct_raft_without_locks_conforms(tmp_path):
    result = check(tmp_path, UNREPORTED, THREADED.with_name("actor.py"), PYTHONPATH=str(ROOT))
    assert result.returncode == 0, result.stdout + result.stderr


def test_pysyncobj_loses_its_vote(tmp_path, build):
    library = Path(build("pysyncobj", "0.3.11")[0]).with_name("lib")
    glue = PEERS / "pysyncobj/check.py"
    assert len(glue.read_text().splitlines()) <= 40
    result = check(tmp_path, "--stop-at-first", glue, PYTHONPATH=f"{ROOT}:{library}")
    assert result.returncode == 1, result.stdout + result.stderr
    assert "RESTART-VOTE" in result.stdout
    assert "TERM-ADOPT:" not in result.stdout
