"""Floats, times and texts whose content is not followed. No exception may be missed."""

import hashlib
import math
import random
import zlib
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from tests.proof.symbolic.drawn import for_each
from tests.proof.symbolic.programs.records import last_of_merged

# ruff: noqa: S311 - no secret is drawn


def _apply(name: str, one: Any, other: Any) -> object:
    match name:
        case "+":
            return one + other
        case "-":
            return one - other
        case "*":
            return one * other
        case "/":
            return one / other
        case "//":
            return one // other
        case "%":
            return one % other
        case "<":
            return one < other
        case ">=":
            return one >= other
        case _:
            return one == other


_OPERATORS = ("+", "-", "*", "/", "//", "%", "<", ">=", "==")


@for_each(*_OPERATORS)
def float_and_constant(name: str, amount: float, atom: object) -> object:
    return _apply(name, amount, atom)


@for_each(*_OPERATORS)
def constant_and_optional_number(name: str, atom: object, deadline: float | None) -> object:
    return _apply(name, atom, deadline)


@for_each(*_OPERATORS)
def float_and_term(name: str, now: float, a: int) -> object:
    return _apply(name, now, a), _apply(name, a, now)


@for_each("+", "*", "<", "==")
def text_and_constant(name: str, line: str, atom: object) -> object:
    return _apply(name, line, atom)


@for_each("+", "-", "<", "==")
def dates(name: str, date: Any, atom: object) -> object:
    later = datetime.now() + timedelta(seconds=5)
    return (later - date).total_seconds(), _apply(name, later, date if atom else None)


def period_of_a_float(date: Any) -> object:
    later = datetime.now() - timedelta(seconds=random.uniform(1, 2), days=random.randint(0, 9))
    now = datetime.now()
    return later.isoformat(), date.year, now.timestamp(), now.strftime("%c"), f"{now:%H}"


def powers(a: int, f: float) -> object:
    return f ** (a * 300)


def powers_of_integers(a: int, i: int) -> object:
    return i ** (a * 100), 1 << min(a, 60)


@for_each(int, float, round, math.floor, math.ceil, abs, bool, math.isnan, math.isfinite)
def conversions(function: Any, amount: float) -> object:
    return function(amount)


@for_each(int, float, len, bool, str, repr, list)
def conversions_of_a_text(function: Any, line: str) -> object:
    return function(line)


def classes(deadline: float | None) -> object:
    return deadline is None, isinstance(deadline, float), type(deadline), hasattr(deadline, "hex")


def comparisons_in_a_row(amount: float, f: float, g: float, i: int) -> object:
    return amount < f, amount >= g, amount == i, bool(amount), amount != amount


def time_replaced_in_a_loop(now: float, a: int) -> object:
    last = -now
    first = last
    for _ in range(a):
        last = -last
    return last == first, last > 0, first > 0


def two_floats(amount: float, now: float) -> object:
    return amount < now, amount >= now, now == amount, max(now, amount)


@for_each(
    *("startswith", "endswith", "partition", "rpartition", "split", "rsplit", "strip", "find"),
    *("count", "removeprefix"),
)
def methods_with_an_argument(name: str, line: str, atom: object) -> object:
    return getattr(line, name)(atom)


@for_each("split", "splitlines", "upper", "isdigit", "isspace", "encode")
def methods(name: str, line: str) -> object:
    return getattr(line, name)()


def questions_in_a_row(line: str, s: str, t: str) -> object:
    return line.startswith(s), line.startswith(t), t in line, line == s, bool(line), len(line)


def limited_split(line: str, s: str, i: int) -> object:
    key, value = line.split(s, i)
    return key, value


def subscripts(line: str, a: int, bound: int | None) -> object:
    return line[a:bound], line[a]


def number_of_a_text(line: str) -> object:
    return int(line) if line.isdecimal() else int(line) if line.isdigit() else None


@for_each("{}", "{:d}", "{:.1f}", "{:>4}", "{!r}", "{:s}")
def formats(template: str, deadline: float | None, line: str) -> object:
    return template.format(line if deadline == 0 else deadline)


@for_each("%s", "%d", "%.1f", "%r", "%s %s")
def old_formats(template: str, now: float, line: str) -> object:
    return template % now, template % line


@for_each(hashlib.md5, hashlib.sha1, hashlib.sha256, hashlib.sha512)
def digests(function: Any, line: str, flag: bool) -> object:
    return function(line.encode() if flag else line).hexdigest()


def checksums(line: str, a: int) -> object:
    return zlib.crc32(line.encode()), zlib.adler32(str(a).encode("ascii")), hex(a), bin(a)


@dataclass(frozen=True)
class _Lease:
    until: float


def aliases_of_a_value_that_may_hold_nan(amount: float, a: int) -> object:
    lease = _Lease(amount)
    one, other = last_of_merged(a, lambda it: (lease, lease, it))[:2]
    return one.until == other.until, one == other
