"""The servers on which runs are taken, whatever implements them."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Hashable, Iterable, Sequence, Set
from dataclasses import dataclass, replace
from itertools import count, filterfalse
from random import Random
from typing import Generic, NamedTuple, Protocol, TypeVar

from model_check.findings.signature import Baseline
from model_check.kernel.actions import Action
from model_check.raft.age import ClusterAge
from model_check.raft.check import Setup
from raft_ref import NodeId, NodeState
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.disk.evidence import disk_of
from spec.milestones import RaftMilestone
from spec.monitor.checker import RuleChecker
from spec.monitor.run import MonitoredStep, RunMonitor
from spec.observation.events import ObservedEvent
from spec.property_forms import Property
from spec.rules import RULES_BY_ID


class RoutedMessage(Hashable, Protocol):
    """A message of any implementation."""

    @property
    def source(self) -> NodeId:
        """Its sender."""

    @property
    def destination(self) -> NodeId:
        """Its receiver."""


M = TypeVar("M", bound=RoutedMessage)


class ServerReads(Protocol):
    """The reads and rounds of a server. They determine which events can happen next."""

    @property
    def pending(self) -> Set[int]:
        """The reads that it may still answer."""

    @property
    def round(self) -> int:
        """The last round that it has begun in its term."""

    @property
    def expired(self) -> int:
        """The last round of its term whose lease has expired."""


class Stepped(NamedTuple, Generic[M]):
    """The result of a step."""

    step: MonitoredStep
    messages: tuple[M, ...]
    """Those that leave the server."""
    failure: str | None = None
    """If the server has failed, the label of that; see `model_check.oracle.foreign.failures`."""


@dataclass(frozen=True, kw_only=True)
class Checks:
    """The rules and properties that each step must obey, and the milestones that it may reach."""

    checker: RuleChecker
    properties: tuple[Property, ...]
    milestones: tuple[RaftMilestone, ...]
    baseline: Baseline = ()
    monitor: type[RunMonitor] = RunMonitor

    def only(self, name: str) -> Checks:
        """The checks of one property or rule alone."""
        return replace(
            self,
            checker=replace(self.checker, ignored=frozenset(RULES_BY_ID) - {name}),
            properties=tuple(each for each in self.properties if each.name == name),
        )


class Scale(NamedTuple):
    """The settings that a large run asks for."""

    batch: int
    window: int
    """Both in entries."""
    on: frozenset[str]
    off: frozenset[str]
    """Features; those in neither set stay as they are."""


class Servers(ABC, Generic[M]):
    """A cluster with fixed features."""

    setup: Setup
    """Its features and its network. The bounds on runs do not apply."""
    checks: Checks
    initial: tuple[NodeState, ...]
    events: frozenset[type]
    """The classes of the events that it takes."""
    takes_any_event = False
    """Whether it also takes those that the adapter protocol rules out."""
    has_unique_ids = False
    """Whether a server that was removed must never be added again."""
    is_transparent = False
    """Whether its states show everything, and it leaves nothing to a caller, as with a core."""

    @property
    def waste(self) -> int:
        """The time that failures have taken so far, in steps."""
        return 0

    def drawn(self, chance: Random) -> Servers[M]:
        """The servers for a new run; with other features and age, if these can be chosen."""
        return self

    def scaled(self, scale: Scale) -> Servers[M]:
        """The same servers with these settings, as far as they can be chosen."""
        return self

    def aged(self, age: ClusterAge | None) -> Servers[M] | None:
        """The same servers in a cluster of this age; None if they cannot begin there. They end
        with these. Afterwards, a run on either must be resumed."""
        return self if age == self.setup.age else None

    def simpler(self) -> Sequence[Servers[M]]:
        """The same servers with one feature less, if that can be chosen."""
        return ()

    def memoized(self) -> Servers[M] | None:
        """The same servers, but faster on steps that they have taken before, and wrong if their
        states omit something. None if no such are faster. They end with these."""
        return None

    def backlog(self, state: NodeState) -> int:
        """The number of items that wait for the thread of a server that applies."""
        return 0

    def allows_sole_voter(self, state: NodeState) -> bool:
        """Whether a server may be given a configuration with one voter."""
        return disk_of(state) is None

    def close(self) -> None:
        """End the servers."""

    @abstractmethod
    def restore(
        self, actions: Iterable[Action[EnvironmentEvent, M]], states: Sequence[NodeState]
    ) -> None:
        """Prepare for steps from ``states``, to which ``actions`` lead from the initial states."""

    @abstractmethod
    def occur(self, node: NodeId, state: NodeState, event: EnvironmentEvent) -> Stepped[M]:
        """Cause an event at a server."""

    @abstractmethod
    def deliver(self, state: NodeState, message: M) -> Stepped[M]:
        """Deliver a message to its receiver."""

    @abstractmethod
    def arrival(self, message: M) -> ObservedEvent:
        """The arrival of a message, as the rules see it."""

    @abstractmethod
    def reads(self, state: NodeState) -> ServerReads:
        """The pending reads and the rounds of a server."""

    def free_read(self, state: NodeState) -> int:
        """The lowest number that no pending read of a server has."""
        return next(filterfalse(self.reads(state).pending.__contains__, count(1)))
