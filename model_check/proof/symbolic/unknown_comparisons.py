"""The comparisons and the truth of an `Unknown`. Answers on one path agree with each other."""

import math
import operator
from collections.abc import Iterable, Sequence
from contextlib import suppress
from datetime import timedelta
from typing import Any

from model_check.proof.symbolic.domains import NUMBERS, TEXTS, AnyObject, Domain
from model_check.proof.symbolic.errors import real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import copy_described
from model_check.proof.symbolic.lengths import equals_text
from model_check.proof.symbolic.opaques import domain_of
from model_check.proof.symbolic.operands import (
    domain,
    has_several_kinds,
    identity,
    is_like_a_scalar,
    is_scalar,
    narrowed,
    operand,
    refuse,
    usual_results,
    with_term,
)
from model_check.proof.symbolic.own_operators import ORDERINGS
from model_check.proof.symbolic.paths import Abandoned
from model_check.proof.symbolic.scalars import Number
from model_check.proof.symbolic.stand_ins import Unknown, define, remembered

_MIRRORED = {"lt": "gt", "le": "ge", "gt": "lt", "ge": "le", "eq": "eq", "ne": "ne"}
_RELATIONS: tuple[tuple[float, float], ...] = ((0, 1), (0, 0), (1, 0), (math.nan, 0))
"""Two numbers for each way in which two values can compare."""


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
        return refuse() if is_like_a_scalar(right) else NotImplemented
    if is_equality and _may_be_one_nan(left, right):
        return RUN.guess()
    kinds = left.domain.kinds | domain(right).kinds
    if not kinds <= NUMBERS and (has_several_kinds(left) or has_several_kinds(right)):
        return compared(name, narrowed(left), narrowed(right))
    if is_equality and not kinds <= NUMBERS and len(kinds) > 1:
        return name == "ne"
    usual_results(function, (left, right))
    if type(right) is not Unknown and kinds <= NUMBERS:
        return _compared_with_constant(name, left, right)
    if type(right) is not Unknown and is_equality and kinds <= TEXTS:
        return equals_text(left, right) == (name == "eq")
    return _related(name, left, right)


def _may_be_one_nan(left: Unknown, right: Any) -> bool:
    """Whether two operands may be the same NaN. Python takes that for equal within a container,
    and for different elsewhere, so no answer may depend on an earlier one."""
    if type(right) is not Unknown:
        return type(right) is float and math.isnan(right) and left.domain.may_be_nan
    return left.domain.may_be_nan and right.domain.may_be_nan and left.identity != right.identity


def _answered(holding: Sequence[bool]) -> bool:
    """The answer to a question, given that in each of the cases that are left."""
    if not holding:
        RUN.interrupt(Abandoned())
    return holding[0] if len({*holding}) == 1 else RUN.guess()


def _compared_with_constant(name: str, value: Unknown, constant: float) -> bool:
    """Earlier comparisons with constants may settle the answer. So ``elapsed > 0`` excludes 0."""
    function = getattr(operator, name)
    if type(number := with_term(value)) is Number:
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
    if within.may_be_nan:
        return [*numbers, math.inf, -math.inf, math.nan]
    bound = math.inf if int in within.kinds else within.bound  # that of a count is only assumed
    return [each for each in numbers if abs(each) <= bound] + [bound, -bound] * (bound < math.inf)


def _related(name: str, left: Unknown, right: Any) -> bool:
    """A comparison that agrees with the earlier ones of the same two values."""
    one, other = identity(left), identity(right)
    may_be_nan = domain(left).may_be_nan or domain(right).may_be_nan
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
    if not (is_scalar(left) or is_scalar(right)):  # they may have changed since they were compared
        return RUN.guess()
    if any(is_scalar(each) and domain(each).may_be_nan for each in (left, right)):
        return RUN.guess()  # see `_may_be_one_nan`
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
    # Data without a class may be a list that the code has changed by another name.
    return remembered(("bool", own.identity), RUN.guess) if own.kind else RUN.guess()


define(Unknown, (*ORDERINGS, "eq", "ne"), lambda name: lambda *both: compared(name, *both))
define(Unknown, ("bool",), lambda _: is_true)
