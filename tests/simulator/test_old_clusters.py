"""Runs that begin with high terms and indexes, on the core and behind an adapter."""

from contextlib import closing
from dataclasses import replace
from random import Random

import pytest

from model_check.core_check.report import parse_report, report
from model_check.explain.pytest_file import as_pytest
from model_check.explorer.address import RunAddress, cluster_of, parse_address
from model_check.explorer.answers import ExplorerPages
from model_check.explorer.schedules import on_core
from model_check.kernel.counterexample import replay
from model_check.output.report import as_json
from model_check.plan.core import CoreSubject
from model_check.raft.age import ClusterAge, age_of, aged
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.ages import BOUNDARIES, FARTHEST, crossings, distance, draw_age
from model_check.simulator.core import CoreServers, Swarm
from model_check.simulator.guided.search import GuidedSearch
from model_check.simulator.healing.phase import heal
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened
from model_check.simulator.stabilize import stabilizing, take_moves
from model_check.stepped.confirming.signatures import signatures_of
from model_check.stepped.protocol.old_start import AgeRefused
from model_check.stepped.protocol.schedule import parse_schedule, write_schedule
from model_check.stepped.schedules.interpreter import play_schedule
from model_check.stepped.schedules.parser import ScheduleError, parse_text_schedule
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.setup import schedule_of
from raft_ref import (
    ClientRequest,
    Compact,
    ElectionTimeout,
    Log,
    NodeState,
    Restart,
    Transition,
    step,
)
from spec.properties import PROPERTY_NAMES
from tests.support import age_bugs
from tests.support.conversations import setup_of

HIGH = ClusterAge(term=2**32 - 2, index=2**48 - 2)
WRAPS = f"{age_bugs.__file__}:restart"
TIMEOUT, REQUEST = ElectionTimeout(), ClientRequest("v1")


def core(age, features=("snapshots",), **setup):
    on = frozenset(features)
    setup = Setup(bounds=Bounds(), properties=PROPERTY_NAMES, age=age, **setup)
    return CoreServers(setup, Swarm(features=on), on)


def after(servers, *events):
    """Each event occurs at S1, and then all messages arrive."""
    run = Run(servers).resume()
    for event in events:
        take_moves(run, run.moves_for(1, event), limit=1)
        take_moves(run, stabilizing(run, run.nodes), limit=100)
    return run


def test_all_boundaries_and_distances_are_drawn():
    chance = Random(0)  # noqa: S311 - no secret
    ages = [draw_age(chance) for _ in range(1000)]
    for numbers in ({it.term for it in ages} - {1}, {it.index for it in ages} - {2}):
        assert {each + distance(each) for each in numbers} == {*BOUNDARIES}
        assert {*map(distance, numbers)} == {*range(1, FARTHEST + 1)}


def test_a_search_finds_a_bug_of_age():
    mutant = f"{age_bugs.__file__}:append_entries_for"
    on = frozenset({"snapshots"})
    servers = CoreServers(Setup(bounds=Bounds(), mutant=mutant), Swarm(features=on, required=on))
    runs = (GuidedSearch(servers, str(seed)).violating_run(20) for seed in range(200))
    assert next(filter(None, runs)).violated == "APPEND-TRUTHFUL"


def test_a_core_without_snapshots_has_only_a_high_term():
    assert age_of(core(HIGH).initial) == HIGH
    assert age_of(core(HIGH, ()).initial) == ClusterAge(term=HIGH.term)
    assert core(replace(HIGH, term=1), ()).initial[0] == NodeState()


def test_a_cluster_in_term_0_has_no_age_wherever_its_log_begins():
    assert age_of([NodeState().with_log(Log((), 1000, 0))]) is None


def test_only_a_server_at_a_boundary_has_its_detail():
    start = ClusterAge(term=254, index=997)
    states = (aged(NodeState(), ClusterAge(term=254 + it, index=997 + it)) for it in (0, 2, 4))
    at_both = [("term at a boundary", False), ("log at a boundary", True)]
    assert [[*crossings(start, each)] for each in states] == [[], at_both, []]


@pytest.mark.parametrize("boundary", [2**16, 2**64])
def test_the_core_crosses_a_boundary_and_heals(boundary):
    features = "snapshots", "async_disk", "noop", "read_index", "joint_consensus", "pipelining"
    servers = core(ClusterAge(term=boundary - 1, index=boundary - 2), features)
    run = after(servers, TIMEOUT, REQUEST, Compact(boundary), Restart())
    assert (run.violated, run.states[0].log.base) == (None, (boundary, boundary))
    healing = heal(run, frozenset())
    assert (healing.run.violated, healing.undecided) == (None, None)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("mutant", "age"),
    [
        ("vote-not-persisted", None),
        (WRAPS, ClusterAge(term=2**16)),
        (f"{age_bugs.__file__}:append_entries_for", ClusterAge(term=1, index=2**32)),
    ],
    ids=["any age", "term", "index"],
)
def test_a_finding_is_only_as_old_as_it_must_be(mutant, age):
    run = after(core(HIGH, mutant=mutant), TIMEOUT, Restart())
    short = shortened(run)
    assert (short.label, short.servers.setup.age) == (run.label, age)


