"""The entry point of ``--engine ray``: the compiled state-space search, on a Ray cluster.

`explore` connects to the cluster, and runs the search with Ray's actors as its workers (`driver`).
A lost worker takes its states with it, so the search is then resumed from its last checkpoint.
"""

from collections.abc import Callable, Hashable
from dataclasses import replace

from model_check.kernel.checkpoints import read_manifest
from model_check.kernel.distributed.connection import connected, processors
from model_check.kernel.engine import explorer
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.explore import UNLIMITED, Budget, Exploration, Figures, ignore
from model_check.kernel.system import System
from model_check.support.worker_processes import LOSS

BATCH_FACTOR = 8
"""Batches are larger than those of threads, since each superstep costs some remote calls."""
MOST_ATTEMPTS = 5
"""How often a search is resumed from the same checkpoint: it may itself be what kills workers."""


def explore[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H],
    budget: Budget = UNLIMITED,
    options: EngineOptions = explorer.DEFAULT,
    *,
    address: str | None = None,
    on_progress: Callable[[Figures], None] = ignore,
) -> Exploration[E, M]:
    """As `model_check.kernel.engine.explorer.explore`; for ``address`` see `connected`.

    Raises:
        ClusterUnavailable: if the workers cannot be started.
    """
    budget, deadline = budget.begun()
    found: Exploration[E, M] | None = None
    try:
        with connected(address, deadline):
            found = _explore_resuming(system, budget, options, on_progress)
    except KeyboardInterrupt as interrupt:
        if found is None:  # otherwise, it has only interrupted the end of the connection
            found = Exploration(stopped_by=deadline.interrupted(interrupt))
    return found


def _explore_resuming[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H],
    budget: Budget,
    options: EngineOptions,
    on_progress: Callable[[Figures], None],
) -> Exploration[E, M]:
    from model_check.kernel.distributed.driver import ActorWorkers  # imports Ray

    options = replace(options, workers=options.workers or processors())
    if not (options.eager or options.beam):  # their figures depend on the batches
        options = replace(options, batch_factor=BATCH_FACTOR)
    resumed_from: list[object] = []
    while True:
        found = explorer.explore(
            system, budget, options, on_progress=on_progress, start_workers=ActorWorkers
        )
        if found.stopped_by != LOSS or options.checkpoints is None or budget.begun()[1].ended:
            break
        position = read_manifest(options.checkpoints.directory).position
        if resumed_from.count(position) == MOST_ATTEMPTS:
            break
        resumed_from.append(position)
        options = replace(options, checkpoints=replace(options.checkpoints, resume=True))
    if resumed_from:
        found.notes.append(f"returns to the checkpoint after {LOSS}: {len(resumed_from)}")
    return found
