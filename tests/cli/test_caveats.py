"""The words of caveats and severities, whatever a command has found."""

from dataclasses import replace

import pytest

from model_check.explain.allowed import ALLOWED, BUILT_IN, allowed_caveat
from model_check.explain.crashes import brief_crash_line
from model_check.explain.notes import Note, note_rows
from model_check.explain.wording import BROKEN_CONDITIONS, plain_mismatch
from model_check.findings.consequence import Consequence
from model_check.findings.severity import severity_of
from spec.monitor.profiles import PROFILES
from spec.rule_forms import Mismatch


def test_every_deviation_has_plain_words():
    assert {each.id for each in BUILT_IN} == ALLOWED.keys()
    own = replace(BUILT_IN[0], statement="A leader naps. That is safe.")
    assert allowed_caveat(replace(PROFILES["paper"], deviations=(own,)))[1].endswith(
        ": A leader naps"
    )


@pytest.mark.parametrize(
    ("failure", "line"),
    [
        ("panic at raft.rs:12: none", "panic at raft.rs:12: none"),
        ("panic: x\n\t/go/src/runtime/panic.go:7\n\t/me/log.go:9 +0x1", "at log.go:9: panic: x"),
        ("java.lang.Error: x\n\tat a.b.Log.get(Log.java:5)", "at Log.java:5: Error: x"),
        (
            'Traceback (most recent call last):\n File "a.py", line 1\n File "b.py", line 2\nE: x',
            "at b.py:2: E: x",
        ),
    ],
)
def test_a_crash_begins_with_its_place(failure, line):
    assert brief_crash_line(failure) == line


def test_a_safe_cause_comes_after_a_broken_rule_of_safety():
    safe, unsafe = (
        Consequence(rules=(it,), violated=(), steps=1) for it in ("REJOIN", "VOTE-ONCE")
    )
    assert unsafe.order < safe.order


def test_every_built_in_side_condition_has_plain_words():
    assert {str(it) for each in BUILT_IN for it in each.promises.parts} <= BROKEN_CONDITIONS.keys()
    broken = Mismatch("any words", "election.learns_term == true", "false", key="side-condition/p")
    assert plain_mismatch(broken).startswith("it stays in an older term")


def test_a_note_is_kept_unless_it_says_otherwise():
    notes = [
        Note("tolerates x, a deviation from Y"),
        Note("other", "warning"),
        Note("covered", is_verbose_only=True),
        Note("short", label="limits"),
    ]
    assert [*note_rows(notes)] == [
        ("note", notes[0].text),
        ("warning", "other"),
        ("limits", "short"),
    ]


def test_only_a_rule_of_liveness_without_harm_is_safe():
    assert severity_of(["REMOVED-LEADER"]) == "minor"
    assert severity_of(["REMOVED-LEADER"], harmful={"REMOVED-LEADER"}) == "BROKEN RULE"
    assert severity_of(["REMOVED-LEADER", "VOTE-ONCE"]) == "BROKEN RULE"


def test_wrong_members_are_not_called_safe():
    names = "MEMBERS-LATEST", "MEMBERS-APPLIED", "TRANSFER-TARGET"
    assert [severity_of([each]) for each in names] == ["BROKEN RULE", "BROKEN RULE", "minor"]
