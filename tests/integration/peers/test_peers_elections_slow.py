"""The large cases of `tests.integration.peers.test_peers_elections`."""

import pytest

from model_check.raft.bounds import Bounds
from spec.rules import FEATURE_RULES
from tests.integration.peers.test_peers_elections import ALL_FEATURES, AS_IN_PRODUCTION
from tests.support.peers import ASYNC_DISK, Build, explore, play

pytestmark = pytest.mark.slow("peers")


def test_etcd_with_pre_vote_and_check_quorum_conforms_when_explored(build: Build) -> None:
    bounds = Bounds(max_term=2, max_log=0, values=1, script=("timeout 1", "timeout 2"))
    result = explore(build("etcd"), bounds, eager=True, options=AS_IN_PRODUCTION, profile="etcd")
    assert (result.verdict, result.unjudged) == ("conforms", {})
    assert {"election", "commit", "leader_change"} <= result.exploration.reached.keys()
    assert result.vacuous.keys().isdisjoint(each.id for each in FEATURE_RULES)


@pytest.mark.parametrize(
    ("mutant", "rule"),
    [
        ("vote-not-persisted", "RESTART-VOTE"),
        ("prev-term-not-checked", "FOLLOWER-PREV-MATCH"),
        ("conflict-keeps-old-entry", "ACK-CONFIRMED"),
        ("commit-old-term-by-counting", "COMMIT-CURRENT-TERM"),
        ("vote-without-log-check", "PREVOTE-UP-TO-DATE"),
        ("pre-vote-term-adopted", "PREVOTE-NO-EFFECT"),
        ("pre-vote-skips-a-term", "PREVOTE-TRUTHFUL"),
        ("pre-vote-refusal-counted", "TERM-ADOPT"),
        ("pre-vote-without-log-check", "PREVOTE-UP-TO-DATE"),
        ("pre-vote-in-lease", "PREVOTE-CONTACT"),
        ("vote-in-lease", "CONTACT-VOTE"),
        ("quorum-stays-active", "QUORUM-CHECK"),
        ("stale-leader-ignored", "REJOIN"),
        ("transfer-at-once", "TRANSFER-TARGET"),
        ("transfer-appends", "TRANSFER-TARGET"),
        ("transfer-by-pre-vote", "TRANSFER-STANDS"),
    ],
)
def test_etcd_with_all_features_and_one_changed_line_is_caught(
    mutant: str, rule: str, build: Build
) -> None:
    etcd = build("etcd", mutant)
    result = play(
        etcd, "elections", "partitions", profile="etcd", options=ALL_FEATURES, escalates=False
    )
    assert [each.breach and each.breach.rule.id for each in result.findings] == [rule]


def test_etcd_with_all_features_and_a_disk_that_lags_conforms(build: Build) -> None:
    options = (*ALL_FEATURES, ASYNC_DISK)
    result = play(build("etcd"), "elections", walks=50, profile="etcd", options=options)
    assert result.verdict == "conforms"
