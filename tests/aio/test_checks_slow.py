"""Whole checks of asyncio Rafts: planted bugs are found, and correct styles conform."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.aio.driver import PEER
from tests.support.untested import UNREPORTED

pytestmark = pytest.mark.slow("aio")


BUGS = {
    "bug=no-recheck style=gather": "ELECT-",
    "bug=length-after-await": "COMMIT-QUORUM",
    "bug=old-ack": "COMMIT-QUORUM",
    "bug=figure-8": "COMMIT-CURRENT-TERM",
    "bug=truncates": "FOLLOWER-SPLICE-CONFLICT",
    "bug=deposed-sends style=serial": "APPEND-LEADER",
    "bug=unsaved-vote": "RESTART-VOTE",
    "bug=await-in-vote": "VOTE-",
    "bug=no-timer-reset": "TIMER-RESET",
    "bug=unawaited-write storage=Threaded": "RESTART-",
    "storage=Unsynced": "PowerLoss",
    "storage=UnsyncedRename": "this rename to state.json is lost: sync its directory",
    "storage=UnsyncedSqlite": "syncs nothing with synchronous = OFF",
    "storage=DefaultSqlite": "the removal of its journal: set PRAGMA synchronous = EXTRA",
}
TRANSPORTS = [
    "adapter.py Lines storage=File timer=fine",
    "adapter.py Frames storage=Sqlite style=gather timer=event",
    "adapter.py Calls storage=Shelf",
    "adapter.py Sockets",
    "adapter.py Datagrams timer=call_later",
    "adapter.py Aiohttp",
    "adapter.py Httpx",
    "actor.py",
    "tiny.py",
]


def conform(directory, adapter, *arguments):
    program, *settings = adapter.split()
    command = [sys.executable, "-m", "model_check", "conform", *arguments, "--step-timeout", "120"]
    command += ["--", sys.executable, PEER / program, *settings]
    return subprocess.run(command, cwd=directory, capture_output=True, text=True)  # noqa: S603


def check(directory, adapter, seed=0, output="--verbose"):
    flags = f"--depth quick --stop-at-first {output} --workers 1 --seed {seed}"
    # The Raft of `PEER` has neither clients nor a state machine; the stores beside it have both.
    waivers = [] if adapter.startswith("../") else [UNREPORTED]
    return conform(directory, adapter, *flags.split(), *waivers)


def test_a_call_can_outlive_two_elections(tmp_path):
    replay = "replay", Path(__file__).with_name("old-ack.txt")
    assert conform(tmp_path, "adapter.py Calls", *replay).returncode == 0
    answer = conform(tmp_path, "adapter.py Calls bug=old-ack", *replay).stdout
    assert answer.startswith("violated: COMMIT-QUORUM")
    assert "in replicate: the term changed from 1 to 3" in " ".join(answer.split())


@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(tmp_path, bug):
    result = check(tmp_path, f"adapter.py Calls {bug}")
    assert result.returncode == 1, result.stdout + result.stderr
    assert BUGS[bug] in " ".join(result.stdout.split())


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("style", ["tasks", "gather", "serial"])
def test_a_correct_style_conforms(tmp_path, style, seed):
    result = check(tmp_path, f"adapter.py Calls style={style}", seed)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("adapter", TRANSPORTS)
def test_a_correct_raft_conforms_on_each_transport(tmp_path, adapter):
    result = check(tmp_path, adapter)
    assert result.returncode == 0, result.stdout + result.stderr
