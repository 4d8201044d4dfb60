"""How findings are blamed and grouped into causes.

The runs here are stand-ins. Each says which rules it breaks and which of these breaches its end
needs, so that no test depends on the analysis of a real run.
"""

from collections.abc import Sequence
from types import SimpleNamespace as Fake

import pytest

from model_check.findings.lesser_consequences import LOW_READ_INDEX
from model_check.findings.stall import Stall
from model_check.plan import grouping
from model_check.plan.results import SearchFinding
from model_check.simulator.consequences.causes import all_causes
from tests.simulator.test_blame import breach

# Rules, of which PREVOTE-QUORUM serves only liveness.
VOTE_ONCE, VOTE_SELF, VOTE_DURABLE = "VOTE-ONCE", "VOTE-SELF", "VOTE-DURABLE"
MEMBERS_APPLIED, PREVOTE_QUORUM = "MEMBERS-APPLIED", "PREVOTE-QUORUM"
# The other ways in which a run may end.
TWO_LEADERS, STALE_READ = "ElectionSafety", "LinearizableReads"
CRASH, STALL, BROKEN_PROMISE = "Totality: panic", "Progress: no-leader", "MinorPromise: window"


@pytest.fixture(autouse=True)
def _take_the_runs_at_their_word(monkeypatch):
    def needed_breaches(run, _steps, _checker, breaches):
        return [each for each in breaches if each.rule.id not in run.needless]

    def lesser_consequence(violation, _steps):
        return getattr(violation, "lesser", None)

    monkeypatch.setattr(grouping, "rule_violations", lambda initial, *_: initial.breaches)
    monkeypatch.setattr(grouping, "earlier_corruption", lambda initial, *_: initial.corruption)
    monkeypatch.setattr(grouping, "needed_breaches", needed_breaches)
    monkeypatch.setattr(grouping, "lesser_consequence", lesser_consequence)
    monkeypatch.setattr(grouping, "induced_breaches", lambda *_: {})
    monkeypatch.setattr(grouping, "guide_of", lambda *_: None)


def finding(
    ends_in: str,
    *,
    breaks: Sequence[str] = (),
    needless: Sequence[str] = (),
    in_baseline: Sequence[str] = (),
    after_violating: str | None = None,
    lesser_consequence: object = None,
):
    """Return a finding whose run ``breaks`` one rule in each step. Its end needs each of these
    breaches that is not ``needless``."""
    breaches = [breach(rule, action) for action, rule in enumerate(breaks, start=1)]
    if ends_in == STALL:
        violation = Stall("Progress", "", begins=0, timeouts=1)
    else:
        violation = Fake(lesser=lesser_consequence)
    initial = Fake(breaches=breaches, corruption=after_violating)
    name, _, _ = ends_in.partition(":")
    return SearchFinding(
        names=(name,),
        actions=9,
        counterexample=Fake(initial=initial, violation=violation, needless=needless),
        failure=ends_in,
        accepted_breaches=[each for each in breaches if each.rule.id in in_baseline],
    )


def finding_of_rule(rule):
    """Return the finding of a search that has stopped at a breach of ``rule``."""
    return finding(rule, breaks=[rule])


def groups_of(*findings):
    """Return the groups of a check in which another run has stalled without any breach."""
    subject = Fake(observed=lambda run: (run, [], None))
    groups = grouping.BlamedViolations(Fake(subject=subject, search_findings=findings, results=()))
    groups._earlier_violations = Fake(sets={STALL: [frozenset()]})
    return groups


def blame_of(found, *, reported=()):
    """Return what ``found`` is blamed on, if searches have also ``reported`` these rules."""
    groups = groups_of(found, *map(finding_of_rule, reported))
    return [*groups.blame(groups.findings[0]).blamed_on]


def seeks_worse(*findings):
    return bool(groups_of(*findings).open_causes(all_causes))


# --- blame ---------------------------------------------------------------------------------------


def test_a_violation_is_blamed_on_all_breaches_that_it_needs_even_if_one_is_reported():
    found = finding(TWO_LEADERS, breaks=[VOTE_ONCE, VOTE_SELF])
    assert blame_of(found) == [VOTE_ONCE, VOTE_SELF]
    assert blame_of(found, reported=[VOTE_ONCE]) == [VOTE_ONCE, VOTE_SELF]


@pytest.mark.parametrize(
    ("needless", "needed"), [(VOTE_ONCE, VOTE_SELF), (PREVOTE_QUORUM, VOTE_ONCE)]
)
def test_a_needless_breach_is_not_blamed_although_it_is_reported(needless, needed):
    found = finding(TWO_LEADERS, breaks=[needless, needed], needless=[needless])
    assert blame_of(found, reported=[needless]) == [needed]


