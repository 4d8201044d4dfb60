"""Finds the member of an `Enum` for a value that may be unknown."""

from enum import Enum, Flag
from typing import Any

from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.keys import MISSING, key_among
from model_check.proof.symbolic.operations import is_stand_in
from model_check.proof.symbolic.scalars import Choice, decided


def member_of(kind: Any, value: Any) -> Any:
    """Call an `Enum`."""
    if type(value) is Choice:
        value = value.decided()
    if is_stand_in(value) and not issubclass(kind, Flag):
        _require_no_aliases(kind)
    found = key_among([each._value_ for each in kind], value) if is_stand_in(value) else value
    if found is not MISSING:
        return real_call(kind, found)
    if kind._missing_.__func__ is not vars(Enum)["_missing_"].__func__:
        return real_call(kind, decided(value))
    raise deliberate(ValueError(f"the value is not a valid {kind.__name__}"))


def _require_no_aliases(kind: Any) -> None:
    """Refuse an `Enum` that finds its members by other values than their own."""
    known = [(id(value), id(member)) for value, member in kind._value2member_map_.items()]
    if kind._unhashable_values_ or known != [(id(each._value_), id(each)) for each in kind]:
        RUN.refuse(f"a search of {kind.__name__}, which has further values", "Use a dict for them.")
