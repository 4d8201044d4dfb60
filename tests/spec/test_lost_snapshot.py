"""A crash loses a snapshot, and brings back the log that it had replaced."""

import pytest

from raft_ref import (
    Entry,
    HeartbeatTimeout,
    Log,
    Members,
    NodeState,
    PersistentState,
    Receive,
    Restart,
)
from raft_ref.disk import AsyncDisk, Write
from spec.observation.evidence import Evidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from tests.support.observed_steps import server, snapshot


@pytest.mark.parametrize("confirmed", [0, 1, 2])
@pytest.mark.parametrize("term", [2, 3])
def test_the_old_log_is_confirmed_as_far_as_it_was(confirmed, term):
    old = server(term=2, log=(Entry(1, "a"), Entry(1, "b")))
    new = NodeState(PersistentState(term, log=Log((), 3, 2)), commit_index=3)
    idle, writing = AsyncDisk(old.persistent), AsyncDisk(old.persistent, (Write(new.persistent),))
    evidence = Evidence(confirmed_index=confirmed)
    follower = MonitorState(1, Members.all_voting({1, 2, 3}), old, evidence, idle)
    follower = observe(follower, Receive(snapshot(3, 2, term)), new, (), writing).after
    assert observe(follower, Restart(), old, (), idle).after.evidence.confirmed_index == confirmed


@pytest.mark.parametrize("is_first_written", [False, True])
def test_of_two_snapshots_a_crash_brings_back_the_log_before_the_first_unwritten(is_first_written):
    old, first, second = Log((Entry(1, "a"),)), Log((), 2, 1), Log((), 3, 1)
    state = NodeState(PersistentState(1, log=first), commit_index=2)
    disk = AsyncDisk(PersistentState(1, log=first if is_first_written else old))
    before = MonitorState(1, Members.all_voting((1, 2)), state, Evidence(replaced_log=old), disk)
    seen = observe(before, HeartbeatTimeout(), state.with_log(second), (), disk)
    assert seen.after.evidence.replaced_log == (first if is_first_written else old)
