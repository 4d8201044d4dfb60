"""A follower that keeps an early AppendEntries, and takes it when another request fills the gap."""

import sys

import pytest

from model_check.cli.main import run
from model_check.raft.bounds import following
from model_check.stepped.exploring import potential_violations
from tests.stepped.test_conform_rules import explore, found
from tests.support.schedules import played

pytestmark = pytest.mark.expensive

ADAPTER = (sys.executable, "-m", "tests.support.holding_adapter")
EARLY = (
    "timeout 1; settle; request 1 v1; deliver AppendEntries 1 -> 3;"
    "deliver AppendEntriesReply 3 -> 1; request 1 v2; deliver newest AppendEntries 1 -> 2;"
)
"""S2 holds the request with entry 2 and the commit index 1."""
FILLED = EARLY + "deliver AppendEntries 1 -> 2"
AFTER_RESTART = EARLY + "restart 2; deliver AppendEntries 1 -> 2"
IN_NEXT_TERM = EARLY + (
    "timeout 3; deliver RequestVote 3 -> 2; deliver RequestVoteReply 2 -> 3; heartbeat 3;"
    "deliver AppendEntries 3 -> 2"
)
AFTER_OTHER_ENTRY = (
    "timeout 2; settle; request 2 v1; timeout 1; deliver RequestVote 1 -> 3;"
    "deliver RequestVoteReply 3 -> 1; heartbeat 1; request 1 v2; request 1 v3;"
    "deliver newest AppendEntries 1 -> 2; deliver AppendEntries 1 -> 2"
)
TWO_ENTRIES = following("timeout 1, request 1, request 1", servers=2)


def replayed(steps):
    return played(steps.replace(";", "\n"), ADAPTER).replay


@pytest.mark.parametrize(
    ("steps", "last", "commit"),
    [(FILLED, 2, 1), (AFTER_RESTART, 1, 0), (IN_NEXT_TERM, 1, 0), (AFTER_OTHER_ENTRY, 1, 0)],
    ids=["filled", "restart", "next-term", "other-entry"],
)
def test_a_follower_may_hold_a_request(steps, last, commit):
    result = replayed(steps)
    assert (result.findings, result.run.not_enabled) == ((), None)
    follower = result.run.last[1]
    assert (follower.log.last_index, follower.commit_index) == (last, commit)


@pytest.mark.parametrize(
    ("bug", "steps", "rule"),
    [
        ("other-entry", FILLED, "FOLLOWER-SPLICE-SOURCE"),
        ("other-commit", FILLED, "COMMIT-CLAIMED"),
        ("skips-check", AFTER_OTHER_ENTRY, "FOLLOWER-SPLICE-SOURCE"),
        ("earlier-term", IN_NEXT_TERM, "FOLLOWER-SPLICE-SOURCE"),
        ("survives-restart", AFTER_RESTART, "FOLLOWER-SPLICE-SOURCE"),
    ],
    ids=lambda value: value[:22],
)
def test_a_held_request_allows_nothing_else(bug, steps, rule):
    assert replayed(f"option bug={bug};{steps}").findings[0].breach.rule.id == rule


def test_an_exploration_agrees():
    assert explore(ADAPTER, TWO_ENTRIES).verdict == "conforms"
    rules = {rule for _, rule in found(explore(ADAPTER, TWO_ENTRIES, bug="other-commit"))}
    assert "COMMIT-CLAIMED" in rules


def test_an_exploration_that_cannot_tell_what_is_held_is_inconclusive(monkeypatch):
    monkeypatch.setattr(potential_violations, "_merged_arrivals", lambda *_: {})
    result = explore(ADAPTER, TWO_ENTRIES)
    assert (result.verdict, result.findings) == ("inconclusive", ())


def test_random_runs_agree(capsys):
    options = ["--schedules=random", "--walks=3", "--workers=1"]
    assert run(["conform", "play", *options, "--", *ADAPTER]) == 0, capsys.readouterr().out
