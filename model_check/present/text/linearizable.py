"""The verdict on a history as text: ``raft-ref linearizable``."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from model_check.linearizability.check import UndecidedHistory
from model_check.linearizability.explanation import headline
from model_check.linearizability.files import HistoryFormat, LoadedHistory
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
from model_check.present.text.rows import as_rows
from raft_ref.files.errors import excerpt
from raft_ref.files.text import listed, printable, shortened

KEYS_SHOWN = 8

_FORMATS: dict[HistoryFormat, str] = {
    "raft-ref": "the format of raft-ref",
    "edn": "Jepsen's events in EDN",
    "edn-in-log": "Jepsen's events in EDN, in a log",
    "json": "Jepsen's events in JSON",
    "columns": "Jepsen's events in columns",
}


def outcome_lines(outcomes: Sequence[HistoryOutcome]) -> Iterator[str]:
    """The verdict on one history with its grounds, or those on several, each on its own."""
    if len(outcomes) > 1:
        yield f"{worst_verdict(outcomes).replace('-', ' ')}: {tally(outcomes)}"
    for outcome in outcomes:
        if len(outcomes) > 1:
            yield ""
        yield history_headline(outcome)
        if isinstance(outcome, UnreadHistory):
            yield from as_rows(
                [("not read", listed(outcome.names, width=200))] * bool(outcomes[1:])
            )
            continue
        yield from as_rows(history_rows(outcome))
        if isinstance(outcome.found, RefutedLines):
            yield ""
            yield from details(outcome.found)


def tally(outcomes: Sequence[HistoryOutcome]) -> str:
    """How many histories have each verdict."""
    counts = Counter(map(verdict_of, outcomes))
    each = (f"{counts[name]:,} {name.replace('-', ' ')}" for name in WORST_FIRST if counts[name])
    return f"of {len(outcomes):,} histories, each judged on its own, {', '.join(each)}"


def history_headline(outcome: HistoryOutcome) -> str:
    """The verdict and its reason, in one line."""
    if isinstance(outcome, UnreadHistory):
        return f"{outcome.verdict}: {outcome.reason}"
    match outcome.found:
        case OrderedLines() if outcome.operations == outcome.pending:
            return "linearizable: no operation has succeeded, so there is no answer to explain"
        case OrderedLines():
            return (
                "linearizable: each key has an order of its operations that explains every answer"
            )
        case RefutedLines(found):
            return f"not linearizable: {headline(found)}"
        case UndecidedHistory(keys):
            names = f"keys {listed([repr(key) for key in keys], KEYS_SHOWN)}: "
            return (
                f"undecided: {names * (list(keys) != [None])}give it more --budget or --max-states"
            )


def history_rows(judged: JudgedHistory) -> Iterator[tuple[str, str]]:
    """The rows on the input, its interpretation, and the work that it took."""
    history, work, initial = judged.history, judged.found.work, judged.model.initial
    yield from _read_rows(history)
    yield (
        "history",
        f"{judged.operations:,} operations, {judged.pending:,} of them of unknown outcome",
    )
    failed, remarks = history.failed, history.remarks
    left_out = [
        f"{failed:,} operation{'s' * (failed > 1)} that failed" * bool(failed),
        f"{remarks:,} event{'s' * (remarks > 1)} of the nemesis, or remarks" * bool(remarks),
    ]
    yield "left out", "; ".join(filter(None, left_out))
    keys = ", one for each independent key" * history.is_independent
    start = "no value" if initial is None else shortened(repr(initial))
    yield "model", judged.model.name + keys + f"; at first {start}" * (judged.model.name != "mutex")
    yield (
        "searched",
        f"{work.keys:,} keys, {work.operations:,} operations, {work.configurations:,} "
        f"configurations, in {work.seconds:.1f} s",
    )
    if isinstance(judged.found, RefutedLines):
        answer = judged.found.found.impasse.refusals[0].operation
        if place := history.place_of(answer.responded):
            yield "answer", f"{printable(place)}; times are the numbers of the events, from 0"


def _read_rows(history: LoadedHistory) -> Iterator[tuple[str, str]]:
    files = history.files
    formats = ", ".join(dict.fromkeys(_FORMATS[each.format] for each in files))
    yield "read", f"{listed([each.name for each in files], width=200)}: {formats}"
    if not history.is_jepsens:
        empty = [file.name for file, part in zip(files, history.parts, strict=True) if not part]
        yield "empty", listed(empty, width=200)
    count = sum(each.skipped.count for each in files)
    for file in files:
        if file.skipped.first:
            number, line = file.skipped.first
            place = f"{printable(file.name)}, " * (len(files) > 1) + f"line {number}"
            yield (
                "other lines",
                f"{count:,} without an operation; the first is {place}: {excerpt(line)}",
            )
            break
