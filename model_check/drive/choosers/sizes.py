"""Sizes on a logarithmic scale. Limits in code are mostly powers of two or ten, and their bugs show
at the limit, or just beside it."""

from __future__ import annotations

from random import Random

SMALLEST = 8
"""Ordinary runs reach the sizes below."""
ROUND_SHARE = 0.7
"""The share of the drawn sizes that are a round size, or beside one."""


def round_sizes(most: int) -> list[int]:
    """The powers of two and ten from `SMALLEST` to ``most``.

    >>> round_sizes(130)
    [8, 10, 16, 32, 64, 100, 128]
    """
    powers = (base**exponent for base in (2, 10) for exponent in range(most.bit_length()))
    return sorted(each for each in powers if SMALLEST <= each <= most)


def draw_size(chance: Random, most: int) -> int:
    """A size up to ``most``; each order of magnitude is as likely as any other."""
    if most <= SMALLEST:
        return most
    if chance.random() < ROUND_SHARE:
        return min(most, chance.choice(round_sizes(most)) + chance.choice((-1, 0, 1, 1)))
    return round(SMALLEST * float((most / SMALLEST) ** chance.random()))
