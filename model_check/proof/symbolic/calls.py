"""Decides what a call in rewritten code runs: the function itself, a model of it, or nothing.

Rewritten code may call rewritten code, and what `library` lists. Every other call is refused, so
no code that the prover has not seen can read a stand-in, a clock or a file.
"""

import dataclasses
import operator
import os
import re
from abc import ABCMeta
from collections import OrderedDict
from collections.abc import Callable
from enum import EnumType
from functools import _lru_cache_wrapper, cache, partial, reduce
from inspect import CO_VARARGS, signature
from types import (
    BuiltinFunctionType,
    FunctionType,
    GenericAlias,
    MethodDescriptorType,
    MethodType,
    MethodWrapperType,
    ModuleType,
    SimpleNamespace,
    WrapperDescriptorType,
)
from typing import Any, NewType, is_typeddict

from model_check.proof.symbolic import environment, library, methods, texts
from model_check.proof.symbolic.classes import REWRITTEN, is_rewritten, prepare_class
from model_check.proof.symbolic.descriptions import AnyOrder, Constant, Rows
from model_check.proof.symbolic.encodings import BYTES, Encoded
from model_check.proof.symbolic.enums import member_of
from model_check.proof.symbolic.environment import Source
from model_check.proof.symbolic.errors import real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import copy_described, is_constant
from model_check.proof.symbolic.identities import identical
from model_check.proof.symbolic.iteration import PRODUCER, as_generated, require_restorable
from model_check.proof.symbolic.keys import MISSING
from model_check.proof.symbolic.lists import sequence
from model_check.proof.symbolic.objects import is_constructor, is_generated, is_transparent
from model_check.proof.symbolic.operations import (
    attribute,
    attributes,
    is_stand_in,
    item,
    require_changeable,
    spliced,
    uncalled,
    wrapped,
)
from model_check.proof.symbolic.orders import refuse_order, require_order, require_ordered_items
from model_check.proof.symbolic.own_operators import is_of_library, special_method
from model_check.proof.symbolic.primitives import refuse_arguments
from model_check.proof.symbolic.refused_calls import RefusedCall, refused
from model_check.proof.symbolic.scalars import decided
from model_check.proof.symbolic.unknown_methods import codec_of

_OWN_FOLDER = os.path.dirname(__file__)
_OBJECT_METHODS = ("__init__", "__getattribute__", "__new__", "__eq__")
_SPECIAL_OF_SCALARS = re.compile(r"__(contains|eq|ge|getitem|gt|le|len|lt|ne|repr|str)__")
_METACLASSES = (type, ABCMeta, EnumType)
_COLLECTING = (dict, tuple, SimpleNamespace)
_TRANSPARENT = frozenset(map(id, library.TRANSPARENT))
_OF_NAMED_TUPLES = tuple(f"namedtuple.<locals>.{it}" for it in ("_asdict", "_make", "_replace"))


def callee(function: Any) -> Any:
    """What to call in place of a function."""
    if is_constructor(function):
        return partial(_constructing, function)
    if type(function) is MethodType and is_constructor(function.__func__):
        require_changeable(RUN.require_writable(function.__self__))
    return _replacement(function)


