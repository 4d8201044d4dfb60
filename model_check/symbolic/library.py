"""The built-in functions, and those of the standard library, that the subset has.

Each takes the machine, and then the parameters of Python's function.
"""

from __future__ import annotations

import bisect
import dataclasses
import functools
import itertools
import typing
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any, TypeVar

from model_check.symbolic import sequences
from model_check.symbolic.binders import boundary, earliest, substitute, total
from model_check.symbolic.comparison import is_below, is_generated
from model_check.symbolic.loops import flat_map, for_any_key
from model_check.symbolic.machine import SymbolicMachine
from model_check.symbolic.merging import merge
from model_check.symbolic.objects import (
    class_of,
    construct,
    elements_of,
    formula,
    is_instance,
    lazily,
    overrides,
    special,
    table_of,
    truth,
)
from model_check.symbolic.operators import attribute
from model_check.symbolic.sequences import NO_KEYS, as_number, described, fixed
from model_check.symbolic.terms import (
    FALSE,
    INDEXES,
    ONE,
    ZERO,
    Sym,
    ite,
    maximum,
    term_of,
    variable,
)
from model_check.symbolic.values import (
    EMPTY,
    OutsideSubset,
    PythonRaises,
    Single,
    Stretch,
    SymArguments,
    SymCallable,
    SymDict,
    SymIterator,
    SymKeywords,
    SymObject,
    SymOpaque,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    children,
    lifted,
    sequence,
    substituted,
    text_length,
    text_of,
    tuple_of,
)

_F = TypeVar("_F", bound=Callable[..., SymValue])

LIBRARY: dict[object, Callable[..., SymValue]] = {}
"""By the function or class of Python."""

_ABSENT = SymOpaque("no argument")
TEXT = SymOpaque("a text that is formatted")


def _stands_for(*things: object) -> Callable[[_F], _F]:
    def register(function: _F) -> _F:
        LIBRARY.update(dict.fromkeys(things, function))
        return function

    return register


def _number(machine: SymbolicMachine, value: SymValue) -> Sym:
    return as_number(machine.cases(value, as_number))


def _mapped(
    machine: SymbolicMachine, items: SymValue, change: Callable[[SymValue], SymValue]
) -> SymSequence:
    return flat_map(machine, elements_of(machine, items), lambda each: tuple_of([change(each)]))


# --- single values -------------------------------------------------------------------------------

LIBRARY[bool] = lambda machine, value=FALSE, /: truth(machine, value)
LIBRARY[int] = lambda machine, value=ZERO, /: _number(machine, value)
LIBRARY[abs] = lambda machine, value, /: maximum(it := _number(machine, value), -it)
LIBRARY[type] = lambda machine, value, /: machine.contents([value], lambda it: lifted(class_of(it)))
LIBRARY[isinstance] = lambda machine, value, kind, /: machine.contents([value, kind], is_instance)
LIBRARY[typing.cast] = lambda machine, kind, value, /: value


@_stands_for(typing.assert_never)
def _assert_never(machine: SymbolicMachine, value: SymValue, /) -> SymValue:
    raise PythonRaises(AssertionError)


@_stands_for(str, repr)
def formatted(machine: SymbolicMachine, value: SymValue, /) -> SymValue:
    """A value as a text, which is only good for messages."""

    def check(each: Any) -> None:
        if isinstance(each, SymObject) and (
            overrides(each.kind, "__str__")
            or overrides(each.kind, "__format__")
            or not is_generated(getattr(each.kind.__repr__, "__wrapped__", None))
        ):
            raise OutsideSubset(f"the text of {described(each)}")
        for inner in children(each):
            check(inner)

    machine.contents([value], check)
    return TEXT


@_stands_for(getattr)
def _getattr(machine: SymbolicMachine, owner: SymValue, name: SymValue, /) -> SymValue:
    if not isinstance(name, SymText) or name.number.op != "number":
        raise OutsideSubset("getattr with a name that is computed")
    return attribute(machine, owner, text_of(name.number.data) or "")


@_stands_for(dataclasses.replace)
def _replace(machine: SymbolicMachine, value: SymValue, /, **changes: SymValue) -> SymValue:
    def run(each: SymValue) -> SymValue:
        if not isinstance(each, SymObject):
            raise OutsideSubset(f"replace of {described(each)}")
        return construct(machine, each.kind, SymArguments((), {**each.fields, **changes}))

    return machine.cases(value, run)


