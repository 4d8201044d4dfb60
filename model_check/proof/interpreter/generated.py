"""Recognizes the methods that `dataclasses` and `namedtuple` have written.

The interpreter knows what these do, and does not read them. A name proves nothing, so the standard
library writes each method again for the fields of the class, and the two are compared.
"""

from collections import namedtuple
from dataclasses import MISSING, field, fields, make_dataclass
from functools import cache
from types import CodeType, FunctionType
from typing import Any, NamedTuple


class _Field(NamedTuple):
    """All options of a field that the code of a method depends on."""

    name: str
    init: bool
    repr: bool
    hash: bool | None
    compare: bool
    kw_only: Any
    has_default: bool
    has_factory: bool


def is_generated(kind: type, name: str) -> bool:
    """Whether a method is the one that `dataclasses` writes for this very class. An inherited one
    knows other fields."""
    if name not in vars(kind) or "__dataclass_fields__" not in vars(kind):
        return False
    own = tuple(
        _Field(
            *(it.name, it.init, it.repr, it.hash, it.compare, it.kw_only),
            has_default=it.default is not MISSING,
            has_factory=it.default_factory is not MISSING,
        )
        for it in fields(kind)
    )
    model = _dataclass(own, hasattr(kind, "__post_init__"))
    return _is_same(vars(kind)[name], vars(model).get(name))


def has_generated_new(kind: type) -> bool:
    """Whether a tuple is made and read as `namedtuple` does it for the ``_fields`` of its class."""
    names = vars(kind).get("_fields")
    if type(names) is not tuple or not all(type(each) is str for each in names):
        return False
    model = _named_tuple(names)
    new = getattr(vars(kind).get("__new__"), "__func__", None)
    return _is_same(new, model.__new__) and all(
        type(own := vars(kind).get(name)) is type(other := vars(model).get(name))
        and own.__reduce__() == other.__reduce__()
        for name in names
    )


@cache
def _dataclass(own: tuple[_Field, ...], has_post_init: bool) -> type:
    def declared(each: _Field) -> Any:
        options: dict[str, Any] = each._asdict()
        del options["name"], options["has_default"], options["has_factory"]
        default = {"default": None} if each.has_default else {}
        factory = {"default_factory": tuple} if each.has_factory else {}
        return field(**options, **default, **factory)  # type: ignore[call-overload]

    members = {"__post_init__": lambda _: None} if has_post_init else {}
    every = [(each.name, object, declared(each)) for each in own]
    return make_dataclass("Model", every, namespace=members, frozen=True, order=True)


@cache
def _named_tuple(names: tuple[str, ...]) -> type:
    return namedtuple("Model", names, rename=True)


def _is_same(one: object, other: object) -> bool:
    if not (isinstance(one, FunctionType) and isinstance(other, FunctionType)):
        return False
    wrapped = [vars(each).get("__wrapped__") for each in (one, other)]
    is_same = _instructions(one.__code__) == _instructions(other.__code__)
    # Code with a file is a user's, whose names may stand for other things.
    is_same &= one.__code__.co_filename == other.__code__.co_filename
    return is_same and (wrapped[1] is None or _is_same(*wrapped))


def _instructions(code: CodeType) -> tuple[object, ...]:
    return code.co_code, code.co_consts, code.co_names, code.co_varnames, code.co_freevars
