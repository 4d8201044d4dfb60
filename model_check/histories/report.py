"""The JSON report of ``raft-ref linearizable``, with a struct for each verdict.

The command reads *histories* of clients' calls and answers, and searches for an order of each key's
operations that explains every answer. The report has these orders, or else the *impasse*: the
longest order that was found, and why no operation can follow it.
"""

from collections.abc import Mapping, Sequence
from typing import Annotated, Any, Literal

from msgspec import Meta, to_builtins

from model_check.linearizability.check import UndecidedHistory, Work
from model_check.linearizability.explanation import headline
from model_check.linearizability.format import AnyOperationLine, StoredValue
from model_check.linearizability.history_file import HistoryFormat
from model_check.linearizability.initial_text import initial_advice, initial_explanation
from model_check.linearizability.judging import (
    HistoryOutcome,
    UnreadHistory,
    VerdictOnHistory,
    details,
    names_of,
    worst_verdict,
)
from model_check.linearizability.stores.check import OrderedLines, RefutedLines
from model_check.output.report import Count, Report, ReportPart


class RefusalPart(ReportPart, frozen=True, kw_only=True):
    """An operation that might come next, but was answered differently."""

    operation: AnyOperationLine
    expected: StoredValue | Sequence[StoredValue]
    """The answer that it would have got; for a transaction, the values of its reads."""


class ImpassePart(ReportPart, frozen=True, kw_only=True):
    """A longest order of operations on a key after which none can come next."""

    key: str
    """Empty if the service has no keys. For transactions, the registers that they connect."""
    explanation: str
    details: Sequence[str]
    """The lines that users are shown."""
    order: Sequence[AnyOperationLine]
    """The operations that can be explained, in the order in which they took effect."""
    state: StoredValue | Mapping[str, StoredValue] | Sequence[StoredValue]
    """The value of the key after these operations, or of each register; null for none."""
    refused: Annotated[Sequence[RefusalPart], Meta(min_length=1)]
    unknown: Sequence[AnyOperationLine]
    """Operations of unknown outcome that have not taken effect."""


class HistoryFilePart(ReportPart, frozen=True, kw_only=True):
    """A file that was read."""

    file: str
    format: HistoryFormat
    lines: Count
    other_lines: Count
    """The number of lines that have no operation, such as those of a logger."""


class HistoryReport(Report, frozen=True, kw_only=True):
    """A report on a history."""

    command: Literal["linearizable"] = "linearizable"
    files: Annotated[Sequence[str], Meta(min_length=1)]
    verdict: str


class MalformedHistoryReport(HistoryReport, frozen=True, kw_only=True):
    """The history cannot be read; if `inconclusive`, time or memory did not suffice for it, only
    other initial values explain it, or it could not have shown a lost write or a stale read."""

    verdict: Literal["malformed", "inconclusive"] = "malformed"
    reason: str


class JudgedHistoryReport(HistoryReport, frozen=True, kw_only=True):
    """The history was searched."""

    operations: Count
    unknown: Count
    """The number of operations whose outcome is unknown."""
    searched: Work
    read: Sequence[HistoryFilePart] = ()
    failed: Count = 0
    """The number of operations that were left out, since they are known not to have happened."""
    remarks: Count = 0
    """The number of events of the nemesis, and of others that belong to no operation."""
    model: str = ""
    initial: StoredValue = None
    """The value of each key at first."""


class LinearizableReport(JudgedHistoryReport, frozen=True, kw_only=True):
    """For each key, an order of its operations explains every answer."""

    verdict: Literal["linearizable"] = "linearizable"
    orders: Mapping[str, Sequence[AnyOperationLine]]
    """By key: its operations, in the order in which they took effect."""


class NotLinearizableReport(JudgedHistoryReport, frozen=True, kw_only=True):
    """No order of the operations on a key explains every answer."""

    verdict: Literal["not-linearizable"] = "not-linearizable"
    impasse: ImpassePart


class UndecidedReport(JudgedHistoryReport, frozen=True, kw_only=True):
    """The budget ran out."""

    verdict: Literal["undecided"] = "undecided"
    exhausted: Annotated[Mapping[str, Literal["states", "seconds"]], Meta(min_length=1)]
    """By key: the budget that ran out."""


class SeveralHistoriesReport(HistoryReport, frozen=True, kw_only=True):
    """The files are of several runs, and each was judged on its own."""

    verdict: VerdictOnHistory
    """The worst verdict of any history."""
    histories: Annotated[Sequence[Mapping[str, Any]], Meta(min_length=2)]
    """The report of each history, as if it had been given alone."""


def outcomes_report(outcomes: Sequence[HistoryOutcome]) -> HistoryReport:
    """Return the report of one history, or a report that holds the reports of several."""
    if len(outcomes) == 1:
        return _history_report(outcomes[0])
    return SeveralHistoriesReport(
        files=[name for outcome in outcomes for name in names_of(outcome)],
        verdict=worst_verdict(outcomes),
        histories=[to_builtins(_history_report(outcome)) for outcome in outcomes],
    )


def _history_report(outcome: HistoryOutcome) -> HistoryReport:
    files = names_of(outcome)
    if isinstance(outcome, UnreadHistory):
        return MalformedHistoryReport(files=files, verdict=outcome.verdict, reason=outcome.reason)
    if outcome.may_be_right or outcome.adequacy.untested:
        reason = (
            outcome.adequacy.reason or f"{initial_explanation(outcome)}: {initial_advice(outcome)}"
        )
        return MalformedHistoryReport(files=files, verdict="inconclusive", reason=reason)
    history = outcome.history
    found = outcome.found
    common: dict[str, Any] = {
        "files": files,
        "operations": outcome.operations,
        "unknown": outcome.pending,
        "searched": found.work,
        "read": [
            HistoryFilePart(
                file=name, format=file.format, lines=file.count, other_lines=file.skipped.count
            )
            for name, file in zip(files, history.files, strict=True)
        ],
        "failed": history.failed,
        "remarks": history.remarks,
        "model": outcome.model.name,
        "initial": outcome.model.initial,
    }
    match found:
        case OrderedLines(orders):
            return LinearizableReport(
                **common, orders={_key_name(key): orders[key] for key in orders}
            )
        case RefutedLines():
            return NotLinearizableReport(**common, impasse=_impasse_part(found))
        case UndecidedHistory(keys):
            return UndecidedReport(**common, exhausted={_key_name(key): keys[key] for key in keys})


def _key_name(key: object) -> str:
    return "" if key is None else str(key)


def _impasse_part(refuted: RefutedLines) -> ImpassePart:
    found = refuted.found
    impasse = found.impasse
    state = found.impasse.state
    return ImpassePart(
        key=_key_name(found.key),
        explanation=headline(found),
        details=details(refuted),
        order=[operation.action.line for operation in impasse.order],
        state={str(name): state[name] for name in state} if isinstance(state, dict) else state,
        refused=[
            RefusalPart(operation=refusal.operation.action.line, expected=refusal.expected)
            for refusal in impasse.refusals
        ],
        unknown=[operation.action.line for operation in impasse.unknown],
    )