@_stands_for(functools.partial)
def with_arguments(
    machine: SymbolicMachine, function: SymValue, /, *given: SymValue, **named: SymValue
) -> SymValue:
    """`functools.partial`."""

    def call(more: SymArguments) -> SymValue:
        positional = tuple_of(given).parts + more.positional
        return machine.apply(function, SymArguments(positional, {**named, **more.keywords}))

    return SymCallable(call)


# --- making collections --------------------------------------------------------------------------

LIBRARY[tuple] = lambda machine, items=EMPTY, /: elements_of(machine, items)
LIBRARY[list] = lambda machine, items=EMPTY, /: machine.allocate(
    SymSequence(elements_of(machine, items).parts, list)
)
LIBRARY[frozenset] = lambda machine, items=EMPTY, /: sequences.as_set(elements_of(machine, items))
LIBRARY[set] = lambda machine, items=EMPTY, /: machine.allocate(
    sequences.as_set(elements_of(machine, items), set)
)
LIBRARY[dict] = lambda machine, items=NO_KEYS, /: machine.allocate(table_of(machine, items))


@_stands_for(range)
def _range(
    machine: SymbolicMachine, start: SymValue, stop: SymValue = _ABSENT, step: SymValue = ONE, /
) -> SymValue:
    low, high = (
        _number(machine, it) for it in ((ZERO, start) if stop is _ABSENT else (start, stop))
    )
    if step is ONE:
        return sequences.numbers(low, high)
    if step is term_of(-1):
        return sequences.backwards(sequences.numbers(high + 1, low + 1))
    raise OutsideSubset("a range with another step than 1 or -1")


@_stands_for(sorted)
def _sorted(machine: SymbolicMachine, items: SymValue, /, *, reverse: SymValue = FALSE) -> SymValue:
    parts, is_reversed = elements_of(machine, items).parts, truth(machine, reverse)
    if is_reversed.op != "truth":
        raise OutsideSubset("sorted in a direction that is computed")
    if len(parts) > 1:
        raise OutsideSubset("sorted of elements from several places")
    if parts and isinstance(part := parts[0], Stretch):
        pair = fixed(part.value.parts) if isinstance(part.value, SymSequence) else None
        by = part.key if pair and pair[0] is part.key else sequences.as_key(part.value)
        rank = -by if is_reversed.data else None if by is part.key else by
        parts = (replace(part, rank=rank),)
    return machine.allocate(SymSequence(parts, list))


# --- iterators -----------------------------------------------------------------------------------


@_stands_for(enumerate)
def _enumerate(machine: SymbolicMachine, iterable: SymValue, start: SymValue = ZERO) -> SymValue:
    first = _number(machine, start)
    return lazily(machine, lambda: sequences.numbered(elements_of(machine, iterable), first))


@_stands_for(reversed)
def _reversed(machine: SymbolicMachine, items: SymValue, /) -> SymValue:
    first = machine.contents([items], lambda each: each)
    if not isinstance(first, SymSequence):
        raise OutsideSubset(f"reversed of {described(first)}")

    def elements() -> SymSequence:
        if machine.contents([items], lambda each: each) is not first:
            raise OutsideSubset("reversed of a list that has changed since")
        return sequences.backwards(SymSequence(first.parts))

    return lazily(machine, elements)


@_stands_for(zip)
def _zip(
    machine: SymbolicMachine, first: SymValue, /, *others: SymValue, strict: SymValue = FALSE
) -> SymValue:
    def elements() -> SymSequence:
        own, *rest = (elements_of(machine, each) for each in (first, *others))
        for each in rest:
            differs = ~sequences.length(own).equals(sequences.length(each))
            machine.refuse_if(truth(machine, strict) & differs, "a strict zip of unequal lengths")
        return sequences.zipped([own, *rest])

    return lazily(machine, elements)


@_stands_for(itertools.pairwise)
def _pairwise(machine: SymbolicMachine, items: SymValue, /) -> SymValue:
    return lazily(machine, lambda: sequences.neighbours(elements_of(machine, items)))


@_stands_for(itertools.chain)
def _chain(machine: SymbolicMachine, *several: SymValue) -> SymValue:
    def elements() -> SymSequence:
        return sequence(part for each in several for part in elements_of(machine, each).parts)

    return lazily(machine, elements)


@_stands_for(map)
def _map(machine: SymbolicMachine, function: SymValue, items: SymValue, /) -> SymValue:
    return lazily(machine, lambda: _mapped(machine, items, partial(machine.call, function)))


