"""Timers that can end a stall fire, no others do, and fetches need not come to rest."""

import sys
from contextlib import ExitStack, closing
from dataclasses import replace

import pytest

from model_check.findings.signature import Signature
from model_check.liveness.adapter import TimedAdapter
from model_check.liveness.assumptions import Assumptions
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.goals import GoalDriver
from model_check.simulator.guided.search import GuidedSearch
from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.healing.exemptions import UNKNOWN_KINDS
from model_check.simulator.healing.goals import NO_LEADER
from model_check.simulator.healing.phase import heal
from model_check.simulator.healing.symptoms import symptom_of
from model_check.simulator.run import Run, RunMove
from model_check.simulator.stabilize import Stabilized, retrying, stabilize, take_moves
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.exploring.learnt_node import LearntNode
from model_check.stepped.play.campaign import run_campaign
from model_check.stepped.play.selection import RunSelection
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.schedules.interpreter import play_once
from model_check.stepped.schedules.parser import parse_text_schedule
from model_check.stepped.self_test.checks import self_test
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from raft_ref import ElectionTimeout, RequestTimeout
from raft_ref.adapter import _reports
from tests.simulator.test_searched_events import recorded_steps, timed_events
from tests.support import in_process, retrying_adapter
from tests.support.healing_runs import ALL, COMMAND_1, NO_RETRY, played
from tests.support.simulated_servers import core
from tests.support.untested import REPORTS


def setup_with(habits="", style="", **space):
    command = sys.executable, retrying_adapter.__file__
    options = ("habits", habits), ("style", style)
    adapter = Adapter(command=command, servers=3, options=options, step_timeout=60)
    checked = Setup(bounds=Bounds(), rules=True, **space)
    return AdapterSetup(adapter=adapter, space=checked, allow_untested=REPORTS)


@pytest.fixture(autouse=True)
def start(monkeypatch):
    """A function that starts the servers of `setup_with`."""
    monkeypatch.setattr(Adapter, "start", in_process.start)
    with ExitStack() as stack:
        yield lambda *words, **space: stack.enter_context(
            closing(AdapterServers(setup_with(*words, **space)))
        )


def with_lost_entry(servers):
    run = played(servers, (1, ElectionTimeout(), ALL), (1, COMMAND_1, ()))
    run.links.discard(run.pending)
    return run


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("habits", "term"),
    [
        ("", 1),
        ("own-timer", 1),
        ("own-kinds", 1),
        ("no-event", 2),
        ("no-event,paper-kinds", 2),
        ("no-event,own-kinds,asks-first", 1),
    ],
)
def test_a_lost_answer_to_a_fetch_is_no_stall(start, habits, term):
    healing = heal(with_lost_entry(start(habits)))
    assert (healing.run.violated, healing.undecided) == (None, None)
    assert {state.current_term for state in healing.run.states} == {term}


@pytest.mark.expensive
def test_a_backoff_that_elections_would_interrupt_is_no_stall(start):
    healing = heal(with_lost_entry(start("paced,backs-off")))
    assert (healing.run.violated, healing.undecided) == (None, None)


@pytest.mark.expensive
def test_the_self_test_commits_if_followers_fetch_only_on_their_timer():
    assert self_test(setup_with("paced").adapter, is_brief=True).verdict == "passed"


@pytest.mark.expensive
def test_scripted_deliveries_match_without_an_announcement():
    setup = setup_with("unannounced", "asks-around,no-noop")
    result = run_campaign(setup, RunSelection(kinds=("mutants",), workers=1))
    assert result.verdict == "conforms"
    assert result.progress.deliveries_left_out < result.progress.deliveries / 10


def test_with_unknown_kinds_a_cure_by_an_election_cannot_be_judged(start):
    """These messages could as well be those of a leader that pushes, and never resends."""
    healing = heal(with_lost_entry(start("no-event,own-kinds")), workload="none")
    assert (healing.run.violated, healing.undecided) == (None, UNKNOWN_KINDS)


@pytest.mark.expensive
def test_with_unknown_kinds_a_stall_that_no_timer_ends_is_reported(start):
    assert heal(with_lost_entry(start("own-kinds,refuses-3"))).stall.key == "not-caught-up"


@pytest.mark.parametrize("name", ["resends_snapshots", "answers_every_read", "no_unknown_fetches"])
def test_a_capability_holds_only_if_the_handshake_has_it(start, monkeypatch, name):
    assert not getattr(start(), name)
    monkeypatch.setattr("raft_ref.adapter.AdapterServer.progress_capabilities", lambda _: [name])
    assert getattr(start(), name)


