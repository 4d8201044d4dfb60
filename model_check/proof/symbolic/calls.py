"""Decides what a call in rewritten code runs: the function itself, a model of it, or nothing.

Rewritten code may call rewritten code, and what `library` lists. Every other call is refused, so
no code that the prover has not seen can read a stand-in, a clock or a file.
"""

import operator
import os
import re
import sys
from collections import OrderedDict, deque
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, EnumType, Flag
from functools import _lru_cache_wrapper, partial, reduce
from inspect import CO_VARARGS
from types import (
    BuiltinFunctionType,
    FunctionType,
    GenericAlias,
    MethodDescriptorType,
    MethodType,
    MethodWrapperType,
    ModuleType,
    WrapperDescriptorType,
)
from typing import Any, NewType, get_origin, is_typeddict

from model_check.proof.symbolic import environment, library, methods, texts
from model_check.proof.symbolic.classes import is_rewritten, prepare_class
from model_check.proof.symbolic.descriptions import AnyOrder, Constant, Rows
from model_check.proof.symbolic.encodings import BYTES, Encoded
from model_check.proof.symbolic.environment import Source
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import copy_described, is_constant
from model_check.proof.symbolic.iteration import PRODUCER, as_generated
from model_check.proof.symbolic.keys import MISSING, key_among
from model_check.proof.symbolic.lists import sequence
from model_check.proof.symbolic.objects import is_constructor, is_generated, is_transparent
from model_check.proof.symbolic.operations import (
    attribute,
    attributes,
    is_stand_in,
    item,
    require_changeable,
    wrapped,
)
from model_check.proof.symbolic.orders import refuse_order
from model_check.proof.symbolic.scalars import Choice, decided
from model_check.proof.symbolic.unknown_methods import codec_of

_OWN_FOLDER = os.path.dirname(__file__)
_OBJECT_METHODS = ("__init__", "__init_subclass__", "__getattribute__", "__new__", "__eq__")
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
        if code.co_filename in RUN.files:
            return partial(_generator, function) if PRODUCER in code.co_varnames else function
        # The methods that `environment` gives to `random.Random` draw real numbers.
        if code.co_filename.startswith(_OWN_FOLDER) and code.co_filename != environment.__file__:
            return function
    if is_stand_in(function):
        return function
    if kind is Source:
        return _of_library(function)
    if kind is partial:
        return partial(callee(function.func), *function.args, **function.keywords)
    if callable(function) and type(kind.__call__) is FunctionType and is_transparent(kind):
        return callee(function.__call__)
    return _of_library(function)


def call_with_items(function: Any, /, *items: Any, **keywords: Any) -> Any:
    """A call with ``*``, whose arguments are `ListStore.items`. Any number of them can only go to
    the ``*`` parameter of a rewritten function."""
    kinds = [*map(type, items)]
    if AnyOrder in kinds:
        refuse_order()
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
    if type(function) is MethodType:
        return partial(callee(function.__func__), function.__self__)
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
        return _refuse(function)
    origin = function.__globals__.get("__name__"), function.__code__.co_qualname
    if origin[0] == "collections" and origin[1] in _OF_NAMED_TUPLES:
        return partial(methods.natively, function)
    if origin == ("functools", "singledispatch.<locals>.wrapper"):
        return partial(_dispatched, function)
    is_manager = origin == ("contextlib", "contextmanager.<locals>.helper")
    return (
        function
        if is_manager and is_rewritten(vars(function)["__wrapped__"])
        else _refuse(function)
    )


