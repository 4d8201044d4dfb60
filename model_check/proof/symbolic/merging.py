"""Joins two descriptions into one, whose terms choose between them."""

from dataclasses import replace

from model_check.proof.interpreter.terms import ZERO, Sym, ite, term_of
from model_check.proof.symbolic.descriptions import (
    ATOMS,
    Compound,
    Constant,
    Description,
    Integer,
    OneOf,
    Opaque,
    Rows,
    Subset,
    as_one_of,
    integer_of,
    kind_of,
    with_codes,
)
from model_check.proof.symbolic.domains import COLLECTIONS, NUMBERS
from model_check.proof.symbolic.formulas import POSITION
from model_check.proof.symbolic.opaques import domain_of, joined, opaque_of


def merged(condition: Sym, first: Description, second: Description) -> Description | None:
    """``first`` if the condition holds, else ``second``; None if their structures differ."""
    if first == second:
        return first
    match first, second:
        case Compound(), Compound() if (first.kind, first.keys) == (second.kind, second.keys):
            parts = _merged_parts(condition, first.parts, second.parts)
            is_frozen = first.is_frozen or second.is_frozen
            return None if parts is None else Compound(first.kind, first.keys, parts, is_frozen)
        case Rows(), Rows():
            length = ite(condition, first.length, second.length)
            return merged_rows(condition, first, second, length)
        case Subset(), Subset() if (first.kind, first.keys) == (second.kind, second.keys):
            has = tuple(ite(condition, *pair) for pair in zip(first.has, second.has, strict=True))
            parts = _merged_parts(condition, first.parts, second.parts)
            is_sorted = first.is_sorted and second.is_sorted
            return None if parts is None else Subset(first.kind, first.keys, has, parts, is_sorted)
        case _:
            return _merged_leaves(condition, first, second)


def _merged_parts(
    condition: Sym, first: tuple[Description, ...], second: tuple[Description, ...]
) -> tuple[Description, ...] | None:
    if len(first) != len(second):
        return None
    parts = []
    for pair in zip(first, second, strict=True):
        if (part := merged(condition, *pair)) is None:
            return None
        parts.append(part)
    return tuple(parts)


def _merged_leaves(condition: Sym, first: Description, second: Description) -> Description | None:
    one, other = integer_of(first), integer_of(second)
    if one is not None and other is not None:
        return Integer(ite(condition, one, other))
    left, right = as_one_of(first), as_one_of(second)
    if left and right:
        options = with_codes(option for _, option in (*left.options, *right.options))
        may_be_text = left.may_be_text or right.may_be_text
        return OneOf(ite(condition, left.code, right.code), options, may_be_text)
    # A value whose content is not followed may as well be any other of its class.
    if not all(isinstance(each, Constant | Integer | Opaque) for each in (first, second)):
        return None
    if not (isinstance(first, Opaque) or isinstance(second, Opaque)):
        return None
    both = joined(opaque_of(first), opaque_of(second))
    if {kind_of(first), kind_of(second)}.isdisjoint(COLLECTIONS):
        own = (domain_of(it).kinds for it in (first, second) if isinstance(it, Opaque))
        is_data = all(type(it.value) in ATOMS for it in (first, second) if type(it) is Constant)
        is_alike = both.values.kinds <= NUMBERS or both.values.kinds in own
        return both if is_alike and is_data else None
    return both if both.kind and type(first) is type(second) else None


def merged_rows(condition: Sym, first: Rows, second: Rows, length: Sym) -> Rows:
    """Rows with the elements of ``first`` where the condition holds, else those of ``second``."""
    if not first.forms or not second.forms:
        return replace(first if first.forms else second, length=length)
    forms = list(first.forms)
    tag = ZERO
    for when, form in second.cases():
        for number, own in enumerate(forms):
            is_second = ~condition & when
            if (both := merged(~is_second, own, form)) is not None:
                forms[number] = both
                break
        else:
            number = len(forms)
            forms.append(form)
        tag = ite(when, term_of(number), tag)
    return Rows(length, tuple(forms), ite(condition, first.tag, tag))


def concatenated(first: Rows, second: Rows) -> Rows:
    """The elements of one list, and then those of another."""
    if first.length is ZERO or second.length is ZERO:
        return second if first.length is ZERO else first
    moved = second.part(-first.length, second.length)
    return merged_rows(first.length > POSITION, first, moved, first.length + second.length)
