"""A check claims no rule and no property that its runs could not have broken."""

from contextlib import closing
from dataclasses import replace

import pytest

from model_check.conform.answer.stepped.play import play_summary
from model_check.kernel.actions import Occur
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.message_rules import rules_without_messages
from model_check.stepped.play.campaign import player_for, run_campaign
from model_check.stepped.play.selection import RunSelection
from raft_ref import ElectionTimeout
from tests.support.conversations import setup_of


def played(mistake):
    setup = setup_of(f"careless mistake={mistake}", Bounds())
    return run_campaign(setup, RunSelection(kinds=("mutants",), workers=1))


@pytest.fixture(scope="module")
def correct():
    return played("none")


@pytest.mark.expensive
def test_a_rule_that_saw_no_message_of_its_kind_is_not_counted(correct):
    def counted(campaign):
        return int(dict(play_summary(campaign).rows)["rules"].split()[0])

    own = played("own-kinds")
    assert correct.without_messages == ()
    assert {"APPEND-TRUTHFUL", "ACK-CONFIRMED", "FOLLOWER-PREV-MATCH"} <= {*own.without_messages}
    assert "TERM-MONOTONIC" not in own.without_messages
    unchecked = {*own.without_messages} - {*own.unjudged}
    assert counted(own) == counted(replace(own, sent=correct.sent)) - len(unchecked)
    assert any("APPEND-TRUTHFUL" in note.text for note in play_summary(own).notes)


def test_a_fetch_counts_as_an_acknowledgement():
    unsent = rules_without_messages(Setup(bounds=Bounds(), rules=True), ["raft.Fetch"])
    assert ("ACK-CONFIRMED" in unsent, "APPEND-TRUTHFUL" in unsent) == (False, True)


def test_a_pass_needs_a_contested_election_but_no_refused_vote(correct):
    reached = {it: 1 for it in correct.progress.reached if it != "contested_election"}
    silent = replace(correct, progress=replace(correct.progress, reached=reached))
    uncontested = replace(silent, progress=replace(silent.progress, contests=0))
    assert silent.verdict == "conforms"
    assert uncontested.verdict == "inconclusive"
    assert "no election was contested" in uncontested.shortfalls[0].lack


@pytest.mark.parametrize(("nodes", "contests"), [((1, 2), 1), ((1, 1, 2), 0)])
def test_a_contest_has_two_candidates_of_one_term(correct, nodes, contests):
    with closing(player_for(correct.setup)) as player:
        run = player.take(Occur(node, ElectionTimeout()) for node in nodes)
    assert run.coverage.contests == contests
