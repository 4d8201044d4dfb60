"""Symbolic forms of the built-ins that reduce a collection to one value: ``len``, ``any``, ``max``.

The collection may have an unknown size, so the result is a term that binds a variable (`binders`).
For example, ``any(x > 0 for x in xs)`` becomes "there is a position k with ``xs[k] > 0``".
`library` registers these functions.
"""

from collections.abc import Callable
from functools import partial

from model_check.proof.interpreter import sequences
from model_check.proof.interpreter.binders import boundary, earliest, substitute, total
from model_check.proof.interpreter.comparison import as_tuple, is_below
from model_check.proof.interpreter.loops import flat_map, for_any_key
from model_check.proof.interpreter.machine import SymbolicMachine
from model_check.proof.interpreter.merging import merge
from model_check.proof.interpreter.objects import elements_of, formula, size_of, truth
from model_check.proof.interpreter.sequences import as_number, described
from model_check.proof.interpreter.terms import FALSE, INDEXES, ZERO, Sym, ite, term_of, variable
from model_check.proof.interpreter.values import (
    OutsideSubset,
    PythonRaises,
    Stretch,
    SymDict,
    SymIterator,
    SymKeywords,
    SymOpaque,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    substituted,
    text_length,
    tuple_of,
)

ABSENT = SymOpaque("no argument")


def number_in(machine: SymbolicMachine, value: SymValue) -> Sym:
    """A value that must be a number."""
    return as_number(machine.cases(value, as_number))


def mapped(
    machine: SymbolicMachine, items: SymValue, change: Callable[[SymValue], SymValue]
) -> SymSequence:
    """The result of ``change`` for each element."""
    return flat_map(machine, elements_of(machine, items), lambda each: tuple_of([change(each)]))


def _checked_length(machine: SymbolicMachine, items: SymSequence) -> Sym:
    """The length of ``items``, with Python's OverflowError for a range that is too long."""
    size = sequences.length(items)
    if items.kind is range:
        machine.throw_if(machine.is_too_large(size), OverflowError)
    return size


def len_of(machine: SymbolicMachine, value: SymValue, /) -> SymValue:
    """``len``."""

    def run(each: SymValue) -> SymValue:
        match each := as_tuple(each):
            case SymSequence():
                return _checked_length(machine, each)
            case SymIterator(methods={"__len__": own}):
                return machine.call(own)
            case SymIterator(is_used=None):
                return sequences.length(elements_of(machine, each))
            case SymSet() | SymDict():
                return total(each.key, each.member)
            case SymText():
                return text_length(each)
            case SymKeywords():
                return term_of(len(each.values))
            case _:
                return size_of(machine, each)

    size = machine.contents([value], run)
    machine.sizes.append((machine.condition, size))
    return size


def any_of(machine: SymbolicMachine, items: SymValue, /) -> SymValue:
    """``any``."""
    return sequences.for_some(mapped(machine, items, partial(truth, machine)), formula)


def all_of(machine: SymbolicMachine, items: SymValue, /) -> SymValue:
    """``all``."""
    return sequences.for_each(mapped(machine, items, partial(truth, machine)), formula)


def sum_of(machine: SymbolicMachine, items: SymValue, /, start: SymValue = ZERO) -> SymValue:
    """``sum``."""
    if not isinstance(start, Sym) or start.is_bool:  # without elements, it is the result as it is
        raise OutsideSubset(f"a sum that starts with {described(start)}")
    amounts = (
        total(part.key, part.guard, as_number(part.value))
        if isinstance(part, Stretch)
        else ite(part.when, as_number(part.value), ZERO)
        for part in mapped(machine, items, partial(number_in, machine)).parts
    )
    return sum(amounts, start)


def next_of(machine: SymbolicMachine, items: SymValue, default: SymValue = ABSENT, /) -> SymValue:
    """``next``."""
    if not isinstance(items, SymIterator) or items.is_used is None:
        raise OutsideSubset(f"next of {described(items)}")
    return _or_default(
        machine, *sequences.head(elements_of(machine, items)), default, StopIteration
    )


def _or_default(
    machine: SymbolicMachine, is_there: Sym, value: SymValue, default: SymValue, error: type
) -> SymValue:
    if default is ABSENT:
        machine.throw_if(~is_there, error)
        return value
    return machine.fork([(is_there, lambda: value), (~is_there, lambda: default)])


def extreme(
    sign: int,
    machine: SymbolicMachine,
    /,
    *values: SymValue,
    default: SymValue = ABSENT,
    key: SymValue = None,
) -> SymValue:
    """``min`` if the sign is 1, ``max`` if it is -1. Of equal elements, the first counts."""
    if not values or (len(values) > 1 and default is not ABSENT):
        raise PythonRaises(TypeError)
    items = elements_of(machine, values[0]) if len(values) == 1 else tuple_of(values)
    if key is None:
        return _or_default(
            machine, *_best(sign, machine, items, lambda it: it), default, ValueError
        )
    if any(getattr(each, "rank", None) is not None for each in items.parts):
        raise OutsideSubset("min or max by a key, of a set or a sorted sequence")
    pairs = mapped(machine, items, lambda each: tuple_of([machine.call(key, each), each]))
    is_there, best = _best(sign, machine, pairs, partial(_of_pair, 0))
    return _or_default(machine, is_there, best and _of_pair(1, best), default, ValueError)


def _of_pair(position: int, pair: SymValue) -> SymValue:
    assert isinstance(pair, SymSequence)
    # Merged pairs may have more than two parts.
    return sequences.at(pair, term_of(position))


def _best(
    sign: int, machine: SymbolicMachine, items: SymSequence, rank: Callable[[SymValue], SymValue]
) -> tuple[Sym, SymValue]:
    """Whether there is an element, and the first one whose rank times the sign is least."""
    is_there: Sym = FALSE
    best: SymValue = None
    for part in items.parts:
        when = part.when
        value = part.value
        if isinstance(part, Stretch):
            key = {part.key: earliest(part.key, part.guard, sequences.as_key(rank(value)) * sign)}
            when = substitute(part.guard, key)
            value = substituted(value, key)
        if is_there is not FALSE:
            # For ``max``, the operands of ``<`` are swapped.
            pair = [rank(value), rank(best)][::sign]
            compare = partial(machine.contents, pair, partial(is_below, or_equal=False))
            both = when & is_there
            is_better = formula(machine.fork([(both, compare), (~both, lambda it=when: it)]))  # type: ignore[misc]
            value = merge(is_better, value, best)
        is_there = is_there | when
        best = value
    return is_there, best


def bisection(
    is_left: bool, machine: SymbolicMachine, a: SymValue, x: SymValue, *, key: SymValue = None
) -> SymValue:
    """``bisect_left`` or ``bisect_right``."""
    items = machine.contents([a], lambda each: each)
    position = variable(INDEXES)
    if not isinstance(items, SymSequence):
        raise OutsideSubset(f"a bisection of {described(items)}")
    size = _checked_length(machine, items)

    def is_after() -> SymValue:
        element = sequences.at(items, position)
        found = element if key is None else machine.call(key, element)
        pair = [found, x] if is_left else [x, found]
        is_less = formula(machine.contents(pair, partial(is_below, or_equal=False)))
        return ~is_less if is_left else is_less

    result = for_any_key(machine, position, (position >= 0) & (position < size), is_after)
    return boundary(position, result, ZERO, size) if isinstance(result, Sym) else ZERO
