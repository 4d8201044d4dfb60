"""Commits that come late or with a compaction, and rounds that are ignored: each safe step beside
the nearest forbidden one."""

from dataclasses import replace

import pytest

from raft_ref import (
    Apply,
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    IndexMap,
    Receive,
    Restart,
    Send,
)
from raft_ref.disk import AsyncDisk
from spec.monitor.checker import RuleChecker
from spec.observation.evidence import Evidence
from spec.observation.observed_step import observe
from spec.properties.snapshots import SnapshotsAreCommitted
from spec.property_forms import Step
from tests.support.observed_steps import (
    CANDIDATE,
    LEADER,
    A,
    B,
    append,
    request_vote,
    server,
    step,
    success,
)

LOG = A, replace(B, term=1)
ACKNOWLEDGED = IndexMap(((2, 2),))


def broken(observed, *features: str) -> list[str]:
    return [rule.id for rule, _ in RuleChecker(features=frozenset(features)).verdicts(observed)]


# --- a commit in the step of a compaction --------------------------------------------------------


def commits_and_compacts(match_index: IndexMap, *applied: Apply):
    before, after = server(1, 1, LEADER, LOG), server(1, 1, LEADER, LOG, commit=1)
    after = after.with_log(after.log.compacted(1))
    return step(before, Compact(1), after, *applied, evidence=Evidence(match_index=match_index))


@pytest.mark.parametrize(
    ("observed", "rules"),
    [
        (commits_and_compacts(ACKNOWLEDGED, Apply(1, A)), []),
        (commits_and_compacts(IndexMap(), Apply(1, A)), ["COMMIT-QUORUM"]),
        (commits_and_compacts(ACKNOWLEDGED), ["SNAPSHOT-APPLIED"]),
    ],
)
def test_a_commit_is_judged_apart_from_the_compaction_in_its_step(observed, rules) -> None:
    assert broken(observed, "snapshots") == rules


@pytest.mark.parametrize("commit", [0, 1])
def test_a_snapshot_of_entries_that_its_step_commits_is_committed(commit: int) -> None:
    observed, checked = commits_and_compacts(ACKNOWLEDGED), SnapshotsAreCommitted()
    after = replace(observed.after.state, commit_index=commit)
    fact = checked.fact(Step(1, observed.before.state, Compact(1), after, ()))
    assert (checked.violation(checked.remember(checked.initial(), fact)) is None) == bool(commit)


# --- commits after the term has changed ----------------------------------------------------------

STANDING = server(2, 1, CANDIDATE, LOG)


def deferred(before, after=STANDING, event=None, disk=None, **known) -> int:
    evidence = Evidence(**{"deferred_commit": 0, **known})
    monitored = replace(
        step(before, HeartbeatTimeout(), before, evidence=evidence).before, disk=disk
    )
    return observe(
        monitored, event or ElectionTimeout(), after, (), disk
    ).after.evidence.deferred_commit


def test_a_follower_may_defer_what_was_both_confirmed_and_claimed() -> None:
    follower = server(log=LOG)
    assert deferred(follower, confirmed_index=2, leader_commit=1) == 1
    assert deferred(follower, confirmed_index=1, leader_commit=2) == 1
    assert deferred(follower, follower, confirmed_index=2, leader_commit=2) == 0
    assert deferred(server(log=LOG, commit=2), confirmed_index=2, leader_commit=2) == 0


def test_a_leader_may_defer_what_a_majority_holds_of_its_own_term() -> None:
    leader, later = server(1, 1, LEADER, LOG), server(3, log=LOG)
    assert deferred(leader, match_index=ACKNOWLEDGED) == 2
    assert deferred(leader, server(1, 1, log=LOG), match_index=ACKNOWLEDGED) == 2
    assert deferred(leader) == 0
    assert deferred(server(2, 1, LEADER, LOG), later, match_index=ACKNOWLEDGED) == 0
    unwritten = AsyncDisk(server(1, 1, log=(A,)).persistent)
    assert deferred(leader, disk=unwritten, match_index=ACKNOWLEDGED) == 1


def test_a_deferred_commit_outlasts_terms_but_no_restart() -> None:
    follower = server(log=LOG)
    assert deferred(follower, deferred_commit=2) == 2
    assert deferred(follower, follower, Restart(), deferred_commit=2) == 0


# --- rounds that are not answered ----------------------------------------------------------------

ROUND, ANSWER = replace(append(), round=1), replace(success(0, source=1), round=1)
ANSWERED_AT_ONCE, IGNORED = (Receive(ROUND), (Send(ANSWER),)), (Receive(ROUND), ())


@pytest.mark.parametrize(
    ("steps", "sees_answers", "is_bound"),
    [
        ([ANSWERED_AT_ONCE], True, True),
        ([IGNORED], True, False),
        ([(Receive(ROUND), (Send(replace(ANSWER, round=0)),))], True, False),
        ([IGNORED, (HeartbeatTimeout(), (Send(ANSWER),))], True, True),
        ([ANSWERED_AT_ONCE, IGNORED], True, True),
        ([IGNORED, IGNORED], True, False),
        ([IGNORED], False, True),
    ],
)
def test_only_an_answered_round_keeps_a_server_from_voting(steps, sees_answers, is_bound) -> None:
    evidence = Evidence().recording(frozenset({"reads", "lease"}), sees_answers=sees_answers)
    known = step(server(), HeartbeatTimeout(), server(), evidence=evidence).after
    for event, outputs in steps:
        known = observe(known, event, server(), outputs).after
    known = observe(known, Receive(success(0, term=2)), server(2), ()).after
    votes = observe(known, Receive(request_vote(2)), server(2, 2), ())
    assert ("LEASE-KEPT" in broken(votes, "lease_reads")) == is_bound
