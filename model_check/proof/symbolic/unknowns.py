"""The operators of an `Unknown`, and the conversions of numbers and times.

An operation either cannot raise for the classes of its operands, or raises what Python does, or is
refused. A question gets a path for each answer, and then keeps its answer on that path.
"""

import math
import operator
from collections.abc import Callable, Hashable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from enum import Enum
from functools import partial, reduce
from itertools import product
from types import NoneType
from typing import Any, NoReturn

from model_check.proof.interpreter.terms import Sym
from model_check.proof.symbolic.descriptions import Constant, domain_of
from model_check.proof.symbolic.domains import (
    HASH,
    LARGEST_COUNT,
    NUMBERS,
    SCALARS,
    TEXTS,
    TIMES,
    AnyObject,
    Domain,
    domain_of_constant,
    magnitude,
)
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN, Abandoned
from model_check.proof.symbolic.heap import copy_described
from model_check.proof.symbolic.lengths import equals_text
from model_check.proof.symbolic.scalars import Choice, Number, require_plain_operators
from model_check.proof.symbolic.stand_ins import (
    ARITHMETIC,
    BITWISE,
    ORDERINGS,
    StandIn,
    Unknown,
    define,
    remembered,
)

SMALL_COUNTS = "No term, index or count exceeds 2**64 where it meets a float."
USUAL_DATES = "Every date stays between the years 1 and 9999."
_LONGEST_PERIOD = timedelta(days=36_500)
_MIRRORED = {"lt": "gt", "le": "ge", "gt": "lt", "ge": "le", "eq": "eq", "ne": "ne"}
_RELATIONS = ((0, 1), (0, 0), (1, 0), (math.nan, 0))
"""Two numbers for each way in which two values can compare."""


def refuse(*_: object, **__: object) -> NoReturn:
    """Refuse an operation that needs a value's content."""
    Unknown().refuse()


def operand(value: Any) -> Any:
    """A real value, or an `Unknown`, in place of a stand-in for a scalar."""
    if type(value) is Choice:
        value = value.decided()
    if issubclass(type(value), StandIn):
        value = value.as_unknown()
    if type(value) is Unknown:
        is_none = value.kind is NoneType
        return None if is_none else RUN.answers.get((value.identity, "value"), value)
    require_plain_operators(value)
    if isinstance(value, Enum) and issubclass(type(value), int | str):  # compared by its value
        return value.value
    return value


def is_scalar(value: object) -> bool:
    """Whether an `operand` has a domain with samples."""
    return value.domain.is_typed if type(value) is Unknown else type(value) in SCALARS


def domain(value: Any) -> Domain:
    """The domain of an `operand`."""
    return value.domain if type(value) is Unknown else domain_of_constant(value)


def identity(value: Any) -> Hashable:
    """What tells an `operand` from others in `remembered` questions."""
    if type(value) is tuple:
        return tuple(map(identity, value))
    if type(value) is Unknown:
        return value.identity
    return Constant(value) if type(value) in SCALARS else object()


def narrowed(value: Any) -> Any:
    """An `operand` with one class, and with a path for each that it may have."""
    value = operand(value)
    if type(value) is not Unknown or not value.domain.is_typed:
        return value
    if len(value.domain.kinds) == 1 and value.kind is not bool:
        return value
    *others, last = value.domain.ordered_kinds()
    kind = next((each for each in others if RUN.guess()), last)
    own: Any = Unknown.of(value.domain.only(kind), value.identity)
    if kind in (NoneType, bool):
        own = None if kind is NoneType else _compared_with_constant("ne", own, 0)
    RUN.answers[value.identity, "value"] = own
    return own


def with_class(value: Any) -> Any:
    """A value whose ``__class__`` is that of the real one. An `Unknown` is `narrowed` for that."""
    if type(value) is not Unknown or value.kind is not None:
        return value
    return narrowed(value) if value.domain.is_typed else refuse()


def has_several_kinds(value: object) -> bool:
    """Whether `narrowed` would tell more of an `operand`."""
    return type(value) is Unknown and value.domain.is_typed and len(value.domain.kinds) > 1


def _attempt(function: Callable[..., Any], arguments: Iterable[Any]) -> Any:
    """The result of a call on samples, or its exception."""
    try:
        return function(*arguments)
    except (TypeError, ValueError, LookupError, ArithmeticError) as error:
        return error


