"""A crash loses a snapshot, and brings back the log that it had replaced."""

import pytest

from raft_ref import Entry, Log, Members, NodeState, PersistentState, Receive, Restart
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
