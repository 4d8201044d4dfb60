"""Checks whether a history of client operations is linearizable, for any sequential `Model`.

A history is linearizable exactly if the operations on each key are. So `check` splits it by key,
and has `search` look for an order of each part, within a budget. `witness` verifies each order that
is found. Without an order, the result has the *impasse*: the furthest that any order has got.
"""

import time
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, field

from model_check.linearizability.history import ClientOperation, Completed, partitioned
from model_check.linearizability.models import Model
from model_check.linearizability.search import (
    Exhausted,
    Impasse,
    LinearizationSearch,
    Ordered,
    Resource,
)
from model_check.linearizability.witness import refutation

MOST_STATES = 5_000_000
"""The default number of search states for one key, which take about a gigabyte."""
NO_SUCCESS = "no operation has succeeded, so nothing was checked"


@dataclass(frozen=True, slots=True)
class SearchBudget:
    """The limits of a search; None for no limit."""

    max_states: int | None = MOST_STATES
    """Search states for each key."""
    max_seconds: float | None = None
    """For all keys together. Time that one key does not use is available to the others."""


@dataclass(frozen=True, slots=True)
class Work:
    """The work that a verdict took."""

    keys: int
    operations: int
    configurations: int
    seconds: float


@dataclass(frozen=True, slots=True)
class Linearizable[A: Hashable, R]:
    """The history is linearizable. The order for each key was verified on its own."""

    orders: Mapping[Hashable, tuple[ClientOperation[A, R], ...]]
    work: Work


@dataclass(frozen=True, slots=True)
class NotLinearizable[A: Hashable, S: Hashable, R]:
    """The history is not linearizable: no order of the operations on ``key`` explains their
    answers."""

    key: Hashable
    impasse: Impasse[A, S, R]
    operations: int
    """The number of operations on this key."""
    work: Work
    harm: str = ""


@dataclass(frozen=True, slots=True)
class UndecidedHistory:
    """For ``keys``, the budget was exhausted. The operations on all other keys are linearizable."""

    keys: Mapping[Hashable, Resource]
    work: Work


@dataclass(frozen=True, slots=True)
class InconclusiveHistory(UndecidedHistory):
    """No operation has an answer, so any service would have passed. ``keys`` is empty."""


type LinearizabilityVerdict[A: Hashable, S: Hashable, R] = (
    NotLinearizable[A, S, R] | Linearizable[A, R] | UndecidedHistory
)


class WitnessError(AssertionError):
    """An order that the search found does not explain the history: the search has a bug."""


def check[A: Hashable, R, S: Hashable](
    history: Sequence[ClientOperation[A, R]],
    model: Model[A, S, R],
    budget: SearchBudget | None = None,
    on_progress: Callable[[int], None] = lambda _: None,
) -> LinearizabilityVerdict[A, S, R]:
    """Check whether ``history`` is linearizable with respect to ``model``.

    ``on_progress`` is called after each key with the number of operations checked so far.

    Raises:
        WitnessError: if an order that was found does not explain the history.
    """
    parts = partitioned(history, model.key)
    if not any(isinstance(operation, Completed) for operation in history):
        return InconclusiveHistory({}, Work(len(parts), len(history), 0, 0.0))
    checker = _KeyChecker(model, budget or SearchBudget(), remaining=len(parts))
    # The smallest keys first: the time that they leave goes to the larger ones.
    for key, part in sorted(parts.items(), key=lambda item: len(item[1])):
        impasse = checker.check_key(key, part)
        if impasse is not None:
            return NotLinearizable(key, impasse, len(part), checker.work())
        on_progress(checker.operations)
    if checker.undecided:
        return UndecidedHistory(checker.undecided, checker.work())
    orders = {key: checker.orders[key] for key in parts}
    reason = refutation(history, orders, model)
    if reason is not None:
        raise WitnessError(f"a bug in the search: {reason}")
    return Linearizable(orders, checker.work())


@dataclass(slots=True)
class _KeyChecker[A: Hashable, S: Hashable, R]:
    """Checks one key after the other, and collects the results."""

    model: Model[A, S, R]
    budget: SearchBudget
    remaining: int
    """The number of keys that are still to be checked."""
    orders: dict[Hashable, tuple[ClientOperation[A, R], ...]] = field(default_factory=dict)
    undecided: dict[Hashable, Resource] = field(default_factory=dict)
    keys: int = 0
    """The number of keys checked so far."""
    operations: int = 0
    """The number of operations on these keys."""
    configurations: int = 0
    started: float = field(default_factory=time.monotonic)

    def check_key(
        self, key: Hashable, part: Sequence[ClientOperation[A, R]]
    ) -> Impasse[A, S, R] | None:
        """Check one key. Returns the furthest dead end of the search if there is no order."""
        search = LinearizationSearch(part, self.model)
        found = search.run(self.budget.max_states, self._deadline())
        self.remaining -= 1
        self.keys += 1
        self.operations += len(part)
        self.configurations += search.configurations
        match found:
            case Impasse():
                return found
            case Ordered(order):
                self.orders[key] = order
            case Exhausted(resource):
                self.undecided[key] = resource
        return None

    def work(self) -> Work:
        """The work so far."""
        seconds = time.monotonic() - self.started
        return Work(self.keys, self.operations, self.configurations, seconds)

    def _deadline(self) -> float | None:
        """The time at which the next key will have had an equal share of what is left."""
        if self.budget.max_seconds is None:
            return None
        now = time.monotonic()
        left = max(0.0, self.started + self.budget.max_seconds - now)
        return now + left / self.remaining
