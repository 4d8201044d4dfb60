"""Python's ``==``, ``is`` and ``<`` on symbolic values (`values`).

Each function returns a formula that is true for exactly those inputs for which Python's result is.
For example, ``equal`` of the tuples ``(x, 1)`` and ``(y, 1)`` is the formula ``x = y``. A
comparison that the interpreter cannot express is refused, by `OutsideSubset`.
"""

from dataclasses import fields, replace
from functools import partial
from typing import Any

from model_check.proof.interpreter.binders import for_all, precedes
from model_check.proof.interpreter.classes import (
    ORDER_METHODS,
    is_named_tuple,
    is_unique,
    overrides,
)
from model_check.proof.interpreter.generated import is_generated
from model_check.proof.interpreter.sequences import (
    as_number,
    at,
    by_cases,
    described,
    fixed,
    for_some,
    has_elements,
    length,
)
from model_check.proof.interpreter.terms import (
    FALSE,
    INDEXES,
    SERVERS,
    TRUE,
    Sym,
    conjunction,
    term_of,
)
from model_check.proof.interpreter.values import (
    OutsideSubset,
    SequencePart,
    Stretch,
    SymChoice,
    SymConstant,
    SymDict,
    SymObject,
    SymOpaque,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    children,
    sequence,
    tuple_of,
)

_NOT_GENERATED = (
    "compare two instances of one class directly, or keep the methods that @dataclass generates"
)


def as_tuple(value: SymValue) -> SymValue:
    """A named tuple as a plain one; any other value as it is."""
    is_named = isinstance(value, SymObject) and is_named_tuple(value.kind)
    return tuple_of(value.fields.values()) if is_named else value  # type: ignore[union-attr]


def _compared_fields(value: SymObject) -> SymSequence:
    return tuple_of(value.fields[each.name] for each in fields(value.kind) if each.compare)


def _family(value: SymValue) -> object:
    """The category of ``value`` for ``==``. Values of different categories are never equal."""
    if isinstance(value, SymObject):
        if not is_generated(value.kind, "__eq__") or overrides(value.kind, "__ne__"):
            raise OutsideSubset(f"the equality of {described(value)} here: {_NOT_GENERATED}")
        return value.kind
    if isinstance(value, SymSequence):
        return value.kind
    if isinstance(value, SymConstant) and is_unique(value.thing):
        return SymConstant
    if value is None or isinstance(value, Sym | SymText | SymSet | SymDict):
        return type(value)
    raise OutsideSubset(f"the equality of {described(value)}")


def equal(one: SymValue, other: SymValue) -> Sym:
    """``one == other``."""
    if isinstance(one, SymChoice):
        return by_cases(one, lambda each: equal(each, other))
    if isinstance(other, SymChoice):
        return by_cases(other, lambda each: equal(one, each))
    one, other = as_tuple(one), as_tuple(other)
    if _family(one) is not _family(other):
        return FALSE
    if one is not other:
        return _equal_in_family(one, other)
    _require_reflexive(one)
    return TRUE


def _require_reflexive(value: SymValue | SequencePart) -> None:
    """Refuse a value unless all its parts equal themselves. One symbolic value may stand for
    several objects, such as the elements of a comprehension, which Python compares part by part."""
    for each in children(value):
        if not isinstance(each, SymChoice | SequencePart):
            _family(as_tuple(each))
        _require_reflexive(each)


def _equal_in_family(one: SymValue, other: Any) -> Sym:
    match one:
        case Sym():
            is_mixed = one.is_bool != other.is_bool
            return as_number(one).equals(as_number(other)) if is_mixed else one.equals(other)
        case SymText():
            return one.number.equals(other.number)
        case SymObject():
            return _equal_sequences(_compared_fields(one), _compared_fields(other))
        case SymSequence():
            return _equal_sequences(one, other)
        case SymSet():
            return for_all(SERVERS, lambda key: one.has(key).equals(other.has(key)))
        case SymDict():
            return for_all(
                SERVERS,
                lambda key: (
                    one.has(key).equals(other.has(key))
                    & one.has(key).implies(equal(one.at(key), other.at(key)))
                ),
            )
        case _:
            return term_of(isinstance(one, SymConstant) and one.thing is other.thing)


