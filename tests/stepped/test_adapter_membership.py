"""Membership changes behind adapters."""

import sys
from contextlib import closing
from dataclasses import replace
from itertools import product
from pathlib import Path
from random import Random
from typing import Any

import pytest

from model_check.encoding.decoding import AdapterProtocolError
from model_check.raft.bounds import Bounds, following
from model_check.raft.check import Setup, check
from model_check.simulator.configurations import change_towards, is_requestable, random_members
from model_check.stepped.exploring.exploration import conform
from model_check.stepped.exploring.replay import replay_schedule
from model_check.stepped.exploring.table import Table
from model_check.stepped.play.campaign import run_campaign
from model_check.stepped.play.selection import RunSelection
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.configurations import require_initial_voters
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import InitOk
from model_check.stepped.protocol.schedule import parse_schedule, write_schedule
from model_check.stepped.schedules.parser import ScheduleError, parse_text_schedule
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.self_test.checks import self_test
from model_check.stepped.self_test.recording import RunRecorder
from model_check.stepped.setup import AdapterSetup, schedule_of, with_features
from raft_ref import ChangeRequest, Log, Members
from raft_ref.extensions.membership import is_adjacent
from tests.support.paths import PEERS
from tests.support.peers import options_in
from tests.support.schedules import played

REFERENCE = (sys.executable, str(PEERS / "reference/adapter.py"))
CHANGING = (sys.executable, "-m", "tests.support.membership_adapter")
SINGLE, JOINT, ON_APPLY = "single_server_changes", "joint_consensus", "members_on_apply"
TWO_OF_THREE = Bounds(voters=2)


def setup_of(command: tuple[str, ...], options: str, bounds: Bounds = TWO_OF_THREE) -> AdapterSetup:
    adapter = Adapter(
        command=command, servers=bounds.servers, options=options_in(options), step_timeout=30
    )
    return AdapterSetup(adapter=adapter, space=Setup(bounds=bounds, rules=True), confirmed_walks=1)


# --- the protocol and schedules ------------------------------------------------------------------


@pytest.mark.parametrize(
    ("declared", "complaint"),
    [
        ({"reports": ["change"]}, "add single_server_changes or joint_consensus"),
        ({"features": [SINGLE, "auto_leave"]}, "add joint_consensus to"),
        ({"features": [JOINT], "unobservable": ["log"]}, "does not provide log"),
        ({"features": [SINGLE, ON_APPLY]}, "does not provide applied"),
    ],
)
def test_declarations_must_fit_together(declared: dict[str, Any], complaint: str) -> None:
    fields: dict[str, Any] = {"unobservable": [], "unsupported": [], "states": [], **declared}
    with pytest.raises(ValueError, match=complaint):
        InitOk(in_reply_to=1, name="", **fields)


def test_an_adapter_with_fixed_members_does_not_start_with_joiners() -> None:
    with pytest.raises(AdapterFailed, match="only some servers are voters"):
        setup_of(REFERENCE, "").adapter.start()


@pytest.mark.parametrize(
    ("named", "wrong"),
    [
        ([{1, 2}, {1, 2}, {1, 2}], None),
        ([{1, 2}, {1, 2}, set()], None),
        ([{1, 2}, set(), {1, 2}], 2),
        ([{1}, {1, 2}, {1, 2}], 1),
        ([{1, 2}, {1, 2}, {3}], 3),
    ],
)
def test_only_a_joiner_may_start_without_knowing_the_voters(
    named: list[set[int]], wrong: int | None
) -> None:
    logs = [Log(snapshot_members=Members(frozenset(each))) for each in named]
    if wrong is None:
        require_initial_voters(logs, frozenset({1, 2}))
        return
    with pytest.raises(AdapterProtocolError, match=f"log of server {wrong} name"):
        require_initial_voters(logs, frozenset({1, 2}))


