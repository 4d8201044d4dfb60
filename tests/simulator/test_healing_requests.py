"""What a healing phase asks of a cluster in a given state, and which steps meet such a request."""

from dataclasses import replace

import pytest

from model_check.simulator.healing.changes import ChangeGoals
from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.healing.goals import Goals, workloads
from model_check.simulator.healing.reads import ReadGoals
from model_check.simulator.healing.transfers import TransferGoal
from raft_ref import (
    Apply,
    ChangeRequest,
    ClientRequest,
    HeartbeatTimeout,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
    Send,
    TransferRequest,
)
from spec.observation.observed_step import ShutDown
from spec.property_forms import Step
from tests.support.given_runs import configuration, run_in
from tests.support.observed_steps import (
    LEADER,
    A,
    B,
    append,
    compacted,
    request_vote,
    server,
    success,
    vote,
)

TICK, ALL = HeartbeatTimeout(), frozenset({1, 2, 3})


def agreeing(*log, features=(), is_core=True):
    """Return a run in which S1 leads, and all servers have applied ``log``."""
    state = server(log=log, commit=len(log))
    run = run_in(replace(state, role=LEADER), state, state, features=features)
    run.servers.is_white_box = is_core
    return run


def step(run, node, event, *outputs):
    return Step(node, run.states[node - 1], event, run.states[node - 1], outputs)


def test_only_possible_workloads_are_drawn():
    assert workloads(run_in()) == ["all", "command", "wait"]
    (run := run_in(features=["transfer"])).requests.asked = {ChangeRequest}
    assert workloads(run) == ["all", "command", "change", "transfer", "wait"]


@pytest.mark.parametrize(
    ("workload", "is_core", "accepted", "transfers"),
    [
        ("all", True, True, True),
        ("all", False, True, False),
        ("all", True, False, False),
        ("command", True, True, False),
    ],
)
def test_a_command_must_be_appended_and_then_applied_everywhere(
    workload, is_core, accepted, transfers
):
    goals = Goals(run := agreeing(A, is_core=is_core), frozenset(), workload)
    run.requests.accepted = {TransferRequest} if accepted else set()
    for _ in range(2):
        assert goals.unmet().key == "command-refused"
        goals.notice(step(run, 1, ClientRequest("b"), Apply(1, A)))
    run.states = agreeing(A, B).states
    for node in (1, 2, 3):
        assert goals.unmet().words == f"S{node} does not apply entry 2"
        goals.notice(step(run, node, ClientRequest("c"), Apply(2, B)))
    assert getattr(goals.unmet(), "request", None) == (TransferRequest(2) if transfers else None)


@pytest.mark.parametrize(
    ("is_core", "node", "event", "sent", "must_catch_up"),
    [
        (True, 1, TICK, [append()], True),
        (False, 1, TICK, [append(), append(A)], False),
        (False, 1, TICK, [], False),
        (False, 1, TICK, [append(A), append(prev=(1, 1)), request_vote()], True),
        (False, 3, TICK, [], True),
        (False, 1, Receive(vote()), [], True),
    ],
)
def test_a_library_whose_heartbeats_compare_no_logs_first_gets_a_command(
    is_core, node, event, sent, must_catch_up
):
    run = run_in(server(2, 1, LEADER, (A,), commit=1), server(2))
    run.servers.is_white_box, goals = is_core, Goals(run, frozenset())
    assert goals.unmet().key == "not-caught-up"
    goals.notice(step(run, node, event, *map(Send, sent)))
    assert goals.unmet().key == ("not-caught-up" if must_catch_up else "command-refused")


def test_a_server_owes_nothing_while_it_is_shut_down():
    goals = Goals(run := agreeing(A, B), frozenset(), "none")
    running = run.states[2] = replace(run.states[2], last_applied=1)
    stopped = replace(running, role=ShutDown())
    goals.notice(Step(3, running, TICK, stopped, ()))
    assert goals.unmet() is None
    goals.notice(Step(3, stopped, TICK, running, ()))
    assert goals.unmet().words == "S3 does not apply entry 2"


@pytest.mark.parametrize(("commit", "length", "leader"), [(0, 1, 1), (1, 1, None), (1, 2, 1)])
def test_a_leader_counts_until_its_removal_is_committed(commit, length, leader):
    log = (configuration(2, 3), configuration(1, 2, 3))[:length]
    assert RunningCluster(run_in(server(1, 1, LEADER, log, commit))).leader() == leader


def test_an_uncommitted_change_after_a_snapshot_needs_its_quorum():
    run = run_in(compacted(server(log=(A, configuration(1, 3)), commit=1), 1))
    assert [RunningCluster(run, frozenset({it})).has_quorums() for it in (2, 3)] == [True, False]


