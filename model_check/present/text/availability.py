"""Describes limits of availability: stalls under a lasting fault, which fail no check."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from model_check.findings.availability import AvailabilityLimit
from model_check.present.text.answer import Caveat
from model_check.present.text.summary import as_rows, count


def availability_caveat(limits: Sequence[AvailabilityLimit]) -> Caveat:
    """Return the row of the default output, which is empty without ``limits``."""
    if not limits:
        return "can stall", ""
    start = "under a lasting fault"
    names = [limit.name for limit in limits]
    cured = (limit.name + (limit.cure and f" (cure: {limit.cure})") for limit in limits)
    return (
        "can stall",
        f"{start}, as Raft may: {'; '.join(cured)}",
        f"{start}, as Raft may: {', '.join(names)}",
        f"{start}: {count(len(limits), 'limit')} of availability",
    )


def limit_rows(limit: AvailabilityLimit) -> list[tuple[str, str]]:
    """Return the labels and texts that explain a limit."""
    rows = (
        ("fault", limit.fault),
        ("outcome", limit.outcome),
        ("mechanism", limit.mechanism),
        ("cure", limit.cure),
        ("run", limit.settings),
        ("replay", limit.replay),
    )
    return [row for row in rows if row[1]]


def availability_lines(limits: Sequence[AvailabilityLimit]) -> Iterator[str]:
    """Yield the lines of the verbose output."""
    for limit in limits:
        yield f"limit of availability: {limit.name}"
        saved = f"{limit.file_name}, beside details.txt or in DIR/limits of --save-schedule"
        yield from as_rows([*limit_rows(limit), ("schedule", limit.schedule and saved)])
