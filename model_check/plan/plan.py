"""The fixed plan of a default check: which searches run at each ``--depth``, and in which order.

There is one plan for a *core*
(Raft as a Python step function), and one for an external implementation behind an *adapter*. A plan
does not depend on the clock, so a pass means the same on every machine.

A search takes coverage-guided random runs (if it has ``steps``), *plays* prepared schedules (if it
has a ``plan``), or explores all states within its bounds. Some adapters can *simulate*: take random
runs by themselves, which is much faster. In their plan, simulations replace most other random runs.

Each depth adds to the one before. For example, ``quick`` gives a core four small explorations, six
batches of guided runs and one batch of large runs. An adapter plays the recorded runs of catalogued
bugs in place of the explorations. The searches come from these tables:

- `EXPLORATIONS` and ``OF_...``: explorations of small clusters, each aimed at one kind of bug.
- `covering` (cores only): explorations of the features, and pairs of them, that those leave out.
- `PLAYS` (adapters only): the runs of catalogued bugs, partitions, and random schedules (*walks*).
- `AGED`: the runs of catalogued bugs, at terms and indexes that are about to overflow.
- `guided`: random runs on one to seven servers.
- `RIVALS` (adapters only): scripts in which a leader is replaced, and returns.
- `large`: runs that pass size limits, such as a batch of over 1,024 entries.
- `LASTING` (adapters only): progress while links stay cut, or a disk or a clock is faulty.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cache
from math import ceil
from typing import get_args

from model_check.plan.detection import matrix
from model_check.plan.explorations import (
    EXPLORATIONS,
    OF_FEATURES,
    OF_MEMBERSHIP,
    OF_THE_CORE,
    covering,
)
from model_check.plan.large import large
from model_check.plan.runs import (
    AGED,
    LASTING,
    PLAYS,
    RIVALS,
    guided,
    is_plain_guided,
    is_replaced_by_simulations,
    simulations,
)
from model_check.plan.search import DEPTHS, Depth, PlannedSearch, Stage, SubjectKind
from model_check.raft.bounds import Bounds


def _with_depths(
    depths: Mapping[Depth, str], searches: Iterable[PlannedSearch]
) -> list[PlannedSearch]:
    """Return ``searches``, each with the depth under which ``depths`` lists its name, or its
    own."""
    by_name = {name: depth for depth, names in depths.items() for name in names.split()}
    return [replace(search, depth=by_name.get(search.name, search.depth)) for search in searches]


def _ordered(*searches: PlannedSearch) -> tuple[PlannedSearch, ...]:
    """Return ``searches`` sorted by depth, and then by the kind of search."""
    stages = get_args(Stage)
    return tuple(
        sorted(
            searches, key=lambda search: (DEPTHS.index(search.depth), stages.index(search.stage))
        )
    )


# The strings list the names of searches. A search that is not listed runs only at `deep`.
_FOR_CORES = _with_depths(
    {
        "quick": "restarts terms votes one-server",
        "standard": "batches order extensions conflicts four-servers five-servers elections "
        "compaction snapshots reads follower-reads lease-votes disks-of-three early-changes "
        "auto-leave on-apply-leaders on-apply-transfer on-apply-joint",
    },
    (*EXPLORATIONS, *OF_FEATURES, *OF_THE_CORE, *OF_MEMBERSHIP),
)


_FOR_ADAPTERS = _with_depths(
    {
        "quick": "known-runs known-runs-of-five known-changes-of-four",
        "standard": "terms votes restarts order",
    },
    (
        *PLAYS,
        *(replace(search, stage="compiled") for search in EXPLORATIONS),
        *OF_FEATURES,
        *OF_MEMBERSHIP,
    ),
)


_MOST_STATES: Mapping[Depth, int] = {"standard": 5_000, "deep": 200_000}
"""The limit on the states of one exhaustive search behind an adapter. An external implementation
may have far more states than the core, even infinitely many."""
_MOST_ADAPTER_STEPS = 1_000_000
"""The limit on the adapter's steps in one exhaustive search of ``deep``. States do not measure the
work: a server is led to each of its states by repeating all events before it."""
_MOST_ADAPTER_STEPS_BESIDE_SIMULATIONS = 20_000
"""The limit on the steps in such a search if the adapter simulates. A search that is cut gives no
certainty, so the time is better spent on simulation."""
_MOST_WALKS_BESIDE_SIMULATIONS = 100
"""The limit on the played random runs of each kind in one search, for an adapter that simulates."""
_GUIDED_SHARE = 0.15
"""The share of its guided steps that ``quick`` takes on a shipped library."""


def _limited(search: PlannedSearch) -> PlannedSearch:
    """Return ``search`` with the limits that an exploration needs behind an adapter."""
    if not search.is_exploration:
        return search
    bounds = search.bounds
    if bounds.servers == 1:
        # Pre-votes do not raise the term, so its bound does not limit timeouts. Each timeout may
        # queue another message from the server to itself.
        bounds = replace(bounds, max_election_timeouts=2 * bounds.max_term)
    steps = _MOST_ADAPTER_STEPS if search.depth == "deep" else None
    return replace(
        search, bounds=bounds, max_states=_MOST_STATES[search.depth], max_adapter_steps=steps
    )


def _beside_simulations(search: PlannedSearch) -> PlannedSearch:
    """Return ``search`` with the lower limit that it has if the adapter simulates."""
    if search.plan is not None:
        walks = min(search.plan.walks, _MOST_WALKS_BESIDE_SIMULATIONS)
        return replace(search, plan=replace(search.plan, walks=walks))
    if search.max_adapter_steps is None:
        return search
    # One server has few states, so a higher limit may let its exploration finish.
    factor = 3 if search.bounds.servers == 1 else 1
    return replace(search, max_adapter_steps=factor * _MOST_ADAPTER_STEPS_BESIDE_SIMULATIONS)


SEARCHES: Mapping[SubjectKind, tuple[PlannedSearch, ...]] = {
    "core": _ordered(*_FOR_CORES, *AGED, *guided("core"), *large("core"), *covering(_FOR_CORES)),
    "adapter": _ordered(
        *map(_limited, _FOR_ADAPTERS),
        *AGED,
        RIVALS,
        *guided("adapter"),
        *large("adapter"),
        *LASTING,
    ),
}
"""All searches of both plans, in the order in which they are run."""

WITH_SIMULATIONS = _ordered(
    *simulations(),
    *(
        _beside_simulations(search)
        for search in SEARCHES["adapter"]
        if not is_replaced_by_simulations(search)
    ),
)
"""The plan for an adapter that takes random runs by itself."""


STEPS_A_SECOND = {"core": 5000, "adapter": 2500}
"""The assumed speed of guided random runs."""
STEPS_OF_A_WALK = 1800
"""The assumed steps of one played random run of each kind, including those for features."""
EXPLORED_STEPS_A_SECOND = 5000
"""The assumed speed at which an exploration uses up its limit on an adapter's steps."""
MOST_EXPLORATION_SECONDS = 20.0
"""The assumed time after which such an exploration has reached its limit on states."""
UNMEASURED_SECONDS = 3.0
"""The assumed time of any other search that has no stored measurement."""


