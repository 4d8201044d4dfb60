"""Models the making of text: f-strings, `str`, `repr`, `format`, ``%``, `print` and logging.

A text with an unknown in it is `Unknown`, so no comparison with it is silently false. Methods such
as ``__repr__`` of the user's classes are still called, since they may raise or change something.
"""

import operator
from collections.abc import Callable, Iterator
from itertools import product
from typing import Any

from model_check.proof.symbolic.branches import with_merged_paths
from model_check.proof.symbolic.descriptions import ATOMS, Rows, kind_of
from model_check.proof.symbolic.encodings import (
    REPR,
    Encoded,
    copy_of,
    is_rebuilt_from_repr,
    written,
)
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formulas import POSITION, always, within
from model_check.proof.symbolic.heap import is_constant
from model_check.proof.symbolic.objects import contents
from model_check.proof.symbolic.scalars import Choice, Number
from model_check.proof.symbolic.stand_ins import (
    StandIn,
    Store,
    SubsetStore,
    Unknown,
    may_be_too_long,
)

_SHOWING = ("__format__", "__str__", "__repr__")
_AGAIN = object()


def _own_method(value: object, names: tuple[str, ...] = _SHOWING) -> str | None:
    """The first of these methods that the user's code defines for a value."""
    for name in names:
        code = getattr(getattr(type(value), name, None), "__code__", None)
        if code and code.co_filename in RUN.files:
            return name
    return None


def _is_of_object(value: object, name: str) -> bool:
    """Whether a value inherits a method from `object`."""
    return getattr(type(value), name) is getattr(object, name)


def _shown_within(value: Any, seen: dict[int, object]) -> Iterator[Any]:
    """A value, and all that its `repr` shows. An object that is met again is given as `_AGAIN`."""
    if type(value) in ATOMS or type(value) is Rows:
        return
    if id(value) in seen:
        yield _AGAIN
        return
    yield value
    is_leaf = issubclass(type(value), StandIn) and not issubclass(type(value), Store)
    is_shown = not is_leaf and not _is_of_object(value, "__repr__") and not callable(value)
    found = contents(value) if is_shown and not _own_method(value) else None
    for part in found.values if found else ():
        yield from _shown_within(part, seen | {id(value): value})


def _call_own(value: object, name: str) -> Any:
    arguments = ("",) if name == "__format__" else ()
    return with_merged_paths(lambda: getattr(value, name)(*arguments), is_pure=True)


def show(*values: object, **_: object) -> None:
    """Have the effects of making a text of these values, as a logger does."""
    for value in values:
        for part in _shown_within(value, {}):
            if name := _own_method(part):
                _call_own(part, name)


def printed(*values: object, **_: object) -> None:
    """`print`. Unlike a logger, it passes on an exception."""
    show(*values)
    if not all(map(_is_few, values)):
        may_be_too_long()


def _is_few(value: object) -> bool:
    """Whether a value is one of a few constants."""
    if type(value) is Choice:
        return not value.one_of.may_be_text
    return is_constant(value) and not any(map(_own_method, _shown_within(value, {})))


class _Anything(str):
    """A sample for a value of unknown class. Every format takes it."""

    __slots__ = ()

    def __format__(self, specification: str) -> str:
        return ""

    def __index__(self) -> int:
        return 0

    def __getattr__(self, name: object) -> _Anything:
        return self

    __getitem__ = __getattr__


def _samples(value: Any) -> list[Any]:
    """Plain values, of which a format takes one exactly if it takes the value."""
    if type(value) is Choice:
        return [it.value for _, it in value.one_of.options] + [""] * value.one_of.may_be_text
    if issubclass(type(value), StandIn) and value.__class__ in (int, float, str, bytes):
        return [value.__class__()]
    return [value if type(value) in ATOMS else _Anything()]