def _equal_sequences(one: SymSequence, other: SymSequence) -> Sym:
    if not one.parts or not other.parts:
        return ~has_elements(one) & ~has_elements(other)
    first, second = fixed(one.parts), fixed(other.parts)
    if first is not None and second is not None:
        return conjunction(map(equal, first, second, strict=False)) & term_of(
            len(first) == len(second)
        )
    size = length(one)
    return size.equals(length(other)) & for_all(
        INDEXES, lambda it: ((it >= 0) & (it < size)).implies(equal(at(one, it), at(other, it)))
    )


def without_repetitions(items: SymSequence) -> SymSequence:
    """The elements that equal no earlier one."""
    parts = []
    for number, each in enumerate(items.parts):
        own = each.opened() if isinstance(each, Stretch) else each
        earlier = items.parts[:number]
        if isinstance(own, Stretch):
            other = own.opened()
            is_earlier = precedes(own.key, own.rank, other.key, own.key)
            earlier += (replace(other, when=other.when & is_earlier),)
        is_repeated = for_some(SymSequence(earlier), partial(equal, own.value))
        parts.append(replace(own, when=own.when & ~is_repeated))
    return sequence(parts)


def identical(one: SymValue, other: SymValue) -> Sym:
    """``one is other``, if one of them is None, a ``bool``, a class or a function."""
    for known, unknown in ((one, other), (other, one)):
        is_bool = isinstance(known, Sym) and known.is_bool
        if known is None or is_bool or (isinstance(known, SymConstant) and is_unique(known.thing)):
            return by_cases(unknown, lambda each, known=known: _is(known, each))  # type: ignore[misc]
    raise OutsideSubset(f"the identity of {described(one)}")


def _is(known: SymValue, other: SymValue) -> Sym:
    if isinstance(other, SymOpaque) and other.is_unset:
        raise OutsideSubset(other.what)
    if isinstance(known, Sym) and isinstance(other, Sym):
        return known.equals(other) if other.is_bool else FALSE
    if isinstance(known, SymConstant) and isinstance(other, SymConstant):
        return term_of(known.thing is other.thing)
    return term_of(known is other)


def is_below(one: SymValue, other: SymValue, *, or_equal: bool) -> Sym:
    """``one < other``, or ``one <= other``: of numbers, sets, tuples of known length, or
    instances of a dataclass with an order."""
    one, other = as_tuple(one), as_tuple(other)
    if isinstance(one, SymObject) and isinstance(other, SymObject):
        if one.kind is not other.kind or not all(
            is_generated(one.kind, it) for it in ORDER_METHODS
        ):
            raise OutsideSubset(f"the order of {described(one)} here: {_NOT_GENERATED}")
        one, other = _compared_fields(one), _compared_fields(other)
    if isinstance(one, SymSet) and isinstance(other, SymSet):
        is_subset = for_all(SERVERS, lambda key: one.has(key).implies(other.has(key)))
        return is_subset if or_equal else is_subset & ~equal(one, other)
    if not (isinstance(one, SymSequence) and isinstance(other, SymSequence)):
        for each in (it for it in (one, other) if it is not None):
            as_number(each)  # before None raises, since a class may define its order with None
        low, high = as_number(one), as_number(other)
        return low <= high if or_equal else low < high
    first, second = fixed(one.parts), fixed(other.parts)
    if first is None or second is None or one.kind is not other.kind or one.kind is range:
        raise OutsideSubset("the order of sequences, other than tuples of known length")
    result = term_of(len(first) <= len(second) if or_equal else len(first) < len(second))
    for left, right in reversed(list(zip(first, second, strict=False))):
        if left is None or right is None:  # Python raises only if all before them are equal
            raise OutsideSubset("the order of tuples with None")
        result = is_below(left, right, or_equal=False) | (equal(left, right) & result)
    return result
