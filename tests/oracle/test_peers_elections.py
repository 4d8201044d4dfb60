"""Pre-vote, stickiness, check-quorum, transfer and forwarding in real implementations."""

from __future__ import annotations

import pytest

from model_check.raft.bounds import Bounds
from spec.rules import FEATURE_RULES
from tests.support.paths import PEERS
from tests.support.peers import ASYNC_DISK, PRE_VOTE, Build, explore, play
from tests.support.record_traces import trace_of
from tests.support.schedules import played
from tests.support.trace_lines import verdict_on

pytestmark = pytest.mark.peers

AS_IN_PRODUCTION = (*PRE_VOTE, ("check_quorum", "true"))
ALL_FEATURES = (*AS_IN_PRODUCTION, ("transfer", "true"), ("forwarding", "true"))


def test_etcd_with_all_features_conforms_and_every_rule_is_exercised(build: Build) -> None:
    result = play(build("etcd"), "partitions", walks=50, profile="etcd", options=ALL_FEATURES)
    assert (result.verdict, result.unjudged, result.vacuous) == ("conforms", {}, {})
    assert {"election", "commit", "leader_change", "transfer"} <= result.progress.reached.keys()
    assert result.progress.unknown == ("MsgProp",)


@pytest.mark.slow
def test_etcd_with_pre_vote_and_check_quorum_conforms_when_explored(build: Build) -> None:
    bounds = Bounds(max_term=2, max_log=0, values=1, script=("timeout 1", "timeout 2"))
    result = explore(build("etcd"), bounds, eager=True, options=AS_IN_PRODUCTION, profile="etcd")
    assert (result.verdict, result.unjudged) == ("conforms", {})
    assert {"election", "commit", "leader_change"} <= result.exploration.reached.keys()
    assert result.vacuous.keys().isdisjoint(each.id for each in FEATURE_RULES)


def test_forwarded_commands_stay_within_the_bounds(build: Build) -> None:
    bounds = Bounds(servers=2, max_log=2, values=1, heartbeats=False, redirects=True)
    result = explore(build("etcd"), bounds, options=(("forwarding", "true"),))
    assert result.verdict == "conforms"
    assert any("MsgProp" in note for note in result.exploration.notes)


@pytest.mark.slow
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


def with_options(options: tuple[tuple[str, str], ...], steps: str) -> str:
    return "\n".join([*(f"option {name}={value}" for name, value in options), *steps.split("; ")])


def test_a_transfer_recorded_through_the_adapter_of_etcd_conforms(build: Build) -> None:
    steps = "timeout 1; settle; request 1; transfer 1 -> 2; settle; expect leader 2"
    result = played(with_options(ALL_FEATURES, steps), build("etcd"))
    assert (result.verdict, "transfer" in result.coverage.reached) == ("played", True)
    replay = result.replay
    verdict = verdict_on([*trace_of(replay.run, replay.hidden, replay.setup.features)])
    assert (verdict.verdict, verdict.trace.unjudged) == ("conforms", {})


def test_etcd_may_count_a_late_pre_vote(build: Build) -> None:
    steps = (
        "manual raft.PreVote raft.PreVoteReply; timeout 1; deliver 1 -> 2; deliver 1 -> 3; "
        "deliver 2 -> 1; timeout 1; deliver 3 -> 1 term=1; expect term 1 = 2"
    )
    assert played(with_options(PRE_VOTE, steps), build("etcd")).verdict == "played"


@pytest.mark.slow
def test_etcd_with_all_features_and_a_disk_that_lags_conforms(build: Build) -> None:
    options = (*ALL_FEATURES, ASYNC_DISK)
    result = play(build("etcd"), "elections", walks=50, profile="etcd", options=options)
    assert result.verdict == "conforms"


@pytest.mark.parametrize(
    ("steps", "rule"),
    [
        ("timeout 1; settle; timeout 3; settle; transfer 1 -> 2; settle; expect leader 2", None),
        ("timeout 1; settle; quorum-check 1 x2; expect follower 1", None),
        ("timeout 1 x2; expect term 1 = 3", None),  # a candidate tries again without a pre-vote
        ("timeout 1; settle; request 1; transfer 1 -> 2", "TRANSFER-TARGET"),
        ("timeout 1 x2; timeout 3; deliver raft.PreVote 3 -> 1", "PREVOTE-TRUTHFUL"),
    ],
)
def test_the_features_of_canonical_raft(steps: str, rule: str | None, build: Build) -> None:
    result = played(with_options(ALL_FEATURES[:3], steps), build("canonical_raft"))
    breach = result.replay.breach
    assert (result.verdict, breach and breach.rule.id) == ("violates" if rule else "played", rule)


def test_canonical_raft_votes_twice_during_a_transfer(build: Build) -> None:
    text = (PEERS / "canonical_raft/votes-twice.txt").read_text("utf-8")
    (finding,) = played(text, build("canonical_raft")).replay.findings
    assert finding.violation.property == "VoteOncePerTerm"
