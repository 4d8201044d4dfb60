"""What the symbolic run knows of Python's library. A function that is not listed here is refused.

- `MODELS` has a replacement for each function that must not see a stand-in.
- `TRANSPARENT` functions only move values around, or apply operators to them.
- The functions of `PURE_MODULES` run as they are on known values, and otherwise give `Unknown`.
"""

from __future__ import annotations

import ast
import base64
import bisect
import builtins
import contextlib
import copy
import dataclasses
import datetime
import functools
import heapq
import itertools
import json
import logging
import math
import operator
import os
import pickle
import queue
import random
import secrets
import statistics
import sys
import threading
import time
import types
import typing
import uuid
import warnings
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterator, Mapping
from functools import cache, partial
from typing import Any

from model_check.proof.interpreter.terms import term_of
from model_check.proof.symbolic import encodings, operations, texts
from model_check.proof.symbolic.encodings import BASE64, BYTES, HEX, JSON, PICKLE, REPR, Encoded
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import Encoding, built, copy_described, is_constant
from model_check.proof.symbolic.iteration import (
    Generated,
    SymbolicRange,
    as_generated,
    range_of,
    require_restorable,
)
from model_check.proof.symbolic.lists import SymbolicList, sequence
from model_check.proof.symbolic.objects import assembled, blank, contents, fill, is_value_kind
from model_check.proof.symbolic.operations import is_stand_in
from model_check.proof.symbolic.scalars import (
    Choice,
    Number,
    any_integer,
    decided,
    number,
    term_from,
)
from model_check.proof.symbolic.stand_ins import Unknown, may_raise, require_no_function
from model_check.proof.symbolic.subsets import SymbolicSubset, real, undecided

PURE_MODULES = frozenset({"math", "zlib", "binascii", "re", "textwrap", "string", "statistics"})
UNFOLLOWED_MODULES = frozenset({"hashlib", "_hashlib", "_blake2", "pprint", "traceback"})
"""Their results are always `Unknown`."""
TRANSPARENT = (
    *(abs, issubclass, object, slice, super, property, staticmethod, classmethod),
    *(operator.add, operator.sub, operator.eq, operator.ne, operator.not_, operator.neg),
    *(operator.lt, operator.le, operator.gt, operator.ge, operator.attrgetter, operator.itemgetter),
    *(dataclasses.replace, dataclasses.fields, dataclasses.is_dataclass, typing.cast, partial),
    *(typing.assert_never, typing.get_args, types.SimpleNamespace, contextlib.nullcontext),
    *(logging.getLogger, logging.basicConfig, functools.wraps, functools.update_wrapper),
)
_CLOCKS = "Clocks and random numbers may have any value."


def on_known_values(function: Callable[..., Any], *arguments: Any, **keywords: Any) -> Any:
    """Call a function without effects; `Unknown` if an argument has unknowns."""
    given = [as_generated(each) for each in arguments]
    given = [RUN.models.to_list(it) if type(it) is Generated else it for it in given]
    require_no_function(*given, *keywords.values())
    plain = [_as_plain(each) for each in given]
    if any(each is operations.MISSING for each in plain) or not is_constant((*keywords.values(),)):
        may_raise()
        return Unknown()
    result = function(*plain, **keywords)
    return result if is_constant(result) else _as_symbolic(result)


def _as_plain(value: Any) -> Any:
    """A real value in place of a stand-in; `MISSING` if it has unknowns."""
    if type(value) is Choice and not value.one_of.may_be_text:
        return value.decided()
    elements = value.items if type(value) is SymbolicList else value
    if type(elements) in (list, set) and all(map(is_constant, elements)):
        return elements
    return value if is_constant(value) or id(value) in RUN.shared else operations.MISSING


def _as_symbolic(result: Any) -> Any:
    """A copy of a library's result, with stand-ins for its lists."""
    return Unknown() if contents(result) is None else built(copy_described(result))


def unfollowed(*arguments: object, **keywords: object) -> Unknown:
    """A function without effects whose result is not followed."""
    require_no_function(*arguments, *keywords.values())
    return Unknown()


# --- built-in functions --------------------------------------------------------------------------


def _length(value: Any) -> Any:
    if type(value) in (SymbolicList, SymbolicRange):
        return number(value.length)
    if type(value) is SymbolicSubset:
        return value.size()
    if type(value) is Choice and type(value := value.decided()) is not Choice:
        return len(value)
    if is_stand_in(value) and type(value) is not Number:
        return any_integer(0)
    if type(getattr(type(value), "__len__", None)) is not types.FunctionType:
        return len(value)
    count = RUN.models.called(type(value).__len__, value)
    if count < 0:
        raise ValueError("__len__() should return >= 0")
    return count


