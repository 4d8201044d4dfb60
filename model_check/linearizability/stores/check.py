"""Checks whether the operations on a store are linearizable, key by key, with the fast search.

`check_lines` is this package's entry point; a *line* is one operation from a file. Keys are
independent, so each is searched by itself, within a share of the budget, and `replay` verifies each
order that is found. If a key has none, the result has an *impasse*: an order up to the first answer
that cannot be explained.
"""

import time
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import cached_property
from operator import attrgetter
from typing import Any, NamedTuple

from model_check.linearizability.check import (
    NotLinearizable,
    SearchBudget,
    UndecidedHistory,
    WitnessError,
    Work,
)
from model_check.linearizability.format import (
    AddLine,
    AnyOperationLine,
    InsertLine,
    MembersLine,
    StoredValue,
    TransactionLine,
)
from model_check.linearizability.search import Exhausted, Resource
from model_check.linearizability.stores.counters import CounterSearch, counter_harms
from model_check.linearizability.stores.problem import KeyProblem
from model_check.linearizability.stores.replay import (
    LineAction,
    LineImpasse,
    impasse_after,
    order_error,
)
from model_check.linearizability.stores.search import DeadEnd, StoreSearch
from model_check.linearizability.stores.sets import set_harms, set_order
from model_check.linearizability.stores.steps import is_read, steps_of
from raft_ref.support.text import listed

_FEW = 32
"""With more answers on a key, the obvious orders are tried first. If one is wrong, that mostly
shows early."""
_STATES_TO_EXPLAIN = 100_000


class OrderedLines(NamedTuple):
    """The history is linearizable. The order for each key was verified on its own."""

    orders: Mapping[Hashable, Sequence[AnyOperationLine]]
    work: Work


class RefutedLines(NamedTuple):
    """The history is not linearizable."""

    found: NotLinearizable[LineAction, Any, Any]
    lines: Sequence[AnyOperationLine]
    """The operations on the key that has no order."""
    is_furthest: bool
    """Whether no order gets further than that of the impasse. It is False if the budget sufficed
    for the verdict, but not to find the first answer that cannot be explained."""

    @property
    def work(self) -> Work:
        """The work that the verdict took."""
        return self.found.work

    @property
    def wrong_answer_time(self) -> float:
        """The time of the first answer that cannot be explained."""
        return self.found.impasse.refusals[0].operation.responded


type StoreVerdict = OrderedLines | RefutedLines | UndecidedHistory


def check_lines(
    lines: Sequence[AnyOperationLine],
    initial: StoredValue = None,
    budget: SearchBudget | None = None,
    on_progress: Callable[[int], None] = lambda _: None,
) -> StoreVerdict:
    """Check whether ``lines`` are linearizable if each key has the value ``initial`` at first.

    Either all lines are transactions, or none is. A key with appends has only strings as values.
    ``on_progress`` is called after each key with the number of operations checked so far.

    Raises:
        WitnessError: if the search has a bug.
    """
    budget = budget or SearchBudget()
    started = time.monotonic()
    parts = lines_by_key(lines)
    orders: dict[Hashable, Sequence[AnyOperationLine]] = dict.fromkeys(parts, ())
    undecided: dict[Hashable, Resource] = {}
    keys = operations = configurations = 0

    def work() -> Work:
        return Work(keys, operations, configurations, time.monotonic() - started)

    end = None if budget.max_seconds is None else started + budget.max_seconds
    # The smallest keys first: the time that they leave goes to the larger ones.
    for key, part in sorted(parts.items(), key=lambda item: len(item[1])):
        checker = _LinesOfKey(part, initial, budget.max_states)
        now = time.monotonic()
        found = checker.search(None if end is None else now + (end - now) / (len(parts) - keys))
        keys = keys + 1
        operations = operations + len(part)
        configurations += checker.configurations
        if isinstance(found, DeadEnd):
            impasse, is_furthest = checker.impasse(found, end)
            refuted = NotLinearizable(key, impasse, len(part), work(), checker.harm())
            return RefutedLines(refuted, part, is_furthest)
        if isinstance(found, Exhausted):
            undecided[key] = found.resource
        else:
            orders[key] = checker.verified(found)
        on_progress(operations)
    return UndecidedHistory(undecided, work()) if undecided else OrderedLines(orders, work())


def lines_by_key(lines: Sequence[Any]) -> dict[Hashable, list[AnyOperationLine]]:
    """The operations on each key (see `model_check.linearizability.history.partitioned`)."""
    parts: dict[Hashable, list[Any]] = defaultdict(list)
    for line in lines:
        parts[line.key].append(line)
    if None in parts and isinstance(lines[0], TransactionLine):
        for names, connected in _connected(parts.pop(None)):
            parts[listed(names)] += connected
    return parts


