"""Executes operations in a given order, by their definitions, to verify or explain a search's
result.

The search for a linearization takes many shortcuts, and this module shares none of them.
`order_error` confirms an order that was found. If there is none, `impasse_after` continues a
partial order until no operation can come next, and says why each cannot. A *line* is one operation
from a file.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from model_check.linearizability.format import (
    AnyOperationLine,
    InsertLine,
    MembersLine,
    StoredValue,
    TransactionLine,
)
from model_check.linearizability.history import ClientOperation, Completed, Pending
from model_check.linearizability.search import Impasse, RejectedOperation


@dataclass(frozen=True, slots=True)
class LineAction:
    """The action of a line, for explanations."""

    line: AnyOperationLine

    def __str__(self) -> str:
        return self.line.action()


type LineOperation = ClientOperation[LineAction, Any]
type LineImpasse = Impasse[LineAction, Any, Any]


def as_operation(line: AnyOperationLine) -> LineOperation:
    """The operation of a line, for explanations."""
    client = line.client if isinstance(line.client, str) else f"client {line.client}"
    action = LineAction(line)
    if line.responded is None:
        return Pending(client, action, line.invoked)
    return Completed(client, action, line.invoked, line.responded, line.answer())


def order_error(
    lines: Sequence[Any], completed: int, order: Sequence[int], initial: StoredValue
) -> str | None:
    """The reason why ``order`` does not explain ``lines``; None if it does.

    It has numbers of lines. The first ``completed`` lines were answered.
    """
    state = _start(lines, initial)
    latest = float("-inf")
    for number in order:
        line = lines[number]
        state, result = line.apply(state)
        if line.invoked > latest:
            latest = line.invoked
        if number < completed:
            if line.responded < latest:
                return f"{as_operation(line)} is placed after one that began after its end"
            if result != line.result and result != line.answer():
                return f"{as_operation(line)}: the result of the model is {result!r}"
    placed = set(order)
    if len(placed) < len(order) or min(order, default=0) < 0:
        return "an operation is placed twice"
    if not placed.issuperset(range(completed)):
        return "an operation that was answered is not placed"
    return None


def impasse_after(
    lines: Sequence[Any], completed: int, begun: Sequence[int], initial: StoredValue
) -> LineImpasse | None:
    """Continue the order ``begun`` until no answered operation can come next.

    The first ``completed`` lines were answered, in this order. Returns None if all can be placed.
    """
    state = _start(lines, initial)
    order = list(begun)
    placed = set(begun)
    for number in order:
        state, _ = lines[number].apply(state)
    # Two stacks of the unplaced operations: by response, and by invocation, the earliest on top.
    left = [each for each in reversed(range(completed)) if each not in placed]
    later = sorted(left, key=lambda each: lines[each].invoked, reverse=True)
    ready: list[int] = []
    while left:
        now = lines[left[-1]].responded
        while later and lines[later[-1]].invoked <= now:
            ready.append(later.pop())
        refused = {}
        for number in sorted(ready):
            after, result = lines[number].apply(state)
            if result == lines[number].answer():
                state = after
                order.append(number)
                placed.add(number)
            else:
                refused[number] = result
        if len(refused) == len(ready):
            unplaced = (each for each in range(completed, len(lines)) if each not in placed)
            unknown = [lines[each] for each in unplaced if lines[each].invoked <= now]
            refusals = [(lines[each], result) for each, result in refused.items()]
            return _impasse([lines[each] for each in order], state, refusals, unknown)
        ready = list(refused)
        while left and left[-1] in placed:
            left.pop()
    return None


def states_along(
    order: Sequence[Any], lines: Sequence[Any], initial: StoredValue
) -> Iterator[object]:
    """The state after each operation of ``order``, which has some of ``lines``."""
    state = _start(lines, initial)
    for line in order:
        state, _ = line.apply(state)
        yield state


def _impasse(
    order: Sequence[AnyOperationLine],
    state: object,
    refusals: Sequence[tuple[AnyOperationLine, object]],
    unknown: Sequence[AnyOperationLine],
) -> LineImpasse:
    latest = {each.action(): each for each in sorted(unknown, key=lambda each: each.invoked)}
    return Impasse(
        tuple(map(as_operation, order)),
        sorted(state, key=str) if isinstance(state, set) else state,
        tuple(
            RejectedOperation(operation, result)
            for line, result in refusals
            if isinstance(operation := as_operation(line), Completed)
        ),
        tuple(map(as_operation, sorted(latest.values(), key=lambda each: -each.invoked))),
    )


def _start(lines: Sequence[Any], initial: StoredValue) -> object:
    if isinstance(lines[0], TransactionLine):
        return {register: initial for line in lines for _, register, _ in line.value}
    return set() if isinstance(lines[0], InsertLine | MembersLine) else initial
