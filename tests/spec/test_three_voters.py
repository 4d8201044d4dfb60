"""A follower that commits what it and its leader store is allowed only where that is safe."""

from __future__ import annotations

import sys
from dataclasses import replace

import pytest

from model_check.cli.main import run
from model_check.stepped.protocol.cluster import Adapter
from raft_ref import HeartbeatTimeout, Members, Receive
from spec.monitor.checker import RuleChecker
from spec.monitor.profiles import PROFILES
from spec.observation.evidence import NO_EVIDENCE
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.rules.commit import commit_claimed
from tests.support import in_process
from tests.support.changed_toy import COMMITS_EARLY, changed_toy
from tests.support.observed_steps import LEADER, A, append, server, step, writing

CHECKER = RuleChecker(PROFILES["three-voters"])
COMMITTED = server(log=(A,), commit=1)


def commits(members, evidence=NO_EVIDENCE):
    """Server 1 stores and commits an entry from server 2."""
    return observe(MonitorState(1, members, server(), evidence), Receive(append(A)), COMMITTED, ())


def is_allowed(taken):
    return CHECKER.check(commit_claimed, [taken]) is None


@pytest.mark.parametrize(
    ("voters", "learners", "is_quorum"),
    [
        ({1, 2}, (), True),
        ({1, 2, 3}, (), True),
        ({1, 2, 3}, {4, 5}, True),
        ({1, 2, 3, 4}, (), False),
        ({1, 2, 3, 4, 5}, (), False),
        ({2, 3, 4}, {1}, False),
    ],
)
def test_the_follower_and_the_leader_must_be_a_quorum(voters, learners, is_quorum):
    members = Members(frozenset(voters), learners=frozenset(learners))
    assert is_allowed(commits(members)) == is_quorum


@pytest.mark.parametrize("is_written", [False, True])
def test_with_a_disk_the_leader_may_not_have_written_the_entry(is_written):
    taken = step(server(), append(A), COMMITTED)
    assert not is_allowed(writing(taken, server(), COMMITTED if is_written else None))


@pytest.mark.parametrize(
    ("feature", "bypasses_log"), [("read_index", True), ("lease_reads", True), ("snapshots", False)]
)
def test_a_read_that_bypasses_the_log_could_miss_the_entry(feature, bypasses_log):
    evidence = NO_EVIDENCE.recording(replace(CHECKER, features=frozenset({feature})).evidence)
    assert is_allowed(commits(Members.all_voting({1, 2, 3}), evidence)) != bypasses_log


def test_the_entry_must_have_come_from_the_leader():
    led = server(vote=1, role=LEADER, log=(A,))
    assert not is_allowed(step(led, HeartbeatTimeout(), server(vote=1, log=(A,), commit=1)))
    assert not is_allowed(step(server(log=(A,)), append(), COMMITTED))


STORED = "timeout 1; settle; request 1; deliver AppendEntries 1 -> 2; expect commit 2 = 1"
_SAVES = "log=list(self.log))"
LEADER_WRITES_LATE = _SAVES, 'log=self.log[: self.commit if self.role == "leader" else None])'
FOLLOWER_WRITES_LATE = _SAVES, 'log=self.log[: None if self.role == "leader" else 0])'


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("changes", "script", "code", "words"),
    [
        ((), f"{STORED}; crash 1; crash 2; timeout 3; settle", 0, "three-voters"),
        ((LEADER_WRITES_LATE,), f"{STORED}; crash 1; timeout 3; settle 1 3", 1, "LeaderComplete"),
        ((FOLLOWER_WRITES_LATE,), f"{STORED}; crash 2", 1, "RESTART-LOG"),
    ],
)
def test_a_crash_must_not_lose_a_copy(changes, script, code, words, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(Adapter, "start", in_process.start)
    toy, schedule = changed_toy(tmp_path, COMMITS_EARLY, *changes), tmp_path / "run.txt"
    schedule.write_text(script.replace("; ", "\n"))
    assert run(["conform", "replay", str(schedule), "--", sys.executable, str(toy)]) == code
    assert words in capsys.readouterr().out
