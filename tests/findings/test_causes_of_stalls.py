"""A stall or a lost read is named, grouped and accepted by its cause."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from model_check.findings.conditions import CHANGE, SINGLE_VOTER
from model_check.findings.signature import Signature, widest
from model_check.findings.stall import NON_VOTER_SILENT, PROGRESS, Stall, StuckRead
from model_check.simulator.consequences.cause_names import CauseNames
from model_check.simulator.consequences.dependence import is_bystander
from model_check.simulator.healing.finding import PeriodEnd, with_stall
from model_check.simulator.healing.goals import NO_LEADER
from spec.rules import RULES_BY_ID
from tests.simulator.test_healing_parts import ASK, symptom
from tests.support.given_runs import configuration, on_link, run_in
from tests.support.observed_steps import LED, server, vote

STALL = Stall(PROGRESS, "", begins=0, timeouts=1)


def stall(key, *needs, **fields):
    return Signature(PROGRESS, key, frozenset(needs), **fields)


@pytest.mark.parametrize(
    ("found", "is_known"),
    [
        (stall("not-caught-up/term-not-learnt", CHANGE), True),
        (stall("not-committed/term-not-learnt", CHANGE), True),
        (stall("not-caught-up/term-not-learnt"), False),
        (stall("not-caught-up/append-refused", CHANGE), False),
        (stall("no-leader", CHANGE), False),
    ],
)
def test_an_entry_accepts_its_symptom_whether_or_not_a_quorum_needs_the_server(found, is_known):
    assert stall("no-leader/term-not-learnt", CHANGE).covers(found) == is_known


def test_a_new_entry_for_a_stuck_follower_fits_under_either_goal():
    entry = stall("not-caught-up/append-refused", "snapshot").generalized()
    assert entry.covers(stall("not-committed/append-refused", "snapshot"))
    assert not entry.covers(stall("not-caught-up/entries-not-sent", "snapshot"))


def test_the_entry_of_a_member_in_a_later_term_needs_a_change_of_any_kind():
    key = "no-leader/term-not-learnt"
    entry = stall(key, CHANGE, "leader without a vote").generalized()
    assert entry.covers(stall(key, CHANGE))
    assert not entry.covers(stall(key, "restart"))


def test_other_goals_stay_apart():
    assert not stall("read-pending/read-at-leader").covers(stall("read-refused/read-at-leader"))
    assert not stall("no-leader").covers(stall("not-caught-up/term-not-learnt"))


def test_one_of_two_equivalent_entries_is_written():
    entries = [stall(f"{goal}/term-not-learnt") for goal in ("no-leader", "not-caught-up")]
    assert widest(entries) == entries[:1]


@pytest.mark.parametrize(
    ("voters", "known_at_3", "key"),
    [
        ((1, 2, 3, 4), (1, 2), "non-voter-silent"),
        ((1, 2, 3, 4), (1, 2, 3), "vote-ignored"),
        ((1, 2, 3), (1, 2), "vote-refused"),
    ],
)
def test_silence_is_blamed_if_no_quorum_is_left_without_that_server(voters, known_at_3, key):
    states = [server(log=(configuration(*each),)) for each in (voters, voters, known_at_3)]
    found = symptom(NO_LEADER, states, [ASK, vote(granted=False), on_link(1, 3, ASK)])
    assert found.key == key
    assert "vote-refused" in (found.key, found.other_key)


def test_silence_to_an_outdated_request_is_not_blamed_on_a_missed_promotion():
    aware = server(log=(configuration(1, 2, 3, 4),))
    ahead = server(ASK.term + 1, log=(configuration(1, 2),))
    found = symptom(NO_LEADER, [aware, aware, ahead], [ASK, on_link(1, 3, ASK)])
    assert found.key == "vote-ignored"


def test_the_entry_of_a_silent_non_voter_accepts_that_bug_alone():
    key = f"no-leader/{NON_VOTER_SILENT}"
    entry = stall(key, CHANGE, SINGLE_VOTER, other_symptom="vote-ignored").generalized()
    elsewhere = stall(key, CHANGE, "snapshot", other_symptom="vote-refused")
    assert entry.covers(elsewhere)
    assert stall("no-leader/vote-refused").covers(elsewhere)  # as earlier releases wrote it
    for other in ("vote-ignored", "vote-refused"):
        assert not entry.covers(stall(f"no-leader/{other}", CHANGE, SINGLE_VOTER))


@pytest.mark.parametrize(("first", "goal"), [(server(), "is elected"), (LED, "keeps a quorum")])
def test_the_missed_goal_agrees_with_who_leads(first, goal):
    end = PeriodEnd(run_in(first, server(2), server(2)), NO_LEADER, 0)
    assert goal in with_stall([end, end], STALL, is_endless=False).stall.goal


@pytest.mark.parametrize(
    ("rule", "node", "is_blamed"),
    [
        ("MEMBERS-APPLIED", 1, True),
        ("MEMBERS-APPLIED", 2, True),
        ("MEMBERS-APPLIED", 3, False),
        ("READ-ROUND", 3, True),
    ],
)
def test_a_stuck_read_is_not_blamed_on_a_bystanders_liveness_rule(rule, node, is_blamed):
    breach = SimpleNamespace(rule=RULES_BY_ID[rule], node=node, action=1)
    violation = replace(STALL, read=StuckRead(2))
    run = SimpleNamespace(violation=violation, last=[LED, server(), server()], moments=[breach])
    assert is_bystander(breach, run) != is_blamed


def test_two_ways_to_send_a_wrong_read_reply_are_two_causes():
    found = [Signature("READ-REPLY", key) for key in ("replied-request", "request-round")]
    names = CauseNames(found)
    assert {*names.of(found[0])}.isdisjoint(names.of(found[1]))
