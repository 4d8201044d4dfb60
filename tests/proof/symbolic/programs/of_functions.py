"""The models of the other built-in functions, and the functions that run as they are."""

import binascii
import contextlib
import dataclasses
import datetime
import enum
import functools
import hashlib
import math
import operator
import os
import re
import statistics
import types
import typing
import zlib
from collections.abc import Iterator, Sequence
from typing import Any

from tests.proof.symbolic.drawn import for_each
from tests.proof.symbolic.programs.records import Draft, Log, Record, Role, attempt


@for_each(len, int, float, bool, abs, callable, round, ord, chr, hex, bin, str, repr, bytes)
def of_any_value(function: Any, x: Any, s: str, i: int) -> object:
    return attempt(function, s[:1]), attempt(function, i), attempt(function, x)


@for_each(
    math.exp,
    math.fabs,
    math.isfinite,
    math.isinf,
    math.isnan,
    math.isqrt,
    math.log,
    math.log2,
    math.sqrt,
)
def of_a_number(function: Any, i: int, f: float) -> object:
    return attempt(function, i), attempt(function, f)


@for_each(math.floor, math.ceil, math.trunc)
def of_an_unknown_number(function: Any, a: int, f: float) -> object:
    return attempt(function, f), function(a)


@for_each(divmod, pow, math.pow, math.gcd, math.copysign, math.isclose)
def of_two_numbers(function: Any, i: int, j: int, f: float) -> object:
    return attempt(function, i, j), attempt(function, f, j)


@for_each(math.fsum, math.prod, statistics.fmean, statistics.mean)
def of_numbers(function: Any, xs: list[int]) -> object:
    return attempt(function, xs), attempt(function, (each / 10 for each in xs))


@for_each(os.path.basename, os.path.dirname, os.path.join, re.escape, re.compile)
def of_a_text(function: Any, s: str) -> object:
    result = function(f"{s}/{s}")
    return result.sub("-", s) if function is re.compile else result


@for_each(re.findall, re.fullmatch, re.match, re.search, re.split)
def with_a_pattern(function: Any, s: str) -> object:
    found = function("[ab]", s)
    return re.sub("[ab]", "-", s), found if type(found) is not re.Match else found.group()


def formatting(atom: Any, a: int) -> object:
    return attempt(format, atom, ">3"), attempt(format, atom, "d"), format(a)


def methods_of_a_text(s: str, t: str) -> object:
    return (
        attempt(lambda: s.split(t)),
        s.startswith(t),
        attempt(lambda: s.index(t)),
        t.join([s, s]),
        s.upper(),
    )


@for_each(zlib.adler32, zlib.crc32, binascii.crc32)
def checksums(function: Any, data: bytes, s: str) -> object:
    return function(data), attempt(function, s)


@for_each(hashlib.md5, hashlib.sha1, hashlib.sha256, hashlib.sha512)
def digests(function: Any, data: bytes) -> object:
    return function(data).hexdigest()


def period(i: int) -> object:
    return datetime.timedelta(seconds=i).total_seconds()


@for_each(operator.eq, operator.ne, operator.lt, operator.le, operator.gt, operator.ge)
def comparisons(function: Any, a: int, x: Any) -> object:
    return function(a, 2), attempt(function, x, 1)


def other_operators(a: int, i: int) -> object:
    return operator.add(a, i), operator.sub(i, a), operator.neg(a), operator.not_(a)


def getters(xs: list[int], i: int) -> object:
    by_name = operator.attrgetter("term", "command")(Record(i, "x"))
    return by_name, attempt(operator.itemgetter(i, slice(i)), xs)


def classes(x: Any, role: Role, log: Log) -> object:
    kinds = int, str, Sequence, list | None, enum.Enum, Iterator
    values = x, role, log, (each for each in log)
    return [isinstance(it, kind) for it in values for kind in kinds], type(x), type(log)


def class_that_is_unknown(flag: bool) -> object:
    kind: Any = None
    for is_first in (flag, not flag, flag):
        kind = Record if is_first else Draft
    names = dataclasses.is_dataclass(kind) and [each.name for each in dataclasses.fields(kind)]
    return issubclass(kind, Record), names, typing.get_args(Log), typing.cast(int, flag)


def unreachable(i: int) -> None:
    typing.assert_never(i)  # type: ignore[arg-type]


def attributes(s: str, i: int) -> object:
    own = types.SimpleNamespace(a=1, b=2)
    setattr(own, s, i)
    object.__setattr__(draft := Draft(0, "x"), "term", i)
    object.__delattr__(draft, "command")
    found = getattr(own, "ab", None), hasattr(own, "1"), attempt(delattr, own, "a" * (i % 2))
    return found, dict(vars(own)), draft, object() is object()


def hashes(i: int, j: int) -> object:
    return hash(i), hash((i, (j,))), {_Name("x"): i}[_Name("x")]


class _Name:
    def __init__(self, text: str) -> None:
        self.text = text

    def __eq__(self, other: Any) -> bool:
        return bool(self.text == other.text)

    def __hash__(self) -> int:
        return hash(self.text)


class _Kind(enum.IntEnum):
    PLAIN = 0
    OTHER = 1

    @classmethod
    def _missing_(cls, value: object) -> _Kind:
        return cls.OTHER


class _Bits(enum.Flag):
    LOW = 1
    HIGH = 2


@for_each(_Kind, _Bits, Role)
def members(kind: Any, a: int, role: Role) -> object:
    return attempt(kind, max(min(a, 4), 0)), Role(role)


def error_by_its_number(a: int) -> object:
    return type(OSError(max(min(a, 3), 0), "text"))


@functools.singledispatch
def _name_of(value: object) -> str:
    return "other"


_name_of.register(int, lambda _: "number")


@functools.cache
def _doubled(number: int) -> int:
    return 2 * number


def wrappers(a: int, i: int, x: Any) -> object:
    with contextlib.nullcontext(i) as own:
        return _name_of(a), _name_of(x), _doubled(own), functools.partial(max, i)(a)