def test_a_breach_in_the_baseline_is_not_blamed():
    found = finding(TWO_LEADERS, breaks=[VOTE_ONCE, VOTE_SELF], in_baseline=[VOTE_ONCE])
    assert blame_of(found) == [VOTE_SELF]


def test_a_reported_early_sign_is_added_unless_the_needed_rule_is_reported_too():
    found = finding(TWO_LEADERS, breaks=[MEMBERS_APPLIED, VOTE_ONCE], needless=[MEMBERS_APPLIED])
    assert blame_of(found, reported=[MEMBERS_APPLIED]) == [VOTE_ONCE, MEMBERS_APPLIED]
    assert blame_of(found, reported=[MEMBERS_APPLIED, VOTE_ONCE]) == [VOTE_ONCE]


def test_a_broken_rule_is_also_blamed_on_an_earlier_breach_that_it_needs():
    found = finding(VOTE_DURABLE, breaks=[VOTE_ONCE, VOTE_DURABLE])
    assert blame_of(found, reported=[VOTE_ONCE]) == [VOTE_ONCE, VOTE_DURABLE]


@pytest.mark.parametrize(("end", "rule"), [(CRASH, VOTE_DURABLE), (STALL, VOTE_ONCE)])
def test_a_crash_or_stall_that_needs_no_breach_is_a_cause_of_its_own(end, rule):
    assert blame_of(finding(end, breaks=[rule], needless=[rule])) == [end]


def test_a_broken_promise_is_blamed_on_a_rule_only_after_a_violation_of_safety():
    assert blame_of(finding(BROKEN_PROMISE, breaks=[VOTE_ONCE])) == [BROKEN_PROMISE]
    found = finding(BROKEN_PROMISE, breaks=[VOTE_ONCE], after_violating=TWO_LEADERS)
    assert blame_of(found) == [VOTE_ONCE]


def test_a_stall_that_its_own_run_explains_is_blamed_on_a_rule_although_it_also_occurs_alone():
    assert blame_of(finding(STALL, breaks=[VOTE_ONCE, VOTE_SELF])) == [VOTE_ONCE]
    assert blame_of(finding(STALL, breaks=[VOTE_ONCE], after_violating=TWO_LEADERS)) == [VOTE_ONCE]


# --- the search for worse consequences -----------------------------------------------------------


@pytest.mark.parametrize("end", [CRASH, STALL, BROKEN_PROMISE])
def test_nothing_worse_is_sought_for_a_cause_without_a_broken_rule(end):
    assert not seeks_worse(finding(end))


def test_worse_is_sought_until_a_rule_has_damaged_data():
    assert seeks_worse(finding(CRASH, breaks=[VOTE_ONCE]))
    assert not seeks_worse(finding_of_rule(VOTE_ONCE), finding(STALE_READ, breaks=[VOTE_ONCE]))


def test_a_lesser_consequence_keeps_the_search_open_only_if_it_may_not_convince():
    assert seeks_worse(finding(STALE_READ, breaks=[VOTE_ONCE], lesser_consequence=LOW_READ_INDEX))
    found = finding("StateMachineSafety", breaks=[VOTE_ONCE], lesser_consequence="not yet applied")
    assert not seeks_worse(found)


def test_only_causes_that_concern_safety_are_tried_together():
    def tried_together(*rules):
        groups = groups_of(*map(finding_of_rule, rules))
        return [cause.blamed_on for cause in groups.combined_cause()]

    assert tried_together(VOTE_ONCE, VOTE_SELF) == [(VOTE_ONCE, VOTE_SELF)]
    assert tried_together(VOTE_ONCE, PREVOTE_QUORUM) == []


def test_a_cause_keeps_the_findings_of_searches_and_the_best_run_to_each_harm():
    second_vote = finding_of_rule(VOTE_ONCE)
    groups = groups_of(second_vote, second_vote, finding_of_rule(VOTE_SELF))

    with_two_causes = finding(TWO_LEADERS, breaks=[VOTE_ONCE, VOTE_SELF])
    milder = finding(TWO_LEADERS, breaks=[VOTE_ONCE], lesser_consequence="unseen")
    best = finding(TWO_LEADERS, breaks=[VOTE_ONCE])
    involved_causes = [len(groups.add(found)) for found in (with_two_causes, milder, best)]
    assert involved_causes == [2, 1, 1]

    cause_of_second_vote, *_ = groups.causes(all_causes)
    kept = [found.reported for found in groups.ranked(cause_of_second_vote).findings]
    assert kept == [best, second_vote, second_vote]
