"""Formulas that say whether two descriptions have the same structure and content.

Descriptions do not always tell, since they leave out the content of opaque data and the order of a
subset. So there are two formulas: `are_same` implies it, and `may_be_same` follows from it. Where
the descriptions do tell, both are the same term.
"""

from dataclasses import fields, is_dataclass, replace
from functools import reduce

from model_check.proof.interpreter.terms import (
    FALSE,
    ONE,
    TRUE,
    Sym,
    conjunction,
    disjunction,
    term_of,
)
from model_check.proof.symbolic.descriptions import (
    NO_ROWS,
    AnyOrder,
    Compound,
    Constant,
    Description,
    Integer,
    OneOf,
    Opaque,
    Reference,
    Rows,
    Subset,
    as_one_of,
    integer_of,
    within_description,
)
from model_check.proof.symbolic.formulas import POSITION, always, within
from model_check.proof.symbolic.heap import Encoding
from model_check.proof.symbolic.merging import concatenated
from model_check.proof.symbolic.objects import once_per_class
from model_check.proof.symbolic.reflexivity import shows_attributes


def are_same(first: Description, second: Description) -> Sym:
    """A formula that implies that two values are the same. It is false of opaque values."""
    return _sameness(first, second, FALSE)


def may_be_same(first: Description, second: Description) -> Sym:
    """A formula that holds whenever two values are the same. It is true of opaque values."""
    return _sameness(first, second, TRUE)


def equality(first: Description, second: Description) -> Sym | None:
    """The formula of ``==`` on two lists; None unless all elements are records of one structure,
    which Python compares by their numbers and strings."""
    assert isinstance(first, Compound)
    assert isinstance(second, Compound)
    one, other = _as_rows(first.parts), _as_rows(second.parts)
    if one is None or other is None:
        return None
    both = concatenated(replace(one, length=ONE), replace(other, length=ONE))
    is_plain = all(map(_is_compared_plainly, within_description(both)))
    return _of_rows(one, other, FALSE) if is_plain and len(both.forms) == 1 else None


def _is_compared_plainly(value: Description) -> bool:
    match value:
        case Compound(kind=type() as kind) if is_dataclass(kind):
            code = getattr(vars(kind).get("__eq__"), "__code__", None)
            is_generated = code and code.co_qualname.startswith("__create_fn__.")
            compared = {each.name for each in fields(kind) if each.compare}
            return bool(is_generated) and {*value.keys} == compared and _shows_its_fields(kind)
        case Compound(kind=type() as kind):
            owner = next(each for each in kind.__mro__ if "__eq__" in vars(each))
            return kind is dict or (owner in (tuple, list) and kind is not AnyOrder)
        case Constant() | OneOf() if one_of := as_one_of(value):
            return all(type(it.value) in (int, str, type(None)) for _, it in one_of.options)
        case _:
            return isinstance(value, Integer | Rows)


@once_per_class
def _shows_its_fields(kind: type) -> bool:
    """Whether reading a field of a dataclass gives the stored value, and runs no code."""
    return shows_attributes(kind, (each.name for each in fields(kind)))


def _sameness(first: Description, second: Description, in_doubt: Sym) -> Sym:
    match first, second:
        case Rows(), Rows():
            return _of_rows(first, second, in_doubt)
        case Compound(), Compound() if _has_any_order(first) or _has_any_order(second):
            return in_doubt
        case Compound(), Compound() if (first.kind, first.keys) == (second.kind, second.keys):
            return _of_parts(first.parts, second.parts, in_doubt)
        case _ if _is_vague(first) or _is_vague(second):
            is_told = not any(isinstance(each, Opaque) for each in within_description(first))
            return TRUE if is_told and first == second else in_doubt
        case _:
            return _of_leaves(first, second)


def _has_any_order(value: Compound) -> bool:
    return any(isinstance(each, Compound) and each.kind is AnyOrder for each in value.parts)


def _is_vague(value: Description) -> bool:
    """Whether a description of another form may stand for the same value."""
    is_encoded = isinstance(value, Compound) and isinstance(value.kind, Encoding)
    return is_encoded or isinstance(value, Opaque | Subset | Reference)


def _of_leaves(first: Description, second: Description) -> Sym:
    one, other = integer_of(first), integer_of(second)
    if one is not None and other is not None:
        return one.equals(other)
    left, right = as_one_of(first), as_one_of(second)
    if left and right:
        return left.code.equals(right.code)
    for number, choice in ((first, right), (second, left)):
        if isinstance(number, Integer) and choice:
            return disjunction(
                choice.code.equals(code) & number.term.equals(option.value)
                for code, option in choice.options
                if type(option.value) is int
            )
    return term_of(first == second)


def _of_parts(
    first: tuple[Description, ...], second: tuple[Description, ...], in_doubt: Sym
) -> Sym:
    if not any(isinstance(each, Rows) for each in (*first, *second)):
        if len(first) != len(second):
            return FALSE
        return conjunction(_sameness(*pair, in_doubt) for pair in zip(first, second, strict=True))
    # Equal lists may be split into rows at different places.
    one, other = _as_rows(first), _as_rows(second)
    return _of_rows(one, other, in_doubt) if one and other else in_doubt


def _as_rows(parts: tuple[Description, ...]) -> Rows | None:
    """The parts of a list as one `Rows`; None if an element has a list of unknown length."""
    elements = [each for each in parts if not isinstance(each, Rows)]
    if any(isinstance(inner, Rows) for each in elements for inner in within_description(each)):
        return None
    rows = (each if isinstance(each, Rows) else Rows(ONE, (each,)) for each in parts)
    return reduce(concatenated, rows, NO_ROWS)


def _of_rows(first: Rows, second: Rows, in_doubt: Sym) -> Sym:
    is_same_element = disjunction(
        when & also & _sameness(one, other, in_doubt)
        for when, one in first.cases()
        for also, other in second.cases()
    )
    agree = within(POSITION, first.length).implies(is_same_element)
    return first.length.equals(second.length) & always(agree)
