"""The models of those built-in functions that need no loop, such as `len`, `isinstance` and `list`.

Each takes stand-ins as well as real values. `library` adds them to its table of all models.
"""

import copy
import itertools
import math
import types
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Any

from model_check.proof.interpreter.terms import term_of
from model_check.proof.symbolic import encodings, operations
from model_check.proof.symbolic.encodings import REPR, Encoded
from model_check.proof.symbolic.errors import deliberate, real_call, require_genuine
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import is_constant
from model_check.proof.symbolic.iteration import (
    Generated,
    SymbolicRange,
    as_generated,
    range_of,
    require_restorable,
)
from model_check.proof.symbolic.lists import SymbolicList, sequence
from model_check.proof.symbolic.objects import (
    assembled,
    blank,
    contents,
    fill,
    indexed_dict,
    is_value_kind,
)
from model_check.proof.symbolic.operations import is_stand_in
from model_check.proof.symbolic.scalars import (
    Choice,
    Number,
    any_integer,
    decided,
    number,
    term_from,
)
from model_check.proof.symbolic.stand_ins import Unknown, may_raise
from model_check.proof.symbolic.subsets import SymbolicSubset, real, undecided


def _length(value: Any) -> Any:
    if type(value) in (SymbolicList, SymbolicRange):
        return number(value.length)
    if type(value) is SymbolicSubset:
        return value.size()
    if type(value) is Choice:
        value = value.decided()
    if type(value) is Encoded:
        return any_integer(int(bool(value)))
    if is_stand_in(value) and type(value) is not Number:
        return any_integer(0)
    if type(getattr(type(value), "__len__", None)) is not types.FunctionType:
        return real_call(len, value)
    count = RUN.models.called(type(value).__len__, value)
    if count < 0:
        raise deliberate(ValueError("__len__() should return >= 0"))
    return count


def _integer(value: Any = 0, *base: Any) -> Any:
    if not base and (term := term_from(value)) is not None:
        return number(term)
    if type(value) is Choice:
        value = value.decided()
    if not base and (inner := encodings.decoded(value, REPR)) and isinstance(inner[0], int):
        return inner[0]
    if not is_stand_in(value):
        return real_call(int, value, *base)
    if value.__class__ is not float:
        may_raise()
    return any_integer()


def _rounding(function: Callable[..., Any], value: Any, *digits: Any) -> Any:
    if type(value) is Unknown:
        return Unknown(float) if digits else any_integer()
    return function(value, *digits)


def _is_instance(value: Any, kinds: Any) -> bool:
    if type(value) is Choice:
        is_text = isinstance("", kinds)
        holds = value.satisfies(lambda it: isinstance(it, kinds), term_of(is_text))
        return RUN.decide(holds)
    if type(value) is Unknown and value.kind is None:
        return RUN.guess()
    if type(value) in (Generated, SymbolicRange) or not is_stand_in(value):
        return isinstance(_EXAMPLES.get(type(value), value), kinds)
    return issubclass(value.__class__, kinds)


_EXAMPLES: dict[type, object] = {Generated: (each for each in range(0)), SymbolicRange: range(0)}
"""By the class of a stand-in, a real value of the class that it stands for."""


def _type(value: Any, *others: Any) -> Any:
    if others or (type(value) is Unknown and value.kind is None):
        Unknown().refuse()
    is_model = is_stand_in(value) or type(value) in (indexed_dict(), RUN.models.ListedSet)
    return value.__class__ if is_model else type(_EXAMPLES.get(type(value), value))


def _get_attribute(thing: Any, name: Any, *default: Any) -> Any:
    name = decided(name)
    if name == "__dict__":
        return operations.attributes(thing)
    if not default:
        return operations.attribute(thing, name)
    if type(thing) is Unknown:
        return Unknown()
    try:
        return operations.attribute(thing, name)
    except AttributeError as error:
        require_genuine(error)
        return default[0]


