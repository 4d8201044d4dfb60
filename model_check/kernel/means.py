"""Chooses the search engine that explores a system's states, and its options.

The kernel has four engines: a plain ``reference`` search, a ``compiled`` one, a ``symbolic`` one
for FIFO links, and the compiled one on ``ray``. A `Means` names the engine and the reductions of
the state space, such as symmetry. Its fields are also options of ``raft-ref check``.
`explore_system` runs that engine.
"""

from collections.abc import Callable, Hashable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Literal, Protocol, cast, get_args

from model_check.kernel.actions import Action
from model_check.kernel.checkpoints import CheckpointError, Checkpoints, read_manifest
from model_check.kernel.explore import Beam, Budget, Exploration, Figures, explore, ignore
from model_check.kernel.forgetting import DropPolicy, RefutedClaimError
from model_check.kernel.interning import InternedSystem
from model_check.kernel.monitor import Memory
from model_check.kernel.node import Node
from model_check.kernel.option import option
from model_check.kernel.reductions import ReducedSystem
from model_check.kernel.symbolic.control import MOST_SYMBOLIC_NODES
from model_check.kernel.system import System
from model_check.support.deadline import interrupts_deferred

if TYPE_CHECKING:
    from model_check.kernel.engine.search import EngineOptions

EngineName = Literal["compiled", "reference", "symbolic", "ray"]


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
        help="compiled: fast. reference: into a networkx graph; slower and larger. "
        "symbolic: keeps the messages in flight in decision diagrams; for "
        "--network fifo and once. ray: the compiled one on a Ray cluster; needs raft-ref[ray].",
    )
    address: str | None = option(None, help=ADDRESS_HELP, needs=("engine ray",))
    workers: int | None = option(
        None,
        least=1,
        help="Number of parallel workers; by default, one per processor. Only a beam search "
        "depends on it.",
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
        needs=("engine compiled or reference or ray", "network replayable or once"),
    )
    """States, transitions and depths are then those of the reduced space."""
    forget: bool = option(
        False,
        help="Drop messages that can no longer affect their receiver. As with --eager, with which "
        "it goes well.",
        needs=("engine compiled or reference or ray", "network replayable or once"),
    )
    """Likewise."""
    subsume: bool = option(
        False,
        help="Also drop a message while an equivalent message is in flight, such as a second "
        "request of an old term.",
        needs=("forget", "network replayable"),
    )
    """Likewise."""
    reduce: bool = option(
        False,
        help="Use the reductions that suit the network, and say which. The verdict is the same; a "
        "counterexample may not be the shortest.",
        needs=("engine compiled or reference or ray",),
    )
    beam: Beam | None = None
    """Which states of each level the compiled engine follows; None for all of them."""
    checkpoints: Checkpoints | None = None
    """Where the compiled engine saves the search, or resumes it from."""
    kept: tuple[str, ...] = ()
    """The claims that ``forget`` and ``subsume`` do not use, by `Node.claim_name`."""

    @property
    def needs_single_states(self) -> bool:
        """Whether it asks for something that the symbolic engine cannot do."""
        return self.beam is not None or bool(self.symmetry) or self.engine in ("reference", "ray")

    def engine_of(self, found: Figures) -> EngineName:
        """The engine that has ``found`` these figures; ``reduce`` may have chosen it."""
        return self.engine if found.control_states is None else "symbolic"


FASTEST = Means()


def explore_system[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    system: System[S, E, O, M, Hashable, Memory],
    budget: Budget,
    means: Means,
    on_progress: Callable[[Figures], None] = ignore,
) -> Exploration[E, M]:
    """Explore any system by ``means``.

    Raises:
        UnsoundReductionError: if eager steps form a cycle.
        ValueError: if symmetry was requested, and the system is not symmetric.
    """
    budget, deadline = budget.begun()
    try:
        return _explore_system(system, budget, means, on_progress)
    except KeyboardInterrupt as interrupt:  # before the engine had started to handle it
        return Exploration(stopped_by=deadline.interrupted(interrupt))


def _explore_system[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    system: System[S, E, O, M, Hashable, Memory],
    budget: Budget,
    means: Means,
    on_progress: Callable[[Figures], None],
) -> Exploration[E, M]:
    chosen = []
    if means.reduce and means.engine != "symbolic":
        means, words = reductions_for(system, budget, means)
        chosen.append(f"--reduce chose {words}")
    engine = ENGINES[means.engine]
    found, refuted = with_true_claims(means, lambda it: engine(system, budget, it, on_progress))
    found.notes[:0] = chosen + refuted
    return found


def with_true_claims[T](means: Means, search: Callable[[Means], T]) -> tuple[T, list[str]]:
    """The result of ``search`` by ``means``, and a note on each claim of the node that it refuted.

    A faulty node may react to a message that a correct node ignores. The search then begins again
    and keeps all messages of that type, but still drops the others.
    """
    notes: list[str] = []
    saved = means.checkpoints
    if saved is not None and saved.resume:
        with suppress(CheckpointError):  # the engine reports it
            means = replace(means, kept=(*read_manifest(saved.directory).subject.get("kept", ()),))
    while True:
        try:
            return search(means), notes
        except RefutedClaimError as error:
            notes.append(f"no {error.claim_name} was dropped: {error}")
            anew = saved and replace(saved, resume=False, restart=True)
            means = replace(means, kept=(*means.kept, error.claim_name), checkpoints=anew)


