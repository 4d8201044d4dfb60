"""The rules of membership, on short histories of server 1. At first, servers 1 to 3 vote."""

from dataclasses import replace

import pytest

from raft_ref import (
    Apply,
    ClientRequest,
    Compact,
    ElectionTimeout,
    Entry,
    Follower,
    HeartbeatTimeout,
    Log,
    NodeState,
    Restart,
    Restore,
    Send,
    TimeoutNow,
)
from raft_ref.disk import AsyncDisk, Write
from spec.monitor.checker import RuleChecker
from spec.observation.extensions.disk import ReportedState
from spec.rules import FEATURE_RULES
from tests.core.test_membership import JOINT, ON_APPLY, SINGLE, configuration
from tests.support.observed_steps import (
    CANDIDATE,
    LEADER,
    A,
    B,
    append,
    request_vote,
    server,
    snapshot,
    success,
    vote,
)
from tests.support.step_histories import History, violations

TICK, ASKED, TIMEOUT = HeartbeatTimeout(), ClientRequest(""), ElectionTimeout()


def change(text: str, term: int = 1) -> Entry:
    return Entry(term, None, configuration(text))


def leading(*log: Entry, commit: int = 0, term: int = 1) -> NodeState:
    return server(term, 1, LEADER, log, commit)


def reporting(state: NodeState, text: str) -> NodeState:
    index, members = state.commit_index, configuration(text)
    return ReportedState(state.persistent, state.role, index, index, members=members)


def with_snapshot(text: str, *rest: Entry) -> NodeState:
    return server(commit=1).with_log(Log(rest, 1, 1, configuration(text)))


TWO, ONE, FOUR, OTHERS = change("12"), change("1"), change("1234"), change("23")
TO_ONE, LEARNS = change("123>1"), change("12+3")
OF_TWO = replace(snapshot(1, 1), members=configuration("12"))
UNAPPLIED: History = (server(), append(TWO, commit=1), server(log=(TWO,), commit=1))
REMOVED = server(log=(OTHERS,), commit=1)
STEPPED_DOWN = server(1, 1, log=(OTHERS,), commit=1)

ON_APPEND_CASES: list[tuple[str, History]] = [
    ("MEMBERS-ADJACENT", (leading(A, commit=1), ASKED, leading(A, ONE, commit=1))),
    ("MEMBERS-ADJACENT", (leading(), ASKED, leading(change("12>3")))),
    ("MEMBERS-ADJACENT", (leading(TO_ONE, commit=1), ASKED, leading(TO_ONE, TWO, commit=1))),
    ("MEMBERS-ONE", (leading(A, TWO, commit=1), ASKED, leading(A, TWO, ONE, commit=1))),
    ("MEMBERS-ONE", (leading(), ASKED, leading(TO_ONE, ONE, commit=2))),
    ("MEMBERS-ONE", (leading(TO_ONE), TICK, leading(TO_ONE, ONE, commit=2))),
    ("", (leading(TO_ONE), success(1), leading(TO_ONE, ONE, commit=2))),
    (
        "MEMBERS-OWN-TERM",
        (leading(A, commit=1, term=2), ASKED, leading(A, change("12", 2), commit=1, term=2)),
    ),
    ("", (leading(), ASKED, leading(change("123+4")))),
    ("", (leading(A), success(1), leading(A, FOUR, commit=1))),
    ("COMMIT-QUORUM", (leading(A, FOUR), success(2), leading(A, FOUR, commit=2))),
    ("COMMIT-QUORUM", (leading(LEARNS), replace(success(1), source=3), leading(LEARNS, commit=1))),
    ("COMMIT-QUORUM", (leading(OTHERS), success(1), server(1, 1, log=(OTHERS,), commit=1))),
    ("ELECT-QUORUM", (server(1, 1, CANDIDATE, (OTHERS,)), vote(), leading(OTHERS))),
    ("MEMBERS-CANDIDATE", (server(1, 1, log=(TWO, ONE)), TICK, leading(TWO, ONE))),
    ("MEMBERS-CANDIDATE", (server(1, 1, CANDIDATE), append(TWO), server(1, 1, CANDIDATE, (TWO,)))),
    ("MEMBERS-CANDIDATE", (server(log=(TWO, ONE)), TIMEOUT, server(2, None, LEADER, (TWO, ONE)))),
    ("SNAPSHOT-MEMBERS", (server(log=(A, TWO), commit=1), Compact(1), with_snapshot("12", TWO))),
    ("", (server(log=(A, TWO), commit=1), Compact(1), with_snapshot("123", TWO))),
    ("SNAPSHOT-MEMBERS", (server(), OF_TWO, with_snapshot("123"), [Restore(1, 1)])),
    ("", (server(), OF_TWO, with_snapshot("12"), [Restore(1, 1)])),
    ("MEMBERS-LATEST", (server(), append(TWO), reporting(server(log=(TWO,)), "123"))),
    ("", (leading(TO_ONE), success(1), reporting(leading(TO_ONE, ONE, commit=2), "1"))),
    ("CAMPAIGN-MEMBER", (REMOVED, TIMEOUT, server(2, 1, CANDIDATE, (OTHERS,), 1))),
    ("", (server(log=(OTHERS,)), TIMEOUT, server(2, 1, CANDIDATE, (OTHERS,)))),
    ("VOTE-STRANGER", (REMOVED, request_vote(2, (1, 1)))),
    ("VOTE-STRANGER", (REMOVED, request_vote(2, (1, 1)), server(2, log=(OTHERS,), commit=1))),
    ("VOTE-STRANGER", (server(log=(ONE,)), request_vote(2, (1, 1)))),
    ("VOTE-STRANGER", (server(log=(A, ONE)), request_vote(3, (2, 2)), server(3, log=(A, ONE)))),
    ("", (server(log=(ONE,)), request_vote(2, (1, 1)), server(2, log=(ONE,)))),
    ("", (REMOVED, request_vote(2))),
    ("", (replace(REMOVED, role=Follower(in_contact=True)), request_vote(2, (1, 1)))),
    ("", (REMOVED, append(prev=(1, 1)), request_vote(2, (1, 1)))),
    ("REMOVED-LEADER", (leading(OTHERS, commit=1), TICK, [append(source=1)])),
    ("", (leading(OTHERS), TICK, [append(source=1)])),
    ("", (leading(OTHERS, commit=1), TICK, STEPPED_DOWN, [append(source=1)])),
    ("APPEND-LEADER", (STEPPED_DOWN, TICK, [append(source=1)])),
]
"""Each with the only rule that it breaks, if any."""

