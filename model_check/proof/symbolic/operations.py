"""The operators of Python for which a stand-in's own methods are not asked, or do not suffice.

`rewriting` puts a call of one of these functions in the place of each such operator.
"""

import builtins
import dis
import operator
import os
import sys
from collections import Counter, OrderedDict, defaultdict, deque
from functools import cache, partial
from traceback import walk_stack
from types import (
    BuiltinMethodType,
    CodeType,
    FunctionType,
    GeneratorType,
    MappingProxyType,
    MethodType,
    MethodWrapperType,
)
from typing import Any

from model_check.proof.interpreter.terms import disjunction
from model_check.proof.symbolic.descriptions import ATOMS
from model_check.proof.symbolic.domains import CONTAINERS, SCALARS
from model_check.proof.symbolic.encodings import Encoded
from model_check.proof.symbolic.errors import deliberate, has_real_attribute, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import is_constant
from model_check.proof.symbolic.iteration import Generated, as_generated, require_restorable
from model_check.proof.symbolic.key_changes import note_removal
from model_check.proof.symbolic.keys import (
    MISSING,
    is_known_key,
    key_among,
    keys_of,
    require_plain_keys,
)
from model_check.proof.symbolic.lists import SymbolicList, plain_slice
from model_check.proof.symbolic.objects import CONSTRUCTORS, Model, is_transparent, is_value_kind
from model_check.proof.symbolic.orders import (
    container_of,
    require_order,
    require_ordered_items,
    require_plain_mapping,
)
from model_check.proof.symbolic.ranges import SymbolicRange, as_symbolic
from model_check.proof.symbolic.scalars import Choice, Number, decided, machine_integer, number
from model_check.proof.symbolic.stand_ins import StandIn, Store, Unknown
from model_check.proof.symbolic.subsets import SymbolicSubset, real, undecided
from model_check.proof.symbolic.unknown_containers import UnknownContainer, View
from model_check.proof.symbolic.unknown_methods import contains, element
from model_check.proof.symbolic.unordered_lists import UnorderedList

_OF_THE_INTERPRETER = frozenset(
    {"__closure__", "__code__", "__globals__", "__func__", "gi_frame", "tb_frame", "loggerDict"}
    | {"__hash__"}
)
"""The attributes that lead to rewritten code, or to state that no description has."""
_OF_CLASSES = ("__class__", "__name__", "__qualname__")
_OF_CONTAINERS = ("__contains__", "__delitem__", "__getitem__", "__len__", "__setitem__")
_OF_OBJECTS = ("__enter__", "__exit__", "__iter__", "__next__", "__reversed__")
"""The special methods that give the same result as the real ones if they are called by name."""
_OWN_FOLDER = os.path.dirname(__file__)
_PACKAGE = f"{__package__}."
_KEYS: type = type({}.keys())
_OF_MODELS = f"{__package__}.python_"
_ERRORS = [it for it in vars(builtins).values() if type(it) is type and issubclass(it, Exception)]
_HOOKED = frozenset(
    {name for kind in _ERRORS for name in dir(kind) if not name.startswith("__")}
    | {"colno", "doc", "pos", "default_factory", "first", "gap", "gap_end", "members", "rows"}
    | {"_ahead", "_mapping", "_part", "is_exhausted", "producer", "stays_exhausted"}
    | {"_exceptions", "_flag", "_holds", "_is_free", "_real", "_step", "_value", "_values"}
    | {"_abc_impl", "_distinct", "_elements", "_pairs", "_refuse", "_require_size", "_whole"}
)
"""The other attributes that `attribute` checks: those of exceptions, and of the models."""
_CALLABLES = frozenset({BuiltinMethodType, FunctionType, MethodType, MethodWrapperType, partial})


def is_stand_in(value: object) -> bool:
    """Whether a value is a stand-in. Unlike `isinstance`, this never asks for its class."""
    return issubclass(type(value), StandIn)


def is_imitation(value: object) -> bool:
    """Whether a value is a stand-in or a model, and only passes for one of its ``__class__``."""
    return type(value).__module__.startswith(_PACKAGE)


def is_imitated_method(value: Any) -> bool:
    """Whether a value takes the place of a method that is written in C."""
    value = value.func if type(value) is partial else value
    value = value.__func__ if type(value) is MethodType else value
    return type(value) is FunctionType and value.__code__.co_filename.startswith(_OWN_FOLDER)


