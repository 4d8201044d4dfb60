"""Explains why a history is not linearizable, in text and as a space-time diagram."""

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass

from model_check.linearizability.check import NotLinearizable
from model_check.linearizability.history import ClientOperation, Completed, Time
from model_check.linearizability.search import Impasse
from raft_ref.support.text import abridged

SHOWN = 8
"""The number of operations shown of each kind: placed last, rejected, and of unknown outcome."""
LABEL_WIDTH = 60
"""The most characters of an operation in the diagram."""


def _text(value: object, most: int = 160) -> str:
    """Keys and values are users' text. A long one keeps its end, where appends differ."""
    text = abridged(str(value), most)
    # At the start of a line, GitHub Actions would take these colons for a command.
    return repr(text) if text.lstrip().startswith("::") else text


def describe_key(key: Hashable) -> str:
    """A prefix that names the key; empty if the service has no keys."""
    return "" if key is None else f"key {_text(repr(key))}: "


def headline[A: Hashable, S: Hashable, R](found: NotLinearizable[A, S, R], when: str = "") -> str:
    """The error, in one sentence. ``when`` stands for the time of the wrong answer."""
    first = found.impasse.refusals[0].operation
    harm = found.harm and f"{_text(found.harm, 600)}; "
    return (
        f"{describe_key(found.key)}{harm}no order of its operations explains the answer "
        f"{_text(repr(first.result))} to {_text(first.action)}, which {_text(first.client)} got "
        f"{when or f'at {_text(first.responded)}'}"
    )


def explain[A: Hashable, S: Hashable, R](found: NotLinearizable[A, S, R]) -> Iterator[str]:
    """The partial linearization with which the search got furthest, what is wrong there, and a
    diagram."""
    impasse = found.impasse
    placed = sum(isinstance(each, Completed) for each in impasse.order)
    yield (
        f"Of {found.operations:,} operations, {placed:,} completed ones can be put in an order, "
        f"which leads to the state {_text(repr(impasse.state))}."
    )
    yield "Each completed operation that could come next would then have another result:"
    for refusal in impasse.refusals[:SHOWN]:
        expected = _text(repr(refusal.expected))
        yield f"  {_text(refusal.operation)}, but the result would be {expected}"
    if impasse.unknown:
        yield "It does not help to assume that any of these took effect:"
        yield from (f"  {_text(each)}" for each in impasse.unknown[:SHOWN])
    yield ""
    yield from diagram(impasse)


# --- the diagram ---------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class _Row[A: Hashable, R]:
    """An operation with a remark."""

    operation: ClientOperation[A, R]
    remark: str


def diagram[A: Hashable, S: Hashable, R](impasse: Impasse[A, S, R]) -> Iterator[str]:
    """A space-time diagram of the operations placed last and of those that cannot come next.

    There is a line for each operation, and time runs to the right. Each distinct time of an
    invocation or a response has its own column. An operation of unknown outcome has no end.
    """
    rows = _rows(impasse)
    column = _columns(row.operation for row in rows)
    width = max(column.values()) + 3
    labels = [_text(row.operation, LABEL_WIDTH) for row in rows]
    bars = [_bar(row.operation, column, width) for row in rows]
    label_width = max(map(len, labels))
    bar_width = max(width, *map(len, bars))
    for label, bar, row in zip(labels, bars, rows, strict=True):
        yield f"  {label:<{label_width}}  {bar:<{bar_width}}  {row.remark}"


def _rows[A: Hashable, S: Hashable, R](impasse: Impasse[A, S, R]) -> list[_Row[A, R]]:
    """The rows, sorted by the time of invocation."""
    placed = list(enumerate(impasse.order, start=1))[-SHOWN:]
    rows = [_Row(operation, f"number {number}") for number, operation in placed]
    rows += [_Row(each.operation, "cannot come next") for each in impasse.refusals[:SHOWN]]
    rows += [_Row(operation, "does not help") for operation in impasse.unknown[:SHOWN]]
    return sorted(rows, key=lambda row: row.operation.invoked)


def _columns[A: Hashable, R](operations: Iterable[ClientOperation[A, R]]) -> dict[Time, int]:
    """The column of each time."""
    times: set[Time] = set()
    for operation in operations:
        times.add(operation.invoked)
        if isinstance(operation, Completed):
            times.add(operation.responded)
    return {moment: 2 * place for place, moment in enumerate(sorted(times))}


def _bar[A: Hashable, R](
    operation: ClientOperation[A, R], column: dict[Time, int], width: int
) -> str:
    start = column[operation.invoked]
    if not isinstance(operation, Completed):
        return " " * start + "|" + "-" * (width - start - 4) + "..."
    length = column[operation.responded] - start
    return " " * start + ("|" + "-" * (length - 1) + "|" if length else "|")
