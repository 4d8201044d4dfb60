"""The libraries' files of known bugs, and how a cause is matched with them."""

import pytest

from model_check.building.catalogue import libraries
from model_check.building.known_bugs import (
    KnownBug,
    known_bugs_of,
    matching_bugs,
    shipped_schedules,
    without_consequences,
)
from model_check.findings.settings import SettingValue
from model_check.findings.signature import RunSignatures, Signature
from spec.monitor.run import RuleViolation
from tests.support.paths import FINDINGS


@pytest.mark.parametrize("library", libraries().values(), ids=libraries())
def test_each_known_bug_has_its_releases_page_and_schedules(library):
    bugs = known_bugs_of(library)
    for bug in bugs:
        assert {*bug.seeds} <= {*bug.versions} <= {*library.versions}, bug.name
        assert bug.page is None or (FINDINGS / f"{bug.page}.md").exists()
    names = sorted(name for bug in bugs for name in (bug.name, *bug.more_schedules))
    assert [*shipped_schedules(library)] == ([] if library.has_threads else names)


def bug_of(name, *needs):
    texts = dict.fromkeys(("summary", "harm", "upstream"), "")
    finding = [{"violates": "VOTE-ONCE", "key": "a", "needs": [*needs]}]
    return KnownBug(
        name=name, kind="bug", versions=("1",), settings=("Async=on",), finding=finding, **texts
    )


@pytest.mark.parametrize(
    ("keys", "needs", "value", "names"),
    [
        ("a", {"restart"}, "on", ["wide"]),
        ("a", {"restart", "read"}, "on", ["narrow"]),
        ("a", {"read"}, "on", []),
        ("a", {"restart"}, "off", []),
        ("ab", {"restart"}, "on", []),
    ],
)
def test_a_name_needs_all_violations_conditions_and_settings(keys, needs, value, names):
    bugs = bug_of("wide", "restart"), bug_of("narrow", "restart", "read")
    settings = [SettingValue("async", "Async", "off", ("off", value))]
    findings = [(Signature("VOTE-ONCE", key, frozenset(needs)), settings) for key in keys]
    assert [bug.name for bug in matching_bugs(bugs, findings)] == names


KNOWN, OTHER = Signature("VOTE-ONCE", "a"), Signature("VOTE-ONCE", "b")
CRASH = Signature("Totality", "panic", frozenset({"after VOTE-ONCE"}))


@pytest.mark.parametrize(
    ("corrupts", "breaches", "found", "is_named"),
    [
        (True, [(1, KNOWN)], CRASH, True),
        (True, [(1, KNOWN), (2, OTHER)], OTHER, True),
        (False, [(1, KNOWN)], CRASH, False),
        (True, [(1, OTHER), (2, KNOWN)], CRASH, False),
        (True, [(1, KNOWN), (1, OTHER)], CRASH, False),
        (True, [(1, KNOWN)], Signature("MinorPromise", "in-the-same-step"), False),
    ],
)
def test_a_bug_that_corrupts_state_explains_only_what_follows(corrupts, breaches, found, is_named):
    bug = bug_of("old")
    bug.corrupts_state = corrupts
    numbered = tuple((RuleViolation(action, 1, None, None), it) for action, it in breaches)
    left = without_consequences([bug], RunSignatures((found,), numbered), ())
    assert bool(matching_bugs([bug], [(it, ()) for it in left])) == is_named
