"""No rule and no property accuses the core when several extensions are on."""

from dataclasses import replace

import pytest

from model_check.raft.bounds import following
from model_check.raft.check import Means, Setup, check
from raft_ref import Members, PersistentState
from raft_ref.disk import AsyncDisk, submit
from spec.observation.evidence import Evidence
from spec.observation.extensions.reads import LeaseEvidence
from spec.observation.monitor_state import MonitorState
from tests.support.observed_steps import A, server, success

CORNERS = {
    "the only voter sends PreVote to a learner, and is elected in the same step": following(
        "timeout 1, change 1, restart 1, timeout 1",
        servers=2,
        voters=1,
        membership="joint",
        configurations=("1",),
        learners=True,
        pre_vote=True,
    ),
    "a read is confirmed by the members that take effect in the same step": following(
        "timeout 1, change 1, read 1",
        servers=2,
        membership="single",
        effective="apply",
        configurations=("1",),
        reads="index",
    ),
}


@pytest.mark.expensive
@pytest.mark.parametrize("corner", CORNERS)
def test_a_step_that_does_several_things_obeys_the_rules(corner: str) -> None:
    found = check(Setup(bounds=CORNERS[corner], rules=True), means=Means(engine="reference"))
    assert (found.exploration.verdict, found.exploration.violation) == ("holds", None)


@pytest.mark.parametrize(
    ("durable_term", "is_waiting", "promised"), [(0, True, None), (0, False, 1), (1, True, 1)]
)
def test_a_crash_ends_the_promise_of_a_lease_only_if_no_answer_can_have_left(
    durable_term: int, is_waiting: bool, promised: int | None
) -> None:
    state = server(log=(A,))
    answers = (replace(success(1), round=1),) if is_waiting else ()
    disk, _ = submit(AsyncDisk(PersistentState(durable_term)), state.persistent, answers)
    evidence = Evidence(lease=LeaseEvidence(promised_term=1))
    crashed = MonitorState(1, Members.all_voting({1, 2, 3}), state, evidence, disk).after_crash()
    assert crashed.evidence.lease == LeaseEvidence(promised_term=promised)