def failing_with_a_snapshot(config, state, event):
    assert not (isinstance(event, ClientRequest) and state.log.snapshot_index)
    return step(config, state, event)


def test_a_bug_that_needs_any_snapshot_is_shown_in_a_new_cluster():
    short = shortened(after(core(HIGH, core=f"{__name__}:failing_with_a_snapshot"), REQUEST))
    assert (short.violated, short.servers.setup.age) == ("Totality", None)
    assert [each.event for each in short.moves[-2:]] == [Compact(1), REQUEST]


def wrapping_at_64_bits(config, state, event):
    taken = step(config, state, event)
    return Transition(NodeState()) if taken.state.current_term == 2**64 else taken


@pytest.mark.expensive
def test_a_finding_begins_just_below_its_boundary_in_every_form():
    servers = core(ClusterAge(term=2**64 - 3), core=f"{__name__}:wrapping_at_64_bits")
    short = shortened(after(servers, *[TIMEOUT, Restart()] * 3))
    assert (len(short.moves), short.servers.setup.age) == (1, ClusterAge(term=2**64 - 1))
    result = CoreSubject().confirmed(short).counterexample
    setup, actions, _ = parse_report(as_json(report(result)))
    assert replay(setup.system(), actions).violation.property == "MonotonicTerm"
    address = parse_address(str(RunAddress(cluster=cluster_of(setup))))
    assert address.cluster.setup().age == setup.age
    exec(as_pytest(setup, result.counterexample), test := {})  # noqa: S102 - our own output
    with pytest.raises(AssertionError):
        test["test_monotonic_term"]()


# --- adapters ----------------------------------------------------------------------------------


@pytest.mark.parametrize("shortcuts", [False, True])
def test_runs_of_several_ages_share_a_process(shortcuts, conversations):
    with closing(AdapterServers(setup_of("core snapshots=true"), shortcuts=shortcuts)) as servers:
        runs = [after(servers.aged(age), TIMEOUT) for age in (HIGH, None)]
        for run, index in zip(map(Run.resume, runs), (HIGH.index, 0), strict=True):
            take_moves(run, run.moves_for(1, REQUEST), limit=1)
            assert (run.violated, run.states[0].log.last_index) == (None, index + 1)
    assert len(conversations) == 1


@pytest.mark.expensive
def test_the_finding_of_an_adapter_keeps_its_age():
    setup = setup_of(f"core snapshots=true mutant={age_bugs.__file__}:append_entries_for")
    with closing(AdapterServers(setup)) as servers:
        finding = confirmed(setup, shortened(after(servers.aged(HIGH), TIMEOUT)))
    (signature,) = signatures_of(finding, servers.checks.checker).of_finding
    assert signature.needs == {"old cluster"}
    text = parse_text_schedule(schedule_text(setup, finding.run))
    stored = parse_schedule(write_schedule(schedule_of(setup, finding.run)).encode())
    assert text.age == stored.age == ClusterAge(term=1, index=2**32)
    assert play_schedule(setup.aged(text.age), text).verdict == "violates"


def test_an_adapter_without_the_capability_gets_no_snapshot():
    setup, chance = setup_of("prevote"), Random(0)  # noqa: S311 - no secret
    with closing(AdapterServers(setup)) as servers:
        assert all(servers.drawn(chance) is servers for _ in range(9))
    with pytest.raises(AgeRefused, match="init_ok must list initial_snapshot"):
        setup.aged(HIGH).adapter.start()


@pytest.mark.parametrize(
    ("mistake", "is_in_doubt"), [("limited", False), ("eager", False), ("wrapped", True)]
)
def test_only_a_refused_age_is_passed_over_without_doubt(mistake, is_in_doubt):
    with closing(AdapterServers(setup_of(f"careless mistake=old-{mistake}"))) as servers:
        assert servers.aged(ClusterAge(term=2**16)) is None
        assert (servers.process.failed_start is not None) == is_in_doubt
        run = after(servers.aged(ClusterAge(term=254)), TIMEOUT)
    assert (run.violated, run.states[2].current_term) == (None, 255)


def test_the_explorer_opens_an_old_schedule():
    schedule = parse_text_schedule(f"age term {HIGH.term} index {HIGH.index}\ntimeout 1\nsettle")
    cluster, played = on_core(schedule)
    address = ExplorerPages().address_of(cluster, played.actions)
    assert (address.cluster.setup().age, len(address.run)) == (HIGH, 9)


@pytest.mark.parametrize("line", ["age 5", "age term 0", "age index 5", f"age term {2**53}"])
def test_a_wrong_age_in_a_schedule_is_refused(line):
    with pytest.raises(ScheduleError, match=r"age term TERM|a term must be a number"):
        parse_text_schedule(f"{line}\ntimeout 1")
