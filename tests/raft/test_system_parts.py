"""The stored runs, the verdicts on mutants, and the least and most that each setting accepts."""

from dataclasses import replace
from itertools import combinations, permutations, product
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.kernel.checkpoints import Checkpoints
from model_check.kernel.counterexample import replay
from model_check.kernel.explore import Exploration
from model_check.kernel.monitor import Violation
from model_check.liveness import topology
from model_check.liveness.assumptions import MOST_SERVERS, Assumptions
from model_check.liveness.dead_ends import find_dead_ends
from model_check.liveness.reconfigurations import Reconfigurations, parse_configurations
from model_check.liveness.search import check_liveness
from model_check.liveness.servers import TimedCore
from model_check.liveness.topology import Topology
from model_check.raft import mutant_run
from model_check.raft.bounds import Bounds, following
from model_check.raft.check import Means, Setup, check
from model_check.raft.identity import code_identity
from model_check.raft.json_actions import ReportError, decode_action, encode_action
from model_check.raft.monitored import core_steps
from model_check.raft.most_general import Forged, most_general_steps, most_general_system
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs import replays, stored
from model_check.raft.system import RaftNode
from raft_ref import ElectionTimeout, NodeState, PersistentState, Receive, Transition
from raft_ref.disk import WriteCompleted
from spec.most_general.scope import Scope
from tests.regenerate.kept_runs import encode_kept
from tests.support.observed_steps import request_vote

# --- stored runs ---------------------------------------------------------------------------------

MESSAGE = request_vote(source=1)
ACTIONS = Occur(2, ElectionTimeout()), Occur(1, WriteCompleted()), Deliver(MESSAGE), Lose(MESSAGE)


def test_each_stored_run_is_written_as_it_was_read():
    for name, actions in stored._stored().items():
        assert [*map(encode_kept, stored.kept_actions(name))] == actions, name


def test_each_kind_of_action_is_read_as_it_was_written():
    forged = Deliver(Forged(3, MESSAGE), 2)
    for action in (*ACTIONS, forged, Occur(1, ElectionTimeout(), 1)):
        assert stored._decode(encode_kept(action), "$") == action
    for action in ACTIONS:
        assert decode_action(encode_kept(action), "$", 2) == action
        assert encode_action(action) == encode_kept(action)
    with pytest.raises(ReportError, match=r"at \$: there is no server 2"):
        decode_action(encode_action(ACTIONS[0]), "$", 1)


@pytest.mark.parametrize("change", [{"expected": ("Other",)}, {"id": "quorum-is-half"}])
def test_a_stored_run_that_shows_something_else_is_stale(change, monkeypatch):
    bug = MUTANTS["vote-not-persisted"]
    assert replays.run_of_mutant(bug).violation.property in bug.expected
    monkeypatch.setattr(type(bug), "violable", bug.violable)
    monkeypatch.setattr(
        replays,
        "kept_actions",
        lambda it: stored.kept_actions(bug.id)[: None if it == bug.id else 1],
    )
    with pytest.raises(LookupError, match="no kept run leads"):
        replays.run_of_mutant(replace(bug, **change))


def test_the_core_survives_each_fixed_run():
    for fixed in replays.FIXED_RUNS.values():
        run = fixed.taken()
        assert (run.violation, run.not_enabled, len(run.moments) > 10) == (None, None, True)


def test_the_steps_of_a_run_have_its_events():
    timeout, lost = Occur(1, ElectionTimeout()), Lose(replace(MESSAGE, destination=3))
    run = replay(Setup(bounds=Bounds(), network="fifo").system(), [timeout, lost, Deliver(MESSAGE)])
    expected = [(1, timeout.event), None, (2, Receive(MESSAGE))]
    assert [it and (it.node, it.event) for it in core_steps(run.moments)] == expected
    first, _, last = run.moments
    moments = first, replace(last, action=Deliver(Forged(3, MESSAGE)))
    assert [(it.node, it.event) for it in most_general_steps(moments)] == expected[::2]


@pytest.mark.parametrize(
    "settings", [{}, {"asynchronous_disks": True}, {"rounds": 1, "leases": True}]
)
def test_a_most_general_system_has_the_disks_clocks_and_limits_of_its_scope(settings):
    system = most_general_system(Scope(servers=2, **settings), ())
    assert hasattr(system.initial().nodes[0].server, "disk") == ("asynchronous_disks" in settings)
    assert (type(system.monitor).__name__ == "DiskMonitor") == ("asynchronous_disks" in settings)
    assert len(system.initial().memory) == (2 if "leases" in settings else 0)


# --- mutants -------------------------------------------------------------------------------------

MAIN, AUXILIARY, OTHER = "ElectionSafety", *mutant_run.AUXILIARY[:2]