def test_a_run_with_changes_is_saved_and_played_again() -> None:
    steps = (
        f"voters 2; option {JOINT}=true; timeout 1; settle; change 1 voters 1 2 learners 3; settle;"
        "expect learners 3 = 3; change 1 voters 3; expect voters 1 = 1 2; "
        "change 1 towards voters 2 3; settle; expect outgoing 2 = 2 1; "
        "change 1 towards voters 2 3; settle; expect outgoing 2 =; expect follower 1"
    )
    result = played(steps.replace(";", "\n"), REFERENCE)
    first = result.replay
    assert (result.verdict, first.unjudged) == ("played", {})
    assert played(schedule_text(first.setup, first.run), REFERENCE).replay.run == first.run
    saved = schedule_of(first.setup, first.run)
    assert (parse_schedule(write_schedule(saved).encode()), saved.voters) == (saved, 2)
    assert replay_schedule(first.setup, saved).verdict is None


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("change 1 learners 2", "write it as: change SERVER"),
        ("change 1 voters 4", "a server must be a number from 1 to 3"),
        ("change 1 voters 1 learners 1", "both a voter and a learner"),
        ("change 1 towards voters 1 outgoing 2", "leave them out"),
        ("expect voters 1 > 2", "write it as: expect"),
        ("voters 4\ntimeout 1", "only 3 servers"),
    ],
)
def test_a_wrong_line_is_refused(text: str, complaint: str) -> None:
    with pytest.raises(ScheduleError, match=complaint):
        parse_text_schedule(text)


@pytest.mark.parametrize("features", [{SINGLE}, {JOINT}, {SINGLE, JOINT}])
def test_adjacent_changes_lead_to_any_goal(features: set[str]) -> None:
    config, chance = with_features(Bounds(servers=4), features).config(1), Random(0)  # noqa: S311
    for first, goal in product([random_members(range(1, 5), chance) for _ in range(8)], repeat=2):
        old = first
        for _ in config.servers:
            new = change_towards(goal, Log(snapshot_members=old), features).members
            assert is_requestable(new)
            assert is_adjacent(config, old, new)
            old = new
        assert old == goal


# --- the self-test -------------------------------------------------------------------------------


@pytest.mark.expensive
def test_the_self_test_adds_a_learner_and_promotes_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("model_check.stepped.self_test.checks.RANDOM_RUNS", 0)
    result = self_test(setup_of(REFERENCE, f"{JOINT} {ON_APPLY} snapshots").adapter)
    assert (result.verdict, result.warnings, result.events["change"]) == ("passed", (), 3)


@pytest.mark.parametrize(
    ("servers", "style", "sizes"),
    [(2, "", {1, 2}), (2, "has-disk", set()), (2, "sole-voter-waits", {1, 2}), (1, "", set())],
)
def test_the_self_test_leaves_a_voter_and_two_with_an_asynchronous_disk(
    servers: int, style: str, sizes: set[int]
) -> None:
    adapter = Adapter(
        command=CHANGING, servers=servers, options=(("style", style),), step_timeout=30
    )
    with closing(adapter.start()) as cluster:
        recorder = RunRecorder(cluster, Table.of(adapter, cluster).initial)
        events = [each.history[-1] for each in recorder.changing()]
    voters = {len(each.members.voters) for each in events if isinstance(each, ChangeRequest)}
    assert voters == sizes


@pytest.mark.parametrize(
    ("mistake", "complaint"),
    [
        ("ignores-voters", "the voters must be S1, S2, but"),
        ("no-base", "must have the field 'snapshot_members'"),
    ],
)
def test_the_self_test_names_a_mistake(mistake: str, complaint: str) -> None:
    result = self_test(setup_of(CHANGING, f"mistake={mistake}").adapter)
    assert complaint in (result.failure.reason if result.failure else result.shortfalls[0])


# --- played runs ---------------------------------------------------------------------------------


@pytest.mark.expensive
def test_random_runs_change_the_members() -> None:
    result = run_campaign(
        setup_of(REFERENCE, JOINT), RunSelection(kinds=("membership",), walks=2, workers=1)
    )
    assert (result.findings, "joint_left" in result.progress.reached) == ((), True)


# --- explorations --------------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("features", "bounds"),
    [
        (f"{SINGLE} {ON_APPLY}", following("timeout 1, change 1", servers=2, voters=1)),
    ],
)
def test_the_counts_are_those_of_the_core(features: str, bounds: Bounds, tmp_path: Path) -> None:
    bounds = replace(bounds, values=1)
    own = check(Setup(bounds=with_features(bounds, features.split()))).exploration
    assert "configuration_committed" in own.reached
    for has_table in (False, True):
        result = conform(setup_of(REFERENCE, features, bounds), table=tmp_path / "table")
        found = result.exploration
        assert (result.verdict, result.unjudged) == ("conforms", {})
        assert (found.states, found.transitions) == (own.states, own.transitions)
        assert (found.reached, not result.adapter_calls) == (own.reached, has_table)
