"""Conclusions about the present value of a register from the later operations on it.

If every value is written once, these rules leave the search no choice. It then takes polynomial
time, as is known to be possible (P. Gibbons and E. Korach, "Testing Shared Memories", 1997).
"""

from collections import Counter
from collections.abc import Iterable

from model_check.linearizability.history import Time
from model_check.linearizability.stores.problem import KeyProblem
from model_check.linearizability.stores.steps import ANY, KEEP, Code, Unequal


class RegisterLookahead:
    """The writers and readers of each value."""

    def __init__(self, problem: KeyProblem) -> None:
        self._problem = problem
        needs, puts, start, _, _ = problem.steps
        self._writers = Counter([start, *puts])
        by_invocation = sorted(range(problem.required), key=problem.invoked.__getitem__)
        self._last_reader = {needs[each]: each for each in by_invocation}
        self._replaced = {need for need, put in zip(needs, puts, strict=True) if put is not KEEP}
        self.relied_on: Time = float("-inf")
        """The latest response of an operation for whose sake something was ruled out."""

    def has_unwritten_value(self) -> bool:
        """Whether a required operation needs a value that none puts."""
        for number, need in enumerate(self._problem.steps.needs[: self._problem.required]):
            if need not in self._writers and need is not ANY and type(need) is not Unequal:
                self._rely_on(number)
                return True
        return False

    def must_stay(self, state: Code, now: Time) -> bool:
        """Whether a value that cannot come back will be read by an operation invoked later."""
        reader = self._last_reader.get(state)
        if reader is None or self._problem.invoked[reader] <= now or self._writers[state] > 1:
            return False
        self._rely_on(reader)
        return True

    def must_be_seen(self, state: Code) -> bool:
        """Whether a value is read, and written only once."""
        reader = self._last_reader.get(state)
        if reader is None or self._writers[state] != 1:
            return False
        self._rely_on(reader)
        return True

    def successor(self, state: Code, changers: Iterable[int]) -> int | None:
        """The one among ``changers`` that must come next, since ``state`` cannot come back."""
        if state in self._replaced and self._writers[state] == 1:
            for each in changers:
                if self._problem.steps.needs[each] == state:
                    self._rely_on(each)
                    return each
        return None

    def settled(self, changers: Iterable[int], now: Time) -> list[int]:
        """The writes among ``changers`` whose values are needed only by reads invoked by ``now``.

        Nothing is lost by placing them, each with its reads, directly before another write.
        """
        needs, puts, _, _, has_unequal = self._problem.steps
        if has_unequal:
            return []
        invoked = self._problem.invoked
        last_reader = self._last_reader
        return [
            each
            for each in changers
            if needs[each] is ANY
            and puts[each] not in self._replaced
            and invoked[last_reader.get(puts[each], each)] <= now
        ]

    def _rely_on(self, number: int) -> None:
        """Note that a conclusion rests on this operation; see `relied_on`."""
        self.relied_on = max(self.relied_on, self._problem.responded[number])
