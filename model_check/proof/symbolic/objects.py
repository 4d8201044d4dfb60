"""Takes Python objects apart, without running any of their code.

An object has a *kind*, which is mostly its class, and *values*, each with a key. A *value object*,
such as a tuple or a frozen dataclass, has no identity that a change could show. All others are
mutable.
"""

import contextlib
import gc
import re
import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Hashable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum
from functools import cache, cached_property, partial
from operator import attrgetter
from types import (
    BuiltinMethodType,
    CellType,
    CodeType,
    FrameType,
    FunctionType,
    GenericAlias,
    GetSetDescriptorType,
    MemberDescriptorType,
    MethodDescriptorType,
    MethodType,
    SimpleNamespace,
    TracebackType,
    WrapperDescriptorType,
)
from typing import Any, ClassVar, Generic, NamedTuple, Protocol

from model_check.proof.symbolic.descriptions import Constant
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.stand_ins import ListStore

_BUILT_IN_BASES = frozenset(
    {object, Generic, Protocol, tuple, SimpleNamespace, dict, Counter, OrderedDict}
    | {contextlib.AbstractContextManager, contextlib.AbstractAsyncContextManager}
    | {contextlib.ContextDecorator, contextlib.nullcontext}
    | {contextlib._GeneratorContextManager, contextlib._GeneratorContextManagerBase}
)
CONSTRUCTORS = ("__init__", "__post_init__")
_BASE_MODULES = ("abc", "collections.abc")
"""The modules whose classes add no state, and only call the methods of their subclass."""
_WRITING_METHODS = ("collections", "contextlib", "dataclasses", "functools", "reprlib", "typing")
"""The modules whose decorators give a class methods, which only call those that it has."""
_GENERATED = re.compile(r"<string>|<attrs generated")
_HARMLESS = (WrapperDescriptorType, GetSetDescriptorType, MemberDescriptorType)
_METHODS_IN_C = (MethodDescriptorType, WrapperDescriptorType)
_IMMUTABLE = 1 << 8
"""The flag of a class whose attributes cannot be set."""
_OWN_PACKAGE = __name__.rpartition(".")[0]
_MARKS = ("is deliberate", "is accepted", "symbolic traceback")
"""The keys that the symbolic run adds to the ``__dict__`` of an exception."""


class Contents(NamedTuple):
    """The parts of an object."""

    kind: Any
    keys: tuple[Hashable, ...]
    values: tuple[Any, ...]


class Attribute(NamedTuple):
    """The key of an attribute of a dict, whose other keys are those of its items."""

    name: str


class ExactKeys(tuple[Any, ...]):
    """Keys that equal only the very same keys, although 1 equals True, or a member of an enum."""

    __slots__ = ()
    __hash__ = tuple.__hash__

    def __eq__(self, other: object) -> bool:
        return isinstance(other, tuple) and [*map(exact_key, self)] == [*map(exact_key, other)]

    def __ne__(self, other: object) -> bool:
        return not self == other


def exact_key(key: object) -> Hashable:
    """A value that is equal only for keys of the same classes and content."""
    found = contents(key) if is_value_kind(type(key)) else None
    if found is None:
        return Constant(key)
    keys = map(exact_key, found.keys)
    return found.kind, frozenset(keys), *map(exact_key, found.values)


@dataclass(frozen=True, slots=True)
class Closure:
    """The kind of a function that was made while a server ran."""

    code: CodeType
    module: Constant
    """Its globals."""


class Model:
    """An object in plain Python that takes the place of one of the library. It passes for one of
    the ``real`` class, and refuses whatever else such an object has."""

    _real: ClassVar[type]

    def __init_subclass__(cls, real: type) -> None:
        cls._real = real

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self._real

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__") or not RUN.is_on:  # Python itself looks for such names
            raise AttributeError(name)
        RUN.refuse(f"`{name}` of a {self._real.__name__}", "Use a plain object of your own class.")


def once_per_class[T](function: Callable[[Any], T]) -> Callable[[Any], T]:
    """`functools.cache`, with a type that takes classes, which mypy does not find hashable."""
    return cache(function)


@once_per_class
def is_transparent(kind: type) -> bool:
    """Whether all state of a class's instances is in their attributes and items, and all its own
    methods are rewritten."""
    if kind is defaultdict:  # only the model of its constructor redirects the calls of its factory
        return True
    return not issubclass(kind, Enum | type) and all(map(_is_plain_base, kind.__mro__))


