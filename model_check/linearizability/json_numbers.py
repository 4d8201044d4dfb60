"""Reads the numbers of JSON without rounding, so that different values never become equal."""

from __future__ import annotations

import json

from model_check.linearizability.jepsen.edn_values import canonical_decimal

_MOST_DIGITS = 3000
"""Python converts only some thousand digits between an integer and a text."""


class LongNumber(str):
    """The canonical text of a number that a float would round."""

    __slots__ = ()


def exact_number(text: str) -> int | float | LongNumber:
    """The value of a JSON number that has a fraction or an exponent.

    >>> [exact_number(text) for text in ("0.10", "1e23", "0.100000000000000001")]
    [0.1, 100000000000000000000000, '0.100000000000000001']

    Raises:
        ValueError: if its exponent is beyond the range of `decimal.Decimal`.
    """
    from decimal import Decimal, DecimalException  # few histories need it

    try:
        exact, rounded = Decimal(text), float(text)
        if exact.adjusted() < _MOST_DIGITS and exact == exact.to_integral_value():
            return int(exact)
        return rounded if exact == Decimal(repr(rounded)) else LongNumber(canonical_decimal(text))
    except DecimalException:
        raise ValueError(f"the number {text} is out of range") from None


EXACT_PARSER = json.JSONDecoder(strict=False, parse_float=exact_number)
