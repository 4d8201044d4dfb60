"""Snapshots and reads in real implementations."""

import pytest

from model_check.raft.bounds import Bounds
from model_check.stepped.play.campaign import Campaign
from model_check.stepped.play.selection import ScheduleKind
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.self_test.checks import self_test
from spec.monitor.profiles import PROFILES
from tests.support.paths import FINDINGS, PEERS
from tests.support.peers import (
    OF_READS,
    OF_SNAPSHOTS,
    Build,
    diagnoses,
    explore,
    options_in,
    play,
    situations,
)
from tests.support.schedules import played

pytestmark = pytest.mark.slow("peers")


BOTH = "snapshots read_index"
BATCHES = "max_size_per_msg=1000"
THRESHOLD = "snapshot_threshold=1"
KNOWN = frozenset({"ACK-CONFIRMED", "COMMIT-CURRENT-TERM"})
"""The rules that canonical raft breaks without snapshots, too."""


def scripted(script: str, max_term: int, max_log: int) -> Bounds:
    lines = tuple(script.split(", "))
    return Bounds(max_term=max_term, max_log=max_log, values=1, max_reads=1, script=lines)


COMPACTION = scripted("timeout 1, request 1, compact 1, heartbeat 1", 1, 2)
TWO_LEADERS = scripted("timeout 1, timeout 2, reads", 2, 0)


@pytest.mark.parametrize(
    ("peer", "options"),
    [("etcd", BOTH), ("etcd", f"{BOTH} async_disk forwarding"), ("canonical_raft", THRESHOLD)],
)
def test_the_adapter_passes_its_self_test(peer: str, options: str, build: Build) -> None:
    result = self_test(
        Adapter(command=build(peer), servers=3, options=options_in(options), step_timeout=30)
    )
    assert (result.verdict, result.kinds["raft.InstallSnapshot"]) == ("passed", True)


# --- etcd ----------------------------------------------------------------------------------------


@pytest.mark.parametrize("more", ["", f"{BATCHES} async_disk defer_campaign pre_vote check_quorum"])
def test_etcd_conforms_in_played_runs_that_exercise_every_rule(more: str, build: Build) -> None:
    options = options_in(f"{BOTH} {more}")
    result = play(build("etcd"), "snapshots", "reads", walks=30, profile="etcd", options=options)
    assert (result.verdict, [*result.unjudged]) == ("conforms", ["ClientAnswers"])
    assert result.vacuous.keys().isdisjoint(OF_SNAPSHOTS | OF_READS)


def test_many_runs_of_etcd_reach_what_they_are_for(build: Build) -> None:
    assert situations(build("etcd"), BOTH, "snapshots", 30, "etcd")["snapshot_installed"] >= 15
    found = situations(build("etcd"), BOTH, "reads", 30, "etcd")
    assert min(found["read_at_new_leader"], found["read_at_stale_leader"]) >= 15


@pytest.mark.parametrize(
    ("option", "bounds", "rules"),
    [
        ("snapshots", COMPACTION, OF_SNAPSHOTS - {"SNAPSHOT-KEEPS"}),
        ("read_index", TWO_LEADERS, OF_READS),
    ],
)
def test_etcd_conforms_when_explored(
    option: str, bounds: Bounds, rules: set[str], build: Build
) -> None:
    options = options_in(f"{option} {BATCHES}")
    result = explore(build("etcd"), bounds, eager=True, options=options, profile="etcd")
    assert (result.verdict, result.unjudged) == ("conforms", {})
    assert result.vacuous.keys().isdisjoint(rules)


@pytest.mark.parametrize(
    ("mutant", "rule"),
    [
        ("snapshot-discards-suffix", "SNAPSHOT-KEEPS"),
        ("snapshot-term-not-compared", "COMMIT-CONFIRMED"),
        ("old-snapshot-restored", "Totality"),  # etcd's storage refuses it
        ("snapshot-of-current-term", "SNAPSHOT-TRUTHFUL"),
        ("snapshot-restored-in-current-term", "SNAPSHOT-SOURCE"),
        ("read-before-own-commit", "READ-OWN-TERM"),
        ("read-index-too-low", "READ-INDEX"),
        ("read-without-heartbeats", "READ-CONFIRMED"),
        ("read-confirmed-by-any-answer", "READ-CONFIRMED"),
    ],
)
def test_played_runs_catch_a_changed_line_of_etcd(mutant: str, rule: str, build: Build) -> None:
    kind: ScheduleKind = "reads" if mutant.startswith("read") else "snapshots"
    options = options_in(f"{BOTH} {BATCHES}")
    result = play(build("etcd", mutant), kind, profile="etcd", options=options, escalates=False)
    assert diagnoses(result) == {rule}


