"""Membership changes in etcd: played, explored and traced."""

import json
from collections.abc import Iterable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from model_check.cli.main import run as run_command
from model_check.raft.bounds import Bounds, following
from model_check.raft.check import Setup
from model_check.stepped.play.player import Played, Player
from model_check.stepped.play.selection import RunSelection, jobs
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.schedules.interpreter import PlayedSchedule
from model_check.stepped.self_test.checks import self_test
from model_check.stepped.setup import AdapterSetup
from spec.monitor.profiles import ETCD
from tests.support.paths import FINDINGS, PEERS
from tests.support.peers import OF_MEMBERSHIP, Build, diagnoses, explore, options_in, play
from tests.support.record_traces import trace_of
from tests.support.schedules import played
from tests.support.untested import UNTESTED

pytestmark = pytest.mark.slow("peers")


BATCHES = "max_size_per_msg=1000"
SITUATIONS = {"joint_entered", "joint_left", "learner_promoted", "leader_removed"}
TWICE = "timeout 1, change 1, change 1"
REPLACED = following(f"{TWICE}, timeout 2", servers=2, configurations=("2",), max_log=3)


def adapter(command: tuple[str, ...], options: str) -> Adapter:
    chosen = options_in(f"membership {options}")
    return Adapter(command=command, servers=4, voters=3, options=chosen, step_timeout=30)


def scheduled(name: str, command: tuple[str, ...], setting: str = "") -> PlayedSchedule:
    text = (PEERS / f"etcd/{name}.txt").read_text("utf-8")
    return played(f"{setting}\n{text}", command, ETCD)


def random_runs(behind: Adapter, walks: int) -> Iterator[tuple[Played, Iterable[bytes]]]:
    """Played runs with changes, each with its trace."""
    space = Setup(bounds=Bounds(servers=behind.servers, voters=behind.voters), rules=True)
    with closing(Player(AdapterSetup(adapter=behind, space=space, profile=ETCD))) as player:
        features = frozenset(player.reader.init.features)
        plan = RunSelection(
            kinds=("membership",), walks=walks, features=features, voters=behind.voters
        )
        for actions in (run for job in jobs(plan, behind.servers) for run in job.runs):
            result = player.play(actions)
            yield result, trace_of(result.run, player.reader.hidden, features)


@pytest.mark.parametrize("options", ["snapshots", "async_disk defer_campaign conf_change_v1"])
def test_the_adapter_passes_its_self_test(options: str, build: Build) -> None:
    assert self_test(adapter(build("etcd"), options)).verdict == "passed"


# --- played and explored -------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("peer", "more"),
    [
        ("etcd", "snapshots"),
        ("etcd", f"{BATCHES} async_disk defer_campaign pre_vote check_quorum conf_change_v1"),
        ("etcd leaves-once", "auto_leave"),
    ],
)
def test_etcd_conforms_in_runs_that_exercise_every_rule(peer: str, more: str, build: Build) -> None:
    command, options = build(*peer.split()), options_in(f"membership {more}")
    result = play(
        command, "membership", walks=25, profile="etcd", options=options, servers=4, voters=3
    )
    assert (result.verdict, [*result.unjudged]) == ("conforms", ["ClientAnswers"])
    assert result.vacuous.keys().isdisjoint(OF_MEMBERSHIP)
    assert result.progress.reached.keys() >= SITUATIONS


@pytest.mark.parametrize(
    ("bounds", "states", "milestone"),
    [
        (following(TWICE, configurations=("1+2",), max_log=3), 375_455, "joint_left"),
        (following(TWICE, servers=2, voters=1, learners=True, max_log=3), 365, "learner_promoted"),
        (REPLACED, 1034, "election_during_change"),
    ],
)
def test_etcd_conforms_when_explored(
    bounds: Bounds, states: int, milestone: str, build: Build
) -> None:
    options = options_in(f"membership {BATCHES}")
    result = explore(build("etcd"), bounds, eager=True, options=options, profile="etcd")
    assert (result.verdict, result.unjudged, result.exploration.states) == ("conforms", {}, states)
    assert milestone in result.exploration.reached


@pytest.mark.parametrize(
    ("mutant", "rule"),
    [
        ("two-changes-at-once", "MEMBERS-ONE"),
        ("new-leader-forgets-change", "MEMBERS-ADJACENT"),  # a joint configuration after another
        ("elected-by-new-voters", "ELECT-QUORUM"),
        ("committed-by-new-voters", "COMMIT-QUORUM"),
        ("learner-campaigns", "CAMPAIGN-MEMBER"),
        ("demoted-voter-dropped", "MEMBERS-APPLIED"),
        ("learner-refuses-vote", "VOTE-STRANGER"),
        ("commit-not-persisted", "MEMBERS-KNOWN-COMMITTED"),
        ("snapshot-drops-learners", "SNAPSHOT-TRUTHFUL"),
    ],
)
def test_played_runs_catch_a_changed_line(mutant: str, rule: str, build: Build) -> None:
    options = "snapshots" if mutant.startswith("snapshot") else ""
    breaches = (each.breach for each, _ in random_runs(adapter(build("etcd", mutant), options), 50))
    assert next(filter(None, breaches)).rule.id == rule


