"""The learner shares its work, saves it, and frees what it has opened, whatever goes wrong."""

import json
import sqlite3
from contextlib import closing, nullcontext
from dataclasses import replace
from itertools import product
from types import SimpleNamespace

import msgspec
import pytest

from model_check.kernel.explore import Budget, Exploration
from model_check.liveness.adapter import TimedAdapter
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.servers import OutsideModel
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means
from model_check.stepped.confirming.difference import difference
from model_check.stepped.confirming.reader import StepReader, _describe
from model_check.stepped.confirming.step import AdapterStep, outcome_of, step_in_outcome
from model_check.stepped.exploring import exploration, learner
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.exploring.table_file import TableError
from model_check.stepped.play import campaign
from model_check.stepped.play.selection import RunSelection
from model_check.stepped.protocol.cluster import Cluster
from model_check.stepped.protocol.observed import AdapterMessage, ObservedState
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.states import ReadProgress
from model_check.stepped.protocol.step_failure import RESET, StepFailed
from raft_ref import (
    Apply,
    ElectionTimeout,
    Entry,
    Follower,
    HeartbeatTimeout,
    Log,
    Members,
    PersistentState,
    ReadReady,
    Restart,
    Restore,
)
from raft_ref.disk import AsyncDisk, Write
from raft_ref.tracing import message_part
from tests.support.conversations import setup_of
from tests.support.fake_ray import ray  # noqa: F401
from tests.support.observed_steps import LEADER, append
from tests.support.plans import REACHED

# ruff: noqa: F811 - the fixture `ray`

ELECTION = Bounds(servers=2, max_log=0, only_timeout=(1,), heartbeats=False)
TOY = setup_of("toy", ELECTION)
FAILED = SimpleNamespace(
    is_failure=True, violation=SimpleNamespace(property="Totality"), breach=None
)
EVENTS = ElectionTimeout(), HeartbeatTimeout(), Restart()


def first_steps(table):
    return [(node, table.initial[node - 1], event) for node in (1, 2) for event in EVENTS]


@pytest.mark.parametrize(("workers", "shares"), [(1, [5]), (2, [3, 2]), (4, [2, 2, 1])])
def test_each_step_is_asked_for_once_in_equal_shares(workers, shares, conversations):
    with Learner(TOY.adapter, workers) as learning:
        keys = first_steps(learning.table)[:5]
        learning.learn([*keys, *keys])
        asked = [sum(it not in ("reset", "crash") for it in each.types) for each in conversations]
        learning.learn([*keys, *first_steps(learning.table)])
        assert (asked, learning.calls, len(learning.table)) == (shares, 6, 6)


@pytest.fixture
def connections(monkeypatch):
    """Each connection to a table must be closed at the end."""
    opened, connect = [], sqlite3.connect

    def connecting(path):
        opened.append(connection := connect(path))
        return connection

    monkeypatch.setattr(sqlite3, "connect", connecting)
    yield opened
    for each in opened:
        with pytest.raises(sqlite3.ProgrammingError, match="closed"):
            each.execute("SELECT 1")


@pytest.mark.expensive
@pytest.mark.usefixtures("connections", "conversations")
def test_steps_are_saved_when_they_are_learnt_and_at_the_end(tmp_path):
    def saved():
        with closing(sqlite3.connect(path)) as other:
            return other.execute("SELECT count(*) FROM steps").fetchone()[0]

    path = tmp_path / "table"
    with Learner(TOY.adapter, 1, path) as learning:
        *keys, last = first_steps(learning.table)
        learning.learn(keys)
        learning.table.add(last, "it failed")
        assert saved() == 5
    learning.table.close()
    with Learner(TOY.adapter, 1, path) as again:
        assert (again.step(last).failure, again.calls, saved()) == ("it failed", 0, 6)


@pytest.mark.usefixtures("connections", "conversations")
@pytest.mark.parametrize(
    ("spoiled", "words"),
    [
        (lambda whole: b"x", "is not a table"),
        (lambda whole: b"x" * len(whole), "is not a table"),
        (lambda whole: whole.replace(b"identity", b"idendidy"), "it is another database"),
        (lambda whole: whole.replace(b"servers2", b"servers3"), "with another servers: '3'"),
        (lambda whole: whole[:4096] + b"x" * (len(whole) - 4096), None),
        (lambda whole: b"x" * 16 + whole[16:], None),
    ],
)
def test_only_a_damaged_table_is_overwritten(spoiled, words, tmp_path):
    path = tmp_path / "table"
    with Learner(TOY.adapter, 1, path):
        pass
    path.write_bytes(before := spoiled(path.read_bytes()))
    if words is None:
        with Learner(TOY.adapter, 1, path) as again:
            assert "is damaged" in again.table.notes[0]
    else:
        with pytest.raises(TableError, match=words):
            Learner(TOY.adapter, 1, path)
    assert (path.read_bytes() == before) == (words is not None)


