"""Reads the decimal numbers in a history without rounding, so that different values stay different.

As floats, 0.1 and 0.100000000000000001 are equal, so a read of the one would seem to have seen a
write of the other. Such a number is kept as text instead. The readers of JSON and EDN use this.
"""

import json

_MOST_DIGITS = 3000
"""Python converts only some thousand digits between an integer and a text."""


class LongNumber(str):
    """The canonical text of a number that a float would round."""

    __slots__ = ()


def canonical_decimal(digits: str) -> str:
    """A decimal number with all its digits but trailing zeros, which equality ignores."""
    from decimal import MAX_EMAX, MIN_EMIN, Context, Decimal  # few histories need it

    exact = Context(prec=len(digits), Emin=MIN_EMIN, Emax=MAX_EMAX)
    return str(Decimal(digits).normalize(exact) or 0)


def exact_number(text: str) -> int | float | LongNumber:
    """The value of a JSON number that has a fraction or an exponent.

    >>> [exact_number(text) for text in ("0.10", "1e23", "0.100000000000000001")]
    [0.1, 100000000000000000000000, '0.100000000000000001']

    Raises:
        ValueError: if its exponent is beyond the range of `decimal.Decimal`.
    """
    from decimal import Decimal, DecimalException  # few histories need it

    try:
        exact = Decimal(text)
        rounded = float(text)
        if exact.adjusted() < _MOST_DIGITS and exact == exact.to_integral_value():
            return int(exact)
        return rounded if exact == Decimal(repr(rounded)) else LongNumber(canonical_decimal(text))
    except DecimalException:
        raise ValueError(f"the number {text} is out of range") from None


EXACT_PARSER = json.JSONDecoder(strict=False, parse_float=exact_number)
