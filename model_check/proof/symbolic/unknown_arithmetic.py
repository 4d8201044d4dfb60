"""The arithmetic of an `Unknown`, and the conversions of numbers. Each result has a bound."""

import math
import operator
from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import Any, NoReturn

from model_check.proof.symbolic.domains import (
    LARGEST_COUNT,
    NUMBERS,
    TEXTS,
    TIMES,
    Domain,
    domain_of_constant,
    magnitude,
)
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.operands import (
    arguments_of,
    domain,
    identity,
    is_scalar,
    narrowed,
    operand,
    refuse,
    sampled,
    usual_results,
    with_term,
)
from model_check.proof.symbolic.scalars import Number
from model_check.proof.symbolic.stand_ins import (
    ARITHMETIC,
    BITWISE,
    SMALL_COUNTS,
    Unknown,
    define,
    remembered,
)

USUAL_DATES = "Every date stays between the years 1 and 9999."
_LONGEST_PERIOD = timedelta(days=36_500)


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
        return NotImplemented
    results = usual_results(function, (left, right))
    kinds = frozenset().union(*(domain_of_constant(each).kinds for each in results or ()))
    if results is None or (len(kinds) > 1 and not kinds <= NUMBERS):
        return computed(name, narrowed(left), narrowed(right))
    if kinds <= NUMBERS and (domain(left).kinds | domain(right).kinds) <= NUMBERS:
        found = _of_numbers(name, left, right, kinds)
    elif kinds <= TEXTS:
        require_float_range(left, right)  # a text cannot be repeated so often
        found = Domain(kinds, is_ascii=domain(left).is_ascii and domain(right).is_ascii)
    else:
        found = _of_times(name, left, right, kinds)
    return remembered((name, identity((left, right))), partial(Unknown.of, found))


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
        if int in domain(each).kinds and math.isinf(domain(each).bound):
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
        if is_float and -1 < base < 1:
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


def _of_times(name: str, left: Any, right: Any, kinds: frozenset[type]) -> Domain:
    may_double = any(type(each) is Unknown and each.kind is timedelta for each in (left, right))
    if name not in ("add", "sub", "mul") or not kinds <= TIMES or (name == "mul" and may_double):
        refuse()
    if domain(left).kind is not datetime or domain(right).kind is not datetime:
        require_usual_period(left, right)
    return Domain(kinds)


def require_usual_period(*values: Any) -> None:
    """Refuse operands with which a date or a period is likely to leave its range."""
    RUN.assumptions[USUAL_DATES] = None
    for each in values:
        is_far = domain(each).kinds <= TIMES and type(each) is not Unknown and _is_far(each)
        if is_far or math.isinf(domain(each).bound):
            RUN.refuse("a date that may be out of range", "Count seconds with `time.monotonic`.")


def _is_far(time: Any) -> bool:
    return abs(time) > _LONGEST_PERIOD if type(time) is timedelta else not 1900 < time.year < 3000


def _signed(name: str, value: Unknown) -> Any:
    own = narrowed(value)
    function = getattr(operator, name)
    if type(own) is not Unknown:
        return real_call(function, own)
    if not own.domain.is_typed:
        refuse()
    usual_results(function, (own,))
    found = replace(own.domain, bound=own.domain.bound + (name == "invert"))
    return remembered((name, own.identity), partial(Unknown.of, found))


def converted(function: Callable[..., Any], value: Any, *others: Any) -> Any:
    """`int`, `float`, `round`, `math.floor` or their like, of a stand-in."""
    arguments = arguments_of((value, *others))
    own, *rest = arguments
    if Unknown in map(type, rest) or not is_scalar(own):
        refuse()
    if type(own) is not Unknown:
        return real_call(function, *arguments)
    is_text = own.domain.kinds <= TEXTS
    if function is float:
        require_float_range(own)
    if function is round and rest and type(rest[0]) is int and rest[0] < 0:
        refuse()
    if is_text and not rest and RUN.answers.get((own.identity, "isdecimal")):
        results = [real_call(function, "7")]
    else:
        results = sampled(function.__name__, function, arguments)
    bound = math.inf if is_text else magnitude(own.domain.bound + 1)
    found = Domain(frozenset(map(type, results)), bound)
    return remembered((function.__name__, identity(arguments)), partial(Unknown.of, found))


_OPERATORS = (*ARITHMETIC, *BITWISE)
_REFLECTED = tuple(f"r{name}" for name in _OPERATORS)
define(Unknown, _OPERATORS, lambda name: lambda self, other: computed(name, self, other))
define(Unknown, _REFLECTED, lambda name: lambda self, other: computed(name[1:], other, self))
define(Unknown, ("neg", "pos", "abs", "invert"), lambda name: lambda self: _signed(name, self))