def _is_callable(value: Any) -> bool:
    if type(value) is Choice:
        return RUN.decide(value.satisfies(callable))
    if type(value) is Unknown and value.kind is None:
        return RUN.guess()
    return not is_stand_in(value) and callable(value)


def _has_attribute(thing: Any, name: Any) -> bool:
    if type(thing) is Unknown and thing.kind is None:
        return RUN.guess()
    thing = thing.decided() if type(thing) is Choice else thing
    if is_stand_in(thing):
        return hasattr(thing.__class__, decided(name))
    return _get_attribute(thing, name, operations.MISSING) is not operations.MISSING


def _changing(function: Callable[..., Any], thing: Any, name: Any, *value: Any) -> None:
    if is_value_kind(type(thing)) and not operations.is_being_made(thing):
        RUN.refuse("a change of a frozen object", "Make a changed copy with `dataclasses.replace`.")
    real_call(function, operations.writable(thing), decided(name), *value)


def _to_sequence(kind: type, values: Any = ()) -> Any:
    if kind is list and (subset := undecided(values)) is not None and subset.kind is list:
        return subset.converted(list)
    if kind is list and type(values) is Unknown:
        return Unknown(list)
    return sequence(operations.spliced(values), kind)


def _to_deque(iterable: Any = (), maxlen: Any = None) -> Any:
    """A deque with a limit mostly records the latest events, so its content is not followed."""
    values = _to_sequence(deque, iterable)
    return values if maxlen is None else Unknown(deque)


def _to_set(kind: type, values: Any = ()) -> Any:
    if type(values) in (set, frozenset):
        return kind(values)
    if (subset := undecided(values)) is not None:
        return subset.converted(kind)
    return Unknown(set) if type(values) is Unknown else RUN.models.to_set(values, kind)


def _to_dict(kind: Any, values: Any = (), /, **keywords: Any) -> Any:
    if type(values) is Unknown:
        return Unknown(kind)
    if kind is dict and not keywords and type(values) is indexed_dict():
        return values.copy()
    if kind is dict and not keywords and (subset := undecided(values)) is not None:
        return subset.converted(dict) if subset.kind is dict else subset.refuse()
    values = real(values)
    return kind(values if isinstance(values, Mapping) else RUN.models.to_dict(values), **keywords)


def _default_dict(factory: Any = None, *values: Any, **keywords: Any) -> Any:
    own = factory and partial(RUN.models.called, factory)
    return defaultdict(own, _to_dict(dict, *values, **keywords))


def _iterator(values: Any) -> Any:
    values = as_generated(values)
    return values if isinstance(values, Iterator) else RUN.models.generated(values)


def _next(iterator: Any, *default: Any) -> Any:
    iterator = as_generated(iterator)
    if type(iterator) is Generated:
        return RUN.models.next_of(iterator, *default)
    if type(iterator) is itertools.count:
        return any_integer()
    if contents(iterator) is None:
        require_restorable(iterator)
    return real_call(next, iterator, *default)


def _reversed(values: Any) -> Any:
    values = real(values)
    if type(values) is SymbolicRange:
        return RUN.models.generated(reversed(values))
    if type(values) is SymbolicList or not hasattr(type(values), "__reversed__"):
        return RUN.models.backwards(values)
    return RUN.models.called(values.__reversed__) if contents(values) else reversed(values)


def _shallow_copy(value: Any) -> Any:
    if is_stand_in(value):
        return value.copy() if type(value) in (SymbolicList, SymbolicSubset) else value
    found = contents(value)
    if found is None or callable(value):
        return value if is_constant(value) or callable(value) else Unknown().refuse()
    if hasattr(type(value), "__copy__") and type(value) not in (deque, defaultdict):
        return RUN.models.called(value.__copy__)
    encodings.require_no_method(found.kind, encodings.COPY_METHODS)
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
        float: lambda it=0: Unknown(float) if is_stand_in(it) else real_call(float, it),
        divmod: lambda one, other: (one // other, one % other),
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
        (_rounding, (round, math.floor, math.ceil, math.trunc)),
    ]
    return found | {each: partial(model, each) for model, functions in groups for each in functions}
