"""Votes that a departure may have changed on a leader's request which no earlier line shows."""

from __future__ import annotations

import pytest

from tests.oracle.test_traces_oddities import judged, persists
from tests.oracle.test_traces_shortcuts import HEARS, STANDS, VOTED, asks, grants, voting
from tests.support.trace_lines import (
    BEAT,
    RESTART,
    SPARSE,
    START,
    UNKNOWN_MESSAGE,
    Json,
    encoded,
    verdict_on,
)

LOSSY: Json = {"complete": [], "synchronous": False}
FIVE: Json = {"servers": [1, 2, 3, 4, 5]}
CLEARED = *STANDS, voting(RESTART, None)
MOVED = *VOTED, voting(RESTART, 2)


def arrives(sent: Json, source: int = 1, destination: int = 3) -> Json:
    message = sent["message"] | {"from": source, "to": destination}
    return {"event": "receive", "server": destination, "message": message}


CHANGES = {
    "cleared": (CLEARED, "RESTART-VOTE"),
    "stored": ((STANDS[0], persists(current_term=1, voted_for=1), CLEARED[-1]), "RESTART-VOTE"),
    "cleared-while-running": ((*STANDS, voting(BEAT, None)), "VOTE-ONCE"),
    "given-again": ((*STANDS, voting(asks(2), 2), grants(2)), "VOTE-ONCE"),
    "moved": (MOVED, "RESTART-VOTE"),
    "only-in-messages": ((*VOTED, asks(2), grants(2)), "VoteOncePerTerm"),
}


@pytest.mark.parametrize("name", CHANGES)
def test_a_changed_vote_is_inconclusive_only_if_an_arrival_may_lack_its_line(name):
    lines, rule = CHANGES[name]
    assert judged(*lines, **LOSSY | FIVE) == ("inconclusive", "paper")
    assert judged(*lines, HEARS, **LOSSY | FIVE | {"complete": ["receive"]})[0] == rule


@pytest.mark.parametrize("synchronous", [True, False])
@pytest.mark.parametrize("name", CHANGES)
def test_a_message_of_an_unknown_kind_may_be_the_leaders(name, synchronous):
    lines, _ = CHANGES[name]
    lines = *lines[:2], UNKNOWN_MESSAGE, *lines[2:]
    assert judged(*lines, **FIVE, synchronous=synchronous)[0] == "inconclusive"


def test_such_a_message_excuses_only_what_it_may_have_changed():
    lost = voting(RESTART, None)
    assert judged(*STANDS, voting(UNKNOWN_MESSAGE, None))[0] == "inconclusive"
    assert judged(UNKNOWN_MESSAGE, voting(BEAT, 2))[0] == "inconclusive"
    assert judged(UNKNOWN_MESSAGE, voting(BEAT, 3))[0] == "VOTE-REQUESTED"
    assert judged(*STANDS, voting(UNKNOWN_MESSAGE, 1), lost)[0] == "RESTART-VOTE"
    assert judged(UNKNOWN_MESSAGE, *STANDS, lost, synchronous=False)[0] == "RESTART-VOTE"
    assert judged(*VOTED, UNKNOWN_MESSAGE, lost, **FIVE)[0] == "RESTART-VOTE"


def test_the_departure_must_be_allowed():
    lines = encoded([SPARSE | LOSSY, START, *CLEARED])
    assert verdict_on(lines, "harmless").verdict == "inconclusive"
    assert verdict_on(lines, "paper").verdict == "violates"


LOSSES = {
    "of-a-follower": ((*VOTED, voting(RESTART, None)), FIVE),
    "two-servers": (CLEARED, {"servers": [1, 3]}),
    "no-majority-left": ((BEAT, grants(3), MOVED[-1]), {}),
    "all-stand": ((*CLEARED, asks(2), asks(3)), {}),
    "another-leader": ((*MOVED, arrives(HEARS, 4, 1)), FIVE),
    "away-from-the-leader": ((*MOVED, arrives(HEARS, 3, 1)), FIVE),
    "never-sent": ((START | {"server": 2}, *MOVED), FIVE | {"complete": ["send"]}),
    "after-a-doubt": ((*CLEARED, *VOTED, voting(RESTART, None)), FIVE),
}


@pytest.mark.parametrize("name", LOSSES)
def test_a_loss_that_no_leader_explains_needs_no_complete_arrivals(name):
    lines, header = LOSSES[name]
    assert judged(*lines, **LOSSY | header)[0] == "RESTART-VOTE"


def test_any_server_may_lead_if_members_change():
    assert judged(*MOVED, **LOSSY, features=["single_server_changes"])[0] == "inconclusive"


@pytest.mark.parametrize("order", [1, -1])
def test_the_votes_of_a_server_without_lines_may_arrive_in_any_order(order):
    lines = STANDS[0], *[asks(3), arrives(grants(1), 3, 1)][::order]
    assert judged(*lines, **FIVE)[0] == "inconclusive"
    assert judged(*lines, asks(2))[0] == "VoteOncePerTerm"


def test_the_lines_of_the_voter_decide_even_if_they_come_last():
    third = [each | {"server": 3} for each in (START, voting(STANDS[0], 3, "candidate"))]
    third += [arrives(STANDS[1]), arrives(grants(3))]
    assert judged(*third, *STANDS, voting(HEARS, None), *VOTED, **FIVE)[0] == "conforms"
    assert judged(*third, *STANDS, *VOTED, **FIVE)[0] == "VoteOncePerTerm"