@pytest.mark.parametrize(
    ("mutant", "rule"),
    [("read-before-own-commit", "READ-OWN-TERM"), ("read-without-heartbeats", "READ-CONFIRMED")],
)
def test_an_exploration_finds_the_stale_read(mutant: str, rule: str, build: Build) -> None:
    options = options_in(f"read_index {BATCHES}")
    result = explore(
        build("etcd", mutant), TWO_LEADERS, eager=True, options=options, profile="etcd"
    )
    assert (result.findings[0].violation.property, diagnoses(result)) == (
        "LinearizableReads",
        {rule},
    )


def test_etcd_answers_a_stale_read_only_if_a_forwarded_one_arrives_twice(build: Build) -> None:
    text = (FINDINGS / "schedules/etcd-stale-read.txt").read_text("utf-8")
    (finding,) = played(text, build("etcd"), PROFILES["etcd"]).replay.findings
    assert finding.violation.property == "LinearizableReads"
    once = text.replace("redeliver", "# redeliver")
    assert played(once, build("etcd"), PROFILES["etcd"]).verdict == "played"


def test_etcd_may_answer_a_read_of_an_earlier_term_after_new_heartbeats(build: Build) -> None:
    text = (PEERS / "etcd/read-of-an-earlier-term.txt").read_text("utf-8")
    result = played(text, build("etcd"), PROFILES["etcd"])
    sent = (each for it in result.replay.run.moments if it.outcome for each in it.outcome.messages)
    assert result.verdict == "played"
    assert "raft.ReadIndexReply" in {each.kind for each in sent}


def test_etcd_panics_if_it_campaigns_with_an_unwritten_snapshot(build: Build) -> None:
    text = (PEERS / "etcd/campaign-with-snapshot.txt").read_text("utf-8")
    (finding,) = played(text, build("etcd")).replay.findings
    assert "unexpected error getting unapplied entries" in finding.violation.explanation
    assert played(f"option defer_campaign=true\n{text}", build("etcd")).verdict == "played"


# --- canonical raft ------------------------------------------------------------------------------


def play_canonical(command: tuple[str, ...]) -> Campaign:
    return play(
        command,
        "snapshots",
        walks=50,
        options=options_in(THRESHOLD),
        escalates=False,
        ignored=KNOWN,
    )


def test_the_snapshots_of_canonical_raft_break_no_further_rule(build: Build) -> None:
    command = build("canonical_raft")
    bounds = scripted("timeout 1, request 1, request 1, heartbeat 1", 2, 3)
    explored = explore(command, bounds, eager=True, options=options_in(THRESHOLD))
    for result in (explored, play_canonical(command)):
        lacking = {*result.unjudged.values()} - {("answers",)}
        assert (result.verdict, lacking) == ("conforms", {("redirect",)})
        assert result.vacuous.keys() & OF_SNAPSHOTS == {"SNAPSHOT-KEEPS"}  # see its README


@pytest.mark.parametrize(
    ("mutant", "rule"),
    [
        ("compacts-whole-log", "SNAPSHOT-COMMITTED"),
        ("compaction-drops-suffix", "COMMIT-CLAIMED"),
        ("snapshot-index-off-by-one", "SNAPSHOT-SOURCE"),
        ("old-snapshot-restored", "COMMIT-MONOTONIC"),
        ("snapshot-forgets-vote", "VOTE-ONCE"),
    ],
)
def test_played_runs_catch_a_bug_in_canonical_raft(mutant: str, rule: str, build: Build) -> None:
    assert diagnoses(play_canonical(build("canonical_raft", mutant))) == {rule}
