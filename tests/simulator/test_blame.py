"""The record of a run with a known bug, and the breaches on which its end is blamed."""

import pytest

from model_check.simulator.consequences import causes
from model_check.simulator.consequences.causes import Blame
from model_check.simulator.consequences.dependence import earlier_corruption
from model_check.simulator.consequences.monitor import ConsequenceChecker
from raft_ref import HeartbeatTimeout, Receive, Send
from spec.monitor.run import RuleViolation
from spec.property_forms import Step
from spec.rules import RULES_BY_ID
from tests.support.changed_servers import build
from tests.support.observed_steps import LEADER, A, B, request_vote, server, vote

TICK, ONCE, SELF, MINOR = HeartbeatTimeout(), "VOTE-ONCE", "VOTE-SELF", "PREVOTE-QUORUM"


def breach(rule, action=1, node=1):
    return RuleViolation(action, node, RULES_BY_ID[rule], None)


def step(node, after, event=TICK, *sent):
    return Step(node, server(0), event, after, (*map(Send, sent),))


def test_the_first_leader_of_a_term_and_the_granted_votes_are_recorded():
    servers = build()
    checker = ConsequenceChecker(servers.checks, servers.initial, frozenset({"ElectionSafety"}))
    steps = (
        step(1, server(1, 2), Receive(request_vote()), vote(source=1), request_vote(source=1)),
        step(2, server(1, 2, LEADER)),
        step(3, server(1, 3, LEADER)),
        step(1, server(2), Receive(request_vote(2)), vote(2, granted=False, source=1)),
    )
    found = [checker.violated(taken, servers.initial) for taken in steps]
    assert found == [None, None, "ElectionSafety", None]
    assert (checker.leaders, checker.votes) == ({1: 2}, {(1, 1, 2), (1, 2, 2)})
    assert (checker.breaches, checker.violations, checker.last_violator) == (1, 1, 3)


def test_the_fault_free_run_has_a_command_and_a_read_at_one_leader():
    steps, calls = [], []
    servers = build(lambda _, taken: steps.append(taken), features=["read_index"])
    assert not causes.routine_rules(servers, lambda: calls.append(None))
    outputs = {(taken.node, type(it).__name__) for taken in steps for it in taken.outputs}
    assert outputs >= {(1, "ReadReady"), (1, "Apply"), (2, "Apply"), (3, "Apply")}
    assert len(calls) == len(steps)


def test_harm_is_earlier_only_before_the_last_step():
    servers, steps = build(), [step(3, server(log=(A,))), None, step(2, server(log=(B,))), None]
    found = [
        earlier_corruption(servers.initial, steps[:end], servers.checks.checker) for end in (3, 4)
    ]
    assert found == [None, (3, "LogMatching")]


@pytest.mark.parametrize(
    ("name", "first", "routine", "elsewhere", "after_corruption", "blamed"),
    [
        ("LogMatching", ONCE, [ONCE], [], False, [SELF]),
        ("LogMatching", ONCE, [ONCE, SELF], [], False, [ONCE, SELF]),
        ("ClientAnswers", ONCE, [ONCE, SELF], [], False, []),
        ("Totality", ONCE, [], [], True, [ONCE, SELF]),
        ("Totality", ONCE, [], [{MINOR, SELF}], False, [ONCE]),
        ("Totality", ONCE, [], [{MINOR}], True, []),
        ("Totality", ONCE, [SELF], [{SELF}], False, []),
        ("Totality", MINOR, [], [set()], False, [MINOR]),
        (SELF, ONCE, [], [], False, [SELF]),
        (SELF, ONCE, [], [], True, [ONCE, SELF]),
    ],
)
def test_which_of_two_servers_is_blamed(name, first, routine, elsewhere, after_corruption, blamed):
    breaches, others = [breach(first), breach(SELF, 2, node=2)], [*map(frozenset, elsewhere)]
    assert [
        *causes.rules_to_blame(
            name, breaches, breaches, routine, others, after_corruption=after_corruption
        )
    ] == blamed


def test_early_signs_are_in_the_same_step_or_are_wrong_members_before_it():
    needed = breach("COMMIT-QUORUM", 3)
    signs = [needed, breach(ONCE, 3), breach("MEMBERS-APPLIED", 2)]
    others = breach(MINOR), breach("MEMBERS-APPLIED", 4), breach("MEMBERS-APPLIED", node=2)
    assert causes.early_signs([needed], [*signs, *others], ()) == signs
    assert causes.early_signs([needed], signs, [ONCE, "MEMBERS-APPLIED"]) == [needed]


def test_a_rule_is_merged_with_an_earlier_one_only_if_it_needs_that():
    run = [breach(ONCE), breach(SELF, 2)]
    assert causes.rules_to_blame(SELF, run, run, ()) == (ONCE, SELF)
    assert causes.rules_to_blame(SELF, run[1:], run, ()) == (SELF,)


def test_joint_harm_merges_only_the_causes_that_it_needs():
    blames = [
        *(Blame(rule, (rule,)) for rule in (ONCE, SELF, MINOR)),
        Blame("LogMatching", (ONCE, SELF)),
    ]
    assert [[*cause.findings] for cause in causes.all_causes(blames)] == [[0, 1, 3], [2]]


def test_distinct_bugs_stay_apart_although_they_do_harm_together():
    rules = "RESTART-VOTE", "FOLLOWER-SPLICE-CONFLICT"
    blames = [*(Blame(rule, (rule,)) for rule in rules), Blame("LogMatching", rules[::-1])]
    assert [[*cause.findings] for cause in causes.all_causes(blames)] == [[0], [1, 2]]


@pytest.mark.parametrize(
    ("routine", "blamed"), [([], (ONCE, SELF)), ([ONCE], (SELF,)), ([ONCE, SELF], (ONCE, SELF))]
)
def test_a_routine_rule_is_not_merged_with_another_rule_of_its_step(routine, blamed):
    assert (
        causes.rules_to_blame(SELF, [breach(SELF)], [breach(ONCE), breach(SELF)], routine) == blamed
    )
