"""The search for an order of the operations on a counter. The problem contains subset sum.

Only *observations*, the answers that show the value, constrain the order. So an addition is placed
just before an observation that needs it, or else at its response. Among additions of one amount,
the first to be answered is placed first, and those of unknown outcome last.

Sets of operations are kept as bits. In a state, ``first`` is the first response not yet placed,
``window`` has the later ones that are, and ``used`` the additions of unknown outcome that are. A
*move* is a list of operations to place next.
"""

import time
from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterator, Sequence
from heapq import heappop, heappush, heapreplace
from itertools import accumulate, groupby
from typing import Any

from model_check.linearizability.format import unanswered
from model_check.linearizability.search import Exhausted
from model_check.linearizability.stores.search import DeadEnd

PATIENCE = 2000
LOOK_BACK = (2, 8, 32)
"""After this many steps without progress, the search starts anew this many observations back."""
_UNKNOWN_COST = 6
_REPEAT_COST = 100
"""A state is set back by this many responses for each addition of unknown outcome that it has
used, and for each earlier state that differs only in these additions."""


class CounterSearch:
    """Explains the first ``count`` responses. ``lines`` are sorted by response, unknown last."""

    def __init__(self, lines: Sequence[Any], count: int, initial: Any) -> None:
        self._lines = lines
        self._count = count
        self._initial = initial
        self._ends = [line.responded for line in lines if line.responded is not None]
        self._amounts = amounts = [getattr(line, "value", 0) for line in lines]
        self._is_rising = all(amount >= 0 for amount in amounts)
        observations = (n for n, line in enumerate(lines) if type(line.result) is int)
        # For each observation, the value that the counter must have just before it.
        self._needs = {number: lines[number].result - amounts[number] for number in observations}
        self._open: list[list[int]] = [[] for _ in range(count)]  # at the time of each response
        for number, line in enumerate(lines[: len(self._ends)]):
            for first in range(bisect_left(self._ends, line.invoked), min(number + 1, count)):
                self._open[first].append(number)
        # Additions of unknown outcome, by amount. The small ones fit more gaps, so they come last.
        unknown = sorted(range(len(self._ends), len(lines)), key=lambda n: lines[n].invoked)
        unknown.sort(key=lambda number: (-abs(amounts[number]), amounts[number]))
        pools = ((amount, [*it]) for amount, it in groupby(unknown, amounts.__getitem__) if amount)
        # Each pool is (amount, the additions of that amount, their bits in `used`).
        self._pools = [(a, it, sum(1 << n - len(self._ends) for n in it)) for a, it in pools]
        self.configurations = 0
        self._furthest = 0
        self._trail = list[Any]()

    def run(self, most: int | None, deadline: float | None) -> list[int] | DeadEnd | Exhausted:
        """Search until there is a verdict, or the budget is exhausted."""
        patience = PATIENCE
        wrong = []
        for stalled in self._steps():
            is_spent = most is not None and self.configurations > most
            is_late = deadline is not None and time.monotonic() > deadline
            # When stuck, try two cheaper refutations: of the last few observations, and by the
            # bounds.
            if stalled == patience and any(self._fails_from(it, patience) for it in LOOK_BACK):
                break
            if stalled == patience or is_spent or is_late:
                harms = counter_harms(self._lines, self._initial)
                patience = 4 * patience
                if wrong := [number for number, _ in harms if number < self._count]:
                    break
                if is_spent or is_late:
                    return Exhausted("states" if is_spent else "seconds")
        order = list[int]()
        trail = self._trail
        while trail:
            trail, move = trail
            order += reversed(move)
        if self._furthest >= self._count:
            return order[::-1]
        refuted = self._ends[wrong[0] if wrong else self._last_open()]
        return DeadEnd(order[::-1], self._ends[self._furthest], refuted)

    def _last_open(self) -> int:
        return max(number for number in self._open[self._furthest] if number < self._count)

    def _fails_from(self, back: int, patience: int) -> bool:
        """Whether no order gets from an observation past the furthest point, whatever preceded."""
        if not (earlier := [number for number in self._needs if number < self._furthest]):
            return False
        start = self._lines[earlier[-back:][0]]
        last = self._last_open()
        due = [line for line in self._lines[: last + 1] if line.invoked > start.responded]
        unsure = [x for x in self._lines[: last + 1] if x.invoked <= start.responded]
        unsure = [x for x in unsure if x.responded >= start.invoked] + [*self._lines[last + 1 :]]
        additions = [unanswered(line) for line in unsure if hasattr(line, "value")]
        part = CounterSearch(due + additions, len(due), start.result)
        return all(stalled < patience for stalled in part._steps()) and part._furthest < len(due)

    def _steps(self) -> Iterator[int]:
        """Search best first, and yield the number of steps since the last progress. A state has
        the first unplaced response, and bits for the placed later ones and unknown outcomes."""
        answered = len(self._ends)
        visited = set()
        alike = Counter[object]()
        stalled = 0
        # An item is (priority, age, remaining moves, first, window, used, value, linked list of
        # moves).
        heap: list[Any] = [(0, 0, iter([[]]), 0, 0, 0, self._initial, [])]
        while heap and self._furthest < self._count:
            yield (stalled := stalled + 1)
            _, age, moves, first, window, used, value, trail = frame = heap[0]
            if (move := next(moves, None)) is None:
                heappop(heap)
                continue
            self.configurations += 1
            window |= sum(1 << (number - first) for number in move if number < answered)
            used |= sum(1 << (number - answered) for number in move if number >= answered)
            # The number of consecutive set bits at the low end, by which `first` advances.
            full = (~window & (window + 1)).bit_length() - 1
            if (state := (first + full, window >> full, used)) not in visited:
                visited.add(state)
                value += sum(self._amounts[number] for number in move)
                rank = _UNKNOWN_COST * used.bit_count() + _REPEAT_COST * alike[state[:2], value]
                alike[state[:2], value] += 1
                heapreplace(heap, (rank - first, age, *frame[2:]))  # its other moves wait as long
                frame = self._moves(*state, value), *state, value, [trail, move]
                heappush(heap, (rank - state[0], -len(visited), *frame))
                if state[0] > self._furthest:
                    self._furthest = state[0]
                    self._trail = frame[-1]
                    stalled = 0

    def _moves(self, first: int, window: int, used: int, value: int) -> Iterator[list[int]]:
        """Yield the operations to place next, at first without those of unknown outcome."""
        needs = self._needs
        ready = [n for n in self._open[first] if not window >> (n - first) & 1]
        seen = [number for number in ready if number in needs]
        if reads := [n for n in seen if needs[n] == value and not self._amounts[n]]:
            yield reads
            return
        # If the counter never falls, the lowest observed value must come first.
        if self._is_rising and (due := [needs[n] for n in seen if n < self._count]):
            if min(due) < value:
                return
            seen = [number for number in seen if needs[number] <= min(due)]
        ready = [number for number in ready if number not in needs]
        ends = self._ends
        yield from (move for n in seen for move in self._sums(ready, needs[n] - value, n))
        # Or place the first operation by itself, if it is a plain addition.
        yield [first] * (first not in needs)
        unused = list[int]()
        gap = max((needs[number] - value for number in seen), default=0)
        for amount, pool, mask in self._pools:
            count = bisect_right(pool, ends[first], key=lambda n: self._lines[n].invoked)
            left = pool[(used & mask).bit_count() : count]
            unused += left[: max(gap, 0) // amount] if self._is_rising else left
        yield from (move for n in seen for move in self._sums(ready + unused, needs[n] - value, n))

    def _sums(self, numbers: list[int], gap: int, last: int) -> Iterator[list[int]]:
        """Yield additions that add up to ``gap``, then ``last``; or nothing, to count a step."""
        by_kind: dict[tuple[int, bool], list[int]] = {}
        for number in numbers:
            by_kind.setdefault((self._amounts[number], number < len(self._ends)), []).append(number)
        groups = [(amount, group) for (amount, _), group in by_kind.items() if amount]
        # The least and the most that the groups from each place on can add.
        least = [*accumulate((min(a * len(g), 0) for a, g in groups[::-1]), initial=0)][::-1]
        most = [*accumulate((max(a * len(g), 0) for a, g in groups[::-1]), initial=0)][::-1]
        stack = [(0, gap, list[int]())]
        fruitless = set[tuple[int, int]]()
        while stack:
            place, rest, taken = stack.pop()
            if not least[place] <= rest <= most[place] or (place, rest) in fruitless:
                continue
            if place == len(groups):
                fruitless.clear()
                yield [*taken, last]
                continue
            fruitless.add((place, rest))
            yield []
            amount, group = groups[place]
            # Additions of unknown outcome are taken only after all answered ones of that amount.
            known = by_kind.get((amount, True), group)
            sizes = range(len(group) + 1 if known is group or known[-1] in taken else 1)
            nearest_last = sorted(sizes, key=lambda size: -abs(rest - size * amount))
            stack += ((place + 1, rest - n * amount, taken + group[:n]) for n in nearest_last)


def counter_harms(lines: Sequence[Any], initial: Any) -> Iterator[tuple[int, str]]:
    """Yield the number of each line whose answer is out of bounds, with the reason."""
    events = [(line.invoked, False, number) for number, line in enumerate(lines)]
    events += ((x.responded, True, n) for n, x in enumerate(lines) if x.responded is not None)
    # The sums so far, by whether they are of answered or of invoked additions, and of positive or
    # negative ones. So `sums[False, False]` is 0 if nothing has been subtracted.
    sums = Counter[tuple[bool, bool]]()
    before = {}
    highest = initial
    for _, is_response, number in sorted(events):
        amount = getattr(lines[number], "value", 0)
        value = lines[number].result
        sums[is_response, amount > 0] += amount
        if not is_response:
            before[number] = initial + sums[True, True], initial + sums[True, False], highest
        elif type(value) is int:
            (least, most, earlier) = before[number]
            highest = max(highest, value)
            said = f"{'an addition' if amount else 'a read'} returns {value}"
            if value > (most := most + sums[False, True] + min(amount, 0)):
                harm = "" if sums[False, False] else ", as if an addition took effect twice"
                yield number, f"{said}, but at most {most} has been added{harm}"
            elif value < (least := least + sums[False, False] + max(amount, 0)):
                harm = "" if sums[False, False] else ", so it misses acknowledged additions"
                yield number, f"{said}, but at least {least} has been added{harm}"
            elif value < earlier and not sums[False, False]:
                yield number, f"{said} after an answer of {earlier}, but nothing is subtracted"