def _is_plain_base(kind: type) -> bool:
    if kind in _BUILT_IN_BASES or kind.__module__ in _BASE_MODULES:
        return True
    file = getattr(sys.modules.get(kind.__module__), "__file__", None)
    is_generated = "__dataclass_fields__" in vars(kind) or "_fields" in vars(kind)
    is_known = file in RUN.files or is_generated or kind.__module__.startswith(_OWN_PACKAGE)
    # A package may give its own name to a class that is written in C.
    methods = (each for each in vars(kind).values() if type(each) in _METHODS_IN_C)
    is_in_c = any(each.__objclass__ is kind for each in methods) or kind.__flags__ & _IMMUTABLE
    is_followed = file not in RUN.files or all(map(_is_followed, _called_by_python(kind)))
    is_plain = "__del__" not in vars(kind) and not _has_renamed_constructor(kind)
    return is_known and is_followed and is_plain and not is_in_c


def _has_renamed_constructor(kind: type) -> bool:
    """Whether Python would run a constructor on a finished object, as an operator or a property."""
    own = [vars(kind)[name] for name in CONSTRUCTORS if name in vars(kind)]
    return sum(map(is_constructor, _called_by_python(kind))) > sum(map(is_constructor, own))


def is_constructor(function: object) -> bool:
    """Whether a value is a function that was defined as ``__init__`` or ``__post_init__``."""
    return type(function) is FunctionType and function.__code__.co_name in CONSTRUCTORS


def objects_being_made() -> set[int]:
    """The ids of the objects whose constructors are running. Even a frozen one may yet change."""
    found = set()
    frame: FrameType | None = sys._getframe(1)
    while frame:
        code = frame.f_code
        if code.co_name in CONSTRUCTORS and code.co_argcount and code.co_filename in RUN.files:
            found.add(id(frame.f_locals.get(code.co_varnames[0])))
        frame = frame.f_back
    return found


def _called_by_python(kind: type) -> Iterator[object]:
    """The functions of a class that Python calls itself, with no rewritten call in between."""
    for name, member in vars(kind).items():
        if isinstance(member, property):
            yield from (member.fget, member.fset, member.fdel)
        elif isinstance(member, cached_property):
            yield member.func
        elif name.startswith("__") and name.endswith("__") and name != "__doc__":
            is_wrapped = isinstance(member, staticmethod | classmethod)
            yield member.__func__ if is_wrapped else member


def _is_followed(function: Any) -> bool:
    """Whether a call can neither read nor keep anything that the symbolic run does not see."""
    if type(function) is attrgetter:  # beyond the object itself, it could meet a stand-in
        return not any("." in name or name.startswith("__") for name in function.__reduce__()[1])
    if type(function) is not FunctionType:
        is_of_object = any(function is each for each in vars(object).values())
        is_harmless = type(function) in _HARMLESS or is_of_object
        is_method = callable(function) or hasattr(function, "__get__")
        return is_harmless or function is GenericAlias or not is_method
    code, home = function.__code__, function.__globals__.get("__name__", "")
    if code.co_filename in RUN.files or home.startswith((_OWN_PACKAGE, "namedtuple_")):
        return True
    if "__wrapped__" in vars(function):
        return home in _WRITING_METHODS and _is_followed(vars(function)["__wrapped__"])
    is_of_attrs = code.co_filename.startswith("<attrs generated")
    return home in _WRITING_METHODS or is_generated(function) or is_of_attrs


def is_generated(function: Any) -> bool:
    """Whether `dataclasses` has written a function."""
    code = getattr(function, "__code__", None)
    if code is None or not code.co_qualname.startswith("__create_fn__."):
        return False
    return _GENERATED.match(code.co_filename) is not None


@once_per_class
def is_value_kind(kind: Any) -> bool:
    """Whether the objects of a kind are value objects."""
    if not isinstance(kind, type):
        return True
    if issubclass(kind, tuple | frozenset | MethodType | BuiltinMethodType | partial):
        return True
    options = vars(kind).get("__dataclass_params__")
    members = (each for base in kind.__mro__ for each in vars(base).values())
    has_state = issubclass(kind, dict) or any(isinstance(it, cached_property) for it in members)
    is_by_identity = any(map(_is_by_identity, (kind.__eq__, kind.__hash__)))
    return bool(options and options.frozen and options.eq) and not (has_state or is_by_identity)


def _is_by_identity(method: object) -> bool:
    """Whether a method is that of `object`, or the one that `classes` has put in its place."""
    is_replaced = getattr(method, "__module__", None) == f"{_OWN_PACKAGE}.classes"
    return is_replaced or type(method) is WrapperDescriptorType


def has_identity(kind: Any) -> bool:
    """Whether the objects of a kind never change, and yet ``==`` tells two alike ones apart."""
    return kind is partial or type(kind) is Closure


