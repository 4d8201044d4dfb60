"""Pre-vote, stickiness, check-quorum, transfer and forwarding in real implementations."""

import pytest

from model_check.raft.bounds import Bounds
from spec.monitor.profiles import PROFILES, profile_named
from tests.support.paths import FINDINGS
from tests.support.peers import PRE_VOTE, Build, explore, play
from tests.support.record_traces import trace_of
from tests.support.schedules import played
from tests.support.trace_lines import verdict_on

AS_IN_PRODUCTION = (*PRE_VOTE, ("check_quorum", "true"))
ALL_FEATURES = (*AS_IN_PRODUCTION, ("transfer", "true"), ("forwarding", "true"))


def test_etcd_with_all_features_conforms_and_every_rule_is_exercised(build: Build) -> None:
    result = play(build("etcd"), "partitions", walks=20, profile="etcd", options=ALL_FEATURES)
    assert (result.verdict, [*result.unjudged], result.vacuous) == (
        "conforms",
        ["ClientAnswers"],
        {},
    )
    assert {"election", "commit", "leader_change", "transfer"} <= result.progress.reached.keys()
    assert result.progress.unknown == ("MsgProp",)


def test_forwarded_commands_stay_within_the_bounds(build: Build) -> None:
    bounds = Bounds(servers=2, max_log=2, values=1, heartbeats=False, redirects=True)
    result = explore(build("etcd"), bounds, options=(("forwarding", "true"),))
    assert result.verdict == "conforms"
    assert any("MsgProp" in note for note in result.exploration.notes)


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
    text = with_options(PRE_VOTE, steps)
    assert played(text, build("etcd"), PROFILES["etcd"]).verdict == "played"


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
    retries = profile_named("retries-without-pre-vote")
    result = played(with_options(ALL_FEATURES[:3], steps), build("canonical_raft"), retries)
    breach = result.replay.breach
    assert (result.verdict, breach and breach.rule.id) == ("violates" if rule else "played", rule)


def test_canonical_raft_votes_twice_during_a_transfer(build: Build) -> None:
    text = (FINDINGS / "schedules/canonical-raft-votes-twice.txt").read_text("utf-8")
    (finding,) = played(text, build("canonical_raft")).replay.findings
    assert finding.violation.property == "VoteOncePerTerm"