@_stands_for(filter)
def _filter(machine: SymbolicMachine, function: SymValue, items: SymValue, /) -> SymValue:
    def kept(each: SymValue) -> SymValue:
        is_kept = truth(machine, each if function is None else machine.call(function, each))
        return sequence([Single(is_kept, each)])

    return lazily(machine, lambda: flat_map(machine, elements_of(machine, items), kept))


# --- from collections to single values -----------------------------------------------------------


@_stands_for(len)
def _len(machine: SymbolicMachine, value: SymValue, /) -> SymValue:
    def run(each: SymValue) -> SymValue:
        match each:
            case SymSequence() | SymIterator(is_used=None):
                return sequences.length(elements_of(machine, each))
            case SymSet() | SymDict():
                return total(each.key, each.member)
            case SymText():
                return text_length(each)
            case SymKeywords():
                return term_of(len(each.values))
            case _:
                return special(machine, each, "__len__")

    return machine.contents([value], run)


@_stands_for(any)
def _any(machine: SymbolicMachine, items: SymValue, /) -> SymValue:
    return sequences.for_some(_mapped(machine, items, partial(truth, machine)), formula)


@_stands_for(all)
def _all(machine: SymbolicMachine, items: SymValue, /) -> SymValue:
    return sequences.for_each(_mapped(machine, items, partial(truth, machine)), formula)


@_stands_for(sum)
def _sum(machine: SymbolicMachine, items: SymValue, /, start: SymValue = ZERO) -> SymValue:
    amounts = (
        total(part.key, part.guard, as_number(part.value))
        if isinstance(part, Stretch)
        else ite(part.when, as_number(part.value), ZERO)
        for part in _mapped(machine, items, partial(_number, machine)).parts
    )
    return sum(amounts, _number(machine, start))


@_stands_for(next)
def _next(machine: SymbolicMachine, items: SymValue, default: SymValue = _ABSENT, /) -> SymValue:
    if not isinstance(items, SymIterator) or items.is_used is None:
        raise OutsideSubset(f"next of {described(items)}")
    return _or_default(
        machine, *sequences.head(elements_of(machine, items)), default, StopIteration
    )


def _or_default(
    machine: SymbolicMachine, is_there: Sym, value: SymValue, default: SymValue, error: type
) -> SymValue:
    if default is _ABSENT:
        machine.throw_if(~is_there, error)
        return value
    return machine.fork([(is_there, lambda: value), (~is_there, lambda: default)])


def _extreme(
    sign: int, machine: SymbolicMachine, /, *values: SymValue, default: SymValue = _ABSENT
) -> SymValue:
    """``min`` if the sign is 1, ``max`` if it is -1. Of equal elements, the first counts."""
    if not values or (len(values) > 1 and default is not _ABSENT):
        raise PythonRaises(TypeError)
    is_there: Sym = FALSE
    best: SymValue = None
    for part in (elements_of(machine, values[0]) if len(values) == 1 else tuple_of(values)).parts:
        when, value = part.when, part.value
        if isinstance(part, Stretch):
            key = {part.key: earliest(part.key, part.guard, sequences.as_key(value) * sign)}
            when, value = substitute(part.guard, key), substituted(value, key)
        if is_there is not FALSE:
            pair = [value, best][::sign]
            compare = partial(machine.contents, pair, partial(is_below, or_equal=False))
            both = when & is_there
            is_better = formula(machine.fork([(both, compare), (~both, lambda it=when: it)]))  # type: ignore[misc]
            value = merge(is_better, value, best)
        is_there, best = is_there | when, value
    return _or_default(machine, is_there, best, default, ValueError)


LIBRARY[min], LIBRARY[max] = partial(_extreme, 1), partial(_extreme, -1)


def _bisect(
    is_left: bool, machine: SymbolicMachine, a: SymValue, x: SymValue, *, key: SymValue = None
) -> SymValue:
    items, position = machine.contents([a], lambda each: each), variable(INDEXES)
    if not isinstance(items, SymSequence):
        raise OutsideSubset(f"a bisection of {described(items)}")
    size = sequences.length(items)

    def is_after() -> SymValue:
        element = sequences.at(items, position)
        found = element if key is None else machine.call(key, element)
        pair = [found, x] if is_left else [x, found]
        is_less = formula(machine.contents(pair, partial(is_below, or_equal=False)))
        return ~is_less if is_left else is_less

    result = for_any_key(machine, position, (position >= 0) & (position < size), is_after)
    return boundary(position, result, ZERO, size) if isinstance(result, Sym) else ZERO


LIBRARY[bisect.bisect_left] = partial(_bisect, True)
LIBRARY[bisect.bisect_right] = partial(_bisect, False)
