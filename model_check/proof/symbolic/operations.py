"""The operators of Python for which a stand-in's own methods are not asked, or do not suffice.

`rewriting` puts a call of one of these functions in the place of each such operator.
"""

import builtins
import dis
import operator
import sys
from collections import defaultdict, deque
from collections.abc import Mapping, Set
from datetime import datetime
from functools import cache, partial
from traceback import walk_stack
from types import CodeType, FunctionType, GeneratorType, MethodType
from typing import Any, NoReturn

from model_check.proof.interpreter.terms import disjunction
from model_check.proof.symbolic.arithmetic import note_threshold
from model_check.proof.symbolic.descriptions import (
    ATOMS,
    AnyOrder,
    Compound,
    Constant,
    OneOf,
    Rows,
    within_description,
)
from model_check.proof.symbolic.domains import CONTAINERS, AnyObject
from model_check.proof.symbolic.encodings import Encoded
from model_check.proof.symbolic.errors import deliberate, has_real_attribute, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import copy_described, is_constant
from model_check.proof.symbolic.iteration import (
    Generated,
    SymbolicRange,
    as_generated,
    as_symbolic,
    require_restorable,
)
from model_check.proof.symbolic.lists import SymbolicList
from model_check.proof.symbolic.objects import (
    CONSTRUCTORS,
    Model,
    contents,
    is_transparent,
    is_value_kind,
)
from model_check.proof.symbolic.operands import identity, narrowed
from model_check.proof.symbolic.orders import require_order
from model_check.proof.symbolic.own_operators import (
    EQUALITY,
    require_plain_class,
    require_plain_operators,
)
from model_check.proof.symbolic.sameness import may_be_same
from model_check.proof.symbolic.scalars import (
    Choice,
    Number,
    decided,
    index_term,
    machine_integer,
    number,
)
from model_check.proof.symbolic.stand_ins import ListStore, StandIn, Store, Unknown, remembered
from model_check.proof.symbolic.subsets import SymbolicSubset, real, undecided
from model_check.proof.symbolic.unknown_containers import UnknownContainer, View
from model_check.proof.symbolic.unknown_methods import contains, element
from model_check.proof.symbolic.unordered_lists import UnorderedList

MISSING = object()
_OF_THE_INTERPRETER = frozenset(
    {"__closure__", "__code__", "__globals__", "__func__", "gi_frame", "tb_frame", "loggerDict"}
)
"""The attributes that lead to rewritten code, or to state that no description has."""
_OF_MODELS = f"{__package__}.python_"
_ERRORS = [it for it in vars(builtins).values() if type(it) is type and issubclass(it, Exception)]
_HOOKED = frozenset(
    {name for kind in _ERRORS for name in dir(kind) if not name.startswith("__")}
    | {"colno", "doc", "pos", "default_factory", "first", "gap", "gap_end", "members", "rows"}
    | {"_ahead", "_mapping", "_part", "is_exhausted", "producer", "stays_exhausted"}
    | {"_exceptions", "_flag", "_holds", "_is_free", "_real", "_step", "_value", "_values"}
)
"""The other attributes that `attribute` checks: those of exceptions, and of the models."""
_CACHED_INTEGERS = range(-5, 257)
"""Equal integers in this range are the same object. Of others, Python promises nothing."""


def is_stand_in(value: object) -> bool:
    """Whether a value is a stand-in. Unlike `isinstance`, this never asks for its class."""
    return issubclass(type(value), StandIn)


def wrapped(value: Any) -> Any:
    """A value that a library has returned, with a stand-in in place of a new list."""
    return SymbolicList(value) if type(value) is list and id(value) not in RUN.shared else value


def identical(first: Any, second: Any) -> bool:
    """The operator ``is``."""
    if type(first) is Choice:
        return _is_choice(first, second)
    if type(second) is Choice:
        return _is_choice(second, first)
    kinds = type(first), type(second)
    if Unknown in kinds or Encoded in kinds:
        return _is_unknown(first, second)
    if kinds[0] is kinds[1] and kinds[0] in (str, bytes, float) and first == second:
        _refuse_identity()
    if all(kind in (int, Number) for kind in kinds):
        is_cached = any(type(it) is int and it in _CACHED_INTEGERS for it in (first, second))
        if not is_cached:
            note_threshold(index_term(first) - _CACHED_INTEGERS.stop)
        return bool(first == second) and (is_cached or RUN.guess())
    if first is second or first.__class__ is not second.__class__:
        return first is second
    return _may_be_one(first, second)


