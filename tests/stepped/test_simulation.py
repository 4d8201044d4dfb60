"""The checker's side of simulated runs, with given replies. ``tests/integration/simulation`` has an
adapter that really simulates."""

import json
from contextlib import closing
from dataclasses import replace
from random import Random
from types import SimpleNamespace as Fake

import pytest
from msgspec import Raw, structs

from model_check.plan.adapter.subject import adapter_subject
from model_check.plan.runs import simulations
from model_check.raft.bounds import Bounds
from model_check.simulator.failures import HANG_COST, RESTART_COST
from model_check.stepped.protocol.cluster import Cluster
from model_check.stepped.protocol.process import AdapterFailed, Unanswered
from model_check.stepped.protocol.replies import SimulateOk
from model_check.stepped.protocol.requests import SimulateRequest
from model_check.stepped.protocol.simulation import ReturnedRun, SuspectedStall
from model_check.stepped.self_test import simulation as self_test
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.simulation import requests, search
from model_check.stepped.simulation.mixes import draw_mix
from model_check.stepped.simulation.search import SUSPECT, VERY_SURPRISING, SimulationSearch
from model_check.support.deadline import Deadline
from tests.support.conversations import setup_of

SPEED = 200
CAMPAIGN = {"node": 1, "event": {"type": "election_timeout"}, "after": [1, 0, 0, 2]}
VOTE = {"node": 2, "deliver": 0, "after": [1, 0, 0, 1]}
RESTART = {"node": 1, "event": {"type": "restart"}, "after": [1, 0, 0, 0]}
PERSIST = {**RESTART, "event": {"type": "persist"}}
LOSS = {"node": 2, "lose": 0}
HANG, EXIT = "no answer in 1 s", "the process ended with exit code 7"


def run_of(*moves, surprise=200, heal=None):
    return ReturnedRun(moves=Raw(json.dumps(moves)), reason="odd", surprise=surprise, heal=heal)


@pytest.fixture
def adapter(monkeypatch):
    """Lets every adapter simulate. Each of its ``replies`` is a list of runs, or says how the
    process ends after printing its ``trace``."""
    given, start = Fake(replies=[], asked=[], trace=[]), Cluster._start_servers

    def simulate(_, request, on_trace):
        given.asked.append(structs.replace(request, trace=bool(on_trace)))
        for move in given.trace if on_trace else ():
            on_trace(json.dumps(move).encode())
        if isinstance(reply := given.replies.pop(0) if given.replies else [], str):
            raise Unanswered(0, "simulate", reply, ())
        return SimulateOk(in_reply_to=0, steps=request.steps, runs=1, returned=reply)

    monkeypatch.setattr(search, "MIXES", 1)
    monkeypatch.setattr(Cluster, "simulate", simulate)
    monkeypatch.setattr(
        Cluster, "_start_servers", lambda *it: structs.replace(start(*it), simulation_speed=SPEED)
    )
    return given


def searched(words="toy", simulated=0, steps=0, network="once", wants_first=False):
    with closing(AdapterServers(setup_of(words, network=network))) as servers:
        simulation = SimulationSearch(servers, "0", lambda: None, simulated)
        simulation.ends_runs_at_witness = wants_first
        any(simulation.discoveries(steps))
    return simulation


# --- replays -------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("network", "moves"),
    [("once", [VOTE, RESTART]), ("replayable", [VOTE, VOTE]), ("fifo", [LOSS])],
)
def test_a_legal_run_is_replayed_to_its_end(adapter, network, moves):
    adapter.replies = [[run_of(CAMPAIGN, *moves)] * 2]
    coverage = searched(network=network).coverage
    assert (coverage.runs, coverage.steps) == (2, 2 + 2 * len(moves))


@pytest.mark.parametrize(
    ("network", "moves", "reason"),
    [
        ("once", [{"server": 1}], "malformed: .*`server`"),
        ("once", [{**CAMPAIGN, "node": 4}], "step 1 .* no such server"),
        ("once", [{**CAMPAIGN, "deliver": 0}], "step 1 .* exactly one of"),
        ("once", [{**CAMPAIGN, "after": None}, VOTE], "step 1 .* needs `after`"),
        ("once", [{**CAMPAIGN, "after": None}], "step 1 .* gave a failure, but"),
        (
            "once",
            [{**CAMPAIGN, "event": {"type": "custom", "name": "x", "argument": 0}}],
            "step 1 .* illegal",
        ),
        ("once", [CAMPAIGN, RESTART, PERSIST], "step 3 .* does not allow"),
        ("once", [VOTE], "step 1 .* no such message"),
        ("once", [CAMPAIGN, {**VOTE, "node": 3}], "step 2 .* no such message"),
        ("once", [CAMPAIGN, VOTE, VOTE], "step 3 .* cannot come next"),
        ("once", [CAMPAIGN, LOSS], "step 2 .* only a fifo"),
        ("fifo", [CAMPAIGN, RESTART, VOTE], "step 3 .* cannot come next"),
        (
            "fifo",
            [CAMPAIGN, {**CAMPAIGN, "after": [2, 0, 0, 2]}, {**VOTE, "deliver": 2}],
            "step 3 .* cannot come next",
        ),
        ("once", [CAMPAIGN, CAMPAIGN], "step 2 .* gave term 1, .* replay term 2,"),
    ],
)
def test_a_wrong_move_fails_the_adapter(adapter, network, moves, reason):
    adapter.replies = [[run_of(*moves)]]
    with pytest.raises(AdapterFailed, match=reason):
        searched(network=network)