def _raise_as_for_samples(make: Callable[..., Any], values: tuple[Any, ...]) -> None:
    """Raise what a wrong format raises, such as ``"%d"`` for a string or for None."""
    try:
        for sample in product(*map(_samples, values)):
            make(*sample)
    except TypeError, ValueError, LookupError, AttributeError:
        try:
            make(*(_samples(it.decided() if type(it) is Choice else it)[0] for it in values))
        except (TypeError, ValueError, LookupError, AttributeError) as error:
            raise deliberate(error) from None


def require_strings(items: list[Any]) -> None:
    """Raise what `str.join` raises for a list with these `ListStore.items`."""
    for item in items:
        if type(item) is not Rows:
            _raise_as_for_samples(lambda it: "".join([it]), (item,))
            continue
        for when, form in item.cases():
            is_there = ~always(~(within(POSITION, item.length) & when))
            if kind_of(form) not in (str, None) and RUN.decide(is_there):
                raise deliberate(TypeError("sequence item: expected str instance"))


def text_from(make: Callable[..., Any], *values: Any) -> Any:
    """The text that a function of the standard library makes of some values."""
    if not all(map(_is_few, values)):
        printed(*values)
        _raise_as_for_samples(make, values)
        return Unknown(str)
    if not any(type(each) is Choice for each in values):
        return make(*values)
    return with_merged_paths(
        lambda: make(*(each.decided() if type(each) is Choice else each for each in values))
    )


def representation(value: Any) -> Any:
    """`repr`. That of plain data can be evaluated again."""
    if _own_method(value, ("__repr__",)):
        return _call_own(value, "__repr__")
    if type(value) in ATOMS or type(value) in (Choice, Unknown):
        return text_from(repr, value)
    parts = list(_shown_within(value, {}))
    is_data = all(
        issubclass(type(each), SubsetStore | Choice | Number | Encoded | Unknown)
        or (contents(each) is not None and not callable(each) and _is_shown_by_parts(each))
        for each in parts
    )
    if is_data and is_rebuilt_from_repr(copy := copy_of(value)):
        return written(REPR, copy)
    return text_from(repr, value)


def _is_shown_by_parts(value: object) -> bool:
    return not _is_of_object(value, "__repr__") and not _own_method(value)


def string(value: Any = "", *codec: object, **options: object) -> Any:
    """`str`."""
    if codec or options:
        return value.decode(*codec, **options)
    if issubclass(type(value), StandIn) and _is_text(value):
        return value
    if type(value) is Choice and value.one_of.may_be_text:
        return string(value.decided())
    name = _own_method(value, ("__str__", "__repr__"))
    if name and (name == "__str__" or _is_of_object(value, "__str__")):
        return _call_own(value, name)
    is_container = contents(value) is not None and not callable(value)
    return representation(value) if is_container or type(value) is Number else text_from(str, value)


def _is_text(value: Any) -> bool:
    if type(value) is Choice:
        return all(type(option.value) is str for _, option in value.one_of.options)
    return value.__class__ is str


def formatted(*parts: Any) -> Any:
    """An f-string. Each part is a string, or a value with its conversion and its specification."""
    fields = [each for each in parts if type(each) is tuple]
    if len(parts) == 1 and fields and type(fields[0][2]) is str and not fields[0][2]:
        value, conversion, _ = fields[0]
        if not _own_method(value, ("__format__",)):
            return representation(value) if conversion == "r" else string(value)

    def make(*values: Any) -> str:
        given = iter(values)
        return "".join(
            each if type(each) is str else format(_CONVERSIONS[each[1]](next(given)), next(given))
            for each in parts
        )

    return text_from(
        make, *(it for value, _, specification in fields for it in (value, specification))
    )


_CONVERSIONS: dict[str, Callable[[Any], Any]] = {"": lambda it: it, "s": str, "r": repr, "a": ascii}


def modulo(left: Any, right: Any) -> Any:
    """The operator ``%``."""
    if type(left) is not str:
        return real_call(operator.mod, left, right)
    values = right if type(right) is tuple else (right,)
    if type(right) is dict:
        return text_from(lambda *own: left % dict(zip(right, own, strict=True)), *right.values())
    return text_from(lambda *own: left % own, *values)