def _usual_results(function: Callable[..., Any], operands: Sequence[Any]) -> list[Any] | None:
    """A result for each class that the operands may have; None if one must be `narrowed` first.

    Raises:
        TypeError: if Python does for these classes.
    """
    samples = product(*(domain(each).usual_samples() for each in operands))
    results = [_attempt(function, each) for each in samples]
    errors = [each for each in results if isinstance(each, Exception)]
    if errors and any(map(has_several_kinds, operands)):
        return None
    if errors:
        raise deliberate(errors[0]) if type(errors[0]) is TypeError else refuse()
    return results


def _samples(value: Any) -> list[Any]:
    if type(value) is tuple:
        return [*product(*map(_samples, value))]
    if not is_scalar(value):
        refuse()
    return value.domain.samples() if type(value) is Unknown else [value]


def arguments_of(values: Iterable[Any]) -> tuple[Any, ...]:
    """The values, `narrowed`; also those within tuples."""
    return tuple(arguments_of(each) if type(each) is tuple else narrowed(each) for each in values)


def sampled(name: str, function: Callable[..., Any], arguments: tuple[Any, ...]) -> list[Any]:
    """The results of a function on samples of some `arguments_of`. An exception that some of them
    raise gets a path. The caller must know that no other value raises what no sample does."""
    outcomes = [_attempt(function, each) for each in product(*map(_samples, arguments))]
    errors = {type(each): each for each in outcomes if isinstance(each, Exception)}
    results = [each for each in outcomes if not isinstance(each, Exception)]
    for kind, error in errors.items():
        is_last = not results and kind is next(reversed(errors))
        if is_last or remembered((name, identity(arguments), kind), RUN.guess):
            raise deliberate(error)
    return results


def like(results: Iterable[Any], *, is_ascii: bool = True) -> Any:
    """An unknown of the classes of some results, which are no large numbers."""
    found = reduce(operator.or_, map(domain_of_constant, results))
    if found.kinds == {bool}:
        return RUN.guess()
    if found.kinds == {NoneType}:
        return None
    if not found.is_typed:
        refuse()
    is_ascii = found.is_ascii and (is_ascii or found.kinds.isdisjoint(TEXTS))
    return Unknown.of(replace(found.widened(), is_ascii=is_ascii))


def by_samples(name: str, function: Callable[..., Any], *values: Any) -> Any:
    """The result of a function without effects, for which samples show all; see `sampled`."""
    arguments = arguments_of(values)
    results = sampled(name, function, arguments)
    is_ascii = all(domain(each).is_ascii for each in arguments)
    result = partial(like, results, is_ascii=is_ascii or HASH in domain(arguments[0]).kinds)
    may_change = any(type(it) is HASH or HASH in domain(it).kinds for it in (*results, *arguments))
    return result() if may_change else remembered((name, identity(arguments)), result)


# --- arithmetic ----------------------------------------------------------------------------------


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
    results = _usual_results(function, (left, right))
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
    count = _with_term(exponent)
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


def _with_term(value: Any) -> Any:
    """The `Number` that an `operand` was made from, or else that operand."""
    is_number = type(value) is Unknown and isinstance(value.identity, Sym)
    return Number(value.identity) if is_number else value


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
    if name not in ("add", "sub", "mul") or not kinds <= TIMES:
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
    _usual_results(function, (own,))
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


# --- comparisons ---------------------------------------------------------------------------------


def compared(name: str, first: Any, second: Any) -> Any:
    """The result of a comparison, such as ``lt``."""
    function = getattr(operator, name)
    left, right = operand(first), operand(second)
    if Unknown not in (type(left), type(right)):
        return real_call(function, left, right)
    if type(left) is not Unknown:
        return compared(_MIRRORED[name], right, left)
    is_equality = name in ("eq", "ne")
    if not left.domain.is_typed or (type(right) is Unknown and not right.domain.is_typed):
        return has_equal_data(left, right) == (name == "eq") if is_equality else refuse()
    if not is_scalar(right):
        is_alike = isinstance(right, str | bytes | bytearray | memoryview) or _is_number(right)
        return refuse() if is_alike else NotImplemented
    kinds = left.domain.kinds | domain(right).kinds
    if not kinds <= NUMBERS and (has_several_kinds(left) or has_several_kinds(right)):
        return compared(name, narrowed(left), narrowed(right))
    if is_equality and not kinds <= NUMBERS and len(kinds) > 1:
        return name == "ne"
    _usual_results(function, (left, right))
    if type(right) is not Unknown and kinds <= NUMBERS:
        return _compared_with_constant(name, left, right)
    if type(right) is not Unknown and is_equality and kinds <= TEXTS:
        return equals_text(left, right) == (name == "eq")
    return _related(name, left, right)


