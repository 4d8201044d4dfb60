"""Draws sizes for test workloads, such as the number of commands in a row or of entries in a batch.

Limits in code are mostly powers of two or ten, here called *round* sizes, and their bugs show at
the limit or just beside it. So 63, 64 and 65 are drawn far more often than 50.
"""

from random import Random

SMALLEST = 8
"""The smallest round size. Ordinary random runs reach smaller sizes anyway."""
ROUND_SHARE = 0.7
"""The share of the draws that give a round size, or differ from a round size by 1."""


def round_sizes(most: int) -> list[int]:
    """The powers of two and ten from `SMALLEST` to ``most``.

    >>> round_sizes(130)
    [8, 10, 16, 32, 64, 100, 128]
    """
    powers = (base**exponent for base in (2, 10) for exponent in range(most.bit_length()))
    return sorted(power for power in powers if SMALLEST <= power <= most)


def draw_size(chance: Random, most: int) -> int:
    """A size up to ``most``; each order of magnitude is as likely as any other."""
    if most <= SMALLEST:
        return most
    if chance.random() < ROUND_SHARE:
        return min(most, chance.choice(round_sizes(most)) + chance.choice((-1, 0, 1, 1)))
    return round(SMALLEST * float((most / SMALLEST) ** chance.random()))
