"""Snapshots, reads and leases behind adapters."""

import json
import sys
from dataclasses import replace
from functools import reduce
from pathlib import Path
from typing import Any

import pytest

from model_check.raft.bounds import Bounds, following
from model_check.raft.check import Setup, check
from model_check.stepped.exploring.exploration import conform
from model_check.stepped.exploring.replay import replay_schedule
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.protocol.replies import InitOk
from model_check.stepped.protocol.schedule import parse_schedule, write_schedule
from model_check.stepped.schedules.interpreter import PlayedSchedule
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.self_test.checks import self_test
from model_check.stepped.setup import AdapterSetup, schedule_of, with_features
from raft_ref import Compact, Entry, Log, NodeState, ReadLost, ReadReady, Restart, Restore
from spec.properties import RaftStep, SnapshotsAreCommitted
from spec.property_forms import Step
from tests.support.paths import PEERS
from tests.support.peers import OF_SNAPSHOTS, options_in, play, situations
from tests.support.schedules import played

REFERENCE = (sys.executable, str(PEERS / "reference/adapter.py"))
CHUNKING = (sys.executable, "-m", "tests.support.snapshot_adapter")

COMMITTED = "timeout 1; settle; request 1; settle 1 2; lose all 1 -> 3; "
INSTALLED = COMMITTED + "compact 1; heartbeat 1; settle; expect snapshot 3 = 1; "


def on(command: tuple[str, ...], options: str, steps: str) -> PlayedSchedule:
    settings = (f"option {name}={value}" for name, value in options_in(options))
    return played("\n".join([*settings, *steps.split("; ")]), command)


def adapter(command: tuple[str, ...], options: str, servers: int = 3) -> Adapter:
    return Adapter(command=command, servers=servers, options=options_in(options), step_timeout=30)


def outputs(run: AdapterReplay) -> list[object]:
    made = (each for moment in run.moments if moment.outcome for each in moment.outcome.outputs)
    return [each for each in made if isinstance(each, Restore | ReadReady | ReadLost)]


# --- the protocol --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("features", "reports", "complaint"),
    [
        ([], ["compact"], "add snapshots"),
        ([], ["read"], "add read_index or lease_reads"),
        (["read_index", "lease_reads"], [], "choose one"),
        (["lease_reads"], ["read"], "does not provide lease_expired"),
    ],
)
def test_declarations_must_fit_together(
    features: list[str], reports: list[str], complaint: str
) -> None:
    empty: dict[str, Any] = {"unobservable": [], "unsupported": [], "states": []}
    with pytest.raises(ValueError, match=complaint):
        InitOk(in_reply_to=1, name="", features=features, reports=reports, **empty)


def test_a_run_with_all_events_is_saved_and_read_again() -> None:
    steps = "read 1; lease-expired 1; read 1; read 1; expect reads 1 = 2; timeout 2; settle"
    result = on(REFERENCE, "snapshots lease_reads", INSTALLED + steps + "; read 3 7")
    first = result.replay
    assert (result.verdict, first.unjudged) == ("played", {})
    assert outputs(first.run) == [Restore(1, 1), ReadReady(1, 1), *map(ReadLost, (1, 2, 7))]
    assert played(schedule_text(first.setup, first.run), REFERENCE).replay.run == first.run
    saved = schedule_of(first.setup, first.run)
    assert parse_schedule(write_schedule(saved).encode()) == saved


@pytest.mark.parametrize(("setting", "verdict"), [("", "played"), ("manual leases; ", "violates")])
def test_a_lease_expires_before_a_server_that_it_depends_on_times_out(
    setting: str, verdict: str
) -> None:
    steps = (
        "heartbeat 1; settle; contact-lost 3; timeout 2; settle 2 3; request 2; settle 2 3; read 1"
    )
    assert on(REFERENCE, "lease_reads", setting + COMMITTED + steps).verdict == verdict


def test_an_opaque_snapshot_is_not_decided_and_not_accused() -> None:
    result = on(CHUNKING, "sends=opaque", INSTALLED + "request 1; settle; heartbeat 1; settle")
    assert (result.verdict, result.replay.unjudged["SNAPSHOT-SOURCE"]) == ("played", ("Snapshot",))


def test_a_message_of_a_harmless_kind_excuses_nothing() -> None:
    result = on(CHUNKING, "sends=opaque mistake=harmless-snapshots", INSTALLED)
    assert (result.verdict, result.replay.unjudged) == ("violates", {})


def test_a_kind_that_the_rules_read_cannot_be_harmless() -> None:
    empty: dict[str, Any] = {"unobservable": [], "unsupported": [], "states": []}
    with pytest.raises(ValueError, match="'RequestVote' in harmless_kinds"):
        InitOk(in_reply_to=1, name="", harmless_kinds=["RequestVote"], **empty)


