"""The functions of Python's library that the symbolic run follows. Any other is refused.

- `models` has a replacement for each function that must not see a stand-in.
- `TRANSPARENT` functions only move values around, or apply operators to them.
- `PURE` functions run as they are on known values; `unknown_calls` has the others.
"""

import ast
import base64
import binascii
import bisect
import contextlib
import copy
import dataclasses
import datetime
import functools
import heapq
import io
import itertools
import json
import math
import operator
import os
import pickle
import queue
import random
import re
import statistics
import sys
import threading
import time
import traceback
import typing
import zlib
from collections import Counter
from collections.abc import Callable
from functools import cache, partial
from typing import Any

from model_check.proof.symbolic import copies, encodings, methods, texts
from model_check.proof.symbolic.built_ins import built_in_models
from model_check.proof.symbolic.encodings import Encoded
from model_check.proof.symbolic.environment import environment_models
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import built, copy_described, is_constant
from model_check.proof.symbolic.iteration import Generated, as_generated, require_restorable
from model_check.proof.symbolic.keys import MISSING
from model_check.proof.symbolic.lists import SymbolicList
from model_check.proof.symbolic.loggers import logger_models, show_silently
from model_check.proof.symbolic.objects import contents
from model_check.proof.symbolic.orders import require_order
from model_check.proof.symbolic.scalars import Choice
from model_check.proof.symbolic.stand_ins import Unknown
from model_check.proof.symbolic.unknown_calls import DIGESTS, of_unknowns, unknown_like

_OF_MATH = "copysign exp fabs fsum gcd isclose isfinite isinf isnan isqrt log log2 pow prod sqrt"
PURE: tuple[Any, ...] = (
    *(ord, chr, hex, bin, pow, os.path.join, os.path.basename, os.path.dirname, datetime.timedelta),
    *(getattr(math, name) for name in _OF_MATH.split()),
    *(re.compile, re.escape, re.findall, re.fullmatch, re.match, re.search, re.split, re.sub),
    *(zlib.adler32, zlib.crc32, binascii.crc32, statistics.fmean, statistics.mean),
    *DIGESTS,
)
TRANSPARENT = (
    *(abs, object, slice, partial, contextlib.nullcontext),
    *(operator.add, operator.sub, operator.eq, operator.ne, operator.not_, operator.neg),
    *(operator.lt, operator.le, operator.gt, operator.ge, operator.attrgetter, operator.itemgetter),
    *(dataclasses.replace, typing.cast, typing.assert_never),
)


def on_known_values(function: Callable[..., Any], *arguments: Any, **keywords: Any) -> Any:
    """Call a function without effects. Only a few take arguments that have unknowns."""
    given = [as_generated(each) for each in arguments]
    given = [RUN.models.to_list(it) if type(it) is Generated else it for it in given]
    for each in given:
        require_restorable(require_order(each))
    plain = [_as_plain(each) for each in given]
    if any(each is MISSING for each in plain) or not is_constant((*keywords.values(),)):
        return of_unknowns(function, *given, **keywords)
    result = real_call(function, *plain, **keywords)
    is_immutable = is_constant(result) or type(result) in (re.Pattern, re.Match)
    return result if is_immutable else _as_symbolic(result)


def _as_plain(value: Any) -> Any:
    """A real value in place of a stand-in; `MISSING` if it has unknowns."""
    if type(value) is Choice and not value.one_of.may_be_text:
        return value.decided()
    elements = value.items if type(value) is SymbolicList else value
    if type(elements) in (list, set) and all(map(is_constant, elements)):
        return elements
    is_shared_data = id(value) in RUN.shared and not callable(value)
    return value if is_constant(value) or is_shared_data else MISSING


def _as_symbolic(result: Any) -> Any:
    """A copy of a library's result, with stand-ins for its lists."""
    return unknown_like(result) if contents(result) is None else built(copy_described(result))


def _traceback() -> Unknown:
    """`traceback.format_exc`, which goes on if the exception's ``__str__`` raises another."""
    show_silently(sys.exception())
    return Unknown(str)


