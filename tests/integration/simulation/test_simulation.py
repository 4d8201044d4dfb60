"""Simulated runs of the Go skeleton: faults of its Raft are findings; others fail the adapter."""

import json
import os
import re
import signal
from contextlib import closing
from dataclasses import replace
from itertools import count
from pathlib import Path

import pytest

from model_check.building.checkout import mirror
from model_check.cli.main import run
from model_check.conform.answer.stepped.plan import plan_summary
from model_check.plan.adapter.subject import adapter_subject
from model_check.plan.progress import SLOW_SIMULATION, describe_last_search, describe_progress
from model_check.plan.results import SearchResult
from model_check.plan.runs import simulations
from model_check.plan.search import SimulatedRuns
from model_check.plan.verdict import PlanResult
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from model_check.stepped.simulation import requests
from model_check.stepped.simulation.search import REQUEST_STEPS, TRIAL_STEPS, SimulationSearch
from model_check.support.deadline import Deadline
from tests.integration.packaging.shell import succeed
from tests.integration.simulation.skeletons import write_skeleton
from tests.support.deadlines import out_of_time_when, use_deadline
from tests.support.explorations import skip_waiting
from tests.support.libraries import report_on, require_tools
from tests.support.paths import ROOT
from tests.support.surveys import guided
from tests.support.untested import UNREPORTED

SEARCH = replace(next(simulations()), bounds=Bounds(), steps=500, simulation_seconds=0.6)


@pytest.fixture(autouse=True)
def _small_searches(monkeypatch, tmp_path):
    monkeypatch.setattr("model_check.stepped.simulation.search.REQUEST_STEPS", 500)
    monkeypatch.setattr("model_check.stepped.self_test.checks.RANDOM_RUNS", 0)
    monkeypatch.setattr("model_check.plan.execution.missed_situations", lambda *_: ())
    monkeypatch.setattr("model_check.plan.consequences.STEPS", {"standard": 20})
    # On a slow machine, the self-test would send more requests, and meet the fault of the third.
    clock = count(step=0.01).__next__
    monkeypatch.setattr("model_check.stepped.self_test.simulation.perf_counter", clock)
    monkeypatch.setenv("RAFT_REF_VERBOSE", "0")
    monkeypatch.chdir(tmp_path)


def setup_of(faulty, network="replayable", timeout=60, **options):
    adapter = Adapter(
        command=(str(faulty),), servers=3, options=(*options.items(),), step_timeout=timeout
    )
    return AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True, network=network))


def searched(setup, simulated=1500, steps=300):
    """A search that has run to its end, or to its first finding."""
    with closing(AdapterServers(setup)) as servers:
        search = SimulationSearch(servers, "0", lambda: None, simulated)
        any(search.discoveries(steps))
    return search


@pytest.fixture
def conform(faulty, monkeypatch, capsys):
    def check(*options, plan=(SEARCH,)):
        monkeypatch.setattr("model_check.plan.subject.Subject.plan", lambda *_: plan)
        capsys.readouterr()
        flags = "--workers=1", "--json=report.json", UNREPORTED
        code = run(["conform", *flags, *options, "--", str(faulty)])
        return code, capsys.readouterr().out, json.loads(Path("report.json").read_bytes())

    return check


@pytest.fixture
def exchanges(monkeypatch):
    """The declared speed, the request and the reply of each simulation that is answered."""

    def noting(cluster, request, on_trace):
        noted.append((cluster.init.simulation_speed, request, simulate(cluster, request, on_trace)))
        return noted[-1][-1]

    noted, simulate = [], Cluster.simulate
    monkeypatch.setattr(Cluster, "simulate", noting)
    return noted


# --- a correct Raft ------------------------------------------------------------------------------


def test_each_report_counts_checked_and_simulated_steps_apart(conform):
    code, out, report = conform("--html=page.html", plan=(SEARCH, guided("adapter", 400)))
    checked, simulated = report["coverage"]["steps"], report["coverage"]["simulated_steps"]
    assert (code, simulated > 3 * checked) == (0, True)
    assert checked == sum(search["size"] for search in report["rungs"])
    assert [search.get("simulated_steps") for search in report["rungs"]] == [simulated, None]
    assert f"{checked:,} fully checked steps, {simulated:,} simulated" in " ".join(out.split())
    assert len(out.splitlines()) <= 24
    assert f"{simulated:,} steps inside the adapter" in Path("page.html").read_text("utf-8")