def plan_of(
    kind: SubjectKind, depth: Depth, features: frozenset[str], *, simulates: bool = False
) -> tuple[PlannedSearch, ...]:
    """Return the searches up to ``depth`` that apply to a Raft with these ``features``."""
    included = DEPTHS[: DEPTHS.index(depth) + 1]
    searches = WITH_SIMULATIONS if simulates else SEARCHES[kind]
    return tuple(
        search for search in searches if search.depth in included and search.is_for(features)
    )


def with_servers(searches: Sequence[PlannedSearch], servers: int) -> tuple[PlannedSearch, ...]:
    """Return the plan for a Raft that runs only with this many ``servers``.

    Random runs are resized, and so are played runs unless the plan has them at that size.
    Explorations and runs in old clusters are made for their size, so the others are dropped.
    """
    played = {
        search.plan.kinds for search in searches if search.plan and search.bounds.servers == servers
    }
    usual = Bounds().servers

    def can_resize(search: PlannedSearch) -> bool:
        if search.plan:
            return search.bounds.servers == usual and search.plan.kinds not in played
        # These runs let a server fall behind while a majority goes on.
        needs_three = search.strata or search.has_lasting_faults or search.has_rivals
        return not (search.is_exploration or search.is_aged or (needs_three and servers < usual))

    def resized(search: PlannedSearch) -> PlannedSearch:
        # If members can change, spare servers stay, and a tiny cluster gives the initial voters.
        has_spares = search.bounds.voters or search.bounds.servers < min(usual, servers)
        voters = min(len(search.bounds.initial_voters), servers - 1) if has_spares else 0
        bounds = replace(search.bounds, servers=servers, voters=voters or None)
        return replace(search, bounds=bounds, is_resized=True)

    return tuple(
        search if search.bounds.servers == servers else resized(search)
        for search in searches
        if search.bounds.servers == servers or can_resize(search)
    )


