"""Decodes a set of numbers that JSON abbreviates by ranges: ``[1, [5, 8]]`` is 1, 5, 6, 7 and 8.

An adapter lists a server's pending reads so, of which a run may have thousands in each state.
"""

from collections.abc import Iterable, Iterator, Set
from dataclasses import dataclass
from itertools import chain, count
from typing import Annotated

from msgspec import Meta

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.values import Natural
from raft_ref.support.limits import MAX_EXPANDED

# Not tuple[Natural, Natural]: msgspec 0.23 crashes on that in a union with a constrained number.
_Pair = Annotated[tuple[Natural, ...], Meta(min_length=2, max_length=2)]
type NumberRanges = tuple[Natural | _Pair, ...]
"""Each item is a single number, or the first and last number of a range."""

_FEW = 32
"""The most numbers that are stored as a `frozenset` rather than as a `BitSet`."""


@dataclass(frozen=True, slots=True)
class BitSet(Set[int]):
    """A set of small numbers, stored as the bits of an integer.

    Each state of a run may hold thousands of numbers, which take 100 KiB as a `frozenset`. A
    `BitSet` equals only another `BitSet`, so `numbers_in` gives equal sets the same type.
    """

    bits: int

    def __contains__(self, number: object) -> bool:
        return isinstance(number, int) and number >= 0 and bool(self.bits >> number & 1)

    def __iter__(self) -> Iterator[int]:
        rest = self.bits
        while lowest := rest & -rest:
            yield lowest.bit_length() - 1
            rest ^= lowest

    def __len__(self) -> int:
        return self.bits.bit_count()

    def __sub__(self, other: Set[object]) -> Set[int]:
        if isinstance(other, BitSet):
            return frozenset(BitSet(self.bits & ~other.bits))
        return frozenset(self).difference(other)

    @classmethod
    def _from_iterable[T](cls, items: Iterable[T]) -> frozenset[T]:
        return frozenset(items)


def numbers_in(items: NumberRanges) -> Set[int]:
    """The set that ``items`` stand for.

    Raises:
        AdapterProtocolError: if a range is empty, or there are too many numbers.
    """
    ranges = [range(it, it + 1) if isinstance(it, int) else range(it[0], it[1] + 1) for it in items]
    if not all(ranges) or sum(map(len, ranges)) > MAX_EXPANDED:
        raise AdapterProtocolError(
            "a range of reads must be [first, last] with first <= last, and all together must have "
            f"at most {MAX_EXPANDED:,} numbers"
        )
    # With a very high number, the bits would take too much memory: they stay 0, for a frozenset.
    bits = 0
    if all(each.stop <= MAX_EXPANDED for each in ranges):
        for each in ranges:
            bits |= (1 << each.stop) - (1 << each.start)
    return BitSet(bits) if bits.bit_count() > _FEW else frozenset(chain(*ranges))


def lowest_absent(numbers: Set[int]) -> int:
    """The lowest positive number that is not among ``numbers``."""
    if isinstance(numbers, BitSet):
        # Bit 0 is set, since 0 is not positive. Adding 1 carries into the lowest clear bit.
        taken = numbers.bits | 1
        return (~taken & (taken + 1)).bit_length() - 1
    return next(each for each in count(1) if each not in numbers)
