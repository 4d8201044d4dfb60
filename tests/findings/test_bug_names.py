"""When a cause gets the name of a known bug, and when that name counts as confirmed."""

from dataclasses import replace
from types import SimpleNamespace as Fake

import pytest

from model_check.building.errors import TargetError
from model_check.building.session import BuildSession
from model_check.conform import known_bugs
from model_check.findings.consequence import Consequence
from model_check.findings.grouping import ViolationGroup
from model_check.findings.signature import RunSignatures
from model_check.plan.results import SearchFinding
from model_check.plan.verdict import PlanResult
from model_check.stepped.protocol.process import AdapterFailed
from model_check.support.deadline import Deadline
from spec.monitor.run import RuleViolation
from tests.findings.test_known_bugs import CRASH, KNOWN, OTHER, bug_of
from tests.support.targets import library_target

NAMED, LIKE = "known bug old", "unconfirmed, but like known bug old"
LIBRARY = library_target("raft-rs")


class Checked(Fake):
    """A library whose releases 1 and 2 have ``bug``, as the subject of a check."""

    __hash__ = object.__hash__
    version, base, adapter, baseline, setup = None, None, None, (), Fake(adapter=None)
    builds, shown_by, shows_breaches = "12", "2", True

    def command(self, choice, _):
        if choice.version not in self.builds:
            raise TargetError("no compiler")
        return choice.version

    def target(self, _):
        return replace(LIBRARY, version=self.version, tested_versions=("1", "2", "3"))

    def is_shown_by(self, release, finding, with_breaches):
        assert release.presumes != with_breaches
        if isinstance(self.shown_by, BaseException):
            raise self.shown_by
        is_shown = release.version in self.shown_by and finding.actions == 1
        return is_shown and (self.shows_breaches or not with_breaches)


class Release(Fake):
    def begin(self, _, presumes):
        self.presumes = presumes


@pytest.fixture
def checked(monkeypatch):
    checked = Checked(bug=bug_of("old"), deadline=Deadline(), said=[])
    checked.session = BuildSession(checked.said.append)
    checked.bug.versions, checked.bug.corrupts_state = ("1", "2"), True
    monkeypatch.setattr(known_bugs, "target_of", checked.target)
    monkeypatch.setattr("model_check.building.target.known_bugs_of", lambda _: [checked.bug])
    monkeypatch.setattr("model_check.plan.known.settings_of", lambda _: ())
    monkeypatch.setattr("model_check.building.loaders.library.library_command", checked.command)
    monkeypatch.setattr(known_bugs, "comparison_with", lambda it: Release(version=it, close=tuple))
    return checked


def cause_of(signature=KNOWN, *violated, **consequence):
    breaches = ((RuleViolation(1, 1, None, None), KNOWN),) * (signature is CRASH)
    found = SearchFinding(
        names=(signature.violates,),
        actions=1,
        counterexample=Fake(run=Fake(initial=())),
        signatures=RunSignatures((signature,), breaches),
    )
    consequence = Consequence(**{"rules": ("VOTE-ONCE",), "violated": violated} | consequence)
    return ViolationGroup(findings=(found,), consequence=consequence)


def named(checked, *causes):
    result = PlanResult(subject=checked, planned=(), causes=causes)
    return known_bugs.with_names(result, checked, checked.session, checked.deadline).causes


def names(checked, *causes):
    causes = named(checked, *causes)
    assert [cause.number for cause in causes] == [*range(1, len(causes) + 1)]
    return ["".join(map(str, cause.known)) for cause in causes]


@pytest.mark.parametrize(
    ("case", "own", "inferred", "warns"),
    [
        ({}, NAMED, NAMED, False),
        ({"shown_by": ""}, LIKE, "", False),
        ({"shows_breaches": False}, NAMED, "", False),
        ({"version": "1", "builds": ""}, NAMED, NAMED, False),
        ({"version": "3"}, "", "", False),
        ({"base": Fake(is_known_bug=KNOWN.covers)}, "", "", False),
        ({"builds": "2"}, NAMED, NAMED, True),
        ({"builds": ""}, LIKE, LIKE, True),
        ({"shown_by": AdapterFailed("no answer")}, LIKE, LIKE, True),
    ],
)
def test_a_release_with_the_bug_must_show_the_cause(checked, case, own, inferred, warns):
    vars(checked).update(case)
    assert names(checked, cause_of()) + names(checked, cause_of(CRASH)) == [own, inferred]
    assert ("cannot confirm" in "".join(checked.said)) == warns


