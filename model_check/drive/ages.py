"""The ages at which runs begin: just below a boundary, where a number needs another bit or digit.

A run that crosses 2**32 also crosses a multiple of every lower power of two, and so shows a number
that is cut to fewer bits. A sign, a limit or a rounding may show only at its own boundary.

The boundaries are the powers of two with 7, 8, 15, 16, 24, 31, 32 or 48 bits, for a core also 53,
63 and 64, and powers of ten. Term and index each begin 1 to 10 below one, and the search prefers
steps that are new at a boundary. Shortening tries a new cluster, and then ever higher boundaries.

At the depth ``standard``, two rungs also follow the runs of the catalogue across 2**32, or across
2**16 if the adapter refuses that, in about 6,000 steps.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import lru_cache
from random import Random

from model_check.raft.age import OLD, ClusterAge
from raft_ref import NodeState

OLD_SHARE = 0.5
"""The share of the fresh runs that begin in an old cluster."""
FARTHEST = 10
"""The greatest distance to a boundary. Few runs add more terms or entries."""

_WEIGHTS: Mapping[int, float] = {
    **{2**bits: 2 for bits in (7, 8, 15, 24)},
    **{2**bits: 5 for bits in (16, 31, 32)},
    **{2**bits: 1 for bits in (48, 53, 63, 64)},
    **{10**digits: 1 for digits in (2, 3, 4, 5, 6, 9, 10, 15)},
}
BOUNDARIES = sorted(_WEIGHTS)
_NEAR = 32


def draw_age(chance: Random, most: int = BOUNDARIES[-1]) -> ClusterAge:
    """An age below boundaries of at ``most`` this size. Sometimes one of its numbers is small."""
    term, index, which = _below(chance, most), _below(chance, most), chance.random()
    return ClusterAge(term=1 if which < 0.15 else term, index=2 if which > 0.9 else index)


def _below(chance: Random, most: int) -> int:
    """The distance is log-uniform: the first election or entry may cross, or a late one."""
    possible = [each for each in BOUNDARIES if each <= most]
    (boundary,) = chance.choices(possible, [_WEIGHTS[each] for each in possible])
    return boundary - int((FARTHEST + 1) ** chance.random())


def without_snapshot(age: ClusterAge) -> ClusterAge | None:
    """For servers that take no snapshots, whose logs must begin at index 1."""
    return ClusterAge(term=age.term) if age.term >= OLD else None


@lru_cache(maxsize=1 << 10)
def distance(number: int) -> int:
    """How far ``number`` is below a boundary; 0 if it is near none.

    >>> distance(65_533), distance(65_536), distance(2)
    (3, 0, 0)
    """
    return next((each - number for each in BOUNDARIES if 0 <= each - number < _NEAR), 0)


def crossings(age: ClusterAge, state: NodeState) -> Iterator[tuple[str, bool]]:
    """The boundaries at which a server is, each with whether it is decimal. As details of a
    situation, they make the search try every kind of step there."""
    term, index = age.term + distance(age.term), age.index + distance(age.index)
    if term >= OLD and term in (state.current_term, state.log.last_term):
        yield "term at a boundary", not term % 10
    if index >= OLD and state.commit_index <= index <= state.log.last_index + 1:
        yield "log at a boundary", not index % 10


def earlier(age: ClusterAge, chance: Random) -> ClusterAge:
    """The same cluster a few elections and entries before."""
    term, index = (it - chance.randrange(4) * (it > OLD + 4) for it in (age.term, age.index))
    return ClusterAge(term=term, index=index)


def younger(age: ClusterAge) -> Iterator[ClusterAge]:
    """The old ages with one number small, and then those with one at a lower boundary."""
    if age.term >= OLD:
        yield from (replace(age, index=each) for each in (0, 2) if each < age.index)
    if age.index >= OLD and age.term > 1:
        yield replace(age, term=1)
    yield from (replace(age, term=each) for each in _at_lower_boundaries(age.term))
    yield from (replace(age, index=each) for each in _at_lower_boundaries(age.index))


def _at_lower_boundaries(number: int) -> Iterator[int]:
    """A run that was far above the boundary of its bug may not cross it from the same distance."""
    gaps = dict.fromkeys((distance(number), 1, 0))
    return (each - gap for each in BOUNDARIES if each < number for gap in gaps)
