"""Gives the stateful test its servers, from a step function or from an adapter.

`OfStep` and `OfAdapter` differ in how they start servers (`_servers`), and how they confirm a
violation (`_repeated`). Their base class builds the hypothesis `machine`, and starts a
`CheckedCluster` for each example. Before the first example, it checks that the servers can commit
at all (`_try_out`).
"""

from __future__ import annotations

import traceback
import warnings
from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable
from contextlib import closing
from dataclasses import dataclass, fields, replace
from functools import cached_property
from typing import Any

from hypothesis import Phase, settings

from model_check.kernel.contracts import ContractError
from model_check.kernel.counterexample import replay
from model_check.raft.bounds import Bounds
from model_check.raft.setup import Setup
from model_check.raft.system import RaftNode, StepFunction
from model_check.runs.core import CoreServers, Swarm
from model_check.runs.run import Run
from model_check.runs.servers import Servers
from model_check.stateful.cluster import CheckedCluster, Source
from model_check.stateful.failure import (
    RaftViolation,
    add_evidence,
    failure_of,
    is_searching,
    replay_advice,
)
from model_check.stateful.rules import RaftMachine
from model_check.stepped.describe import AnyReplay
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import InitOk
from model_check.stepped.protocol.reuse import start_or_reuse
from model_check.stepped.self_test.fixed_size import describe_undeclared_size, undeclared_size
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.setup import AdapterSetup, unjudged
from raft_ref import Config, Event, Message, NodeState, Transition
from raft_ref.features import EXCLUSIVE, MEMBERSHIP
from spec.monitor.fallbacks import fallbacks_for
from spec.monitor.profiles import profile_named
from spec.properties import FIGURE_3, PROPERTY_NAMES, RUN_PROPERTIES, properties_of
from spec.rules import RULES_BY_ID, rules_of

__tracebackhide__ = True  # for pytest: a failure is about the servers, not about this code


@dataclass
class _Implementation(ABC):
    setup: Setup
    """The network, and what to check."""
    sizes: tuple[int, ...]
    is_tolerant: bool
    """Whether the user has named no profile; see `fallbacks_for`."""
    shrinks = True

    def __post_init__(self) -> None:
        self._is_tried = False

    @abstractmethod
    def _servers(self, setup: Setup, features: frozenset[str]) -> Servers[Any]:
        """New servers in the shape of ``setup``, with these of the optional features."""

    @abstractmethod
    def _repeated(self, run: Run[Any]) -> AnyReplay:
        """``run`` with its violation, as an independent replay confirms it."""

    def _failure(self, run: Run[Any]) -> AssertionError:
        """Return the exception for ``run``. Shortening is costly, so only an example that
        hypothesis will show gets the full message. `RaftViolation` keeps hypothesis from shrinking.
        """
        if not is_searching():
            return AssertionError(failure_of(run, self._repeated, self._advice))
        if not self.shrinks and Phase.shrink in settings().phases:  # as in any user's own settings
            return RaftViolation(failure_of(run, self._repeated, self._advice))
        return AssertionError(f"violated: {run.violated}")

    def _advice(self, run: Run[Any], replay: Any) -> Iterable[str]:
        """The last lines of the message for a shortened ``run``."""
        return ()

    def machine(self) -> type[RaftMachine]:
        """The hypothesis state machine that tests this implementation."""
        return type(RaftMachine.__name__, (RaftMachine,), {"implementation": self})

    def start(
        self, servers: int, spare: int, batch: int, features: Collection[str]
    ) -> CheckedCluster:
        """Start a new cluster. The first call refuses a test that could find nothing."""
        voters = max(servers - spare, min(servers, 2))  # one voter alone may commit in memory
        shape = Bounds(servers=servers, voters=voters, max_entries=batch)
        try:
            if not self._is_tried:
                self._try_out()
                self._is_tried = True
            return self._cluster(shape, features)
        except AdapterFailed as failed:
            add_evidence(failed)
            raise

    def _cluster(self, shape: Bounds, features: Collection[str]) -> CheckedCluster:
        def servers(profile: str) -> Servers[Any]:
            setup = replace(self.setup, bounds=shape, profile=profile)
            return self._servers(setup, frozenset(features))

        fallbacks = fallbacks_for(None if self.is_tolerant else profile_named(self.setup.profile))
        return CheckedCluster(Source(servers, self._failure, self.setup.profile, fallbacks))

    def _try_out(self) -> None:
        """Check that the servers commit without faults, since idle servers violate nothing."""
        with closing(self._cluster(Bounds(servers=self.sizes[0]), ())) as cluster:
            self._check_observed(cluster)
            if "commit_index" in cluster.unobserved:
                return
            first = max(each.commit_index for each in cluster.states)
            for server in (*cluster.servers, *cluster.servers):
                cluster.elect(server, ())
                for requests in (0, 1, 0):
                    cluster.replicate(server, requests, ())
                    cluster.exchange(())
                if any(each.commit_index > first for each in cluster.states):
                    return
            lack = "no entry was committed" if cluster.leaders() else "no leader was elected"
            raise AssertionError(
                f"inconclusive: {lack}, although each server timed out and got a request, and all "
                "messages arrived. Such servers violate nothing, so the test would prove nothing"
            )

    @abstractmethod
    def _check_observed(self, cluster: CheckedCluster) -> None:
        """Tell the user about properties and rules that cannot be checked."""


