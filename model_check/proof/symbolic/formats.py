"""Lets Python's own formats run on values whose content is not followed.

A `Placeholder` takes the place of each. Python parses the template, and tells the placeholder what
it wants. That accepts only what all values of a class allow.
"""

import math
import re
from datetime import datetime
from enum import Enum
from types import NoneType
from typing import Any, NoReturn

from model_check.proof.symbolic.domains import ANYTHING, NUMBERS, TEXTS, Domain, has_special_methods
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.opaques import domain_of
from model_check.proof.symbolic.operands import domain, narrowed
from model_check.proof.symbolic.scalars import Choice, Number
from model_check.proof.symbolic.stand_ins import StandIn, Unknown
from model_check.proof.symbolic.unknown_arithmetic import require_float_range
from model_check.proof.symbolic.unknown_times import date_as_text

_SPECIFICATION = re.compile(r"([ -~]?[<>=^])?[-+ ]?#?\d{0,3}[,_]?(\.\d\d?)?[bdefgsxX%]?", re.ASCII)
"""With these, `format` fails only for a value's class, or for an integer beyond all floats."""
_BEYOND_ASCII = "\ud800"


def refuse_format(*_: object) -> NoReturn:
    """Refuse a format whose outcome depends on the content of a value."""
    RUN.refuse("this format, for a value that varies", "Use a plainer format, such as `{}`.")


def _domain(value: Any) -> Domain:
    if not issubclass(type(value), StandIn):
        return domain(value)
    is_scalar = type(value) in (Choice, Number, Unknown) or value.__class__ in TEXTS
    return domain_of(value.description()) if is_scalar else ANYTHING


def _scalar(value: Any) -> Any:
    """The value with one class. Any but a plain number, a text, a time or None is refused."""
    return narrowed(value) if _domain(value).is_typed else refuse_format()


def _text_for(values: Domain) -> str:
    """A text that is ASCII only if those of all values are, and that gets the most padding."""
    is_ascii = values.is_ascii and values.kinds <= NUMBERS | TEXTS | {NoneType}
    return "" if is_ascii else _BEYOND_ASCII


def _of_its_class(value: Any) -> Any:
    """A real value with the class of a `_scalar`."""
    return value.domain.usual_samples()[0] if type(value) is Unknown else value


class Placeholder:
    """A value that a format may show, but not take apart."""

    __slots__ = ("_value",)

    def __init__(self, value: Any) -> None:
        self._value = value

    def __repr__(self) -> str:
        return _text_for(_domain(self._value))

    def __format__(self, specification: str) -> str:
        if not specification:
            return repr(self)
        value = self._value.decided() if type(self._value) is Choice else self._value
        if issubclass(type(value), Enum) and not has_special_methods(type(value)):
            return format(value, specification)
        own = _scalar(value)
        if type(own) is Unknown and own.kind is datetime:
            date_as_text(own, specification)
        elif _SPECIFICATION.fullmatch(specification):
            format(_of_its_class(own), specification)
            require_float_range(own)
        else:
            refuse_format()
        return _text_for(domain(own))

    def __int__(self) -> int:
        own = self._number()
        return refuse_format() if math.isinf(domain(own).bound) else 0

    def __float__(self) -> float:
        require_float_range(self._number())
        return 0.0

    def _number(self) -> Any:
        own = _scalar(self._value)
        if domain(own).kind not in NUMBERS:
            raise TypeError("a real number is required")
        return own

    __index__ = __getitem__ = refuse_format