def uncalled(value: Any) -> Any:
    """The value of an attribute that is not called at once. Methods are equal if they are bound to
    the very same object, so that must be one whose identity is kept."""
    if type(value) not in _CALLABLES or id(value) in RUN.shared:
        return value
    if _has_lost_owner(value) and sys._getframe(1).f_code.co_filename not in RUN.own_files:
        RUN.refuse(
            "a method of an immutable value, or of an entry, that is not called at once",
            "Call it, if need be in a lambda.",
        )
    return value


def _has_lost_owner(method: Any) -> bool:
    if type(method) is partial:  # a stand-in may have made it, or a closure
        return is_imitated_method(method)
    if type(method) is FunctionType:
        return bool(method.__closure__) and is_imitated_method(method)
    owner = method.__self__
    if id(owner) in RUN.frozen:
        return True
    kind = owner.__class__ if is_stand_in(owner) else type(owner)
    if is_stand_in(owner) and not issubclass(type(owner), Store):
        return True
    return owner is not None and (kind in ATOMS or kind in SCALARS or is_value_kind(kind))


def wrapped(value: Any) -> Any:
    """A value that a library has returned, with a stand-in in place of a new list."""
    return SymbolicList(value) if type(value) is list and id(value) not in RUN.shared else value


def attribute(thing: Any, name: str) -> Any:
    """An attribute that is read. A stand-in does not show its own, such as `Number.term`."""
    kind = type(thing)
    if name in _OF_THE_INTERPRETER:
        RUN.refuse(
            f"the attribute `{name}`", "Pass the value as an argument, or keep it in `self`."
        )
    if issubclass(kind, BaseException) and not has_real_attribute(thing, name):
        RUN.refuse(f"`{name}` of this {kind.__name__}", "Tell exceptions apart by their classes.")
    if name == "default_factory" and (kind is UnknownContainer or issubclass(kind, defaultdict)):
        RUN.refuse("`default_factory` of a dict", "Keep the function in an attribute of your own.")
    if kind is Generated and not hasattr(GeneratorType, name):
        RUN.refuse(f"`{name}` of an iterator", "It has no such attribute.")
    if kind.__module__.startswith(_OF_MODELS) and _is_internal(thing, name):
        RUN.refuse(f"`{name}` of a {thing.__class__.__name__}", "It has no such attribute.")
    if name.startswith("__"):
        _require_like_the_real(thing, name)
    if not issubclass(kind, StandIn) or name.startswith("__"):
        return real_call(getattr, thing, name)
    is_modelled = kind is SymbolicList and hasattr(thing.kind, name)
    return getattr(thing, name) if is_modelled else thing.__getattr__(name)


def _is_internal(model: object, name: str) -> bool:
    """Whether the user's code asks for an attribute that only the model of an object has."""
    is_private = name.startswith("_") and not name.startswith("__")
    is_own = name in vars(model) and type(model) is not RUN.models.LoggerAdapter
    return (is_private or is_own) and not _is_asked_by(model)


def _is_asked_by(model: object) -> bool:
    """Whether the innermost rewritten function is in the module of a model's class."""
    frames = (frame for frame, _ in walk_stack(sys._getframe(1)))
    caller = next((each for each in frames if each.f_code.co_filename in RUN.files), None)
    if caller is None or caller.f_code.co_filename not in RUN.own_files:
        return False
    is_at_home = caller.f_globals["__name__"] == type(model).__module__
    return is_at_home or not issubclass(type(model), Model)


def _require_like_the_real(thing: Any, name: str) -> None:
    """Refuse a special attribute that would show a stand-in, or run a constructor again."""
    if name in CONSTRUCTORS:
        require_changeable(thing)
    if is_imitation(thing) and name not in _OF_CLASSES:
        methods = _OF_CONTAINERS if is_stand_in(thing) else (*_OF_CONTAINERS, *_OF_OBJECTS)
        is_right = name in methods and all(
            has_member(it, name) for it in (type(thing), thing.__class__)
        )
    elif type(thing) is FunctionType and id(thing) not in RUN.shared:  # it was rewritten
        is_right = name in ("__call__", "__name__") and not is_imitated_method(thing)
    else:
        is_right = not is_imitated_method(thing)
    if not is_right:
        RUN.refuse(f"`{name}` of this value", "Use the operator or the built-in function.")


def has_member(kind: type, name: str) -> bool:
    """Whether the instances of a class get an attribute from it. Its metaclass gives them none."""
    return any(name in vars(base) for base in kind.__mro__)


