"""Merges the results of two branches into one symbolic value.

Values of the same *shape* (roughly, the same type) are merged part by part: under the condition c,
``(1, x)`` and ``(2, x)`` become ``(ite(c, 1, 2), x)``. Values of different shapes, such as 1 and
None, become a `SymChoice`.
"""

from collections.abc import Hashable, Iterator
from dataclasses import replace
from typing import Any

from model_check.proof.interpreter.terms import FALSE, SERVERS, TRUE, Sym, domain_of, ite, variable
from model_check.proof.interpreter.values import (
    SequencePart,
    Single,
    Stretch,
    SymConstant,
    SymDict,
    SymObject,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    choice,
    options_of,
    sequence,
    set_of,
)


def shape_of(value: SymValue) -> Hashable:
    """A key that is equal for values which can be merged part by part."""
    match value:
        case Sym():
            return bool if value.is_bool else int
        case SymObject() | SymSequence() | SymSet():
            return type(value), value.kind
        case SymText() | SymDict() | None:
            return type(value).__name__
        case SymConstant():
            return id(value.thing)
        case _:
            return value


def merge(condition: Sym, then: SymValue, otherwise: SymValue) -> SymValue:
    """``then`` if the condition holds, else ``otherwise``."""
    if then is otherwise or condition is TRUE:
        return then
    if condition is FALSE:
        return otherwise
    first = {shape_of(value): (when, value) for when, value in options_of(then)}
    second = {shape_of(value): (when, value) for when, value in options_of(otherwise)}
    options = []
    for shape in {**first, **second}:
        when, one = first.get(shape) or (FALSE, second[shape][1])
        other_when, other = second.get(shape) or (FALSE, one)
        value = one if one is other else _merged_alike(condition, one, other)
        options.append((ite(condition, when, other_when), value))
    return choice(options)


def _merged_alike(condition: Sym, one: SymValue, other: Any) -> SymValue:
    match one:
        case Sym():
            return ite(condition, one, other)
        case SymText():
            return SymText(ite(condition, one.number, other.number))
        case SymObject():
            both = ((name, each, other.fields[name]) for name, each in one.fields.items())
            return SymObject(one.kind, {name: merge(condition, *pair) for name, *pair in both})
        case SymSequence():
            return sequence(_merged_parts(condition, [*one.parts], [*other.parts]), one.kind)
        case SymSet():
            return set_of(lambda key: ite(condition, one.has(key), other.has(key)), one.kind)
        case SymDict():
            key = variable(SERVERS)
            member = ite(condition, one.has(key), other.has(key))
            prefers = TRUE if other.member is FALSE else FALSE if one.member is FALSE else condition
            return SymDict(key, member, merge(prefers, one.at(key), other.at(key)))
        case _:
            return one


def _merged_parts(
    condition: Sym, first: list[SequencePart], second: list[SequencePart]
) -> Iterator[SequencePart]:
    """The parts of a sequence that is ``first`` if ``condition`` holds, and otherwise ``second``.
    Any interleaving would be correct; this one pairs the parts that both have."""
    while first and second:
        one, other = first[0], second[0]
        if not _is_same(one, other) and any(_is_same(one, each) for each in second):
            yield replace(other, when=other.when & ~condition)
            del second[0]
        elif _is_same(one, other) or (
            _is_alike(one, other) and not any(_is_same(each, other) for each in first)
        ):
            yield _merged_part(condition, first.pop(0), second.pop(0))
        else:
            yield replace(one, when=one.when & condition)
            del first[0]
    yield from (replace(each, when=each.when & condition) for each in first)
    yield from (replace(each, when=each.when & ~condition) for each in second)


def _is_alike(one: SequencePart, other: SequencePart) -> bool:
    """Whether two parts of sequences have the same form, so that they can be merged."""
    if isinstance(one, Single) or isinstance(other, Single):
        return type(one) is type(other)
    return (
        domain_of(one.key) == domain_of(other.key)
        and (one.span is None) == (other.span is None)
        and (one.rank is None) == (other.rank is None)
    )


def _is_same(one: SequencePart, other: SequencePart) -> bool:
    """Whether two parts come from one origin. Equal numbers or None do not show that."""
    is_constant = one.value is None or isinstance(one.value, Sym)
    return one is other or (one.value is other.value and not is_constant and _is_alike(one, other))


def _merged_part(condition: Sym, one: SequencePart, other: Any) -> SequencePart:
    if id(one) == id(other):
        return one
    if isinstance(one, Single):
        return Single(
            ite(condition, one.when, other.when), merge(condition, one.value, other.value)
        )
    if one.key is not other.key:
        one = one.opened()
        other = other.by(one.key)
    span = one.span and (
        ite(condition, one.span[0], other.span[0]),
        ite(condition, one.span[1], other.span[1]),
    )
    rank = None if one.rank is None else ite(condition, one.rank, other.rank)
    when = ite(condition, one.when, other.when)
    value = merge(condition, one.value, other.value)
    return Stretch(one.key, when, value, span, rank)
