"""The functions of Python's library that sort, or search what is sorted, written in plain Python.

This module is rewritten, as `python_models` is.
"""

import functools
import operator
import statistics
from collections.abc import Iterable, Mapping
from typing import Any

from model_check.proof.symbolic import primitives
from model_check.proof.symbolic.python_containers import IndexedDict
from model_check.proof.symbolic.python_iterators import called, pairwise


def bisection(
    is_right: bool, /, a: Any, x: Any, lo: int = 0, hi: Any = None, *, key: Any = None
) -> int:
    """`bisect.bisect_left` and `bisect_right`. A list of unknown length must be in order."""

    def is_after(position: int) -> bool:
        value = called(primitives.item, a, position)
        rank = value if key is None else called(key, value)
        return bool(called(operator.lt, x, rank)) if is_right else not called(operator.lt, rank, x)

    def first_after() -> int:
        found: int = next((each for each in range(low, high) if is_after(each)), max(low, high))
        if not all(is_after(each) for each in range(found, high)):
            primitives.refuse_sorting()
        return found

    if isinstance(a, Mapping) or not hasattr(a, "__getitem__"):
        primitives.refuse_arguments("bisect")
    low = primitives.machine_integer(lo)
    high = len(a) if hi is None else primitives.machine_integer(hi)
    if high < 0:
        primitives.refuse_arguments("bisect")
    if low < 0:
        raise ValueError("lo must be non-negative")
    if primitives.is_known(low, high):
        return primitives.bisected(is_after, low, high)
    return primitives.purely(first_after)


def sorted_list(values: Iterable[Any], /, *, key: Any = None, reverse: bool = False) -> Any:
    """`sorted`. A list of unknown length must be in order already."""
    if not isinstance(reverse, int):
        primitives.refuse_arguments("sorted")
    if key is None and not reverse and (members := primitives.sorted_subset(values)) is not None:
        return members
    if key is None and not reverse and primitives.is_of_class(values, IndexedDict):
        return [*values]
    elements = [*values]
    if not primitives.has_order(elements):
        return _sorted_members(elements, key, bool(reverse))
    keys = None if key is None else [called(key, each) for each in elements]
    if primitives.has_known_length(elements):
        return called(primitives.in_order, elements, keys, reverse=bool(reverse))
    pairs = pairwise(elements if keys is None else keys)
    if not all(primitives.is_plainly_ordered(*pair) and pair[0] < pair[1] for pair in pairs):
        primitives.refuse_sorting()
    return elements[::-1] if reverse else elements


def _sorted_members(elements: Any, key: Any, reverse: bool) -> Any:
    """`sorted` of a list whose order is not known. That order would decide a tie."""
    if key is None:
        keys = members = primitives.in_one_order(elements)
    else:
        pairs = primitives.in_one_order([(called(key, each), each) for each in elements])
        keys, members = [each[0] for each in pairs], [each[1] for each in pairs]
    if not primitives.has_known_length(members):
        primitives.refuse_sorting()
    result = called(primitives.in_order, members, None if key is None else keys, reverse=False)
    ordered_keys = result if key is None else primitives.in_order(keys, None, reverse=False)
    primitives.require_no_ties(ordered_keys, are_elements=key is None)
    return result[::-1] if reverse else result


def sort(values: Any, /, *, key: Any = None, reverse: bool = False) -> None:
    """`list.sort`. The list is empty while that runs, and may be partly sorted after an error."""
    elements = values.copy()
    values.clear()
    ordered = functools.partial(called, sorted, elements, key=key, reverse=reverse)
    values.extend(primitives.without_change_of(values, ordered))


def largest(n: int, iterable: Iterable[Any]) -> Any:
    """`heapq.nlargest` of integers."""
    return _sorted_integers(n, iterable)[::-1][:n]


def smallest(n: int, iterable: Iterable[Any]) -> Any:
    """`heapq.nsmallest` of integers."""
    return _sorted_integers(n, iterable)[:n]


def _sorted_integers(count: int, values: Iterable[Any]) -> Any:
    elements = [*values]
    if not (primitives.integer(count) > 0 and all(type(each) is int for each in elements)):
        primitives.refuse_arguments("heapq")
    return sorted_list(elements)


def _sample(data: Iterable[Any]) -> Any:
    ordered = sorted_list(data)
    if not ordered:
        raise statistics.StatisticsError("no median for empty data")
    return ordered


def median_low(data: Iterable[Any]) -> Any:
    """`statistics.median_low`."""
    ordered = _sample(data)
    return ordered[(len(ordered) - 1) // 2]


def median_high(data: Iterable[Any]) -> Any:
    """`statistics.median_high`."""
    ordered = _sample(data)
    return ordered[len(ordered) // 2]


def median(data: Iterable[Any]) -> Any:
    """`statistics.median`."""
    ordered = _sample(data)
    middle = len(ordered) // 2
    return ordered[middle] if len(ordered) % 2 else (ordered[middle - 1] + ordered[middle]) / 2