@pytest.mark.parametrize(
    ("failures", "outcome", "processes"),
    [
        ([(0, False, True)], None, 2),
        ([(0, True, True)], "not when a new process repeated", 2),
        ([(RESET, False, True)], "at a reset of server 1", 1),
        ([(0, True, True), (0, True, True)], "how", 2),
        ([(0, True, False), (0, True, False)], "how", 3),
        ([(0, True, True), (2, False, True)], "failed on event 3 of its history", 2),
    ],
)
def test_a_failure_counts_only_if_a_new_process_repeats_it(
    failures, outcome, processes, conversations, monkeypatch
):
    """Each failure is a position, whether that is the last, and whether the process lives."""
    left, perform = [*failures], Cluster.perform

    def failing(cluster, node, *rest, **more):
        if not left:
            return perform(cluster, node, *rest, **more)
        position, is_last, is_alive = left.pop(0)
        raise StepFailed(position, node, "how", is_last, is_alive)

    monkeypatch.setattr(Cluster, "perform", failing)
    with Learner(TOY.adapter, 1) as learning:
        if outcome in (None, "how"):
            assert learning.step(first_steps(learning.table)[0]).failure == outcome
        else:
            with pytest.raises(AdapterFailed, match=outcome):
                learning.step(first_steps(learning.table)[0])
    assert len(conversations) == processes


@pytest.mark.expensive
def test_an_adapter_on_actors_gives_the_results_that_it_gives_here(ray, monkeypatch):
    def figures(**means):
        found = exploration.conform(TOY, Budget(), Means(workers=1, **means))
        return found.verdict, found.exploration.states, found.adapter_calls, found.steps_judged

    remote = learner._RepeatingCluster(TOY.adapter, learner.Event())
    monkeypatch.setattr(learner, "_cluster_of", lambda _: remote)
    with closing(remote.process):
        assert figures(engine="ray") == figures()
    assert "call" in ray.calls


def test_a_campaign_on_actors_gives_the_results_that_it_gives_here(ray, monkeypatch):
    def figures(engine):
        plan = RunSelection(kinds=("partitions", "elections"), walks=1, workers=1, engine=engine)
        return replace(campaign.run_campaign(setup_of("toy"), plan).progress, seconds=0)

    for name in ("_PLAYER", "_SETUP"):
        monkeypatch.setattr(campaign, name, [])
    assert figures("ray") == figures("local")
    (player,) = campaign._PLAYER
    player.close()
    assert ray.calls == ["call", "call"]


@pytest.mark.parametrize(
    ("fields", "verdict", "shortfalls"),
    [
        ({}, "conforms", 0),
        ({"suspected": ("A",)}, "inconclusive", 0),
        ({"unresolved": ("A",)}, "inconclusive", 0),
        ({"exploration": Exploration(verdict="holds")}, "inconclusive", 1),
        ({"exploration": Exploration()}, "inconclusive", 0),
        ({"exploration": Exploration(verdict="holds"), "findings": [FAILED]}, "failed-step", 0),
    ],
)
def test_only_a_complete_exploration_with_a_leader_and_no_doubt_conforms(
    fields, verdict, shortfalls
):
    complete = Exploration(verdict="holds", reached=REACHED)
    result = exploration.Conformance(
        setup=TOY,
        name="",
        hidden=frozenset(),
        judged=(),
        unjudged={},
        **{"engine": "reference", "local_states": 0, "adapter_calls": 0, "exploration": complete}
        | fields,
    )
    assert (result.verdict, len(result.shortfalls)) == (verdict, shortfalls)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("words", "escalates", "tried"),
    [
        ("toy bug=commits-alone", True, ["COMMIT-QUORUM"]),
        ("toy bug=commits-alone", False, []),
        ("toy bug=forgets-vote", True, []),
    ],
)
def test_a_broken_rule_is_escalated_if_that_is_wanted_and_no_property_is_violated(
    words, escalates, tried, monkeypatch
):
    rules = []
    monkeypatch.setattr(exploration, "escalation", lambda rule, *_: rules.append(rule.id))
    bounds = Bounds(servers=2, values=1, only_timeout=(1,), restarts="forgets" in words)
    setup = replace(setup_of(words, bounds, properties=("VoteOncePerTerm",)), escalates=escalates)
    exploration.conform(setup, Budget(), Means(engine="reference", workers=1))
    assert rules == tried