def test_an_impossible_event_after_a_breach_does_not_hide_it(adapter):
    adapter.replies = [[run_of(CAMPAIGN, RESTART, PERSIST)]]
    assert "RESTART-VOTE" in searched("toy bug=forgets-vote").witnesses


@pytest.mark.parametrize(
    ("surprise", "replayed", "left"),
    [(VERY_SURPRISING, 2, 0), (SUSPECT, 4, 0), (2 * SUSPECT, 20, 2)],
)
def test_surprising_runs_get_more_steps_and_no_suspect_is_lost(adapter, surprise, replayed, left):
    adapter.replies = [[], [run_of(CAMPAIGN, surprise=surprise)] * 22]
    simulation = searched(simulated=SPEED, steps=2)
    assert (simulation.coverage.runs, simulation.unreplayed_suspects) == (replayed, left)


@pytest.mark.expensive
def test_a_search_is_inconclusive_only_if_suspect_runs_are_left(adapter):
    def reason(suspects):
        adapter.replies = [[], [run_of(CAMPAIGN, surprise=2 * SUSPECT)] * suspects]
        result = subject.search(search, frozenset(), Deadline(), goes_on=True)
        assert (result.incomplete, result.findings) == (None, ())
        return result.inconclusive_reason

    search = replace(next(simulations()), bounds=Bounds(), steps=2, simulation_seconds=1)
    with adapter_subject(setup_of("toy"), Deadline()) as subject:
        assert (reason(1), reason(22)) == (None, "too many suspect runs to replay")


def test_ordinary_runs_leave_steps_for_better_runs(adapter):
    adapter.replies = [[], [run_of(CAMPAIGN)] * 9, [run_of(CAMPAIGN, VOTE, surprise=300)] * 9]
    assert searched(simulated=2 * SPEED, steps=8).coverage.runs == 2 + 3


def test_a_suspected_stall_is_healed_at_once(adapter):
    stall = SuspectedStall(without=frozenset(), workload="none")
    adapter.replies = [[], [run_of(CAMPAIGN, heal=stall), run_of(CAMPAIGN, surprise=300)]]
    coverage = searched(simulated=SPEED, steps=1).coverage
    assert (coverage.runs, coverage.healed.phases) == (1, 1)


# --- requests ------------------------------------------------------------------------------------


def test_requests_fit_the_speed_and_ask_only_for_better_runs(adapter, monkeypatch):
    monkeypatch.setattr(search, "MOST_WAITING", 4)
    monkeypatch.setattr(requests, "MOST_REMEMBERED", 2)
    surprises = [], [500], [400], [600, 700, 800]
    adapter.replies = [[run_of(surprise=it) for it in reply] for reply in surprises]
    assert searched(simulated=3 * SPEED + 1).coverage.simulated_steps == 100 + 4 * SPEED
    assert [asked.min_surprise for asked in adapter.asked] == [0, 100, 100, 400, 500]
    assert [asked.forget for asked in adapter.asked] == [True, False, True, False, True]


@pytest.mark.parametrize(
    ("replies", "order", "traced"),
    [([[], HANG], [0, 1, 0, 1], 1), ([[], HANG, HANG], [0, 1, 0, 0, 1], 2)],
)
def test_after_a_timeout_a_new_process_gets_the_same_requests(adapter, replies, order, traced):
    adapter.replies = [*replies]
    assert not searched(simulated=SPEED).witnesses
    asked = [(request.seed, request.forget) for request in adapter.asked]
    assert asked == [asked[number] for number in order]
    assert [request.trace for request in adapter.asked] == [False] * 3 + [True] * traced


