"""Decides what a call in rewritten code runs: the function itself, a model of it, or nothing.

Rewritten code may call rewritten code, and what `library` lists. Every other call is refused, so
no code that the prover has not seen can read a stand-in, a clock or a file.
"""

import logging
import operator
import os
import re
from collections import deque
from collections.abc import Callable, KeysView, ValuesView
from enum import Enum
from functools import _lru_cache_wrapper, partial, reduce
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
from typing import Any, NewType, NoReturn, get_origin, is_typeddict

from model_check.proof.symbolic import library, texts
from model_check.proof.symbolic.classes import is_generated, is_rewritten, prepare_class
from model_check.proof.symbolic.descriptions import Constant, Rows
from model_check.proof.symbolic.encodings import BYTES, Encoded
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import is_constant
from model_check.proof.symbolic.iteration import PRODUCER, as_generated, require_restorable
from model_check.proof.symbolic.lists import sequence
from model_check.proof.symbolic.objects import is_transparent
from model_check.proof.symbolic.operations import (
    MISSING,
    is_known_key,
    is_stand_in,
    item,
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
_OBJECT_METHODS = ("__init__", "__init_subclass__", "__getattribute__", "__new__", "__eq__")
_TAKING_ITERABLES = ("update", "extend", "union", "intersection", "difference", "__init__")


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
    if callable(function) and type(kind.__call__) is FunctionType and is_transparent(kind):
        return callee(function.__call__)
    return _of_library(function)


def call_with_items(function: Any, /, *items: Any, **keywords: Any) -> Any:
    """A call with ``*``, whose arguments are `ListStore.items`. Any number of them can only go to
    the ``*`` parameter of a rewritten function."""
    kinds = [*map(type, items)]
    if Rows not in kinds:
        return real_call(function, *items, **keywords)
    is_wrapped = type(function) is partial and function.func in (_modelled, _generator)
    own = function.args[-1] if is_wrapped else function
    is_method = type(own) is MethodType
    own = own.__func__ if is_method else own
    takes_rows = (
        is_rewritten(own)
        and own.__code__.co_name != "<lambda>"
        and own.__code__.co_flags & CO_VARARGS
        and own.__code__.co_argcount <= is_method + kinds.index(Rows)
    )
    return real_call(function, *(items if takes_rows else sequence([*items], tuple)), **keywords)


def _generator(function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
    return as_generated(real_call(function, *arguments, **keywords))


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
    is_hashable = type(function).__hash__ is not None
    model = library.models().get(function) if is_hashable else None
    if model is not None:
        return partial(_modelled, function, model)
    if not callable(function) or any(function is each for each in library.TRANSPARENT):
        return function
    if isinstance(function, GenericAlias) or isinstance(get_origin(function), type):
        return callee(get_origin(function))
    if isinstance(function, NewType):
        return function
    if isinstance(function, type):
        return _of_class(function)
    if isinstance(function, operator.attrgetter | operator.itemgetter):
        return partial(_got, function)
    if isinstance(function, _lru_cache_wrapper):
        return partial(_cached, function)
    if isinstance(function, MethodDescriptorType | WrapperDescriptorType):
        return partial(_unbound, function)
    return _of_function(function)


def _got(getter: Any, thing: Any) -> Any:
    """Call an `operator.attrgetter` or `operator.itemgetter`."""
    _, keys = getter.__reduce__()
    if isinstance(getter, operator.itemgetter):
        values = [item(thing, key) for key in keys]
    else:
        values = [reduce(library.models()[getattr], key.split("."), thing) for key in keys]
    return values[0] if len(values) == 1 else tuple(values)


def _unbound(method: Any, owner: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a method that is written in C by its class, as in ``dict.get(owner, key)``."""
    bound = getattr(real(owner), method.__name__) if is_stand_in(owner) else method.__get__(owner)
    return callee(bound)(*arguments, **keywords)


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
    home = getattr(function, "__globals__", {}).get("__name__")
    is_of_dataclass = is_generated(function) and function.__name__ in ("__init__", "__eq__")
    if home in _DELEGATING_MODULES or is_of_dataclass:
        return partial(_natively, function)
    return _refuse(function)


def _natively(function: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a function that only passes values on."""
    if function.__name__ in MUTATING_METHODS:
        RUN.require_writable(function.__self__ if type(function) is MethodType else arguments[0])
    if function.__qualname__ == "_BaseExitStack.callback":
        arguments = tuple(callee(each) if callable(each) else each for each in arguments)
    return as_generated(real_call(function, *arguments, **keywords))


def _of_logger(method: Any) -> Any:
    if method.__name__ in _LOGGING:
        RUN.assumptions["Logging changes nothing that a server reads."] = None
        return texts.show
    if method.__name__ == "isEnabledFor":
        return lambda _: RUN.guess()
    is_configured = method.__name__ == "setLevel" and RUN.is_starting  # a step could read the level
    return method if is_configured or method.__name__ == "getChild" else _refuse(method)


def _of_method(method: Any, owner: Any) -> Any:
    """The replacement of a method that is written in C."""
    name = method.__name__
    if name in ("__setattr__", "__delattr__"):
        return partial(library.models()[getattr(object, name)], owner)
    if name == "__subclasses__":
        return lambda: wrapped(method())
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
    is_known = isinstance(owner, BaseException | type) or is_transparent(type(owner))
    return method if name in _OBJECT_METHODS and is_known else _refuse(method)


def _formatted(template: str, /, *values: Any, **named: Any) -> Any:
    def make(*own: Any) -> str:
        positional, others = own[: len(values)], own[len(values) :]
        return template.format(*positional, **dict(zip(named, others, strict=True)))

    return texts.text_from(make, *values, *named.values())


def _joined(separator: str, parts: Any) -> Any:
    if type(parts) is Unknown:
        return Unknown(str)
    values = RUN.models.to_list(parts)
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
    if name in _TAKING_ITERABLES:
        given = [real(each) for each in given]
    for each in given:
        require_restorable(each)
    is_lookup = name in ("get", "pop", "discard") and isinstance(owner, dict | set)
    if is_lookup and given and not is_known_key(given[0]):
        given[0] = key_among(owner, given[0])
        if given[0] is MISSING and name == "pop" and len(given) == 1:
            raise deliberate(KeyError(arguments[0]))
    result = real_call(method, *given, **keywords)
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
        return lambda value: real_call(kind, _member_value(kind, value))
    if issubclass(kind, BaseException):
        return kind
    if is_typeddict(kind):
        return callee(dict)
    maker: object = type(kind).__call__
    is_made_plainly = maker is type.__call__ or is_rewritten(maker)
    if not (is_transparent(kind) and is_made_plainly):
        return _refuse(kind)
    prepare_class(kind)
    return kind


def _member_value(kind: Any, value: Any) -> Any:
    if not is_stand_in(value):
        return value
    found = key_among([each.value for each in kind], value)
    if found is MISSING:
        raise deliberate(ValueError(f"the value is not a valid {kind.__name__}"))
    return found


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