def is_callable_kind(kind: Any) -> bool:
    """Whether a kind is that of functions or methods, which do not equal their deep copies."""
    return kind is MethodType or kind is BuiltinMethodType or has_identity(kind)


@once_per_class
def slots_of(kind: type) -> dict[str, MemberDescriptorType]:
    """The slots of a class and its bases, by name."""
    bases = [base for base in reversed(kind.__mro__) if base is not SimpleNamespace]
    members = (each for base in bases for each in vars(base).items())
    return {name: it for name, it in members if type(it) is MemberDescriptorType}


def indexed_dict() -> Any:
    """The class `python_containers.IndexedDict`, as it was rewritten; None before any code was."""
    return RUN.models and RUN.models.IndexedDict


def _attributes_of(thing: Any) -> dict[str, Any] | None:
    """The attributes that an instance itself has; None if a slot hides one."""
    kind = type(thing)
    found = dict(object.__getattribute__(thing, "__dict__")) if kind.__dictoffset__ else {}
    for name, slot in slots_of(kind).items():
        if name in found:
            return None
        with suppress(AttributeError):
            found[name] = slot.__get__(thing)
    return found


def contents(thing: Any) -> Contents | None:
    """The parts of an object; None if it has none, or hides some."""
    kind = type(thing)
    if kind is dict:
        return Contents(dict, tuple(thing), tuple(thing.values()))
    if kind in (tuple, list, deque):
        return Contents(kind, (), tuple(thing)) if getattr(thing, "maxlen", None) is None else None
    if kind in (set, frozenset):
        return Contents(kind, tuple(thing), ())
    if issubclass(kind, ListStore):
        return Contents(thing.kind, (), tuple(thing.parts))
    if kind in _CALLABLES:
        return _CALLABLES[kind](thing)
    return _of_instance(kind, thing) if is_transparent(kind) and kind is not object else None


def _of_instance(kind: type, thing: Any) -> Contents | None:
    if (attributes := _attributes_of(thing)) is None:
        return None
    if issubclass(kind, tuple):
        return None if attributes else Contents(kind, (), tuple(tuple.__iter__(thing)))
    if issubclass(kind, dict):
        items = dict(
            OrderedDict.items(thing) if issubclass(kind, OrderedDict) else dict.items(thing)
        )
        names = [*map(Attribute, attributes)]
        if not items.keys().isdisjoint(names):  # a tuple equals an `Attribute`
            return None
        return Contents(kind, (*items, *names), (*items.values(), *attributes.values()))
    return Contents(kind, tuple(attributes), tuple(attributes.values()))


def _of_cell(cell: CellType) -> Contents:
    try:
        return Contents(CellType, (), (cell.cell_contents,))
    except ValueError:  # its variable has no value
        return Contents(CellType, (), ())


def _of_function(function: FunctionType) -> Contents:
    values = function.__defaults__, function.__kwdefaults__, *(function.__closure__ or ())
    return Contents(Closure(function.__code__, Constant(function.__globals__)), (), values)


def _of_built_in_method(method: Any) -> Contents | None:
    owner, name = method.__self__, method.__name__
    if not isinstance(owner, dict | set | list | deque):
        return None
    own = getattr(type(owner), name, None)  # `super` may have given another one
    is_own = type(own) is MethodDescriptorType and own.__get__(owner) == method
    return Contents(BuiltinMethodType, (name,), (owner,)) if is_own else None


def _of_method(method: MethodType) -> Contents | None:
    if issubclass(type(method.__self__), ListStore):  # as a real list has it
        return Contents(BuiltinMethodType, (method.__name__,), (method.__self__,))
    if is_value_kind(type(method.__self__)):  # ``==`` would show the identity of that object
        return None
    return Contents(MethodType, (), (method.__func__, method.__self__))


def parts_of_error(error: BaseException) -> list[Any]:
    """All that an exception holds, also through its causes, but for exceptions and tracebacks."""
    errors, parts = [error], []
    for each in errors:
        own, arguments = vars(each), vars(BaseException)["args"].__get__(each)
        named = (value for name, value in own.items() if name not in _MARKS)
        others = (it for it in gc.get_referents(each) if it is not own and it is not arguments)
        for part in (*arguments, *named, *others):
            if not issubclass(type(part), BaseException | TracebackType):
                parts.append(part)
            elif type(part) is not TracebackType and id(part) not in map(id, errors):
                errors.append(part)
    return parts


_CALLABLES: dict[type, Callable[[Any], Contents | None]] = {
    CellType: _of_cell,
    FunctionType: _of_function,
    BuiltinMethodType: _of_built_in_method,
    MethodType: _of_method,
    partial: lambda it: Contents(partial, (), (it.func, it.args, it.keywords)),
}
