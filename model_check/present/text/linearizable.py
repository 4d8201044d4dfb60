"""The verdict on a history as text: ``raft-ref linearizable``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from model_check.linearizability.check import Linearizable, NotLinearizable, UndecidedHistory
from model_check.linearizability.explanation import explain, headline
from model_check.present.json.linearizable import HistoryVerdict
from model_check.present.text.rows import as_rows

KEYS_SHOWN = 8


def history_lines(found: HistoryVerdict, operations: int, pending: int) -> Iterator[str]:
    """The verdict, the work that it took, and why no order explains the history."""
    yield _headline(found)
    work = found.work
    rows = [
        ("history", f"{operations:,} operations, {pending:,} of them of unknown outcome"),
        (
            "searched",
            f"{work.keys:,} keys, {work.operations:,} operations, {work.configurations:,} "
            f"configurations, in {work.seconds:.1f} s",
        ),
    ]
    yield from as_rows(rows)
    if isinstance(found, NotLinearizable):
        yield ""
        yield from explain(found)


def _headline(found: HistoryVerdict) -> str:
    match found:
        case Linearizable():
            return (
                "linearizable: each key has an order of its operations that explains every answer"
            )
        case NotLinearizable():
            return f"not linearizable: {headline(found)}"
        case UndecidedHistory(keys):
            names = _listed([repr(key) for key in keys])
            return f"undecided: {names}: give it more --budget or --max-states"


def _listed(names: Sequence[str]) -> str:
    more = len(names) - KEYS_SHOWN
    shown = ", ".join(names[:KEYS_SHOWN])
    return f"keys {shown} and {more:,} more" if more > 0 else f"keys {shown}"
