"""Progress under lasting faults: limits of availability, violations, and their saved runs."""

import json
import sys
from contextlib import closing
from dataclasses import replace
from random import Random

import pytest

from model_check.cli.main import run as run_command
from model_check.findings.promises import LibraryPromise
from model_check.plan.runs import LASTING
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.custom_events import EventDeclaration
from model_check.simulator.availability.scenarios import directed_scenarios, random_scenario
from model_check.simulator.availability.search import MAJORITY_STALLS, LastingFaultSearch
from model_check.simulator.healing.lasting.clocks import ScheduledTimers
from model_check.simulator.healing.lasting.phase import BRIEF_TIMEOUTS, LONG_TIMEOUTS, TIMEOUTS
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.core import COMMAND as CORE
from model_check.stepped.protocol.custom import check_declarations
from model_check.stepped.schedules.parser import ScheduleError, parse_text_schedule
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.against import comparison_with
from model_check.stepped.setup import AdapterSetup
from tests.support import in_process
from tests.support.clocked_adapter import COMMAND as CLOCKED
from tests.support.partial_plans import use_only
from tests.support.sizes import sized
from tests.support.untested import UNREPORTED

SCENARIOS = [*directed_scenarios(range(1, 4))]
DEAF_LEADER, DEAF_FOLLOWER, FAST_CANDIDATE, _, _, FAILING_LEADER, MUTE_LEADER, _ = SCENARIOS
BROKEN = sys.executable, "-m", "tests.support.feature_bugs"
STARVED = "refused-candidate-resets-timer"


@pytest.fixture(autouse=True)
def _without_processes(monkeypatch):
    monkeypatch.setattr(Adapter, "start", in_process.start)


@pytest.fixture(autouse=True)
def _without_long_waits(monkeypatch):
    monkeypatch.setattr("model_check.simulator.availability.search.LONG_TIMEOUTS", BRIEF_TIMEOUTS)
    timeouts = sized(BRIEF_TIMEOUTS + 4, full=TIMEOUTS)
    monkeypatch.setattr("model_check.simulator.availability.search.TIMEOUTS", timeouts)


def finished(command, scenarios, base=None, **options):
    adapter = Adapter(command=command, servers=3, options=(*options.items(),), step_timeout=60)
    setup = AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))
    search = LastingFaultSearch(lambda: None, base)
    with closing(AdapterServers(setup)) as servers:
        return search, [*search.runs([(servers, scenario) for scenario in scenarios])]


def searched(*arguments, **options):
    search, runs = finished(*arguments, **options)
    assert not search.undecided
    return runs


def stalls(*arguments, **options):
    found = (run.stall for run in searched(*arguments, **options))
    return {stall.symptom: "limit" if stall.is_limit else "violation" for stall in found}


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("scenario", "name"),
    [(DEAF_LEADER, "leader-without-quorum"), (DEAF_FOLLOWER, "disruptive-server")],
)
def test_plain_raft_has_a_limit_that_the_named_feature_cures(scenario, name):
    (run,) = searched(CORE, [scenario])
    assert (run.stall.symptom, run.stall.is_limit) == (name, True)
    assert name not in stalls(CORE, [scenario], **{run.stall.cure: "true"})


def test_the_core_with_both_features_survives_every_directed_fault():
    assert not stalls(CORE, SCENARIOS, pre_vote="true", check_quorum="true", disk="async")


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("rule", "name"),
    [("QUORUM-CHECK", "leader-without-quorum"), ("PREVOTE-QUORUM", "disruptive-server")],
)
def test_a_declared_feature_that_does_not_work_is_a_violation(rule, name):
    assert stalls(BROKEN, [DEAF_LEADER], breaks=rule, sticky="false") == {name: "violation"}


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("habits", "scenario", "expected"),
    [
        ("", FAST_CANDIDATE, {}),
        ("resets-on-term", FAST_CANDIDATE, {STARVED: "limit"}),
        ("promises", FAILING_LEADER, {}),
        ("ignores-errors", FAILING_LEADER, {"leader-with-failing-disk": "limit"}),
        ("ignores-errors promises", FAILING_LEADER, {"leader-with-failing-disk": "violation"}),
        ("chatty promises", FAILING_LEADER, {}),
        ("stopped-timer", MUTE_LEADER, {"stall-with-two-way-cut": "violation"}),
    ],
)
def test_real_ticks_and_write_errors_reach_the_library(habits, scenario, expected):
    assert stalls((*CLOCKED, *habits.split()), [scenario]) == expected


@pytest.mark.expensive
def test_a_late_recovery_is_no_violation(monkeypatch):
    monkeypatch.setattr("model_check.simulator.availability.search.LONG_TIMEOUTS", LONG_TIMEOUTS)
    assert not stalls((*CLOCKED, "slow-watchdog", "promises"), [FAILING_LEADER])


def test_a_server_that_fails_under_a_fault_is_reported():
    (run,) = searched((*CLOCKED, "panics"), [FAILING_LEADER])
    assert "no space left" in run.failure


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("old", "new", "verdicts", "old_violations"),
    [
        ("", "ignores-errors", ["violation"], 0),
        ("ignores-errors", "ignores-errors eager", ["limit"], 0),
        ("ignores-errors promises", "ignores-errors promises eager", [], 1),
    ],
)
def test_a_stall_is_new_only_if_the_base_makes_progress(
    old, new, verdicts, old_violations, monkeypatch
):
    monkeypatch.setattr("model_check.simulator.availability.search.SEEDS", 2)
    with closing(comparison_with((*CLOCKED, *old.split()))) as base:
        found = stalls((*CLOCKED, *new.split()), [FAILING_LEADER], base)
    assert ([*found.values()], base.old.total()) == (verdicts, old_violations)


