"""The choice of an engine and of its reductions, and a search by that choice."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from functools import partial
from typing import Literal, TypeAlias, cast, get_args

from model_check.kernel.actions import Action
from model_check.kernel.checkpoints import CheckpointError, Checkpoints
from model_check.kernel.deadline import interrupts_deferred
from model_check.kernel.explore import (
    Beam,
    Budget,
    Exploration,
    Figures,
    UnsoundReductionError,
    explore,
    ignore,
)
from model_check.kernel.interning import InternedSystem
from model_check.kernel.monitor import Memory
from model_check.kernel.node import M, Node
from model_check.kernel.option import option
from model_check.kernel.symbolic.control import MOST_SYMBOLIC_NODES
from model_check.kernel.system import System
from spec.property_forms import E, O, S

EngineName: TypeAlias = Literal["compiled", "reference", "symbolic", "ray"]


ENGINE_NAMES: tuple[EngineName, ...] = get_args(EngineName)


COMPILED_ENGINES: tuple[EngineName, ...] = ("compiled", "ray")


ADDRESS_HELP = (
    "With --engine ray: the cluster that this machine belongs to, as HOST:PORT or auto. By "
    "default, one is started here, and ends with the command."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Means:
    """How to explore. The verdict does not depend on it, unless ``beam`` leaves states out."""

    engine: EngineName = option(
        "compiled",
        choices=ENGINE_NAMES,
        help="compiled: fast. reference: plain Python, which defines what the compiled one must "
        "find. symbolic: keeps the messages in flight in decision diagrams; for --network fifo and "
        "once. ray: the compiled one on a Ray cluster; needs raft-ref[ray].",
    )
    address: str | None = option(None, help=ADDRESS_HELP, needs=("engine ray",))
    workers: int | None = option(
        None,
        least=1,
        help="Number of parallel workers; by default, one per processor. Only a beam search, or a "
        "large search with --eager, depends on it.",
        needs=("engine compiled or ray",),
    )
    symmetry: bool | None = option(
        None,
        help="Store states that differ only by renaming servers and commands once. On by default "
        "where possible.",
        needs=("engine compiled or ray",),
    )
    eager: bool = option(
        False,
        help="Servers send at once all that they could send without changing state. The verdict is "
        "the same, with far fewer states; a counterexample may not be the shortest.",
        needs=("engine compiled or ray", "network replayable or once"),
    )
    """States, transitions and depths are then those of the reduced space."""
    forget: bool = option(
        False,
        help="Drop messages that can no longer affect their receiver. As with --eager, with which "
        "it goes well.",
        needs=("engine compiled or ray", "network replayable or once"),
    )
    """Likewise."""
    reduce: bool = option(
        False,
        help="Use the reductions that suit the network, and say which. The verdict is the same; a "
        "counterexample may not be the shortest.",
        needs=("engine compiled or ray",),
    )
    beam: Beam | None = None
    """Which states of each level the compiled engine follows; None for all of them."""
    checkpoints: Checkpoints | None = None
    """Where the compiled engine saves the search, or resumes it from."""

    @property
    def needs_single_states(self) -> bool:
        """Whether it asks for something that the symbolic engine cannot do."""
        return self.beam is not None or bool(self.symmetry) or self.engine == "ray"

    def engine_of(self, found: Figures) -> EngineName:
        """The engine that has ``found`` these figures; ``reduce`` may have chosen it."""
        return self.engine if found.control_states is None else "symbolic"


FASTEST = Means()


def explore_system(
    system: System[S, E, O, M, Hashable, Memory],
    budget: Budget,
    means: Means,
    on_progress: Callable[[Figures], None] = ignore,
) -> Exploration[E, M]:
    """Explore any system by ``means``.

    Raises:
        MistakenClaim: if a message that was dropped would have had an effect.
        ValueError: if symmetry was requested, and the system is not symmetric.
    """
    budget, deadline = budget.begun()
    try:
        return _explore_system(system, budget, means, on_progress)
    except KeyboardInterrupt as interrupt:  # before the explorer had started to handle it
        return Exploration(stopped_by=deadline.interrupted(interrupt))


def _explore_system(
    system: System[S, E, O, M, Hashable, Memory],
    budget: Budget,
    means: Means,
    on_progress: Callable[[Figures], None],
) -> Exploration[E, M]:
    if means.engine == "reference":
        interned = InternedSystem(system)
        found = explore(interned, budget, on_progress=on_progress)
        actions: list[Action[E, M]] = [interned.original(action) for action in found.actions]
        translated = cast("Exploration[E, M]", found)
        return replace(translated, actions=actions, core_calls=interned.core_calls)
    if means.engine == "symbolic":
        from model_check.kernel.symbolic import search as symbolic  # a browser has no psutil

        return symbolic.explore(system, budget, on_progress=on_progress)
    if means.reduce:
        return _explore_reduced(system, budget, replace(means, reduce=False), on_progress)
    # Imported here, since it takes a second that the reference engine need not spend.
    with interrupts_deferred():  # numba cannot be imported again after an interrupted import
        from model_check.kernel.engine import explorer, search
        from model_check.kernel.restarting import resume_or_restart

    options = search.EngineOptions(
        workers=means.workers,
        symmetry=means.symmetry,
        eager=means.eager,
        forget=means.forget,
        beam=means.beam,
        checkpoints=means.checkpoints,
    )
    if means.engine == "ray":
        from model_check.kernel.distributed.explorer import explore as on_ray

        run = partial(on_ray, system, budget, address=means.address, on_progress=on_progress)
    else:
        run = partial(explorer.explore, system, budget, on_progress=on_progress)
    return resume_or_restart(run, options)


def _explore_reduced(
    system: System[S, E, O, M, Hashable, Memory],
    budget: Budget,
    means: Means,
    on_progress: Callable[[Figures], None],
) -> Exploration[E, M]:
    """Add the reductions that suit ``system`` to ``means``, and name them in a note."""

    def by(chosen: Means, words: str) -> Exploration[E, M]:
        found = _explore_system(system, budget, chosen, on_progress)
        found.notes.insert(0, f"--reduce chose {words}")
        return found

    network, eager = system.network, replace(means, eager=True)
    is_suited = network.has_independent_links and system.node.count <= MOST_SYMBOLIC_NODES
    if is_suited and not network.keeps_delivered and not means.needs_single_states:
        if means.checkpoints is not None or budget.spill is not None:
            raise CheckpointError(
                "--reduce chooses --engine symbolic here, but keeping states in files needs "
                "--engine compiled"
            )
        return by(Means(engine="symbolic"), "--engine symbolic")
    if not network.is_monotonic:
        return by(means, "nothing: the symbolic engine does not go with the other options")
    if type(system.node).is_dead_message is Node.is_dead_message:  # it declares none
        return by(eager, "--eager")
    try:
        return by(replace(eager, forget=True), "--eager --forget")
    except UnsoundReductionError as error:
        if means.checkpoints is not None:  # a directory holds one search
            raise
        return by(eager, f"--eager without --forget: {error}")
