"""Shows what users have written, so that it stays text and stays short."""

from __future__ import annotations

from collections.abc import Collection
from itertools import islice


def printable(text: str) -> str:
    r"""``text`` in one line, with escapes for all that a terminal would act on or hide.

    >>> print(printable("né\n\x1b[2J"))
    né\n\x1b[2J
    """
    if text.isprintable():
        return text
    return "".join(each if each.isprintable() else repr(each)[1:-1] for each in text)


def shortened(text: str, most: int = 120, around: int = 0) -> str:
    """``text``, `printable`; if it is longer, its ``most`` characters near the index ``around``.

    >>> shortened("abcdefghij", 4), shortened("abcdefghij", 4, around=5)
    ('abcd...', '...defg...')
    """
    start = max(0, min(around - most // 2, len(text) - most))
    before, after = "..." * (start > 0), "..." * (start + most < len(text))
    return f"{before}{printable(text[start : start + most])}{after}"


def abridged(text: str, most: int = 600) -> str:
    """``text``, `printable`, without its middle if it is longer than ``most`` characters.

    This suits a message that quotes its input: the place and the remedy remain.

    >>> abridged("abcdefghij", 4)
    'ab ... ij'
    """
    half = most // 2
    return printable(text if len(text) <= most else f"{text[:half]} ... {text[-half:]}")


def listed(items: Collection[object], most: int = 10, width: int = 80) -> str:
    """The first items, `shortened` and separated by commas, and the number of the others.

    >>> listed(range(1, 6), 3)
    '1, 2, 3 and 2 more'
    """
    shown = ", ".join(shortened(str(each), width) for each in islice(items, most))
    return shown if len(items) <= most else f"{shown} and {len(items) - most:,} more"
