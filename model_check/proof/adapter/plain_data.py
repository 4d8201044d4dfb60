"""Checks that a part of a reply is data which the host encodes as JSON, and that this runs none
of the user's code."""

from enum import Enum
from types import NoneType

from model_check.proof.symbolic.classes import is_rewritten
from model_check.proof.symbolic.descriptions import (
    AnyOrder,
    Compound,
    Constant,
    Description,
    OneOf,
    Opaque,
    Rows,
    Subset,
)
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import Encoding
from model_check.proof.symbolic.objects import indexed_dict
from model_check.proof.symbolic.surrogates import SURROGATE_PAIR

_SCALARS = (str, int, float, bool, NoneType)


def is_text(value: Description) -> bool:
    """Whether a value is a `str`, and not of a subclass."""
    match value:
        case Constant():
            # The receiver would get such a pair as one character.
            return type(value.value) is str and not SURROGATE_PAIR.search(value.value)
        case OneOf():
            return all(is_text(option) for _, option in value.options)
        case Compound(Encoding(kind=kind)):
            return kind is str
        case _:
            return False


def require_json(value: Description, what: str) -> None:
    """Refuse the description of a copy, unless it is of such data."""
    if not _is_json(value):
        RUN.refuse(
            f"a value in {what} that is no plain JSON",
            "Report only dicts, lists, strings, numbers, truth values and None.",
        )


def _is_json(value: Description) -> bool:
    match value:
        case Constant(constant):
            return _is_scalar(constant)
        case OneOf():
            return all(_is_json(option) for _, option in value.options)
        case Rows():
            return all(_is_json(form) for _, form in value.cases())
        case Opaque():
            is_plain = value.kind is None or issubclass(value.kind, (dict, list, tuple, *_SCALARS))
            parts = value.values, value.keys
            return is_plain and all(
                it.kinds <= {*_SCALARS} and not it.has_huge_integers for it in parts
            )
        case Compound(Encoding(kind=kind)):
            return kind is str
        case Compound() | Subset():
            is_plain = _is_container(value.kind) and all(map(_is_scalar, value.keys))
            return is_plain and all(map(_is_json, value.parts))
        case _:
            return True


def _is_scalar(value: object) -> bool:
    return type(value) in _SCALARS or (isinstance(value, Enum) and isinstance(value, int | str))


def _is_container(kind: object) -> bool:
    if kind in (dict, list, tuple, AnyOrder, indexed_dict()):
        return True
    if not isinstance(kind, type):
        return False
    methods = (each for base in kind.__mro__ for each in vars(base).values())
    return issubclass(kind, dict | tuple) and not any(map(is_rewritten, methods))
