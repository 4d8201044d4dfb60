"""The causes of findings whose runs have given breaches."""

from types import SimpleNamespace as Fake

import pytest

from model_check.findings.lesser_consequences import LOW_READ_INDEX
from model_check.findings.stall import Stall
from model_check.plan import grouping
from model_check.plan.results import SearchFinding
from model_check.runs.consequences.causes import all_causes
from tests.runs.test_blame import MINOR, ONCE, SELF, breach

DURABLE, CONSEQUENCE, READS = "VOTE-DURABLE", "ElectionSafety", "LinearizableReads"
MEMBERS = "MEMBERS-APPLIED"
CRASH, STALL, PROMISE = "Totality: panic", "Progress: no-leader", "MinorPromise: window"


def needed_breaches(run, _steps, _checker, breaches):
    return [breach for breach in breaches if breach.rule.id not in run.needless]


@pytest.fixture(autouse=True)
def _given_runs(monkeypatch):
    monkeypatch.setattr(grouping, "rule_violations", lambda run, *_: run.breaches)
    monkeypatch.setattr(grouping, "needed_breaches", needed_breaches)
    monkeypatch.setattr(grouping, "earlier_corruption", lambda run, *_: run.earlier)
    monkeypatch.setattr(grouping, "lesser_consequence", lambda it, _: getattr(it, "lesser", None))
    monkeypatch.setattr(grouping, "induced_breaches", lambda *_: {})
    monkeypatch.setattr(grouping, "guide_of", lambda *_: None)


def finding(label, *rules, accepted=0, earlier=None, lesser=None, needless=()):
    """Return a finding whose run breaks one of ``rules`` in each step."""
    breaches = [breach(rule, action) for action, rule in enumerate(rules, start=1)]
    stall = label == STALL and Stall("Progress", "", begins=0, timeouts=1)
    run = Fake(
        initial=Fake(breaches=breaches, earlier=earlier),
        violation=stall or Fake(lesser=lesser),
        needless=needless,
    )
    name = label.partition(":")[0]
    return SearchFinding((name,), 9, run, failure=label, accepted_breaches=breaches[:accepted])


def groups_of(*findings):
    subject = Fake(observed=lambda run: (run, [], None))
    groups = grouping.FindingGroups(Fake(subject=subject, search_findings=findings, results=()))
    groups._earlier_violations = Fake(sets={STALL: [frozenset()]})  # it also occurs alone
    return groups


@pytest.mark.parametrize(
    ("found", "reported", "blamed"),
    [
        (finding(CONSEQUENCE, ONCE, SELF), [], [ONCE, SELF]),
        (finding(CONSEQUENCE, ONCE, SELF), [ONCE], [ONCE, SELF]),
        (finding(CONSEQUENCE, ONCE, SELF, needless=[ONCE]), [ONCE], [SELF]),
        (finding(CONSEQUENCE, ONCE, SELF, accepted=1), [], [SELF]),
        (finding(CONSEQUENCE, MINOR, ONCE, needless=[MINOR]), [MINOR], [ONCE]),
        (finding(CONSEQUENCE, MEMBERS, ONCE, needless=[MEMBERS]), [MEMBERS], [ONCE, MEMBERS]),
        (finding(CONSEQUENCE, MEMBERS, ONCE, needless=[MEMBERS]), [MEMBERS, ONCE], [ONCE]),
        (finding(DURABLE, ONCE, DURABLE), [ONCE], [ONCE, DURABLE]),
        (finding(CRASH, DURABLE, needless=[DURABLE]), [], [CRASH]),
        (finding(PROMISE, ONCE), [], [PROMISE]),
        (finding(PROMISE, ONCE, earlier=CONSEQUENCE), [], [ONCE]),
        (finding(STALL, ONCE, needless=[ONCE]), [], [STALL]),
        (finding(STALL, ONCE, SELF), [], [ONCE]),
        (finding(STALL, ONCE, earlier=CONSEQUENCE), [], [ONCE]),
    ],
)
def test_what_a_finding_is_blamed_on(found, reported, blamed):
    groups = groups_of(found, *(finding(rule, rule) for rule in reported))
    assert [*groups.blame(groups.findings[0]).blamed_on] == blamed


@pytest.mark.parametrize(
    ("findings", "is_open"),
    [
        *(([finding(label)], False) for label in (CRASH, STALL, PROMISE)),
        ([finding(CRASH, ONCE)], True),
        ([finding(ONCE, ONCE), finding(READS, ONCE)], False),
        ([finding(READS, ONCE, lesser=LOW_READ_INDEX)], True),
        ([finding("StateMachineSafety", ONCE, lesser="not yet applied")], False),
    ],
)
def test_worse_is_sought_until_a_rule_has_damaged_data(findings, is_open):
    assert bool(groups_of(*findings).open_causes(all_causes)) == is_open


@pytest.mark.parametrize(("other", "combined"), [(SELF, [(ONCE, SELF)]), (MINOR, [])])
def test_only_causes_that_concern_safety_are_tried_together(other, combined):
    groups = groups_of(finding(ONCE, ONCE), finding(other, other))
    assert [cause.names for cause in groups.combined_cause()] == combined


def test_a_cause_keeps_the_findings_of_searches_and_the_best_run_to_each_harm():
    own, best = finding(ONCE, ONCE), finding(CONSEQUENCE, ONCE)
    groups = groups_of(own, own, finding(SELF, SELF))
    added = finding(CONSEQUENCE, ONCE, SELF), finding(CONSEQUENCE, ONCE, lesser="unseen"), best
    assert [len(groups.add(found)) for found in added] == [2, 1, 1]
    ranked = groups.ranked(groups.causes(all_causes)[0])
    assert [found.reported for found in ranked.findings] == [best, own, own]
