"""Decides what a call in rewritten code runs: the function itself, a model of it, or nothing.

Rewritten code may call rewritten code, and what `library` lists. Every other call is refused, so
no code that the prover has not seen can read a stand-in, a clock or a file.
"""

from __future__ import annotations

import dataclasses
import logging
import operator
import os
import re
import sys
from collections import deque
from collections.abc import Callable, KeysView, ValuesView
from enum import Enum
from functools import _lru_cache_wrapper, cache, cached_property, partial
from inspect import CO_VARARGS
from types import (
    BuiltinFunctionType,
    FunctionType,
    GenericAlias,
    MappingProxyType,
    MethodDescriptorType,
    MethodType,
    MethodWrapperType,
    ModuleType,
    WrapperDescriptorType,
)
from typing import Any, NoReturn, get_origin

from model_check.proof.symbolic import library, texts
from model_check.proof.symbolic.branches import Snapshot
from model_check.proof.symbolic.descriptions import Constant, Rows
from model_check.proof.symbolic.encodings import BYTES, Encoded
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import is_constant
from model_check.proof.symbolic.iteration import PRODUCER, as_generated, require_restorable
from model_check.proof.symbolic.lists import sequence
from model_check.proof.symbolic.objects import is_transparent, is_value_kind
from model_check.proof.symbolic.operations import (
    MISSING,
    identical,
    is_known_key,
    is_stand_in,
    key_among,
    wrapped,
)
from model_check.proof.symbolic.stand_ins import MUTATING_METHODS, Unknown
from model_check.proof.symbolic.subsets import real

_OWN_FOLDER = os.path.dirname(__file__)
_DELEGATING_MODULES = ("collections", "collections.abc", "functools", "contextlib", "enum", "abc")
"""Their functions in Python only pass values on to the user's code, or to operators."""
_CONTAINERS = (
    dict,
    set,
    frozenset,
    list,
    tuple,
    deque,
    range,
    MappingProxyType,
    KeysView,
    ValuesView,
)
_LOGGING = frozenset({"debug", "info", "warning", "warn", "error", "exception", "critical", "log"})
_GENERATED = re.compile(r"<string>|<attrs generated")


def callee(function: Any) -> Any:
    """What to call in place of a function."""
    kind = type(function)
    own = function.__func__ if kind is MethodType else function
    if type(own) is FunctionType:
        code = own.__code__
        if code.co_filename in RUN.files:
            return partial(_generator, function) if PRODUCER in code.co_varnames else function
        if code.co_filename.startswith(_OWN_FOLDER):
            return function
    if is_stand_in(function):
        return function
    if kind is partial:
        return partial(callee(function.func), *function.args, **function.keywords)
    if type(getattr(kind, "__call__", None)) is FunctionType and is_transparent(kind):  # noqa: B004
        return callee(function.__call__)
    return _of_library(function)


def call_with_items(function: Any, /, *items: Any, **keywords: Any) -> Any:
    """A call with ``*``, whose arguments are `ListStore.items`. Any number of them can only go to
    the ``*`` parameter of a rewritten function."""
    kinds = [*map(type, items)]
    if Rows not in kinds:
        return function(*items, **keywords)
    is_method = type(function) is MethodType
    own = function.__func__ if is_method else function
    takes_rows = (
        _is_rewritten(own)
        and own.__code__.co_name != "<lambda>"
        and own.__code__.co_flags & CO_VARARGS
        and own.__code__.co_argcount <= is_method + kinds.index(Rows)
    )
    return function(*(items if takes_rows else sequence([*items], tuple)), **keywords)