@pytest.mark.parametrize(
    ("features", "lacking", "assumed", "named"),
    [
        ((), ("log", "propose", "restart"), {}, "log, propose"),
        (("check_quorum",), ("quorum_check",), {}, "quorum_check"),
        ((), ("quorum_check", "contact_lost", "transfer"), {}, None),
        (("transfer",), ("transfer_timeout",), {}, None),
        ((), ("transfer",), {"max_transfers": 1}, "transfer"),
        (("transfer",), ("transfer_timeout",), {"transfer_to": 1}, "transfer_timeout"),
    ],
)
def test_liveness_needs_the_timers_that_would_fire(features, lacking, assumed, named):
    reader = reader_of("core check_quorum=true sticky=true transfer=true")
    declared = {"features": features, "provided": reader.init.provided - {*lacking}}
    reader.init = SimpleNamespace(**msgspec.structs.asdict(reader.init) | declared)
    servers = TimedAdapter(SimpleNamespace(table=reader))
    assert not {*servers.offered} & {*lacking}
    if named is None:
        servers.require(Assumptions(**assumed))
    else:
        with pytest.raises(OutsideModel, match=f"does not provide {named}$"):
            servers.require(Assumptions(**assumed))


def reader_of(words):
    with closing(setup_of(words).adapter.start()) as process:
        return StepReader(process.init)


# --- steps ---------------------------------------------------------------------------------------

ONE, STORED = Members(frozenset({1})), PersistentState()
BASE = ObservedState(PersistentState(log=Log((Entry(1, "a"),))), disk=AsyncDisk(STORED))


@pytest.mark.parametrize(
    ("state", "text"),
    [
        ({"role": Follower(in_contact=True)}, "state.in_contact: true, before: nothing"),
        ({"role": Follower(leader=2)}, ""),
        ({"role": LEADER}, 'state.role: "leader", before: "follower"'),
        (
            {"role": replace(LEADER, transferee=2)},
            'state.role: "leader", before: "follower"; state.transferee: 2, before: nothing',
        ),
        (
            {"disk": AsyncDisk(PersistentState(2))},
            "state.disk.durable.current_term: 2, before: 0",
        ),
        ({"disk": AsyncDisk(STORED, (Write(STORED),))}, "state.disk.writes[0]: {"),
        (
            {"persistent": PersistentState(log=Log((Entry(1, "a", ONE),)))},
            "state.log[0].members: {",
        ),
        ({"fingerprint": "é"}, 'fingerprint: "é", before: ""'),
        ({"commit_index": False}, "state.commit_index: false, before: 0"),
    ],
)
def test_a_difference_is_named_by_its_path_in_the_reply(state, text):
    found = difference(AdapterStep(BASE), AdapterStep(replace(BASE, **state)))
    assert found.startswith(text) if text.endswith("{") else found == text


def test_states_with_one_fingerprint_are_told_apart():
    reads = ReadProgress(pending=frozenset(), round=1)
    states = BASE, replace(BASE, reads=reads), replace(BASE, members=ONE)
    plain, *others = map(_describe, states)
    assert plain == "follower of term 0, voted for None, log [1:a], commit 0"
    assert all(each.startswith(f"{plain}, ") for each in others)


@pytest.mark.parametrize("restored", [1, 2, 3, 5])
def test_an_outcome_has_all_of_a_step_and_a_snapshot_among_the_entries(restored):
    applied = tuple(Apply(index, Entry(1, "a")) for index in (2, 3, 4))
    before = replace(BASE, reads=ReadProgress(pending=frozenset({7}), round=1))
    step = AdapterStep(BASE, (), applied, 2, Restore(restored, 1), (ReadReady(7, 4),))
    outcome = outcome_of(before, HeartbeatTimeout(), step, 3)
    assert step_in_outcome(outcome) == step
    assert outcome.outputs.index(step.restored) == sum(it.index <= restored for it in applied)


@pytest.mark.parametrize(
    ("role", "term", "begun"), [*product([LEADER, Follower()], [1, 2], [1, 2])]
)
def test_a_leader_must_count_the_rounds_that_it_sends(role, term, begun):
    fields = message_part(replace(append(source=1), round=2))["fields"]
    sent = AdapterMessage(1, 2, "AppendEntries", json.dumps(fields), "")
    reads = ReadProgress(pending=frozenset(), round=begun)
    step = AdapterStep(ObservedState(PersistentState(term), role, reads=reads), (sent,))
    is_wrong = (role, term, begun) == (LEADER, 1, 1)
    with pytest.raises(AdapterFailed, match="sent round 2") if is_wrong else nullcontext():
        assert outcome_of(BASE, HeartbeatTimeout(), step, 2).messages == (sent,)
