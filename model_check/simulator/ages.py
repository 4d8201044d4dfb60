"""Chooses high starting terms and log indexes, so that short runs find overflow bugs.

The *age* of a cluster is the term and the snapshot index at which it starts; a *new* cluster starts
at zero. Ages lie just below a *boundary*, where a number needs another bit or digit. For example, a
cluster that starts in term 65,534 overflows a 16-bit term in its second election.

A run that crosses 2**32 also crosses a multiple of every lower power of two, and so shows a number
that is cut to fewer bits. A sign, a limit or a rounding may show only at its own boundary.

The boundaries are the powers of two with 7, 8, 15, 16, 24, 31, 32 or 48 bits, for a pure Python
step function also 53, 63 and 64, and powers of ten. Term and index each begin 1 to 10 below one,
and the search prefers the kinds of steps that it has seldom seen at a boundary. A counterexample is
simplified by trying a new cluster, and then the boundaries from the lowest up. A number below `OLD`
(64) counts as *small*.

`model_check.plan.aged` uses ages, too: it replays the runs of mutants across 2**32, or across 2**16
if the implementation refuses that.
"""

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
"""The relative probability of each boundary. The common integer widths are the likeliest."""
BOUNDARIES = sorted(_WEIGHTS)
_NEAR = 32
"""The distance below which a number counts as near a boundary."""


def draw_age(chance: Random, most: int = BOUNDARIES[-1]) -> ClusterAge:
    """A random age just below boundaries up to ``most``. In a quarter of the draws, either the term
    or the index is small instead."""
    term = _draw_below_boundary(chance, most)
    index = _draw_below_boundary(chance, most)
    # 15% of the draws get a small term, and another 10% a small index.
    which = chance.random()
    return ClusterAge(term=1 if which < 0.15 else term, index=2 if which > 0.9 else index)


def _draw_below_boundary(chance: Random, most: int) -> int:
    """A number just below a random boundary. The distance is log-uniform, so that the first
    election or entry often crosses the boundary, and sometimes a late one does."""
    possible = [boundary for boundary in BOUNDARIES if boundary <= most]
    (boundary,) = chance.choices(possible, [_WEIGHTS[boundary] for boundary in possible])
    return boundary - int((FARTHEST + 1) ** chance.random())


def without_snapshot(age: ClusterAge) -> ClusterAge | None:
    """``age`` with only its term, for servers whose logs must begin at index 1. None, a new
    cluster, if that term is small."""
    return ClusterAge(term=age.term) if age.term >= OLD else None


@lru_cache(maxsize=1 << 10)
def distance(number: int) -> int:
    """How far ``number`` is below a boundary; 0 if it is near none.

    >>> distance(65_533), distance(65_536), distance(2)
    (3, 0, 0)
    """
    return next((boundary - number for boundary in BOUNDARIES if 0 <= boundary - number < _NEAR), 0)


def crossings(age: ClusterAge, state: NodeState) -> Iterator[tuple[str, bool]]:
    """Yield a tag if a server's term or log is at its boundary, with whether that is a power of
    ten. The search prefers steps with rare tags, and so tries every kind of step there."""
    # The boundaries that the cluster starts below. A small number stays as it is.
    term = age.term + distance(age.term)
    index = age.index + distance(age.index)
    if term >= OLD and term in (state.current_term, state.log.last_term):
        yield "term at a boundary", not term % 10
    if index >= OLD and state.commit_index <= index <= state.log.last_index + 1:
        yield "log at a boundary", not index % 10


def earlier(age: ClusterAge, chance: Random) -> ClusterAge:
    """``age`` lowered by up to three terms and entries. The search for a bug's consequences uses
    it, since a consequence may need a leader or an entry from before the boundary."""

    def lowered(number: int) -> int:
        decrease = chance.randrange(4)
        return number - decrease if number > OLD + 4 else number

    return ClusterAge(term=lowered(age.term), index=lowered(age.index))


def younger(age: ClusterAge) -> Iterator[ClusterAge]:
    """Simpler ages to try for a counterexample: first with a small term or index, and then with
    either at a lower boundary."""
    if age.term >= OLD:
        yield from (replace(age, index=number) for number in (0, 2) if number < age.index)
    if age.index >= OLD and age.term > 1:
        yield replace(age, term=1)
    yield from (replace(age, term=number) for number in _at_lower_boundaries(age.term))
    yield from (replace(age, index=number) for number in _at_lower_boundaries(age.index))


def _at_lower_boundaries(number: int) -> Iterator[int]:
    """Numbers at each boundary below ``number``: at the same distance, 1 below it, and on it.

    For example, a run from term 2**32 - 9 shows a 16-bit bug in its only election. From 2**16 - 9
    it would not reach the boundary, but from 2**16 - 1 it does.
    """
    gaps = dict.fromkeys((distance(number), 1, 0))
    return (boundary - gap for boundary in BOUNDARIES if boundary < number for gap in gaps)
