"""Votes that a deviation may have changed on a leader's request which no earlier line shows."""

from dataclasses import replace

import pytest

from model_check.trace.judge import judge_trace
from model_check.trace.native import reader
from model_check.trace.steps import Place
from spec.monitor.profiles import PROFILES, parse_profile
from tests.support.recorded_runs import placed
from tests.support.sizes import each_value_once
from tests.support.trace_lines import (
    BEAT,
    RESTART,
    SPARSE,
    START,
    TIMEOUT,
    UNKNOWN_MESSAGE,
    Json,
    encoded,
    verdict_on,
)
from tests.trace.test_traces_oddities import judged, persists
from tests.trace.test_traces_shortcuts import HEARS, STANDS, VOTED, asks, grants, voting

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


@pytest.mark.expensive
@pytest.mark.parametrize("name", CHANGES)
def test_a_changed_vote_is_inconclusive_only_if_an_arrival_may_lack_its_line(name):
    lines, rule = CHANGES[name]
    assert judged(*lines, **LOSSY | FIVE) == ("inconclusive", "paper")
    assert judged(*lines, HEARS, **LOSSY | FIVE | {"complete": ["receive"]})[0] == rule


@pytest.mark.expensive
@pytest.mark.parametrize("synchronous", [True, False])
@pytest.mark.parametrize("name", CHANGES)
@each_value_once
def test_a_message_of_an_unknown_kind_may_be_the_leaders(name, synchronous):
    lines, _ = CHANGES[name]
    lines = *lines[:2], UNKNOWN_MESSAGE, *lines[2:]
    assert judged(*lines, **FIVE, synchronous=synchronous)[0] == "inconclusive"


@pytest.mark.expensive
def test_such_a_message_excuses_only_what_it_may_have_changed():
    lost = voting(RESTART, None)
    assert judged(*STANDS, voting(UNKNOWN_MESSAGE, None))[0] == "inconclusive"
    assert judged(UNKNOWN_MESSAGE, voting(BEAT, 2))[0] == "inconclusive"
    assert judged(UNKNOWN_MESSAGE, voting(BEAT, 3))[0] == "VOTE-REQUESTED"
    assert judged(*STANDS, voting(UNKNOWN_MESSAGE, 1), lost)[0] == "RESTART-VOTE"
    assert judged(UNKNOWN_MESSAGE, *STANDS, lost, synchronous=False)[0] == "RESTART-VOTE"
    assert judged(*VOTED, UNKNOWN_MESSAGE, lost, **FIVE)[0] == "RESTART-VOTE"


def test_the_deviation_must_be_allowed():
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


def votes(*candidates: int) -> list[Json]:
    """The lines of candidates that get the vote of server 5, which has no lines. Server 1 hears
    the request that shows its vote for itself."""
    lines = []
    for each in candidates:
        own = [START | {"server": each}, TIMEOUT | {"server": each}, arrives(grants(each), 5, each)]
        lines += [asks(5)] if each == 5 else own
    return lines


def under(profile, *lines, **header):
    trace = reader.read(placed(encoded([SPARSE | FIVE | header, START, *lines])))
    found = judge_trace(trace, PROFILES.get(profile) or parse_profile("own", profile))
    return found.violation.name if found.violation else found.verdict


@pytest.mark.expensive
@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize(
    ("profile", "candidates", "leader", "verdict"),
    [
        ("harmless", (3, 4), None, "VoteOncePerTerm"),
        ("harmless", (3, 4), 2, "VoteOncePerTerm"),
        ("harmless", (5, 3), None, "inconclusive"),
        ("harmless", (5, 3), 2, "conforms"),
        ("harmless", (5, 3), 5, "VoteOncePerTerm"),
        ("harmless", (5, 3, 4), 2, "VoteOncePerTerm"),
        ("openraft", (3, 4), None, "inconclusive"),
        ("openraft", (3, 4), 2, "VoteOncePerTerm"),
        ("openraft", (3, 4), 4, "conforms"),
        ("openraft", (2, 3, 4), 2, "VoteOncePerTerm"),
        ("ra", (3, 4), 2, "VoteOncePerTerm"),
    ],
)
@each_value_once
def test_a_deviation_excuses_only_its_own_changes_of_a_vote_without_lines(
    profile, candidates, leader, verdict, order
):
    heard = [arrives(HEARS, leader, 1)] if leader else []
    first, last = [heard, votes(*candidates[::order])][::order]
    assert under(profile, *first, *last) == verdict


def test_a_fallback_that_one_server_needs_hides_no_double_vote_of_another():
    assert judged(*STANDS, voting(HEARS, None), *votes(3, 4), **FIVE)[0] == "VoteOncePerTerm"


def test_a_candidate_without_its_own_vote_may_forget_its_vote_for_another():
    both = 'includes = ["loser-forgets-its-vote", "candidate-that-does-not-ask"]'
    assert under(both, HEARS, *votes(3, 4)) == "inconclusive"
    assert under('includes = ["loser-forgets-its-vote"]', HEARS, *votes(3, 4)) == "VoteOncePerTerm"


@pytest.mark.parametrize(("torn", "verdict"), [((), "violates"), ((Place(9),), "conforms")])
def test_a_voter_with_complete_arrivals_has_heard_no_leader_unless_its_file_is_torn(torn, verdict):
    lines = encoded([SPARSE | FIVE, START, START | {"server": 5}, HEARS, *votes(5, 3)])
    trace = replace(reader.read(placed(lines)), torn=torn)
    assert judge_trace(trace, PROFILES["harmless"]).verdict == verdict


GIVES_UP = """
[departure.gives-up]
rule = "VOTE-ONCE"
reason = "A candidate that gives up no longer counts its own vote."
keeps = ["before.role == candidate", "after.role == follower"]
"""


def test_only_the_lines_of_the_voter_decide_a_deviation_of_the_user():
    own = *STANDS, voting(asks(2), 2), grants(2)
    assert under(GIVES_UP, *own) == "conforms"
    assert under(GIVES_UP, *own, synchronous=False) == "inconclusive"
    assert under(GIVES_UP, *VOTED, *own[2:]) == "VOTE-ONCE"
    assert under(GIVES_UP, *votes(5, 2), servers=[1, 2, 5]) == "inconclusive"
