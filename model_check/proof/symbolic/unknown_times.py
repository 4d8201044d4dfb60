"""Dates and periods whose content is not followed.

Any two can be compared, and any two dates subtracted. Other arithmetic may leave the range of the
class, so only one sum is accepted: a reading of the clock, and a period of at most a century.
"""

from datetime import datetime, timedelta
from typing import Any, NoReturn

from model_check.proof.symbolic.domains import ANY_TEXT, NUMBERS, Domain, domain_of_constant
from model_check.proof.symbolic.errors import real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.operands import arguments_of, domain, is_within, refuse
from model_check.proof.symbolic.stand_ins import Unknown

_USUAL_DATES = "The clock shows a date between the years 1970 and 9000."
_CENTURY = timedelta(days=36_525)


def clock_reading(example: datetime) -> Unknown:
    """Any result of `datetime.now`, with a time zone if the example has one."""
    RUN.assumptions[_USUAL_DATES] = None
    return _near(domain_of_constant(example))


def period_like(example: timedelta) -> Unknown:
    """An unknown in place of a real period."""
    values = domain_of_constant(example)
    return _near(values) if _is_near(example) else Unknown.of(values)


def period(amounts: dict[str, Any]) -> Unknown:
    """`timedelta`, with these keywords."""
    values = arguments_of(amounts.values())
    if not all(domain(each).kind in NUMBERS for each in values):
        refuse()
    for name, amount in zip(amounts, values, strict=True):
        unit = real_call(timedelta, **{name: 1})
        if not is_within(amount, _CENTURY // len(amounts) // unit):
            _refuse_range()
    return period_like(timedelta())


def _near(values: Domain) -> Unknown:
    time = Unknown.of(values)
    RUN.answers[time.identity, "is near"] = True
    return time


def _is_near(time: Any) -> bool:
    """Whether a date is a reading of the clock, or a period is at most a century."""
    if type(time) is Unknown:
        return (time.identity, "is near") in RUN.answers
    return type(time) is timedelta and -_CENTURY <= time <= _CENTURY


def _refuse_range() -> NoReturn:
    RUN.refuse("a date or a period that may overflow", "Count seconds with `time.monotonic`.")


def of_times(name: str, left: Any, right: Any, kinds: frozenset[type]) -> Domain:
    """The domain of an operator's result, if Python accepts the classes of its operands."""
    classes = {domain(left).kind, domain(right).kind}
    is_shift = classes == {datetime, timedelta} and _is_near(left) and _is_near(right)
    if name not in ("add", "sub") or not (classes == {datetime} or is_shift):
        _refuse_range()
    return Domain(kinds)


def timestamp(date: Unknown) -> Unknown:
    """`datetime.timestamp`."""
    return Unknown(float) if _is_near(date) else _refuse_range()


def date_as_text(date: Unknown, template: object) -> Unknown:
    """`datetime.strftime`."""
    if type(template) is not str or not (template.isascii() and template.isprintable()):
        refuse()
    return Unknown.of(ANY_TEXT) if _is_near(date) else _refuse_range()