def test_the_skeleton_works_without_the_simulation_files(capsys):
    require_tools("etcd-raft")
    write_skeleton("go", Path.cwd())
    succeed("go build -trimpath -o adapter adapter.go protocol.go", Path.cwd())
    with adapter_subject(setup_of("./adapter"), Deadline()) as subject:
        assert (subject.tested.verdict, subject.simulates) == ("passed", False)
    assert run(["adapter", "test", "--", "./adapter"]) == 0
    assert re.search("simulation +not declared", capsys.readouterr().out)


@pytest.mark.parametrize(("tick", "is_slow"), [(0.01, False), (1, True)])
def test_the_self_test_tells_of_a_slow_simulation(faulty, monkeypatch, capsys, tick, is_slow):
    clock = count(step=tick).__next__
    monkeypatch.setattr("model_check.stepped.self_test.simulation.perf_counter", clock)
    assert run(["adapter", "test", "--", str(faulty)]) == 0
    assert ("declare that as its simulation speed" in capsys.readouterr().out) == is_slow


@pytest.mark.parametrize(("steps", "is_slow"), [(600_000, False), (6_000, True)])
def test_conform_tells_of_a_slow_simulation(faulty, steps, is_slow):
    coverage = searched(setup_of(faulty), simulated=0).coverage
    coverage.simulated_steps = steps
    results = (SearchResult(search=SEARCH, seconds=60, coverage=coverage),)
    with adapter_subject(setup_of(faulty), Deadline()) as subject:
        result = PlanResult(
            subject=subject, planned=(SEARCH,), results=results, stopped_by="a limit"
        )
        advice = plan_summary(result, subject).advice_if_undecided
    assert ("lower simulation speed" in advice) == is_slow
    for describe in (describe_progress, describe_last_search):
        assert (SLOW_SIMULATION in describe(result)) == is_slow


def test_the_time_left_is_estimated_from_searches_of_the_same_kind(faulty):
    other = guided("adapter", 400)
    results = (
        SearchResult(search=SEARCH, seconds=1),
        SearchResult(search=other, size=400, seconds=50),
    )
    with adapter_subject(setup_of(faulty), Deadline()) as subject:
        for like in results:
            so_far = PlanResult(
                subject=subject, planned=(SEARCH, other, like.search), results=results
            )
            assert so_far.seconds_left == pytest.approx(like.seconds)


@pytest.mark.parametrize(
    "options",
    [
        {"declare": '{"unobservable": ["voted_for"], "reports": []}'},
        {"declare": '{"unsupported": ["restart", "heartbeat_timeout"]}'},
    ],
    ids=str,
)
def test_runs_keep_to_what_is_declared(faulty, options):
    search = searched(setup_of(faulty, **options))
    assert (search.witnesses, search.coverage.steps > 100) == ({}, True)


@pytest.mark.parametrize(
    ("declared", "simulates"),
    [
        ("{}", True),
        ('{"simulation_speed": -1}', False),
        ('{"unobservable": ["log"]}', False),
        ('{"unsupported": ["election_timeout"]}', False),
    ],
)
def test_the_plan_has_simulations_if_they_can_be_verified(faulty, declared, simulates):
    with adapter_subject(setup_of(faulty, declare=declared), Deadline()) as subject:
        assert (
            any(isinstance(search, SimulatedRuns) for search in subject.plan("quick")) == simulates
        )


def test_a_slow_adapter_gets_more_and_smaller_requests(faulty, exchanges):
    searched(setup_of(faulty, declare='{"simulation_speed": 200}'), simulated=600, steps=0)
    assert [asked.steps for _, asked, _ in exchanges[1:]] == [200] * 3


def test_settings_get_steps_by_their_speed(faulty, exchanges):
    searched(setup_of(faulty, speeds="by settings"), simulated=15_000, steps=0)
    assert {(speed, asked.steps) for speed, asked, _ in exchanges[1:]} == {(10_000, 500), (100, 5)}


def test_a_cluster_that_does_not_simulate_gets_guided_runs(faulty):
    with adapter_subject(setup_of(faulty, speeds="by size"), Deadline()) as subject:
        result = subject.search(
            replace(SEARCH, bounds=Bounds(servers=2), steps=50), frozenset(), Deadline()
        )
    assert (result.incomplete, result.size, result.coverage.simulated_steps) == (None, 50, 0)


