"""Exactly what an entry of a baseline accepts, and how wide a new entry is made."""

from dataclasses import replace

import pytest

from model_check.findings.races import accepts
from model_check.findings.signature import MIN_SAMPLES, Signature

RULE, CRASH, RARE = "VOTE-ONCE", "Totality", "duplicate ReadIndex"


def signature(*needs, name=RULE, key="a", **step):
    pairs = ((field, value) for field, values in step.items() for value in values.split())
    return Signature(name, key, frozenset(needs), frozenset(pairs))


@pytest.mark.parametrize(
    ("entry", "found", "covers"),
    [
        (signature(role="leader follower"), signature(role="leader"), True),
        (signature(role="leader"), signature(role="leader follower"), False),
        (signature(role="leader"), signature(), False),
        (signature(), signature(key="a/b"), False),
        (Signature("Progress", "a"), Signature("Progress", "a/b"), True),
        (Signature("Progress", "b"), Signature("Progress", "a/b"), True),
        (Signature("Progress", "a/b"), Signature("Progress", "a"), False),
        (Signature(CRASH, "exit"), Signature(CRASH, "panic"), False),
        (Signature(CRASH, "exit"), Signature(CRASH, "panic", ends_process=True), True),
    ],
)
def test_what_an_entry_covers(entry, found, covers):
    assert entry.covers(found) == covers


def test_the_cause_of_a_stall_is_its_symptom_or_else_its_goal():
    assert [Signature("Progress", key).of_cause.key for key in ("a/b", "a")] == ["b", "a"]


def test_a_race_accepts_what_follows_it_and_is_no_worse():
    worst_first = (
        [RULE, "ElectionSafety"],
        [CRASH],
        ["Progress", "ProgressPromise"],
        ["PREVOTE-QUORUM"],
    )
    levels = {name: level for level, names in enumerate(worst_first) for name in names}
    race = frozenset({"race"})
    for known, level in levels.items():
        for name, own in levels.items():
            entry = signature("race", "restart", name=known)
            found = replace(entry, violates=name, key="b")
            assert accepts(entry, found, race) == (own >= level), (known, name)
            assert not accepts(entry, found, frozenset())
            assert not accepts(entry, replace(found, needs=race), race)


AT_FOLLOWER = {"role": "follower", "event": "RequestVote"}


@pytest.mark.parametrize(
    ("name", "needs", "role", "kept"),
    [
        (RULE, [], "follower", AT_FOLLOWER),
        (CRASH, [], "follower", AT_FOLLOWER),
        (RULE, [RARE], "follower", {}),
        (CRASH, ["snapshot"], "follower", {}),
        (RULE, ["snapshot"], "leader", {"role": "leader"}),
        (RULE, ["snapshot"], "follower", {"role": "follower pre_candidate candidate"}),
        ("MinorPromise", [], "follower", {}),
    ],
)
def test_the_rarer_its_conditions_the_less_an_entry_says_of_the_step(name, needs, role, kept):
    found = signature(*needs, name=name, role=role, event="RequestVote", term="later")
    assert found.generalized() == signature(*needs, name=name, **kept)


@pytest.mark.parametrize(
    ("own", "other", "kept"),
    [
        ({"event": "Restart"}, {"event": "Compact"}, {"event": "Restart Compact"}),
        ({"event": "Restart"}, {}, {}),
        ({"event": "ApplyTurn"}, {"event": "ApplyTurn"}, {"event": "ApplyTurn"}),
        ({"event": "Restart", "role": "leader"}, {"event": "ApplyTurn", "role": "follower"}, {}),
    ],
)
def test_a_second_violation_widens_the_step(own, other, kept):
    first, second = (signature(**step, voters="even") for step in (own, other))
    assert first.generalized(others=[second]) == signature(**kept)


@pytest.mark.parametrize(
    ("prefix", "samples", "is_trusted"),
    [("after", MIN_SAMPLES, True), ("after", MIN_SAMPLES - 1, False), ("custom", 99, False)],
)
def test_enough_different_runs_fix_the_whole_step(prefix, samples, is_trusted):
    found = signature("snapshot", **AT_FOLLOWER, term="later")
    others = [replace(found, needs=found.needs | {f"{prefix} {it}"}) for it in range(1, samples)]
    assert (found.generalized(others=others) == found) == is_trusted


def test_an_entry_drops_the_way_to_a_rare_condition_or_a_broken_promise():
    found = signature(RARE, "read", "transfer", "membership change")
    assert found.generalized(others=[signature(RARE, "read")]) == signature(RARE, "read")
    broken = signature("restart", "snapshot", "membership change", name="MinorPromise")
    other = signature("restart", "snapshot", name="MinorPromise")
    assert broken.generalized([other]).needs == {"snapshot"}


def test_an_entry_in_words():
    assert [
        *map(str, (Signature(RULE), signature("read"), replace(signature(), detail="why")))
    ] == [
        "VOTE-ONCE",
        "VOTE-ONCE (a; needs read)",
        "VOTE-ONCE (why)",
    ]
