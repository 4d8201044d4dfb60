"""The `Answer` of ``raft-ref linearizable``.

A *history* is the record of clients' calls and answers. For each key, the checker searches for an
order of the operations that explains every answer. It finds such orders (`OrderedLines`), runs out
of budget (`UndecidedHistory`), or shows that there is none (`RefutedLines`). Then it gives an
*impasse*: the longest order that it could explain, and the *refusals*, operations that might come
next but got the wrong answer. A finding shows the end of that order and the first wrong answer.
"""

import os
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from model_check.explain.advice import advice_after_stop
from model_check.linearizability.check import UndecidedHistory
from model_check.linearizability.explanation import SHOWN, explain, headline
from model_check.linearizability.failed_writes import failed_writes
from model_check.linearizability.files import LoadedHistory
from model_check.linearizability.format import GetLine
from model_check.linearizability.history import Completed
from model_check.linearizability.history_file import HistoryFormat
from model_check.linearizability.initial_text import initial_advice, initial_explanation
from model_check.linearizability.judging import (
    NOT_FURTHEST,
    WORST_FIRST,
    HistoryOutcome,
    JudgedHistory,
    UnreadHistory,
    verdict_of,
    worst_verdict,
)
from model_check.linearizability.stores.check import OrderedLines, RefutedLines
from model_check.output.answer import Answer, Cause, Finding, Replay, Row, RunStep, Section
from model_check.output.rows import count
from model_check.output.verdicts import WORDS
from raft_ref.support.errors import excerpt
from raft_ref.support.text import abridged, listed, printable, shortened

KEYS_SHOWN = 8
"""Maximum number of undecided keys that the headline names."""

_FORMATS: dict[HistoryFormat, str] = {
    "raft-ref": "the format of raft-ref",
    "edn": "Jepsen's events in EDN",
    "edn-in-log": "Jepsen's events in EDN, in a log",
    "json": "Jepsen's events in JSON",
    "columns": "Jepsen's events in columns",
}
_PROPERTY = "Each operation takes effect at one moment between its call and its answer (§8)."
NOT_LINEARIZABLE = "the history is not linearizable"
_STOPPED = "the check stopped at this wrong answer, so there may be others"


def linearizable_answer(outcomes: Sequence[HistoryOutcome], options: Sequence[str] = ()) -> Answer:
    """Return the answer on all histories. A replay command repeats the ``options``."""
    verdict = worst_verdict(outcomes)
    return Answer(
        verdict="not linearizable" if verdict == "not-linearizable" else verdict,
        headline=_tally(outcomes) if len(outcomes) > 1 else _located_reason(outcomes[0]),
        causes=history_causes(outcomes, options),
        checked=_checked(outcomes),
        caveats=[*_caveats(outcomes)],
        advice=_advice(outcomes),
        sections=[*_sections(outcomes), *refutation_sections(outcomes)],
    )


def _tally(outcomes: Sequence[HistoryOutcome]) -> str:
    """Return how many histories have each verdict, the worst verdict first."""
    verdicts = sorted(map(verdict_of, outcomes), key=WORST_FIRST.index)
    parts = (f"{number:,} {word}" for word, number in Counter(map(WORDS.get, verdicts)).items())
    return f"of {len(outcomes):,} histories, each judged on its own, {', '.join(parts)}"


def history_reason(outcome: HistoryOutcome) -> str:
    """Return the reason for the verdict on one history."""
    if isinstance(outcome, UnreadHistory):
        return outcome.reason
    if outcome.may_be_right:
        return initial_explanation(outcome)
    match outcome.found:
        case OrderedLines() if outcome.adequacy.untested:
            return outcome.adequacy.lack
        case OrderedLines():
            return "each key has an order of its operations that explains every answer"
        case RefutedLines(found):
            return headline(found)
        case UndecidedHistory(keys):
            advice = "give it more --budget or --max-states"
            if list(keys) == [None]:  # a single register
                return advice
            return f"keys {listed([repr(key) for key in keys], KEYS_SHOWN)}: {advice}"


def _located_reason(outcome: HistoryOutcome) -> str:
    """Return the `history_reason`. A wrong answer is named by its line, if that is known."""
    refuted = _violation(outcome)
    if refuted is None or isinstance(outcome, UnreadHistory):
        return history_reason(outcome)
    time = refuted.wrong_answer_time
    line = outcome.history.line_numbers().get(time)
    when = f"at time {time}" if line is None else f"on line {line}"
    return f"{NOT_LINEARIZABLE}: {headline(refuted.found, when)}"


