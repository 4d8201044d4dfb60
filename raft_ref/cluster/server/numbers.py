"""Parses the integers and the scores in the key-value store's commands, as Redis does.

There are two sets of `NumberRules`. Before version 10 of the protocol between servers, the store
differed from Redis: ``007`` was an integer, for example. A log entry must have the same effect on
every server, and whenever the log is replayed. So the old rules still apply to the entries before
`roster.PROTOCOL_ENTRY`, the entry by which a cluster switches.
"""

import re
from collections.abc import Callable
from math import isinf
from typing import NamedTuple

from raft_ref.cluster.server.replies import Failed

INTEGERS = range(-(2**63), 2**63)

NO_INTEGER = Failed("ERR", "value is not an integer or out of range")

_DECIMAL = re.compile(rb"[+-]?(?:(\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|inf(?:inity)?)", re.I)
_HEXADECIMAL = re.compile(rb"[+-]?0x([\da-f]+(?:\.[\da-f]*)?|\.[\da-f]+)(?:p[+-]?\d+)?", re.I)


class NumberRules(NamedTuple):
    """How commands treat numbers. A parser returns None for a word that it refuses."""

    integer: Callable[[bytes], int | None]
    score: Callable[[bytes], float | None]
    overflow: Failed


def as_padded_integer(word: bytes) -> int | None:
    """The 64-bit integer that a word represents in decimal, perhaps with leading zeros."""
    if not word.removeprefix(b"-").isdigit() or len(word) > 20:
        return None
    number = int(word)
    return number if number in INTEGERS else None


def as_integer(word: bytes) -> int | None:
    """The 64-bit integer that is printed as this word. Redis accepts no other spelling."""
    number = as_padded_integer(word)
    return number if number is not None and b"%d" % number == word else None


def _as_decimal_score(word: bytes) -> float | None:
    found = _DECIMAL.fullmatch(word)
    return None if found is None or (found[1] and isinf(float(word))) else float(word)


def _as_score(word: bytes) -> float | None:
    """As C's ``strtod`` reads it, unless it is NaN, overflows, or underflows to zero."""
    if found := _HEXADECIMAL.fullmatch(word):
        try:
            score: float | None = float.fromhex(word.decode())
        except OverflowError:
            return None
    else:
        found = _DECIMAL.fullmatch(word)
        score = _as_decimal_score(word)
    # A number with a digit other than 0 that comes out as 0 was too small to represent.
    return None if found and score == 0 and found[1].strip(b"0.") else score


AS_REDIS = NumberRules(
    as_integer, _as_score, Failed("ERR", "increment or decrement would overflow")
)
BEFORE_PROTOCOL_10 = NumberRules(as_padded_integer, _as_decimal_score, NO_INTEGER)
