"""The table of the searches (*rungs*) in the default plan of ``check`` or ``conform``.

The plan is for a *core* (Raft as a Python step function), or for an external implementation behind
an *adapter*. A rung takes random runs (if it has ``steps``), plays prepared schedules (if it has a
``plan``), or explores all states within its bounds. Some adapters can *simulate*: they take random
runs by themselves, at a speed that they declare, and the checker replays the unusual ones. For
these adapters, simulations replace or shorten some rungs.
"""

from __future__ import annotations

from rich.table import Table

from model_check.plan.detection import KNOWN_BUGS, detection
from model_check.plan.features import ALL_FEATURES
from model_check.plan.plan import ladder
from model_check.plan.rungs import DEPTHS, Depth, Rung, SubjectKind
from model_check.present.text.summary import (
    count,
    describe_bounds,
)
from model_check.raft.check import Setup


def rungs_table(kind: SubjectKind, depth: Depth) -> Table:
    """Return the table of ``raft-ref check rungs``: each search with its bounds, and the number of
    known bugs (mutants of the reference Raft) that the plan has found by the end of that search.
    For adapters, it merges the plans with and without simulations."""
    table = Table("rung", "from depth", "looks for", "within", f"of {len(KNOWN_BUGS)} bugs")
    # The rungs up to the current row, each with its omitted checks: none, in this table.
    so_far: dict[str, tuple[str, ...]] = {}
    usual = ladder(kind, depth, ALL_FEATURES)
    simulating = ladder(kind, depth, ALL_FEATURES, simulates=kind == "adapter")
    merged = *simulating, *(rung for rung in usual if rung not in simulating)
    for rung in sorted(merged, key=lambda rung: DEPTHS.index(rung.depth)):
        so_far[rung.name] = ()
        condition = "" if rung in usual else ", if it simulates"
        condition += "" if rung in simulating else ", unless it simulates"
        found = detection(kind, so_far, features=ALL_FEATURES).found
        table.add_row(
            rung.name,
            rung.depth + condition,
            rung.looks_for,
            _describe_rung_bounds(kind, rung),
            str(len(found)),
        )
    return table


def _describe_rung_bounds(kind: SubjectKind, rung: Rung) -> str:
    servers = count(rung.bounds.servers, "server")
    if rung.steps:
        voters = f", {count(rung.bounds.voters, 'voter')} at first" if rung.bounds.voters else ""
        # Each stratum grows one quantity, such as the log, to its size.
        largest = max((stratum.size for stratum in rung.strata), default=None)
        sizes = "" if largest is None else f", sizes up to {largest:,}"
        if rung.simulation_seconds:
            work = f"the steps of {rung.simulation_seconds:g} s at the declared speed"
            return f"{servers}{voters}, {work}, about {rung.steps:,} replayed"
        return f"{servers}{voters}{sizes}, {rung.steps:,} steps"
    if rung.plan is not None:
        return f"{servers}, playing {' and '.join(rung.plan.kinds) or 'random schedules'}"
    bounds = describe_bounds(Setup(bounds=rung.bounds), of_our_core=kind == "core")
    steps = f" and {rung.max_adapter_steps:,} steps" if rung.max_adapter_steps else ""
    return f"{bounds}, {rung.max_states:,} states{steps} at most" if rung.max_states else bounds