def _violation(outcome: HistoryOutcome) -> RefutedLines | None:
    """Return the refutation, unless other initial values of the keys may explain the history."""
    if isinstance(outcome, UnreadHistory) or outcome.may_be_right:
        return None
    return outcome.found if isinstance(outcome.found, RefutedLines) else None


def _file_names(outcome: HistoryOutcome) -> Sequence[str]:
    if isinstance(outcome, UnreadHistory):
        return outcome.names
    return [file.name for file in outcome.history.files]


def _checked(outcomes: Sequence[HistoryOutcome]) -> str:
    """Return the files and the number of their operations; empty if none was read."""
    judged = [outcome for outcome in outcomes if isinstance(outcome, JudgedHistory)]
    if not judged:
        return ""
    files = listed([name for outcome in judged for name in _file_names(outcome)], 2)
    operations = count(sum(outcome.operations for outcome in judged), "operation")
    pending = sum(outcome.pending for outcome in judged)
    text = f"{files}: {operations}, {pending:,} of unknown outcome"
    # Jepsen's histories have two events for each operation, so the count may surprise.
    has_pairs = any(outcome.history.is_jepsens for outcome in judged)
    if has_pairs and worst_verdict(outcomes) != "linearizable":
        text += "; a call and its answer count as one"
    return text


def _advice(outcomes: Sequence[HistoryOutcome]) -> str:
    verdict = worst_verdict(outcomes)
    if verdict == "linearizable":
        return "this covers only what clients saw; raft-ref trace checks the servers"
    if verdict == "not-linearizable":
        return "--html FILE draws the operations on a timeline"
    if verdict == "malformed":
        return ""  # its reason says what to do
    stopped_by = None
    for outcome in outcomes if verdict == "inconclusive" else ():
        if isinstance(outcome, UnreadHistory):
            stopped_by = stopped_by or outcome.stopped_by
        elif outcome.may_be_right:
            return initial_advice(outcome)
        elif outcome.adequacy.advice:
            return outcome.adequacy.advice
    return advice_after_stop(
        stopped_by, "check a complete history, with few operations of unknown outcome"
    )


def _caveats(outcomes: Sequence[HistoryOutcome]) -> Iterator[Row]:
    """Yield the rows that weaken the verdict: unchecked histories, and what was left out."""
    for outcome in outcomes:
        verdict = verdict_of(outcome)
        if len(outcomes) > 1 and verdict not in ("linearizable", "not-linearizable"):
            name = listed(_file_names(outcome), 1)
            yield "not judged", f"{name}: {WORDS[verdict]}: {history_reason(outcome)}"
        if isinstance(outcome, UnreadHistory):
            continue
        yield from _unused_input(outcome.history)
        yield "model", _describe_model(outcome)
        yield "not tested", outcome.adequacy.caveat
        refuted = _violation(outcome)
        if refuted is not None:
            yield "note", initial_explanation(outcome)
            examined = len(refuted.found.impasse.order) + 1
            yield "limits", _STOPPED if outcome.operations > examined else ""


def _unused_input(history: LoadedHistory) -> Iterator[Row]:
    """Yield rows on the files, lines and events that gave no operation."""
    files = history.files
    if not history.is_jepsens:
        empty = [file.name for file, part in zip(files, history.parts, strict=True) if not part]
        yield "empty", listed(empty, width=200)
    skipped = sum(file.skipped.count for file in files)
    for file in files:
        if file.skipped.first:
            number, line = file.skipped.first
            place = f"{printable(file.name)}, line {number}" if len(files) > 1 else f"line {number}"
            first = f"the first is {place}: {excerpt(line)}"
            yield "other lines", f"{skipped:,} without an operation; {first}"
            break
    if history.failed:
        yield "left out", f"{count(history.failed, 'operation')} that failed"
    if history.remarks:  # events of Jepsen's fault injector, and unpaired `:info`
        yield "left out", f"{count(history.remarks, 'event')} of the nemesis, or remarks"


def _describe_model(judged: JudgedHistory) -> str:
    """Return the kind of store that the operations suggest, and its initial value."""
    name = judged.model.name
    initial = judged.model.initial
    keys = ", one for each independent key" if judged.history.is_independent else ""
    if initial is None and (workload := judged.history.workload):
        return f"{name}{keys}; at first no value, as in Maelstrom's {workload.name}"
    if initial is not None:
        return f"{name}{keys}; at first {shortened(repr(initial))}"
    return f"{name}{keys}" if name == "mutex" else f"{name}{keys}; at first no value"