@pytest.mark.parametrize("fault", ["late reply", "slow"])
def test_a_request_that_only_times_out_changes_no_run(faulty, exchanges, monkeypatch, fault):
    def runs(**options):
        exchanges.clear()
        search = searched(setup_of(faulty, **options), simulated=3000, steps=0)
        return search.witnesses, {
            asked.seed: (reply.steps, reply.returned) for _, asked, reply in exchanges
        }

    def with_short_timeout(cluster, request, on_trace):
        if on_trace is None and request.steps > TRIAL_STEPS:
            cluster._timeout = 0.01  # far less than the sum of the sleeps
        return simulate(cluster, request, on_trace)

    monkeypatch.setattr("model_check.stepped.simulation.search.REQUEST_STEPS", 1500)
    expected, simulate = runs(), Cluster.simulate
    if fault == "slow":
        monkeypatch.setattr(Cluster, "simulate", with_short_timeout)
    else:
        skip_waiting(monkeypatch, is_alive=False)
    assert runs(fault=fault) == expected
    assert len(exchanges) > len({asked.seed for _, asked, _ in exchanges})


def test_old_requests_are_forgotten(faulty, exchanges, monkeypatch):
    monkeypatch.setattr(requests, "MOST_REMEMBERED", 2)
    search = searched(setup_of(faulty), simulated=2000, steps=0)
    assert [asked.forget for _, asked, _ in exchanges] == [True, False, True, False, True]
    assert len(search._requests._history) == 1


def test_the_budget_ends_a_request(conform, monkeypatch):
    def serve(cluster, pipe):
        is_open = serve_pipe(cluster, pipe)
        if "sleeping" in cluster._last_lines():
            with deadline.phase("sleeping"):
                assert signal.setitimer(signal.ITIMER_REAL, 0.001)[0], "the alarm was set"
        return is_open

    deadline, serve_pipe = out_of_time_when("sleeping"), Cluster._serve_pipe
    use_deadline(monkeypatch, deadline)
    monkeypatch.setattr(Cluster, "_serve_pipe", serve)
    code, _, report = conform("--option=fault=late reply", "--budget=3", "--step-timeout=600")
    assert (code, report["plan"]["left"]) == (4, [SEARCH.name])
    assert "budget" in report["stopped_by"]


# --- faults of the Raft --------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("fault", "violated"),
    [("breach", "VOTE-ONCE"), ("crash", "Totality"), ("exit", "Totality"), ("stall", "Progress")],
)
def test_a_rare_fault_is_a_finding_with_a_saved_run(conform, faulty, fault, violated):
    option, search = f"--option=fault={fault}", replace(SEARCH, simulation_seconds=3, steps=30_000)
    code, _, report = conform(option, "--stop-at-first", "--save-schedule=run.txt", plan=[search])
    assert (code, violated in report["rungs"][0]["violated"]) == (1, True)
    assert run(["conform", "replay", "run.txt", option, "--", str(faulty)]) == 1


def test_replayed_steps_count_as_coverage(faulty):
    coverage = searched(setup_of(faulty)).coverage
    assert 0 < coverage.situations.total() <= coverage.steps
    assert "ElectionTimeout" in {kind.__name__ for kind in coverage.effective}


def test_suspect_runs_that_were_not_replayed_prevent_a_pass(conform, monkeypatch):
    monkeypatch.setattr("model_check.stepped.simulation.search.SUSPECT", 0)
    code, _, report = conform(plan=[replace(SEARCH, steps=1)])
    assert (code, "too many suspect runs" in report["reason"]) == (4, True)


def test_suspect_runs_are_not_dropped_in_silence(conform):
    _, out, _ = conform("--option=fault=crash", plan=[replace(SEARCH, steps=1)])
    assert "too many suspect runs to replay" in " ".join(out.split())


def test_a_baseline_accepts_a_known_crash(conform):
    entry = 'violates = "Totality"\nkey = "panic at faults go cannot truncate"\nstep = {}'
    Path("known.toml").write_text(f"version = 2\n[[finding]]\n{entry}\nneeds = []")
    plan = SEARCH, guided("adapter", 400)
    code, _, report = conform("--option=fault=crash", "--baseline=known.toml", plan=plan)
    assert (code, report["verdict"], report["findings"]) == (0, "violates", [])


@pytest.mark.parametrize(("base", "is_new"), [("exit", False), ("none", True)])
def test_only_an_exit_that_the_base_lacks_is_new(faulty, monkeypatch, tmp_path, base, is_new):
    def built(choice, *_, **__):
        return str(faulty), "exit" if choice.source else base

    manifest = b'name = "toy"\nlanguage = "go"\npackage = "toy"\nversions = ["1.0.0"]'
    mirror({"toy/library.toml": manifest}, tmp_path / "shipped")
    monkeypatch.setattr("model_check.building.catalogue.SHIPPED", tmp_path / "shipped")
    monkeypatch.setattr("model_check.building.loaders.library.built", built)
    monkeypatch.setattr("model_check.plan.subject.Subject.plan", lambda *_: [SEARCH])
    options = "--source=.", "--against=1.0.0", "--workers=1", "--stop-at-first"
    report = report_on("toy", "conform", *options)
    assert (bool(report["findings"]), bool(report["against"]["old"])) == (is_new, not is_new)