@pytest.mark.parametrize(
    ("kind", "found", "without", "verdict", "killed_by", "tripped"),
    [
        ("bug", [MAIN], None, "killed", MAIN, ()),
        ("bug", ["holds"], None, "survived", None, ()),
        ("bug", [AUXILIARY, MAIN], None, "killed", MAIN, (AUXILIARY,)),
        ("bug", [AUXILIARY, OTHER, "holds"], None, "killed", AUXILIARY, (AUXILIARY, OTHER)),
        ("bug", [AUXILIARY, "inconclusive"], None, "inconclusive", None, (AUXILIARY,)),
        ("bug", [AUXILIARY], MAIN, "killed", AUXILIARY, ()),
        ("bug", ["holds"], OTHER, "survived", None, ()),
        ("control", ["holds"], None, "control", None, ()),
        ("control", [AUXILIARY, "holds"], None, "control", AUXILIARY, (AUXILIARY,)),
        ("control", [MAIN], None, "killed", MAIN, ()),
    ],
)
def test_an_auxiliary_violation_decides_only_if_no_other_follows(
    kind, found, without, verdict, killed_by, tripped, monkeypatch
):
    asked = []

    def checking(setup, _, means, __):
        name = found[len(asked)]
        asked.append(({*setup.properties}, means.eager))
        if name in ("holds", "inconclusive"):
            return SimpleNamespace(exploration=Exploration(verdict=name))
        violation = Violation(name, "")
        return SimpleNamespace(exploration=Exploration(verdict="violated", violation=violation))

    monkeypatch.setattr(mutant_run, "check", checking)
    bug, every = MUTANTS["vote-not-persisted"], mutant_run.PROPERTY_NAMES
    monkeypatch.setattr(type(bug), "violable", every[:-1])
    run = mutant_run.run_mutant(replace(bug, kind=kind, eager=False), without=without)
    assert (run.verdict, run.killed_by, run.tripped) == (verdict, killed_by, tripped)
    assert 0 < run.seconds < 60
    first = {*every} - {without} if without else {*every[:-1]}
    assert asked == [(first - {*tripped[:n]}, n > 0 or without == MAIN) for n in range(len(found))]


@pytest.mark.parametrize(
    ("own", "more"),
    [
        (None, []),
        ("a-mutant", []),
        ("json.tool:x", ["json.tool"]),
        ("none:x", []),
        (f"{__file__}:x", [__file__]),
    ],
    ids=["core", "mutant", "module", "no module", "file"],
)
def test_the_identity_of_a_check_has_the_core_and_the_users_code(own, more):
    named = [each.removeprefix("the digest of ") for each in code_identity(own)]
    assert [each for each in named if not each.startswith("raft_ref/")] == more
    assert {"raft_ref/node.py", "raft_ref/extensions/leases.py"} <= {*named}
    assert "raft_ref/__init__.py" not in named


def test_checkpoints_need_the_compiled_engine(tmp_path):
    means = Means(engine="reference", checkpoints=Checkpoints(tmp_path))
    with pytest.raises(ValueError, match="need the compiled engine"):
        check(Setup(bounds=Bounds(servers=1)), means=means)


# --- settings ------------------------------------------------------------------------------------

ASYNC = {"disk": "async", "membership": "single"}


@pytest.mark.parametrize(
    ("kind", "accepted", "refused"),
    [
        (Bounds, {"only_timeout": (1, 3)}, {"only_timeout": (0,)}),
        (Bounds, {"only_timeout": (3,)}, {"only_timeout": (4,)}),
        (Bounds, {"voters": 3}, {"voters": 4}),
        (Bounds, {"configurations": ("1+2+3",)}, {"configurations": ("1+4",)}),
        (Bounds, {"configurations": ("1",)}, {"configurations": ("0",)}),
        (Bounds, {"script": ("timeout 3",)}, {"script": ("timeout 4",)}),
        (Bounds, {"script": ("timeout 1",)}, {"script": ("timeout 0",)}),
        (Bounds, {"script": ("reads",)}, {"script": ("reed 1",)}),
        (Bounds, {"disk": "async", "servers": 2}, {"disk": "async", "servers": 1}),
        (Bounds, ASYNC | {"voters": 2}, ASYNC | {"voters": 1}),
        (Bounds, {"disk": "async", "voters": 1}, ASYNC | {"configurations": ("2",)}),
        (Assumptions, {"servers": MOST_SERVERS}, {"servers": MOST_SERVERS + 1}),
        (Assumptions, {"servers": 1}, {"servers": 0}),
        (Assumptions, {"transfer_to": 3}, {"transfer_to": 4}),
        (Assumptions, {"dead": "1-3"}, {"dead": "1-4"}),
        (Assumptions, {"flaky": "3"}, {"flaky": "4"}),
        (Assumptions, {"dead_before": "1>2, 2>1"}, {"dead_before": "1>1"}),
        (Assumptions, {"members": "1+L3"}, {"members": "L3"}),
        (Assumptions, {"members": "1,2,1"}, {"members": "1,1"}),
        (Assumptions, {"members": "3+L1"}, {"members": "1+L1"}),
    ],
)
def test_a_setting_is_refused_just_beyond_its_range(kind, accepted, refused):
    kind(**accepted)
    with pytest.raises(ValueError):  # noqa: PT011 - the words are tested with the commands
        kind(**refused)


