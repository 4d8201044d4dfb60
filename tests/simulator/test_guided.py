"""Guided runs: they are runs of the kernel's systems, find bugs, and are shortened."""

import sys
from contextlib import closing
from dataclasses import replace
from random import Random

import pytest

from model_check.kernel.counterexample import replay
from model_check.kernel.monitor import TOTALITY
from model_check.plan.features import ALL_FEATURES, features_in
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants import MUTANTS
from model_check.raft.situations import Situation, situation_of, state_class_of
from model_check.simulator.choosers.environment import RARE, Environment
from model_check.simulator.choosers.rates import draw_rates
from model_check.simulator.choosers.requests import random_event
from model_check.simulator.core import MEMBERSHIP, CoreServers, Swarm, bounds_with
from model_check.simulator.guided.search import MOST_IDLE, GuidedSearch
from model_check.simulator.rarity import Rarity
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import Servers
from model_check.simulator.shorten import shortened
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.servers.shortcuts import Shortcuts
from model_check.stepped.setup import AdapterSetup
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    Compact,
    ElectionTimeout,
    Entry,
    LeaseExpired,
    Members,
    Receive,
    Restart,
    Send,
    step,
)
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID
from tests.support import in_process
from tests.support.deadlines import out_of_time_when
from tests.support.observed_steps import (
    LEADER,
    append,
    compacted,
    request_vote,
    server,
    snapshot,
    success,
    vote,
)
from tests.support.paths import PEERS
from tests.support.simulated_servers import core, only
from tests.support.sizes import each_value_once, sized

A, B = Entry(1, "a"), Entry(2, "b")


def random_run(servers, seed, moves=120):
    chance = Random(seed)  # noqa: S311 - no secret
    run = Run(servers.drawn(chance))
    environment = Environment(run, draw_rates(chance), chance, lambda *_: chance.randrange(40))
    while len(run.moves) < moves and run.violated is None:
        for move in environment.moves():
            if (taken := run.take(move)) is not None:
                environment.notice(taken, chance.randrange(2 * RARE))
    return run


# --- situations ----------------------------------------------------------------------------------

TWO = server(term=2, log=(A, B), commit=1)
LEADS = replace(TWO, role=LEADER)


@pytest.mark.parametrize(
    ("state", "event", "text"),
    [
        (TWO, Restart(), "Restart at follower"),
        (TWO, Compact(2), "Compact (uncommitted) at follower"),
        (TWO, Compact(1), "Compact (within the log) at follower"),
        (TWO, Receive(vote(1)), "RequestVoteReply (earlier term, granted) at follower"),
        (TWO, Receive(request_vote(3, (2, 2))), "RequestVote (later term, equal log) at follower"),
        (LEADS, Receive(success(1, 2)), "acknowledgement (same term, committed) at leader"),
        (LEADS, Receive(success(2, 2)), "acknowledgement (same term, end of the log) at leader"),
        (LEADS, Receive(success(3, 2)), "acknowledgement (same term, beyond the log) at leader"),
        (TWO, Receive(append(term=2)), "heartbeat (same term, within the log) at follower"),
        (
            compacted(TWO, 1),
            Receive(snapshot(2, 3, term=3)),
            "InstallSnapshot (later term, mismatch) at follower with snapshot",
        ),
    ],
)
def test_a_situation_names_relations_and_no_numbers(state, event, text):
    assert str(situation_of(state_class_of(state, has_reads=False), state, event)) == text


def test_a_situation_includes_one_with_less_that_is_pending():
    plain = Situation("leader", "Restart", "", "", ("read",))
    more = plain._replace(pending=("read", "write"))
    assert (more.includes(plain), plain.includes(more)) == (True, False)
    assert not more._replace(role="follower").includes(plain)


# --- runs ----------------------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize("network", ["replayable", "once", "fifo"])
@pytest.mark.parametrize(("servers", "voters"), [(1, None), (3, None), (4, 2)])
@pytest.mark.parametrize("seed", range(sized(1, full=3)))
@each_value_once
def test_every_run_is_one_of_the_kernels_system(network, servers, voters, seed):
    run = random_run(core(servers=servers, voters=voters, network=network), f"{network}{seed}")
    again = replay(run.servers.setup.system(), [each.action for each in run.moves])
    assert (run.violated, again.violation, again.not_enabled) == (None, None, None)
    assert [each.persistent for each in again.last] == [each.persistent for each in run.states]


