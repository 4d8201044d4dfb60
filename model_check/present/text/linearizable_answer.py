"""The default, one-screen output of ``raft-ref linearizable``.

The command checks *histories*: records of clients' calls and answers. For a history that is not
linearizable (`RefutedLines`), the checker gives an *impasse*: the longest order of operations that
it could explain within its budget, and the *refusals*, operations that might come next but got the
wrong answer. The output shows the end of that order and the first wrong answer, with a note if a
longer order may exist.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from model_check.explain.advice import advice_after_stop
from model_check.linearizability.explanation import SHOWN, headline
from model_check.linearizability.failed_writes import failed_writes
from model_check.linearizability.format import GetLine
from model_check.linearizability.history import Completed
from model_check.linearizability.judging import (
    NOT_FURTHEST,
    HistoryOutcome,
    JudgedHistory,
    UnreadHistory,
    verdict_of,
    worst_verdict,
)
from model_check.linearizability.stores.check import RefutedLines
from model_check.present.text.answer import (
    AnswerCause,
    AnswerRow,
    Caveat,
    KeyStep,
    ShortAnswer,
    rows_without,
)
from model_check.present.text.linearizable import (
    history_headline,
    history_rows,
    inconclusive_advice,
    place_of_wrong_answer,
    tally,
)
from raft_ref.files.text import abridged, listed

_PROPERTY = "Each operation takes effect at one moment between its call and its answer (§8)."
_PAIRS = "; a call and its answer count as one"
"""Explains the count of operations for Jepsen's histories, which have two events for each."""
_STOPPED = "the check stopped at this wrong answer, so there may be others"


def linearizable_answer(outcomes: Sequence[HistoryOutcome], options: Sequence[str]) -> ShortAnswer:
    """Return the short answer on all histories. The replay command repeats the ``options``."""
    verdict = worst_verdict(outcomes).replace("-", " ")
    judged = [outcome for outcome in outcomes if isinstance(outcome, JudgedHistory)]
    operations = sum(outcome.operations for outcome in judged)
    pending = sum(outcome.pending for outcome in judged)
    is_from_jepsen = any(outcome.history.is_jepsens for outcome in judged)
    files = listed([name for outcome in outcomes for name in _file_names(outcome)], 2)
    replay, is_pass = history_replay(outcomes), verdict == "linearizable"
    return ShortAnswer(
        headline=f"{verdict}: {tally(outcomes)}" if len(outcomes) > 1 else _headline(outcomes[0]),
        is_pass=is_pass,
        causes=history_causes(outcomes),
        checked=f"{files}: {operations:,} operations, {pending:,} of unknown outcome",
        effort=_PAIRS if is_from_jepsen and not is_pass else "",
        caveats=[*_caveats(outcomes)],
        advice=_advice(outcomes),
        replay=replay and (*replay, *options),
    )


def _headline(outcome: HistoryOutcome) -> str:
    if isinstance(outcome, JudgedHistory) and (refuted := _violation(outcome)):
        lines = outcome.history.line_numbers()
        return f"not linearizable: {_describe_wrong_answer(refuted, lines)}"
    return history_headline(outcome)


def _violation(judged: JudgedHistory) -> RefutedLines | None:
    """Return the refutation, unless other initial values of the keys may explain the history."""
    found = judged.found
    return found if isinstance(found, RefutedLines) and not judged.may_be_right else None


def _describe_wrong_answer(refuted: RefutedLines, lines: Mapping[float, int]) -> str:
    """Return the wrong answer and where it is. ``lines`` maps the time of an event to its line."""
    time = refuted.wrong_answer_time
    return headline(refuted.found, f"on line {lines[time]}" if time in lines else f"at time {time}")


def _advice(outcomes: Sequence[HistoryOutcome]) -> str:
    if (verdict := worst_verdict(outcomes)) == "linearizable":
        return "this covers only what clients saw; raft-ref trace checks the servers"
    if verdict == "not-linearizable":
        return "--html FILE draws the operations on a timeline"
    for outcome in outcomes if verdict == "inconclusive" else ():
        if isinstance(outcome, JudgedHistory) and (advice := inconclusive_advice(outcome)):
            return advice
    stops = (outcome.stopped_by for outcome in outcomes if isinstance(outcome, UnreadHistory))
    stopped_by = next(filter(None, stops), None) if verdict == "inconclusive" else None
    return advice_after_stop(
        stopped_by, "check a complete history, with few operations of unknown outcome"
    )


def _file_names(outcome: HistoryOutcome) -> Sequence[str]:
    if isinstance(outcome, UnreadHistory):
        return outcome.names
    return [file.name for file in outcome.history.files]