def _integer(value: Any = 0, *base: Any) -> Any:
    if not base and (term := term_from(value)) is not None:
        return number(term)
    if type(value) is Choice and type(value := value.decided()) is not Choice:
        return int(value, *base)
    if not base and (inner := encodings.decoded(value, REPR)) and isinstance(inner[0], int):
        return inner[0]
    if not is_stand_in(value):
        return int(value, *base)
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


_EXAMPLES = {Generated: (each for each in ()), SymbolicRange: range(0)}


def _type(value: Any, *others: Any) -> Any:
    if others or (type(value) is Unknown and value.kind is None):
        Unknown().refuse()
    return value.__class__ if is_stand_in(value) else type(_EXAMPLES.get(type(value), value))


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
    except AttributeError:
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
    return hasattr(thing.__class__ if is_stand_in(thing) else thing, decided(name))


def _changing(function: Callable[..., Any], thing: Any, name: Any, *value: Any) -> None:
    if is_value_kind(type(thing)) and not operations.is_being_made(thing):
        RUN.refuse("a change of a frozen object", "Make a changed copy with `dataclasses.replace`.")
    function(operations.writable(thing), decided(name), *value)


def _to_sequence(kind: type, values: Any = ()) -> Any:
    if kind is list and (subset := undecided(values)) is not None and subset.kind is list:
        return subset.converted(list)
    if kind is list and type(values) is Unknown:
        return Unknown(list)
    return sequence(operations.spliced(values), kind)


def _to_set(kind: type, values: Any = ()) -> Any:
    if type(values) in (tuple, set, frozenset):
        return kind(values)
    if (subset := undecided(values)) is not None:
        return subset.converted(kind)
    return Unknown(set) if type(values) is Unknown else kind(RUN.models.to_set(values))


def _to_dict(kind: Any, values: Any = (), /, **keywords: Any) -> Any:
    if type(values) is Unknown:
        return Unknown(kind)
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
    return next(iterator, *default)


def _reversed(values: Any) -> Any:
    values = real(values)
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


# --- encodings -----------------------------------------------------------------------------------


def _json_dumps(value: Any, *, default: Any = None, sort_keys: bool = False, **options: Any) -> Any:
    if not options.keys() <= {"separators", "indent", "ensure_ascii"}:
        RUN.refuse("this option of `json.dumps`", "Use `default`, or convert the value first.")
    plain = value if default is None else RUN.models.with_default(value, default)
    return encodings.as_json(plain, sorts_keys=sort_keys)


def _json_loads(text: Any, *, object_hook: Any = None) -> Any:
    (text,) = encodings.decoded(text, BYTES) or (text,)
    value = _decoding(JSON, json.loads, text)
    return value if object_hook is None else RUN.models.with_object_hook(value, object_hook)


def _decoding(encoding: Encoding, function: Callable[..., Any], text: Any, *_: object) -> Any:
    if encoding is BASE64:
        (text,) = encodings.decoded(text, encodings.TEXT) or (text,)
    if inner := encodings.decoded(text, encoding):
        return inner[0]
    if function in (eval, pickle.loads):
        RUN.refuse(
            f"`{function.__name__}` of a text that the proof has not seen made",
            "Encode with `json` or `pickle`; or with `repr`, if all classes are dataclasses "
            "without `__post_init__` and hidden fields.",
        )
    return on_known_values(function, text)


def _base64(data: Any) -> Any:
    return Encoded(BASE64, data.description()) if is_stand_in(data) else base64.b64encode(data)


# --- clocks and chance ---------------------------------------------------------------------------


def _any(kind: type | None, *_: object, **__: object) -> Any:
    RUN.assumptions[_CLOCKS] = None
    return any_integer() if kind is int else Unknown(kind)


def _random_between(low: Any, high: Any) -> Any:
    RUN.assumptions[_CLOCKS] = None
    if high < low:
        raise ValueError("empty range for a random number")
    return any_integer(low, high)