@pytest.mark.expensive
@pytest.mark.parametrize("seed", range(sized(1, full=4)))
def test_no_server_times_out_before_a_lease_that_depends_on_it_has_expired(seed):
    run = random_run(core({"lease_reads"}, required=True), seed, moves=200)
    again = replay(run.servers.setup.system(), [each.action for each in run.moves])
    assert (run.violated, again.not_enabled) == (None, None)


def test_a_copy_of_a_run_is_not_changed_by_the_run():
    run = random_run(core(()), 0, moves=0)
    copy = run.copy()
    run.take(RunMove(1, ElectionTimeout()))
    assert (len(run.pending), copy.pending, copy.moves) == (2, [], [])
    assert copy.states == [*run.servers.initial] != run.states


@pytest.mark.expensive
def test_the_same_seed_gives_the_same_runs_and_another_seed_others():
    def situations(seed):
        search = GuidedSearch(core(), seed)
        assert search.violating_run(sized(100, full=300)) is None
        return search.coverage.situations

    assert situations("a") == situations("a") != situations("b")


def test_runs_draw_every_feature_and_only_those_that_go_together():
    chance, servers = Random(0), core(servers=4)  # noqa: S311 - no secret
    drawn = [features_in(servers.drawn(chance).setup.bounds) for _ in range(60)]
    assert frozenset().union(*drawn) == ALL_FEATURES
    assert not frozenset.intersection(*drawn)
    assert any(map(MEMBERSHIP.isdisjoint, drawn))
    lacking = frozenset({"auto_leave", "members_on_apply", "async_disk"})
    assert features_in(bounds_with(Bounds(servers=1), lacking)) == set()


def test_a_search_ends_even_if_nothing_can_happen():
    servers = core(())
    servers.drawn, servers.events = lambda _: servers, frozenset()
    attempts = []
    search = GuidedSearch(servers, "0", before_each=lambda: attempts.append(None))
    assert (search.violating_run(400), search.coverage.steps) == (None, 0)
    assert len(attempts) == MOST_IDLE * search.coverage.runs


def test_a_step_is_as_rare_as_its_rarest_detail():
    rarity, restart = Rarity(), Situation("leader", "Restart", "", "", ())
    for details in ("ab", "ab", "cd"):
        rarity.add((restart, tuple(details)))
    assert [rarity.count((restart, tuple(each))) for each in ("ab", "ad", "ax")] == [2, 1, 0]
    assert rarity.count((restart._replace(pending=("read",)), ("a",))) == 0
    assert rarity.count((restart._replace(role="follower"), ("a",))) == 0


@pytest.mark.parametrize(("count", "expected"), [(RARE - 1, [3, 3]), (RARE, [])])
def test_after_a_rare_step_a_rare_delivery_and_a_rare_restart_go_first(count, expected):
    def frequency(run, move):
        is_wanted = move.node == 3 and (move.event == Restart() or move.sent_message in run.pending)
        return count if is_wanted and len(run.moves) < 3 else 100

    run, chance = Run(core(())), Random(0)  # noqa: S311 - no secret
    environment = Environment(run, replace(only("heal"), curiosity=1), chance, frequency)
    environment.notice(run.take(RunMove(1, ElectionTimeout())), 0)
    for move in (move for _ in range(2) for move in environment.moves()):
        run.take(move)
    assert [each.node for each in run.moves[1:]] == expected


@pytest.mark.parametrize("event", [LeaseExpired(1), ChangeRequest(Members(frozenset()))])
def test_only_a_core_gets_events_that_the_adapter_protocol_rules_out(event):
    servers = core({"lease_reads", "joint_consensus"}, required=True)
    assert [each.event for each in Run(servers).moves_for(1, event)] == [event]
    servers.takes_any_event = Servers.takes_any_event
    assert [*Run(servers).moves_for(1, event)] == []


def test_requested_changes_include_those_that_are_nearly_adjacent():
    chance, features = Random(0), {"joint_consensus"}  # noqa: S311 - no secret
    state = core(features, required=True).initial[0]
    drawn = {
        random_event(ChangeRequest, state, range(1, 4), features, chance).members
        for _ in range(200)
    }
    assert {len(each.outgoing) for each in drawn} >= {0, 2, 3}
    assert any(each.voters & each.learners for each in drawn)


