"""Builds the *subject* of the explorer: the code that its servers run, and the checks on them.

The explorer steps through a Raft run in a browser. The *reference core* is raft-ref's own Raft, and
a *mutant* is that with a planted bug. An *adapter* is the program that drives another Raft.

`core_subject` gives the reference core or a mutant. `subject_without` gives *most general* servers,
which may take any step that the rules allow, with one rule left out. `implementation_subject` gives
another Raft, live behind an adapter (`adapter_subject`) or played from a recording. Each returns an
`ExploredSubject`, so that the other modules step all of them in the same way.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Any, Literal

from model_check.encoding.decoding import AdapterProtocolError
from model_check.explorer.address import UNBOUNDED
from model_check.kernel.monitor import Memory
from model_check.kernel.node import Node, Outcome
from model_check.kernel.system import System
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.custom_events import as_custom
from model_check.raft.disk import monitor_of
from model_check.raft.fallbacks import core_fallbacks
from model_check.raft.most_general import most_general_system
from model_check.rules.necessity import NECESSITY
from model_check.stepped.confirming.servers import adapter_system
from model_check.stepped.confirming.step import can_occur
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.exploring.learnt_node import LearntNode
from model_check.stepped.protocol.observed import AdapterEvent, AdapterOutcome, ObservedState
from model_check.stepped.setup import JUDGED_AS_RULES, AdapterSetup, judgeable
from raft_ref import NodeId
from spec.monitor.checker import RuleChecker
from spec.monitor.fallbacks import Fallbacks
from spec.monitor.profiles import PAPER, Profile
from spec.most_general.server import GUARDS
from spec.properties import properties_of
from spec.property_forms import Property

type AnySystem = System[Any, Any, Any, Any, Any, Memory]
"""Servers whose states are `NodeState`s. Their events and messages are ours, or an adapter's."""
type ServersKind = Literal["core", "mutant", "rules", "adapter", "recording"]
"""``rules`` stands for the most general servers of `subject_without`."""


@dataclass(frozen=True, eq=False)
class ExploredSubject:
    """Servers to explore, and what can be checked of them."""

    kind: ServersKind
    name: str
    setup: Setup
    system: Callable[[Bounds, Iterable[Property]], AnySystem]
    """Builds a system of these servers, within given bounds and checking given properties. A search
    asks for tighter bounds; a run that goes on after a violation asks for fewer properties.
    """
    properties: tuple[Property, ...]
    """The conditions on the whole cluster that can be checked on these servers."""
    checker: RuleChecker
    """Checks the rules, which are conditions on one step of one server."""
    adapter_setup: AdapterSetup | None = None
    """The adapter, for another implementation."""
    fallbacks: Fallbacks = ()
    """The deviations that are added to the checker's profile if a run needs them."""

    @property
    def is_ours(self) -> bool:
        """Whether it is the core or a mutant of it."""
        return self.kind in ("core", "mutant")

    def judged_by(self, profile: Profile) -> ExploredSubject:
        """Return these servers with the deviations of ``profile`` allowed."""
        replaced = profile.replaced_properties
        return replace(
            self,
            properties=tuple(each for each in self.properties if each.name not in replaced),
            checker=replace(self.checker, profile=profile),
            adapter_setup=self.adapter_setup and replace(self.adapter_setup, profile=profile),
        )


@lru_cache(maxsize=32)
def core_subject(setup: Setup, profile: Profile | None = None) -> ExploredSubject:
    """The core that ``setup`` names, judged as by ``raft-ref check`` with this ``--profile``. One
    of the user's is treated like a mutant."""

    def system(bounds: Bounds, properties: Iterable[Property]) -> AnySystem:
        is_search = bounds != setup.bounds
        servers = replace(setup, bounds=bounds).system(has_variant_bound=is_search)
        return _checking(servers, bounds, properties)

    kind: ServersKind = "core" if setup.named_core.is_reference else "mutant"
    name = setup.mutant or str(setup.named_core)
    built_in = setup.as_replaced(properties_of(setup.bounds.features))
    properties = (*built_in, *setup.additions.new_properties)
    fallbacks = core_fallbacks(setup.named_core, profile)
    subject = ExploredSubject(kind, name, setup, system, properties, setup.checker, None, fallbacks)
    return subject.judged_by(profile or PAPER)


