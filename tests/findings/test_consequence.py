"""The severity, the order and the words of a cause's consequences."""

import pytest

from model_check.findings.consequence import Consequence
from model_check.findings.severity import severity_of

MINOR, CRASH, LOSS = "PREVOTE-QUORUM", "Totality", "LeaderCompleteness"
ENDED = "the search for consequences ended after 0 steps: a limit"


def consequence(*violated, **fields):
    return Consequence(**{"rules": (), "violated": violated} | fields)


@pytest.mark.parametrize(
    ("names", "severity"),
    [
        ([CRASH, LOSS], "SAFETY BUG"),
        (["Progress", CRASH], "CRASH"),
        (["Progress"], "PROGRESS BUG"),
        (["ProgressPromise"], "PROGRESS BUG"),
        ([MINOR, "MEMBERS-LATEST"], "BROKEN RULE"),
        ([MINOR, "MinorPromise"], "BROKEN PROMISE"),
        ([MINOR], "minor"),
    ],
)
def test_the_worst_violation_decides_the_severity(names, severity):
    assert severity_of(names) == severity
    assert severity_of(names, harmful=[MINOR]) != "minor"


def test_one_rule_of_safety_puts_a_cause_first():
    assert consequence(rules=(MINOR, "VOTE-ONCE")).order < consequence(rules=(MINOR,)).order


@pytest.mark.parametrize(
    ("found", "words"),
    [
        (consequence(), "no consequence found within 0 steps"),
        (consequence(promise="window"), "breaks the promise window"),
        (consequence(LOSS, steps=5), "loses a committed entry"),
        (consequence(CRASH, steps=5), "crashes a server; nothing worse found within 5 steps"),
        (consequence(CRASH, stopped_by="a limit"), f"crashes a server; {ENDED}"),
        (consequence(CRASH, "Progress", hangs=True), "hangs a server; can stop progress"),
        (consequence(CRASH, "Progress", survives=True), "throws an exception; can stop progress"),
    ],
)
def test_the_words_say_how_far_the_search_got(found, words):
    assert str(found) == words


@pytest.mark.parametrize("limits", [("a limit", None), (None, "a limit")])
def test_a_merged_cause_keeps_its_full_harm_and_an_unfinished_search(limits):
    lesser = (LOSS, "unseen"), ("Progress", "a read hangs")
    worse = consequence(LOSS, steps=1, stopped_by=limits[0])
    names = LOSS, CRASH, "Progress"
    milder = consequence(*names, steps=2, stopped_by=limits[1], hangs=True, lesser=lesser)
    assert worse.including(milder) == consequence(
        *names, steps=3, stopped_by="a limit", hangs=True, lesser=lesser[1:]
    )
