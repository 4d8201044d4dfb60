"""The sizes of the tests' random samples, and of their searches that the proof covers.

The slow parts use the smaller size, except ``samples`` and ``soundness_full``. The documentation's
figures are those of the full size, which the environment variable ``RAFT_REF_FULL_SIZE=1`` chooses.
"""

import os
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator
from itertools import product
from math import prod

import pytest

IS_FULL_SIZE = os.environ.get("RAFT_REF_FULL_SIZE", "") not in ("", "0")


def sized[SizeT](usual: SizeT, *, full: SizeT) -> SizeT:
    """Return the size that this run of the tests uses."""
    return full if IS_FULL_SIZE else usual


SEEDS = range(sized(1, full=5))
"""The seeds with which a test repeats a whole check."""


def sampled[CaseT](cases: Iterable[CaseT], every: int) -> list[CaseT]:
    """Return one in ``every`` of the cases, or all of them at full size."""
    return [*cases][:: sized(every, full=1)]


def one_for_each[CaseT](cases: Iterable[CaseT], key: Callable[[CaseT], Hashable]) -> list[CaseT]:
    """Return the first case for each value of ``key``, or all cases at full size."""
    first: dict[Hashable, CaseT] = {}
    return [case for case in cases if first.setdefault(key(case), case) is case or IS_FULL_SIZE]


each_value_once = pytest.mark.each_value_once
"""Marks a test with several ``parametrize``: only the full size has all their combinations."""


def surplus_combinations(items: Iterable[pytest.Item]) -> Iterator[pytest.Item]:
    """Yield the cases that `each_value_once` leaves out at this size."""
    by_test = defaultdict(list)
    for item in items:
        if not IS_FULL_SIZE and item.get_closest_marker("each_value_once"):
            by_test[item.nodeid.partition("[")[0]].append(item)
    for cases in by_test.values():
        lengths = [len(mark.args[1]) for mark in cases[0].iter_markers("parametrize")]
        if len(cases) != prod(lengths):  # the command line has named single cases
            continue
        kept = {tuple(turn % length for length in lengths) for turn in range(max(lengths))}
        places = product(*map(range, lengths))
        yield from (case for case, place in zip(cases, places, strict=True) if place not in kept)