def _caveats(outcomes: Sequence[HistoryOutcome]) -> Iterator[Caveat]:
    """Yield the rows that weaken the verdict: unchecked histories, and what was left out."""
    for outcome in outcomes:
        is_decided = verdict_of(outcome) in ("linearizable", "not-linearizable")
        if len(outcomes) > 1 and not is_decided:
            reason, word = history_headline(outcome), verdict_of(outcome)
            yield (
                "not judged",
                f"{listed(_file_names(outcome), 1)}: {reason}",
                reason,
                f"a history is {word}",
            )
        if isinstance(outcome, JudgedHistory):
            yield from rows_without(
                history_rows(outcome), ("read", "history", "searched", "answer")
            )
            if refuted := _violation(outcome):
                shown = len(refuted.found.impasse.order) + 1
                yield "limits", _STOPPED if outcome.operations > shown else ""


def history_replay(outcomes: Sequence[HistoryOutcome]) -> tuple[str, ...]:
    """Return the command that checks the first refuted history again; empty if it was piped in."""
    names = next(
        (_file_names(outcome) for outcome in outcomes if verdict_of(outcome) == "not-linearizable"),
        (),
    )
    return ("raft-ref", "linearizable", *names) if names and all(map(os.path.isfile, names)) else ()


def history_causes(outcomes: Sequence[HistoryOutcome]) -> list[AnswerCause]:
    """Return an entry of the output's list of defects for each history that is not linearizable."""
    return [
        _refutation_as_cause(outcome, refuted)
        for outcome in outcomes
        if isinstance(outcome, JudgedHistory) and (refuted := _violation(outcome))
    ]


def _refutation_as_cause(judged: JudgedHistory, refuted: RefutedLines) -> AnswerCause:
    lines = judged.history.line_numbers()
    cause = wrong_answer_cause(
        refuted,
        lines,
        ("answer", place_of_wrong_answer(judged.history, refuted, explains_times=not lines)),
        ("hint", _failed_write_hint(judged, refuted)),
    )
    summary = f"{listed(_file_names(judged), 1)}: {_describe_wrong_answer(refuted, lines)}"
    return replace(cause, summary=summary)


def wrong_answer_cause(
    refuted: RefutedLines, lines: Mapping[float, int], *file_rows: AnswerRow
) -> AnswerCause:
    """Return the cause for an answer that no order explains. ``lines`` has the line of each time
    if that is known, and ``file_rows`` say what the history's file adds."""
    return AnswerCause(
        severity="SAFETY BUG",
        title="a client got an answer that no single copy of the data could have given",
        rows=[
            ("property", _PROPERTY),
            *file_rows,
            ("note", "" if refuted.is_furthest else NOT_FURTHEST),
            ("order", "the operations that can be explained, and then one that cannot:"),
        ],
        steps=[*_order_as_steps(refuted, lines)],
    )


def _failed_write_hint(judged: JudgedHistory, refuted: RefutedLines) -> str:
    """Return a hint if an operation that is recorded as failed has the value of the wrong answer.

    For example, a write of 2 times out and is logged as failed, but takes effect, and a read
    returns 2. Then the history is wrong rather than the store.
    """
    impasse = refuted.found.impasse
    read = impasse.refusals[0].operation.action.line
    if not isinstance(read, GetLine) or read.result is None:
        return ""
    for failed in failed_writes(judged.history, refuted.wrong_answer_time):
        could_succeed = failed.expected in ((), (impasse.state,))
        if could_succeed and (failed.key, failed.value) == (read.key, read.result):
            asked = failed.invocation
            function = abridged(str(asked.f).lstrip(":"), 40)
            return (
                f"the {function} in {asked.source.name}, line {asked.line} has "
                "this value, but is recorded as failed. Record an unknown outcome as info"
            )
    return ""


def _order_as_steps(refuted: RefutedLines, lines: Mapping[float, int]) -> Iterator[KeyStep]:
    """Yield the last operations of the explained order, and then the wrong answer, marked."""
    order, refusal = refuted.found.impasse.order, refuted.found.impasse.refusals[0]
    first = max(len(order) - SHOWN, 0)
    for index, operation in enumerate([*order[first:], refusal.operation], first):
        invoked = operation.invoked
        start = f"line {lines[invoked]}" if invoked in lines else f"time {invoked}"
        end = "on"
        if isinstance(operation, Completed):
            end = f"to {lines.get(operation.responded, operation.responded)}"
        mark = ""
        if index == len(order):
            mark = f"the answer should be {abridged(repr(refusal.expected), 100)}"
        yield KeyStep(str(index + 1), f"{abridged(str(operation), 100)} (from {start} {end})", mark)