@pytest.mark.parametrize(
    ("event", "is_core", "is_done"),
    [
        (Receive(vote(granted=False)), False, True),
        (Receive(vote(granted=False)), True, False),
        (Receive(vote(2, granted=False)), False, False),
        (Receive(vote()), False, False),
        (Receive(success(0)), False, False),
        (TICK, False, False),
    ],
)
def test_only_the_voters_of_a_library_may_decline_a_target(event, is_core, is_done):
    goal = TransferGoal(run := agreeing(A, is_core=is_core))
    run.sent = ["TimeoutNow"]
    goal.notice(step(run, 1, TransferRequest(2)))
    goal.notice(step(run, 2, event))
    assert [it.request.target for it in goal.unmet_goals(1, [2, 3])] == ([] if is_done else [2])


@pytest.mark.parametrize(("is_core", "accepted"), [(True, True), (True, False), (False, True)])
def test_only_a_core_that_has_accepted_a_transfer_must_accept_another(is_core, accepted):
    goal = TransferGoal(run := agreeing(A, is_core=is_core))
    run.requests.accepted = {TransferRequest} if accepted else set()
    goal.notice(step(run, 1, TransferRequest(2)))
    assert goal.asked.is_done != (is_core and accepted)


@pytest.mark.parametrize(
    ("asked", "answers", "expected"),
    [
        (2, [], ("new-read-pending", True)),
        (3, [], ("new-read-pending", False)),
        (2, [ReadReady(2, 1)], None),
        (1, [ReadLost(1)], ("read-refused", True)),
        (2, [ReadLost(1), ReadReady(9, 1)], ("new-read-pending", True)),
        (3, [ReadReady(1, 1), ReadLost(2)], ("new-read-pending", False)),
        (2, [ReadReady(1, 1), ReadLost(2)], ("read-refused", True)),
    ],
)
def test_the_last_read_must_be_answered_and_a_late_answer_stops_retries(asked, answers, expected):
    def unmet():
        goal = next(goals.new(1, configuration(*ALL).members, ALL), None)
        return goal and (goal.key, goal.request is not None)

    goals = ReadGoals(run := agreeing(A, features=["read_index"]))
    for number in range(1, asked + 1):
        assert unmet()
        goals.notice(step(run, 1, ReadRequest(number)))
    goals.notice(step(run, 1, TICK, *answers))
    assert unmet() == expected


@pytest.mark.parametrize("case", ["learner", "voter", "core", "forwards"])
def test_only_a_librarys_learner_may_refuse_reads_at_once(case):
    run = agreeing(A, features=["read_index", "follower_reads"], is_core=case == "core")
    members = (configuration(1, 2) if case == "voter" else configuration(1, learners=[2])).members
    goals, run.sent = ReadGoals(run), ["ReadIndex"] * (case == "forwards")
    for node, answer in (1, ReadReady(1, 1)), (2, ReadLost(1)):
        assert next(goals.new(1, members, ALL)).server == node
        goals.notice(step(run, node, ReadRequest(1), answer))
    assert any(goals.new(1, members, ALL)) == (case != "learner")


THREE, TWO, LEARNING = configuration(*ALL), configuration(1, 2), configuration(1, 2, learners=[3])
SMALLER = [configuration(1, 3, learners=[2]), configuration(1, 3)]


@pytest.mark.parametrize(
    ("present", "stage", "is_core", "key", "offers"),
    [
        (TWO, "grow", True, "addition-refused", [LEARNING, THREE]),
        (TWO, "promote", True, None, []),
        (LEARNING, "grow", True, "promotion-refused", [THREE]),
        (LEARNING, "shrink", True, "removal-refused", [TWO]),
        (THREE, "grow", True, "change-refused", SMALLER),
        (THREE, "shrink", True, None, []),
        (THREE, "grow", False, None, []),
    ],
)
def test_the_changes_that_a_leader_is_offered_in_turn(present, stage, is_core, key, offers):
    run = agreeing(present, features=["single_server_changes"], is_core=is_core)
    run.requests.asked = run.requests.accepted = {ChangeRequest}
    goals = ChangeGoals(run, [1, 2, 3])
    goals.asked = goals.asked._replace(stage=stage)
    for offer in offers * 2:
        goal = next(goals.unmet_goals(1, ALL))
        assert (goal.key, goal.request.members) == (key, offer.members)
        goals.notice(step(run, 1, goal.request))
    assert any(goals.unmet_goals(1, ALL)) == bool(offers)
