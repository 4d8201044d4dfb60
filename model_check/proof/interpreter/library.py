"""Symbolic implementations of the built-in and standard library functions that proved code may
call.

The interpreter reads Python source, but ``len``, ``sorted`` or ``zip`` have none. So `LIBRARY` maps
each of them to a function on symbolic values (`values`), which takes the interpreter's state, the
*machine*, and then the parameters of Python's function. A call of any other built-in is refused.
"""

import bisect
import dataclasses
import functools
import itertools
import typing
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from model_check.proof.interpreter import mixins, reductions, sequences
from model_check.proof.interpreter.binders import subterms
from model_check.proof.interpreter.classes import is_frozen_dataclass, is_unique, overrides
from model_check.proof.interpreter.comparison import without_repetitions
from model_check.proof.interpreter.generated import is_generated
from model_check.proof.interpreter.hashes import require_hashable
from model_check.proof.interpreter.loops import flat_map
from model_check.proof.interpreter.machine import SymbolicMachine
from model_check.proof.interpreter.objects import (
    class_of,
    construct,
    elements_of,
    is_instance,
    lazily,
    started,
    table_of,
    truth,
)
from model_check.proof.interpreter.operators import attribute
from model_check.proof.interpreter.reductions import ABSENT, mapped, number_in
from model_check.proof.interpreter.sequences import NO_KEYS, described, fixed
from model_check.proof.interpreter.terms import FALSE, ONE, ZERO, Sym, maximum, term_of
from model_check.proof.interpreter.values import (
    EMPTY,
    TEXT,
    OutsideSubset,
    PythonRaises,
    Single,
    Stretch,
    SymArguments,
    SymCallable,
    SymChoice,
    SymConstant,
    SymDict,
    SymIterator,
    SymObject,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    children,
    is_plain,
    lifted,
    options_of,
    sequence,
    text_of,
    tuple_of,
)

_WITH_PLAIN_TEXT = (Sym, SymText, SymSequence, SymSet, SymDict, SymChoice, Single, Stretch)
_MOST_BITS = 1_000

LIBRARY: dict[object, Callable[..., SymValue]] = {}
"""Maps each supported Python function or class to its symbolic implementation."""


def _stands_for[F: Callable[..., SymValue]](*things: object) -> Callable[[F], F]:
    def register(function: F) -> F:
        LIBRARY.update(dict.fromkeys(things, function))
        return function

    return register


# --- single values -------------------------------------------------------------------------------

LIBRARY[bool] = lambda machine, value=FALSE, /: truth(machine, value)
LIBRARY[int] = lambda machine, value=ZERO, /: number_in(machine, value)
LIBRARY[abs] = lambda machine, value, /: maximum(it := number_in(machine, value), -it)
LIBRARY[type] = lambda machine, value, /: machine.contents([value], lambda it: lifted(class_of(it)))
LIBRARY[isinstance] = lambda machine, value, kind, /: machine.contents([value, kind], is_instance)
LIBRARY[hasattr] = lambda machine, owner, name, /: machine.call(
    lifted(mixins.has_attribute), owner, name
)
LIBRARY[typing.cast] = lambda machine, kind, value, /: value


@_stands_for(typing.assert_never)
def _assert_never(machine: SymbolicMachine, value: SymValue, /) -> SymValue:
    raise PythonRaises(AssertionError)


@_stands_for(str, repr)
def formatted(machine: SymbolicMachine, value: SymValue, /) -> SymValue:
    """``str(value)`` or ``repr(value)``, as an opaque string that can be passed on but not
    inspected."""

    def check(each: Any) -> None:
        match each:
            case SymObject(kind):
                is_known = is_generated(kind, "__repr__") and not overrides(kind, "__str__")
            case SymConstant(thing):
                is_known = is_unique(thing)
            case _:
                is_known = each is None or each is TEXT or isinstance(each, _WITH_PLAIN_TEXT)
        if not is_known:
            raise OutsideSubset(f"the text of {described(each)}: format numbers and dataclasses")
        if isinstance(each, Sym) and not each.is_bool:
            machine.limits.append(ValueError)  # Python prints only so many digits
            if _may_be_huge(each):
                raise OutsideSubset("the text of a number that may have thousands of digits")
        for inner in () if isinstance(each, SymText) else children(each):
            check(inner)

    machine.contents([value], check)
    return TEXT


def _may_be_huge(term: Sym) -> bool:
    """Whether a number may be far larger than the inputs: by a constant, or as a loop repeats."""
    parts = [*subterms([term], lambda _: True)]
    if any(it.op == "apply" and it.data.recurrence and not it.is_bool for it in parts):
        return True
    constants = (it.data for it in parts if it.op in ("number", "sum"))
    numbers = (it for each in constants for it in (each if isinstance(each, tuple) else [each]))
    return any(each.bit_length() > _MOST_BITS for each in numbers)


@_stands_for(getattr)
def _getattr(
    machine: SymbolicMachine, owner: SymValue, name: SymValue, default: SymValue = ABSENT, /
) -> SymValue:
    if default is not ABSENT:
        return machine.call(lifted(mixins.attribute_or), owner, name, default)
    if not isinstance(name, SymText) or name.number.op != "number":
        raise OutsideSubset("getattr with a name that is computed")
    return attribute(machine, owner, text_of(name.number.data) or "")


