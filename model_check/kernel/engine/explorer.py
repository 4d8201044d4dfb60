"""The entry point of the compiled engine: a faster replacement for `model_check.kernel.explore`.

`explore` checks its options, chooses the symmetry group, and runs the breadth-first `search`. If
the system turns out not to be symmetric, the search begins again without that reduction. The counts
of states and transitions are those of the reference engine, whatever the number of workers.
"""

from collections.abc import Callable, Hashable
from contextlib import AbstractContextManager, nullcontext
from dataclasses import asdict, replace
from itertools import islice

from model_check.kernel.checkpoints import CheckpointDirectory, opened
from model_check.kernel.contracts import ContractError
from model_check.kernel.engine.prepared import interpret_unless_prepared, source_stamp
from model_check.kernel.engine.resuming import changed_system, saved_mark
from model_check.kernel.engine.search import CompiledSearch, EngineOptions
from model_check.kernel.engine.symmetry import RenamingGroup
from model_check.kernel.engine.workers import StartWorkers, ThreadWorkers
from model_check.kernel.explore import (
    UNLIMITED,
    AsymmetryError,
    Budget,
    Exploration,
    Figures,
    ignore,
)
from model_check.kernel.system import System
from model_check.support.deadline import Deadline
from model_check.support.worker_processes import LOSS, WorkerLost

MOST_NODES = 255
"""So that two nodes fit in one number: see `component_steps.node_pair`."""
MOST_RENAMINGS = 80_640
"""The number of renamings of eight nodes and two values. To verify the symmetry of a step takes
time in proportion to it."""


DEFAULT = EngineOptions()


def explore[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H],
    budget: Budget = UNLIMITED,
    options: EngineOptions = DEFAULT,
    *,
    on_progress: Callable[[Figures], None] = ignore,
    start_workers: StartWorkers = ThreadWorkers,
) -> Exploration[E, M]:
    """Explore the state space of ``system`` until a violation is found or ``budget`` is exhausted.

    Raises:
        AsymmetryError: if ``options`` request symmetry reduction, and it is not possible.
        CheckpointError: if a checkpoint cannot be written or resumed.
        ContractError: if ``system`` breaks a contract, has more than `MOST_NODES` nodes, or has
            more than `search.ROOM` actions in one state.
        UnsoundReductionError: if a claim of the node that a reduction relied on is wrong.
        ValueError: if ``options`` request a reduction that needs `Network.is_monotonic`.
    """
    if (options.eager or options.forget) and not system.network.is_monotonic:
        raise ValueError("eager steps and dropping dead messages need a monotonic network")
    if system.node.count > MOST_NODES:
        raise ContractError(f"at most {MOST_NODES} nodes, not {system.node.count}")
    budget, deadline = budget.begun()
    try:
        with _opened(options) as directory:
            interpret_unless_prepared()
            found = _explore(system, budget, options, on_progress, directory, start_workers)
            if found.verdict == "inconclusive" and (mark := saved_mark(directory)) is not None:
                found.notes.append(f"the checkpoint has {sum(mark.stored):,} stored states")
            return found
    except WorkerLost:  # while the workers were started
        return Exploration(stopped_by=LOSS)
    except KeyboardInterrupt as interrupt:  # before the search began, or while it was saved
        return Exploration(stopped_by=deadline.interrupted(interrupt))


def _opened(options: EngineOptions) -> AbstractContextManager[CheckpointDirectory | None]:
    """The directory of the checkpoints, if there are any."""
    if options.checkpoints is None:
        return nullcontext()
    subject = asdict(replace(options, checkpoints=None))
    del subject["workers"], subject["checkpoints"], subject["batch_factor"]
    return opened(options.checkpoints, subject | {"the version of the explorer": source_stamp()})


def _explore[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H],
    budget: Budget,
    options: EngineOptions,
    on_progress: Callable[[Figures], None],
    directory: CheckpointDirectory | None,
    start_workers: StartWorkers,
) -> Exploration[E, M]:
    """Search with symmetry; if that turns out to be impossible, from the beginning without it."""
    saved = saved_mark(directory)
    search = None
    if saved is not None and saved.renamings == 1:
        options = replace(options, symmetry=False)
    try:
        group = _group(system, options, budget.begun()[1])
        search = CompiledSearch(
            system, group, options, budget, on_progress, directory, start_workers
        )
        return search.run()
    except AsymmetryError as error:
        if directory is not None and saved is not None and (search is None or not search.has_begun):
            raise changed_system(directory.path) from error
        if options.symmetry:
            raise
        note = f"explored without symmetry: {error}"
    del search  # frees its states
    if directory is not None:
        directory.commit(None, {})
    trivial = RenamingGroup(system.node.count)
    search = CompiledSearch(system, trivial, options, budget, on_progress, directory, start_workers)
    search.found.notes.append(note)
    return search.run()


def _group[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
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
        group = RenamingGroup(system.node.count, renamings, deadline.check)
    # The identity alone is no symmetry. A search is resumed without it, so it must begin so, too.
    return group if len(group) > 1 else RenamingGroup(system.node.count)