def _is_number(value: object) -> bool:
    return hasattr(type(value), "__float__") or isinstance(value, complex)


def _answered(holding: Sequence[bool]) -> bool:
    """The answer to a question, given that in each of the cases that are left."""
    if not holding:
        RUN.interrupt(Abandoned())
    return holding[0] if len({*holding}) == 1 else RUN.guess()


def _compared_with_constant(name: str, value: Unknown, constant: float) -> bool:
    """Earlier comparisons with constants may settle the answer. So ``elapsed > 0`` excludes 0."""
    function = getattr(operator, name)
    if type(number := _with_term(value)) is Number:
        return bool(function(number, constant))
    earlier = RUN.answers.get((value.identity, "comparisons"), ())
    left = [
        each
        for each in _numbers_around(value.domain, [constant, *(it for _, it, _ in earlier)])
        if all(test(each, limit) == answer for test, limit, answer in earlier)
    ]
    answer = _answered([function(each, constant) for each in left])
    RUN.answers[value.identity, "comparisons"] = (*earlier, (function, constant, answer))
    return answer


def _numbers_around(within: Domain, constants: list[float]) -> Iterable[float]:
    """A number of the domain for each way in which one can compare with the constants."""
    numbers: list[float] = [0, 1]
    if within.kinds == {bool}:
        return numbers
    for constant in constants:
        with suppress(OverflowError, ValueError):
            numbers += (math.floor(constant) + step for step in (-1, 0, 1))
        if float in within.kinds:
            with suppress(OverflowError):
                sides = (-math.inf, constant, math.inf)
                numbers += (math.nextafter(constant, side) for side in sides)
    if float in within.kinds and math.isinf(within.bound):
        return [*numbers, math.inf, -math.inf, math.nan]
    bound = math.inf if int in within.kinds else within.bound  # that of a count is only assumed
    return [each for each in numbers if abs(each) <= bound] + [bound, -bound] * (bound < math.inf)


def _related(name: str, left: Unknown, right: Any) -> bool:
    """A comparison that agrees with the earlier ones of the same two values."""
    one, other = identity(left), identity(right)
    may_be_nan = any(
        float in it.kinds and math.isinf(it.bound) for it in map(domain, (left, right))
    )
    cases = _RELATIONS if may_be_nan else _RELATIONS[:-1]
    if one == other:
        cases = cases[1::2]
    cases = RUN.answers.get(("relation", one, other), cases)
    function = getattr(operator, name)
    answer = _answered([function(*each) for each in cases])
    cases = tuple(each for each in cases if function(*each) == answer)
    RUN.answers["relation", one, other] = cases
    RUN.answers["relation", other, one] = tuple(each[::-1] for each in cases)
    return answer


def has_equal_data(left: Any, right: Any) -> bool:
    """The operator ``==``, if the classes of the values are not known."""
    require_plain_data(left, right)
    return remembered(("eq", frozenset({identity(left), identity(right)})), RUN.guess)


def require_plain_data(*values: object) -> None:
    """Refuse values that the user's code might show or compare, as nothing follows them."""
    if any(AnyObject in domain_of(copy_described(each)).kinds for each in values):
        refuse()


def is_true(value: Unknown) -> bool:
    """The truth value."""
    own = value if value.domain.kinds <= NUMBERS else narrowed(value)
    if type(own) is not Unknown:
        return bool(own)
    if own.domain.kinds <= NUMBERS:
        return bool(compared("ne", own, 0))
    if own.domain.kinds <= TEXTS:
        return not equals_text(own, own.__class__())
    if own.domain.is_typed and own.kind is not timedelta:
        return True
    require_plain_data(own)
    return remembered(("bool", own.identity), RUN.guess)


_OPERATORS = (*ARITHMETIC, *BITWISE)
_REFLECTED = tuple(f"r{name}" for name in _OPERATORS)
define(Unknown, _OPERATORS, lambda name: lambda self, other: computed(name, self, other))
define(Unknown, _REFLECTED, lambda name: lambda self, other: computed(name[1:], other, self))
define(Unknown, (*ORDERINGS, "eq", "ne"), lambda name: lambda *both: compared(name, *both))
define(Unknown, ("neg", "pos", "abs", "invert"), lambda name: lambda self: _signed(name, self))
define(Unknown, ("bool",), lambda _: is_true)
