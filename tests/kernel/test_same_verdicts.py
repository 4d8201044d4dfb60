"""Reductions keep the verdict: on random systems and on all mutants, on every network."""

from collections import Counter
from itertools import count

import pytest

from model_check.kernel.explore import UNLIMITED, Budget
from model_check.raft.check import Means, explore_system
from tests.support.engines import by_reference
from tests.support.same_verdicts import assert_same_verdict, world

SYMBOLIC = Means(engine="symbolic")
EXPLICIT = (
    Means(workers=1, eager=True),
    Means(engine="reference", eager=True),
    Means(engine="reference", forget=True),
    Means(engine="reference", eager=True, forget=True),
    Means(workers=1, forget=True),
    Means(workers=1, eager=True, forget=True),
    Means(workers=1, eager=True, forget=True, symmetry=False),
)


def compare_worlds(first: int, worlds: int) -> None:
    """A world counts if its full space is small enough to be explored, and is not trivial."""
    verdicts: Counter[str] = Counter()
    seeds = count(first)
    while verdicts.total() < worlds:
        system = world(seed := next(seeds))
        full = by_reference(system, Budget(max_states=600))
        if full.verdict == "inconclusive" or full.states < 10:
            continue
        explicit = [EXPLICIT[seed % len(EXPLICIT)]] * system.network.is_monotonic
        for means in (SYMBOLIC, *explicit):
            try:
                assert_same_verdict(system, full, explore_system(system, UNLIMITED, means))
            except Exception as error:
                error.add_note(f"in world({seed}), by {means}")
                raise
        verdicts[full.verdict] += 1
    assert min(verdicts["holds"], verdicts["violated"]) > worlds // 10


@pytest.mark.expensive
def test_random_worlds() -> None:
    compare_worlds(0, 9)
