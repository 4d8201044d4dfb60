"""Guided runs, and their shortening."""

from __future__ import annotations

from contextlib import closing

import pytest

from model_check.encoding.cache import BoundedCache
from model_check.kernel.interning import Numbering
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants import MUTANTS
from model_check.simulator.consequences.guides import known_guides
from model_check.simulator.consequences.search import ConsequenceSearch
from model_check.simulator.core import CoreServers, Swarm
from model_check.simulator.guided import search
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened
from model_check.simulator.situation_observer import SituationObserver
from model_check.stepped.describe import describe_action
from model_check.stepped.protocol import reported_state
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from spec.properties import PROPERTY_NAMES
from tests.known_answers.answers import digest, listed
from tests.support.conversations import setup_of

pytestmark = pytest.mark.expensive

ELECTIONS = {"noop", "pre_vote", "sticky", "check_quorum", "transfer"}
SENDING = {"max_size_per_append", "conflict_hints", "pipelining", "async_disk"}
CHANGES = {"single_server_changes", "joint_consensus", "auto_leave", "members_on_apply"}
EVERY = ELECTIONS | SENDING | CHANGES | {"snapshots", "read_index", "lease_reads"}


def core(drawn=(), required=(), stressed=(), *, servers=3, voters=None, **setup):
    swarm = Swarm(
        features=frozenset({*drawn, *required}),
        required=frozenset(required),
        stressed=frozenset(stressed),
    )
    bounds = Bounds(servers=servers, voters=voters)
    return CoreServers(Setup(bounds=bounds, properties=PROPERTY_NAMES, **setup), swarm)


@pytest.fixture
def actions(monkeypatch):
    """The actions of all runs."""
    taken, take = [], Run.take
    monkeypatch.setattr(Run, "take", lambda run, move: taken.append(move.action) or take(run, move))
    return taken


@pytest.fixture
def distinctions(monkeypatch):
    """For each step that is looked at, which of its details are those of which earlier step."""
    seen, numbers, situation = [], Numbering(), SituationObserver.of_move

    def numbered(observer, run, move):
        kind, details = situation(observer, run, move)
        seen.append((str(kind), [*map(numbers.number, details)]))
        return kind, details

    monkeypatch.setattr(SituationObserver, "of_move", numbered)
    return seen


def reach_of(guided):
    coverage = guided.coverage
    return (
        f"{coverage.runs} runs, {coverage.steps} steps, {coverage.skipped} skipped",
        f"situations: {digest(sorted(coverage.situations.items()))}",
        f"milestones: {listed(coverage.milestones)}",
        f"effective: {' '.join(sorted(each.__name__ for each in coverage.effective))}",
        f"undecided: {listed(coverage.undecided)}",
    )


CORES = {
    "figure 2": lambda: core(),
    "any features": lambda: core(EVERY, stressed={"snapshots", "async_disk"}),
    "spare servers": lambda: core(EVERY, servers=5, voters=3, network="once"),
    "leases": lambda: core(ELECTIONS, {"lease_reads", "transfer", "joint_consensus"}),
    "snapshots": lambda: core(SENDING | CHANGES, {"snapshots", "conflict_hints", "read_index"}),
    "fifo": lambda: core(EVERY, {"single_server_changes"}, servers=4, network="fifo"),
}


@pytest.mark.parametrize("name", CORES)
def test_a_search_on_the_core(name, known, actions, distinctions, monkeypatch):
    monkeypatch.setattr(search, "MOST_KEPT", 40)
    guided = search.GuidedSearch(CORES[name](), name)
    assert guided.violating_run(1000) is None
    known(
        *reach_of(guided),
        f"actions: {digest(map(describe_action, actions))}",
        f"distinctions: {digest(distinctions)}",
    )


@pytest.mark.parametrize(
    ("words", "shortcuts"),
    [("prevote", False), ("vacuous hides-voted_for", True), ("core disk=async reads=lease", True)],
)
def test_a_search_on_an_adapter(words, shortcuts, known, conversations):
    setup = setup_of(words)
    with closing(setup.adapter.start()) as process:
        setup = setup.declaring(process.init.features)
    with closing(AdapterServers(setup, shortcuts=shortcuts)) as servers:
        guided = search.GuidedSearch(servers, "0")
        assert guided.violating_run(260) is None
    known(*reach_of(guided), f"requests: {digest(conversations[-1].requests)}")


def test_a_search_does_not_depend_on_what_is_cached(conversations, monkeypatch):
    for size in (1 << 22, 0):
        monkeypatch.setattr(reported_state, "_STATES", BoundedCache(most=size))
        with closing(AdapterServers(setup_of("prevote"))) as servers:
            assert search.GuidedSearch(servers, "0").violating_run(200) is None
    assert conversations[0].requests == conversations[1].requests


@pytest.mark.parametrize("name", ["any features", "fifo"])
def test_a_search_with_healing_phases(name, known, actions):
    guided = search.GuidedSearch(CORES[name](), name, heals=True)
    assert guided.violating_run(350) is None
    known(str(guided.coverage.healed), f"actions: {digest(map(describe_action, actions))}")


@pytest.mark.parametrize(
    ("mutant", "network"),
    [
        ("vote-not-persisted", "replayable"),
        ("truncate-without-conflict", "replayable"),
        ("vote-forgets-voted-for", "once"),
        ("follower-commit-falls", "fifo"),
    ],
)
def test_the_shortening_of_a_run(mutant, network, known, actions):
    servers = core({"noop", "pre_vote", "single_server_changes"}, mutant=mutant, network=network)
    run = search.GuidedSearch(servers, "0").violating_run(3000)
    actions.clear()
    short = shortened(run)
    known(
        f"{run.violated} after {len(run.moves)} actions, {len(actions)} taken to shorten them",
        f"features: {sorted(short.servers.setup.bounds.features)}",
        f"shortened: {digest(describe_action(each.action) for each in short.moves)}",
    )


@pytest.mark.parametrize("bug", ["forgets-vote", "commits-alone"])
def test_a_finding_on_an_adapter(bug, known, conversations):
    setup = setup_of(f"toy bug={bug}")
    with closing(AdapterServers(setup)) as servers:
        run = shortened(search.GuidedSearch(servers, "0").violating_run(3000))
    finding = confirmed(setup, run)
    known(
        f"{finding.violation.property} after {len(finding.run.moments)}, {finding.breach.rule.id}",
        *(digest(each.requests) for each in conversations),
    )


@pytest.mark.parametrize(
    "mutant",
    [
        "vote-not-persisted",
        "vote-reply-before-sync",
        "read-without-round",
        "snapshot-drops-members",
    ],
)
def test_a_search_for_consequences(mutant, known, actions):
    bug = MUTANTS[mutant]
    features = bug.bounds.needed_features | ({"async_disk"} if bug.is_of_disk else set())
    guides = known_guides({bug.breaks}, bug.bounds.features)[:2]

    def servers_of(shape):
        return core((), features, servers=shape.servers, voters=shape.voters, mutant=mutant)

    own = frozenset({bug.breaks})
    searching = ConsequenceSearch(servers_of, guides, [], bug_rules=own, forbidden=set(), seed="0")
    found = [(each.violated, len(each.moves)) for each in searching.violating_runs(900)]
    known(f"found: {digest(found)}", f"actions: {digest(map(describe_action, actions))}")
