"""A complete check: set up Raft within bounds, explore it, and replay a counterexample."""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Mapping
from dataclasses import asdict, dataclass, replace
from functools import partial
from itertools import chain
from typing import Literal, TypeAlias, cast, get_args

from model_check.kernel.actions import Action
from model_check.kernel.checkpoints import CheckpointError, Checkpoints
from model_check.kernel.counterexample import Replay, minimal_replay, replay
from model_check.kernel.deadline import Deadline, interrupts_deferred
from model_check.kernel.explore import (
    UNLIMITED,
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
from model_check.kernel.network import Fifo, Once, Replayable
from model_check.kernel.node import M, Node
from model_check.kernel.symbolic.control import MOST_SYMBOLIC_NODES
from model_check.kernel.system import System
from model_check.raft.bounds import Bounds
from model_check.raft.disk import disk_system
from model_check.raft.identity import code_identity
from model_check.raft.monitored import monitored_system, rule_properties
from model_check.raft.mutants.node import MutantNode
from model_check.raft.option import check_least, option, options_of
from model_check.raft.own_core import core_named, mutant_named
from model_check.raft.system import RaftNetwork, RaftNode, RaftSystem
from raft_ref import Message, NodeState, Output
from raft_ref.disk import ServerEvent
from raft_ref.entry.systems import require
from spec.monitor.profiles import PAPER, profile_named
from spec.properties import PROPERTY_NAMES, WITHOUT_REDIRECTS, properties_of
from spec.property_forms import E, O, Property, S

EngineName: TypeAlias = Literal["compiled", "reference", "symbolic", "ray"]
NetworkName: TypeAlias = Literal["replayable", "once", "fifo"]
RaftReplay: TypeAlias = Replay[NodeState, ServerEvent, Output, Message]

ENGINE_NAMES: tuple[EngineName, ...] = get_args(EngineName)
COMPILED_ENGINES: tuple[EngineName, ...] = ("compiled", "ray")
ADDRESS_HELP = (
    "With --engine ray: the cluster that this machine belongs to, as HOST:PORT or auto. By "
    "default, one is started here, and ends with the command."
)
NETWORK_NAMES: tuple[NetworkName, ...] = get_args(NetworkName)


@dataclass(frozen=True, slots=True, kw_only=True)
class Setup:
    """Everything that defines a check, so that it can be repeated.

    Raises:
        ValueError: if there is no such property, profile, core or mutant, if a core and a mutant
            are given, or if ``max_in_flight`` is below 1.
    """

    bounds: Bounds
    network: NetworkName = option(
        "replayable",
        choices=NETWORK_NAMES,
        help="How messages travel. replayable: any number of times, in any order, or never. once: "
        "at most once, in any order. fifo: in order, over links that hold a few messages, and "
        "lose them in a restart.",
    )
    max_in_flight: int = option(
        2,
        least=1,
        help="Most messages that wait on a link; further ones are lost.",
        needs=("network fifo",),
    )
    loss: bool = option(True, help="Links may lose messages.", needs=("network fifo",))
    properties: tuple[str, ...] = option(
        WITHOUT_REDIRECTS,
        choices=PROPERTY_NAMES,
        help=f"Check only this property; may be repeated. By default, all that apply: "
        f"{', '.join(PROPERTY_NAMES)}. The last four need --redirects, --snapshots or --reads.",
    )
    rules: bool = option(False, help="Check every step against the rules of raft-ref rules, too.")
    """See `model_check.raft.monitored`."""
    ignored: frozenset[str] = frozenset()
    """Properties and rules to leave out, so that a known violation does not hide the next."""
    profile: str = PAPER.name
    """The departures from ``rules`` that the core is allowed; see `profile_named`."""
    core: str | None = None
    """The function that takes the place of `raft_ref.step`; see `model_check.raft.own_core`."""
    mutant: str | None = None
    """The mutant of the reference core that takes its place; see `model_check.raft.own_core`."""
    any_events: bool = False
    """Whether a run that is replayed may have any timeout, request and restart at any server, as a
    guided run does. An exploration still has only those within ``bounds``."""

    def __post_init__(self) -> None:
        check_least(self)
        unknown = [name for name in self.properties if name not in PROPERTY_NAMES]
        if unknown:
            raise ValueError(f"no property {unknown[0]!r}; there are {', '.join(PROPERTY_NAMES)}")
        if self.core is not None and self.mutant is not None:
            raise ValueError("choose a core or a mutant: mutants change the reference core")
        self.node()
        profile_named(self.profile)

    @property
    def applicable_properties(self) -> tuple[str, ...]:
        """Those of ``properties`` that do not belong to a feature which is off."""
        names = {item.name for item in properties_of(self.bounds.features)}
        return tuple(name for name in self.properties if name in names)

    @property
    def chosen_properties(self) -> tuple[Property, ...]:
        """The properties to check, in the order of the specification."""
        names = {*self.properties} - self.ignored
        if self.rules:
            names -= profile_named(self.profile).replaced_properties
        return tuple(item for item in properties_of(self.bounds.features) if item.name in names)

    def network_object(self) -> RaftNetwork:
        """The network of that name."""
        networks: dict[NetworkName, object] = {
            "replayable": Replayable(),
            "once": Once(),
            "fifo": Fifo(self.max_in_flight, self.loss),
        }
        # Each has its own type of what is in flight, which only the network itself looks into.
        return cast(RaftNetwork, networks[self.network])

    def system(self) -> RaftSystem:
        """The closed system to explore."""
        node = self.node()
        if not self.rules:
            return disk_system(node, self.network_object(), self.chosen_properties)
        checker = replace(self.bounds.checker, profile=profile_named(self.profile))
        rules = (
            each
            for each in rule_properties(self.bounds.servers, checker)
            if each.name not in self.ignored
        )
        properties = (*self.chosen_properties, *rules)
        return monitored_system(node, self.network_object(), properties, checker)

    def node(self) -> RaftNode:
        """The servers, without disks and monitors."""
        node = RaftNode(self.bounds, None if self.core is None else core_named(self.core))
        if self.mutant is not None:
            node = MutantNode(self.bounds, mutant_named(self.mutant))
        node.any_events = self.any_events
        return node

    def identity(self) -> dict[str, object]:
        """All that must be the same to resume a check: see `Checkpoints.subject`."""
        named = asdict(self)
        named["ignored"] = sorted(self.ignored)
        del named["any_events"]
        bounds = named.pop("bounds")
        return {**bounds, **named, **code_identity(self.core or self.mutant)}

    def described_bounds(self) -> dict[str, int | bool | list[int] | list[str] | None]:
        """The bounds by name, with those of a fifo network."""
        values = ((name, getattr(self.bounds, name)) for name in options_of(Bounds))
        named = {name: list(each) if isinstance(each, tuple) else each for name, each in values}
        if self.network == "fifo":
            named |= {"max_in_flight": self.max_in_flight, "loss": self.loss}
        return named


@dataclass(frozen=True, slots=True)
class CheckResult:
    """The result of a check, with the counterexample as it was replayed on the core."""

    setup: Setup
    engine: EngineName
    exploration: Exploration[ServerEvent, Message]
    counterexample: RaftReplay | None

    @property
    def vacuous(self) -> dict[str, tuple[str, ...]]:
        """See `vacuous`; with the rules of features, if these were checked."""
        setup, found = self.setup, self.exploration
        rules = setup.bounds.checker.rules if setup.rules and found.violation is None else ()
        needs = {
            rule.id: (rule.exercised_by,)
            for rule in rules
            if rule.features or (rule.group == "snapshot" and setup.bounds.snapshots)
        }
        return vacuous(setup.chosen_properties, found) | unexercised(needs, found.reached)


def vacuous(properties: Iterable[Property], found: Exploration[E, M]) -> dict[str, tuple[str, ...]]:
    """The properties that nothing could have broken, each with the milestones that were missing."""
    if found.verdict == "violated":
        return {}
    return unexercised({item.name: item.exercised_by for item in properties}, found.reached)


def unexercised(
    exercised_by: Mapping[str, Iterable[frozenset[str]]], reached: Collection[str]
) -> dict[str, tuple[str, ...]]:
    """The properties or rules that nothing could have broken, each with the missing milestones.

    ``exercised_by`` gives, by name, sets of milestones: one of each must be ``reached`` before
    anything can break it.
    """
    lacking = {
        name: tuple(sorted(chain.from_iterable(each for each in sets if each.isdisjoint(reached))))
        for name, sets in exercised_by.items()
    }
    return {name: milestones for name, milestones in lacking.items() if milestones}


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


def check(
    setup: Setup,
    budget: Budget = UNLIMITED,
    means: Means = FASTEST,
    on_progress: Callable[[Figures], None] = ignore,
) -> CheckResult:
    """Explore ``setup`` within ``budget``, and replay a violation on the core.

    Raises:
        AssertionError: if the replay does not end in the same violation: a defect of the explorer.
        MistakenClaim: if a message that was dropped would have had an effect.
        ValueError: if symmetry was requested, and the system is not symmetric.
    """
    budget, deadline = budget.begun()
    if means.checkpoints is not None:
        require("checkpoints")
        if means.engine not in COMPILED_ENGINES:
            raise ValueError("checkpoints need the compiled engine")
        means = replace(means, checkpoints=replace(means.checkpoints, subject=setup.identity()))
    found = explore_system(setup.system(), budget, means, on_progress)
    run = None if found.violation is None else replayed(setup.system(), found, deadline)
    return CheckResult(setup, means.engine_of(found), found, run)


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
        require("ray")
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


def replayed(
    system: System[S, E, O, M, Hashable, Memory],
    found: Exploration[E, M],
    deadline: Deadline | None = None,
) -> Replay[S, E, O, M]:
    """Replay the run to the violation that was ``found`` on ``system``.

    A run that may not be the shortest is shortened until the deadline, and ``found`` is updated.

    Raises:
        AssertionError: if it does not lead to that violation: a defect of the explorer.
    """
    assert found.violation is not None
    deadline = deadline or Deadline()
    with deadline.finishing():
        run = replay(system, found.actions)
    assert run.violation == found.violation, (
        f"the explorer found {found.violation}, but its run leads to {run.violation}"
    )
    if not found.is_shortest:
        run = minimal_replay(system, found.actions, found.violation.property, deadline)
        found.actions = [moment.action for moment in run.moments]
        found.violation, found.depth = run.violation, len(found.actions)
        found.notes.append(
            "the run to the violation needs each of its actions, but may not be the shortest"
            if deadline.ended is None
            else "the run to the violation may have actions that it does not need: shortening it "
            f"was stopped by {deadline.ended}"
        )
    return run
