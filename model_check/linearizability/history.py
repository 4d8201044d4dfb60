"""Histories: the operations that clients invoked, when, and how they were answered."""

from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass

type Time = float
"""A time on the clock that all clients share. Integers, such as nanoseconds, are compared exactly.

If an operation was invoked at the time at which another was answered, the two are concurrent.
"""


@dataclass(frozen=True, slots=True)
class Completed[A: Hashable, R]:
    """An operation that was answered.

    Raises:
        ValueError: if it was answered before it was invoked.
    """

    client: str
    action: A
    invoked: Time
    responded: Time
    result: R

    def __post_init__(self) -> None:
        if not self.invoked <= self.responded:
            raise ValueError(
                f"an operation that was invoked at {self.invoked} cannot have been answered at "
                f"{self.responded}; use one clock that never goes back"
            )

    def __str__(self) -> str:
        return f"{self.client}: {self.action} -> {self.result!r}"


@dataclass(frozen=True, slots=True)
class Pending[A: Hashable]:
    """An operation whose outcome is unknown: it takes effect at any time after its invocation, or
    never.

    Raises:
        ValueError: if the time of its invocation is NaN.
    """

    client: str
    action: A
    invoked: Time

    def __post_init__(self) -> None:
        if self.invoked != self.invoked:
            raise ValueError("the time of an invocation must not be NaN")

    def __str__(self) -> str:
        return f"{self.client}: {self.action}, outcome unknown"


type ClientOperation[A: Hashable, R] = Completed[A, R] | Pending[A]
"""An operation that is known to have failed without effect does not belong in a history."""


def partitioned[A: Hashable, R](
    history: Iterable[ClientOperation[A, R]], key: Callable[[A], Hashable]
) -> dict[Hashable, list[ClientOperation[A, R]]]:
    """The operations on each key, in the order of their invocation.

    A history is linearizable if and only if the operations on each key are: locality (Herlihy and
    Wing 1990, theorem 1), or P-compositionality (A. Horn and D. Kroening, "Faster Linearizability
    Checking via P-Compositionality", 2015).
    """
    parts: dict[Hashable, list[ClientOperation[A, R]]] = {}
    for operation in sorted(history, key=lambda each: each.invoked):
        parts.setdefault(key(operation.action), []).append(operation)
    return parts