def _refuse_identity() -> NoReturn:
    """Refuse ``is`` on equal strings or floats. A copy, or a decoded one, is another object."""
    RUN.refuse("`is` on two strings or numbers that may be equal", "Compare them with `==`.")


def _is_unknown(first: Any, second: Any) -> bool:
    """The operator ``is``, if one of the values is not followed."""
    own, other = (first, second) if type(first) in (Unknown, Encoded) else (second, first)
    values = own.as_unknown().domain
    if not values.is_typed:
        if own is other:
            return True
        if type(other) is object and AnyObject not in values.kinds:  # plain data is no sentinel
            return False
        return remembered(("is", own.identity, identity(other)), RUN.guess)
    if type(other) is Unknown and not other.domain.is_typed:
        return _is_unknown(other, own)
    if not any(issubclass(other.__class__, each) for each in (Unknown, *values.kinds, datetime)):
        return False
    own, other = narrowed(own), narrowed(other)
    if Unknown not in (type(own), type(other)):
        return identical(own, other)
    if own is other or (own.__class__ is other.__class__ and own == other):
        _refuse_identity()
    return False


def _is_choice(own: Choice, other: Any) -> bool:
    if type(other) in (Choice, Number, Unknown, Encoded, str, bytes, int, float):
        value = own.decided()
        if type(value) is not Choice:
            return identical(value, other)
        if type(other) in (Unknown, Encoded):
            return _is_unknown(other, value)
        return other.__class__ is str and value == other and _refuse_identity()
    return RUN.decide(own.satisfies(lambda option: option is other))


def _may_be_one(first: Any, second: Any) -> bool:
    """Whether two objects of one class stand for the same object. The symbolic run does not keep
    the identity of value objects, nor of the elements of a list of unknown length."""
    found = contents(first)
    is_frozen = id(first) in RUN.frozen or id(second) in RUN.frozen
    if UnknownContainer in (type(first), type(second)):
        return (is_frozen or first.__class__ in (tuple, frozenset)) and RUN.guess()
    if first.__class__ in (frozenset, range) and {type(first), type(second)} != {first.__class__}:
        RUN.refuse(f"`is` on a {first.__class__.__name__}", "Compare with `==`.")
    if type(first) is MethodType and first == second:
        RUN.refuse("`is` on two methods", "Compare them with `==`.")
    is_function = type(first) in (FunctionType, MethodType, partial)
    if found is None or is_function or not (is_frozen or is_value_kind(found.kind)):
        return False
    one, other = copy_described(first), copy_described(second)
    return RUN.decide(may_be_same(one, other)) and RUN.guess()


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
    if is_stand_in(thing) and name not in ("__class__", "__name__", "__qualname__"):
        is_method = callable(getattr(type(thing), name, None))
        if not (is_method and hasattr(thing.__class__, name)) or name in CONSTRUCTORS:
            thing.refuse()


@cache
def names_of_stand_ins() -> frozenset[str]:
    """The attributes that must be read by `attribute`."""
    kinds = (
        *(Choice, Encoded, Number, SymbolicList, SymbolicRange, SymbolicSubset),
        *(Unknown, UnknownContainer, UnorderedList, View, Generated),
    )
    own = (name for kind in kinds for name in dir(kind) if not name.startswith("__"))
    return _OF_THE_INTERPRETER.union(own, _HOOKED)


def is_known_key(value: object) -> bool:
    """Whether a value can be hashed without deciding anything."""
    if type(value) is tuple:
        return all(map(is_known_key, value))
    return not is_stand_in(value)


def _require_hashable(value: Any) -> None:
    """Refuse a stand-in for which Python may raise TypeError before it compares any key."""
    if type(value) is tuple:
        for part in value:
            _require_hashable(part)
    elif type(value) is Unknown and not value.domain.is_typed:
        value.refuse()
    elif value.__class__ in CONTAINERS or type(value) is UnknownContainer:
        RUN.refuse(f"a {value.__class__.__name__} as a key", "Use a number or a string.")


