"""The verdict and the status of an outcome, and how causes get their locations."""

from collections import Counter
from dataclasses import replace

import pytest

from model_check.building.errors import TargetError
from model_check.building.target import CommandTarget
from model_check.conform.answer.excused import with_baseline
from model_check.conform.locations import with_locations
from model_check.conform.outcome import BaselineUse, BaseResult, CheckOutcome
from model_check.findings.consequence import Consequence
from model_check.findings.grouping import ViolationGroup, numbered
from model_check.findings.location import CauseLocation
from model_check.findings.signature import Signature
from model_check.output.answer import Answer
from model_check.stepped.protocol.process import AdapterFailed
from model_check.support.deadline import OutOfTime

TARGET = CommandTarget.of(("adapter",))
VOTE, COMMIT = Signature("VOTE-ONCE"), Signature("COMMIT-QUORUM")
ACCEPTED = {"baseline": BaselineUse(entries=(VOTE,), seen=frozenset({0}))}
OLD = {"against": BaseResult("main", Counter({(VOTE, "same run"): 1}))}
UNUSED = {"baseline": BaselineUse(entries=(VOTE,)), "against": BaseResult("main", Counter())}


@pytest.mark.parametrize(
    ("searches", "met", "verdict", "status", "excuse"),
    [
        ("conforms", UNUSED, "conforms", "passed", None),
        ("conforms", ACCEPTED, "violates", "passed", "baseline"),
        ("conforms", ACCEPTED | OLD, "violates", "passed", "base"),
        ("not reproduced", ACCEPTED, "violates", "passed", "baseline"),
        ("inconclusive", OLD, "inconclusive", "inconclusive", None),
        ("failed-step", OLD, "failed-step", "failed", None),
        ("unexpected", ACCEPTED, "unexpected", "failed", None),
        ("adapter-failed", ACCEPTED, "adapter-failed", "adapter-failed", None),
    ],
)
def test_old_and_accepted_violations_pass_but_do_not_conform(
    *, searches, met, verdict, status, excuse
):
    outcome = CheckOutcome(target=TARGET, work=None, search_verdict=searches, **met)
    assert (outcome.verdict, outcome.status, outcome.excused_by) == (verdict, status, excuse)


@pytest.mark.parametrize(
    ("doubt", "status"),
    [
        ({}, "passed"),
        ({"why_incomplete": "stopped by the budget"}, "inconclusive"),
        ({"failure": AdapterFailed("a bad reply")}, "adapter-failed"),
    ],
)
def test_tolerated_causes_pass_only_if_no_worse_one_can_have_been_missed(doubt, status):
    harmless = Consequence(rules=("VOTE-ONCE",), violated=(), steps=1, fail_on="safety")
    causes = (ViolationGroup(findings=("vote",), consequence=harmless),)
    outcome = CheckOutcome(
        target=TARGET, work=None, search_verdict="violates", causes=causes, **doubt
    )
    assert outcome.status == status
    failing = ViolationGroup(findings=("commit",), number=2)
    assert replace(outcome, causes=(*causes, failing)).status == "failed"


@pytest.mark.parametrize("is_complete", [True, False, None])
def test_only_a_complete_search_misses_an_accepted_finding(is_complete):
    use = BaselineUse(entries=(VOTE,), is_complete=is_complete)
    outcome = CheckOutcome(target=TARGET, work=None, search_verdict="conforms", baseline=use)
    answer = with_baseline(Answer(verdict="conforms", headline=""), outcome)
    assert bool(dict(answer.caveats)["not seen"]) == bool(is_complete)


def test_an_entry_that_the_check_has_added_counts_as_seen():
    use = BaselineUse.of((VOTE,), (VOTE, COMMIT), (), is_complete=True)
    assert (use.added, use.seen) == ({1}, {1})


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        (TargetError("no compiler"), "no compiler"),
        (KeyboardInterrupt(), "interrupted"),
        (OutOfTime("the budget"), "the budget has ended; a replay locates its cause"),
    ],
)
def test_locating_that_ends_early_keeps_the_verdict_and_its_locations(error, reason):
    def locations():
        yield CauseLocation(cause=2)
        raise error

    first, second = numbered(ViolationGroup(findings=(name,)) for name in ("crash", "stall"))
    outcome = CheckOutcome(
        target=TARGET, work=None, search_verdict="violates", causes=(first, second)
    )
    located = first, replace(second, location=CauseLocation(cause=2))
    expected = replace(outcome, causes=located, why_unlocated=reason)
    assert with_locations(outcome, locations()) == expected
