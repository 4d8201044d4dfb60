"""Shorter plans, for a Raft that declares a ``quick_share``.

The *plan* is the fixed list of searches of ``conform``. A slow Raft may ask for only a share of the
usual random steps at ``--depth quick``. `shortened` serves any project or adapter, and `trimmed`
the shipped libraries. Both keep every search, and play all known runs and scripts, which find the
most bugs for their time.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from math import ceil, sqrt

from model_check.plan.plan import has_step_limit
from model_check.plan.search import (
    Depth,
    DiskRuns,
    GuidedRuns,
    LargeRuns,
    LastingFaultRuns,
    PlannedSearch,
    RandomRuns,
    SimulatedRuns,
)

_EXPONENTS: Mapping[str, float] = {
    "random-1": 0.5,
    "random-3": 1.5,
    "random-4": 1.5,
    "random-6": 1.5,
}
"""The guided searches whose steps shrink by another power of the share than 1. Three servers show
the most bugs, and the latest. Two and four servers add only wrong quorums, which show at once.
The sixth search has three servers again."""
_GUIDED_SHARE_OF_LIBRARIES = 0.15
"""The share of its guided steps that ``quick`` takes on a shipped library."""


def shortened(searches: Sequence[PlannedSearch], share: float) -> tuple[PlannedSearch, ...]:
    """Return the searches of ``quick`` with about this ``share`` of their random steps.

    With a quarter, the guided searches take 10,500 steps in place of 42,000, and the first takes
    5,000 of these. Large runs and lasting faults shrink less, since they begin with fixed scripts.
    The scenes stay as they are.
    """

    def reduced(search: PlannedSearch) -> PlannedSearch:
        match search:
            case SimulatedRuns():
                return _with_less_simulation(search, share)
            case GuidedRuns():
                return _with_fewer_steps(search, share ** _EXPONENTS.get(search.name, 1))
            case LastingFaultRuns() | DiskRuns():
                return _with_fewer_steps(search, sqrt(share))
            case LargeRuns():
                return _with_fewer_continuations(search, sqrt(share))
            case _:
                return search

    return tuple(map(reduced, searches) if share < 1 else searches)


def trimmed(
    searches: Sequence[PlannedSearch], depth: Depth, quick_share: float
) -> tuple[PlannedSearch, ...]:
    """Return the plan for a shipped library.

    Their adapters check promises in each simulated step, so most of their real bugs show early.
    ``quick`` therefore takes only ``quick_share`` of the simulated steps and of those that aim at
    the disk, and few guided steps.
    ``deep`` adds only explorations of one server: its larger ones have too many states to finish.
    """

    def reduced(search: PlannedSearch) -> PlannedSearch:
        match search:
            case SimulatedRuns():
                return _with_less_simulation(search, quick_share)
            case GuidedRuns():
                return _with_fewer_steps(search, _GUIDED_SHARE_OF_LIBRARIES)
            case DiskRuns() if quick_share < 1:  # the simulated steps have these faults, too
                return _with_fewer_steps(search, quick_share)
            case _:
                return search

    if depth == "quick":
        return tuple(map(reduced, searches))
    return tuple(
        search for search in searches if not has_step_limit(search) or search.bounds.servers == 1
    )


def _with_fewer_steps(search: RandomRuns, share: float) -> RandomRuns:
    return replace(search, steps=ceil(search.steps * share), is_resized=True)


def _with_less_simulation(search: SimulatedRuns, share: float) -> SimulatedRuns:
    if search.bounds.servers <= 3:
        return search.scaled(share)
    # Its runs are long, and so the costliest to replay and to shorten. All servers vote, since a
    # short search would seldom add the spare servers.
    return replace(search.scaled(share / 2), bounds=replace(search.bounds, voters=None))


def _with_fewer_continuations(search: LargeRuns, share: float) -> LargeRuns:
    """Return ``search`` with the same sizes, and a ``share`` of the steps beyond these."""
    strata = tuple(
        stratum._replace(steps=stratum.size + ceil((stratum.steps - stratum.size) * share))
        for stratum in search.strata
    )
    steps = sum(stratum.steps for stratum in strata)
    return replace(search, strata=strata, steps=steps, is_resized=True)