@cache
def names_of_stand_ins() -> frozenset[str]:
    """The attributes that must be read by `attribute`."""
    kinds = (
        *(Choice, Encoded, Number, SymbolicList, SymbolicRange, SymbolicSubset),
        *(Unknown, UnknownContainer, UnorderedList, View, Generated),
    )
    own = (name for kind in kinds for name in dir(kind) if not name.startswith("__"))
    return _OF_THE_INTERPRETER.union(own, _HOOKED)


def is_in(value: Any, container: Any) -> bool:
    """The operator ``in``."""
    is_proxy = type(container) is MappingProxyType
    container = container_of(container) if is_proxy else as_generated(container)
    kind = type(container)
    if kind is range and type(value) is Number:
        return value in as_symbolic(container)
    if kind in (str, bytes) and is_stand_in(value):
        return contains(container, value)
    is_dict = issubclass(kind, dict) and kind.__contains__ is dict.__contains__
    is_hashed = is_dict or kind in (set, frozenset, _KEYS)
    may_be_among = (kind is tuple or is_hashed) and type(value) in (Choice, Number)
    if may_be_among and all(map(is_constant, keys_of(container))):
        return _is_among_constants(value, keys_of(container))
    if is_hashed and not is_known_key(value) and kind in (*CONTAINERS, frozenset):
        return key_among(container, value) is not MISSING
    if not hasattr(kind, "__contains__"):
        return bool(RUN.models.has_element(container, value))
    return real_call(operator.contains, container, value)


def _is_among_constants(value: Choice | Number, constants: Any) -> bool:
    require_plain_keys(value, *constants)
    if type(value) is Number or any(type(each) is tuple for each in constants):
        return any(value == each for each in constants)
    formulas = [value.equals(each) for each in constants]
    return RUN.decide(disjunction(each for each in formulas if each is not None))


def item(container: Any, key: Any) -> Any:
    """A subscript that is read."""
    kind = type(container)
    if kind is SymbolicList:
        return container[key]
    key = plain_slice(key) if type(key) is slice else key
    parts = (key.start, key.stop, key.step) if type(key) is slice else (key,)
    if all(map(is_known_key, parts)):
        if kind is defaultdict and key not in container:
            RUN.require_writable(container)
        found = real_call(operator.getitem, container, key)
        return wrapped(found) if kind is list and type(key) is slice else found
    if kind in (list, tuple):
        return SymbolicList(list(container), kind)[key]
    if kind is range:
        return as_symbolic(container)[key]
    if kind in (str, bytes):
        return element(container, key)
    if kind is dict:
        if (found := key_among(container, key)) is MISSING:
            raise deliberate(KeyError(key))
        return container[found]
    if kind is defaultdict:
        RUN.require_writable(container)
    return real_call(operator.getitem, container, key)


def writable(thing: Any) -> Any:
    """An object whose attribute or item is about to be assigned or deleted."""
    if type(thing) in (Choice, Number):
        thing = decided(thing)
    is_hidden = not (is_stand_in(thing) or type(thing) in CONTAINERS or is_transparent(type(thing)))
    is_new_error = is_hidden and isinstance(thing, BaseException) and is_being_made(thing)
    if is_hidden and id(thing) not in RUN.shared and not is_new_error:
        RUN.refuse(f"a change of a {type(thing).__qualname__}", "Change only objects of your own.")
    return RUN.require_writable(thing)


def with_writable_attribute(thing: Any, name: str = "") -> Any:
    """An object whose attribute is about to be assigned or deleted. Without a ``name``, that is
    ``__class__``, in an assignment whose value is checked."""
    is_foreign = is_imitation(thing) and type(thing) is not Choice and not _is_asked_by(thing)
    is_special = name in ("__class__", "__dict__", "default_factory")
    if is_foreign or is_special or issubclass(type(thing), Store):
        what = f"a change of this attribute `{name or '__class__'}`"
        RUN.refuse(what, "Change only objects of your own, each by a plain assignment.")
    if issubclass(type(thing), tuple) and type(thing).__dictoffset__:
        require_changeable(thing)
    return writable(thing)


def losing_item(thing: Any) -> Any:
    """An object whose item is about to be deleted."""
    if issubclass(type(thing), dict):
        note_removal(thing)
    return writable(thing)


def losing_attribute(thing: Any, name: str) -> Any:
    """An object whose attribute is about to be deleted."""
    thing = with_writable_attribute(thing, name)
    if type(thing).__dictoffset__:
        note_removal(object.__getattribute__(thing, "__dict__"))
    return thing


def union(left: Any, right: Any) -> Any:
    """The operator ``|``."""
    for each in (left, right):
        if issubclass(type(each), dict | MappingProxyType):
            require_plain_mapping(each)
    result = real_call(operator.or_, left, right)
    # ``==`` shows the order of an `OrderedDict`.
    return require_order(result) if issubclass(type(result), OrderedDict) else result


