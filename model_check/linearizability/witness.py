"""Verifies an order of operations that the search for a linearization has found.

The search is intricate, and a bug in it could pass a wrong history. So `check` has its result
tested here against the definition: each answered operation occurs once, the order respects real
time, and the model gives each recorded result.
"""

from collections import Counter
from collections.abc import Hashable, Mapping, Sequence

from model_check.linearizability.history import ClientOperation, Completed, partitioned
from model_check.linearizability.models import Model


def refutation[A: Hashable, R, S: Hashable](
    history: Sequence[ClientOperation[A, R]],
    orders: Mapping[Hashable, Sequence[ClientOperation[A, R]]],
    model: Model[A, S, R],
) -> str | None:
    """The reason why ``orders``, one for each key, do not explain ``history``; None if they do."""
    parts = partitioned(history, model.key)
    if parts.keys() != orders.keys():
        return "the orders are not for the same keys"
    return next(
        (
            reason
            for key, part in parts.items()
            if (reason := _refutation(part, orders[key], model)) is not None
        ),
        None,
    )


def _refutation[A: Hashable, R, S: Hashable](
    operations: Sequence[ClientOperation[A, R]],
    order: Sequence[ClientOperation[A, R]],
    model: Model[A, S, R],
) -> str | None:
    return _count_error(operations, order) or _order_error(order) or _result_error(order, model)


def _count_error[A: Hashable, R](
    operations: Sequence[ClientOperation[A, R]], order: Sequence[ClientOperation[A, R]]
) -> str | None:
    """An operation of the history that is not placed, or one that is placed too often."""
    by_identity = {id(each): each for each in (*operations, *order)}
    due = Counter(map(id, operations))
    placed = Counter(map(id, order))
    for identity, operation in by_identity.items():
        if placed[identity] > due[identity]:
            return f"{operation} is placed more often than it occurs"
        if isinstance(operation, Completed) and placed[identity] < due[identity]:
            return f"{operation} is not placed"
    return None


def _order_error[A: Hashable, R](order: Sequence[ClientOperation[A, R]]) -> str | None:
    """An operation that is placed after one that was invoked only after its response."""
    latest: ClientOperation[A, R] | None = None
    for operation in order:
        if latest is None or operation.invoked > latest.invoked:
            latest = operation
        if isinstance(operation, Completed) and operation.responded < latest.invoked:
            return f"{operation} ended before {latest} began, but is placed after it"
    return None


def _result_error[A: Hashable, R, S: Hashable](
    order: Sequence[ClientOperation[A, R]], model: Model[A, S, R]
) -> str | None:
    """An operation to which the model gives another result."""
    state = model.initial()
    for operation in order:
        state, expected = model.apply(state, operation.action)
        if isinstance(operation, Completed) and operation.result != expected:
            return f"{operation}: the result of the model is {expected!r}"
    return None
