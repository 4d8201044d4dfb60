"""The functions of Python's library that loop, written in plain Python.

This module is rewritten as the user's code is. So these loops are summarised like any other, and a
``key`` or a generator that they get runs symbolically. `library` says which function each stands
for. It finds the classes of `python_objects` and `python_containers` here too.
"""

import functools
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from model_check.proof.symbolic import primitives
from model_check.proof.symbolic.python_containers import (
    IndexedDict,
    ListedSet,
    SubsetView,
    members_of,
)
from model_check.proof.symbolic.python_objects import Count, Event, Lock, Queue, Random, Suppress

__all__ = ["Count", "Event", "IndexedDict", "Lock", "Queue", "Random", "SubsetView", "Suppress"]

_NOTHING: Any = object()


def called(function: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a function as rewritten code does."""
    return function(*arguments, **keywords)


def remainder(left: Any, right: Any) -> Any:
    """The operator ``%``."""
    return left % right


def length(values: Any) -> int:
    """`len`."""
    return len(values)


def method_of_text(text: Any, name: str) -> Any:
    """A method of a string that is a stand-in."""
    return functools.partial(primitives.convert_text, text, name)


# --- collecting ----------------------------------------------------------------------------------


def extend(target: Any, values: Iterable[Any]) -> None:
    """`list.extend`."""
    for value in values:
        target.append(value)


def to_list(values: Iterable[Any]) -> Any:
    """`list`."""
    result: list[Any] = []
    result.extend(values)
    return result


def _read_ahead(values: Iterable[Any]) -> Any:
    """`list`, for a model of a function that may leave some elements in an iterator."""
    elements = to_list(values)
    primitives.refuse_further_use(values)
    return elements


def to_set(values: Iterable[Any], kind: type = set) -> Any:
    """`set` and `frozenset`."""
    elements = to_list(members_of(values))
    members = primitives.as_real_set(elements, kind)
    return ListedSet(elements, kind) if members is None else members


def to_dict(pairs: Iterable[Any]) -> Any:
    """`dict` of pairs."""
    result = {}
    for key, value in pairs:
        result[key] = value  # noqa: PERF403 - a comprehension calls this function
    return result


# --- searching -----------------------------------------------------------------------------------


def has_element(values: Iterable[Any], wanted: Any) -> bool:
    """The operator ``in``."""
    return any_of(value == wanted for value in values)


def have_equal_elements(first: Any, second: Any) -> bool:
    """The operator ``==`` on lists."""
    return len(first) == len(second) and all_of(first[it] == second[it] for it in range(len(first)))


def position_in(values: Any, wanted: Any, start: int = 0, stop: Any = None) -> int:
    """`list.index`."""
    for position in range(max(start + len(values), 0) if start < 0 else start, len(values[:stop])):
        if values[position] == wanted:
            return position
    raise ValueError("the value is not in the list")


def count_in(values: Iterable[Any], wanted: Any) -> Any:
    """`list.count`."""
    return total(1 for value in values if value == wanted)


def any_of(values: Iterable[Any]) -> bool:
    """`any`."""
    for value in values:  # noqa: SIM110 - `any` calls this function
        if value:
            return True
    return False


def all_of(values: Iterable[Any]) -> bool:
    """`all`."""
    return not any_of(not value for value in values)


def next_of(values: Iterable[Any], default: Any = _NOTHING) -> Any:
    """`next` of a generator."""
    for value in values:
        return value
    if default is _NOTHING:
        raise StopIteration
    return default


def total(values: Iterable[Any], /, start: Any = 0) -> Any:
    """`sum`."""
    for value in values:
        start = start + value
    return start


def reduced(function: Callable[..., Any], values: Iterable[Any], result: Any = _NOTHING) -> Any:
    """`functools.reduce`."""
    for value in values:
        result = value if result is _NOTHING else function(result, value)
    if result is _NOTHING:
        raise TypeError("reduce() of empty iterable with no initial value")
    return result


def _extreme(arguments: Any, key: Any, default: Any, *, is_greatest: bool) -> Any:
    values = arguments[0] if len(arguments) == 1 else arguments
    values = members_of(values) if key is None else values
    best = _NOTHING
    for value in values:
        if best is _NOTHING:
            best = value
        elif key is None and primitives.are_integers(best, value):
            best = primitives.extreme(best, value, is_greatest=is_greatest)
        elif _exceeds(*((value, best) if is_greatest else (best, value)), key):
            best = value
    if best is _NOTHING and default is _NOTHING:
        raise ValueError("the argument is an empty sequence")
    return default if best is _NOTHING else best


def _exceeds(one: Any, other: Any, key: Any) -> Any:
    return one > other if key is None else key(one) > key(other)


def greatest(*arguments: Any, key: Any = None, default: Any = _NOTHING) -> Any:
    """`max`."""
    return _extreme(arguments, key, default, is_greatest=True)


def least(*arguments: Any, key: Any = None, default: Any = _NOTHING) -> Any:
    """`min`."""
    return _extreme(arguments, key, default, is_greatest=False)


def bisection(
    values: Any, wanted: Any, lo: int = 0, hi: Any = None, *, key: Any = None, is_right: bool
) -> int:
    """`bisect.bisect_left` and `bisect_right`. In a list that is not sorted, this is any position
    at which a bisection may end."""

    def is_before(position: int) -> Any:
        value = values[position] if key is None else key(values[position])
        return not wanted < value if is_right else value < wanted

    high = len(values) if hi is None else hi
    if primitives.is_known(lo, high):
        while lo < high:
            middle = (lo + high) // 2
            lo, high = (middle + 1, high) if is_before(middle) else (lo, middle)
    if lo >= high:
        return lo
    found: int = primitives.any_integer(lo, high)
    primitives.require(
        (found == lo or is_before(found - 1)) and (found == high or not is_before(found))
    )
    return found


# --- sorting -------------------------------------------------------------------------------------


def sorted_list(values: Iterable[Any], /, *, key: Any = None, reverse: bool = False) -> Any:
    """`sorted`."""
    if key is None and not reverse and (members := primitives.sorted_subset(values)) is not None:
        return members
    elements = to_list(values)
    keys = None if key is None else [key(each) for each in elements]
    if primitives.has_known_length(elements):
        return primitives.in_order(elements, keys, reverse=bool(reverse))
    if not all_of(one < other for one, other in pairwise(elements if keys is None else keys)):
        primitives.refuse_sorting()
    return elements[::-1] if reverse else elements


def largest(count: int, values: Iterable[Any], key: Any = None) -> Any:
    """`heapq.nlargest`."""
    return sorted_list(values, key=key, reverse=True)[: max(count, 0)]


def smallest(count: int, values: Iterable[Any], key: Any = None) -> Any:
    """`heapq.nsmallest`."""
    return sorted_list(values, key=key)[: max(count, 0)]


def median_low(values: Iterable[Any]) -> Any:
    """`statistics.median_low`."""
    ordered = sorted_list(values)
    return ordered[(len(ordered) - 1) // 2]


def median_high(values: Iterable[Any]) -> Any:
    """`statistics.median_high`."""
    ordered = sorted_list(values)
    return ordered[len(ordered) // 2]


def median(values: Iterable[Any]) -> Any:
    """`statistics.median`."""
    ordered = sorted_list(values)
    middle = len(ordered) // 2
    return ordered[middle] if len(ordered) % 2 else (ordered[middle - 1] + ordered[middle]) / 2


def shuffle(values: Any) -> None:
    """`random.shuffle`."""
    for end in range(len(values) - 1, 0, -1):
        other = primitives.any_integer(0, end)
        values[end], values[other] = values[other], values[end]


def pick(values: Any) -> Any:
    """`random.choice`."""
    return values[primitives.any_integer(0, max(len(values) - 1, 0))]


# --- generators ----------------------------------------------------------------------------------


def generated(values: Iterable[Any]) -> Iterator[Any]:
    """`iter` of a sequence of unknown length."""
    yield from values


def enumerated(iterable: Iterable[Any], start: int = 0) -> Iterator[Any]:
    """`enumerate`."""
    for value in iterable:
        yield start, value
        start += 1


def zipped(*iterables: Any, strict: bool = False) -> Iterator[Any]:
    """`zip`."""
    if not primitives.has_known_length(iterables):
        yield from _columns_of(iterables)
        return
    columns = [it if primitives.is_indexed(it) else _read_ahead(it) for it in iterables]
    lengths = [len(each) for each in columns if not isinstance(each, Count)]
    for position in range(min(lengths)):
        yield tuple([each[position] for each in columns])
        if lengths != [len(each) for each in columns if not isinstance(each, Count)]:
            primitives.refuse_changed_list()
    if strict and min(lengths) != max(lengths):
        raise ValueError("the arguments of zip() have different lengths")


def _columns_of(rows: Any) -> Iterator[Any]:
    """``zip(*rows)`` for any number of records."""
    width = len(rows[0]) if rows else 0
    if not all_of(isinstance(row, list | tuple) and len(row) == width for row in rows):
        primitives.refuse_ragged_rows()
    for position in range(width):
        yield tuple([row[position] for row in rows])


def mapped(function: Callable[..., Any], *iterables: Any, strict: bool = False) -> Iterator[Any]:
    """`map`."""
    if len(iterables) == 1:
        return (function(each) for each in iterables[0])
    return (function(*each) for each in zipped(*iterables, strict=strict))


def filtered(test: Any, values: Iterable[Any]) -> Iterator[Any]:
    """`filter`."""
    return (each for each in values if (each if test is None else test(each)))


def backwards(values: Any) -> Iterator[Any]:
    """`reversed` of a sequence."""
    positions = range(len(values) - 1, -1, -1)
    return (values[each] for each in taken_while(lambda it: it < len(values), positions))


def chained(*iterables: Iterable[Any]) -> Iterator[Any]:
    """`itertools.chain`."""
    return flattened(iterables)


def flattened(iterables: Iterable[Iterable[Any]]) -> Iterator[Any]:
    """`itertools.chain.from_iterable`."""
    return (value for iterable in iterables for value in iterable)


def taken_while(test: Callable[[Any], Any], values: Iterable[Any]) -> Iterator[Any]:
    """`itertools.takewhile`."""
    for value in values:
        if not test(value):
            return
        yield value


def dropped_while(test: Callable[[Any], Any], values: Iterable[Any]) -> Iterator[Any]:
    """`itertools.dropwhile`, of values that have no effects."""
    elements = _read_ahead(values)
    start = next_of((it for it in range(len(elements)) if not test(elements[it])), len(elements))
    return generated(elements[start:])


def sliced(values: Iterable[Any], *bounds: Any) -> Iterator[Any]:
    """`itertools.islice`, of values that have no effects."""
    return generated(_read_ahead(values)[slice(*bounds)])


def pairwise(values: Iterable[Any]) -> Iterator[Any]:
    """`itertools.pairwise`."""
    elements = _read_ahead(values)
    return zipped(elements, elements[1:])


# --- JSON ----------------------------------------------------------------------------------------


def with_default(value: Any, default: Callable[[Any], Any]) -> Any:
    """A value in which ``default`` has replaced all that JSON lacks."""
    if primitives.is_scalar(value):
        return value
    if isinstance(value, list | tuple):
        return [with_default(each, default) for each in value]
    if isinstance(value, dict):
        return {key: with_default(each, default) for key, each in value.items()}
    return with_default(default(value), default)


def with_object_hook(value: Any, hook: Callable[[Any], Any]) -> Any:
    """A decoded value in which ``hook`` has replaced each dict."""
    if primitives.is_scalar(value):
        return value
    if isinstance(value, list):
        return [with_object_hook(each, hook) for each in value]
    return hook({key: with_object_hook(each, hook) for key, each in value.items()})