def test_healing_without_a_leader_asks_nobody_for_a_heartbeat():
    run, chance = Run(core(())), Random(0)  # noqa: S311 - no secret
    run.take(RunMove(1, ElectionTimeout()))
    environment = Environment(run, only("heal"), chance, lambda *_: 0)
    assert [move for _ in range(4) for move in environment.moves()] == []


@pytest.mark.parametrize(("servers", "is_asked"), [(1, True), (3, False)])
def test_only_a_leader_gets_requests_as_it_is_cut_off(servers, is_asked):
    def moves(seed):
        run, chance = Run(core((), servers=servers)), Random(seed)  # noqa: S311 - no secret
        rates = replace(only("heal"), aims={"elected": (1, ["cut_off"])})
        rates.aims["restarted"] = rates.aims["elected"]
        environment = Environment(run, rates, chance, lambda *_: 0)
        environment.notice(run.take(RunMove(1, ElectionTimeout())), RARE)
        if servers > 1:
            environment.notice(run.take(RunMove(1, Restart())), RARE)
        return [*environment.moves()]

    assert any(map(moves, range(8))) == is_asked


def test_most_partitions_cut_one_server_off_from_both_others():
    def receivers(seed):
        chance = Random(seed)  # noqa: S311 - no secret
        run = Run(core(()))
        rates = only("partition")
        environment = Environment(run, rates, chance, lambda *_: 0)
        run.take(RunMove(1, ElectionTimeout()))
        assert [*environment.moves()] == []
        environment.set_rates(replace(rates, delivery=1, reordering=1))
        return len(
            {move.node for _ in range(12) for move in environment.moves() if move.sent_message}
        )

    assert sum(receivers(seed) < 2 for seed in range(40)) > 20


# --- findings ------------------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize(
    "bug",
    ["vote-without-log-check", "vote-not-persisted", "follower-answers-read", "commit-by-half"],
)
def test_a_bug_is_found_and_its_run_shortened(bug):
    mutant = MUTANTS[bug]
    servers = core(mutant.bounds.features, servers=mutant.bounds.servers, mutant=bug)
    run = GuidedSearch(servers, "0").violating_run(2000)
    shortest = shortened(run)
    assert (shortest.violated, len(shortest.moves) <= 14) == (run.violated, True)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "bug"),
    [
        ("ElectionSafety", "vote-forgets-voted-for"),
        ("LogMatching", "entry-with-term-of-last"),
        ("MonotonicTerm", "term-persisted-with-vote-only"),
    ],
)
def test_each_form_of_property_is_checked(name, bug):
    others = frozenset({*PROPERTY_NAMES, *RULES_BY_ID} - {name})
    run = GuidedSearch(core((), mutant=bug, ignored=others), "0").violating_run(4000)
    again = replay(run.servers.setup.system(), [each.action for each in run.moves])
    assert run.violated == again.violation.property == name
    assert len(again.moments) == len(run.moves)


def test_shortening_turns_off_the_features_that_the_bug_does_not_need():
    swarm = Swarm(features=frozenset({"noop", "snapshots", "single_server_changes"}))
    setup = Setup(bounds=Bounds(), mutant="vote-not-persisted")
    servers = CoreServers(setup, swarm, swarm.features)
    servers.drawn = lambda _: servers
    shortest = shortened(GuidedSearch(servers, "0").violating_run(2000))
    assert (shortest.servers.setup.bounds.features, len(shortest.moves)) == (set(), 3)


def test_shortening_goes_on_after_a_feature_that_the_bug_needs():
    swarm = Swarm(features=frozenset({"read_index", "snapshots"}))
    setup = Setup(bounds=Bounds(), mutant="follower-answers-read")
    servers = CoreServers(setup, swarm, swarm.features)
    servers.drawn = lambda _: servers
    shortest = shortened(GuidedSearch(servers, "0").violating_run(2000))
    assert shortest.servers.setup.bounds.features == {"read_index"}


def test_an_interrupted_shortening_keeps_a_violating_run():
    run = GuidedSearch(core((), mutant="vote-not-persisted"), "0").violating_run(2000)
    deadline = out_of_time_when("shortening the run")
    kept = shortened(run, deadline)
    assert (kept.violated, len(kept.moves)) == (run.violated, len(run.moves))
    assert deadline.ended is not None


def raising(config, state, event):
    if isinstance(event, ClientRequest) and state.log.entries:
        raise KeyError(event.command)
    return step(config, state, event)


def test_an_exception_of_the_core_is_a_finding():
    run = GuidedSearch(core((), servers=1, core=f"{__name__}:raising"), "0").violating_run(500)
    assert (run.violated, len(shortened(run).moves)) == (TOTALITY, 3)


