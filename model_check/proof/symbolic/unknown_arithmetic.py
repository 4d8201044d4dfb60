"""The arithmetic of an `Unknown`, and the conversions of numbers. Each result has a bound."""

import math
import operator
from collections.abc import Callable
from dataclasses import replace
from typing import Any, NoReturn

from model_check.proof.symbolic.domains import (
    LARGEST_COUNT,
    NUMBERS,
    TEXTS,
    Domain,
    domain_of_constant,
    magnitude,
)
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.lengths import length_of
from model_check.proof.symbolic.operands import (
    arguments_of,
    domain,
    is_like_a_scalar,
    is_scalar,
    is_within,
    may_raise,
    narrowed,
    operand,
    refuse,
    reject,
    result_of,
    usual_results,
    with_term,
)
from model_check.proof.symbolic.own_operators import ARITHMETIC, BITWISE
from model_check.proof.symbolic.scalars import Number
from model_check.proof.symbolic.stand_ins import SMALL_COUNTS, Unknown, define
from model_check.proof.symbolic.unknown_times import of_times

_MOST_REPEATS = 10**6
_DIGITS = (19, 38, 300, 640)
"""Lengths of a number's text. Python cannot be told to reject the last."""


def computed(name: str, first: Any, second: Any) -> Any:
    """The result of a binary operator."""
    function = getattr(operator, f"__{name}__")
    left, right = operand(first), operand(second)
    if Unknown not in (type(left), type(right)):
        return real_call(function, left, right)
    if any(type(each) is Unknown and not each.domain.is_typed for each in (left, right)):
        refuse()
    if name == "mod" and not domain(left).kinds.isdisjoint(TEXTS):
        refuse()
    if not (is_scalar(left) and is_scalar(right)):
        other = right if is_scalar(left) else left
        return refuse() if is_like_a_scalar(other) else NotImplemented
    results = usual_results(function, (left, right))
    kinds = frozenset().union(*(domain_of_constant(each).kinds for each in results or ()))
    if results is None or (len(kinds) > 1 and not kinds <= NUMBERS):
        return computed(name, narrowed(left), narrowed(right))
    if kinds <= NUMBERS and (domain(left).kinds | domain(right).kinds) <= NUMBERS:
        found = _of_numbers(name, left, right, kinds)
        found = replace(found, bound=magnitude(found.bound))
    elif kinds <= TEXTS:
        if not all(is_within(each, _MOST_REPEATS) for each in (left, right)):
            RUN.refuse("a text that is repeated any number of times", "Limit that with `min`.")
        found = Domain(kinds, is_ascii=domain(left).is_ascii and domain(right).is_ascii)
    else:
        found = of_times(name, narrowed(left), narrowed(right), kinds)
    return result_of(name, (left, right), found)


def _of_numbers(name: str, left: Any, right: Any, kinds: frozenset[type]) -> Domain:
    if name in ("pow", "lshift"):
        return _power(name, left, right)
    if float in kinds:
        require_float_range(left, right)
    if name in ("truediv", "floordiv", "mod") and not right:
        raise deliberate(ZeroDivisionError("division by zero"))
    if name == "rshift" and right < 0:
        raise deliberate(ValueError("negative shift count"))
    one, other = domain(left).bound, domain(right).bound
    if math.isinf(one) or math.isinf(other):
        return Domain(kinds, other if name == "mod" and kinds == {int} else math.inf)
    if name in ("truediv", "floordiv"):
        is_whole = float not in domain(right).kinds
        least = (1 if is_whole else 0) if type(right) is Unknown else other
        return Domain(kinds, one / least + 1 if least else math.inf)
    bounds = {"add": one + other, "sub": one + other, "mul": one * other, "mod": other}
    return Domain(kinds, bounds.get(name, 2 * max(one, other)))


def require_float_range(*numbers: Any) -> None:
    """Refuse to turn an integer into a float, if it may be too large for that."""
    for each in numbers:
        if int in domain(each).kinds and type(each) is Unknown:
            RUN.assumptions[SMALL_COUNTS] = None
        if domain(each).has_huge_integers:
            own = narrowed(each)
            if int in domain(own).kinds:
                RUN.refuse(
                    "an integer that may be too large for a float",
                    "Limit it first. Of a power, limit the exponent, as in `2 ** min(count, 10)`.",
                )


