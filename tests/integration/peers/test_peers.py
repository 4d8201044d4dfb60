"""Real implementations, checked through their adapters in ``tests/peers``.

Each is installed and built once. If that is not possible, its tests are skipped with the reason.
"""

import pytest

from model_check.cli import main
from model_check.raft.bounds import Bounds
from model_check.stepped.exploring.exploration import Conformance
from tests.support.peers import ASYNC_DISK, BASIC, PRE_VOTE, Build, explore, play


def broken(result: Conformance) -> tuple[str, str]:
    """The violated property of the first finding, and the first rule broken in its run."""
    assert result.verdict == "violates"
    return found(result)[0]


def found(result: Conformance) -> list[tuple[str, str]]:
    """The violated property or rule and the first broken rule of each finding, without failures."""
    return [
        (finding.violation.property, finding.breach.rule.id)
        for finding in result.findings
        if finding.breach is not None
    ]


FIGURE_3 = ("ElectionSafety", "LogMatching", "LeaderCompleteness", "StateMachineSafety")
RESTART = Bounds(max_log=0, restarts=True, max_restarts=1)


# --- etcd ------------------------------------------------------------------------------------

LARGE_MESSAGES = ("max_size_per_msg", str(2**64 - 1))
"""With large messages, a new leader's own entry is always acknowledged together with all entries
before it. The mutant ``commit-old-term-by-counting`` then behaves like etcd."""


def test_etcd_conforms(build: Build) -> None:
    result = explore(build("etcd"), Bounds(max_log=1), options=(LARGE_MESSAGES,))
    assert result.verdict == "conforms"
    found = result.exploration
    assert (found.states, found.transitions, found.depth) == (55_369, 896_820, 17)


TWO_TERMS = Bounds(max_term=2, max_log=2, values=1, heartbeats=False)
THREE_TERMS = Bounds(max_term=3, max_log=0, values=1, heartbeats=False, only_timeout=(1, 3))
FOUR_TERMS = Bounds(max_term=4, max_log=0, values=1, heartbeats=False, only_timeout=(1, 3))


@pytest.mark.parametrize(
    ("mutant", "bounds", "violated", "rule"),
    [
        ("vote-without-log-check", TWO_TERMS, "LeaderCompleteness", "VOTE-UP-TO-DATE"),
        ("vote-not-persisted", RESTART, "VoteOncePerTerm", "RESTART-VOTE"),
        ("prev-term-not-checked", THREE_TERMS, "LogMatching", "FOLLOWER-PREV-MATCH"),
    ],
)
def test_etcd_without_a_rule_is_caught(
    mutant: str, bounds: Bounds, violated: str, rule: str, build: Build
) -> None:
    assert_caught_by_exploring(mutant, bounds, violated, rule, build)


def assert_caught_by_exploring(
    mutant: str, bounds: Bounds, violated: str, rule: str, build: Build
) -> None:
    result = explore(build("etcd", mutant), bounds, eager=True, options=BASIC)
    assert broken(result) == (violated, rule)
    assert len(result.findings[0].run.moments) <= 20


def test_etcd_conforms_in_a_campaign(build: Build) -> None:
    result = play(build("etcd"), "mutants", "random", walks=25, options=BASIC)
    assert result.verdict == "conforms"
    assert result.progress.left_out < result.progress.actions / 5


@pytest.mark.parametrize(
    ("mutant", "rule"),
    [
        ("vote-without-log-check", "PREVOTE-UP-TO-DATE"),
        ("vote-not-persisted", "RESTART-VOTE"),
        ("prev-term-not-checked", "FOLLOWER-PREV-MATCH"),
    ],
)
def test_etcd_without_a_rule_is_caught_behind_its_pre_votes(
    mutant: str, rule: str, build: Build
) -> None:
    assert_caught_behind_pre_votes(mutant, rule, build)


def assert_caught_behind_pre_votes(mutant: str, rule: str, build: Build) -> None:
    result = play(build("etcd", mutant), "mutants", profile="etcd", options=PRE_VOTE)
    assert result.verdict == "violates"
    breach = result.findings[-1].breach
    assert breach is not None
    assert breach.rule.id == rule


def test_etcd_with_a_disk_that_lags_conforms(build: Build) -> None:
    result = play(build("etcd"), "mutants", profile="etcd", options=(ASYNC_DISK,))
    assert result.verdict == "conforms"
    assert {"lost_write", "follower_commit", "truncation"} <= result.progress.reached.keys()


@pytest.mark.parametrize(
    ("kind", "rule", "harm"),
    [
        ("MsgVote", "VOTE-REQUEST-DURABLE", "ElectionSafety"),
        ("MsgVoteResp", "VOTE-DURABLE", "ElectionSafety"),
        ("MsgAppResp", "ACK-DURABLE", "LeaderCompleteness"),
    ],
)
def test_etcd_violates_if_a_message_does_not_wait_for_the_disk(
    kind: str, rule: str, harm: str, build: Build
) -> None:
    result = play(build("etcd"), "mutants", profile="etcd", options=(ASYNC_DISK, ("early", kind)))
    assert [each.violation.property for each in result.findings] == [harm, rule]


# --- canonical raft --------------------------------------------------------------------------


def test_canonical_raft_conforms_in_its_first_election(build: Build) -> None:
    bounds = Bounds(max_term=2, max_log=2, values=1)
    result = explore(build("canonical_raft"), bounds, options=BASIC)
    assert result.verdict == "conforms"


# --- in Python -------------------------------------------------------------------------------


def test_pysyncobj_forgets_its_vote(build: Build) -> None:
    result = explore(
        build("pysyncobj", "0.3.11"),
        RESTART,
        network="fifo",
        properties=FIGURE_3,
        options=BASIC,
    )
    assert broken(result) == ("ElectionSafety", "RESTART-TERM")


def test_pysyncobj_conforms_in_a_campaign(build: Build) -> None:
    build_of_today = build("pysyncobj")
    result = play(build_of_today, "mutants", "random", walks=25, network="fifo", options=BASIC)
    assert result.verdict == "conforms"


def test_pysyncobj_sends_less_than_before(build: Build) -> None:
    """On links without loss."""
    script = "timeout 1, request 1, request 1, heartbeat 1, request 1, heartbeat 1, heartbeat 1"
    result = explore(
        build("pysyncobj"),
        Bounds(max_term=2, max_log=6, values=1, script=(*script.split(", "), "timeout 2")),
        network="fifo",
        max_in_flight=12,
        loss=False,
        properties=("LeaderCompleteness",),
        options=(("appendEntriesBatchSizeBytes", "22"),),
    )
    assert result.verdict == "violates"
    (finding,) = result.findings
    assert finding.violation.property == "LeaderCompleteness"
    assert (len(finding.run.moments), result.exploration.states) == (19, 16_270)


def test_pyraftlog_forgets_its_vote(build: Build) -> None:
    result = explore(build("pyraftlog"), RESTART, properties=FIGURE_3, eager=True, options=BASIC)
    assert broken(result) == ("ElectionSafety", "RESTART-TERM")


# --- liveness --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("peer", "options", "code"),
    [
        ("etcd", "--option pre_vote=true --option check_quorum=true", 0),
        ("etcd", "--option pre_vote=true", 1),
        ("canonical_raft", "--option pre_vote=true", 0),  # it always checks its quorum
    ],
)
def test_liveness_needs_check_quorum(build: Build, peer: str, options: str, code: int) -> None:
    assert main.run(["conform", "liveness", *options.split(), "--", *build(peer)]) == code