def test_the_bounds_of_a_script_are_the_least_that_allow_it():
    bounds = following("timeout 1, request 1, request 2, change 1, restart 2, changes")
    assert (bounds.max_term, bounds.max_log, bounds.values) == (1, 3, 1)
    assert (bounds.heartbeats, bounds.restarts) == (False, True)


SINGLE, JOINT = "single_server_changes", "joint_consensus"


@pytest.mark.parametrize("members", ["fixed", "1+2,1", "1+2,1+2+L3", "1+2,1+3"])
@pytest.mark.parametrize(
    "features", [(), (SINGLE,), (JOINT,), (SINGLE, JOINT), ("members_on_apply",)]
)
def test_a_change_is_joint_only_if_it_has_to_be(members, features):
    configurations = parse_configurations(3, members)
    changed = len(configurations[0].voters ^ configurations[1].voters) if configurations else 0
    is_joint, can_change = changed > (SINGLE in features), bool({SINGLE, JOINT} & {*features})
    if (can_change and (JOINT in features or not is_joint)) if configurations else not features:
        operator = Reconfigurations(configurations, frozenset(features))
        requests = [operator.request(each + 1).members for each in range(operator.count)]
        assert [bool(each.outgoing) for each in requests] == [is_joint] * bool(configurations)
    else:
        with pytest.raises(ValueError, match="need"):
            Reconfigurations(configurations, frozenset(features))


def test_what_a_topology_says_follows_from_its_links():
    links = [*permutations((1, 2, 3), 2)]
    for dead in (frozenset(each) for size in range(7) for each in combinations(links, size)):
        text, working = str(Topology(3, dead)), {*links} - dead
        assert Topology.parse(3, text).dead == dead
        assert text.count(">") == sum(each[::-1] in working for each in dead)
        both_ways = {each for each in working if each[::-1] in working}
        for kind, members in product(("dead", "flaky"), ("fixed", "1+2+3,1+2")):
            assumed = Assumptions(**{kind: text}, members=members, transfer_to=1)
            is_connected = bool(both_ways) if members == "fixed" else (1, 2) in both_ways
            assert assumed.has_connected_quorums == is_connected
            assert assumed.is_target_cut_off == any(1 in each for each in dead)


@pytest.mark.parametrize("sample", [0, 2, 99])
def test_the_most_servers_get_all_symmetric_topologies_and_a_sample(sample, monkeypatch):
    every, words = topology.chosen_topologies(3, sample, 0)
    assert words.startswith(f"the {len(every)} of all 16 ")
    monkeypatch.setattr(topology, "MOST_ENUMERATED", 3)
    chosen, words = topology.chosen_topologies(3, sample, 0)
    symmetric = [each for each in every if ">" not in str(each)]
    drawn = [each for each in every if each in chosen and each not in symmetric]
    assert (chosen, len(drawn)) == (symmetric + drawn, min(sample, len(every) - 3))
    assert words.endswith(f"and {len(drawn)} of the {len(every) - 3} asymmetric ones (seed 0)")
    with pytest.raises(ValueError, match="too many"):
        topology.chosen_topologies(4, sample, 0)


# --- outside the model of liveness ---------------------------------------------------------------


@pytest.mark.parametrize(
    ("later", "words"),
    [
        (lambda term: term + 2, "several new terms in one step"),
        (lambda term: 1 - term, "term decreases"),
        (lambda term: 1 // term, "a failed step of S1"),
        (lambda term: interrupt(), "an interrupt"),
    ],
)
def test_servers_outside_the_model_are_never_live(later, words):
    def timing_out(_, state, __):
        return Transition(NodeState(PersistentState(later(state.current_term))), ())

    servers = TimedCore(2, ())
    servers.node = RaftNode(servers.node.bounds, timing_out)
    result = check_liveness(servers, Assumptions(servers=2))
    assert (result.verdict, words in result.stopped_by) == ("inconclusive", True)
    assert 0 < result.seconds < 60


def interrupt():
    raise KeyboardInterrupt


@pytest.mark.parametrize(
    ("effect", "words"),
    [(ValueError("no"), "a failed step: ValueError: no"), (KeyboardInterrupt, "an interrupt")],
)
def test_a_search_for_dead_ends_that_is_cut_off_shows_nothing(effect, words, monkeypatch):
    monkeypatch.setattr(RaftNode, "step", Mock(side_effect=effect))
    result = find_dead_ends(Setup(bounds=Bounds(servers=1)))
    assert (result.verdict, result.stopped_by) == ("inconclusive", words)