def test_the_release_must_show_every_finding(checked):
    both = cause_of().worst, replace(cause_of().worst, actions=2)
    assert names(checked, replace(cause_of(), findings=both)) == [LIKE]


def test_a_long_run_may_pass_a_known_bug_by_chance(checked):
    long = replace(cause_of(CRASH).worst, is_shortened=False)
    assert names(checked, replace(cause_of(), findings=(long,))) == [""]


def test_an_interrupt_ends_all_confirming_and_keeps_the_findings(checked):
    for checked.shown_by in (KeyboardInterrupt(), "2"):
        assert names(checked, cause_of()) == [LIKE]


def test_a_harmless_deviation_explains_no_real_harm(checked):
    consequence, unseen = "ElectionSafety", (("ElectionSafety", "unseen"),)
    assert names(checked, cause_of(KNOWN, consequence)) == [NAMED]
    assert (
        names(checked, cause_of(), cause_of(KNOWN, consequence, rules=(), lesser=unseen))
        == [NAMED] * 2
    )
    checked.bug.kind = "harmless deviation"
    assert names(checked, cause_of(KNOWN, consequence)) == [""]
    assert names(checked, cause_of(KNOWN, consequence, lesser=unseen)) == [
        "old, harmless deviation"
    ]


@pytest.mark.parametrize(("shown_by", "known"), [("2", [NAMED]), ("", [LIKE] * 2)])
def test_only_confirmed_causes_merge_and_unknown_causes_come_first(checked, shown_by, known):
    checked.shown_by = shown_by
    unknown = cause_of(OTHER, "LogMatching"), cause_of(OTHER, "Progress")
    assert names(checked, cause_of(), cause_of(KNOWN, "Totality"), *unknown) == ["", "", *known]


@pytest.mark.parametrize(("fail_on", "marks"), [("any", [False, True]), ("safety", [True, False])])
def test_with_a_base_a_cause_like_an_old_bug_comes_last_unless_it_alone_fails(
    checked, fail_on, marks
):
    checked.base = Fake(is_known_bug=KNOWN.covers)
    causes = cause_of(KNOWN, "LogMatching"), cause_of(OTHER, fail_on=fail_on)
    assert [cause.resembles_old for cause in named(checked, *causes)] == marks


def test_a_cause_that_fails_the_check_comes_before_an_unknown_one(checked):
    assert names(checked, cause_of(OTHER, fail_on="safety"), cause_of()) == [NAMED, ""]


@pytest.mark.parametrize(
    ("case", "release"),
    [
        ({}, ()),
        ({"version": None}, "1"),
        ({"version": None, "builds": ""}, None),
        ({"version": None, "stop_at_first": True}, None),
        ({"base": "a revision"}, None),
        ({"depth": "deep"}, None),
        ({"fail_on": "safety"}, None),
    ],
)
def test_only_a_plain_quick_check_passes_over_known_bugs(checked, case, release):
    plain = {"version": "1", "depth": "quick", "fail_on": "any", "stop_at_first": False}
    vars(checked).update(plain | case)
    known = known_bugs.bugs_to_pass_over(checked, checked, checked.session, uses_stored_runs=True)
    assert (known and known.release) == release


def test_only_a_confirmed_bug_whose_search_was_skipped_shows_its_recorded_harm(checked):
    def consequences(*causes):
        return [cause.consequence for cause in named(checked, *causes)]

    checked.bug.harm, skipped = "loses a committed entry", cause_of(stopped_by=known_bugs.CUT_SHORT)
    new, known = consequences(skipped, cause_of(OTHER))
    assert (new.recorded_harm, known.violated, known.kind) == ((), (), "unknown")
    assert str(known) == "on record, not searched again: loses a committed entry"
    assert not consequences(cause_of())[0].recorded_harm
    checked.shown_by = ""
    assert not consequences(skipped)[0].recorded_harm
