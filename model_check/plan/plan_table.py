"""The table of the searches in the default plan of ``check`` or ``conform``.

The plan is for a *core* (Raft as a Python step function), or for an external implementation behind
an *adapter*. A search takes random runs (if it has ``steps``), plays prepared schedules (if it has
a ``plan``), or explores all states within its bounds. Some adapters can *simulate*: they take
random runs by themselves, at a speed that they declare, and the checker replays the unusual ones.
For these adapters, simulations replace or shorten some searches.
"""

from __future__ import annotations

from rich.table import Table

from model_check.plan.detection import KNOWN_BUGS, detection
from model_check.plan.features import ALL_FEATURES
from model_check.plan.plan import plan_of
from model_check.plan.search import DEPTHS, Depth, PlannedSearch, SubjectKind
from model_check.present.text.summary import (
    count,
    describe_bounds,
)
from model_check.raft.check import Setup


def searches_table(kind: SubjectKind, depth: Depth) -> Table:
    """Return the table of ``raft-ref check rungs``: each search with its bounds, and the number of
    known bugs (mutants of the reference Raft) that the plan has found by the end of that search.
    For adapters, it merges the plans with and without simulations."""
    table = Table("search", "from depth", "looks for", "within", f"of {len(KNOWN_BUGS)} bugs")
    # The searches up to the current row, each with its omitted checks: none, in this table.
    so_far: dict[str, tuple[str, ...]] = {}
    usual = plan_of(kind, depth, ALL_FEATURES)
    simulating = plan_of(kind, depth, ALL_FEATURES, simulates=kind == "adapter")
    merged = *simulating, *(search for search in usual if search not in simulating)
    for search in sorted(merged, key=lambda search: DEPTHS.index(search.depth)):
        so_far[search.name] = ()
        condition = "" if search in usual else ", if it simulates"
        condition += "" if search in simulating else ", unless it simulates"
        found = detection(kind, so_far, features=ALL_FEATURES).found
        table.add_row(
            search.name,
            search.depth + condition,
            search.looks_for,
            _describe_search_bounds(kind, search),
            str(len(found)),
        )
    return table


def _describe_search_bounds(kind: SubjectKind, search: PlannedSearch) -> str:
    servers = count(search.bounds.servers, "server")
    if search.steps:
        voters = (
            f", {count(search.bounds.voters, 'voter')} at first" if search.bounds.voters else ""
        )
        # Each stratum grows one quantity, such as the log, to its size.
        largest = max((stratum.size for stratum in search.strata), default=None)
        sizes = "" if largest is None else f", sizes up to {largest:,}"
        if search.simulation_seconds:
            work = f"the steps of {search.simulation_seconds:g} s at the declared speed"
            return f"{servers}{voters}, {work}, about {search.steps:,} replayed"
        return f"{servers}{voters}{sizes}, {search.steps:,} steps"
    if search.plan is not None:
        return f"{servers}, playing {' and '.join(search.plan.kinds) or 'random schedules'}"
    bounds = describe_bounds(Setup(bounds=search.bounds), of_our_core=kind == "core")
    steps = f" and {search.max_adapter_steps:,} steps" if search.max_adapter_steps else ""
    return f"{bounds}, {search.max_states:,} states{steps} at most" if search.max_states else bounds
