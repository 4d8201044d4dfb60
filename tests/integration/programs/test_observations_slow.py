"""A finding of a program, which has no lines to name, shows its files, calls, waits and output."""

import re

import pytest

from model_check.cli.main import run
from model_check.findings.grouping import ViolationGroup
from model_check.world.evidence import program_locations
from model_check.world.judges.notes import RunSchedule
from model_check.world.runs import RunManner, run_and_check
from model_check.world.tally import FindingTally
from tests.support.answers import flat
from tests.support.linux_programs import example_harness, needs_supervisor

pytestmark = [pytest.mark.slow("programs"), needs_supervisor]

SECOND = 10**9
RECEIVES = "            raft.receive(json.loads(line))\n"
KEEPS_TIME = '''after a silence."""\n'''
LOCKS_TWICE = """\
    import fcntl
    locks = [open(f"{DIR}/lock", "w") for _ in range(2 if records else 1)]
    for lock in locks:
        fcntl.flock(lock, fcntl.LOCK_EX)
"""
LOOKS_FOR_PEERS = """\
            if records:
                print("error: the peers are unknown", flush=True)
                open(f"{DIR}/peers")
"""


def test_a_stall_shows_the_thread_that_waits_and_the_errors_that_come_back(tmp_path):
    harness = example_harness(
        tmp_path / "example",
        ("example.py", KEEPS_TIME, KEEPS_TIME + LOCKS_TWICE),
        ("example.py", RECEIVES, LOOKS_FOR_PEERS + RECEIVES),
    )
    kill = {"at": 3 * SECOND, "kind": "kill", "text": "", "lasts": SECOND // 2}
    kills = tuple(kill | {"servers": [server]} for server in (2, 3))
    manner = RunManner(RunSchedule(4 * SECOND, kills, patience=10))
    tally = FindingTally((), frozenset())
    tally.add(run_and_check(harness, 0, tmp_path, frozenset(), manner=manner))
    causes = [ViolationGroup(findings=(*tally.groups(),))]
    (location,) = program_locations(causes, harness, tmp_path, print)
    shown = {re.sub(r"\d[\d.]*", "N", f"{it.kind} {it.text}") for it in location.observations}
    assert shown == {
        "waits server N: N thread since N s, in flock on /raft-ref/data/lock",
        "error since N s, server N prints: error: the peers are unknown",
        "error since N s, server N fails in openat on /raft-ref/data/peers: no such file or "
        "directory",
    }


def test_a_lost_write_shows_the_last_calls_on_its_file(tmp_path, monkeypatch, capsys):
    example_harness(tmp_path, ("example.py", "os.fsync(journal.fileno())", "pass"))
    monkeypatch.chdir(tmp_path)
    assert run(["conform", "--stop-at-first", "--workers=1"]) == 1
    printed = capsys.readouterr().out
    history = r"file server \d, journal: .*?last write at [\d.]+ s, never synced, crash at"
    assert re.search(history, flat(printed))
