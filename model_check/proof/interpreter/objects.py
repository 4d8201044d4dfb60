"""Python's object model, for the symbolic interpreter.

These functions answer what Python would do with a symbolic value (`values`): its class, its
attributes and special methods, its truth, its elements, and the construction of a dataclass.
`expressions` calls them. The ``machine`` is the interpreter's state, by which they run the methods
of the code under proof.
"""

from collections.abc import Callable, Mapping
from dataclasses import MISSING, fields
from enum import EnumType
from functools import cache, partial
from inspect import Signature, getattr_static, isabstract
from types import FunctionType, ModuleType
from typing import Any

from model_check.proof.interpreter import mixins
from model_check.proof.interpreter.binders import exists
from model_check.proof.interpreter.classes import (
    class_refusal,
    field_names,
    has_plain_metaclass,
    is_frozen_dataclass,
    is_named_tuple,
    is_plain_enum,
    is_standard,
)
from model_check.proof.interpreter.comparison import as_tuple
from model_check.proof.interpreter.generated import is_generated
from model_check.proof.interpreter.machine import PathEnded, SymbolicMachine
from model_check.proof.interpreter.sequences import (
    as_dict,
    as_number,
    described,
    fixed,
    has_elements,
)
from model_check.proof.interpreter.terms import FALSE, TRUE, Sym, domain_of, term_of
from model_check.proof.interpreter.values import (
    UNIONS,
    OutsideSubset,
    PythonRaises,
    Single,
    StoreCell,
    Stretch,
    SymArguments,
    SymCallable,
    SymConstant,
    SymDict,
    SymIterator,
    SymKeywords,
    SymObject,
    SymOpaque,
    SymReference,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    lifted,
    lifted_global,
    options_of,
    sequence,
    text_length,
    tuple_of,
)
from raft_ref.support.signatures import signature_of

ORDER = "order"
"""The end of the name of each unknown that orders a set or a dict."""

_INHERITED: dict[object, Callable[..., object]] = {
    vars(Mapping)["get"]: mixins.get,
    vars(Mapping)["__contains__"]: mixins.contains,
}
_VIEWS: dict[object, Callable[..., object]] = {
    vars(Mapping)[each.__name__]: each for each in (mixins.keys, mixins.values, mixins.items)
}


def class_of(value: SymValue) -> type:
    """``type(value)``, for the contents of a collection, too."""
    if isinstance(value, Sym):
        return bool if value.is_bool else int
    if isinstance(value, SymObject | SymSequence | SymSet):
        return value.kind
    if isinstance(value, SymConstant):
        return type(value.thing)
    if isinstance(value, SymOpaque) and value.error is not None:
        return value.error
    known: dict[type, type] = {
        SymText: str,
        SymDict: dict,
        SymKeywords: dict,
        type(None): type(None),
    }
    if type(value) not in known:
        raise OutsideSubset(f"the class of {described(value)}")
    return known[type(value)]


def is_instance(value: SymValue, classes: SymValue) -> Sym:
    """``isinstance(value, classes)``."""
    own = class_of(value)
    kinds = _classes(classes)
    for kind in (each for each in kinds if not is_standard(each)):
        if issubclass(own, kind) and kind not in own.__mro__:
            raise OutsideSubset(f"a virtual subclass of {kind.__name__}: inherit from it instead")
    return term_of(issubclass(own, kinds))


def require_readable(kind: type) -> None:
    """Refuse a class that has a part which the interpreter does not know."""
    if refusal := class_refusal(kind):
        raise OutsideSubset(refusal)


def _classes(value: SymValue) -> tuple[type, ...]:
    several = fixed(value.parts) if isinstance(value, SymSequence) and value.kind is tuple else None
    if several is not None:
        return tuple(kind for each in several for kind in _classes(each))
    thing = value.thing if isinstance(value, SymConstant) else None
    is_union = any(type(thing) is each for each in UNIONS)
    kinds: Any = getattr(thing, "__args__") if is_union else (thing,)  # noqa: B009
    for kind in kinds:
        if not issubclass(type(kind), type):
            raise OutsideSubset("isinstance with anything but classes")
        require_readable(kind)
    return tuple(kinds)


# --- attributes ----------------------------------------------------------------------------------