def _power(name: str, base: Any, exponent: Any) -> Domain:
    """The domain of ``base ** exponent``, or of ``base << exponent``."""
    base, exponent = narrowed(base), narrowed(exponent)
    if domain(exponent).kind is not int:
        _refuse_power()
    count = with_term(exponent)
    is_float = domain(base).kind is float
    if is_float:
        require_float_range(exponent)
    if count < 0:
        if name == "lshift":
            raise deliberate(ValueError("negative shift count"))
        if not base:
            raise deliberate(ZeroDivisionError("zero to a negative power"))
        if is_float and (math.isinf(domain(base).bound) or -1 < base < 1):
            _refuse_power()
        require_float_range(base, exponent)
        return Domain(frozenset({float}), 1.0)
    factor = 2.0 if name == "lshift" else max(domain(base).bound, 1.0)
    safe = math.floor(1020 / math.log2(factor)) if factor > 1 else int(LARGEST_COUNT)
    if is_float and factor > 1 and count > safe:
        is_beyond = type(base) is float and count > math.ceil(1024 / math.log2(factor))
        if not is_beyond or math.isinf(factor):
            _refuse_power()
        raise deliberate(OverflowError("Numerical result out of range"))
    most = next((each for each in (2, 64, safe) if each <= safe and _is_at_most(count, each)), None)
    if most is None and (name == "lshift" or type(count) is Unknown):
        _refuse_power()  # Python may fail to make so long an integer
    bound = math.inf if most is None else factor**most
    bound *= max(domain(base).bound, 1.0) if name == "lshift" else 1
    return Domain(frozenset({float if is_float else int}), bound)


def _is_at_most(count: Any, limit: int) -> bool:
    if type(count) is Unknown:
        return count.domain.bound <= limit
    return RUN.is_certain(count.term <= limit) if type(count) is Number else count <= limit


def _refuse_power() -> NoReturn:
    RUN.refuse(
        "a power that may be too large for a float",
        "Use an integer as the exponent, and limit it, as in `1.5 ** min(count, 10)`.",
    )


def _signed(name: str, value: Unknown) -> Any:
    own = narrowed(value)
    function = getattr(operator, name)
    if type(own) is not Unknown:
        return real_call(function, own)
    if own.kind not in NUMBERS:
        reject(function, (own,))
    usual_results(function, (own,))
    found = replace(own.domain, bound=own.domain.bound + (name == "invert"))
    return result_of(name, (own,), found)


def converted(function: Callable[..., Any], value: Any, *others: Any) -> Any:
    """`int`, `float`, `round`, `math.floor` or their like, of a stand-in."""
    arguments = arguments_of((value, *others))
    own, *rest = arguments
    if Unknown in map(type, rest) or not is_scalar(own):
        refuse()
    if type(own) is not Unknown:
        return real_call(function, *arguments)
    is_text = own.kind in TEXTS
    if is_text and (function is int or (function is float and not rest)):
        found = _parsed(function, own, *rest)
    elif own.kind in NUMBERS and not rest:
        found = _of_number(function, own)
    elif own.kind in NUMBERS and function is round and type(rest[0]) is int and rest[0] >= 0:
        real_call(round, 0, *rest)
        found = replace(own.domain, bound=magnitude(own.domain.bound + 1))
    else:
        reject(function, arguments)
    return result_of(function.__name__, arguments, found)


def _parsed(function: Callable[..., Any], text: Unknown, *base: Any) -> Domain:
    """The domain of `int` or `float` of a text."""
    kind = type(real_call(function, "0", *base))  # this checks the base
    if kind is int and not base and RUN.answers.get((text.identity, "isdecimal")):
        length = length_of(text)
        for digits in _DIGITS:
            if is_within(length, digits):
                return Domain(frozenset({int}), magnitude(10**digits))
    may_raise(ValueError("the text is no number"), kind.__name__, text, *base)
    return Domain(frozenset({kind}), math.inf)


def _of_number(function: Callable[..., Any], value: Unknown) -> Domain:
    """The domain of `float` of a number, or of a function that rounds it to an integer."""
    if function is float:
        require_float_range(value)
        return Domain(frozenset({float}), value.domain.bound)
    if value.kind is float:
        real_call(function, finite_or_not(value))
    return Domain(frozenset({int}), magnitude(value.domain.bound + 1))


def finite_or_not(value: Any) -> float:
    """Infinity or NaN, on a path on which a float is such a one; otherwise 0."""
    if not math.isinf(domain(value).bound):
        return 0.0
    if value in (math.inf, -math.inf):
        return math.inf
    return math.nan if value != value else 0.0


_OPERATORS = (*ARITHMETIC, *BITWISE)
_REFLECTED = tuple(f"r{name}" for name in _OPERATORS)
define(Unknown, _OPERATORS, lambda name: lambda self, other: computed(name, self, other))
define(Unknown, _REFLECTED, lambda name: lambda self, other: computed(name[1:], other, self))
define(Unknown, ("neg", "pos", "abs", "invert"), lambda name: lambda self: _signed(name, self))
