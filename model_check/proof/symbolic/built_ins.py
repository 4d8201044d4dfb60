"""The models of those built-in functions that need no loop, such as `len`, `isinstance` and `list`.

Each takes stand-ins as well as real values. `library` adds them to its table of all models.
"""

import copy
import dataclasses
import itertools
import math
import operator
import types
import typing
from abc import ABCMeta
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterator
from enum import Enum
from functools import partial
from traceback import walk_stack
from typing import Any, NoReturn

from model_check.proof.interpreter.terms import term_of
from model_check.proof.symbolic import copies, encodings, operations
from model_check.proof.symbolic.assembly import assembled, blank, fill
from model_check.proof.symbolic.classes import is_rewritten
from model_check.proof.symbolic.encodings import REPR
from model_check.proof.symbolic.errors import deliberate, real_call, require_genuine
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import is_constant
from model_check.proof.symbolic.iteration import (
    Generated,
    as_generated,
    opened,
    require_restorable,
    watched,
)
from model_check.proof.symbolic.keys import MISSING
from model_check.proof.symbolic.lists import SymbolicList, none_decided, sequence
from model_check.proof.symbolic.objects import Model, contents, indexed_dict, is_value_kind
from model_check.proof.symbolic.operands import with_class
from model_check.proof.symbolic.operations import (
    has_member,
    is_imitated_method,
    is_imitation,
    is_stand_in,
)
from model_check.proof.symbolic.orders import require_order, require_plain_mapping
from model_check.proof.symbolic.own_hashes import only_hashes
from model_check.proof.symbolic.ranges import SymbolicRange, range_of
from model_check.proof.symbolic.scalars import Choice, decided, machine_integer, number, term_from
from model_check.proof.symbolic.stand_ins import Store, Unknown
from model_check.proof.symbolic.subsets import SymbolicSubset, real, undecided
from model_check.proof.symbolic.unknown_arithmetic import converted
from model_check.proof.symbolic.unknown_containers import (
    UnknownContainer,
    View,
    container,
    opaque_content,
)
from model_check.proof.symbolic.unknown_methods import size_of
from model_check.proof.symbolic.unordered_lists import UnorderedList, in_one_order

_NO_DEFAULT = object()


def _length(value: Any) -> Any:
    if type(value) is SymbolicList:
        return number(value.length)
    if type(value) is SymbolicRange:
        return machine_integer(number(value.length))
    if type(value) is SymbolicSubset:
        return value.size()
    if type(value) is UnorderedList:
        return _length(in_one_order(value))
    if type(value) in (UnknownContainer, View):
        return (value.owner if type(value) is View else value).size()
    if is_stand_in(value):
        return size_of(value)
    if type(getattr(type(value), "__len__", None)) is not types.FunctionType:
        return real_call(len, value)
    count = machine_integer(RUN.models.called(type(value).__len__, value))
    if count < 0:
        raise deliberate(ValueError("__len__() should return >= 0"))
    return count


def _integer(value: Any = 0, *base: Any) -> Any:
    if not base and (term := term_from(value)) is not None:
        return number(term)
    if type(value) is Choice:
        value = value.decided()
    if not base and (inner := encodings.decoded(value, REPR)) and inner[0].__class__ is int:
        return inner[0]
    if not is_stand_in(value):
        return real_call(int, value, *base)
    return converted(int, value, *base)


def _rounding(function: Callable[..., Any], /, *arguments: Any) -> Any:
    value, *digits = map(none_decided, arguments)
    if type(value) is Unknown:
        return converted(function, value, *digits)
    return real_call(function, value, *digits)


