"""When two outcomes or two messages count as the same, and what a finding is called."""

import json
from dataclasses import replace
from types import SimpleNamespace as Fake

import pytest

from model_check.kernel.monitor import Violation
from model_check.stepped.confirming.confirm import outcome_change
from model_check.stepped.confirming.finding import ReplayedViolation, monitored_steps
from model_check.stepped.exploring import potential_violations
from model_check.stepped.exploring.replay import _agrees
from spec.monitor.checker import RuleChecker
from spec.rules import RULES_BY_ID
from tests.stepped.test_escalation import VOTES_TWICE
from tests.support.conversations import setup_of
from tests.support.schedules import played


@pytest.fixture(scope="module")
def result():
    return played(VOTES_TWICE, setup_of("toy").adapter.command).replay


@pytest.mark.parametrize("is_exact", [False, True])
def test_only_a_learnt_run_depends_on_fingerprints_and_kinds_of_failures(result, is_exact):
    def change(before, now):
        return outcome_change(before, now, is_exact=is_exact)

    step = result.run.moments[0].outcome
    panic, abort = (replace(step, failure=words) for words in ("panic", "abort"))
    assert (change(step, step), change(panic, panic)) == ("", "")
    assert change(step, panic) == "it fails now: panic"
    assert change(panic, step) == "it failed the first time: panic"
    assert "commit" in change(step, replace(step, state=replace(step.state, commit_index=1)))
    assert bool(change(panic, abort)) == is_exact
    assert bool(change(step, replace(step, state=replace(step.state, fingerprint="x")))) == is_exact


def test_a_saved_message_fits_one_with_more_fields_or_fewer_defaults(result):
    def described(**more):
        return replace(message, fields=json.dumps(json.loads(message.fields) | more))

    message = result.run.moments[-1].action.message
    assert _agrees(described(by_transfer=True), message)
    assert _agrees(message, described(by_transfer=False))
    assert not _agrees(message, described(by_transfer=True))
    assert not _agrees(replace(described(by_transfer=False), destination=1), message)
    assert not _agrees(*(replace(described(term=term), kind="Other") for term in (1, 2)))


@pytest.mark.parametrize(
    ("name", "labels"),
    [
        ("VOTE-ONCE", ("VOTE-ONCE",)),
        ("ElectionSafety", ("ElectionSafety", "VOTE-ONCE")),
        ("Totality", ("Totality: panic", "VOTE-ONCE")),
    ],
)
def test_a_finding_has_its_violation_and_its_first_rule_which_count_as_judged(result, name, labels):
    finding = ReplayedViolation(
        replace(result.run, violation=Violation(name, "panic")), result.breach
    )
    unjudged = dict.fromkeys((name, "VOTE-ONCE", "VOTE-SELF"), ("log",))
    assert finding.labels == labels
    assert [*replace(result, findings=(finding,), unjudged=unjudged).unjudged] == ["VOTE-SELF"]


def test_a_failed_step_keeps_its_place_but_is_not_judged(result):
    taken = result.run.moments[0]
    failed = replace(taken, outcome=replace(taken.outcome, failure="panic"))
    moments = taken, failed, replace(taken, outcome=None)
    assert [*map(bool, monitored_steps(Fake(moments=moments)))] == [True, False, False]


@pytest.mark.parametrize(
    ("rule", "features", "added"),
    [
        ("ELECT-QUORUM", (), set()),
        ("ELECT-QUORUM", ("single_server_changes", "members_on_apply"), {"effective_index"}),
        ("ACK-CONFIRMED", (), {"confirmed_earlier"}),
    ],
)
def test_a_state_keeps_only_the_evidence_of_its_rules(rule, features, added, monkeypatch):
    monkeypatch.setattr(potential_violations, "MonitoredLearntNode", lambda *given: given[-1])
    checker = RuleChecker(features=frozenset(features))
    kept = potential_violations.monitored_node(None, [RULES_BY_ID[rule]], checker)
    assert kept == checker.profile.evidence_for(RULES_BY_ID[rule]) | added
