"""The functions of Python's library that loop, written in plain Python.

This module is rewritten as the user's code is. So these loops are summarised like any other, and a
``key`` or a generator that they get runs symbolically. `library` says which function each stands
for. It finds the names of the other modules `python_*` here too.
"""

import functools
import operator
import random
from collections.abc import Callable, Iterable
from typing import Any

from model_check.proof.symbolic import primitives
from model_check.proof.symbolic.python_containers import (
    IndexedDict,
    ListedSet,
    SubsetView,
    members_of,
    ordered_members_of,
)
from model_check.proof.symbolic.python_iterators import (
    backwards,
    backwards_by_index,
    called,
    chained,
    dropped_while,
    enumerated,
    filtered,
    flattened,
    generated,
    mapped,
    pairwise,
    sliced,
    taken_while,
    zipped,
)
from model_check.proof.symbolic.python_objects import (
    Count,
    Event,
    Lock,
    LoggerAdapter,
    Queue,
    Random,
    RLock,
    SimpleQueue,
    Suppress,
    SystemRandom,
)
from model_check.proof.symbolic.python_sorting import (
    bisection,
    largest,
    median,
    median_high,
    median_low,
    smallest,
    sort,
    sorted_list,
)

__all__ = [
    "Count",
    "Event",
    "IndexedDict",
    "Lock",
    "LoggerAdapter",
    "Queue",
    "RLock",
    "Random",
    "SimpleQueue",
    "SubsetView",
    "Suppress",
    "SystemRandom",
    "backwards",
    "backwards_by_index",
    "bisection",
    "called",
    "chained",
    "dropped_while",
    "enumerated",
    "filtered",
    "flattened",
    "generated",
    "largest",
    "mapped",
    "median",
    "median_high",
    "median_low",
    "pairwise",
    "sliced",
    "smallest",
    "sort",
    "sorted_list",
    "taken_while",
    "zipped",
]

_NOTHING: Any = object()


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


def extend(target: Any, values: Any) -> None:
    """`list.extend`."""
    if primitives.extend_in_any_order(target, values):
        return
    if primitives.has_own_length(values):
        primitives.purely(lambda: len(values))
    for value in values:
        target.append(value)


def to_list(values: Iterable[Any]) -> Any:
    """`list`."""
    result: list[Any] = []
    result.extend(values)
    return result


def to_set(values: Iterable[Any], kind: type = set) -> Any:
    """`set` and `frozenset`."""
    elements = primitives.in_one_order(to_list(members_of(values)))
    members = primitives.as_real_set(elements, kind)
    return ListedSet(elements, kind) if members is None else members


def add_all(target: set[Any], values: Iterable[Any]) -> None:
    """`set.update`."""
    for value in values:
        target.add(value)


def set_items(target: dict[Any, Any], pairs: Iterable[Any]) -> None:
    """`dict.update` with pairs."""
    for key, value in pairs:
        target[key] = value  # noqa: PERF403 - `update` calls this function


def paired_with(keys: Iterable[Any], value: Any) -> Iterable[Any]:
    """The items for `dict.fromkeys`."""
    return ((key, value) for key in keys)


def items_by_keys(mapping: Any) -> Iterable[Any]:
    """The items that `dict` finds in a mapping."""
    return ((key, mapping[key]) for key in [*mapping.keys()])


def to_dict(pairs: Iterable[Any]) -> Any:
    """`dict` of pairs."""
    result: dict[Any, Any] = {}
    set_items(result, pairs)
    return result


# --- searching -----------------------------------------------------------------------------------


def _is_equal(element: Any, wanted: Any) -> Any:
    """Whether a container finds a value. It also finds one that does not equal itself."""
    if primitives.has_own_equality(element) and element is wanted:
        return True
    return primitives.is_same_object(element, wanted) or element == wanted


def has_element(values: Iterable[Any], wanted: Any) -> bool:
    """The operator ``in``."""
    return any_of(_is_equal(value, wanted) for value in values)


def have_equal_elements(first: Any, second: Any) -> bool:
    """The operator ``==`` on lists. Only tuples compare their elements before their lengths."""
    if not isinstance(first, tuple) and len(first) != len(second):
        return False
    positions = primitives.positions(min(len(first), len(second)), first, second)
    return all_of(_is_equal(first[i], second[i]) for i in positions) and len(first) == len(second)


