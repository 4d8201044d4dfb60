"""Traces of OVSDB, a database with its own Raft; see ``tests/peers/ovsdb``."""

import json
import shutil
import subprocess
import sys
from collections.abc import Callable
from functools import cache

import pytest

from tests.support.paths import PEERS
from tests.support.trace_lines import Json, changed, verdict_on

Record = Callable[..., list[bytes]]


@pytest.fixture(scope="module")
def record(tmp_path_factory: pytest.TempPathFactory) -> Record:
    """A function that runs a cluster with these arguments, and returns the lines of its trace."""
    if shutil.which("ovsdb-server") is None:
        pytest.skip("needs Debian's openvswitch-common")

    def program(name: str, *arguments: str) -> bytes:
        command = [sys.executable, str(PEERS / "ovsdb" / name), *arguments]
        done = subprocess.run(command, capture_output=True, check=False)  # noqa: S603
        assert done.returncode == 0, done.stderr.decode()
        return done.stdout

    @cache
    def recorded(*arguments: str) -> list[bytes]:
        directory = str(tmp_path_factory.mktemp("ovsdb") / "run")
        program("record.py", directory, *arguments)
        return program("convert.py", directory).splitlines(keepends=True)

    return recorded


CRASH = ("write", "write", "kill", "write", "restart", "write")


def test_writes_a_killed_leader_and_a_restart_conform(record: Record) -> None:
    lines = record(*CRASH)
    events = [json.loads(line) for line in lines[1:]]
    assert sum(event["event"] == "restart" for event in events) == 1
    assert sum(event.get("state", {}).get("role") == "leader" for event in events) >= 2
    assert verdict_on(lines).verdict == "conforms"


def test_a_raised_acknowledgement_is_caught(record: Record) -> None:
    lines = record(*CRASH)
    messages = [json.loads(line).get("message", {}) for line in lines]
    acknowledged = [message for message in messages if message.get("fields", {}).get("match_index")]
    for original in acknowledged[:: len(acknowledged) // 5]:

        def raise_index(_: int, line: Json, original: Json = original) -> Json:
            if line.get("message") == original:
                line["message"]["fields"]["match_index"] += 1
            return line

        violation = verdict_on(changed(lines, raise_index)).violation
        assert violation is not None, original
        assert violation.name == "ACK-CONFIRMED"


def test_a_transfer_of_leadership_conforms(record: Record) -> None:
    lines = record("write", "transfer", "write", "compact", "write")
    assert any(b'"become_leader"' in line for line in lines)
    assert verdict_on(lines).verdict == "conforms"


def test_a_vote_in_an_old_term_is_caught(record: Record) -> None:
    """A server that wants to ignore a request of a newer term still votes, in its own term."""
    violation = verdict_on(record("write", "--hasty")).violation
    assert violation is not None
    assert violation.name == "VOTE-REQUESTED"
