"""Says which other initial values explain a history, and how to settle its verdict."""

from __future__ import annotations

import shlex

from model_check.linearizability.initial_values import SOME_VALUE, InitialValue
from model_check.linearizability.judging import JudgedHistory
from model_check.linearizability.values import initial_option
from raft_ref.files.text import listed, printable, shortened


def initial_explanation(judged: JudgedHistory) -> str:
    """Return which other initial values explain the history; empty if none do."""
    if (found := judged.explained_by) is None:
        return ""
    if option := _initial_option(judged):
        return f"{option} explains every answer"
    values = listed([*map(_describe_initial, found.values)], 3)
    explains = "explain every answer" if found.is_decided else "may explain the answers"
    return f"other initial values {explains}: {values}"


def initial_advice(judged: JudgedHistory) -> str:
    """Return how to settle a verdict that depends on the initial values."""
    if option := _initial_option(judged):
        remedy = f"give {option} if the store began so"
    else:
        remedy = "begin the history with a write of each value that the store had"
    return f"{remedy}, or --initial nil if it was empty"


def _initial_option(judged: JudgedHistory) -> str:
    common = judged.explained_by.common if judged.explained_by else ()
    texts = (initial_option(it, judged.history.lines()) for it in common if it != SOME_VALUE)
    text = next(texts, None)
    return f"--initial {shlex.quote(text)}" if text and text == shortened(printable(text)) else ""


def _describe_initial(initial: InitialValue) -> str:
    words: dict[object, str] = {None: "no value", SOME_VALUE: "some value"}
    value = words.get(initial.value) or shortened(repr(initial.value))
    return value if initial.key is None else f"{value} for {shortened(repr(initial.key))}"
