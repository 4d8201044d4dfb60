"""Calls the user's methods, such as ``__repr__``, that Python may call to make a text of a value.

The text itself is not followed. So each such method must raise nothing and change nothing, and a
value is refused unless it is known which others its text contains.
"""

import inspect
import numbers
from collections import Counter, OrderedDict
from collections.abc import Iterable, Iterator
from dataclasses import fields, is_dataclass
from enum import Enum
from types import (
    BuiltinFunctionType,
    FunctionType,
    GeneratorType,
    MappingProxyType,
    MemberDescriptorType,
    ModuleType,
)
from typing import Any

from model_check.proof.symbolic.branches import with_merged_paths
from model_check.proof.symbolic.copies import own_method
from model_check.proof.symbolic.descriptions import ATOMS, Rows
from model_check.proof.symbolic.domains import ANYTHING, AnyObject, has_special_methods
from model_check.proof.symbolic.execution import RUN, note_traceback
from model_check.proof.symbolic.formulas import within
from model_check.proof.symbolic.heap import element_of
from model_check.proof.symbolic.objects import contents
from model_check.proof.symbolic.opaques import domain_of
from model_check.proof.symbolic.scalars import Choice, Number
from model_check.proof.symbolic.stand_ins import (
    StandIn,
    Store,
    SubsetStore,
    Unknown,
    may_be_too_long,
)
from model_check.proof.symbolic.unknown_containers import View

_SHOWING = ("__format__", "__str__", "__repr__")
_VIEWS: tuple[type, ...] = type({}.keys()), type({}.values()), type({}.items())
_WITHOUT_PARTS = (
    *(type, FunctionType, BuiltinFunctionType, GeneratorType, ModuleType),
    *(numbers.Number, str, bytes, bytearray),
)
_MODULES_WITHOUT_PARTS = ("_thread", "datetime", "ipaddress", "logging", "pathlib", "re", "uuid")
"""The text of an object of these modules has none of the user's objects in it."""
_OF_ERRORS = {OSError: ("filename", "filename2"), ImportError: ("name", "path")}
"""The attributes that the text of an exception shows, besides its arguments."""
_AGAIN = object()


def showing_method(value: object, names: tuple[str, ...] = _SHOWING) -> str | None:
    """The first of these methods that the user's code defines for the class of a value."""
    return own_method(type(value), names)


def inherits_from_object(value: object, name: str) -> bool:
    """Whether a value has `object`'s own method of this name."""
    return getattr(type(value), name) is getattr(object, name)


def shown_within(value: Any, outer: tuple[int, ...] = ()) -> Iterator[Any]:
    """A value, and all that its text may show, but for `ATOMS`. ``outer`` has the ids of the values
    around it. A plain `object` takes the place of one of those."""
    if type(value) in ATOMS:
        return
    if id(value) in outer:
        yield _AGAIN
        return
    yield value
    for part in () if type(value) is Rows else _parts(value):
        yield from shown_within(part, (*outer, id(value)))


def _parts(value: Any) -> Iterable[Any]:
    """The values of which the library makes texts, for the text of this one."""
    kind = type(value)
    if kind.__module__.startswith(f"{__package__}."):
        return _parts_of_stand_in(value)
    if issubclass(kind, BaseException):
        names = (it for base, own in _OF_ERRORS.items() if issubclass(kind, base) for it in own)
        return *value.args, *(getattr(value, it) for it in names), *_other_fields(value, ())
    if showing_method(value, ("__repr__",)) or inherits_from_object(value, "__repr__"):
        return ()
    if issubclass(kind, Enum):
        return (value._value_,)
    if issubclass(kind, _WITHOUT_PARTS):
        return ()
    return _parts_of_container(value)


def _parts_of_stand_in(value: Any) -> Iterable[Any]:
    kind = type(value)
    if kind is View:
        return (value.owner,)
    if issubclass(kind, SubsetStore):
        return (*value.has, *value.stored.values()) if value.real is None else (value.real,)
    is_scalar = issubclass(kind, StandIn) and not issubclass(kind, Store)
    found = None if is_scalar or showing_method(value, ("__repr__",)) else contents(value)
    return found.values if found else ()