@pytest.mark.parametrize("servers", [3, 4, 5, 7])
def test_every_scenario_leaves_a_majority_and_can_be_saved(servers):
    nodes, chance = range(1, servers + 1), Random(0)  # noqa: S311 - no secret
    drawn = (random_scenario(nodes, chance) for _ in range(50))
    for fault, _, _ in (*directed_scenarios(nodes), *drawn):
        assert servers > len(fault.healthy(nodes)) > servers // 2
        (line,) = parse_text_schedule(f"servers {servers}\nheal despite {fault.words}").lines
        assert line.step.fault == fault


@pytest.fixture
def _one_scenario(monkeypatch, tmp_path):
    use_only(monkeypatch, lambda _: [replace(LASTING[0], steps=1)])
    monkeypatch.setattr("model_check.stepped.self_test.checks.RANDOM_RUNS", 0)
    monkeypatch.chdir(tmp_path)


@pytest.mark.expensive
@pytest.mark.usefixtures("_one_scenario")
@pytest.mark.parametrize(
    ("habits", "code", "words"),
    [
        ("no-errors", 0, "random timeouts"),
        ("no-errors promises", 4, "failing-disk cannot be judged: the adapter does not provide"),
        ("ignores-errors promises", 1, "every write of S1 fails, commits stop"),
    ],
)
def test_a_promise_is_tried_beyond_the_steps_or_is_inconclusive(habits, code, words, capsys):
    flags = "--depth", "quick", "--workers", "1"
    assert run_command(["conform", *flags, "--", *CLOCKED, *habits.split()]) == code
    assert words in " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize(("features", "is_inconclusive"), [("true", True), ("false", False)])
def test_a_stall_that_scheduled_timers_may_cause_is_no_pass(features, is_inconclusive, monkeypatch):
    monkeypatch.setattr(ScheduledTimers, "tick", lambda _: ())
    search, runs = finished(CORE, [MUTE_LEADER], pre_vote=features, check_quorum=features)
    assert (runs, [*search.undecided]) == ([], [MAJORITY_STALLS])
    assert ("raft.tick" in (search.inconclusive_reason or "")) == is_inconclusive


@pytest.mark.parametrize(("old", "is_inconclusive"), [("", True), ("no-errors", False)])
def test_a_promise_that_the_base_leaves_open_too_is_no_fault_of_a_change(old, is_inconclusive):
    with closing(comparison_with((*CLOCKED, "promises", old))) as base:
        search, _ = finished((*CLOCKED, "promises", "no-errors"), [FAILING_LEADER], base)
    assert bool(search.inconclusive_reason) == is_inconclusive


@pytest.mark.expensive
@pytest.mark.usefixtures("_one_scenario")
def test_a_limit_is_reported_and_replayed_without_failing(tmp_path, capsys):
    name, report = "leader-without-quorum", tmp_path / "report.json"

    def conform(*arguments):
        code = run_command(["conform", *arguments, "--json", str(report), "--", *CLOCKED])
        return code, [it["name"] for it in json.loads(report.read_text())["availability_limits"]]

    sinks = "--html", "page.html", "--save-schedule", "."
    assert conform("--depth", "quick", "--workers", "1", UNREPORTED, *sinks) == (0, [name])
    out, err = capsys.readouterr()
    assert (name in out, (out + err).count("limit: ")) == (True, 1)
    assert f'download="limit-{name}.txt"' in (tmp_path / "page.html").read_text("utf-8")
    saved = tmp_path / "limits" / f"limit-{name}.txt"
    assert conform("replay", str(saved)) == (0, [name])
    *lines, checksum = saved.read_text().splitlines()
    saved.write_text("\n".join(lines) + f" required\n{checksum}\n")
    assert conform("replay", str(saved)) == (1, [])
    schedule = json.loads(report.read_text())["finding"]["schedule"]
    for is_required, expected in (True, (1, [])), (False, (0, [name])):
        schedule["heal"]["despite"]["is_required"] = is_required
        (tmp_path / "run.json").write_text(json.dumps(schedule))
        assert conform("replay", "run.json") == expected


@pytest.mark.parametrize(
    ("words", "error"),
    [
        ("", "cut FROM -> TO"),
        ("cut 1 2", "cut FROM -> TO"),
        ("hung-disk 1 fast-clock 2", "cut FROM -> TO"),
        ("cut 2 -> 2", "no link to itself"),
        ("hung-disk 4", "1 to 3"),
    ],
)
def test_a_malformed_fault_is_refused(words, error):
    with pytest.raises(ScheduleError, match=error):
        parse_text_schedule(f"heal despite {words}")


def test_a_misused_reserved_name_is_refused():
    with pytest.raises(ValueError, match="listed_only"):
        EventDeclaration(name="raft.tick", description="a tick", argument="number", max=9)
    promise = LibraryPromise(name="raft.survives.fire", text="a", source="b", harm="progress")
    with pytest.raises(ValueError, match="hung-disk"):
        check_declarations([], [promise], frozenset())
