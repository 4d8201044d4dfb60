"""The milestones that a linearizable history has reached; see `model_check.adequacy`.

An answer *shows a write* if a store that keeps its initial values would have given another. A lost
write is noticed only by such an answer. A read can be stale only if a write of its key had been
answered or seen when the read began: a read that is concurrent with the first write may miss it.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass
from math import inf
from typing import Any

from model_check.linearizability.format import (
    AcquireLine,
    AddLine,
    AnyOperationLine,
    CompareAndSetLine,
    GetLine,
    InsertLine,
    MembersLine,
    ReleaseLine,
    StoredValue,
    TransactionLine,
)


@dataclass(slots=True)
class _Register:
    """The times that decide what the operations on a key or a register could have shown."""

    acknowledged: float = inf
    """When its first write was answered."""
    certain: float = inf
    """When a write was first answered, or shown by an answer."""
    observed: float = -inf
    """When the last operation began whose answer shows a write."""
    read: float = -inf
    """When its last read began."""


def history_milestones(lines: Iterable[AnyOperationLine], initial: StoredValue) -> set[str]:
    """Return the milestones that ``lines`` reach, in whatever order they are."""
    reached: set[str] = set()
    registers = defaultdict[Hashable, _Register](_Register)
    for line in lines:
        if line.responded is None:
            continue
        reached.add("answer")
        written = [registers[name] for name in _written(line, initial)]
        shown = [registers[name] for name in _showing_write(line, initial)]
        read = [registers[name] for name in _read(line)]
        for each in written:
            each.acknowledged = min(each.acknowledged, line.responded)
        for each in (*written, *shown):
            each.certain = min(each.certain, line.responded)
        for each in shown:
            each.observed = max(each.observed, line.invoked)
        for each in read:
            each.read = max(each.read, line.invoked)
        reached.update(*map(_milestones_of, (*written, *shown, *read)))
        if {"observed_write", "read_after_write"} <= reached:
            break
    return reached


def _milestones_of(register: _Register) -> Iterator[str]:
    if register.acknowledged < inf:
        yield "acknowledged_write"
    if register.acknowledged < register.observed:
        yield "observed_write"
    if register.certain < register.read:
        yield "read_after_write"


def _written(line: AnyOperationLine, initial: StoredValue) -> Iterator[Hashable]:
    """Yield the registers to which an answered operation has written other than their start."""
    if isinstance(line, TransactionLine):
        steps = (step for step in line.value if step[0] == "w" and step[2] != initial)
        yield from ((line.key, register) for _, register, _ in steps)
    elif isinstance(line, CompareAndSetLine):
        yield from [line.key] if line.result and line.value != initial else []
    elif isinstance(line, InsertLine) or (
        not isinstance(line, MembersLine) and _from_start(line, initial)[0] != initial
    ):
        yield line.key


def _read(line: AnyOperationLine) -> Iterator[Hashable]:
    """Yield the registers whose value an operation returns. A mutex has no other reads than its
    two operations."""
    if isinstance(line, TransactionLine):
        yield from ((line.key, register) for register, _ in _reads_of_others(line))
    elif isinstance(line, GetLine | MembersLine | AcquireLine | ReleaseLine) or (
        isinstance(line, AddLine) and line.result != "OK"
    ):
        yield line.key


def _showing_write(line: AnyOperationLine, initial: StoredValue) -> Iterator[Hashable]:
    """Yield the registers of which an answer shows that another operation has written them."""
    if isinstance(line, TransactionLine):
        yield from ((line.key, it) for it, value in _reads_of_others(line) if value != initial)
    elif _from_start(line, initial)[1] != line.answer():
        yield line.key


def _from_start(line: Any, initial: StoredValue) -> tuple[object, object]:
    """Return the state after an operation and its answer, had it been the first on its key."""
    state, answer = line.apply(set() if isinstance(line, InsertLine | MembersLine) else initial)
    return state, answer


def _reads_of_others(line: TransactionLine) -> Iterator[tuple[Hashable, StoredValue]]:
    """Yield the register and the value of each read that follows no write of the transaction."""
    own: set[Hashable] = set()
    for access, register, value in line.value:
        if access == "w":
            own.add(register)
        elif register not in own:
            yield register, value