def _is_instance(value: Any, kinds: Any, /) -> bool:
    kinds = decided(kinds)
    if is_imitation(value) and any(map(_has_own_test, _classes_in(kinds))):
        RUN.refuse("`isinstance` of an unknown with this class", "Ask for a plain class.")
    if is_imitated_method(value) and not {*_classes_in(kinds)}.isdisjoint(_FUNCTIONS):
        _refuse_class()
    if type(value) is Choice:
        is_text = isinstance("", kinds)
        holds = value.satisfies(lambda it: isinstance(it, kinds), term_of(is_text))
        return RUN.decide(holds)
    if type(value) is Unknown and value.kind is None:
        return _is_instance(with_class(value), kinds)
    if type(value) is Generated:
        is_vague = any(issubclass(it, Iterator) and it is not Iterator for it in _classes_in(kinds))
        answers = {isinstance(each, kinds) for each in _ITERATORS}
        return _refuse_class() if is_vague or len(answers) > 1 else answers.pop()
    if is_imitation(value):
        return issubclass(value.__class__, kinds)
    return real_call(isinstance, value, kinds)


_ITERATORS: tuple[object, ...] = (
    *((each for each in ""), iter(()), iter([]), zip(), map(int, ()), filter(None, ())),
    *(enumerate(()), reversed(()), itertools.chain(), itertools.islice((), 0)),
)
"""Some of the real values that a `Generated` may stand for."""
_FUNCTIONS = (types.BuiltinMethodType, types.FunctionType, types.MethodType, partial)


def _refuse_class() -> NoReturn:
    RUN.refuse(
        "a question for the class of an iterator, or of a container's method",
        "Ask whether it is an `Iterator`, or `callable`.",
    )


def _classes_in(kinds: Any) -> list[Any]:
    parts = kinds if type(kinds) is tuple else typing.get_args(kinds)
    return [kind for part in parts for kind in _classes_in(part)] if parts else [kinds]


def _has_own_test(kind: Any) -> bool:
    """Whether `isinstance` of a value may differ from `issubclass` of its class."""
    tests: object = type(kind).__instancecheck__, type(kind).__subclasscheck__
    return tests not in [(it.__instancecheck__, it.__subclasscheck__) for it in (type, ABCMeta)]


def _type(value: Any, *others: Any) -> Any:
    if others:
        Unknown().refuse()
    value = with_class(value)
    if type(value) is Generated or is_imitated_method(value):
        _refuse_class()
    return value.__class__ if is_imitation(value) else type(value)


def _get_attribute(thing: Any, name: Any, default: Any = _NO_DEFAULT, /) -> Any:
    return operations.uncalled(attribute_by_name(thing, name, default))


def attribute_by_name(thing: Any, name: Any, default: Any = _NO_DEFAULT, /) -> Any:
    """`getattr`, for a result that is only called, or dropped."""
    name = decided(name)
    if name == "__class__" and is_imitation(thing):
        return _type(thing)
    if name == "__dict__" and type(thing).__dictoffset__:
        return operations.attributes(thing)
    if default is _NO_DEFAULT:
        return operations.attribute(thing, name)
    try:
        return operations.attribute(thing, name)
    except AttributeError as error:
        require_genuine(error)
        return default


def _is_callable(value: Any) -> bool:
    if type(value) is Choice:
        return RUN.decide(value.satisfies(callable))
    value = with_class(value)
    return not is_stand_in(value) and callable(value)


def _has_attribute(thing: Any, name: Any) -> bool:
    thing = with_class(thing)
    thing = thing.decided() if type(thing) is Choice else thing
    name = decided(name)
    if not is_imitation(thing) or type(name) is not str:
        return attribute_by_name(thing, name, MISSING) is not MISSING
    if type(thing) is Generated:
        return name in ("__iter__", "__next__") or _refuse_class()
    is_found = has_member(thing.__class__, name)
    if not is_found and issubclass(type(thing), Model) and not name.startswith("__"):
        return hasattr(operations.attribute(thing, name), "__class__")  # its constructor may set it
    return is_found


def _changing(function: Callable[..., Any], thing: Any, name: Any, *value: Any) -> None:
    operations.require_changeable(thing)
    name = decided(name)
    if not value:
        operations.losing_attribute(thing, name)
    real_call(function, operations.with_writable_attribute(thing, name), name, *value)


