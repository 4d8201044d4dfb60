"""The operator ``is``. The symbolic run keeps the identity only of objects that can change."""

import math
from datetime import datetime
from functools import partial
from types import FunctionType, MethodType
from typing import Any, NoReturn

from model_check.proof.symbolic.arithmetic import note_threshold
from model_check.proof.symbolic.domains import AnyObject
from model_check.proof.symbolic.encodings import Encoded
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import copy_described
from model_check.proof.symbolic.objects import contents, is_value_kind
from model_check.proof.symbolic.operands import identity, narrowed
from model_check.proof.symbolic.sameness import may_be_same
from model_check.proof.symbolic.scalars import Choice, Number, index_term
from model_check.proof.symbolic.stand_ins import Unknown, remembered
from model_check.proof.symbolic.unknown_containers import UnknownContainer

_CACHED_INTEGERS = range(-5, 257)
"""Equal integers in this range are the same object. Of others, Python promises nothing."""


def identical(first: Any, second: Any) -> bool:
    """The operator ``is``."""
    if type(first) is Choice:
        return _is_choice(first, second)
    if type(second) is Choice:
        return _is_choice(second, first)
    kinds = type(first), type(second)
    if Unknown in kinds or Encoded in kinds:
        return _is_unknown(first, second)
    if kinds[0] is kinds[1] and kinds[0] in (str, bytes, float, range):
        is_nan = kinds[0] is float and math.isnan(first)
        return _refuse_identity() if is_nan or first == second else False
    if all(kind in (int, Number) for kind in kinds):
        is_cached = any(type(it) is int and it in _CACHED_INTEGERS for it in (first, second))
        if not is_cached:
            note_threshold(index_term(first) - _CACHED_INTEGERS.stop)
        return bool(first == second) and (is_cached or RUN.guess())
    if first is second or first.__class__ is not second.__class__:
        return first is second
    return _may_be_one(first, second)


def _refuse_identity() -> NoReturn:
    """Refuse ``is`` on equal strings or floats. A copy, or a decoded one, is another object."""
    RUN.refuse("`is` on two strings or numbers that may be equal", "Compare them with `==`.")


def _is_unknown(first: Any, second: Any) -> bool:
    """The operator ``is``, if one of the values is not followed."""
    own, other = (first, second) if type(first) in (Unknown, Encoded) else (second, first)
    values = own.as_unknown().domain
    if not values.is_typed:
        if own is other:
            return True
        if type(other) is object and AnyObject not in values.kinds:  # plain data is no sentinel
            return False
        return remembered(("is", own.identity, identity(other)), RUN.guess)
    if type(other) is Unknown and not other.domain.is_typed:
        return _is_unknown(other, own)
    if not any(issubclass(other.__class__, each) for each in (Unknown, *values.kinds, datetime)):
        return False
    own, other = narrowed(own), narrowed(other)
    if Unknown not in (type(own), type(other)):
        return identical(own, other)
    if own is other or (own.__class__ is other.__class__ and (values.may_be_nan or own == other)):
        _refuse_identity()
    return False


def _is_choice(own: Choice, other: Any) -> bool:
    if type(other) in (Choice, Number, Unknown, Encoded, str, bytes, int, float):
        value = own.decided()
        if type(value) is not Choice:
            return identical(value, other)
        if type(other) in (Unknown, Encoded):
            return _is_unknown(other, value)
        return other.__class__ is str and value == other and _refuse_identity()
    return RUN.decide(own.satisfies(lambda option: option is other))


def _may_be_one(first: Any, second: Any) -> bool:
    """Whether two objects of one class stand for the same object. The symbolic run does not keep
    the identity of value objects, nor of the elements of a list of unknown length."""
    found = contents(first)
    is_frozen = id(first) in RUN.frozen or id(second) in RUN.frozen
    if UnknownContainer in (type(first), type(second)):
        return (is_frozen or first.__class__ in (tuple, frozenset)) and RUN.guess()
    if first.__class__ in (frozenset, range) and {type(first), type(second)} != {first.__class__}:
        RUN.refuse(f"`is` on a {first.__class__.__name__}", "Compare with `==`.")
    if type(first) is MethodType and first == second:
        RUN.refuse("`is` on two methods", "Compare them with `==`.")
    is_function = type(first) in (FunctionType, MethodType, partial)
    if found is None or is_function or not (is_frozen or is_value_kind(found.kind)):
        return False
    one, other = copy_described(first), copy_described(second)
    return RUN.decide(may_be_same(one, other)) and RUN.guess()
