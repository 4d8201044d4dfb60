"""Brings stand-ins into one form for the operations of an `Unknown`, and runs those on samples.

An operation either cannot raise for the classes of its operands, or raises what Python does, or is
refused. A question gets a path for each answer, and then keeps its answer on that path.
"""

import operator
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import replace
from enum import Enum
from functools import partial, reduce
from itertools import product
from types import NoneType
from typing import Any, NoReturn

from model_check.proof.interpreter.terms import Sym
from model_check.proof.symbolic.descriptions import Constant
from model_check.proof.symbolic.domains import HASH, SCALARS, TEXTS, Domain, domain_of_constant
from model_check.proof.symbolic.errors import deliberate
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.scalars import Choice, Number, require_plain_operators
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