@lru_cache(maxsize=8)
def subject_without(rule: str) -> ExploredSubject:
    """Most general servers that obey every rule but ``rule``, to show why it is needed.

    Their *scope* (the number of servers, terms and entries, and the features) is that of the search
    in `NECESSITY` for this rule. It is fixed: the bounds here only restate it for the explorer.
    """
    scope = NECESSITY[rule].searches[0]
    servers = most_general_system(scope, (), [each for each in GUARDS if each.id != rule])
    bounds = replace(
        UNBOUNDED,
        servers=scope.servers,
        max_term=scope.max_term,
        max_log=scope.max_log,
        values=max(scope.values, 1),
        restarts=scope.restarts,
        disk="async" if scope.asynchronous_disks else "sync",
        snapshots=scope.snapshots,
        reads="lease" if scope.leases else "index" if scope.rounds else "none",
        transfer=scope.transfers,
    )
    if scope.configurations:
        bounds = replace(
            bounds,
            membership="joint" if scope.joint else "single",
            effective="apply" if scope.on_apply else "append",
            voters=len(scope.configurations[0]),
        )
    return ExploredSubject(
        "rules",
        f"anything that the rules allow, without {rule} ({scope})",
        Setup(bounds=bounds),
        lambda _, properties: _checking(servers, bounds, properties),
        properties_of(scope.features),
        RuleChecker(features=scope.features),
    )


def _checking(system: AnySystem, bounds: Bounds, properties: Iterable[Property]) -> AnySystem:
    """``system`` with its monitor replaced by one for ``properties``."""
    return System(system.node, system.network, monitor_of(bounds, properties))


def implementation_subject(
    kind: ServersKind,
    name: str,
    setup: AdapterSetup,
    hidden: frozenset[str],
    node: Callable[[Bounds], Node[Any, Any, Any, Any]],
) -> ExploredSubject:
    """Return the subject for another implementation, whose ``hidden`` fields are not observable.

    ``node`` builds its servers for given bounds. Properties that need a hidden field are left out.
    """
    properties = properties_of(setup.features)
    left_out = {*JUDGED_AS_RULES, *setup.profile.replaced_properties}
    judged, _ = judgeable((each for each in properties if each.name not in left_out), hidden)
    return ExploredSubject(
        kind,
        name,
        setup.space,
        lambda bounds, properties: adapter_system(node(bounds), setup.space, properties),
        judged,
        setup.checker(hidden),
        setup,
    )


def adapter_subject(setup: AdapterSetup, learner: Learner) -> ExploredSubject:
    """The servers behind an adapter. ``learner`` asks them for each step once."""
    setup = setup.declaring(learner.table.init.features)
    name = learner.table.init.name
    hidden = learner.table.hidden
    return implementation_subject(
        "adapter", name, setup, hidden, lambda at: _AskedNode(learner, at)
    )


class _AskedNode(LearntNode):
    """Servers behind an adapter. If a server fails in a step, that failure is the outcome."""

    def __init__(self, learner: Learner, bounds: Bounds) -> None:
        super().__init__(learner, bounds)
        self.tracks_losses = True  # the user's steps cannot be repeated

    def allows(self, node: NodeId, state: ObservedState, event: AdapterEvent) -> bool:
        """Whether ``event`` can occur. That includes the adapter's custom events, so that saved
        runs can be opened."""
        if (custom := as_custom(event)) is None:
            return super().allows(node, state, event)
        try:
            return can_occur(self._learner.table.custom.declared(custom), state)
        except AdapterProtocolError:
            return False

    def step(self, node: NodeId, state: ObservedState, event: AdapterEvent) -> AdapterOutcome:
        failure = self._learner.step((node, state.as_reported, event)).failure
        return Outcome(state, failure=failure) if failure else super().step(node, state, event)