def test_the_number_of_workers_changes_no_result(conform, monkeypatch):
    def result(workers):
        _, _, report = conform("--option=fault=crash", f"--workers={workers}", plan=plan)
        assert report["findings"]
        return report["coverage"], report["findings"]

    monkeypatch.setattr(
        "model_check.stepped.simulation.search.REQUEST_STEPS", REQUEST_STEPS
    )  # as in workers
    plan = [replace(SEARCH, name=name, steps=200, simulation_seconds=0.4) for name in "ab"]
    assert result(1) == result(2)


def returning(*moves, **more):
    """The fields of a reply that has one run."""
    returned = {"moves": moves, "reason": "odd", "surprise": 50, **more}
    return json.dumps({"steps": 10_000, "runs": 1, "returned": [returned]})[1:-1]


CAMPAIGN = {"node": 1, "event": {"type": "election_timeout"}, "after": [1, 0, 0, 2]}


@pytest.mark.parametrize(("fault", "expected"), [("none", 4), ("forgets its vote", 1)])
def test_an_interrupt_ends_a_request_and_keeps_the_findings(conform, monkeypatch, fault, expected):
    monkeypatch.setattr("model_check.stepped.simulation.search.TRIAL_STEPS", 800)
    code, _, report = conform(f"--option=fault={fault}", f"--option=interrupt={os.getpid()}")
    assert (code, report["stopped_by"]) == (expected, "an interrupt")


# --- faults of the adapter -----------------------------------------------------------------------


@pytest.mark.parametrize(
    ("reply", "reason"),
    [
        ('"steps": 0, "runs": 10000, "returned": []', "took 0 of"),
        ('"steps": 5, "runs": 1, "returned": []', "took 5 of"),
        ('"steps": 10000, "runs": 1, "returned": []', "returned no run"),
        ('"steps": 10000, "runs": 1', "`returned`"),
        (returning(CAMPAIGN, CAMPAIGN), "step 2 .* gave term 1, .* replay term 2,"),
    ],
    ids=lambda text: text[:30],
)
def test_a_wrong_reply_fails_the_adapter(faulty, reply, reason):
    with pytest.raises(AdapterFailed, match=reason):
        searched(setup_of(faulty, "once", reply=reply))


@pytest.mark.parametrize("down", [[], [1, 2], [1, 2, 3], [9]])
def test_a_wrongly_suspected_stall_is_no_finding(faulty, down):
    reply = returning(CAMPAIGN, heal={"without": down, "workload": "transfer"})
    assert not searched(setup_of(faulty, reply=reply), simulated=0).witnesses


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ("silence in simulations", r"step \d+ .* 0 new messages, but its replay .* 1 new"),
        ("crash in simulations", r"step \d+ .* gave a failure, but"),
        ("exit in simulations", r"step \d+ .* gave a failure \(.* 7\), but"),
        ("exit without trace", "9, during a simulation, but not when that was repeated"),
        ("exit between runs", "9, before the first move"),
        ("endless trace", "does not end"),
    ],
)
def test_what_does_not_repeat_fails_the_adapter(faulty, monkeypatch, fault, reason):
    monkeypatch.setattr(requests, "MOST_EXTRA_LINES", 5000)
    skip_waiting(monkeypatch, is_alive=False)
    with pytest.raises(AdapterFailed, match=reason):
        searched(setup_of(faulty, fault=fault), simulated=30_000, steps=30_000)


def test_both_commands_name_the_differing_step(conform, faulty, capsys):
    assert run(["adapter", "test", "--", str(faulty)]) == 0
    assert re.search(r"simulation +a replay of \d+ steps does the same", capsys.readouterr().out)
    option = f"--option=reply={returning(CAMPAIGN, CAMPAIGN)}"
    assert run(["adapter", "test", option, "--", str(faulty)]) == 3
    assert "step 2 of a simulated run" in capsys.readouterr().out
    code, _, report = conform(option)
    assert (code, "step 2 of a simulated run" in report["reason"]) == (3, True)


def test_every_page_of_the_protocol_is_printed(capsys):
    assert run(["adapter", "protocol"]) == 0
    pages, out = [*ROOT.glob("spec/formats/adapter_*.md")], capsys.readouterr().out
    assert pages
    assert [page.name for page in pages if page.read_text("utf-8") not in out] == []
