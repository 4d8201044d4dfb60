"""The limits and the words of default answers, whatever a command has found."""

from __future__ import annotations

import re
from dataclasses import replace

import pytest
from rich.cells import cell_len

from model_check.explain.allowed import ALLOWED, BUILT_IN, allowed_caveat
from model_check.explain.crashes import brief_crash_line
from model_check.explain.notes import Note, note_rows
from model_check.explain.wording import BROKEN_CONDITIONS, plain_mismatch
from model_check.findings.consequence import Consequence
from model_check.findings.severity import severity_of
from model_check.findings.signature import Signature
from model_check.present.text.answer import AnswerCause, KeyStep, ShortAnswer
from model_check.present.text.baseline import baseline_rows
from model_check.present.text.layout import fitted_answer
from model_check.present.text.left_out import notes_on_left_out
from model_check.proof.core.scope import PROVED_FEATURES, assumptions_for, brief_assumptions_for
from spec.monitor.profiles import PROFILES
from spec.rule_forms import Mismatch
from tests.support.answers import flat
from tests.support.sizes import sized

LABELS = "limits", "allowed", "not judged", "warning", "note"


@pytest.mark.expensive
@pytest.mark.parametrize(
    "sentence", ["short", "word " * 9 + "end", "x" * 50, "語" * 20, "a\n\x1b[2J" * 5], ids=len
)
@pytest.mark.parametrize("is_pass", [True, False])
def test_any_answer_fits_and_keeps_each_kind_of_caveat(sentence, is_pass):
    text = ". ".join([sentence] * sized(20, full=90))
    steps = [KeyStep(str(at), text, f"here {text}" * (at in (3, 99))) for at in range(100)]
    cause = AnswerCause(severity="CRASH", title=text, rows=[("rule", text)], steps=steps)
    answer = ShortAnswer(
        headline=f"verdict: {sentence}",
        is_pass=is_pass,
        causes=[] if is_pass else [cause] * 50,
        checked=sentence,
        caveats=[(label, f"{at} {sentence}") for label in LABELS for at in range(300)],
        advice=sentence,
    )
    lines, is_cut = fitted_answer(answer, [] if is_pass else ["a", "b", "c"], ["file"])
    shown = " ".join(" ".join(lines).split())
    assert is_cut
    assert len(lines) <= (10 if is_pass else 40)
    assert all(cell_len(line) <= 100 and line.isprintable() for line in lines)
    assert "..." not in shown
    for label in LABELS:
        row, more = re.search(rf"{label} (0 .*?) \(--verbose has (\d+) more\)", shown).groups()
        assert len(row.split("; ")) + int(more) == 300
    assert is_pass or (shown.count("^ here") == 2 and "47 more: CRASH" in shown)


def test_a_sentence_is_whole_or_left_out_and_counted():
    files = ", ".join(f"9 unsynced bytes of snap.{at}.tmp" for at in range(15))
    rows = [("dump", "word " * 700), ("rule", f"First (a; b). {'Second ' * 70}. Third.")]
    steps = [KeyStep("1 s", f"server 1 loses {files}")]
    cause = AnswerCause(severity="CRASH", title="crash", rows=rows, steps=steps)
    lines, is_cut = fitted_answer(ShortAnswer(headline="failed", is_pass=False, causes=[cause]))
    assert is_cut
    assert flat(" ".join(lines)) == (
        "failed [1] CRASH: crash rule First (a; b) (--verbose has 2 more) "
        f"1 s server 1 loses {files} omitted --verbose has 1 more row: dump"
    )


def fitted_pass(*caveats):
    answer = ShortAnswer(headline="holds", is_pass=True, checked="x", caveats=caveats, advice="y")
    lines = fitted_answer(answer, details=["file"]).lines
    assert len(lines) <= 10
    assert "..." not in "".join(lines)
    return flat(" ".join(lines))


def test_the_caveats_that_find_no_line_are_counted():
    shown = fitted_pass(*((f"kind {at}", "text") for at in range(30)))
    assert shown.count("text") == 6
    assert "omitted --verbose has 24 more rows" in shown