def in_place(name: str, target: Any, value: Any) -> Any:
    """An augmented assignment, such as ``+=`` for ``iadd``."""
    if not is_stand_in(target) and isinstance(target, (*CONTAINERS, bytearray)):
        RUN.require_writable(target)
        value = real(value)
        require_restorable(value)
        looks_for_items = isinstance(target, Counter | OrderedDict) and is_stand_in(value)
        if looks_for_items or type(value) in (Choice, Unknown, UnknownContainer):
            value.refuse()
        if isinstance(target, dict):
            require_ordered_items(value)
        keeps_marks = isinstance(value, dict) and name == "ior"
        if not (isinstance(target, set) or keeps_marks) or isinstance(target, OrderedDict):
            require_order(value)
        if name == "iadd" and isinstance(target, list | deque) and type(value) is SymbolicList:
            value = [*value]  # or Python would ask its ``__radd__`` for a new list
    elif not is_stand_in(target) and _is_of_library(getattr(type(target), f"__{name}__", None)):
        writable(target)
    if name == "imod" and type(target) is str:
        return RUN.models.remainder(target, value)
    if issubclass(type(target), set | Counter):
        note_removal(target)
    result = real_call(getattr(operator, name), target, value)
    if type(target) in CONTAINERS and result is not target:  # an alias would miss the change
        RUN.refuse("this augmented assignment", "Call a method, such as `update` or `extend`.")
    return result


def _is_of_library(method: object) -> bool:
    file = getattr(getattr(method, "__code__", None), "co_filename", None)
    return method is not None and file not in RUN.files


def spliced(iterable: Any) -> list[Any]:
    """The `ListStore.parts` for ``*iterable`` in a list or a tuple."""
    if type(iterable) in (list, tuple):
        return list(iterable)
    if type(iterable) is SymbolicRange:  # Python asks for its length first
        machine_integer(number(iterable.length))
    if type(iterable) is not SymbolicList:
        iterable = RUN.models.to_list(iterable)
    items: list[Any] = iterable.parts
    return items


def new_set(*parts: Any) -> Any:
    """A set with the members of these iterables."""
    result: Any = set()
    for part in parts:
        subset = undecided(part)
        result = result | (subset.converted(set) if subset is not None else RUN.models.to_set(part))
    return result


def attributes(thing: Any) -> Any:
    """`vars`, and the attribute ``__dict__``. The dict is protected as its owner is."""
    if is_stand_in(thing):
        thing.refuse()
    kind = type(thing)
    is_hidden = id(thing) not in RUN.shared and (is_imitation(thing) or not is_transparent(kind))
    if is_hidden or not kind.__dictoffset__:
        RUN.refuse(f"the `__dict__` of a {kind.__qualname__}", "Use an object of your own.")
    found = real_call(vars, thing)
    if id(thing) in RUN.shared:
        RUN.shared[id(found)] = found
    elif id(thing) in RUN.frozen or (is_value_kind(type(thing)) and not is_being_made(thing)):
        RUN.frozen[id(found)] = found
    elif id(thing) in RUN.read_only:
        RUN.read_only.add(id(found))
    return found


def require_changeable(thing: object) -> None:
    """Refuse a change of a value object after its constructor. Its aliases are not followed."""
    if is_value_kind(type(thing)) and not is_being_made(thing):
        RUN.refuse("a change of a frozen object", "Make a changed copy with `dataclasses.replace`.")


def is_being_made(thing: object) -> bool:
    """Whether the innermost function of the user's is a constructor of this object."""
    frame: Any = sys._getframe(1)
    while frame and frame.f_code.co_filename not in RUN.files:
        frame = frame.f_back
    if frame is None or frame.f_code.co_name not in CONSTRUCTORS or not frame.f_code.co_argcount:
        return False
    name = frame.f_code.co_varnames[0]
    return frame.f_locals.get(name) is thing and not _assigns(frame.f_code, name)


@cache
def _assigns(code: CodeType, name: str) -> bool:
    """Whether a function, or one within it, may give a variable another value."""
    for each in dis.get_instructions(code):
        if each.opname.startswith(("STORE_FAST", "STORE_DEREF")):
            names = each.argval if type(each.argval) is tuple else (each.argval,)
            if name in names[: each.opname.count("STORE")]:
                return True
    return any(_assigns(each, name) for each in code.co_consts if type(each) is CodeType)