def _constructing(constructor: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a constructor by its class, as in ``Base.__init__(self)``."""
    for thing in arguments[:1] or keywords.values():
        require_changeable(RUN.require_writable(thing))
    return real_call(_replacement(constructor), *arguments, **keywords)


def _replacement(function: Any) -> Any:
    kind = type(function)
    own = function.__func__ if kind is MethodType else function
    if type(own) is FunctionType:
        code = own.__code__
        if id(code) in REWRITTEN:
            # Only a dict or a set may see the hash of a text.
            own = refused(function) if code.co_name == "__hash__" else function
            return partial(_generator, own) if PRODUCER in code.co_varnames else own
        # The methods that `environment` gives to `random.Random` draw real numbers.
        if code.co_filename.startswith(_OWN_FOLDER) and code.co_filename != environment.__file__:
            return function
        if function is dataclasses.replace:
            return _replaced
    is_built_in = kind is BuiltinFunctionType and type(function.__self__) is ModuleType
    if is_built_in or kind in _METACLASSES:
        return _of_global(function)
    if is_stand_in(function):
        return function
    if kind is Source:
        return _of_library(function)
    if kind is partial:
        return partial(callee(function.func), *function.args, **function.keywords)
    if callable(function) and type(kind.__call__) is FunctionType and is_transparent(kind):
        return callee(special_method(function, "__call__"))
    return _of_library(function)


def require_followed(kind: Any) -> Any:
    """A class that is about to get an object, but not by a call in rewritten code."""
    if type(maker := callee(kind)) is RefusedCall:
        RUN.refuse(maker.what, maker.remedy)
    return kind


def class_of(value: Any) -> Any:
    """The attribute ``__class__``, which a class of the user's may define."""
    kind = library.models()[type](value)
    return real_call(getattr, value, "__class__") if kind is type(value) else kind


def call_with_all(function: Any, values: Any, /, **keywords: Any) -> Any:
    """A call whose only positional argument has a ``*``."""
    if type(values) is tuple:
        return real_call(function, *values, **keywords)
    return call_with_items(function, *spliced(values), **keywords)


def call_with_items(function: Any, /, *items: Any, **keywords: Any) -> Any:
    """A call with ``*``, whose arguments are `ListStore.items`. Any number of them can only go to
    the ``*`` parameter of a rewritten function."""
    kinds = [*map(type, items)]
    if AnyOrder in kinds:
        refuse_order()
    if Rows not in kinds:
        return real_call(function, *items, **keywords)
    wrapper = (function.func, len(function.args)) if type(function) is partial else None
    own = function.args[-1] if wrapper in ((_modelled, 2), (_generator, 1)) else function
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
    if keywords and not _takes(function, *keywords):
        refuse_arguments(function.__name__)
    try:
        return as_generated(model(*arguments, **keywords))
    except TypeError as error:
        if error.__traceback__ and error.__traceback__.tb_next:  # the model has begun to run
            raise
        refuse_arguments(function.__name__)


@cache
def _takes(function: Any, *keywords: str) -> bool:
    """Whether a function of the library takes these keywords. Its model may take further ones."""
    try:
        signature(function).bind_partial(**dict.fromkeys(keywords))
    except TypeError:
        return False
    except ValueError:  # Python does not tell its parameters
        is_conversion = function in (bytes, int, str, type, vars)
        return not is_conversion or {*keywords} <= {"base", "encoding", "errors"}
    return True


def _replaced(thing: Any, /, **changes: Any) -> Any:
    """`dataclasses.replace`, which calls the class of an object."""
    require_followed(type(thing))
    return real_call(dataclasses.replace, thing, **changes)


def _of_library(function: Any) -> Any:
    is_hashable = type(function).__hash__ is not None
    model = library.models().get(function) if is_hashable else None
    if model is not None:
        return partial(_modelled, function, model)
    if not callable(function) or id(function) in _TRANSPARENT:
        return function
    if type(function) is GenericAlias and function.__origin__ in library.models():
        return callee(function.__origin__)
    if isinstance(function, NewType):
        return function
    if issubclass(type(function), type):
        return _of_class(function)
    if isinstance(function, operator.attrgetter | operator.itemgetter):
        return partial(_got, function)
    if isinstance(function, _lru_cache_wrapper):
        return partial(_cached, function)
    if isinstance(function, MethodDescriptorType | WrapperDescriptorType):
        return partial(_unbound, function)
    if type(function) is MethodType:
        return partial(_of_bound(function.__func__), function.__self__)
    return _of_function(function)


_of_global = cache(_of_library)
"""`_of_library` for a class or a library's function, whose replacement never changes."""


def _of_bound(function: Any) -> Any:
    """The replacement of a bound method's function. An adapter may call ``_asdict`` for each entry
    of the log, so that of a named tuple's method is found only once."""
    is_known = type(function) is FunctionType and function.__code__.co_qualname in _OF_NAMED_TUPLES
    return _of_global(function) if is_known else callee(function)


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
    if not is_stand_in(owner):
        return callee(real_call(method.__get__, owner))(*arguments, **keywords)
    if owner.__class__ is not method.__objclass__:
        owner.refuse()
    return real_call(callee(attribute(owner, method.__name__)), *arguments, **keywords)


def _of_function(function: Any) -> Any:
    """The replacement of a function, or of a method in C, that `library` does not list."""
    owner = getattr(function, "__self__", None)
    is_built_in = isinstance(function, BuiltinFunctionType | MethodWrapperType)
    if is_built_in and owner is not None and not isinstance(owner, ModuleType):
        return _of_method(function, owner)
    if is_generated(function) and function.__name__ in ("__init__", "__eq__"):
        return partial(methods.natively, function)
    if type(function) is not FunctionType:
        return refused(function)
    origin = function.__globals__.get("__name__"), function.__code__.co_qualname
    if origin[0] == "collections" and origin[1] in _OF_NAMED_TUPLES:
        return partial(methods.natively, function)
    if origin == ("functools", "singledispatch.<locals>.wrapper"):
        return partial(_dispatched, function)
    is_manager = origin == ("contextlib", "contextmanager.<locals>.helper")
    return (
        function
        if is_manager and is_rewritten(vars(function)["__wrapped__"])
        else refused(function)
    )


def _dispatched(function: Any, value: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a function with `functools.singledispatch`."""
    own = function.dispatch(class_of(value))
    return RUN.models.called(own, value, *arguments, **keywords)


def _of_method(method: Any, owner: Any) -> Any:
    """The replacement of a method that is written in C."""
    name = method.__name__
    if name in ("__setattr__", "__delattr__"):
        return partial(library.models()[getattr(object, name)], owner)
    if name == "__subclasses__":
        return lambda: wrapped(method())
    if name == "fromkeys" and owner in (dict, OrderedDict):
        return partial(_from_keys, owner)
    if function := methods.unbound(method):
        return partial(methods.on_container, function, owner)
    if isinstance(owner, str) and name in ("format", "join"):
        return partial(texts.joined if name == "join" else texts.by_template, owner)
    if name == "encode" and type(owner) is str and owner in RUN.sampled_texts:
        return partial(_encoded_command, owner)
    is_pure = name != "format_map" and (name[0] != "_" or _SPECIAL_OF_SCALARS.fullmatch(name))
    if is_pure and isinstance(owner, str | bytes | int | float | re.Pattern | re.Match):
        return partial(library.on_known_values, method)
    return _of_object(method, owner) if name in _OBJECT_METHODS else refused(method)


def _of_object(method: Any, owner: Any) -> Any:
    """The replacement of a method that a class of the user's may inherit, and reach by `super`."""
    kind = owner if isinstance(owner, type) else type(owner)
    if is_stand_in(owner) or not (issubclass(kind, BaseException) or is_transparent(kind)):
        return refused(method)
    match method.__name__:
        case "__new__":
            return partial(_new, method)
        case "__init__":
            RUN.require_writable(owner)
            return partial(_collecting, method) if issubclass(kind, _COLLECTING) else method
        case "__eq__" if method.__objclass__ is object:
            return lambda other, /: identical(owner, other) or NotImplemented
        case "__eq__":
            return lambda other, /: other.refuse() if is_stand_in(other) else method(other)
        case _ if is_of_library(kind) or not is_transparent(kind):
            return refused(method)
        case _:
            return lambda name: (
                attributes(owner) if name == "__dict__" else uncalled(real_call(method, name))
            )


def _new(method: Any, kind: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a ``__new__`` that is written in C."""
    return _collecting(method, require_followed(kind), *arguments, **keywords)


def _collecting(function: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a constructor that may go through its arguments in C."""
    for each in arguments:
        require_restorable(require_order(each))
        require_ordered_items(each)
    return real_call(function, *arguments, **keywords)


def _from_keys(kind: type, keys: Any, value: Any = None, /) -> Any:
    """`dict.fromkeys`."""
    return library.models()[kind](RUN.models.paired_with(keys, value))


def _encoded_command(command: str, /, *codec: Any, **options: Any) -> Encoded:
    """In a random run, a command is encoded as the unknown that it stands for would be."""
    codec_of(*codec, **options)
    return Encoded(BYTES, Constant(command))


def _cached(function: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a function with `functools.cache`. Its result may be that of an earlier call, which is
    the same only if the arguments determine it."""
    was_exact, RUN.path.is_exact = RUN.path.is_exact, True
    is_known = is_constant((*arguments, *keywords.values()))
    result = callee(function.__wrapped__)(*arguments, **keywords) if is_known else MISSING
    if not (is_known and RUN.path.is_exact and is_constant(result)):
        RUN.refuse(f"a cache on {function.__qualname__}", "Remove the cache.")
    with RUN.plainly():  # the cache may hold a result from before the module's last statement
        kept = function(*arguments, **keywords)
    use = function.cache_info()  # a full cache may have dropped such a result
    if use.currsize == use.maxsize or copy_described(kept) != copy_described(result):
        RUN.refuse(f"a stale or full cache on {function.__qualname__}", "Remove the cache.")
    RUN.path.is_exact = was_exact
    return result


def _of_class(kind: type) -> Any:
    if type(kind) is EnumType:
        return partial(member_of, kind)
    # The prover itself reads such attributes as ``__class__``, which must run no code.
    is_disguised = any("__class__" in vars(it) and not is_of_library(it) for it in kind.__mro__)
    if is_disguised or type(kind.__getattribute__) is FunctionType:
        return refused(kind)
    if issubclass(kind, BaseException):
        if hasattr(kind, "__del__") or any(vars(it).get("__slots__") for it in kind.__mro__):
            return refused(kind)  # only the `args` and the `__dict__` of an exception are followed
        if dataclasses.is_dataclass(kind):
            prepare_class(kind)
        return _os_error if kind is OSError else kind
    if is_typeddict(kind):
        return callee(dict)
    maker: object = type(kind).__call__
    is_made_plainly = maker is type.__call__ or is_rewritten(maker)
    if not (is_transparent(kind) and is_made_plainly):
        return refused(kind)
    prepare_class(kind)
    is_collecting = issubclass(kind, _COLLECTING) and not hasattr(kind, "_fields")
    return partial(_collecting, kind) if is_collecting else kind


def _os_error(*arguments: Any) -> OSError:
    """An `OSError`. The number before its text chooses its class."""
    return OSError(decided(arguments[0]), *arguments[1:]) if arguments[1:] else OSError(*arguments)
