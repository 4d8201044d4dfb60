"""Words for *limits of availability*: the cluster stalls while a fault lasts, as Raft allows.

For example, the leader's disk hangs, and nothing is committed while it does. Unless the library
promises to survive that fault, the stall is reported but fails no check. The default output has one
row for all limits (`availability_caveat`), and ``--verbose`` a block for each
(`availability_lines`).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from model_check.findings.availability import AvailabilityLimit
from model_check.output.rows import as_rows, count
from model_check.present.text.answer import Caveat


def availability_caveat(limits: Sequence[AvailabilityLimit]) -> Caveat:
    """Return the row "can stall": its label, then three ever shorter wordings of its text.

    The layout prints the longest that fits: the limits with their *cures* (the feature or change
    that would end the stall), their names alone, or their number. Without ``limits`` the text is
    empty, and the row is not shown.
    """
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
    """Return a label and a text for each known fact about a limit.

    ``outcome`` is the progress that was not made, ``mechanism`` is how the fault stops the healthy
    servers, and ``run`` has the library's settings.
    """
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
    """Yield for each limit its name, its `limit_rows`, and where its run is saved."""
    for limit in limits:
        yield f"limit of availability: {limit.name}"
        saved = f"{limit.file_name}, beside details.txt or in DIR/limits of --save-schedule"
        yield from as_rows([*limit_rows(limit), ("schedule", limit.schedule and saved)])