def _to_sequence(kind: type, values: Any = (), /) -> Any:
    if kind is list and (subset := undecided(values)) is not None and subset.kind is list:
        return subset.converted(list)
    return sequence(operations.spliced(values), kind)


def _to_deque(iterable: Any = (), maxlen: Any = None) -> Any:
    """A deque with a limit mostly records the latest events, so its content is not followed."""
    maxlen = none_decided(maxlen)
    if maxlen is not None and machine_integer(maxlen) < 0:
        raise deliberate(ValueError("maxlen must be non-negative"))
    values = _to_sequence(deque, iterable)
    if maxlen is None:
        return values
    if type(maxlen) is not int or maxlen < 1:
        RUN.refuse("this `maxlen` of a deque", "Give a positive constant.")
    return container(opaque_content(values))


def _to_set(kind: type, values: Any = (), /) -> Any:
    if type(values) in (set, frozenset):
        return kind(values)
    if (subset := undecided(values)) is not None:
        return subset.converted(kind)
    if type(values) is UnknownContainer:
        return values.converted(kind)
    return RUN.models.to_set(values, kind)


def _to_dict(kind: Any, values: Any = (), /, **keywords: Any) -> Any:
    if type(values) is UnknownContainer:
        return values.refuse() if keywords or kind is not dict else values.converted(dict)
    if kind is dict and not keywords and type(values) is indexed_dict():
        return values.copy()
    if kind is dict and not keywords and (subset := undecided(values)) is not None:
        return subset.converted(dict) if subset.kind is dict else subset.refuse()
    values = real(values)
    is_dict = issubclass(type(values), dict) and not is_rewritten(type(values).__iter__)
    if not is_dict and type(values) is not types.MappingProxyType:
        values = RUN.models.to_dict(_pairs_in(kind, values))
    result = real_call(kind, require_plain_mapping(values), **keywords)
    return require_order(result) if kind is OrderedDict else result  # ``==`` shows its order


def _pairs_in(kind: type, values: Any) -> Any:
    """The items that the constructor of a dict finds in a mapping, or in any other iterable."""
    if is_stand_in(values) or type(values) is Generated:
        return values
    is_dynamic = hasattr(type(values), "__getattr__") and not is_imitation(values)
    if not is_dynamic and _has_attribute(values, "keys"):
        return RUN.models.items_by_keys(values)
    if is_dynamic or (kind is OrderedDict and _has_attribute(values, "items")):
        RUN.refuse(f"a {kind.__name__} of this object", "Pass a dict, or a list of pairs.")
    return values


def _default_dict(factory: Any = None, /, *values: Any, **keywords: Any) -> Any:
    factory = none_decided(factory)
    if factory is not None and not _is_callable(factory):
        raise deliberate(TypeError("first argument must be callable or None"))
    own = None if factory is None else partial(RUN.models.called, factory)
    return defaultdict(own, _to_dict(dict, *values, **keywords))


def _iterator(values: Any, /) -> Any:
    method = getattr(type(values), "__iter__", None)
    if is_rewritten(method) and not issubclass(type(values), Model):
        source = RUN.models.called(method, values)  # the code may hold this iterator elsewhere
        if not hasattr(type(source), "__next__"):
            raise deliberate(TypeError("iter() returned a non-iterator"))
        return source
    source = opened(values)
    return source if hasattr(type(source), "__next__") else RUN.models.generated(source)


def _next(iterator: Any, default: Any = MISSING, /) -> Any:
    iterator = as_generated(iterator)
    defaults = () if default is MISSING else (default,)
    if type(iterator) is Generated:
        return RUN.models.next_of(iterator, *defaults)
    if contents(iterator) is None:
        require_restorable(iterator)
    return real_call(next, iterator, *defaults)


