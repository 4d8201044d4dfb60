"""The plain check finds bugs that show only beyond a threshold, in each quantity that it grows."""

import inspect

import pytest

from model_check.plan.features import ALL_FEATURES
from model_check.raft.check import Setup
from model_check.simulator.core import CoreServers, Swarm
from model_check.simulator.guided.search import GuidedSearch
from raft_ref import commit, election, node, replication
from raft_ref.extensions import conflict_hints, contact, reads, snapshots
from tests.support.plans import search_named

pytestmark = pytest.mark.slow("ladder")


BUGS = {
    "votes-of-8": (
        3,
        election.count_votes,
        ".is_quorum(votes_granted)",
        ".is_quorum(votes_granted) or len(votes_granted) == 4",
    ),
    "check-quorum-of-9": (
        4,
        contact.handle_quorum_check,
        "if members(",
        "if (len(config.servers) == 9 and len(leader.active) == 3) or members(",
    ),
    "batch-of-exactly-100": (
        1,
        replication.merge,
        "    for index",
        "    entries = entries[:-1] if len(entries) == 100 else entries\n    for index",
    ),
    "log-with-50-terms": (
        7,
        election.is_up_to_date,
        "return (",
        "return len({it.term for it in log.entries}) > 50 or (",
    ),
    "round-of-8-bits": (7, reads.echoed_round, "request.round if", "request.round % 256 if"),
    "term-1000-ahead": (
        8,
        election.adopt_term,
        "if term <=",
        "if term > state.current_term + 1000 or term <=",
    ),
    "500-waiting-reads": (8, reads.is_ready, "return ", "return len(reads.waiting) > 500 or "),
    "conflicting-tail-of-2000": (
        9,
        replication.merge,
        "if index > log.snapshot_index",
        "if index > max(log.snapshot_index, log.last_index - 2000)",
    ),
    "commit-jump-of-1024": (
        9,
        commit.apply_committed,
        "enumerate(entries,",
        "enumerate(entries[:1024],",
    ),
    "gap-to-a-snapshot-of-1500": (
        9,
        snapshots.install,
        "if index <=",
        "if index > state.log.last_index + 1500 or index <=",
    ),
    "follower-700-behind": (
        9,
        conflict_hints.lowered,
        "return hint.index",
        "return next_index if next_index - hint.index > 700 else hint.index",
    ),
    "restart-with-300-entries": (
        9,
        node.restart,
        "(state.persistent,",
        "(state.with_log(state.log.truncate_from(base + 301)).persistent,",
    ),
}
"""The number of the search that finds each, a function of the core, and a change of its source."""


def plant(function, old, new, monkeypatch):
    source, scope = inspect.getsource(function), {**function.__globals__}
    assert old in source
    exec(source.replace(old, new, 1), scope)  # noqa: S102
    monkeypatch.setattr(function, "__code__", scope[function.__name__].__code__)


@pytest.mark.parametrize("bug", BUGS)
def test_a_bug_beyond_a_threshold_is_found(bug, monkeypatch):
    number, *change = BUGS[bug]
    plant(*change, monkeypatch)
    search = search_named("core", f"large-{number}")
    servers = CoreServers(Setup(bounds=search.bounds), Swarm(features=ALL_FEATURES))
    run = GuidedSearch(servers, f"0 {search.name}", heals=True).violating_run(
        search.steps, search.strata
    )
    assert run is not None
    assert run.failure is None
