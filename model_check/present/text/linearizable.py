"""The ``--verbose`` output of ``raft-ref linearizable``, whose phrases other outputs reuse.

A *history* is the record of clients' calls and answers, in this tool's format or in Jepsen's. For
each key, the checker searches for an order of the operations that explains every answer. It finds
such orders (`OrderedLines`), shows that there is none (`RefutedLines`), or runs out of budget
(`UndecidedHistory`).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from model_check.linearizability.check import UndecidedHistory
from model_check.linearizability.explanation import headline
from model_check.linearizability.files import HistoryFormat, LoadedHistory
from model_check.linearizability.initial_text import initial_advice, initial_explanation
from model_check.linearizability.judging import (
    WORST_FIRST,
    HistoryOutcome,
    JudgedHistory,
    UnreadHistory,
    details,
    verdict_of,
    worst_verdict,
)
from model_check.linearizability.stores.check import OrderedLines, RefutedLines
from model_check.output.rows import as_rows
from raft_ref.files.errors import excerpt
from raft_ref.files.text import listed, printable, shortened

KEYS_SHOWN = 8
"""Maximum number of undecided keys that the headline names."""

_FORMATS: dict[HistoryFormat, str] = {
    "raft-ref": "the format of raft-ref",
    "edn": "Jepsen's events in EDN",
    "edn-in-log": "Jepsen's events in EDN, in a log",
    "json": "Jepsen's events in JSON",
    "columns": "Jepsen's events in columns",
}


def outcome_lines(outcomes: Sequence[HistoryOutcome]) -> Iterator[str]:
    """Yield the verdict and the evidence for each history, after a tally if there are several."""
    if len(outcomes) > 1:
        yield f"{worst_verdict(outcomes).replace('-', ' ')}: {tally(outcomes)}"
    for outcome in outcomes:
        if len(outcomes) > 1:
            yield ""
        yield history_headline(outcome)
        if isinstance(outcome, UnreadHistory):
            if len(outcomes) > 1:
                yield from as_rows([("not read", listed(outcome.names, width=200))])
            continue
        yield from as_rows(history_rows(outcome))
        if advice := inconclusive_advice(outcome):
            yield from as_rows([("next", advice)])
        elif isinstance(outcome.found, RefutedLines):
            yield ""
            yield from details(outcome.found)


def tally(outcomes: Sequence[HistoryOutcome]) -> str:
    """Return how many histories have each verdict, the worst verdict first."""
    counts = Counter(map(verdict_of, outcomes))
    parts = (f"{counts[name]:,} {name.replace('-', ' ')}" for name in WORST_FIRST if counts[name])
    return f"of {len(outcomes):,} histories, each judged on its own, {', '.join(parts)}"


def history_headline(outcome: HistoryOutcome) -> str:
    """Return the verdict on one history and its reason, in one line."""
    return f"{verdict_of(outcome).replace('-', ' ')}: {history_reason(outcome)}"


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


def inconclusive_advice(judged: JudgedHistory) -> str:
    """Return what would settle a history that is inconclusive; empty for any other."""
    return initial_advice(judged) if judged.may_be_right else judged.adequacy.advice


def history_rows(judged: JudgedHistory) -> Iterator[tuple[str, str]]:
    """Yield labelled rows on the input, how it was interpreted, and the size of the search."""
    history, work, initial = judged.history, judged.found.work, judged.model.initial
    yield from _read_rows(history)
    unknown = f"{judged.pending:,} of them of unknown outcome"
    yield "history", f"{judged.operations:,} operations, {unknown}"
    # Remarks belong to no operation: events of Jepsen's fault injector, and unpaired `:info`.
    failed, remarks = history.failed, history.remarks
    left_out = []
    if failed:
        left_out.append(f"{failed:,} operation{'s' if failed > 1 else ''} that failed")
    if remarks:
        left_out.append(f"{remarks:,} event{'s' if remarks > 1 else ''} of the nemesis, or remarks")
    yield "left out", "; ".join(left_out)
    keys = ", one for each independent key" if history.is_independent else ""
    start = "no value" if initial is None else shortened(repr(initial))
    at_first = "" if judged.model.name == "mutex" and initial is None else f"; at first {start}"
    yield "model", judged.model.name + keys + at_first
    yield (
        "searched",
        f"{work.keys:,} keys, {work.operations:,} operations, {work.configurations:,} "
        f"configurations, in {work.seconds:.1f} s",
    )
    yield "not tested", judged.adequacy.caveat
    if isinstance(judged.found, RefutedLines) and not judged.may_be_right:
        yield "note", initial_explanation(judged)
        yield "answer", place_of_wrong_answer(history, judged.found, explains_times=True)


def place_of_wrong_answer(
    history: LoadedHistory, refuted: RefutedLines, *, explains_times: bool
) -> str:
    """Return the file and line of the answer that no order explains; empty if they are unknown."""
    place = history.place_of(refuted.wrong_answer_time)
    legend = "; times are the numbers of the events, from 0" if explains_times else ""
    return printable(place) + legend if place else ""


def _read_rows(history: LoadedHistory) -> Iterator[tuple[str, str]]:
    """Yield rows on the files: their formats, the empty files, and the lines that were skipped."""
    files = history.files
    formats = ", ".join(dict.fromkeys(_FORMATS[file.format] for file in files))
    yield "read", f"{listed([file.name for file in files], width=200)}: {formats}"
    if not history.is_jepsens:
        empty = [file.name for file, part in zip(files, history.parts, strict=True) if not part]
        yield "empty", listed(empty, width=200)
    count = sum(file.skipped.count for file in files)
    for file in files:
        if file.skipped.first:
            number, line = file.skipped.first
            place = f"{printable(file.name)}, line {number}" if len(files) > 1 else f"line {number}"
            yield (
                "other lines",
                f"{count:,} without an operation; the first is {place}: {excerpt(line)}",
            )
            break
