"""Prepares the user's classes for the symbolic run.

Python calls some methods without any rewritten code in between, such as ``__len__`` for a truth
value, or a dataclass's ``default_factory``. `prepare_class` redirects those calls. In plain Python,
a prepared class behaves as before.
"""

import dataclasses
import operator
import re
import sys
from collections.abc import Mapping, MutableSet
from collections.abc import Set as AbstractSet
from functools import cached_property, partial
from inspect import getattr_static
from types import CodeType, FunctionType, MethodDescriptorType, WrapperDescriptorType
from typing import Any

from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.identities import identical
from model_check.proof.symbolic.objects import is_generated, once_per_class
from model_check.proof.symbolic.own_operators import OPERATORS

REWRITTEN: dict[int, CodeType] = {}
"""By id, the code of all rewritten modules, and of the functions in them."""
_DEFINED: dict[int, Any] = {}
"""By id, the classes that rewritten modules have defined."""
_SPECIAL = "bool getattr getattribute hash iter len missing next"
_OPERATORS = frozenset(
    {name for name, it in vars(operator).items() if name.startswith("__") and callable(it)}
    | {f"__{name}__" for name in _SPECIAL.split()}
    | OPERATORS
) - {"__class__"}
_CALLBACK_OF_ATTRS = re.compile(r"__attr_(converter|factory|validator)_\w+|_\w+_key")


def is_rewritten(function: Any) -> bool:
    """Whether a value is a function with a second body."""
    return type(function) is FunctionType and id(function.__code__) in REWRITTEN


def defined[T](kind: T) -> T:
    """The result of a ``class`` statement, with a guard for each operator that is no function.
    `calls` refuses to make an object of such a class, but a module may have made one already."""
    if issubclass(type(kind), type):
        if not RUN.is_on:
            _DEFINED[id(kind)] = kind
        _guard(kind)
    return kind


def guard_again(names: dict[str, Any]) -> None:
    """Guard the operators that a module, which has these globals, has assigned to any class."""
    for value in names.values():
        own = value if issubclass(type(value), type) else type(value)
        if _is_users(own):  # it may have been made by a call, as of `Enum`
            _DEFINED[id(own)] = own
    for kind in [*_DEFINED.values()]:
        _guard(kind)


def _guard(kind: Any) -> None:
    # The operators of these go through a real set within the library's code.
    for base in (it for it in (AbstractSet, MutableSet) if type.__subclasscheck__(it, kind)):
        for name in _OPERATORS.intersection(vars(base)):
            if (member := getattr_static(kind, name)) is vars(base)[name] and callable(member):
                setattr(kind, name, _Unfollowed(name, member))
    for name, member in [*vars(kind).items()]:
        if name in _OPERATORS:
            own = member.__func__ if type(member) in (staticmethod, classmethod) else member
            is_method = type(own) in (FunctionType, MethodDescriptorType, WrapperDescriptorType)
            if callable(own) and not (is_method and (own is member or is_rewritten(own))):
                setattr(kind, name, _Unfollowed(name, member))


@dataclasses.dataclass(frozen=True, slots=True)
class _Unfollowed:
    """An operator that only plain Python may use."""

    name: str
    member: Any

    def __get__(self, thing: object, kind: type | None = None) -> Any:
        if RUN.is_on and thing is not None:
            RUN.refuse(f"a `{self.name}` that is no plain function", "Write it with `def`.")
        member = self.member
        return member.__get__(thing, kind) if hasattr(type(member), "__get__") else member


@once_per_class
def prepare_class(kind: Any) -> None:
    """Redirect the calls that Python makes for a class and its bases."""
    if kind.__eq__ is object.__eq__ and _is_users(kind):
        _compare_by_identity(kind)
    if kind.__eq__ is Mapping.__eq__ and _is_users(kind):
        _guard_equality(kind)
    for base in kind.__mro__:
        own = vars(base)
        if is_rewritten(own.get("__len__")) and not hasattr(base, "__bool__"):
            _test_by_length(base)
        if dataclasses.is_dataclass(base) and is_generated(own.get("__init__")):
            _redirect_factories(base)
        if "__attrs_attrs__" in own:
            _redirect_callbacks(base)


def _redirect_factories(kind: Any) -> None:
    """Let a dataclass's constructor call each ``default_factory`` as rewritten code would."""
    factories = [each.default_factory for each in dataclasses.fields(kind)]
    given = {id(each) for each in factories if each is not dataclasses.MISSING}
    for cell in vars(kind)["__init__"].__closure__ or ():
        if id(cell.cell_contents) in given:
            cell.cell_contents = partial(RUN.models.called, cell.cell_contents)


def _redirect_callbacks(kind: type) -> None:
    """`_redirect_factories` for a class of `attrs`, whose methods find them among their globals."""
    for method in vars(kind).values():
        if type(method) is FunctionType and method.__code__.co_filename.startswith("<attrs "):
            names = method.__globals__
            for name in filter(_CALLBACK_OF_ATTRS.fullmatch, method.__code__.co_names):
                if callable(names.get(name)):
                    names[name] = partial(RUN.models.called, names[name])


def watch_cached_properties() -> None:
    """Count the first read of a `cached_property` as a change of its object, which it is."""
    real = cached_property.__get__

    def get(member: cached_property[Any], instance: Any, owner: Any = None) -> Any:
        if RUN.is_on and instance is not None and is_rewritten(member.func):
            RUN.require_writable(instance)
        return real(member, instance, owner)

    cached_property.__get__ = get  # type: ignore[method-assign, assignment]


def _is_users(kind: type) -> bool:
    return getattr(sys.modules.get(kind.__module__), "__file__", None) in RUN.files


def _compare_by_identity(kind: Any) -> None:
    """Make ``==`` follow ``is``, since each read of an entry builds a new object."""

    def equals(own: object, other: object) -> Any:
        is_equal = super(kind, own).__eq__(other)
        is_open = is_equal is NotImplemented and RUN.is_on and type(other) is type(own)
        return identical(own, other) if is_open else is_equal

    def hashed(own: object) -> int:
        if RUN.is_on and id(own) in RUN.frozen:
            RUN.refuse("an entry as a key of a dict or a member of a set", "Use its index.")
        return int(super(kind, own).__hash__())

    kind.__eq__ = equals
    if kind.__hash__ is object.__hash__:
        kind.__hash__ = hashed


def _guard_equality(kind: Any) -> None:
    """Refuse ``==`` on two mappings of one class. It runs the user's methods, unless they are one
    object within a container, which the symbolic run does not know; see `reflexivity`."""

    def guarded(own: object, other: object) -> Any:
        if RUN.is_on and type(other) is type(own):
            RUN.refuse(f"`==` on two objects of the class {kind.__qualname__}", "Compare dicts.")
        return super(kind, own).__eq__(other)

    kind.__eq__ = guarded


def _test_by_length(kind: Any) -> None:
    """Give a class that has only ``__len__`` a truth value. Python wants a real integer of that."""

    def is_filled(thing: Any) -> Any:
        if inherited := getattr(super(kind, thing), "__bool__", None):  # from a further base
            return inherited()
        return (RUN.models.length(thing) if RUN.is_on else len(thing)) != 0

    kind.__bool__ = is_filled