def _generator(function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
    return as_generated(function(*arguments, **keywords))


def _modelled(function: Any, model: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a model. If it lacks a parameter, that is no error for the user's code to catch."""
    try:
        return as_generated(model(*arguments, **keywords))
    except TypeError as error:
        if error.__traceback__ and error.__traceback__.tb_next:  # the model has begun to run
            raise
        what = f"`{function.__name__}` with these arguments"
        RUN.refuse(what, "Call it in its plainest form.")


def _of_library(function: Any) -> Any:
    if type(function).__hash__ is not None and (model := library.models().get(function)):
        return partial(_modelled, function, model)
    if not callable(function) or any(function is each for each in library.TRANSPARENT):
        return function
    if isinstance(function, GenericAlias) or isinstance(get_origin(function), type):
        return callee(get_origin(function))
    if isinstance(function, type):
        return _of_class(function)
    if isinstance(function, operator.attrgetter | operator.itemgetter):
        return function
    if isinstance(function, _lru_cache_wrapper):
        return partial(_cached, function)
    if isinstance(function, MethodDescriptorType | WrapperDescriptorType):
        return lambda own, *others, **named: callee(
            getattr(real(own), function.__name__) if is_stand_in(own) else function.__get__(own)
        )(*others, **named)
    return _of_function(function)


def _of_function(function: Any) -> Any:
    """The replacement of a function or a bound method that is not rewritten."""
    owner = getattr(function, "__self__", None)
    if isinstance(owner, logging.Logger):
        return _of_logger(function)
    is_built_in = isinstance(function, BuiltinFunctionType | MethodWrapperType)
    if is_built_in and owner is not None and not isinstance(owner, ModuleType):
        return _of_method(function, owner)
    module = getattr(function, "__module__", None)
    if module in library.PURE_MODULES:
        return partial(library.on_known_values, function)
    if module in library.UNFOLLOWED_MODULES:
        return library.unfollowed
    names = getattr(function, "__globals__", {})
    is_of_dataclass = getattr(function, "__name__", "") in ("__init__", "__eq__") and _is_generated(
        function
    )
    if names.get("__name__") in _DELEGATING_MODULES or is_of_dataclass:
        if owner is not None and function.__name__ in MUTATING_METHODS:
            RUN.require_writable(owner)
        return partial(_natively, function)
    return _refuse(function)


def _is_generated(function: Any) -> bool:
    """Whether `dataclasses` has written a function."""
    code = getattr(function, "__code__", None)
    return bool(
        code
        and code.co_qualname.startswith("__create_fn__.")
        and _GENERATED.match(code.co_filename)
    )


def _natively(function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
    return as_generated(function(*arguments, **keywords))


def _of_logger(method: Any) -> Any:
    if method.__name__ in _LOGGING:
        RUN.assumptions["Logging changes nothing that a server reads."] = None
        return texts.show
    if method.__name__ == "isEnabledFor":
        return lambda _: RUN.guess()
    return method if method.__name__ in ("getChild", "setLevel") else _refuse(method)


def _of_method(method: Any, owner: Any) -> Any:
    """The replacement of a method that is written in C."""
    name = method.__name__
    if name in ("__setattr__", "__delattr__"):
        return partial(library.models()[getattr(object, name)], owner)
    if name == "fromkeys":
        return lambda keys, *value: method(RUN.models.to_list(keys), *value)
    if isinstance(owner, _CONTAINERS):
        return partial(_on_container, method, owner)
    if isinstance(owner, str) and name in ("format", "join"):
        return partial(_joined if name == "join" else _formatted, owner)
    if name == "encode" and type(owner) is str and owner in RUN.sampled_texts:
        return lambda *_, **__: Encoded(BYTES, Constant(owner))
    if isinstance(owner, str | bytes | int | float | re.Pattern):
        return partial(library.on_known_values, method)
    is_of_object = name in (
        "__init__",
        "__init_subclass__",
        "__getattribute__",
        "__new__",
        "__eq__",
    )
    is_known = isinstance(owner, BaseException | type) or is_transparent(type(owner))
    return method if is_of_object and is_known else _refuse(method)


def _formatted(template: str, /, *values: Any, **named: Any) -> Any:
    def make(*own: Any) -> str:
        return template.format(
            *own[: len(values)], **dict(zip(named, own[len(values) :], strict=True))
        )

    return texts.text_from(make, *values, *named.values())


def _joined(separator: str, parts: Any) -> Any:
    values = Unknown(list) if type(parts) is Unknown else RUN.models.to_list(parts)
    if type(values) is Unknown:
        return Unknown(str)
    if not values.is_known:
        texts.require_strings(values.items)
        return Unknown(str)
    return texts.text_from(lambda *own: separator.join(own), *values)


def _on_container(method: Any, owner: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a method of a real container. It only hashes and compares what it gets."""
    name = method.__name__
    if name in MUTATING_METHODS:
        RUN.require_writable(owner)
    if name == "sort":
        owner[:] = RUN.models.sorted_list(owner, **keywords)
        return None
    given = [as_generated(each) for each in arguments]
    if name in ("update", "extend", "union", "intersection", "difference", "__init__"):
        given = [real(each) for each in given]
        for each in given:
            require_restorable(each)
    is_lookup = name in ("get", "pop", "discard") and isinstance(owner, dict | set)
    if is_lookup and given and not is_known_key(given[0]):
        given[0] = key_among(owner, given[0])
        if given[0] is MISSING and name == "pop" and len(given) == 1:
            raise KeyError(arguments[0])
    result = method(*given, **keywords)
    return wrapped(result) if name == "copy" and isinstance(owner, list) else result


def _cached(function: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a function with `functools.cache`. Its result may be that of an earlier call, which is
    the same only if the arguments determine it."""
    was_exact, RUN.path.is_exact = RUN.path.is_exact, True
    is_known = is_constant((*arguments, *keywords.values()))
    result = callee(function.__wrapped__)(*arguments, **keywords) if is_known else MISSING
    if not (is_known and RUN.path.is_exact and is_constant(result)):
        RUN.refuse(f"a cache on {function.__qualname__}", "Remove the cache.")
    RUN.path.is_exact = was_exact
    return result


def _of_class(kind: type) -> Any:
    if issubclass(kind, Enum):
        return lambda value: kind(_member_value(kind, value))
    if issubclass(kind, BaseException):
        return kind
    if not is_transparent(kind) or (
        type(kind).__call__ is not type.__call__ and not _is_rewritten(type(kind).__call__)
    ):
        return _refuse(kind)
    prepare_class(kind)
    return kind


def _is_rewritten(function: Any) -> bool:
    return type(function) is FunctionType and function.__code__.co_filename in RUN.files


def _member_value(kind: Any, value: Any) -> Any:
    if not is_stand_in(value):
        return value
    found = key_among([each.value for each in kind], value)
    if found is MISSING:
        raise ValueError(f"the value is not a valid {kind.__name__}")
    return found


@cache
def prepare_class(kind: type) -> None:
    """Redirect the calls that Python makes for a class without any rewritten code in between."""
    for base in kind.__mro__:
        own = vars(base)
        if _is_rewritten(own.get("__len__")) and not hasattr(base, "__bool__"):
            base.__bool__ = _is_filled  # type: ignore[attr-defined]
        if base is kind and kind.__eq__ is object.__eq__ and _is_users(kind):
            _compare_by_identity(kind)
        for member in own.values():
            if type(member) is cached_property and _is_rewritten(member.func):
                member.func = partial(_cached_value, member.func)
        if dataclasses.is_dataclass(base) and _is_generated(own.get("__init__")):
            factories = [each.default_factory for each in dataclasses.fields(base)]
            for cell in own["__init__"].__closure__ or ():
                if any(cell.cell_contents is it is not dataclasses.MISSING for it in factories):
                    cell.cell_contents = partial(RUN.models.called, cell.cell_contents)


def _cached_value(function: Any, thing: object) -> Any:
    """Compute a `cached_property`, which Python stores even in an object that must not change."""
    value = function(thing)
    if RUN.is_on and not is_constant(value):
        if id(thing) in RUN.shared:
            RUN.require_writable(thing)
        elif (id(thing) in RUN.frozen or is_value_kind(type(thing))) and Snapshot(value).objects:
            RUN.refuse("a mutable object in the cache of a frozen one", "Use `property`.")
    return value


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


def _is_filled(thing: Any) -> bool:
    """The truth of an object that has only ``__len__``, whose result Python wants as an integer."""
    return bool(type(thing).__len__(thing) != 0)


def _refuse(function: Any) -> Callable[..., NoReturn]:
    module = getattr(function, "__module__", None)
    name = getattr(function, "__qualname__", type(function).__qualname__)
    full_name = name if module in (None, "builtins") else f"{module}.{name}"
    if isinstance(function, type) and issubclass(function, list | set | int | str | deque):
        remedy = "Let the class keep such a value in an attribute, instead of inheriting from it."
    else:
        remedy = (
            "The proof follows only Python code outside the standard library, and the functions "
            "that the manual lists. Let the adapter replace this one by plain Python."
        )
    return lambda *_, **__: RUN.refuse(f"a call of `{full_name}`", remedy)