def _dispatched(function: Any, value: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a function with `functools.singledispatch`."""
    own = function.dispatch(library.models()[type](value))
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
    if (
        isinstance(owner, str | bytes | int | float | re.Pattern | re.Match)
        and name != "format_map"
    ):
        return partial(library.on_known_values, method)
    return _of_object(method, owner) if name in _OBJECT_METHODS else _refuse(method)


def _of_object(method: Any, owner: Any) -> Any:
    """The replacement of a method that a class of the user's may inherit, and reach by `super`."""
    kind = owner if isinstance(owner, type) else type(owner)
    if is_stand_in(owner) or not (issubclass(kind, BaseException) or is_transparent(kind)):
        return _refuse(method)
    if method.__name__ == "__init__":
        RUN.require_writable(owner)
    if method.__name__ == "__getattribute__":
        return lambda name: attributes(owner) if name == "__dict__" else real_call(method, name)
    return method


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
    if copy_described(kept) != copy_described(result):
        RUN.refuse(f"a stale cache on {function.__qualname__}", "Remove the cache.")
    RUN.path.is_exact = was_exact
    return result


def _of_class(kind: type) -> Any:
    if type(kind) is EnumType:
        return partial(_member, kind)
    if issubclass(kind, BaseException) and not hasattr(kind, "__del__"):
        return _os_error if kind is OSError else kind
    if is_typeddict(kind):
        return callee(dict)
    maker: object = type(kind).__call__
    is_made_plainly = maker is type.__call__ or is_rewritten(maker)
    if not (is_transparent(kind) and is_made_plainly):
        return _refuse(kind)
    prepare_class(kind)
    return kind


def _os_error(*arguments: Any) -> OSError:
    """An `OSError`. The number before its text chooses its class."""
    return OSError(decided(arguments[0]), *arguments[1:]) if arguments[1:] else OSError(*arguments)


def _member(kind: Any, value: Any) -> Any:
    """Call an `Enum`."""
    if type(value) is Choice:
        value = value.decided()
    if is_stand_in(value) and not issubclass(kind, Flag):
        _require_no_aliases(kind)
    found = key_among([each._value_ for each in kind], value) if is_stand_in(value) else value
    if found is not MISSING:
        return real_call(kind, found)
    if kind._missing_.__func__ is not vars(Enum)["_missing_"].__func__:
        return real_call(kind, decided(value))
    raise deliberate(ValueError(f"the value is not a valid {kind.__name__}"))


def _require_no_aliases(kind: Any) -> None:
    """Refuse an `Enum` that finds its members by other values than their own."""
    known = [(id(value), id(member)) for value, member in kind._value2member_map_.items()]
    if kind._unhashable_values_ or known != [(id(each._value_), id(each)) for each in kind]:
        RUN.refuse(f"a search of {kind.__name__}, which has further values", "Use a dict for them.")


@dataclass(frozen=True, slots=True)
class RefusedCall:
    """Takes the place of a function that the symbolic run cannot follow."""

    function: Any
    what: str
    remedy: str

    def __call__(self, /, *arguments: Any, **keywords: Any) -> Any:
        """Refuse. If refusals are only noted, run the function, to reach the code behind it."""
        RUN.refuse_or_note(self.what, self.remedy)
        if not is_constant((*arguments, *keywords.values())):
            RUN.refuse(self.what, self.remedy)
        with RUN.plainly():
            return wrapped(real_call(self.function, *arguments, **keywords))


def _refuse(function: Any) -> RefusedCall:
    module = getattr(function, "__module__", None)
    name = getattr(function, "__qualname__", type(function).__qualname__)
    full_name = name if module in (None, "builtins") else f"{module}.{name}"
    if isinstance(function, type) and issubclass(function, list | set | int | str | deque):
        remedy = "Let the class keep such a value in an attribute, instead of inheriting from it."
    elif getattr(sys.modules.get(module or ""), "__file__", None) in RUN.files:
        remedy = (
            "Let the class inherit only from plain classes, and have no `__del__`. Write each of "
            "its properties and special methods as a plain function, without `functools.cache`."
        )
    else:
        remedy = (
            "The proof follows only Python code outside the standard library, and the functions "
            "that the manual lists. Let the adapter replace this one by plain Python."
        )
    return RefusedCall(function, f"a call of `{full_name}`", remedy)