def position_in(values: Any, wanted: Any, start: Any = 0, stop: Any = _NOTHING) -> int:
    """`list.index`."""
    end = len(values) if stop is _NOTHING else _within(values, stop)
    for position in range(_within(values, start), end):
        if _is_equal(values[position], wanted):
            return position
    raise ValueError("the value is not in the list")


def _within(values: Any, bound: Any) -> int:
    """The position that a bound of a slice names."""
    index: int = primitives.integer(bound)
    return max(index + len(values), 0) if index < 0 else min(index, len(values))


def count_in(values: Iterable[Any], wanted: Any) -> Any:
    """`list.count`."""
    return total(1 for value in values if _is_equal(value, wanted))


def any_of(values: Iterable[Any], /) -> bool:
    """`any`."""
    for value in values:  # noqa: SIM110 - `any` calls this function
        if value:
            return True
    return False


def all_of(values: Iterable[Any], /) -> bool:
    """`all`."""
    for value in values:  # noqa: SIM110 - `all` calls this function
        if not value:
            return False
    return True


def next_of(values: Iterable[Any], default: Any = _NOTHING) -> Any:
    """`next` of a generator."""
    for value in values:
        return value
    if default is _NOTHING:
        raise StopIteration
    return default


def total(values: Iterable[Any], /, start: Any = 0) -> Any:
    """`sum`."""
    if isinstance(start, str | bytes):
        raise TypeError("sum() cannot add strings")
    for value in values:
        start = primitives.rounded_sum(start, called(operator.add, start, value))
    return start


def reduced(function: Callable[..., Any], values: Iterable[Any], /, initial: Any = _NOTHING) -> Any:
    """`functools.reduce`."""
    result = initial
    for value in values:
        result = value if result is _NOTHING else called(function, result, value)
    if result is _NOTHING:
        raise TypeError("reduce() of empty iterable with no initial value")
    return result


def _extreme(arguments: Any, key: Any, default: Any, *, is_greatest: bool) -> Any:
    if not arguments or (len(arguments) > 1 and default is not _NOTHING):
        raise TypeError("expected one iterable, or several values without a default")
    values = arguments[0] if len(arguments) == 1 else arguments
    if key is None:
        best = _extreme_value(ordered_members_of(values), is_greatest)
    else:
        best = _extreme_by_key(values, key, is_greatest)
    if best is _NOTHING and default is _NOTHING:
        raise ValueError("the argument is an empty sequence")
    return default if best is _NOTHING else best


def _extreme_value(values: Iterable[Any], is_greatest: bool) -> Any:
    best = _NOTHING
    for value in values:
        if primitives.are_integers(best, value):
            best = primitives.extreme(best, value, is_greatest=is_greatest)
        elif best is _NOTHING or _surpasses(value, best, is_greatest):
            best = value
    return best


def _extreme_by_key(values: Iterable[Any], key: Any, is_greatest: bool) -> Any:
    best = best_rank = _NOTHING
    for value in values:
        rank = called(key, value)
        if best is _NOTHING or _surpasses(rank, best_rank, is_greatest):
            best, best_rank = value, rank
    return best


def _surpasses(one: Any, other: Any, is_greatest: bool) -> Any:
    return called(operator.gt if is_greatest else operator.lt, one, other)


def greatest(*arguments: Any, key: Any = None, default: Any = _NOTHING) -> Any:
    """`max`."""
    return _extreme(arguments, key, default, is_greatest=True)


def least(*arguments: Any, key: Any = None, default: Any = _NOTHING) -> Any:
    """`min`."""
    return _extreme(arguments, key, default, is_greatest=False)


# --- chance ---------------------------------------------------------------------------------------


def shuffle(values: Any) -> None:
    """`random.shuffle`."""
    for end in range(len(values) - 1, 0, -1):
        other = random.randrange(end + 1)  # noqa: S311 - a model
        values[end], values[other] = values[other], values[end]


def pick(values: Any) -> Any:
    """`random.choice`."""
    if not len(values):
        raise IndexError("Cannot choose from an empty sequence")
    return values[random.randrange(len(values))]  # noqa: S311 - a model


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