@_stands_for(dataclasses.replace)
def _replace(machine: SymbolicMachine, value: SymValue, /, **changes: SymValue) -> SymValue:
    def run(each: SymValue) -> SymValue:
        if not (isinstance(each, SymObject) and is_frozen_dataclass(each.kind)):
            raise OutsideSubset(f"replace of {described(each)}")
        return construct(machine, each.kind, SymArguments((), {**each.fields, **changes}))

    return machine.cases(value, run)


@_stands_for(functools.partial)
def with_arguments(
    machine: SymbolicMachine, function: SymValue, /, *given: SymValue, **named: SymValue
) -> SymValue:
    """`functools.partial`."""
    for _, each in options_of(function):
        if not (isinstance(each, SymCallable) or callable(getattr(each, "thing", None))):
            raise OutsideSubset(f"partial of {described(each)}")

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


@_stands_for(dict.fromkeys)
def _fromkeys(machine: SymbolicMachine, items: SymValue, /) -> SymValue:
    """``dict.fromkeys(items)``, as used to drop duplicates. The result can only be iterated
    over."""
    elements = elements_of(machine, items)
    values = (it for each in elements.parts for _, it in options_of(each.value))
    if not is_plain(elements) or not all(isinstance(it, Sym | SymObject) for it in values):
        raise OutsideSubset("dict.fromkeys of anything but numbers and dataclasses")
    require_hashable(elements)
    distinct = without_repetitions(elements)
    return SymIterator(lambda: distinct, None)


@_stands_for(range)
def _range(
    machine: SymbolicMachine, start: SymValue, stop: SymValue = ABSENT, step: SymValue = ONE, /
) -> SymValue:
    low, high = (
        number_in(machine, it) for it in ((ZERO, start) if stop is ABSENT else (start, stop))
    )
    if step is ONE:
        return sequences.numbers(low, high)
    if step is term_of(-1):
        return sequences.backwards(sequences.numbers(high + 1, low + 1))
    raise OutsideSubset("a range with another step than 1 or -1")


@_stands_for(sorted)
def _sorted(machine: SymbolicMachine, items: SymValue, /, *, reverse: SymValue = FALSE) -> SymValue:
    parts = elements_of(machine, items).parts
    is_reversed = truth(machine, reverse)
    if is_reversed.op != "truth" or not isinstance(reverse, Sym):
        raise OutsideSubset("sorted in a direction that is computed")
    if len(parts) > 1:
        raise OutsideSubset("sorted of elements from several places")
    if parts and isinstance(part := parts[0], Stretch):
        # Sorting only gives a stretch of elements a rank, by which they are ordered. Pairs that
        # begin with their distinct keys, like the items of a dict, are ordered by these.
        pair = fixed(part.value.parts) if isinstance(part.value, SymSequence) else None
        by = part.key if pair and pair[0] is part.key else sequences.as_key(part.value)
        rank = -by if is_reversed.data else None if by is part.key else by
        parts = (replace(part, rank=rank),)
    return machine.allocate(SymSequence(parts, list))


# --- iterators -----------------------------------------------------------------------------------


@_stands_for(enumerate)
def _enumerate(machine: SymbolicMachine, iterable: SymValue, start: SymValue = ZERO) -> SymValue:
    first = number_in(machine, start)
    items = started(machine, iterable)
    return lazily(machine, lambda: sequences.numbered(elements_of(machine, items), first))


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
    several = [started(machine, each) for each in (first, *others)]

    def elements() -> SymSequence:
        own, *rest = (elements_of(machine, each) for each in several)
        for each in rest:
            differs = ~sequences.length(own).equals(sequences.length(each))
            machine.refuse_if(truth(machine, strict) & differs, "a strict zip of unequal lengths")
        return sequences.zipped([own, *rest])

    return lazily(machine, elements)


@_stands_for(itertools.pairwise)
def _pairwise(machine: SymbolicMachine, items: SymValue, /) -> SymValue:
    items = started(machine, items)
    return lazily(machine, lambda: sequences.neighbours(elements_of(machine, items)))


@_stands_for(itertools.chain)
def _chain(machine: SymbolicMachine, *several: SymValue) -> SymValue:
    def elements() -> SymSequence:
        for each in several:  # Python starts each only when those before it are exhausted
            machine.check_optional_call(partial(started, machine, each), "a chain")
        return sequence(part for each in several for part in elements_of(machine, each).parts)

    return lazily(machine, elements)


@_stands_for(map)
def _map(machine: SymbolicMachine, function: SymValue, items: SymValue, /) -> SymValue:
    items = started(machine, items)
    return lazily(machine, lambda: mapped(machine, items, partial(machine.call, function)))


@_stands_for(filter)
def _filter(machine: SymbolicMachine, function: SymValue, items: SymValue, /) -> SymValue:
    def kept(each: SymValue) -> SymValue:
        is_kept = truth(machine, each if function is None else machine.call(function, each))
        return sequence([Single(is_kept, each)])

    items = started(machine, items)
    return lazily(machine, lambda: flat_map(machine, elements_of(machine, items), kept))


# --- from collections to single values -----------------------------------------------------------

LIBRARY[len] = reductions.len_of
LIBRARY[sum] = reductions.sum_of
LIBRARY[next] = reductions.next_of
LIBRARY[any] = reductions.any_of
LIBRARY[all] = reductions.all_of
LIBRARY[min] = partial(reductions.extreme, 1)
LIBRARY[max] = partial(reductions.extreme, -1)
LIBRARY[bisect.bisect_left] = partial(reductions.bisection, True)
LIBRARY[bisect.bisect_right] = partial(reductions.bisection, False)