@pytest.mark.parametrize(
    ("mutant", "rule"),
    # The first makes a follower leader without a candidacy.
    [("elected-by-new-voters", "TERM-STEP-DOWN"), ("committed-by-new-voters", "COMMIT-QUORUM")],
)
def test_an_exploration_catches_a_changed_line(mutant: str, rule: str, build: Build) -> None:
    options = options_in(f"membership {BATCHES}")
    result = explore(build("etcd", mutant), REPLACED, eager=True, options=options, profile="etcd")
    assert diagnoses(result) == {rule}


# --- its own bugs --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("name", "panic"),
    [("leaves-twice", "can't leave a non-joint config"), ("leaves-when-removed", "nil pointer")],
)
def test_etcd_panics_as_it_leaves_a_joint_configuration(
    name: str, panic: str, build: Build
) -> None:
    (finding,) = scheduled(name, build("etcd")).replay.findings
    assert panic in finding.violation.explanation
    assert scheduled(name, build("etcd", "leaves-once")).verdict == "played"


def test_etcd_campaigns_with_an_unapplied_change_of_version_2_only(build: Build) -> None:
    (finding,) = scheduled("campaign-with-change", build("etcd")).replay.findings
    assert finding.violation.property == "CAMPAIGN-APPLIED"
    for setting in ("option conf_change_v1=true", "option defer_campaign=true"):
        assert scheduled("campaign-with-change", build("etcd"), setting).verdict == "played"


def test_etcd_hands_over_to_a_learner_but_not_to_a_removed_server(build: Build) -> None:
    (finding,) = scheduled("transfer-to-learner", build("etcd")).replay.findings
    assert finding.violation.property == "TRANSFER-TARGET"
    bounds = following("timeout 1, change 1", servers=2, max_log=2, max_term=2)
    options = options_in(f"membership transfer {BATCHES}")
    result = explore(build("etcd"), bounds, eager=True, options=options, profile="etcd")
    assert result.verdict == "conforms"


@pytest.mark.parametrize("members", ["voters 2", "voters 2 learners 1"])
def test_a_leader_without_a_vote_answers_a_stale_read(members: str, build: Build) -> None:
    text = (FINDINGS / "schedules/etcd-removed-leader-reads.txt").read_text("utf-8")
    (finding,) = played(text.replace("voters 2", members), build("etcd"), ETCD).replay.findings
    assert finding.violation.property == "LinearizableReads"


# --- traces --------------------------------------------------------------------------------------


def checked(lines: Iterable[bytes], directory: Path) -> tuple[int, dict[str, Any]]:
    """The exit code and the report of ``raft-ref trace``."""
    trace, report = directory / "trace.ndjson", directory / "report.json"
    trace.write_bytes(b"".join(lines))
    code = run_command(["trace", UNTESTED, str(trace), "--profile", "etcd", "--json", str(report)])
    return code, json.loads(report.read_text("utf-8"))


def test_the_trace_of_a_replaced_leader_conforms_to_the_end(build: Build, tmp_path: Path) -> None:
    result = scheduled("replaced-leader", build("etcd"))
    assert (result.verdict, SITUATIONS - result.coverage.reached.keys()) == ("played", set())
    replay = result.replay
    code, report = checked(trace_of(replay.run, replay.hidden, replay.setup.features), tmp_path)
    assert (code, report["verdict"], report["unjudged"]) == (0, "conforms", {})


@pytest.mark.parametrize("options", ["", f"{BATCHES} snapshots pre_vote check_quorum"])
def test_the_traces_of_random_runs_conform(options: str, build: Build, tmp_path: Path) -> None:
    reached = set[str]()
    for run, trace in random_runs(adapter(build("etcd"), options), 20):
        code, report = checked(trace, tmp_path)
        assert (run.finding, code, report["unjudged"]) == (None, 0, {})
        reached.update(run.coverage.reached)
    assert reached >= SITUATIONS


def test_the_trace_of_a_changed_line_violates(build: Build, tmp_path: Path) -> None:
    runs = random_runs(adapter(build("etcd", "committed-by-new-voters"), ""), 50)
    code, report = checked(next(trace for run, trace in runs if run.finding), tmp_path)
    assert (code, "COMMIT-QUORUM" in str(report["violation"])) == (1, True)