def _parts_of_container(value: Any) -> Iterable[Any]:
    kind = type(value)
    if issubclass(kind, _VIEWS):
        return [*value]
    if kind is slice:
        return value.start, value.stop, value.step
    if kind is MappingProxyType:
        return [*value.items()]
    found = contents(value)
    if found is None and kind.__module__.partition(".")[0] in _MODULES_WITHOUT_PARTS:
        return ()
    if found is None or _runs_further_code(value):
        RUN.refuse(f"the text of this {kind.__qualname__}", "Show its parts one by one.")
    keys = found.keys if issubclass(kind, dict | set | frozenset) else ()
    return *found.values, *keys, *_other_fields(value, found.keys)


def _runs_further_code(value: Any) -> bool:
    """Whether the library's `repr` of a container may call other functions of the user's."""
    kind = type(value)
    if kind is Counter:  # it is shown in the order of its values
        return any(has_special_methods(type(each)) for each in value.values())
    if issubclass(kind, Counter | OrderedDict):
        return kind is not OrderedDict
    has_formatter = any(callable(each.repr) for each in getattr(kind, "__attrs_attrs__", ()))
    return has_formatter or showing_method(value, ("__getattribute__",)) is not None


def _other_fields(value: Any, held: tuple[Any, ...]) -> Iterator[Any]:
    """The shown fields of a dataclass besides those ``held``. One that is missing or computed is
    refused."""
    for name in (it.name for it in fields(value) if it.repr) if is_dataclass(type(value)) else ():
        member = inspect.getattr_static(type(value), name, None)
        is_slot = type(member) is MemberDescriptorType
        if name in held and (is_slot or not inspect.isdatadescriptor(member)):
            continue
        member = inspect.getattr_static(value, name, _AGAIN)
        if member is _AGAIN or hasattr(type(member), "__get__"):
            RUN.refuse(f"the text of a dataclass that does not hold `{name}`", "Set that field.")
        yield member


def text_by(value: object, name: str) -> Any:
    """The result of one of the `showing_method`s."""

    def call() -> Any:
        method = inspect.getattr_static(type(value), name).__get__(value, type(value))
        text = method(*[""] * (name == "__format__"))
        if not issubclass(text.__class__, str):
            RUN.refuse(f"a `{name}` that may return no string", "Let it return one.")
        return text

    return with_merged_paths(call, is_pure=True)


def show(*values: object, has_digits: bool = True) -> None:
    """Have the effects of making a text of these values. A logger needs no digits: it ignores the
    exception for a number with too many."""
    for part in (part for value in values for part in shown_within(value)):
        kind = type(part)
        if kind is Rows:
            _show_rows(part)
        elif kind is Choice:
            _show_options(part)
        elif kind is Unknown and AnyObject in part.domain.kinds | part.opaque.keys.kinds:
            part.refuse()
        elif showing_method(part):
            _call_methods(part)
        if has_digits and kind in (Rows, Number, Unknown):
            may_be_too_long(part if kind is Rows else part.description())


def _call_methods(value: object) -> None:
    """Call the methods that Python may or may not call here. So they must raise nothing."""
    for name in (each for each in _SHOWING if showing_method(value, (each,))):
        try:
            text_by(value, name)
        except Exception as error:
            what = f"a `{name}` that may raise {type(error).__name__}"
            place = next(reversed(note_traceback(error)), None)
            RUN.refuse(what, "Let it only show the fields.", place)


def _show_options(value: Choice) -> None:
    parts = (part for _, option in value.one_of.options for part in shown_within(option.value))
    if any(map(showing_method, parts)):
        with_merged_paths(lambda: show(value.decided()))


def _show_rows(rows: Rows) -> None:
    """The methods change nothing, so any one element stands for all."""

    def show_any() -> None:
        if RUN.decide(rows.length > 0):
            RUN.assume(within(position := RUN.fresh(), rows.length))
            show(element_of(rows, position), has_digits=False)

    if domain_of(rows) == ANYTHING:
        with_merged_paths(show_any)