def _print(
    *values: object, sep: Any = None, end: Any = None, file: Any = None, flush: bool = False
) -> None:
    stream = sys.stdout if file is None else file
    # The codec of a file may lack a character of a command.
    is_standard = type(stream) is io.TextIOWrapper and stream in (sys.stdout, sys.stderr)
    is_plain = all(each is None or isinstance(each, str) for each in (sep, end))
    if not (is_plain and is_standard and type(flush) is bool):
        RUN.refuse("`print` with these options", "Print only to `sys.stdout` and `sys.stderr`.")
    texts.printed(*values)


def _write(text: Any, /) -> Any:
    """The method ``write`` of a standard stream."""
    if not isinstance(text, str):
        raise deliberate(TypeError("write() argument must be str"))
    texts.printed(text)
    return RUN.models.length(text)


def _seed(a: object = None) -> None:
    """`random.seed`. The proof covers every seed."""
    if not isinstance(a, int | float | str | bytes | None):
        raise deliberate(TypeError("the seed must be None, a number, a string or bytes"))
    if isinstance(a, str):
        RUN.models.called(a.encode)  # this raises for a surrogate


def _sleep(seconds: Any, /) -> None:
    if not isinstance(seconds, int | float):
        raise deliberate(TypeError("the length of a sleep must be a number"))
    if abs(seconds) > 10**9:  # beyond a limit of the platform, Python raises OverflowError
        RUN.refuse("a sleep that may last for decades", "Limit it, as in `min(seconds, 60)`.")
    if not seconds >= 0:
        raise deliberate(ValueError("sleep length must be non-negative"))


# --- encodings -----------------------------------------------------------------------------------


def _bytes(value: Any = b"", *codec: Any, **options: Any) -> Any:
    if isinstance(value, str) and (codec or options):
        return RUN.models.called(value.encode, *codec, **options)
    is_copy = type(value) is Encoded and isinstance(value, bytes) and not (codec or options)
    return value if is_copy else on_known_values(bytes, value, *codec, **options)


# --- the table -----------------------------------------------------------------------------------


@cache
def models() -> dict[Any, Callable[..., Any]]:
    """By each function or class of the library, its replacement."""
    own = RUN.models
    found: dict[Any, Callable[..., Any]] = {
        str: texts.string,
        repr: texts.representation,
        format: lambda value, specification="": texts.formatted((value, "", specification)),
        print: _print,
        super: lambda kind, thing, /: real_call(super, kind, thing),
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
        Counter: lambda: Counter(),
        copy.deepcopy: copies.deep_copy,
        dataclasses.asdict: copies.fields_as(dict),
        dataclasses.astuple: copies.fields_as(tuple),
        functools.reduce: own.reduced,
        bisect.bisect_left: partial(own.bisection, False),
        bisect.bisect_right: partial(own.bisection, True),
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
        json.dumps: encodings.to_json,
        json.loads: encodings.from_json,
        pickle.dumps: encodings.pickled,
        pickle.loads: encodings.unpickled,
        eval: encodings.evaluated,
        ast.literal_eval: encodings.literal,
        base64.b64encode: encodings.to_base64,
        base64.b64decode: encodings.from_base64,
        bytes: _bytes,
        bytes.fromhex: encodings.from_hex,
        random.Random: own.Random,
        random.SystemRandom: own.SystemRandom,
        random.seed: _seed,
        time.sleep: _sleep,
        **dict.fromkeys((sys.stdout.flush, sys.stderr.flush), lambda: None),
        **dict.fromkeys((sys.stdout.write, sys.stderr.write), _write),
        threading.Event: own.Event,
        threading.Lock: own.Lock,
        threading.RLock: own.RLock,
        queue.Queue: own.Queue,
        queue.SimpleQueue: own.SimpleQueue,
        traceback.format_exc: _traceback,
        traceback.print_exc: lambda: show_silently(sys.exception()),
    }
    found |= {each: partial(on_known_values, each) for each in PURE}
    found |= {each: partial(methods.natively, each) for each in methods.IN_PYTHON}
    found |= logger_models()
    return found | built_in_models() | environment_models()
