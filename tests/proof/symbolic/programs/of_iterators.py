"""The models of the functions that loop. Each case returns the calls that it has seen, in order."""

import bisect
import functools
import heapq
import itertools
import statistics
from collections.abc import Callable, Iterator
from typing import Any

from tests.proof.symbolic.drawn import for_each
from tests.proof.symbolic.programs.records import Log, attempt


def _noted(calls: list[object], values: Any) -> Iterator[Any]:
    for value in values:
        calls.append(("taken", value))
        yield value
    calls.append("ended")


def _noting(calls: list[object], function: Callable[..., object]) -> Callable[..., object]:
    return lambda *values: calls.append(values) or function(*values)


def _first(calls: list[object], iterator: Any, count: int) -> list[object]:
    """The calls, with those for the first elements of an iterator."""
    calls.append("made")
    for value in iterator:
        calls.append(("got", value))
        if (count := count - 1) < 0:
            break
    return calls


@for_each(iter, enumerate, zip, itertools.chain, itertools.pairwise)
def lazy_in_one_iterable(function: Any, xs: list[int], i: int) -> object:
    calls: list[object] = []
    return _first(calls, function(_noted(calls, xs)), i)


@for_each(iter, enumerate, zip, reversed, itertools.pairwise, itertools.chain.from_iterable)
def of_any_value(function: Any, x: Any) -> object:
    return [each for each in function(x)]  # noqa: C416 - a loop, not `list`


@for_each(map, filter, itertools.takewhile, itertools.dropwhile)
def lazy_in_a_function(function: Any, xs: list[int], i: int, j: int) -> object:
    calls: list[object] = []
    return _first(calls, function(_noting(calls, lambda it: it < j), _noted(calls, xs)), i)


def numbering(xs: list[int], atom: Any) -> object:
    return list(enumerate(xs, start=atom)), list(filter(None, xs))


def slicing(xs: list[int], i: int, bound: int | None) -> object:
    calls: list[object] = []
    from_the_start = attempt(lambda: list(itertools.islice(_noted(calls, xs), bound)))
    return from_the_start, _first(calls, itertools.islice(_noted(calls, xs), i, bound), 9)


def slicing_of_unknown_length(a: int, log: Log) -> object:
    return list(itertools.islice(log, a, None))


def dropping_of_unknown_length(a: int, log: Log) -> object:
    return list(itertools.dropwhile(lambda it: it.term < a, log))


def zipping(xs: list[int], ys: list[int], s: str, i: int) -> object:
    calls: list[object] = []
    numbers, is_strict = itertools.count(i, 2), i > 3
    rows = attempt(lambda: _first(calls, zip(_noted(calls, xs), ys, s, strict=is_strict), 9))
    counted = list(zip(numbers, xs, strict=False)), list(zip(ys, numbers, strict=False))
    return rows, calls, counted, next(numbers), list(zip(*[], strict=False))


def zipping_with_a_later_generator(xs: list[int], ys: list[int], i: int) -> object:
    calls: list[object] = []
    numbers = itertools.count(i)
    return _first(calls, zip(numbers, ys, _noted(calls, xs), ys, strict=False), 9), next(numbers)


def numbered_part_of_unknown_length(a: int, log: Log) -> object:
    return list(zip(itertools.count(a), itertools.islice(log, 2)))


def zipping_sees_a_change(xs: list[int], ys: list[int]) -> object:
    return [(one, other, ys.pop()) for one, other in zip(xs, ys, strict=False)]


def mapping_of_several(xs: list[int], ys: list[int]) -> object:
    return list(map(divmod, xs, ys, strict=False)), list(itertools.chain.from_iterable([xs, ys]))


def next_element(xs: list[int], s: str) -> object:
    letters = iter(s)
    return attempt(next, iter(xs)), next(iter(xs), None), next(letters, 0), next(letters)


@for_each(any, all, sum, min, max, sorted, list, tuple, set, frozenset)
def consuming(function: Any, xs: list[int], x: Any) -> object:
    calls: list[object] = []
    return attempt(function, _noted(calls, xs)), calls, function([x, 1])


@for_each(min, max, sorted)
def with_a_key(function: Any, xs: list[int], i: int) -> object:
    calls: list[object] = []
    return attempt(
        lambda: function(_noted(calls, xs), key=_noting(calls, lambda it: it % i))
    ), calls


@for_each(min, max)
def extremes(function: Any, xs: list[int], i: int, f: float) -> object:
    return (
        function(xs, default=None),
        function(i, f, True),
        attempt(lambda: function(*xs, default=0)),
    )


@for_each(min, max)
def key_of_unknown_length(function: Any, log: Log) -> object:
    return function(log, key=lambda it: it.term)


class _Rank:
    def __init__(self, calls: list[object], value: int) -> None:
        self.calls, self.value = calls, value

    def __lt__(self, other: _Rank) -> bool:
        self.calls.append(("<", self.value, other.value))
        return self.value < other.value

    def __gt__(self, other: _Rank) -> bool:
        self.calls.append((">", self.value, other.value))
        return self.value > other.value


@for_each(min, max, sorted, statistics.median_low, statistics.median_high)
def comparisons(function: Any, xs: list[int]) -> object:
    calls: list[object] = []
    function([_Rank(calls, each) for each in xs])
    return calls


def sums(xs: list[int], atom: Any, f: float) -> object:
    return sum([f, *xs[:1]][: len(xs) % 2]), attempt(sum, [xs, xs], []), attempt(sum, xs, atom)


def reduction(xs: list[int], i: int) -> object:
    calls: list[object] = []
    minus = _noting(calls, lambda one, other: one - other)
    first = attempt(functools.reduce, minus, _noted(calls, xs))
    return first, functools.reduce(minus, xs, initial=i), calls


@for_each(bisect.bisect_left, bisect.bisect_right)
def bisection(function: Any, xs: list[int], i: int, j: int, bound: int | None) -> object:
    calls: list[object] = []
    return (
        attempt(lambda: function(xs, i, j, bound, key=_noting(calls, abs))),
        calls,
        function(xs, i),
    )


@for_each(heapq.nlargest, heapq.nsmallest)
def largest(function: Any, xs: list[int], i: int) -> object:
    calls: list[object] = []
    return function(i, _noted(calls, xs)), calls


@for_each(statistics.median, statistics.median_low, statistics.median_high)
def medians(function: Any, xs: list[int]) -> object:
    return function(xs)


def unpacking(xs: list[int]) -> object:
    calls: list[object] = []
    try:
        _, _ = _noted(calls, xs)
    except ValueError:
        calls.append("error")
    return calls


class _Countdown:
    def __init__(self, left: int) -> None:
        self.left, self.starts = left, 0

    def __iter__(self) -> _Countdown:
        self.starts += 1
        return self

    def __next__(self) -> int:
        self.left -= 1
        if self.left < 0:
            raise StopIteration
        return self.left


def iterator_of_ones_own(i: int) -> object:
    own = _Countdown(i)
    return next(own, None), list(own), own.starts


class _Short:
    """It has fewer items than it says."""

    def __init__(self, values: list[int]) -> None:
        self.values = values

    def __len__(self) -> int:
        return 3

    def __getitem__(self, index: int) -> int:
        return self.values[index]


def reversal_by_index(xs: list[int]) -> object:
    return list(reversed(_Short(xs)))