def test_a_crowded_pass_first_omits_what_does_not_weaken_it():
    labels = "repeats", "controls", "judges", "allowed", "not judged", "left out", "note", "limits"
    shown = fitted_pass(*((label, "text") for label in labels))
    assert shown.endswith(
        "limits text omitted --verbose has 2 more rows: repeats, controls details file"
    )


def test_a_crowded_pass_keeps_its_rows():
    caveats = [(f"kind {at}", "some words " * 6) for at in range(7)]
    answer = ShortAnswer(headline="holds", is_pass=True, checked="x", caveats=caveats, advice="y")
    lines = fitted_answer(answer, details=["file"]).lines
    assert len(lines) == 10
    assert sum(bool(re.match(r"  kind \d  ", line)) for line in lines) >= 4
    assert all(f"kind {at}" in " ".join(lines) for at in range(7))


def test_a_crowded_pass_drops_its_advice_to_name_every_omitted_fault():
    own = ["replies to writes", "reads", "applying", "snapshots", "membership changes"]
    (note,) = notes_on_left_out({"restart", "write_errors", "sync_errors", "read_errors"}, own)
    rows = [(label, "some words " * 7) for label in ("can stall", "not judged")]
    shown = fitted_pass(("limits", "some words " * 15), *rows, note.caveat)
    assert note.caveat[-1] in shown
    assert "reordered completions, damage" in shown
    assert "next" not in shown


def test_the_reason_for_inconclusive_is_whole():
    reason = "inconclusive:" + " a reason" * 150
    answer = ShortAnswer(headline=reason, is_pass=False, caveats=[("note", "word " * 900)])
    assert flat(" ".join(fitted_answer(answer).lines)).startswith(reason)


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


@pytest.mark.parametrize("is_complete", [True, False])
def test_only_a_complete_search_misses_a_known_finding(is_complete):
    rows = dict(baseline_rows((Signature("VOTE-ONCE"),), (), is_complete=is_complete))
    assert ("not seen" in rows) == is_complete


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
        Note("long", caveat=("limits", "short")),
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


@pytest.mark.parametrize("features", [frozenset(), frozenset(PROVED_FEATURES)], ids=len)
def test_each_assumption_of_the_proof_has_a_brief_form(features):
    brief = brief_assumptions_for(features, is_asynchronous=True)
    assert len(brief) == len(assumptions_for(features, is_asynchronous=True))


def test_wrong_members_are_not_called_safe():
    names = "MEMBERS-LATEST", "MEMBERS-APPLIED", "TRANSFER-TARGET"
    assert [severity_of([each]) for each in names] == ["BROKEN RULE", "BROKEN RULE", "minor"]


def test_unreached_changes_keep_their_row_in_a_crowded_pass():
    caveats = [*((f"kind {at}", "x") for at in range(9)), ("not run", "raft.go:7")]
    lines, _ = fitted_answer(ShortAnswer(headline="ok", is_pass=True, checked="x", caveats=caveats))
    assert lines[2].split() == ["not", "run", "raft.go:7"]


@pytest.mark.parametrize(
    ("places", "length", "row"),
    [
        (["1", "2-9", "2-9", "10"], 10, ""),
        (["0.1 s"] * 20, 0, "steps 14 of 20 are shown"),
        (["1", "3-9", "10"], 10, "steps 9 of 10 are shown"),
        ([*map(str, range(1, 21))], 20, "steps 14 of 20 are shown"),
    ],
)
def test_a_gap_in_the_numbers_of_steps_is_explained(places, length, row):
    steps = [KeyStep(place, f"step {at}") for at, place in enumerate(places)]
    cause = AnswerCause(severity="CRASH", title="crash", steps=steps, run_length=length)
    lines = fitted_answer(ShortAnswer(headline="failed", is_pass=False, causes=[cause])).lines
    assert "".join(re.findall(r"steps .* are shown", flat(" ".join(lines)))) == row