def _require_some(setup: Setup, features: frozenset[str], lacking: Collection[str] = ()) -> None:
    """Refuse a choice of properties and rules if none of them can be checked."""
    names = {each.name for each in properties_of(features)} | {it.id for it in rules_of(features)}
    names.update(each.name for each in RUN_PROPERTIES)
    if not names - setup.ignored - {*lacking}:
        raise ValueError(
            "nothing is left to assert: only and ignore leave no property or rule that applies "
            "with these features"
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class _StepSetup(Setup):
    """A setup that holds the step function itself, instead of its name."""

    step: StepFunction

    def node(self) -> RaftNode:
        node = RaftNode(self.bounds, self._checked_step)
        node.any_events = self.any_events
        return node

    def _checked_step(self, config: Config, state: NodeState, event: Event) -> Transition:
        try:
            result: object = self.step(config, state, event)
        except Exception as error:
            last = traceback.extract_tb(error.__traceback__)[-1]
            where = f"in {last.name} ({last.filename}:{last.lineno})"
            raise StepError(f"{error!r} {where}") from error
        if not isinstance(result, Transition) or not isinstance(result.state, NodeState):
            raise StepError(
                f"step must return a raft_ref.Transition of a NodeState, not {result!r}"
            )
        for output in result.outputs:
            if isinstance(output, Message):
                name = type(output).__name__
                raise StepError(f"step must put out Send({name}(...)), not the message itself")
        return result


class StepError(Exception):
    """The user's step function has failed. The message says where."""


@dataclass
class OfStep(_Implementation):
    """A step function; if it is None, the core or mutant of ``setup``."""

    required: frozenset[str]
    optional: tuple[str, ...]
    step: StepFunction | None

    def __post_init__(self) -> None:
        super().__post_init__()
        every = self.required.union(self.optional)
        profile_named(self.setup.profile).require(every)
        _require_some(self.setup, every)
        if self.step is not None:
            given = {each.name: getattr(self.setup, each.name) for each in fields(Setup)}
            self.setup = _StepSetup(**given, step=self.step)

    def _servers(self, setup: Setup, features: frozenset[str]) -> CoreServers:
        on = self.required | features.difference(b for a, b in EXCLUSIVE if a in features)
        return CoreServers(setup, Swarm(features=on, required=self.required), on)

    def _repeated(self, run: Run[Any]) -> AnyReplay:
        # In a shortened run, something else may be violated first.
        others = frozenset({*PROPERTY_NAMES, *RULES_BY_ID} - {run.violated})
        system = replace(run.servers.setup, ignored=others).system()
        repeated = replay(system, [each.action for each in run.moves])
        if repeated.violation is None or repeated.violation.property != run.violated:
            raise ContractError(
                f"a run violated {run.violated}, but not when it was taken again: step must depend "
                "on its arguments alone, not on clocks, chance or hidden state"
            )
        return repeated

    def _check_observed(self, cluster: CheckedCluster) -> None:
        """Do nothing: all of a step function's state is observable."""


@dataclass
class OfAdapter(_Implementation):
    """The servers behind an adapter. Each cluster is a process."""

    adapter: Adapter
    optional: tuple[str, ...] = ()
    shrinks = False  # it would take minutes, and `failure_of` gets a shorter run in a second

    @cached_property
    def _init(self) -> InitOk:
        with closing(start_or_reuse(self.adapter)) as process:
            return process.init

    @property
    def _declared(self) -> frozenset[str]:
        return frozenset(self._init.features)

    def _cluster(self, shape: Bounds, features: Collection[str]) -> CheckedCluster:
        if size := self._init.fixed_servers:
            shape = replace(shape, servers=size, voters=min(shape.voters or size, size))
        return super()._cluster(shape, features)

    def _try_out(self) -> None:
        if (size := undeclared_size(self.adapter, self._init)) and self.sizes != (size,):
            raise AssertionError(f"inconclusive: {describe_undeclared_size(size)}")
        super()._try_out()

    def _advice(self, run: Run[Any], replay: Any) -> Iterable[str]:
        return replay_advice(self._for_adapter(run.servers.setup), replay)

    def _for_adapter(self, setup: Setup) -> AdapterSetup:
        bounds = setup.bounds
        if MEMBERSHIP.isdisjoint(self._declared) or bounds.voters == bounds.servers:
            bounds = replace(bounds, voters=None)
        return AdapterSetup(
            adapter=replace(self.adapter, servers=bounds.servers),
            space=replace(setup, bounds=bounds),
            profile=profile_named(setup.profile),
        ).declaring(self._declared)

    def _servers(self, setup: Setup, features: frozenset[str]) -> AdapterServers:
        return AdapterServers(self._for_adapter(setup))

    def _repeated(self, run: Run[Any]) -> AnyReplay:
        return confirmed(self._for_adapter(run.servers.setup), run).run

    def _check_observed(self, cluster: CheckedCluster) -> None:
        hidden = cluster.unobserved
        if "disk" not in hidden and self.sizes[0] == 1:
            raise ValueError("servers: with an asynchronous disk, give at least 2")
        space = self._for_adapter(self.setup).space
        lacking = {*unjudged(space, hidden)}
        _require_some(space, self._declared, lacking)
        if names := ", ".join(name for name in FIGURE_3 if name in lacking):
            warnings.warn(f"the adapter shows too little to assert {names}", stacklevel=1)
