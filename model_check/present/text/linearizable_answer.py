"""The default answer of ``raft-ref linearizable``."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence

from model_check.linearizability.explanation import SHOWN, headline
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
from model_check.present.text.advice import next_step
from model_check.present.text.answer import (
    AnswerCause,
    Caveat,
    KeyStep,
    ShortAnswer,
    rows_without,
)
from model_check.present.text.linearizable import history_headline, history_rows, tally
from raft_ref.files.text import abridged, listed

_PROPERTY = "Each operation takes effect at one moment between its call and its answer (§8)."
_PAIRS = "; a call and its answer count as one"
_STOPPED = "the check stopped at this wrong answer, so there may be others"


def linearizable_answer(outcomes: Sequence[HistoryOutcome], options: Sequence[str]) -> ShortAnswer:
    """The verdict on all histories, which were read with these ``options``."""
    verdict = worst_verdict(outcomes).replace("-", " ")
    judged = [each for each in outcomes if isinstance(each, JudgedHistory)]
    operations, pending = sum(it.operations for it in judged), sum(it.pending for it in judged)
    files = listed([name for each in outcomes for name in _names(each)], 2)
    replay, is_pass = history_replay(outcomes), verdict == "linearizable"
    return ShortAnswer(
        headline=f"{verdict}: {tally(outcomes)}" if outcomes[1:] else _headline(outcomes[0]),
        is_pass=is_pass,
        causes=history_causes(outcomes),
        checked=f"{files}: {operations:,} operations, {pending:,} of unknown outcome",
        effort=_PAIRS * (not is_pass and any(each.history.is_jepsens for each in judged)),
        caveats=[*_caveats(outcomes)],
        advice=_advice(outcomes),
        replay=replay and (*replay, *options),
    )


def _headline(outcome: HistoryOutcome) -> str:
    if isinstance(outcome, JudgedHistory) and isinstance(outcome.found, RefutedLines):
        return f"not linearizable: {_reason(outcome.found, outcome.history.line_numbers())}"
    return history_headline(outcome)


def _reason(refuted: RefutedLines, lines: Mapping[float, int]) -> str:
    time = refuted.found.impasse.refusals[0].operation.responded
    return headline(refuted.found, f"on line {lines[time]}" if time in lines else f"at time {time}")


def _advice(outcomes: Sequence[HistoryOutcome]) -> str:
    if (verdict := worst_verdict(outcomes)) == "linearizable":
        return "this covers only what clients saw; raft-ref trace checks the servers"
    if verdict == "not-linearizable":
        return "--html FILE draws the operations on a timeline"
    reasons = " ".join(history_headline(each) for each in outcomes if verdict_of(each) == verdict)
    return next_step(reasons, "check a complete history, with few operations of unknown outcome")


def _names(outcome: HistoryOutcome) -> Sequence[str]:
    if isinstance(outcome, UnreadHistory):
        return outcome.names
    return [each.name for each in outcome.history.files]


def _caveats(outcomes: Sequence[HistoryOutcome]) -> Iterator[Caveat]:
    for each in outcomes:
        is_empty = isinstance(each, JudgedHistory) and each.operations == each.pending
        if outcomes[1:] and (is_empty or not verdict_of(each).endswith("linearizable")):
            reason, word = history_headline(each), "empty" if is_empty else verdict_of(each)
            yield (
                "not judged",
                f"{listed(_names(each), 1)}: {reason}",
                reason,
                f"a history is {word}",
            )
        if isinstance(each, JudgedHistory):
            yield from rows_without(history_rows(each), ("read", "history", "searched", "answer"))
            if isinstance(each.found, RefutedLines):
                shown = len(each.found.found.impasse.order) + 1
                yield "limits", _STOPPED * (each.operations > shown)


def history_replay(outcomes: Sequence[HistoryOutcome]) -> tuple[str, ...]:
    """The command that checks the first refuted history again; none if it came from a pipe."""
    names = next((_names(it) for it in outcomes if verdict_of(it) == "not-linearizable"), ())
    return ("raft-ref", "linearizable", *names) if names and all(map(os.path.isfile, names)) else ()


def history_causes(outcomes: Sequence[HistoryOutcome]) -> list[AnswerCause]:
    """One for each history that is not linearizable."""
    return [
        _cause(each, each.found)
        for each in outcomes
        if isinstance(each, JudgedHistory) and isinstance(each.found, RefutedLines)
    ]


def _cause(judged: JudgedHistory, refuted: RefutedLines) -> AnswerCause:
    lines, place = judged.history.line_numbers(), dict(history_rows(judged)).get("answer", "")
    return AnswerCause(
        severity="SAFETY BUG",
        title="a client got an answer that no single copy of the data could have given",
        summary=f"{listed(_names(judged), 1)}: {_reason(refuted, lines)}",
        rows=[
            ("property", _PROPERTY),
            ("answer", place.rpartition("; times")[0] if lines else place),
            ("hint", _failed_write(judged, refuted)),
            ("note", NOT_FURTHEST * (not refuted.is_furthest)),
            ("order", "the operations that can be explained, and then one that cannot:"),
        ],
        steps=[*_steps(refuted, lines)],
    )


def _failed_write(judged: JudgedHistory, refuted: RefutedLines) -> str:
    """Names an operation that is recorded as failed, but has the value of the wrong answer."""
    answer = refuted.found.impasse.refusals[0].operation.result
    for _, _, function, _, value, _, file, line in judged.history.failures:
        written = value[-1] if isinstance(value, list | tuple) and value else value
        if written is not None and written == answer:
            return (
                f"the {abridged(str(function).lstrip(':'), 40)} in {file.name}, line {line} has "
                "this value, but is recorded as failed. Record an unknown outcome as info"
            )
    return ""


def _steps(refuted: RefutedLines, lines: Mapping[float, int]) -> Iterator[KeyStep]:
    order, refusal = refuted.found.impasse.order, refuted.found.impasse.refusals[0]
    for at, each in enumerate([*order[-SHOWN:], refusal.operation], max(len(order) - SHOWN, 0)):
        start = f"line {lines[each.invoked]}" if each.invoked in lines else f"time {each.invoked}"
        end = "on"
        if isinstance(each, Completed):
            end = f"to {lines.get(each.responded, each.responded)}"
        mark = f"the answer should be {abridged(repr(refusal.expected), 100)}" * (at == len(order))
        yield KeyStep(str(at + 1), f"{abridged(str(each), 100)} (from {start} {end})", mark)