def require_plain_keys(*values: Any) -> None:
    """Refuse keys, or parts of them, for which ``==`` may not agree with the hash."""
    for value in values:
        kind = type(value)
        if kind is Rows:
            for part in within_description(value):
                _require_plain_part(part)
        elif kind is AnyOrder or issubclass(kind, ListStore):
            require_plain_keys(*(value if kind is AnyOrder else value.parts))
        elif kind is not Number:
            require_plain_operators(value, EQUALITY)
            _require_hash_of_compared_fields(kind)
            has_parts = kind not in ATOMS and not is_stand_in(value) and is_value_kind(kind)
            if has_parts and not callable(value) and (found := contents(value)):
                require_plain_keys(*found.keys, *found.values)


def _require_plain_part(part: object) -> None:
    match part:
        case Constant():
            require_plain_keys(part.value)
        case OneOf():
            require_plain_keys(*(option.value for _, option in part.options))
        case Compound(kind=type() as kind):
            require_plain_class(kind, EQUALITY)
            _require_hash_of_compared_fields(kind)
        case _:
            pass


def _require_hash_of_compared_fields(kind: type) -> None:
    if any(it.hash and not it.compare for it in getattr(kind, "__dataclass_fields__", {}).values()):
        RUN.refuse(f"a {kind.__qualname__} as a key", "Let it hash only fields that it compares.")


def key_among(keys: Any, value: object) -> Any:
    """The key that equals a value, which may have unknowns; `MISSING` if there is none."""
    _require_hashable(value)
    require_plain_keys(value, *keys)
    return next((key for key in keys if key == value), MISSING)


def is_in(value: Any, container: Any) -> bool:
    """The operator ``in``."""
    container = as_generated(container)
    kind = type(container)
    if kind is range and type(value) is Number:
        return value in as_symbolic(container)
    if kind in (str, bytes) and is_stand_in(value):
        return contains(container, value)
    is_own = type(getattr(kind, "__contains__", None)) is FunctionType
    is_hashed = not (is_own or is_stand_in(container)) and isinstance(container, Set | Mapping)
    may_be_among = (kind is tuple or is_hashed) and type(value) in (Choice, Number)
    if may_be_among and all(map(is_constant, container)):
        return _is_among_constants(value, container)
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
    parts = (key.start, key.stop, key.step) if type(key) is slice else (key,)
    if all(map(is_known_key, parts)):
        if kind is defaultdict and key not in container:
            RUN.require_writable(container)
        found = real_call(operator.getitem, container, key)
        return wrapped(found) if type(key) is slice else found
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


def with_writable_attribute(thing: Any, name: str) -> Any:
    """An object whose attribute is about to be assigned or deleted."""
    is_foreign = issubclass(type(thing), Model) and not _is_asked_by(thing)
    if is_foreign or issubclass(type(thing), Store) or name in ("__dict__", "default_factory"):
        RUN.refuse(f"a change of this attribute `{name}`", "Change only objects of your own.")
    return writable(thing)


def in_place(name: str, target: Any, value: Any) -> Any:
    """An augmented assignment, such as ``+=`` for ``iadd``."""
    if not is_stand_in(target) and isinstance(target, (*CONTAINERS, bytearray)):
        RUN.require_writable(target)
        value = real(value)
        require_restorable(value)
        if type(value) in (Unknown, UnknownContainer):
            value.refuse()
        if not isinstance(target, set):
            require_order(value if not isinstance(value, dict) or name != "ior" else None)
        if name == "iadd" and isinstance(target, list | deque) and type(value) is SymbolicList:
            value = [*value]  # or Python would ask its ``__radd__`` for a new list
    elif not is_stand_in(target) and _is_of_library(getattr(type(target), f"__{name}__", None)):
        writable(target)
    if name == "imod" and type(target) is str:
        return RUN.models.remainder(target, value)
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
    if id(thing) not in RUN.shared and (issubclass(kind, Model) or not is_transparent(kind)):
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