@pytest.mark.parametrize(
    ("replies", "trace", "reason"),
    [
        ([EXIT], [], "not when that was repeated"),
        ([EXIT, EXIT], [CAMPAIGN, None], "before the first move"),
        ([[], HANG, EXIT], [], "had not failed before"),
        ([[], HANG, HANG, HANG], [], "had not failed before"),
        ([HANG], [None] * 103, "does not end"),
        ([HANG, HANG], [None] * 102, "before the first move"),
        ([[], EXIT, [], EXIT], [{**CAMPAIGN, "after": None}, VOTE], r"step 2 .* failure \(.* 7\)"),
    ],
)
def test_an_end_that_does_not_repeat_fails_the_adapter(
    adapter, monkeypatch, replies, trace, reason
):
    monkeypatch.setattr(requests, "MOST_EXTRA_LINES", 2)
    adapter.replies, adapter.trace = [*replies], trace
    with pytest.raises(AdapterFailed, match=reason):
        searched(simulated=SPEED)


@pytest.mark.parametrize(("end", "cost"), [(HANG, HANG_COST), (EXIT, RESTART_COST)])
def test_the_run_in_which_a_process_ends_is_read_from_its_trace(adapter, end, cost):
    searched()
    adapter.replies, adapter.trace = [end, end], [RESTART, None, CAMPAIGN, VOTE]
    with closing(AdapterServers(setup_of("toy"))) as servers:
        sender = requests.SimulationRequests()
        (run,) = sender.reply_to(adapter.asked[0], servers).returned
        sender.reply_to(adapter.asked[0], servers)
    assert (json.loads(bytes(run.moves)), servers.waste) == ([CAMPAIGN, VOTE], cost)
    assert adapter.asked[-1].trace == (end == HANG)


@pytest.mark.parametrize(
    ("speed", "lacks", "network", "loss", "can"),
    [
        (1, None, "once", False, True),
        (1, None, "fifo", True, True),
        (1, None, "fifo", False, False),
        (0, None, "once", True, False),
        (1, "log", "once", True, False),
    ],
)
def test_only_what_can_be_verified_is_simulated(speed, lacks, network, loss, can):
    provided = {"current_term", "role", "log", "commit_index", "election_timeout"} - {lacks}
    init = Fake(simulation_speed=speed, provided=provided)
    assert search.can_simulate(init, Fake(network=network, loss=loss)) == can


@pytest.mark.parametrize(
    ("clock", "replies", "low_speed"),
    [([1, 2, 7], [], None), ([1, 2, 10, 10], [], 12.5), ([1, 2, 10], [HANG], None)],
)
def test_the_self_test_reports_under_a_tenth_of_the_declared_speed(
    adapter, monkeypatch, clock, replies, low_speed
):
    monkeypatch.setattr(self_test, "perf_counter", iter(clock).__next__)
    monkeypatch.setattr(self_test, "replace", lambda _, **fields: fields)
    adapter.replies, toy = [[run_of(CAMPAIGN, VOTE)], *replies], setup_of("toy").adapter
    with closing(toy.start()) as cluster:
        passed = Fake(adapter=toy, verdict="passed", init=cluster.init)
    assert self_test.with_simulation(passed) == {"replayed_steps": 2, "low_speed": low_speed}
    passed.verdict = "failed"
    assert self_test.with_simulation(passed) is passed


@pytest.mark.parametrize(
    ("steps", "runs", "least", "returned", "complaint"),
    [
        (9, 1, 0, ["a run"], None),
        (10, 1, 100, [], None),
        (10, 1, 0, [], "returned no run"),
        (8, 1, 0, ["a run"], "took 8 of"),
        (0, 10, 0, ["a run"], "took 0 of"),
    ],
)
def test_a_reply_must_have_done_the_requested_work(steps, runs, least, returned, complaint):
    reply = Fake(steps=steps, runs=runs, returned=returned)
    unmet = SimulateRequest.unmet_by(Fake(steps=10, min_surprise=least), reply)
    assert complaint in unmet if complaint else unmet is None


def test_some_runs_heal_a_new_cluster_after_any_one_script():
    mixes = [draw_mix(Random(seed), 3, ()) for seed in range(100)]  # noqa: S311
    brief = [mix for mix in mixes if mix.length == 1]
    assert 0 < len(brief) < len(mixes) / 2
    assert all(mix.workload and not mix.extends and all(mix.scripts) for mix in brief)


def test_a_search_for_the_first_finding_adds_short_runs_before_the_usual_runs(adapter):
    searched(simulated=8 * SPEED)
    usual, adapter.asked = adapter.asked[1:], []
    searched(simulated=8 * SPEED, wants_first=True)
    added, later = adapter.asked[1 : -len(usual)], adapter.asked[-len(usual) :]
    assert [it.steps for it in later] == [it.steps for it in usual]
    first, last = (max(it.mixes[0].length for it in requests) for requests in (added, later))
    assert first < last / 2
