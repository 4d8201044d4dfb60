"""The large cases of `tests.integration.peers.test_peers`."""

import pytest

from model_check.explorer.recordings import finding_files
from model_check.raft.bounds import Bounds
from tests.integration.peers.test_peers import (
    FIGURE_3,
    FOUR_TERMS,
    LARGE_MESSAGES,
    RESTART,
    TWO_TERMS,
    assert_caught_behind_pre_votes,
    assert_caught_by_exploring,
    broken,
    found,
)
from tests.regenerate.findings import peer_of, recording_of, replayed_by
from tests.support.peers import (
    ASYNC_DISK,
    BASIC,
    PRE_VOTE,
    Build,
    assert_reduced_alike,
    explore,
    play,
)

pytestmark = pytest.mark.slow("peers")


@pytest.mark.parametrize(
    "name",
    [
        name
        for name, file in finding_files().items()
        if file.suffix == ".json" and not replayed_by(name)
    ],
)
def test_a_finding_is_as_the_site_shows_it(name: str, build: Build) -> None:
    assert recording_of(name, build(*peer_of(name))) == finding_files()[name].read_bytes()


@pytest.mark.parametrize(
    ("mutant", "bounds", "violated", "rule"),
    [
        ("conflict-keeps-old-entry", TWO_TERMS, "StateMachineSafety", "ACK-CONFIRMED"),
        ("commit-old-term-by-counting", FOUR_TERMS, "LeaderCompleteness", "COMMIT-CURRENT-TERM"),
    ],
)
def test_etcd_without_a_rule_is_caught(
    mutant: str, bounds: Bounds, violated: str, rule: str, build: Build
) -> None:
    assert_caught_by_exploring(mutant, bounds, violated, rule, build)
    assert_caught_behind_pre_votes(mutant, rule, build)


def test_etcd_conforms_in_two_terms(build: Build) -> None:
    bounds = Bounds(max_term=2, max_log=2, values=1, heartbeats=False)
    result = explore(build("etcd"), bounds, eager=True, options=BASIC)
    assert result.verdict == "conforms"
    assert {"leader_change", "truncation"} <= result.exploration.reached.keys()


def test_etcd_conforms_in_played_runs(build: Build) -> None:
    result = play(build("etcd"), "mutants", "cover", "random", walks=500, options=BASIC)
    assert result.verdict == "conforms"
    assert result.progress.steps >= 25_000


@pytest.mark.parametrize(
    "options", [PRE_VOTE, (*PRE_VOTE, LARGE_MESSAGES)], ids=["small messages", "any"]
)
def test_etcd_with_pre_votes_conforms_without_shortfalls(
    options: tuple[tuple[str, str], ...], build: Build
) -> None:
    result = play(build("etcd"), "mutants", "random", profile="etcd", options=options)
    assert (result.verdict, result.shortfalls) == ("conforms", ())
    assert result.progress.unknown == ()
    wanted = {"contested_election", "leader_change", "follower_commit", "truncation"}
    assert wanted <= result.progress.reached.keys()


def test_etcd_with_a_disk_that_lags_conforms_at_length(build: Build) -> None:
    etcd, options = build("etcd"), (ASYNC_DISK,)
    assert play(etcd, "random", walks=500, profile="etcd", options=options).verdict == "conforms"
    bounds = Bounds(servers=2, values=1, max_writes=2, restarts=True, heartbeats=False)
    explored = explore(etcd, bounds, profile="etcd", options=options)
    assert explored.verdict == "conforms"
    assert {"lost_write", "follower_commit"} <= explored.exploration.reached.keys()


def test_canonical_raft_counts_what_it_never_compared(build: Build) -> None:
    bounds = Bounds(
        max_term=4,
        max_log=2,
        values=1,
        heartbeats=False,
        max_election_timeouts=4,
        max_client_requests=2,
    )
    result = explore(build("canonical_raft"), bounds, eager=True, options=BASIC)
    assert broken(result) == ("LeaderCompleteness", "ACK-CONFIRMED")
    assert len(result.findings[0].run.moments) == 13


def test_canonical_raft_commits_entries_of_older_terms_by_counting(build: Build) -> None:
    """In three terms, two rules are broken but no property is violated. The escalations have four
    and five terms."""
    bounds = Bounds(max_term=3, max_log=2, values=1, heartbeats=False)
    result = explore(build("canonical_raft"), bounds, eager=True, options=BASIC)
    assert result.exploration.verdict == "holds"
    assert found(result) == [
        ("LeaderCompleteness", "ACK-CONFIRMED"),
        ("LeaderCompleteness", "COMMIT-CURRENT-TERM"),
        ("ACK-CONFIRMED", "ACK-CONFIRMED"),
        ("COMMIT-CURRENT-TERM", "COMMIT-CURRENT-TERM"),
    ]
    assert [len(each.run.moments) for each in result.findings[2:]] == [8, 14]


def test_canonical_raft_is_caught_in_a_campaign(build: Build) -> None:
    result = play(build("canonical_raft"), "mutants", options=BASIC)
    assert result.verdict == "violates"
    assert [each.breach.rule.id for each in result.findings if each.breach] == ["ACK-CONFIRMED"] * 2
    assert result.findings[0].violation.property == "LeaderCompleteness"


def test_pysyncobj_of_today_remembers_its_vote(build: Build) -> None:
    result = explore(build("pysyncobj"), RESTART, network="fifo", max_in_flight=1, options=BASIC)
    assert result.verdict == "conforms"


def test_pysyncobj_has_the_same_verdicts_with_reductions(build: Build) -> None:
    assert_reduced_alike(build("pysyncobj"), Bounds())
    old = build("pysyncobj", "0.3.11")
    result = explore(old, RESTART, network="fifo", properties=FIGURE_3, reduce=True, options=BASIC)
    assert broken(result) == ("ElectionSafety", "RESTART-TERM")


def test_pyraftlog_commits_what_nobody_else_holds(build: Build) -> None:
    bounds = Bounds(max_term=2, values=1, heartbeats=False)
    result = explore(build("pyraftlog"), bounds, properties=FIGURE_3, eager=True, options=BASIC)
    assert broken(result) == ("LeaderCompleteness", "COMMIT-QUORUM")


def test_raftos_forgets_its_vote(build: Build) -> None:
    result = explore(build("raftos"), RESTART, properties=FIGURE_3)
    assert broken(result) == ("ElectionSafety", "RESTART-VOTE")


def test_raftos_counts_votes_of_old_terms_and_fails_on_its_own_refusal(
    build: Build,
) -> None:
    bounds = Bounds(max_term=2, max_log=2, values=1, heartbeats=False)
    result = explore(build("raftos"), bounds, properties=FIGURE_3, eager=True)
    assert broken(result) == ("ElectionSafety", "VOTE-ONCE")
    assert "ELECT-QUORUM" in [violated for violated, _ in found(result)]
    explanations = [finding.violation.explanation.splitlines()[0] for finding in result.findings]
    assert "KeyError: 'request_id'" in explanations