def reductions_for[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H], budget: Budget, means: Means
) -> tuple[Means, str]:
    """``means`` with the reductions that suit ``system``, and their names."""
    network = system.network
    eager = replace(means, eager=True)
    is_suited = network.has_independent_links and system.node.count <= MOST_SYMBOLIC_NODES
    if is_suited and not network.keeps_delivered and not means.needs_single_states:
        if means.checkpoints is not None or budget.spill is not None:
            raise CheckpointError(
                "--reduce chooses --engine symbolic here, but keeping states in files needs "
                "--engine compiled"
            )
        return Means(engine="symbolic"), "--engine symbolic"
    if not network.is_monotonic:
        return means, "nothing: the symbolic engine does not go with the other options"
    # A node allows a reduction by overriding the method of `Node` that it needs.
    claims = type(system.node)
    if network.keeps_delivered and claims.equivalence is not Node.equivalence:
        return replace(eager, forget=True, subsume=True), "--eager --forget --subsume"
    if claims.is_dead_message is not Node.is_dead_message:
        return replace(eager, forget=True), "--eager --forget"
    return eager, "--eager"


# --- the engines ---------------------------------------------------------------------------------
# Each imports its code when it runs: that takes time, and a browser has no psutil.


class Engine(Protocol):
    """A way to explore any system."""

    def __call__[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
        self,
        system: System[S, E, O, M, Hashable, Memory],
        budget: Budget,
        means: Means,
        on_progress: Callable[[Figures], None],
    ) -> Exploration[E, M]:
        """Explore ``system``; the fields of ``means`` that are for other engines are ignored."""


def reference_system[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H], means: Means
) -> InternedSystem[S, E, O, M]:
    """``system`` as the reference engine explores it: interned, and reduced as ``means`` says."""
    if (means.eager or means.forget) and system.network.is_monotonic:
        policy = DropPolicy(means.subsume, means.kept) if means.forget else None
        return ReducedSystem(system, eager=means.eager, forget=policy)
    return InternedSystem(system)


def _reference[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    system: System[S, E, O, M, Hashable, Memory],
    budget: Budget,
    means: Means,
    on_progress: Callable[[Figures], None],
) -> Exploration[E, M]:
    interned = reference_system(system, means)
    found = explore(interned, budget, on_progress=on_progress)
    is_reduced = isinstance(interned, ReducedSystem)
    found.is_reduced = is_reduced
    found.is_shortest = not is_reduced
    actions: list[Action[E, M]] = [interned.original(action) for action in found.actions]
    translated = cast("Exploration[E, M]", found)
    return replace(translated, actions=actions, core_calls=interned.core_calls)


def _symbolic[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    system: System[S, E, O, M, Hashable, Memory],
    budget: Budget,
    means: Means,
    on_progress: Callable[[Figures], None],
) -> Exploration[E, M]:
    from model_check.kernel.symbolic import search

    return search.explore(system, budget, on_progress=on_progress)


def _compiled[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    system: System[S, E, O, M, Hashable, Memory],
    budget: Budget,
    means: Means,
    on_progress: Callable[[Figures], None],
) -> Exploration[E, M]:
    with interrupts_deferred():  # numpy cannot be imported again after an interrupted import
        from model_check.kernel.engine import explorer

    return _with_options(partial(explorer.explore, system, budget, on_progress=on_progress), means)


def _on_ray[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    system: System[S, E, O, M, Hashable, Memory],
    budget: Budget,
    means: Means,
    on_progress: Callable[[Figures], None],
) -> Exploration[E, M]:
    with interrupts_deferred():  # as above
        from model_check.kernel.distributed import explorer

    run = partial(explorer.explore, system, budget, address=means.address, on_progress=on_progress)
    return _with_options(run, means)


def _with_options[E: Hashable, M: Hashable](
    run: Callable[[EngineOptions], Exploration[E, M]], means: Means
) -> Exploration[E, M]:
    """Call one of the `COMPILED_ENGINES` with its options."""
    from model_check.kernel.engine.search import EngineOptions
    from model_check.kernel.restarting import resume_or_restart

    options = EngineOptions(
        workers=means.workers,
        symmetry=means.symmetry,
        eager=means.eager,
        forget=means.forget,
        subsume=means.subsume,
        kept=means.kept,
        beam=means.beam,
        checkpoints=means.checkpoints,
    )
    return resume_or_restart(run, options)


ENGINES: Mapping[EngineName, Engine] = {
    "compiled": _compiled,
    "reference": _reference,
    "symbolic": _symbolic,
    "ray": _on_ray,
}
"""A new engine needs a row here, and its name in `EngineName`."""
