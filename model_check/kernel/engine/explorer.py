"""The compiled explorer: a faster replacement for `model_check.kernel.explore.explore`.

The figures have the same meaning and the same values, whatever the number of workers.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import islice

from model_check.kernel.contracts import ContractError
from model_check.kernel.deadline import Deadline
from model_check.kernel.engine.prepared import prepare
from model_check.kernel.engine.search import CompiledSearch, EngineOptions
from model_check.kernel.engine.symmetry import RenamingGroup
from model_check.kernel.explore import (
    UNLIMITED,
    AsymmetryError,
    Budget,
    Exploration,
    Figures,
    ignore,
)
from model_check.kernel.network import Q
from model_check.kernel.node import M
from model_check.kernel.system import System
from spec.property_forms import E, H, O, S

MOST_NODES = 255
"""So that two nodes fit in one number: see `component_steps.node_pair`."""
MOST_RENAMINGS = 80_640
"""The number of renamings of eight nodes and two values. To verify the symmetry of a step takes
time in proportion to it."""


DEFAULT = EngineOptions()


def explore(
    system: System[S, E, O, M, Q, H],
    budget: Budget = UNLIMITED,
    options: EngineOptions = DEFAULT,
    *,
    on_progress: Callable[[Figures], None] = ignore,
) -> Exploration[E, M]:
    """Explore the state space of ``system`` until a violation is found or ``budget`` is exhausted.

    Raises:
        AsymmetryError: if ``options`` request symmetry reduction, and it is not possible.
        ContractError: if ``system`` breaks a contract, has more than `MOST_NODES` nodes, or has
        more
            than `search.ROOM` actions in one state.
        MistakenClaim: if a claim of the node that a reduction relied on is wrong.
        ValueError: if ``options`` request a reduction that needs `Network.is_monotonic`.
    """
    if (options.eager or options.forget) and not system.network.is_monotonic:
        raise ValueError("eager steps and dropping dead messages need a monotonic network")
    if system.node.count > MOST_NODES:
        raise ContractError(f"at most {MOST_NODES} nodes, not {system.node.count}")
    budget, deadline = budget.begun()
    try:
        prepare(deadline)
        try:
            group = _group(system, options, deadline)
            return CompiledSearch(system, group, options, budget, on_progress).run()
        except AsymmetryError as error:
            if options.symmetry:
                raise
            note = f"explored without symmetry: {error}"
        trivial = RenamingGroup(system.node.count)
        search = CompiledSearch(system, trivial, options, budget, on_progress)
        search.found.notes.append(note)
        return search.run()
    except KeyboardInterrupt as interrupt:  # before the search began
        return Exploration(stopped_by=deadline.interrupted(interrupt))


def _group(
    system: System[S, E, O, M, Q, H], options: EngineOptions, deadline: Deadline
) -> RenamingGroup:
    """The symmetry group to use.

    Raises:
        AsymmetryError: if symmetry reduction is not possible.
        OutOfTime: at the deadline.
    """
    if options.symmetry is False:
        return RenamingGroup(system.node.count)
    with deadline.phase("computing the renamings"):
        renamings = tuple(islice(system.node.renamings(), MOST_RENAMINGS + 1))
        if options.symmetry and len(renamings) < 2:
            raise AsymmetryError("the system claims no symmetry")
        if system.monitor.has_global_properties and renamings:
            raise AsymmetryError("a global property may depend on the names of nodes")
        if len(renamings) > MOST_RENAMINGS:
            raise AsymmetryError(f"there are more than {MOST_RENAMINGS:,} renamings")
        return RenamingGroup(system.node.count, renamings, deadline.check)