def misaddressing(config, state, event):
    taken = step(config, state, event)
    others = [each for each in taken.outputs if not isinstance(each, Send)]
    sends = [each for each in taken.outputs if isinstance(each, Send)]
    astray = [Send(replace(each.message, destination=9)) for each in sends]
    return replace(taken, outputs=(*others, *astray))


def test_a_message_to_a_server_that_does_not_exist_is_a_finding():
    run = Run(core((), core=f"{__name__}:misaddressing"))
    run.take(RunMove(1, ElectionTimeout()))
    again = replay(run.servers.setup.system(), [each.action for each in run.moves])
    assert run.violated == again.violation.property == TOTALITY
    assert "9" in str(again.violation)


# --- adapters ------------------------------------------------------------------------------------


@pytest.fixture
def toy(monkeypatch):
    monkeypatch.setattr(Adapter, "start", in_process.start)

    def setup(bug=None):
        command = sys.executable, str(PEERS / "toy/adapter.py")
        options = (("bug", bug),) if bug else ()
        adapter = Adapter(command=command, servers=3, options=options, step_timeout=60)
        return AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))

    return setup


@pytest.mark.expensive
def test_a_correct_implementation_is_not_accused_and_its_runs_are_extended(toy):
    with closing(AdapterServers(toy())) as servers:
        search = GuidedSearch(servers, "0")
        assert search.violating_run(600) is None
    assert search.coverage.runs > 600 // 150
    assert {"election", "commit"} <= search.coverage.milestones.keys()


@pytest.mark.expensive
def test_a_finding_is_confirmed_on_a_new_process(toy):
    with closing(AdapterServers(toy("ignores-logs"))) as servers:
        run = shortened(GuidedSearch(servers, "0").violating_run(2000))
    finding = confirmed(toy("ignores-logs"), run)
    assert (finding.breach.rule.id, len(finding.run.moments) < 10) == ("VOTE-UP-TO-DATE", True)
    with pytest.raises(AdapterFailed, match="violated VOTE-UP-TO-DATE, but not on a new process"):
        confirmed(toy(), run)


def test_servers_that_do_not_repeat_a_run_are_the_adapters_fault(toy):
    with closing(AdapterServers(toy())) as servers:
        run = Run(servers)
        run.take(RunMove(2, ElectionTimeout()))
        assert run.resume().states == run.states
        run.moves.append(run.moves[0])
        with pytest.raises(AdapterFailed, match="same events, server 2 is in another state"):
            run.resume()


@pytest.mark.expensive
def test_shortcuts_give_the_same_runs_with_fewer_requests(toy, monkeypatch):
    def searched(shortcuts):
        requests.clear()
        with closing(AdapterServers(toy(), shortcuts=shortcuts)) as servers:
            search = GuidedSearch(servers, "0")
            assert search.violating_run(500) is None
        return search.coverage, sum(requests)

    def counting(cluster, servers, events):
        requests.append(len(events))
        return repeat(cluster, servers, events)

    requests, repeat = [], Cluster.repeat
    monkeypatch.setattr(Cluster, "repeat", counting)
    (exact, many), (abridged, few) = searched(False), searched(True)
    assert exact == abridged
    assert 0 < few < 0.7 * many


def test_a_shortcut_is_the_shortest_way_that_was_seen():
    shortcuts = Shortcuts(["a", "a"])
    for before, event, after in ("a1b", "b2b", "b3c", "c4a", "c5d", "a6d", "d7e"):
        shortcuts.add(2, before, event, after)
    assert ["".join(shortcuts.to(2, each)) for each in "abcde"] == ["", "1", "13", "6", "67"]
    assert shortcuts.to(1, "a") == []


@pytest.mark.expensive
@pytest.mark.parametrize(("small_steps", "has_burst"), [(0, True), (10**6, False)])
def test_later_runs_draw_the_size_of_a_burst(small_steps, has_burst, monkeypatch):
    monkeypatch.setattr("model_check.simulator.guided.search.SMALL_STEPS", small_steps)
    monkeypatch.setattr("model_check.simulator.guided.search.BURST_SHARE", 1)
    monkeypatch.setattr("model_check.simulator.guided.search.draw_size", lambda *_: 65)
    search = GuidedSearch(core(()), "0")
    assert search.violating_run(700) is None
    assert (search.coverage.extent.longest_log >= 65) == has_burst