def bound_to(machine: SymbolicMachine, function: object, first: SymValue) -> SymCallable:
    """A callable that calls ``function`` with ``first`` as its first argument, like a bound
    method."""

    def call(arguments: SymArguments) -> SymValue:
        positional = (Single(TRUE, first), *arguments.positional)
        return machine.apply(SymConstant(function), arguments._replace(positional=positional))

    return SymCallable(call)


def member_of(machine: SymbolicMachine, owner: SymObject, name: str) -> SymValue:
    """An attribute of an instance."""
    if name in owner.fields:
        return owner.fields[name]
    member = _declared(owner.kind, name)
    if member is MISSING:
        raise PythonRaises(AttributeError)
    if type(member) is property:
        return machine.call(lifted(member.fget), owner)
    if not isinstance(member, FunctionType):
        return _of_class(machine, owner.kind, name)
    # ``keys``, ``values`` and ``items`` that are inherited from `Mapping`.
    if member in _VIEWS:
        view = SymConstant(_VIEWS[member])
        own = {
            it: bound_to(machine, each, owner)
            for it, each in mixins.VIEW_METHODS[view.thing].items()
        }
        elements = SymIterator(
            lambda: elements_of(machine, machine.call(view, owner)), None, methods=own
        )
        return SymCallable(lambda arguments: _without_arguments(arguments, elements))
    return bound_to(machine, _INHERITED.get(member, member), owner)


def _without_arguments(arguments: SymArguments, result: SymValue) -> SymValue:
    if arguments.positional or arguments.keywords:
        raise PythonRaises(TypeError)
    return result


def _declared(kind: type, name: str) -> Any:
    """A member of a class, as it is now: a mutant may have replaced it."""
    return next((vars(each)[name] for each in kind.__mro__ if name in vars(each)), MISSING)


def _of_class(machine: SymbolicMachine, kind: type, name: str) -> SymValue:
    member = _declared(kind, name)
    if type(member) is classmethod and isinstance(member.__func__, FunctionType):
        return bound_to(machine, member.__func__, SymConstant(kind))
    if type(member) in (staticmethod, FunctionType):
        return lifted(member if isinstance(member, FunctionType) else member.__func__)
    if member is MISSING or hasattr(type(member), "__get__"):
        advice = "use a constant, a method or a property of an instance"
        raise OutsideSubset(f"the attribute {kind.__name__}.{name}: {advice}")
    return lifted(member)


def constant_member(machine: SymbolicMachine, thing: object, name: str) -> SymValue:
    """An attribute of a module, a class, a member of an enumeration, or a ``dict``."""
    if isinstance(thing, ModuleType) and hasattr(thing, name):
        # A package has only those submodules that the program happens to have imported.
        if machine.handlers and isinstance(getattr(thing, name), ModuleType):
            raise OutsideSubset(f"the submodule {name} within a try: import it by its own name")
        return lifted_global(getattr(thing, name))
    if thing is dict and name == "fromkeys":
        return SymConstant(dict.fromkeys)
    if isinstance(thing, type):
        require_readable(thing)
    if isinstance(thing, type) and has_plain_metaclass(thing):
        return lifted(thing.__name__) if name == "__name__" else _of_class(machine, thing, name)
    is_member = type(thing) is EnumType and name in thing.__members__
    if is_member or (is_plain_enum(type(thing)) and name in ("name", "value")):
        return lifted(getattr(thing, name))
    if type(thing) is dict and name == "get":
        return bound_to(machine, mixins.get, SymConstant(thing))
    if type(thing) is dict and name in ("keys", "values", "items"):
        elements = tuple_of(map(lifted, getattr(thing, name)()))
        return SymCallable(lambda it: _without_arguments(it, SymIterator(lambda: elements, None)))
    raise OutsideSubset(f"the attribute {name} of {described(SymConstant(thing))}")


def special(machine: SymbolicMachine, owner: SymValue, name: str, *values: SymValue) -> SymValue:
    """Call a special method, such as ``__len__``."""
    if owner is None or isinstance(owner, Sym):
        raise PythonRaises(TypeError)
    if not isinstance(owner, SymObject) or _declared(owner.kind, name) is MISSING:
        raise OutsideSubset(f"{name} of {described(owner)}")
    store = machine.store
    result = machine.call(member_of(machine, owner, name), *values)
    # How often Python calls such a method depends on its version, and on the code around.
    if any(machine.store[cell] is not value for cell, value in store.items()):
        raise OutsideSubset(f"{name} of {described(owner)}, which changes something")
    return result


