"""The *forms* of a list: the structures that its elements may have, with a term for each value.

`layout` collects the forms of each field, and `shapes` gives each of their terms a *column*: an
unknown function of the position.
"""

import re
from collections.abc import Hashable, Iterator
from dataclasses import replace
from functools import cache

from model_check.proof.interpreter.terms import ZERO, Sym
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
    is_option,
    kind_of,
    part_at,
    with_codes,
    with_terms,
    within_description,
)
from model_check.proof.symbolic.formulas import POSITION, unknown
from model_check.proof.symbolic.heap import Encoding, copy_described, fits_in_rows
from model_check.proof.symbolic.loop_heads import term_like
from model_check.proof.symbolic.merging import merged, merged_rows
from model_check.proof.symbolic.objects import Attribute
from model_check.proof.symbolic.opaques import opaque_of, widened

type Columns = dict[Sym, tuple[int, ...] | None]
"""By column, the codes of its options; None for one of integers."""

COMMAND = re.compile(r"v\d+")
"""The commands of the random runs."""
MOST_CONSTANTS = 8
_MOST_REFERENCES = 8
"""`resolved` takes a longer chain for a cycle."""


def label_of(key: Hashable, kind: object) -> str:
    """How a part is written after its object."""
    if isinstance(key, Attribute):
        return f".{key.name}"
    is_item = isinstance(kind, type) and issubclass(kind, dict)
    return f"[{key!r}]" if is_item else f".{key}"


def labels_of(value: Compound | Subset) -> list[str]:
    """How each part of an object is written after it."""
    if isinstance(value.kind, Encoding):
        return [""]
    keys = value.keys or getattr(value.kind, "_fields", ())
    if len(keys) == len(value.parts):
        return [label_of(key, value.kind) for key in keys]
    return [f"[{place}]" for place in range(len(value.parts))]


def symbol(name: str) -> str:
    """A name that SMT-LIB can quote."""
    return name.replace("|", "/").replace("\\", "/").encode("ascii", "namereplace").decode()


def resolved(value: Description, root: Description, depth: int = 0) -> Description:
    """A description with a copy in place of each reference into ``root``."""
    if isinstance(value, Reference):
        is_cycle = depth == _MOST_REFERENCES
        return NO_ROWS if is_cycle else resolved(part_at(root, value.address), root, depth + 1)
    if not isinstance(value, Compound):
        return value
    parts = tuple([resolved(each, root, depth) for each in value.parts])
    return value if parts == value.parts else replace(value, parts=parts)


def is_flat(value: Description) -> bool:
    """Whether an element can have a form."""
    kinds = (each.kind for each in within_description(value) if isinstance(each, Compound))
    return fits_in_rows(value) and AnyOrder not in kinds


def as_form(value: Description) -> Description:
    """An element of a list, with a term in place of each constant."""
    if isinstance(value, Compound):
        return Compound(value.kind, value.keys, tuple(map(as_form, value.parts)))
    if isinstance(value, Constant) and not is_option(value.value):
        copy = copy_described(value.value)
        return value if copy == value else as_form(copy)
    if (term := integer_of(value)) is not None:
        return Integer(term)
    if kind_of(value) is float or isinstance(value, Opaque):
        return widened(opaque_of(value))
    one_of = as_one_of(value)
    if one_of and any(code >= 0 and COMMAND.fullmatch(it.value) for code, it in one_of.options):
        others = (each for each in one_of.options if each[0] < 0)
        return OneOf(one_of.code, tuple(others), may_be_text=True)
    return one_of or value


def _skeleton(value: Description) -> Description:
    """A form with 0 for each term, and any text in place of many strings."""
    if isinstance(value, Compound):
        return Compound(value.kind, value.keys, tuple(map(_skeleton, value.parts)))
    if isinstance(value, OneOf) and (value.may_be_text or len(value.options) > MOST_CONSTANTS):
        # The command of a dummy or a no-op may be None, wherever entries are copied to.
        others = (option for code, option in value.options if code < 0)
        return OneOf(ZERO, with_codes([Constant(None), *others]), may_be_text=True)
    return with_terms(value, lambda _: ZERO)


def with_form(known: Rows, element: Description) -> Rows:
    """Forms with 0 for each term, which also cover an element."""
    new = _skeleton(as_form(element))
    if new in known.forms:
        return known
    both = merged_rows(POSITION > 0, known, Rows(ZERO, (new,)), ZERO)
    return Rows(ZERO, tuple(map(_skeleton, both.forms)))


@cache
def _covers(known: Description, skeleton: Description) -> bool:
    both = merged(POSITION > 0, known, skeleton)
    return both is not None and _skeleton(both) == known


def number_of_form(known: Rows, form: Description) -> int | None:
    """The number of the first of the ``known`` forms that allows all values of another."""
    skeleton = _skeleton(form)
    return next((it for it, own in enumerate(known.forms) if _covers(own, skeleton)), None)


def with_columns(form: Description, name: str, columns: Columns) -> Description:
    """A form with a column for each term. Forms that have a field in common share its column."""
    if isinstance(form, Compound):
        pairs = zip(form.parts, labels_of(form), strict=True)
        parts = (with_columns(part, symbol(name + label), columns) for part, label in pairs)
        return replace(form, parts=tuple(parts))
    if isinstance(form, Integer):
        columns[column := unknown(name, 1)(POSITION)] = None
        return Integer(column)
    if isinstance(form, OneOf):
        column = unknown(f"{name} ", 1)(POSITION)
        columns[column] = (*{*(columns.get(column) or ()), *(code for code, _ in form.options)},)
        return replace(form, code=column)
    return form


def columns_of(shape: Description, form: Description) -> Iterator[tuple[Sym, Sym]]:
    """Each column of a shape's form, with the term that an element of that form has for it."""
    if isinstance(shape, Compound):
        assert isinstance(form, Compound)
        for pair in zip(shape.parts, form.parts, strict=True):
            yield from columns_of(*pair)
    elif isinstance(shape, Integer | OneOf):
        term = term_like(shape, form)
        yield (shape.term if isinstance(shape, Integer) else shape.code), term