def test_an_adapter_can_declare_that_unknown_kinds_are_no_fetches(start):
    servers = start("no-event,own-kinds")
    servers.no_unknown_fetches = True
    assert heal(with_lost_entry(servers)).stall.key == "not-committed"


def test_a_stall_in_the_baseline_stays_a_known_finding():
    baseline = (Signature("Progress", "not-committed"),)
    setup = replace(setup_with("no-event,own-kinds"), baseline=baseline)
    with closing(AdapterServers(setup)) as servers:
        healing = heal(with_lost_entry(servers))
    assert (healing.stall.key, healing.undecided) == ("not-committed", None)


def test_the_symptom_names_a_deposed_leader_that_nobody_talks_to(start):
    run = played(start(), (1, ElectionTimeout(), ALL), (2, ElectionTimeout(), (2, 3)))
    symptom = symptom_of(RunningCluster(run, frozenset({2})), NO_LEADER, [])
    assert symptom == ("", "S1 still acts as the leader, although S3 is in a later term", "")


@pytest.mark.expensive
@pytest.mark.parametrize("features", [["noop"], ["noop", "pre_vote"], []])
def test_a_library_that_pushes_must_resend(features):
    servers = core(features, required=True, mutant=NO_RETRY)
    servers.is_white_box = False
    run = with_lost_entry(servers)
    assert run.requests.direction.pushes == ("noop" in features)
    assert heal(run).stall.key == "not-committed"


@pytest.mark.expensive
def test_a_fetch_that_is_always_refused_is_a_stall(start):
    healing = heal(with_lost_entry(start("refuses-3")))
    assert healing.run.ending.key == "not-caught-up/fetch-refused"


@pytest.mark.expensive
@pytest.mark.parametrize("space", [{}, {"network": "fifo", "loss": False, "max_in_flight": 8}])
def test_a_cluster_that_never_stops_fetching_recovers(start, space):
    run = Run(start("incessant", "polls", **space)).resume()
    for node in ALL:
        run.take(RunMove(node, RequestTimeout()))
    assert stabilize(run, ALL, limit=40) is Stabilized.QUIET
    assert len(run.pending) == 3
    healing = heal(run)
    assert (healing.run.violated, healing.undecided) == (None, None)


def test_settle_ends_once_the_fetches_bring_nothing_new():
    lines = "request-timeout 2", "settle", "timeout 1", "settle", "request 1 v1", "settle"
    schedule = parse_text_schedule("\n".join(("servers 3", *lines, "expect commit 3 = 2")))
    assert play_once(setup_with("incessant", "polls"), schedule).verdict == "played"


def test_scripts_and_goals_repeat_a_lost_fetch(start):
    run = with_lost_entry(start())
    scripted = run.resume()
    take_moves(scripted, retrying(scripted, ALL), limit=50)
    assert [state.commit_index for state in scripted.states] == [2, 2, 2]
    run = run.resume()
    GoalDriver(run, run.take).commit(1, [2], 2)
    assert run.states[0].commit_index == 2


def test_retries_that_change_nothing_end(start):
    run = with_lost_entry(start("refuses-3"))
    assert take_moves(run, retrying(run, ALL), limit=50) is Stabilized.QUIET


@pytest.mark.expensive
def test_guided_runs_commit_despite_endless_fetches(start):
    with recorded_steps() as steps:
        assert GuidedSearch(start("incessant", "polls"), "0").violating_run(600) is None
    assert any(step.event == RequestTimeout() for step in steps)
    assert sum(step.after.commit_index > step.before.commit_index for step in steps) > 20


def test_explorations_and_liveness_checks_time_out_requests():
    with Learner(setup_with().adapter, 1) as learner:
        for heartbeats in (False, True):
            node = LearntNode(learner, Bounds(heartbeats=heartbeats))
            assert (RequestTimeout() in node.events(1, node.initial(1))) == heartbeats
        assert RequestTimeout() in timed_events(TimedAdapter(learner), Assumptions(servers=3))


def test_a_removed_leader_that_the_operator_stops_answers_no_fetch(start, monkeypatch):
    monkeypatch.setattr(RunningCluster, "is_removed", lambda _, leader: leader == 1)
    healing = heal(with_lost_entry(start("", "polls")))
    assert (healing.run.violated, healing.undecided) == (None, None)
    assert RunningCluster(healing.run).leader() == 2


@pytest.mark.parametrize(("value", "is_event"), [(2.0, False), (lambda _: [], True)])
def test_an_older_adapter_may_have_a_setting_named_like_the_event(value, is_event):
    server = type("Older", (retrying_adapter.RetryingRaft,), {"request_timeout": value})
    assert _reports(server(1, [1, 2, 3], {}), "request_timeout") is is_event
