"""Brings stand-ins into one form for the operations of an `Unknown`.

Each operation lists what it returns and raises for all values that it accepts, and refuses all
others. A sample decides only what depends on classes alone, such as a `TypeError`. A question gets
a path for each answer, and then keeps its answer on that path.
"""

import math
import numbers
from collections.abc import Callable, Hashable, Iterable, Sequence
from datetime import date, timedelta
from enum import Enum, Flag
from functools import partial
from itertools import product
from types import NoneType
from typing import Any, NoReturn
from uuid import UUID

from model_check.proof.interpreter.terms import Sym
from model_check.proof.symbolic.descriptions import Constant
from model_check.proof.symbolic.domains import SCALARS, Domain, domain_of_constant
from model_check.proof.symbolic.errors import deliberate
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.scalars import Choice, Number, require_plain_scalar
from model_check.proof.symbolic.stand_ins import StandIn, Unknown, remembered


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
    require_plain_scalar(value)
    if isinstance(value, Flag):  # it has a length, and its operators give flags
        return value
    if isinstance(value, Enum) and issubclass(type(value), int | str):  # compared by its value
        return int.__index__(value) if isinstance(value, int) else str.__str__(value)
    return value


def is_scalar(value: object) -> bool:
    """Whether an `operand` is of one of the `SCALARS`."""
    return domain(value).is_typed


def is_like_a_scalar(value: object) -> bool:
    """Whether the operators of scalars may accept a value, as they do one of a subclass."""
    kinds = numbers.Number, str, bytes, bytearray, memoryview, date, timedelta, UUID
    return isinstance(value, kinds) or hasattr(type(value), "__float__")


def domain(value: Any) -> Domain:
    """The domain of an `operand`."""
    return value.domain if type(value) is Unknown else domain_of_constant(value)


def identity(value: Any) -> Hashable:
    """The key of an `operand` in `remembered` questions."""
    if type(value) is tuple:
        return tuple(map(identity, value))
    if type(value) is Unknown:
        return value.identity
    is_nan = type(value) is float and math.isnan(value)  # a container finds only the same object
    return Constant(value) if type(value) in SCALARS and not is_nan else object()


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
        own = None if kind is NoneType else own != 0
    RUN.answers[value.identity, "value"] = own
    return own


def with_class(value: Any) -> Any:
    """A value whose ``__class__`` is that of the real one. An `Unknown` is `narrowed` for that."""
    if type(value) is not Unknown or value.kind is not None:
        return value
    return narrowed(value) if value.domain.is_typed else refuse()


def with_term(value: Any) -> Any:
    """The `Number` that an `operand` was made from, or else that operand."""
    is_number = type(value) is Unknown and isinstance(value.identity, Sym)
    return Number(value.identity) if is_number else value


def has_several_kinds(value: object) -> bool:
    """Whether `narrowed` would tell more of an `operand`."""
    return type(value) is Unknown and value.domain.is_typed and len(value.domain.kinds) > 1


def _attempt(function: Callable[..., Any], arguments: Iterable[Any]) -> Any:
    """The result of a call on samples, or its exception."""
    try:
        return function(*arguments)
    except (TypeError, ValueError, LookupError, ArithmeticError) as error:
        return error


def usual_results(function: Callable[..., Any], operands: Sequence[Any]) -> list[Any] | None:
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


def arguments_of(values: Iterable[Any]) -> tuple[Any, ...]:
    """The values, `narrowed`; also those within tuples."""
    return tuple(arguments_of(each) if type(each) is tuple else narrowed(each) for each in values)


def reject(function: Callable[..., Any], operands: Sequence[Any]) -> NoReturn:
    """Raise Python's `TypeError` for the classes of `narrowed` operands, or else refuse them."""
    if all(map(is_scalar, operands)):
        usual_results(function, operands)
    refuse()


def may_raise(error: Exception, *operands: Any) -> None:
    """Give a path to an exception that depends on the content of some operands."""
    if remembered((type(error), identity(operands)), RUN.guess):
        raise deliberate(error)


def result_of(name: str, operands: tuple[Any, ...], values: Domain) -> Unknown:
    """Any value of a domain; the same one whenever a path repeats the operation."""
    if values.may_be_nan:
        return Unknown.of(values)  # in a tuple, a NaN equals only the very same object
    return remembered((name, identity(operands)), partial(Unknown.of, values))


def is_within(value: Any, limit: int) -> bool:
    """Whether the magnitude of a number is certain to be at most this, on the current path."""
    own = with_term(value)
    if type(own) is Number:
        return RUN.is_certain((-limit <= own.term) & (own.term <= limit))
    return domain(own).bound <= limit
