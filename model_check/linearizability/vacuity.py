"""Says whether a history that has an order could have shown a fault of the service at all."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Any

from model_check.linearizability.check import NO_SUCCESS
from model_check.linearizability.format import (
    AddLine,
    AnyOperationLine,
    AppendLine,
    GetLine,
    InsertLine,
    MembersLine,
    SetLine,
    StoredValue,
    TransactionLine,
)

VACUOUS_ADVICE = "record a run in which a write succeeds, and a later read of its key does too"


def shows_write(lines: Sequence[Any], initial: StoredValue) -> bool:
    """Whether some answer differs from the answer of a store that keeps its ``initial`` values."""
    registers: Any = defaultdict(lambda: initial)
    starts: Any = {TransactionLine: registers, InsertLine: set(), MembersLine: set()}
    return any(
        line.apply(starts.get(type(line), initial))[1] != line.answer()
        for line in lines
        if line.responded is not None
    )


def why_vacuous(lines: Sequence[AnyOperationLine], initial: StoredValue, failed: int) -> str:
    """Return why a history is no evidence of a working service; empty if it is some. ``failed`` is
    the number of operations that ``lines`` leaves out, since they have failed."""
    if shows_write(lines, initial):
        return ""
    answered = [line for line in lines if line.responded is not None]
    if not answered:
        return NO_SUCCESS
    if all(_only(line, "w") for line in answered):
        return "only writes have succeeded, so no answer could have been wrong"
    has_tried = failed or not all(_only(line, "r") for line in lines)
    if has_tried and all(_only(line, "r") for line in answered):
        return "no write has succeeded or was read, so nothing could have shown a lost write"
    return ""


def _only(line: AnyOperationLine, access: str) -> bool:
    """Whether an operation only reads ("r"), or only writes ("w")."""
    if isinstance(line, TransactionLine):
        return all(step[0] == access for step in line.value)
    is_write = isinstance(line, SetLine | AppendLine | AddLine | InsertLine) and line.result == "OK"
    return isinstance(line, GetLine | MembersLine) if access == "r" else is_write
