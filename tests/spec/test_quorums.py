"""Exactly half of the servers are no majority, in any rule that counts servers."""

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

import pytest

from raft_ref import ElectionTimeout, Message, QuorumCheck
from spec.monitor.checker import STRICT, RuleChecker
from tests.spec.test_membership_rules import broken, change, leading
from tests.support.observed_steps import CANDIDATE, LEADER, LED, server, success, vote
from tests.support.read_steps import AT_0, EMPTY, READ, TICK, answer, heartbeat
from tests.support.step_histories import ASKING, GRANTED, STANDING, History, violations


class Decision(NamedTuple):
    """Something that server 1 may do only with the replies of a majority."""

    features: tuple[str, ...]
    reply: Message
    history: Callable[[History], History]
    """With the given replies."""


DECISIONS = {
    "ELECT-QUORUM": Decision(
        (), vote(), lambda replies: (server(1, 1, CANDIDATE), *replies, TICK, EMPTY)
    ),
    "COMMIT-QUORUM": Decision(
        (), success(1), lambda replies: (LED, *replies, TICK, replace(LED, commit_index=1))
    ),
    "READ-CONFIRMED": Decision(
        ("read_index",),
        answer(1),
        lambda replies: (EMPTY, READ, [heartbeat(1)], *replies, TICK, [AT_0]),
    ),
    "LEASE-GRANT": Decision(
        ("lease_reads",),
        answer(1),
        lambda replies: (EMPTY, TICK, [heartbeat(1)], *replies, READ, [AT_0]),
    ),
    "QUORUM-CHECK": Decision(
        ("check_quorum",), success(0), lambda replies: (LED, QuorumCheck(), *replies, QuorumCheck())
    ),
    "PREVOTE-QUORUM": Decision(
        ("pre_vote",), GRANTED, lambda replies: (ASKING, *replies, ElectionTimeout(), STANDING)
    ),
}
"""By the rule that requires the majority."""


@pytest.mark.parametrize(("servers", "majority"), [(2, 2), (3, 2), (4, 3), (6, 4)])
@pytest.mark.parametrize("rule_id", DECISIONS)
def test_a_decision_needs_more_than_half_of_the_servers(
    rule_id: str, servers: int, majority: int
) -> None:
    features, reply, history = DECISIONS[rule_id]
    checker = RuleChecker(features=frozenset(features))
    enough = tuple(replace(reply, source=peer) for peer in range(2, majority + 1))
    assert violations(history(enough), checker, servers) == []
    too_few = enough[1:]
    for replies in (too_few, too_few * 2):  # a duplicate does not count
        found = violations(history(replies), checker, servers)
        assert [each.rule.id for each in found] == [rule_id]


@pytest.mark.parametrize(
    ("history", "rules"),
    [
        ((server(1, 1), TICK, EMPTY), ["ELECT-QUORUM", "ELECT-CANDIDATE"]),
        ((EMPTY, ElectionTimeout(), server(2, 1, LEADER)), ["TERM-STEP-DOWN"]),
    ],
)
def test_one_of_two_servers_is_no_majority_by_itself(history: History, rules: list[str]) -> None:
    assert violations(history, STRICT, servers=1) == []
    assert [each.rule.id for each in violations(history, STRICT, servers=2)] == rules


@pytest.mark.parametrize("members", ["1234>123", "123>1234"])
@pytest.mark.parametrize(("peers", "rule"), [((2,), "COMMIT-QUORUM"), ((2, 4), "")])
def test_a_joint_configuration_needs_more_than_half_of_the_old_and_of_the_new_voters(
    members: str, peers: tuple[int, ...], rule: str
) -> None:
    joint, replies = change(members), (replace(success(1), source=peer) for peer in peers)
    assert broken((leading(joint), *replies, leading(joint, commit=1))) == rule
