"""Further symptoms of raft-rs's known bugs get their names."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from model_check.building.session import BuildSession
from model_check.cli.schedule import read_schedule
from model_check.conform import known_bugs
from model_check.findings.consequence import Consequence
from model_check.findings.grouping import ViolationGroup
from model_check.findings.lesser_consequences import lesser_consequence
from model_check.plan.adapter.subject import search_finding
from model_check.plan.verdict import PlanResult
from model_check.stepped.confirming.finding import monitored_steps
from model_check.stepped.confirming.signatures import signatures_of
from model_check.stepped.schedules.interpreter import play_schedule
from model_check.support.deadline import Deadline
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID
from tests.support.libraries import LIBRARIES, played_on
from tests.support.targets import library_target

pytestmark = pytest.mark.slow("raft_rs")


@pytest.fixture(autouse=True)
def checks_the_release(monkeypatch):
    monkeypatch.setattr(known_bugs, "target_of", lambda _: library_target("raft-rs@0.7.0"))


def names_of(schedule, *, is_shortened=True, has_full_consequence=False):
    """The names of a cause whose only finding is that of the schedule."""
    played = played_on("raft-rs", schedule).replay
    (found,) = played.findings
    violated = found.violation.property
    lesser = (
        None
        if has_full_consequence
        else lesser_consequence(found.violation, monitored_steps(found.run))
    )
    finding = replace(
        search_finding(found, is_shortened=is_shortened),
        signatures=signatures_of(found, played.setup.checker(played.hidden)),
    )
    consequence = Consequence(
        rules=(), violated=(violated,), lesser=((violated, lesser.words),) if lesser else ()
    )
    subject = SimpleNamespace(setup=played.setup, base=None)
    result = PlanResult(
        subject=subject,
        planned=[],
        results=(),
        causes=(ViolationGroup(findings=(finding,), consequence=consequence),),
    )
    (cause,) = known_bugs.with_names(result, subject, BuildSession(), Deadline()).causes
    return [match.name for match in cause.known]


@pytest.mark.parametrize(
    "name", ["batch-after-an-empty-append", "old-snapshot-meets-a-request", "change-after-snapshot"]
)
def test_a_panic_on_corrupt_state_is_named_only_in_a_shortened_run(name):
    schedule = LIBRARIES / "raft_rs" / "consequences" / f"{name}.txt"
    assert names_of(schedule) == [name]
    assert names_of(schedule, is_shortened=False) == []


@pytest.mark.parametrize("schedule", ["leads-in-memory", "leads-a-later-term-in-memory"])
def test_a_harmless_deviation_names_no_real_harm(schedule):
    assert names_of(schedule) == ["leads-in-memory"]
    assert names_of(schedule, has_full_consequence=True) == []


@pytest.mark.parametrize("schedule", ["priority-over-a-newer-log", "priority-of-a-non-voter"])
def test_one_refusal_of_a_server_that_cannot_win_is_named(schedule):
    assert names_of(schedule) == ["priority-blocks-elections"]


def test_a_majority_that_needs_a_member_in_a_later_term_has_the_same_symptom():
    assert names_of("promoted-member-in-a-later-term") == ["member-in-a-later-term"]


@pytest.mark.parametrize(
    ("schedule", "name"),
    [
        ("read-outlasts-a-demoted-leader", "reads-at-a-removed-leader"),
        ("snapshot-request-outlasts-a-restart", "requested-snapshot-never-comes"),
    ],
)
def test_a_symptom_after_a_change_of_role_or_a_restart_is_named(schedule, name):
    assert names_of(schedule) == [name]


def test_a_breach_after_mismatched_logs_belongs_to_their_cause():
    path = LIBRARIES / "raft_rs/consequences/commit-after-mismatched-logs.txt"
    played = played_on("raft-rs", path).replay
    others = frozenset({*PROPERTY_NAMES, *RULES_BY_ID} - {"COMMIT-CLAIMED"})
    alone = replace(played.setup, space=replace(played.setup.space, ignored=others))
    (found,) = play_schedule(alone, schedule=read_schedule(path)).replay.findings
    signatures = signatures_of(found, played.setup.checker(played.hidden)).of_finding
    assert found.violation.property == "COMMIT-CLAIMED"
    assert {signature.violates for signature in signatures} == {"VOTE-REQUEST-DURABLE"}