def _connected(
    lines: Sequence[TransactionLine],
) -> list[tuple[list[object], list[TransactionLine]]]:
    """The smallest sets of registers that no transaction leaves, each with its transactions."""
    groups: dict[object, list[object]] = {}
    for line in lines:
        joined: list[object] = []
        for _, register, _ in line.value:
            other = groups.setdefault(register, [register])
            if other is not joined:
                joined, other = (joined, other) if len(joined) >= len(other) else (other, joined)
                joined += other
                groups.update(dict.fromkeys(other, joined))
    parts: dict[int, tuple[list[object], list[TransactionLine]]] = {}
    none: list[object] = []
    for line in lines:
        names = groups[line.value[0][1]] if line.value else none
        parts.setdefault(id(names), (names, []))[1].append(line)
    return list(parts.values())


class _LinesOfKey:
    """The operations on one key: first those that were answered, by the time of their response."""

    def __init__(self, part: Sequence[Any], initial: StoredValue, max_states: int | None) -> None:
        lines = [each for each in part if each.responded is not None]
        lines.sort(key=attrgetter("responded"))
        responded = [each.responded for each in lines]
        if len(lines) < len(part):
            lines += (each for each in part if each.responded is None and not is_read(each))
        self._lines = lines
        self._initial = initial
        self._max_states = max_states
        self._responded = responded
        self._kinds = set(map(type, lines))
        self.configurations = 0
        self._verified: Sequence[int] | None = None

    @cached_property
    def _problem(self) -> KeyProblem:
        lines = self._lines
        invoked = [each.invoked for each in lines]
        steps = steps_of(lines, self._initial)
        return KeyProblem(steps, invoked, self._responded, range(len(lines)))

    def _explains(self, order: list[int]) -> bool:
        if order_error(self._lines, len(order), order, self._initial) is None:
            self._verified = order
            self.configurations = 1
        return self._verified is order

    def search(
        self, deadline: float | None, count: int | None = None
    ) -> list[int] | DeadEnd | Exhausted:
        """Search for an order that explains the first ``count`` responses; by default, all."""
        if not self._responded:
            return []
        if self._kinds & {InsertLine, MembersLine}:
            return set_order(self._lines, count or len(self._responded))
        if AddLine in self._kinds:
            count = count or len(self._responded)
            return self._run(CounterSearch(self._lines, count, self._initial), deadline)
        # The obvious orders are those of the responses, and of the invocations.
        if count is None and len(self._responded) > _FEW:
            order = list(range(len(self._responded)))
            if self._explains(order):
                return order
            if self._problem.is_crowded:
                order.sort(key=self._problem.invoked.__getitem__)
                if self._explains(order):
                    return order
        problem = self._problem.prefix(count or len(self._responded))
        # With several transactions of unknown outcome, first try a search that skips unlikely
        # orders. Its failure proves nothing.
        if problem.steps.kind == "transactions" and len(problem.invoked) > problem.required + 1:
            found = self._run(StoreSearch(problem, is_hasty=True), deadline)
            if not isinstance(found, DeadEnd):
                return found
        return self._run(StoreSearch(problem), deadline)

    def _run(
        self, search: StoreSearch | CounterSearch, deadline: float | None
    ) -> list[int] | DeadEnd | Exhausted:
        found = search.run(self._max_states, deadline)
        self.configurations += search.configurations
        return found

    def harm(self) -> str:
        """Return the harm in a history that is not linearizable; empty if counts show none."""
        if MembersLine in self._kinds:
            return "; ".join(set_harms(self._lines))
        harms = counter_harms(self._lines, self._initial) if AddLine in self._kinds else ()
        return next((text for _, text in harms), "")

    def verified(self, order: Sequence[int]) -> list[AnyOperationLine]:
        """The lines of an order that explains all responses."""
        lines = self._lines
        completed = len(self._responded)
        is_new = completed and order is not self._verified
        if is_new and (reason := order_error(lines, completed, order, self._initial)):
            raise WitnessError(f"a bug in the search: {reason}")
        return [lines[each] for each in order]

    def impasse(self, found: DeadEnd, deadline: float | None) -> tuple[LineImpasse, bool]:
        """An order that gets as far as any, and whether the budget sufficed to be sure of that.

        A search that looks ahead fails before the answer that is wrong. That answer ends the
        shortest prefix that has no order, which is mostly the one that the search has refuted.
        """
        responded = self._responded
        order = found.order
        explained = bisect_left(responded, found.reached)
        refuted = bisect_right(responded, found.refuted)
        is_halving = False
        if AddLine in self._kinds:  # a prefix may be far harder to refute than the whole
            enough = 2 * self.configurations + _STATES_TO_EXPLAIN
            self._max_states = min(self._max_states or enough, enough)
        # The first `explained` responses have an order, and the first `refuted` have none.
        while refuted - explained > 1:
            count = (explained + refuted) // 2 if is_halving else refuted - 1
            is_halving = not is_halving
            result = self.search(deadline, count)
            if isinstance(result, Exhausted):
                break
            if isinstance(result, DeadEnd):
                refuted = min(count, bisect_right(responded, result.refuted))
            else:
                explained = count
                order = result
        impasse = impasse_after(self._lines, len(responded), order, self._initial)
        if impasse is None:
            raise WitnessError("a bug in the search: it has missed an order")
        return impasse, refuted - explained <= 1