ON_APPLY_CASES: list[tuple[str, History]] = [
    ("", (leading(), ASKED, leading(FOUR), success(1), leading(FOUR, commit=1), [Apply(1, FOUR)])),
    (
        "",
        (
            leading(FOUR, B),
            success(1),
            leading(FOUR, B, commit=1),
            success(2),
            leading(FOUR, B, commit=2),
        ),
    ),
    ("COMMIT-QUORUM", (leading(FOUR, B, commit=1), success(2), leading(FOUR, B, commit=2))),
    (
        "COMMIT-QUORUM",
        (leading(TWO, ONE, commit=1), TICK, leading(TWO, ONE, commit=2), [Apply(2, ONE)]),
    ),
    (
        "",
        (
            leading(TWO, ONE, B, commit=1),
            success(2),
            leading(TWO, ONE, B, commit=3),
            [Apply(2, ONE)],
        ),
    ),
    ("MEMBERS-ONE", (leading(TWO), success(1), leading(TWO, ONE, commit=1))),
    (
        "MEMBERS-KNOWN-COMMITTED",
        (server(log=(TWO, ONE), commit=1), Restart(), server(2, 1, CANDIDATE, (TWO, ONE))),
    ),
    ("", (server(log=(TWO, ONE), commit=2), Restart(), server(2, 1, CANDIDATE, (TWO, ONE), 1))),
    ("CAMPAIGN-APPLIED", (*UNAPPLIED, TIMEOUT, server(2, 1, CANDIDATE, (TWO,), 1))),
    ("", (*UNAPPLIED, TIMEOUT, server(2, 1, CANDIDATE, (TWO,), 1), [Apply(1, TWO)])),
    (
        "CAMPAIGN-APPLIED",
        (
            server(1, 1, CANDIDATE, (TWO,)),
            append(TWO, commit=1),
            server(1, 1, CANDIDATE, (TWO,), 1),
            [Apply(1, TWO)],
        ),
    ),
    ("MEMBERS-APPLIED", (server(), append(TWO), reporting(server(log=(TWO,)), "12"))),
    ("", (*UNAPPLIED, [Apply(1, TWO)], Restart(), reporting(server(log=(TWO,), commit=1), "123"))),
]


def broken(history: History, *features: str) -> str:
    checker = RuleChecker(features=frozenset({SINGLE, JOINT, "snapshots", *features}))
    return " ".join(each.rule.id for each in violations(history, checker))


@pytest.mark.parametrize(("rule", "history"), ON_APPEND_CASES)
def test_on_append(rule: str, history: History) -> None:
    assert broken(history) == rule


@pytest.mark.parametrize(("rule", "history"), ON_APPLY_CASES)
def test_on_apply(rule: str, history: History) -> None:
    assert broken(history, ON_APPLY) == rule


def test_a_leader_may_hand_over_before_it_applies_the_removal_of_the_target() -> None:
    removal, hands_over = change("13"), Send(TimeoutNow(source=1, destination=2, term=1))
    before, after, applies = leading(removal), leading(removal, commit=1), Apply(1, removal)
    assert not broken((before, success(1), after, [hands_over, applies]), ON_APPLY, "transfer")
    too_late: History = (before, success(1), after, [applies], TICK, after, [hands_over])
    assert broken(too_late, ON_APPLY, "transfer") == "TRANSFER-TARGET"


def test_each_rule_is_broken_by_a_history() -> None:
    rules = {rule.id for rule in FEATURE_RULES if rule.group == "membership"}
    assert rules <= dict(ON_APPEND_CASES + ON_APPLY_CASES).keys()


def test_a_follower_may_store_several_changes_at_once() -> None:
    assert not broken((server(), append(TWO, ONE), server(log=(TWO, ONE))))


@pytest.mark.parametrize(
    ("event", "is_written", "is_legal"),
    [(success(1), True, True), (TICK, True, False), (success(1), False, False)],
)
def test_a_leader_may_end_a_joint_change_and_compact_it_at_once(event, is_written, is_legal):
    def on_disk(state):
        durable = (state if is_written else leading()).persistent
        disk = AsyncDisk(durable, () if is_written else (Write(state.persistent),))
        return ReportedState(state.persistent, state.role, state.commit_index, disk=disk)

    compacted = leading(commit=2).with_log(Log((), 2, 1, ONE.members))
    applied = [Apply(1, TO_ONE), Apply(2, ONE)]
    rules = broken((on_disk(leading(TO_ONE)), event, on_disk(compacted), applied), "async_disk")
    assert rules == "" if is_legal else "MEMBERS-ONE" in rules