def _random_in_range(start: Any, stop: Any = None, step: int = 1) -> Any:
    low, high = (0, start) if stop is None else (start, stop)
    return low + step * _random_between(0, (high - low - (1 if step > 0 else -1)) // step)


def _nothing(*_: object, **__: object) -> None:
    pass


@cache
def models() -> dict[Any, Callable[..., Any]]:
    """By each function or class of the library, its replacement."""
    own = RUN.models
    found: dict[Any, Callable[..., Any]] = {
        len: _length,
        int: _integer,
        bool: bool,
        float: lambda it=0: Unknown(float) if is_stand_in(it) else float(it),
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
        str: texts.string,
        repr: texts.representation,
        format: lambda value, specification="": texts.formatted((value, "", specification)),
        print: texts.show,
        any: own.any_of,
        all: own.all_of,
        sum: own.total,
        min: own.least,
        max: own.greatest,
        sorted: own.sorted_list,
        enumerate: own.enumerated,
        zip: own.zipped,
        map: own.mapped,
        filter: own.filtered,
        defaultdict: _default_dict,
        Counter: lambda: Counter(),
        copy.copy: _shallow_copy,
        copy.deepcopy: encodings.deep_copy,
        dataclasses.asdict: encodings.fields_as(dict),
        dataclasses.astuple: encodings.fields_as(tuple),
        functools.reduce: own.reduced,
        bisect.bisect_left: partial(own.bisection, is_right=False),
        bisect.bisect_right: partial(own.bisection, is_right=True),
        heapq.nlargest: own.largest,
        heapq.nsmallest: own.smallest,
        statistics.median: own.median,
        statistics.median_low: own.median_low,
        statistics.median_high: own.median_high,
        itertools.chain: own.chained,
        itertools.chain.from_iterable: own.flattened,
        itertools.count: own.Count,
        itertools.takewhile: own.taken_while,
        itertools.dropwhile: own.dropped_while,
        itertools.islice: own.sliced,
        itertools.pairwise: own.pairwise,
        contextlib.suppress: own.Suppress,
        json.dumps: _json_dumps,
        json.loads: _json_loads,
        pickle.dumps: encodings.pickled,
        pickle.loads: partial(_decoding, PICKLE, pickle.loads),
        eval: partial(_decoding, REPR, eval),
        ast.literal_eval: partial(_decoding, REPR, ast.literal_eval),
        base64.b64encode: _base64,
        base64.b64decode: partial(_decoding, BASE64, base64.b64decode),
        bytes.fromhex: partial(_decoding, HEX, bytes.fromhex),
        random.randint: _random_between,
        random.randrange: _random_in_range,
        random.getrandbits: lambda bits: _random_between(0, 2**bits - 1),
        random.choice: own.pick,
        random.shuffle: own.shuffle,
        logging.LoggerAdapter: lambda logger, *_, **__: logger,
    }
    changers = setattr, delattr, object.__setattr__, object.__delattr__
    groups: list[tuple[Callable[..., Any], tuple[Any, ...]]] = [
        (_to_sequence, (list, tuple, deque)),
        (_to_set, (set, frozenset)),
        (_to_dict, (dict, OrderedDict)),
        (_changing, changers),
        (_rounding, (round, math.floor, math.ceil, math.trunc)),
        (on_known_values, (ord, chr, hex, bin, pow, bytes, datetime.timedelta)),
    ]
    found |= {each: partial(model, each) for model, functions in groups for each in functions}
    return found | _alike()


def _alike() -> dict[Any, Callable[..., Any]]:
    """The functions that share their replacement with others."""
    own = RUN.models
    clocks = time.time, time.monotonic, time.perf_counter, time.process_time
    draws = random.random, random.uniform, random.gauss, random.expovariate, random.triangular
    logs = (getattr(logging, name) for name in ("debug", "info", "warning", "error", "exception"))
    groups: list[tuple[Callable[..., Any], tuple[Any, ...]]] = [
        (partial(_any, float), (*clocks, *draws)),
        (partial(_any, int), (time.time_ns, time.monotonic_ns, time.perf_counter_ns, os.getpid)),
        (partial(_any, int), (builtins.id, builtins.hash)),
        (partial(_any, None), (datetime.datetime.now, datetime.datetime.utcnow, uuid.uuid4)),
        (partial(_any, str), (secrets.token_hex, time.strftime)),
        (partial(_any, bytes), (os.urandom, secrets.token_bytes)),
        (texts.show, (*logs, logging.critical, logging.log, warnings.warn)),
        (_nothing, (random.seed, time.sleep, sys.stdout.flush, sys.stderr.flush)),
        (_nothing, (sys.stdout.write, sys.stderr.write)),
        (own.Lock, (threading.Lock, threading.RLock)),
        (own.Queue, (queue.Queue, queue.SimpleQueue)),
        (own.Random, (random.Random, random.SystemRandom)),
    ]
    return {each: model for model, functions in groups for each in functions}
