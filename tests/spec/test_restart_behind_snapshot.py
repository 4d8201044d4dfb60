"""A disk that stores a snapshot before the term in which it came."""

from dataclasses import replace

import pytest

from raft_ref import Log, NodeState, PersistentState, Restart
from raft_ref.disk import AsyncDisk
from raft_ref.types import Members
from spec.monitor.checker import STRICT
from spec.observation.evidence import Evidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe


@pytest.mark.parametrize(
    ("stored", "at_start", "broken"), [(1, 0, ["RESTART-TERM"]), (2, 0, []), (1, 1, [])]
)
def test_a_crash_may_lose_a_term_but_not_that_of_a_new_snapshot(stored, at_start, broken):
    running = NodeState(PersistentState(3, log=Log((), 1, 2)), commit_index=1)
    disk = AsyncDisk(replace(running.persistent, current_term=stored))
    evidence = Evidence(snapshot_at_start=at_start)
    before = MonitorState(1, Members.all_voting({1, 2, 3}), running, evidence, disk)
    step = observe(before, Restart(), replace(running, persistent=disk.durable), (), disk)
    assert [rule.id for rule, _ in STRICT.verdicts(step)] == broken
