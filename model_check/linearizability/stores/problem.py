"""The input of the search for a linearization: the operations on one key, numbered and sorted.

Each operation is already reduced to the state that it *needs* and the state that it *puts*
(`steps`). A `KeyProblem` adds their times, and tells `search` which operations are in progress at
each response. An operation without an answer is *optional*: it may never have taken effect.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Sequence
from itertools import islice
from operator import le
from typing import NamedTuple

from model_check.linearizability.history import Time
from model_check.linearizability.stores.steps import KEEP, UNSEEN, Code, KeySteps

CROWD = 256
"""The number of overlapping operations beyond which a problem `is_crowded`."""


class EqualSteps(NamedTuple):
    """Optional operations that need and put the same. The search uses the earliest first."""

    need: Code
    put: Code
    members: list[int]
    mask: int
    """The bits that stand for them in a set of optional operations."""


class KeyProblem:
    """Operations by number: first the *required* ones in the order of their responses, and then the
    *optional* ones, which may take effect at any time after their invocation, or never."""

    def __init__(
        self, steps: KeySteps, invoked: list[Time], responded: list[Time], origins: Sequence[int]
    ) -> None:
        """``responded`` has a time for each required operation. ``origins`` has the number that
        the caller knows each operation by."""
        self.steps = steps
        self.invoked = invoked
        self.responded = responded
        self.origins = origins
        self.required = len(responded)
        self.begins = [*sorted(invoked[: self.required]), float("inf")]
        """The invocations of the required operations, sorted."""
        self.is_crowded = any(map(le, self.begins[CROWD:], responded, strict=False))
        """Whether so many operations overlap that it takes long to go through them at each step."""
        self._distant: list[int] = []
        self._open: dict[int, list[int]] = {}

    def open_at(self, first: int) -> list[int]:
        """The later operations that were invoked by the time of the response of ``first``."""
        found = self._open.get(first)
        if found is None:
            invoked = self.invoked
            now = self.responded[first]
            # Their number is known, and most of them are answered soon after ``first``.
            count = bisect_right(self.begins, now, first + 1) - first - 1
            near = min(first + 2 * count + 1, self.required)
            found = [each for each in range(first + 1, near) if invoked[each] <= now]
            if len(found) < count:
                found += self._open_from(near, now, count - len(found))
            self._open[first] = found
        return found

    def _open_from(self, near: int, now: Time, count: int) -> list[int]:
        """Slow operations are remembered, or each would be searched for at every step."""
        invoked = self.invoked
        found = [each for each in self._distant if each >= near and invoked[each] <= now]
        if len(found) < count:
            known = set(found)
            later = range(near, self.required)
            others = (each for each in later if invoked[each] <= now and each not in known)
            found = self._distant = sorted([*found, *islice(others, count - len(found))])
        return found

    def optional(self) -> list[EqualSteps]:
        """The optional operations. Each has the bit of its number, counted from the first one."""
        groups: dict[tuple[Code, Code], list[int]] = {}
        for number in range(self.required, len(self.invoked)):
            step = self.steps.needs[number], self.steps.puts[number]
            groups.setdefault(step, []).append(number)
        return [
            EqualSteps(*step, members, sum(1 << (each - self.required) for each in members))
            for step, members in groups.items()
        ]

    def prefix(self, count: int) -> KeyProblem:
        """The problem as it was at the response of the first ``count`` operations, simplified.

        The optional operations are sorted by their invocation, and those that cannot help are left
        out. One that alone can have written a value is required by the first read of that value.
        """
        needs, puts, _, kind, has_unequal = self.steps
        end = self.responded[count - 1] if count else float("-inf")
        optional = [
            each
            for each in range(count, len(needs))
            if puts[each] is not KEEP
            and self.invoked[each] <= end
            and (has_unequal or puts[each] is not UNSEEN)
        ]
        if count == len(needs):
            return self
        optional.sort(key=self.invoked.__getitem__)
        readers = self._first_readers(count, optional) if optional and kind == "register" else {}
        numbers = list(range(count))
        responded = self.responded[:count]
        if readers:
            numbers = sorted([*readers, *numbers], key=lambda each: readers.get(each, each))
            responded = [responded[readers.get(each, each)] for each in numbers]
        numbers += (each for each in optional if each not in readers)
        steps = self.steps._replace(
            needs=[needs[each] for each in numbers], puts=[puts[each] for each in numbers]
        )
        return KeyProblem(steps, [self.invoked[each] for each in numbers], responded, numbers)

    def _first_readers(self, count: int, optional: list[int]) -> dict[int, int]:
        """For optional operations that must have taken effect: the first one that shows it."""
        needs, puts, start, _, _ = self.steps
        writers = Counter([start, *puts[:count], *(puts[each] for each in optional)])
        alone = [each for each in optional if writers[puts[each]] == 1]
        if not alone:
            return {}
        first = dict(zip(reversed(needs[:count]), reversed(range(count)), strict=True))
        return {
            each: reader
            for each in alone
            if (reader := first.get(puts[each])) is not None
            and self.invoked[each] <= self.responded[reader]
        }
