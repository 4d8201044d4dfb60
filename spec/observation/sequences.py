"""Searches and updates of long tuples, such as a log or a list of pending reads, that are fast.

The rule monitor needs them in every step. They avoid a loop in Python over the items.
"""

from bisect import bisect_left
from collections.abc import Callable, Set
from itertools import compress, count, islice
from operator import attrgetter

id_of: Callable[[object], int] = attrgetter("id")
term_of: Callable[[object], int] = attrgetter("term")


def common_length[T](one: tuple[T, ...], other: tuple[T, ...]) -> int:
    """The length of the common prefix. Shared items are compared by their addresses alone."""
    low, high = 0, min(len(one), len(other))
    if one is other or one[:high] == other[:high]:
        return high
    while high - low > 1:
        middle = (low + high) // 2
        if one[low:middle] == other[low:middle]:
            low = middle
        else:
            high = middle
    return low


def first_where[T](items: tuple[T, ...], holds: Callable[[T], bool], start: int = 0) -> int:
    """The first place from ``start`` on at which ``holds`` is true, as it must be from there on."""
    return bisect_left(items, True, lo=start, key=holds)


def mapped_between[T](
    items: tuple[T, ...], start: int, end: int, change: Callable[[T], T]
) -> tuple[T, ...]:
    """``items`` with those of a slice changed."""
    if start >= end:
        return items
    return items[:start] + tuple(map(change, items[start:end])) + items[end:]


def places_of(items: tuple[object, ...], ids: Set[int]) -> list[int]:
    """The places of the items with these ``ids``, each of which occurs at most once."""
    return [*islice(compress(count(), map(ids.__contains__, map(id_of, items))), len(ids))]


def without_ids[T](items: tuple[T, ...], ids: Set[int]) -> tuple[T, ...]:
    """``items`` without those of `places_of`."""
    if not ids:
        return items
    kept = [*items]
    for place in reversed(places_of(items, ids)):
        del kept[place]
    return tuple(kept)