def _sections(outcomes: Sequence[HistoryOutcome]) -> Iterator[Section]:
    """Yield the input and the work of each history. One of several also gets its own verdict."""
    for outcome in outcomes:
        rows = [*_figures(outcome)] if isinstance(outcome, JudgedHistory) else []
        if len(outcomes) == 1:
            yield Section(rows=rows)
        else:
            verdict = f"{verdict_of(outcome).replace('-', ' ')}: {_located_reason(outcome)}"
            title = listed(_file_names(outcome), width=200)
            yield Section(title=title, rows=[("verdict", verdict), *rows])


def _figures(judged: JudgedHistory) -> Iterator[Row]:
    files = judged.history.files
    work = judged.found.work
    formats = ", ".join(dict.fromkeys(_FORMATS[file.format] for file in files))
    yield "read", f"{listed([file.name for file in files], width=200)}: {formats}"
    sizes = (
        count(work.keys, "key"),
        count(work.operations, "operation"),
        count(work.configurations, "configuration"),
    )
    yield "searched", f"{', '.join(sizes)}, in {work.seconds:.1f} s"


def refutation_sections(outcomes: Sequence[HistoryOutcome]) -> Iterator[Section]:
    """Yield the whole impasse of each history that is not linearizable, with a diagram."""
    for outcome in outcomes:
        refuted = _violation(outcome)
        if refuted is not None:
            title = f"Why no order explains {listed(_file_names(outcome), 1)}"
            yield Section(title=title, lines=[*explain(refuted.found)])


def history_causes(outcomes: Sequence[HistoryOutcome], options: Sequence[str] = ()) -> list[Cause]:
    """Return a cause for each history that is not linearizable. Its replay has the ``options``."""
    causes = []
    for outcome in outcomes:
        refuted = _violation(outcome)
        if refuted is not None and isinstance(outcome, JudgedHistory):
            causes.append(Cause(findings=[_finding_in_files(outcome, refuted, options)]))
    return causes


def _finding_in_files(
    judged: JudgedHistory, refuted: RefutedLines, options: Sequence[str]
) -> Finding:
    """Return the `wrong_answer_finding` of a history, with what its files add."""
    names = _file_names(judged)
    lines = judged.history.line_numbers()
    place = printable(judged.history.place_of(refuted.wrong_answer_time) or "")
    if place and not lines:
        place += "; times are the numbers of the events, from 0"
    hint = _failed_write_hint(judged, refuted)
    can_be_read_again = all(map(os.path.isfile, names))
    return replace(
        wrong_answer_finding(refuted, lines, ("answer", place), ("hint", hint)),
        summary=f"{listed(names, 1)}: {_located_reason(judged)}",
        replay=Replay(["raft-ref", "linearizable", *names, *options])
        if can_be_read_again
        else None,
        drawing=judged,
    )


def wrong_answer_finding(
    refuted: RefutedLines, lines: Mapping[float, int], *file_rows: Row
) -> Finding:
    """Return the finding for an answer that no order explains. ``lines`` has the line of each time
    if that is known, and ``file_rows`` say what the history's file adds."""
    return Finding(
        violates="Linearizability",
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


def describe_time(time: float, lines: Mapping[float, int]) -> str:
    """Return a time of a history with its unit: as a line of the file, if ``lines`` has that."""
    return f"line {lines[time]}" if time in lines else f"time {time}"


def _order_as_steps(refuted: RefutedLines, lines: Mapping[float, int]) -> Iterator[RunStep]:
    """Yield the last operations of the explained order, and then the wrong answer, marked."""
    order = refuted.found.impasse.order
    refusal = refuted.found.impasse.refusals[0]
    first = max(len(order) - SHOWN, 0)
    for index, operation in enumerate([*order[first:], refusal.operation], first):
        start = describe_time(operation.invoked, lines)
        end = "on"
        if isinstance(operation, Completed):
            end = f"to {lines.get(operation.responded, operation.responded)}"
        mark = ""
        if index == len(order):
            mark = f"the answer should be {abridged(repr(refusal.expected), 100)}"
        yield RunStep(str(index + 1), f"{abridged(str(operation), 100)} (from {start} {end})", mark)