def for_library(
    searches: Sequence[PlannedSearch], depth: Depth, quick_share: float
) -> tuple[PlannedSearch, ...]:
    """Return the plan for a shipped library, trimmed by what each search finds of its real bugs.

    Its adapter checks the library's promises in each simulated step, so most bugs show early.
    ``quick`` therefore takes only ``quick_share`` of the simulated steps, and few guided steps.
    ``deep`` adds only explorations of one server: its larger ones have too many states to finish.
    """

    def reduced(search: PlannedSearch) -> PlannedSearch:
        if search.simulation_seconds and search.bounds.servers > 3:
            # Its runs are long, and so the costliest to replay and to shorten. All servers vote,
            # since a short search would seldom add the spare ones.
            bounds = replace(search.bounds, voters=None)
            return replace(search.simulating(quick_share / 2), bounds=bounds)
        if search.simulation_seconds:
            return search.simulating(quick_share)
        if is_plain_guided(search):
            return replace(search, steps=ceil(search.steps * _GUIDED_SHARE), is_resized=True)
        return search

    if depth == "quick":
        return tuple(map(reduced, searches))
    return tuple(
        search for search in searches if not search.max_adapter_steps or search.bounds.servers == 1
    )


def likeliest_first(searches: Sequence[PlannedSearch]) -> tuple[PlannedSearch, ...]:
    """Return ``searches`` in the order for a check that ends at its first finding.

    It begins with a simulation of three or more servers, which shows most bugs within seconds. A
    whole check begins with the searches whose runs are the cheapest to shorten.
    """
    first = next((search for search in searches if search.simulates_quorums), None)
    return tuple(sorted(searches, key=lambda search: search is not first))


def estimated_seconds(kind: SubjectKind, searches: Iterable[PlannedSearch]) -> float:
    """Return the processor time that ``searches`` take on the reference Raft, on the machine of the
    stored measurements."""
    return sum(_seconds_of(kind, search) for search in searches)


def _seconds_of(kind: SubjectKind, search: PlannedSearch) -> float:
    """Estimate the time of one search. For example, 10,000 guided steps of an adapter take 4 s."""
    if search.steps:
        return search.steps / STEPS_A_SECOND[kind] + search.simulation_seconds
    if search.max_adapter_steps:
        return min(search.max_adapter_steps / EXPLORED_STEPS_A_SECOND, MOST_EXPLORATION_SECONDS)
    if search.plan and search.plan.walks > 1:
        return search.plan.walks * STEPS_OF_A_WALK / STEPS_A_SECOND[kind]
    return _measured_seconds(kind).get(search.name, UNMEASURED_SECONDS)


@cache
def _measured_seconds(kind: SubjectKind) -> dict[str, float]:
    return {cell.search: cell.seconds for cell in matrix(kind) if cell.mutant is None}