def answer_of(machine: SymbolicMachine, owner: SymObject, name: str, *values: SymValue) -> SymValue:
    """Call a special method that must give a ``bool``, such as ``__eq__``."""

    def checked(result: SymValue) -> SymValue:
        if not (isinstance(result, Sym) and result.is_bool):
            raise OutsideSubset(f"{name} of {described(owner)}, which gives {described(result)}")
        return result

    return machine.cases(special(machine, owner, name, *values), checked)


def size_of(machine: SymbolicMachine, owner: SymValue) -> Sym:
    """``len(owner)``, by its own method. A result of ``len`` itself needs no check."""
    entry = machine.condition
    mark = len(machine.sizes)
    size = as_number(special(machine, owner, "__len__"))
    if not any(it is size and when is entry for when, it in machine.sizes[mark:]):
        machine.throw_if(size < 0, ValueError)
        machine.throw_if(machine.is_too_large(size), OverflowError)
    return size


# --- dataclasses ---------------------------------------------------------------------------------


@cache
def _constructor(kind: type, init: Callable[..., None]) -> Signature:
    if is_named_tuple(kind):
        return signature_of(kind.__new__)
    if isabstract(kind) or not (is_frozen_dataclass(kind) and is_generated(kind, "__init__")):
        raise OutsideSubset(
            f"an instance of {kind.__name__}, which is no plain frozen dataclass: declare it with "
            "@dataclass(frozen=True), and without an __init__ or an InitVar"
        )
    declared = signature_of(init)
    if set(field_names(kind)) != set(list(declared.parameters)[1:]):
        raise OutsideSubset(f"an instance of {kind.__name__}, whose fields are not its arguments")
    return declared


def construct(machine: SymbolicMachine, kind: type, arguments: SymArguments) -> SymValue:
    """An instance of a dataclass or a named tuple."""
    require_readable(kind)
    declared = _constructor(kind, getattr_static(kind, "__init__"))
    positional = fixed(arguments.positional)
    try:
        given = declared.bind(None, *positional, **arguments.keywords).arguments  # type: ignore[misc]
    except TypeError:
        raise OutsideSubset(f"{kind.__name__} with other arguments than its fields") from None
    if is_named_tuple(kind):
        defaults = {name: lifted(each.default) for name, each in declared.parameters.items()}
        return SymObject(
            kind, {name: given.get(name, defaults[name]) for name in field_names(kind)}
        )
    values = {}
    for each in fields(kind):
        if each.name in given:
            values[each.name] = given[each.name]
        elif each.default_factory is not MISSING:
            values[each.name] = machine.call(SymConstant(each.default_factory))
        else:
            values[each.name] = lifted(declared.parameters[each.name].default)
    made = SymObject(kind, values)
    if _declared(kind, "__post_init__") is not MISSING:
        special(machine, made, "__post_init__")
    return made


# --- truth ---------------------------------------------------------------------------------------


def truth(machine: SymbolicMachine, value: SymValue) -> Sym:
    """``bool(value)``."""
    return formula(machine.contents([value], lambda each: _truth(machine, each)))


def formula(value: SymValue) -> Sym:
    """``value``, asserted to be a Boolean term."""
    assert isinstance(value, Sym)
    assert value.is_bool
    return value


def _truth(machine: SymbolicMachine, value: SymValue) -> Sym:
    match value := as_tuple(value):
        case None:
            return FALSE
        case Sym():
            return value if value.is_bool else ~value.equals(0)
        case SymText():
            return text_length(value) > 0
        case SymSequence():
            return has_elements(value)
        case SymSet() | SymDict():
            return exists(value.key, value.member)
        case SymObject() if _declared(value.kind, "__bool__") is MISSING:
            has_length = _declared(value.kind, "__len__") is not MISSING
            return size_of(machine, value) > 0 if has_length else TRUE
        case SymObject():
            return formula(answer_of(machine, value, "__bool__"))
        case SymKeywords():
            return term_of(bool(value.values))
        case SymCallable() | SymConstant(FunctionType()):
            return TRUE
        case _:
            raise OutsideSubset(f"the truth of {described(value)}")


# --- iteration -----------------------------------------------------------------------------------


def lazily(machine: SymbolicMachine, elements: Callable[[], SymSequence]) -> SymIterator:
    """An iterator that can be used once."""
    is_used = StoreCell()
    machine.put(is_used, FALSE)
    return SymIterator(elements, is_used)


