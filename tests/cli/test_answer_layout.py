"""The limits and the words of default answers, whatever a command has found."""

from __future__ import annotations

import re

import pytest
from rich.cells import cell_len

from model_check.present.text.answer import AnswerCause, KeyStep, ShortAnswer
from model_check.present.text.layout import fitted_answer
from model_check.present.text.severity import severity_of
from model_check.present.text.wording import BROKEN_CONDITIONS, note_rows, plain
from model_check.proof.core.scope import PROVED_FEATURES, assumptions_for, brief_assumptions_for
from spec.monitor.fallbacks import FALLBACKS
from spec.monitor.profiles import PROFILES

LABELS = "limits", "allowed", "not judged", "warning", "note"


@pytest.mark.parametrize(
    "text", ["short", "word " * 900, "x" * 9000, "語" * 300, "a\n\x1b[2J" * 50], ids=len
)
@pytest.mark.parametrize("is_pass", [True, False])
def test_any_answer_fits_and_keeps_each_kind_of_caveat(text, is_pass):
    steps = [KeyStep(str(at), text, f"here {text}" * (at in (3, 99))) for at in range(100)]
    cause = AnswerCause(severity="CRASH", title=text, rows=[("rule", text)], steps=steps)
    answer = ShortAnswer(
        headline=f"verdict: {text}",
        is_pass=is_pass,
        causes=[] if is_pass else [cause] * 50,
        checked=text,
        caveats=[(label, f"{at} {text}") for label in LABELS for at in range(300)],
        advice=text,
    )
    lines, is_cut = fitted_answer(answer, [] if is_pass else ["a", "b", "c"], ["file"])
    shown = " ".join(" ".join(lines).split())
    assert is_cut
    assert len(lines) <= (10 if is_pass else 40)
    assert all(cell_len(line) <= 100 and line.isprintable() for line in lines)
    assert all(f"{label} 0" in shown for label in LABELS)
    assert len(re.findall(r"\(and \d+ more\)", shown)) == len(LABELS)
    assert is_pass or (shown.count("^ here") == 2 and "43 more: CRASH" in shown)


def test_more_kinds_of_caveats_than_lines_are_counted():
    caveats = [(f"kind {at}", "text") for at in range(30)]
    lines = fitted_answer(ShortAnswer(headline="holds", is_pass=True, caveats=caveats)).lines
    assert len(lines) == 10
    assert "".join(lines).count("kind") + int(re.search(r"(\d+) more", lines[-1])[1]) == 30


def test_every_built_in_side_condition_has_plain_words():
    known = [*FALLBACKS, *(it for each in PROFILES.values() for it in each.departures)]
    assert {str(it) for each in known for it in each.promises.parts} <= BROKEN_CONDITIONS.keys()
    text = plain("S1: the promise of p: expected election.learns_term == true, observed false")
    assert text.startswith("S1: it stays in an older term")


def test_an_unknown_note_is_kept():
    assert [*note_rows(["note: new", "other"])] == [("note", "new"), ("note", "other")]


def test_only_a_rule_of_liveness_without_harm_is_safe():
    assert severity_of(["REMOVED-LEADER"]) == "safe"
    assert severity_of(["REMOVED-LEADER"], harmful={"REMOVED-LEADER"}) == "BROKEN RULE"
    assert severity_of(["REMOVED-LEADER", "VOTE-ONCE"]) == "BROKEN RULE"


@pytest.mark.parametrize("features", [frozenset(), frozenset(PROVED_FEATURES)], ids=len)
def test_each_assumption_of_the_proof_has_a_brief_form(features):
    brief = brief_assumptions_for(features, is_asynchronous=True)
    assert len(brief) == len(assumptions_for(features, is_asynchronous=True))
