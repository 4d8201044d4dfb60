"""Reads that are confirmed as they began, and leaders that are learnt from rejections."""

from dataclasses import replace

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.setup import Setup
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    ElectionTimeout,
    Entry,
    Members,
    NotLeader,
    ReadLost,
    Restart,
)
from raft_ref.disk import AsyncDisk, Write
from spec.monitor.checker import RuleChecker
from spec.monitor.profiles import profile_named
from spec.observation.extensions.disk import with_disk
from tests.support.observed_steps import LEADER, LED, A, append, request_vote, server, vote
from tests.support.read_steps import AT_0, AT_1, COMMITTED, EMPTY, READ, TICK, answer, heartbeat
from tests.support.step_histories import STANDING, History, violations

LATE, HINTED = "openraft-reads", "learns-the-leader-from-a-rejection"


def broken(history: History, profile: str, servers: int = 3) -> set[str]:
    features = frozenset({"read_index", "joint_consensus"})
    checker = RuleChecker(profile_named(profile), features=features)
    return {each.rule.id for each in violations(history, checker, servers)}


ASKS: History = (READ, [heartbeat(1)])
DEPOSED: History = (append(term=2), server(2))
JOINT = Members(frozenset({3}), frozenset({1, 2, 3}))
CHANGES: History = (
    ChangeRequest(JOINT),
    server(1, 1, LEADER, (A, Entry(1, None, JOINT)), commit=1),
)
RETURNS: History = (
    *(ClientRequest("a"), LED, ElectionTimeout(), STANDING.with_log(LED.log)),
    *(vote(2), server(2, 1, LEADER, (A,))),
)


@pytest.mark.parametrize(
    ("history", "rules"),
    [
        ((EMPTY, *ASKS, *DEPOSED, answer(1), [AT_0]), "READ-LEADER"),
        ((EMPTY, *ASKS, *DEPOSED, answer(1), TICK, [AT_0]), "READ-LEADER"),
        ((COMMITTED, *ASKS, *CHANGES, answer(1), [AT_1]), "READ-CONFIRMED"),
        ((EMPTY, *ASKS, *RETURNS, answer(1), [AT_0]), "READ-CONFIRMED READ-OWN-TERM"),
    ],
)
def test_a_read_may_be_confirmed_as_it_began(history: History, rules: str) -> None:
    assert broken(history, "paper") == {*rules.split()}
    assert not broken(history, LATE)


UNSAFE: dict[str, History] = {
    "no answer": (EMPTY, *ASKS, *DEPOSED, [AT_0]),
    "an earlier round": (EMPTY, TICK, [heartbeat(1)], READ, *DEPOSED, answer(1), [AT_0]),
    "another term": (EMPTY, *ASKS, *DEPOSED, answer(1, term=2), [AT_0]),
    "no voter": (EMPTY, *ASKS, *DEPOSED, answer(1, source=4), [AT_0]),
    "begun at a follower": (server(), READ, answer(1), [AT_0]),
    "an earlier read": (EMPTY, *ASKS, *DEPOSED, answer(1), [ReadLost(1)], READ, [AT_0]),
    "a read before a crash": (EMPTY, *ASKS, answer(1), Restart(), server(1, 1), READ, [AT_0]),
    "below the commit index": (
        *(COMMITTED, *ASKS, append(term=2), server(2, log=(A,), commit=1)),
        *(answer(1), [AT_0]),
    ),
    "below an inherited entry": (
        *(server(2, 1, LEADER, (A,)), READ, [heartbeat(1, 2)]),
        *(append(term=3), server(3, log=(A,)), answer(1, 2), [AT_0]),
    ),
}


@pytest.mark.parametrize("history", UNSAFE.values(), ids=UNSAFE)
def test_other_reads_of_a_non_leader_are_reported(history: History) -> None:
    assert broken(history, LATE) == {"READ-LEADER"}


def test_voters_from_before_the_read_do_not_confirm_it() -> None:
    assert broken((COMMITTED, *CHANGES, *ASKS, answer(1), [AT_1]), LATE) == {"READ-CONFIRMED"}


@pytest.mark.parametrize(("second", "rules"), [(2, {"READ-LEADER"}), (3, set())])
def test_each_server_counts_once_across_the_terms(second: int, rules: set[str]) -> None:
    history: History = (EMPTY, *ASKS, answer(1), *DEPOSED, answer(1, source=second), [AT_0])
    assert broken(history, LATE, servers=5) == rules


REJECTED: History = (EMPTY, replace(answer(0, term=2), success=False), server(2))
NAMES_S3: History = (ClientRequest("a"), [NotLeader(3)])
STORED = with_disk(server(), AsyncDisk(server().persistent))
WRITING = with_disk(server(2), AsyncDisk(server().persistent, (Write(server(2).persistent),)))


@pytest.mark.parametrize(
    ("history", "is_allowed"),
    [
        (REJECTED, True),
        ((*REJECTED, Restart()), True),
        ((server(), vote(2, granted=False), server(2)), True),
        ((STORED, append(source=3), request_vote(2), WRITING, Restart(), STORED), True),
        ((STORED, request_vote(2), WRITING, Restart(), STORED), False),
        ((server(), request_vote(2), server(2)), False),
        ((*REJECTED, request_vote(3), server(3)), False),
        ((*REJECTED, append(term=2, source=2)), False),
    ],
)
def test_a_leader_may_be_learnt_from_a_rejection(history: History, is_allowed: bool) -> None:
    assert broken((*history, *NAMES_S3), "paper") == {"REDIRECT-LEADER"}
    assert broken((*history, *NAMES_S3), HINTED) == (set() if is_allowed else {"REDIRECT-LEADER"})


@pytest.mark.parametrize("profile", ["paper", HINTED, f"{HINTED}+names-an-earlier-leader"])
def test_the_property_then_checks_the_name(profile: str) -> None:
    setup = Setup(bounds=Bounds(), rules=True, profile=profile)
    names = {each.name for each in setup.chosen_properties}
    assert ("ClientRedirection" in names) == (profile == HINTED)