def started(machine: SymbolicMachine, value: SymValue) -> SymValue:
    """``iter(value)``, which Python calls as soon as a generator or the like is made of a value.
    The result is only good for `elements_of`."""

    def start(each: SymValue) -> SymValue:
        if not isinstance(as_tuple(each), SymSequence | SymSet | SymReference | SymIterator):
            return _own_iterator(machine, each)
        # A set or a dict that may change must still be the same when its elements are read.
        cell = each.cell if isinstance(each, SymReference) else getattr(each, "viewed", None)
        if cell is None or isinstance(first := machine.get(cell), SymSequence):
            return each

        def elements() -> SymSequence:
            if machine.get(cell) is not first:
                raise OutsideSubset("an iterator over a set or a dict that has changed since")
            return elements_of(machine, each)

        return lazily(machine, elements)

    return machine.cases(value, start)


def _own_iterator(machine: SymbolicMachine, value: SymValue) -> SymValue:
    if isinstance(value, SymOpaque | SymText):
        raise OutsideSubset(f"the elements of {described(value)}")
    if isinstance(value, SymObject):
        machine.check_optional_call(partial(_size_hint, machine, value), "a __len__")
    iterator = special(machine, value, "__iter__")
    if not all(getattr(each, "is_used", None) for _, each in options_of(iterator)):
        raise OutsideSubset(f"__iter__ of {described(value)}, which gives no iterator")
    return iterator


def _size_hint(machine: SymbolicMachine, owner: SymObject) -> SymValue:
    """The size that ``list()`` and similar functions request before they iterate; None if there is
    no ``__len__``."""
    if _declared(owner.kind, "__length_hint__") is not MISSING:
        raise OutsideSubset(f"__length_hint__ of {described(owner)}")
    return None if _declared(owner.kind, "__len__") is MISSING else size_of(machine, owner)


def in_any_order(machine: SymbolicMachine, key: Sym, member: Sym, value: SymValue) -> SymSequence:
    """The elements of a set or a dict, in an order of which nothing is known."""
    # The order is an unknown function of the key, and of the keys of all enclosing loops.
    machine.loops += 1
    given = (key, *machine.keys)
    rank = machine.function(machine.loops, ORDER, [*map(domain_of, given)], is_bool=False)
    return sequence([Stretch(key, member, value, rank=rank(*given))])


def elements_of(machine: SymbolicMachine, value: SymValue) -> SymSequence:
    """``tuple(value)``."""
    result = machine.contents([value], lambda each: _elements(machine, each))
    assert isinstance(result, SymSequence)
    return result


def _elements(machine: SymbolicMachine, value: SymValue) -> SymSequence:
    match value := as_tuple(value):
        case SymSequence():
            # A huge range may not fit in memory, so no ``try`` around this may catch that.
            machine.limits += [MemoryError, OverflowError] if value.kind is range else []
            return value if value.kind is tuple else SymSequence(value.parts)
        case SymSet() | SymDict():
            return in_any_order(machine, value.key, value.member, value.key)
        case SymIterator():
            if value.is_used is not None:
                machine.refuse_if(formula(machine.get(value.is_used)), "an iterator used twice")
                machine.put(value.is_used, TRUE)
            mark = len(machine.exits)
            elements = machine.attempt(value.elements)
            # Python may need only the elements before the one that raises.
            machine.refuse_exits(mark, "an iterator")
            if elements is None:
                raise PathEnded
            assert isinstance(elements.value, SymSequence)
            return elements.value
        case _:
            return elements_of(machine, _own_iterator(machine, value))


def table_of(machine: SymbolicMachine, value: SymValue, *, takes_pairs: bool = True) -> SymDict:
    """``dict(value)``; unless it ``takes_pairs``, ``{**value}``."""

    def converted(each: SymValue) -> SymDict:
        keys: object = MISSING
        if isinstance(each, SymObject):
            keys = each.fields.get("keys", _declared(each.kind, "keys"))
        if keys is not MISSING:
            if keys is not vars(Mapping)["keys"]:
                raise OutsideSubset(f"the keys of {described(each)}")
            each = machine.call(SymConstant(mixins.items), each)
        elif not (takes_pairs or isinstance(each, SymDict)):
            raise OutsideSubset(f"** of {described(each)}")
        return each if isinstance(each, SymDict) else as_dict(elements_of(machine, each))

    result = machine.contents([value], converted)
    assert isinstance(result, SymDict)
    return result