def _reversed(values: Any, /) -> Any:
    values = require_order(real(values))
    kind = type(values)
    if kind is SymbolicRange:
        return RUN.models.generated(reversed(values))
    if kind is SymbolicList:
        return RUN.models.backwards(values)
    if is_rewritten(getattr(kind, "__reversed__", None)):
        return RUN.models.called(values.__reversed__)
    is_own_sequence = all(
        is_rewritten(getattr(kind, it, None)) for it in ("__len__", "__getitem__")
    )
    if is_own_sequence and not hasattr(kind, "__reversed__"):
        return RUN.models.backwards_by_index(values)
    return values.refuse() if is_stand_in(values) else watched(real_call(reversed, values))


def _hash(value: Any, /) -> int:
    """`hash`. That of a text differs between processes, which only a dict or a set may see."""
    value = decided(value)
    callers = (frame.f_code for frame, _ in walk_stack(None))
    caller = next(each for each in callers if each.co_filename in RUN.files)
    if not (is_constant(value) and (_has_only_integers(value) or only_hashes(caller))):
        RUN.refuse("`hash` of this value", "Use `random` for a timeout, or `zlib.crc32`.")
    return real_call(hash, value)


def _has_only_integers(value: object) -> bool:
    return all(map(_has_only_integers, value)) if type(value) is tuple else type(value) is int


def _quotient_and_remainder(one: Any, other: Any, /) -> Any:
    if not all(isinstance(each, int | float) for each in (one, other)):
        RUN.refuse("`divmod` of other values than numbers", "Use `//` and `%`.")
    if not (is_stand_in(one) or is_stand_in(other)):
        return real_call(divmod, one, other)
    return real_call(operator.floordiv, one, other), real_call(operator.mod, one, other)


def _on_classes(function: Callable[..., Any], /, *values: Any) -> Any:
    """Call a function that looks at the class of a value, which a stand-in would hide."""
    return real_call(function, *map(decided, values))


def _shallow_copy(value: Any) -> Any:
    if issubclass(type(value), (Store, indexed_dict())):
        return value.copy() if hasattr(value, "copy") else value
    value = with_class(none_decided(value))
    if is_stand_in(value):
        return value
    if isinstance(value, Enum):
        copies.require_no_method(type(value), ("__copy__",))
    found = contents(value)
    if isinstance(value, types.FunctionType | types.BuiltinFunctionType | type):
        return value
    if found is None or type(value) is partial:
        return value if is_constant(value) else Unknown().refuse()
    if hasattr(type(value), "__copy__") and type(value) not in (deque, defaultdict):
        return RUN.models.called(value.__copy__)
    copies.require_rebuilt(found.kind)
    if is_value_kind(found.kind):
        return assembled(found.kind, found.keys, list(found.values))
    result = blank(found.kind)
    fill(result, *found)
    return result


def built_in_models() -> dict[Any, Callable[..., Any]]:
    """By each function or class, its replacement."""
    found: dict[Any, Callable[..., Any]] = {
        len: _length,
        int: _integer,
        bool: bool,
        float: lambda it=0: converted(float, it) if is_stand_in(it) else real_call(float, it),
        divmod: _quotient_and_remainder,
        hash: _hash,
        isinstance: _is_instance,
        type: _type,
        callable: _is_callable,
        getattr: _get_attribute,
        hasattr: _has_attribute,
        vars: operations.attributes,
        range: range_of,
        iter: _iterator,
        next: _next,
        reversed: _reversed,
        deque: _to_deque,
        defaultdict: _default_dict,
        copy.copy: _shallow_copy,
    }
    # These models get the function that they replace as their first argument.
    groups: list[tuple[Callable[..., Any], tuple[Any, ...]]] = [
        (_to_sequence, (list, tuple)),
        (_to_set, (set, frozenset)),
        (_to_dict, (dict, OrderedDict)),
        (_changing, (setattr, delattr, object.__setattr__, object.__delattr__)),
        (_on_classes, (issubclass, dataclasses.fields, dataclasses.is_dataclass, typing.get_args)),
        (_rounding, (round, math.floor, math.ceil, math.trunc)),
    ]
    return found | {each: partial(model, each) for model, functions in groups for each in functions}