@pytest.mark.parametrize(("saved_as", "is_played"), [("", True), ('"round":2,', False)])
def test_a_saved_run_survives_an_added_field(saved_as: str, is_played: bool) -> None:
    first = on(REFERENCE, "read_index", COMMITTED + "read 1; settle").replay
    whole = json.loads(write_schedule(schedule_of(first.setup, first.run)))
    text = json.dumps(whole, sort_keys=True, separators=(",", ":"))
    saved = parse_schedule(text.replace('"round":1,', saved_as).encode())
    assert (replay_schedule(first.setup, saved).run.not_enabled is None) == is_played


def test_a_leader_may_go_on_sending_a_snapshot_after_it_has_compacted_further() -> None:
    result = on(
        CHUNKING, "sends=chunks", COMMITTED + "compact 1; request 1; settle 1 2; compact 1; settle"
    )
    assert result.verdict == "played"
    assert result.replay.unjudged == {"SNAPSHOT-TRUTHFUL": ("discarded entries",)}


def test_a_restart_may_return_to_a_base_that_was_committed_from_the_start() -> None:
    whole = NodeState(commit_index=2).with_log(Log((Entry(1, "v1"), Entry(1, "v2"))))
    compacted, restarted = (whole.with_log(whole.log.compacted(index)) for index in (2, 1))
    steps: list[RaftStep] = [
        Step(1, whole, Compact(2), compacted, ()),
        Step(1, compacted, Restart(), restarted, ()),
    ]
    judge = SnapshotsAreCommitted()
    facts = filter(None, map(judge.fact, steps))
    assert judge.violation(reduce(judge.remember, facts, judge.initial())) is None


# --- the self-test -------------------------------------------------------------------------------


@pytest.mark.expensive
def test_the_self_test_causes_the_events_and_an_install(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("model_check.stepped.self_test.checks.RANDOM_RUNS", 0)
    result = self_test(adapter(REFERENCE, "snapshots lease_reads"))
    assert (result.verdict, result.warnings) == ("passed", ())
    assert result.events.keys() >= {"compact", "read", "lease_expired"}
    assert any(each.result.restored for each in result.steps)


@pytest.mark.expensive
def test_reads_and_transfers_may_wait_for_a_heartbeat(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("model_check.stepped.self_test.checks.RANDOM_RUNS", 0)
    result = self_test(adapter(CHUNKING, "lazy=true"))
    assert (result.verdict, result.shortfalls) == ("passed", ())
    assert result.events.keys() >= {"read", "transfer"}


@pytest.mark.parametrize(
    ("mistake", "complaint"),
    [
        ("answers-twice", "read 1 is in read_ready"),
        ("renumbers", "read 2 is in read_ready or in state.reads.pending"),
        ("uncounted-rounds", "sent round 1, but state.reads.round is 0"),
        ("no-reads-in-state", "lacks the field 'reads'"),
    ],
)
def test_the_self_test_names_a_mistake(mistake: str, complaint: str) -> None:
    result = self_test(adapter(CHUNKING, f"mistake={mistake}"))
    assert complaint in (result.failure.reason if result.failure else result.shortfalls[0])


# --- played runs ---------------------------------------------------------------------------------


@pytest.mark.parametrize(("sends", "walks"), [pytest.param("chunks", 1, id="chunks")])
def test_most_played_runs_install_a_snapshot_however_it_travels(sends: str, walks: int) -> None:
    found = situations(CHUNKING, f"sends={sends}", "snapshots", walks=walks)
    assert found["snapshot_installed"] > walks / 2


@pytest.mark.expensive
def test_played_runs_read_at_new_and_at_deposed_leaders() -> None:
    found = situations(REFERENCE, "read_index noop", "reads", walks=3)
    assert found.keys() >= {"read", "read_at_new_leader", "read_at_stale_leader"}


def test_runs_without_snapshots_and_reads_say_so() -> None:
    result = play(REFERENCE, "elections", walks=1, options=options_in("snapshots read_index"))
    assert result.vacuous.keys() >= {*OF_SNAPSHOTS, "LinearizableReads", "READ-CONFIRMED"}


# --- explorations --------------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("feature", "bounds"),
    [
        ("read_index", following("timeout 1, request 1, reads", servers=2, reads="index")),
    ],
)
def test_the_counts_are_those_of_the_core(feature: str, bounds: Bounds, tmp_path: Path) -> None:
    bounds = replace(bounds, values=1)
    behind = adapter(REFERENCE, feature, bounds.servers)
    setup = AdapterSetup(adapter=behind, space=Setup(bounds=bounds, rules=True), confirmed_walks=1)
    own = check(Setup(bounds=with_features(bounds, [feature]))).exploration
    for has_table in (False, True):
        result = conform(setup, table=tmp_path / "table")
        found = result.exploration
        assert (result.verdict, result.unjudged, not result.adapter_calls) == (
            "conforms",
            {},
            has_table,
        )
        assert (found.states, found.transitions) == (own.states, own.transitions)
        assert found.reached == own.reached
