"""The interface through which simulated runs drive a Raft implementation, one step at a time.

`Servers` is implemented for a core and for an adapter. A run keeps the states and the network
itself. Searches also ask for variants of the cluster: with other features, larger batches, or
another age.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, replace
from itertools import count, filterfalse
from random import Random
from types import MappingProxyType
from typing import Literal, NamedTuple, Protocol

from model_check.findings.base import BaseOfRun
from model_check.findings.promises import LibraryPromise, OpenCall
from model_check.findings.settings import SettingValue
from model_check.findings.signature import Baseline
from model_check.kernel.actions import Action
from model_check.kernel.node import ExternalFailure
from model_check.raft.age import ClusterAge
from model_check.raft.check import Setup
from model_check.raft.custom_events import EventDeclaration
from raft_ref import NodeId, NodeState
from raft_ref.event_kinds import EnvironmentEvent
from spec.milestones import RaftMilestone
from spec.monitor.checker import RuleChecker
from spec.monitor.run import MonitoredStep, RunMonitor
from spec.observation.events import ObservedEvent
from spec.observation.extensions.disk import disk_of
from spec.property_forms import Property
from spec.rules import RULES_BY_ID


class RoutedMessage(Hashable, Protocol):
    """A message of any implementation."""

    @property
    def source(self) -> NodeId:
        """The message's sender."""

    @property
    def destination(self) -> NodeId:
        """The message's receiver."""


class ServerReads(Protocol):
    """A server's pending reads, and its *rounds*: the numbered heartbeats by which a leader
    confirms that it still leads. They determine which reads and lease expiries can happen next."""

    @property
    def pending(self) -> Set[int]:
        """The reads that it may still answer."""

    @property
    def round(self) -> int:
        """The last round that it has begun in its term."""

    @property
    def expired(self) -> int:
        """The last round of its term whose lease has expired."""


class Stepped[MessageT: RoutedMessage](NamedTuple):
    """The result of a step."""

    step: MonitoredStep
    messages: tuple[MessageT, ...]
    """The messages that leave the server in this step."""
    failure: str | None = None
    """The kind of the server's failure, if any; see `model_check.stepped.confirming.failures`."""


@dataclass(frozen=True, kw_only=True)
class Checks:
    """Everything that is evaluated on each step of a run."""

    checker: RuleChecker
    """The checker of the rules, which are conditions on one step of one server."""
    properties: tuple[Property, ...]
    """The safety conditions on the whole cluster."""
    milestones: tuple[RaftMilestone, ...]
    """The events that measure coverage, such as a commit."""
    baseline: Baseline = ()
    """The findings that the user has accepted."""
    base: Callable[[], BaseOfRun] | None = None
    """Creates, for each run, the object that says whether the base shows a violation too."""
    monitor: type[RunMonitor] = RunMonitor
    promises: frozenset[str] = frozenset()
    """The labels of the guarantees in the library's own documentation, which its adapter checks."""
    key_value: bool = False
    """Whether the servers are observed as a key-value store."""

    def only(self, name: str) -> Checks:
        """The checks of one property or rule alone."""
        return replace(
            self,
            checker=replace(self.checker, ignored=frozenset(RULES_BY_ID) - {name}),
            properties=tuple(prop for prop in self.properties if prop.name == name),
            promises=self.promises & {name},
        )


class Scale(NamedTuple):
    """The settings for a run with very many entries. Features in neither set stay as they are."""

    batch: int
    """The maximum number of entries in one AppendEntries."""
    window: int
    """The maximum number of unacknowledged entries for each follower."""
    on: frozenset[str]
    """The features to turn on."""
    off: frozenset[str]
    """The features to turn off."""


class ServersUnusable(ExternalFailure):
    """A failure, such as nondeterminism, after which no run on these servers can be trusted.
    Retrying without caches does not help."""


class Servers[MessageT: RoutedMessage](ABC):
    """A cluster with fixed features."""

    setup: Setup
    """The cluster's features and network. The bounds on runs do not apply."""
    checks: Checks
    initial: tuple[NodeState, ...]
    events: frozenset[type]
    """The classes of the events that the servers support."""
    custom_events: Mapping[str, EventDeclaration] = MappingProxyType({})
    """The events that an adapter declares itself, by name."""
    promises: Mapping[str, LibraryPromise] = MappingProxyType({})
    """The guarantees in the library's documentation, by name."""
    are_alike = True
    """Whether all servers have the same settings."""
    takes_any_event = False
    """Whether the servers also accept events that the adapter protocol rules out."""
    has_unique_ids = False
    """Whether a server that was removed must never be added again."""
    is_white_box = False
    """Whether this is a core: its states hide nothing, and it leaves no work to an application."""
    splits_writes = False
    """Whether a crash can come between the storage operations of one event."""
    resends_snapshots = False
    """Whether a leader is known to learn of its lost snapshots."""
    answers_every_read = False
    """Whether a leader with a committed entry of its term lists no dropped read as pending."""
    no_unknown_fetches = False
    """Whether messages of unknown kinds are known not to be fetches."""
    recovers_from_errors = False
    """Whether a server that goes on after an error of its disk needs no restart."""
    repairs_damage = False
    """Whether a server that goes on after damage catches up with a leader."""
    settings: tuple[SettingValue, ...] = ()
    """The settings of an adapter that `with_settings` can change."""

    @property
    def waste(self) -> int:
        """The time lost so far to crashed or hung servers, counted in steps."""
        return 0

    def drawn(self, chance: Random) -> Servers[MessageT]:
        """The servers for a new run, with random features, settings and age if they can vary."""
        return self

    def scaled(self, scale: Scale) -> Servers[MessageT]:
        """The same servers with these settings, as far as they can be chosen."""
        return self

    def aged(self, age: ClusterAge | None) -> Servers[MessageT] | None:
        """The same servers starting at ``age``; None if they cannot start there.

        The result is closed together with ``self``. Afterwards, a run on either must be resumed.
        """
        return self if age == self.setup.age else None

    def with_settings(
        self, settings: Sequence[SettingValue], *, others: Literal["default", "fixed"] = "default"
    ) -> Servers[MessageT] | None:
        """The same servers with these ``settings``; None if they do not go together. The ``others``
        get the library's defaults, or the *fixed* values that the adapter uses if none are chosen.
        Closing and resuming work as for `aged`."""
        return self

    def simpler(self) -> Sequence[Servers[MessageT]]:
        """The variants of these servers with one feature turned off, if features can be chosen."""
        return ()

    def memoized(self) -> Servers[MessageT] | None:
        """A variant that caches steps by state; None if a cache would not be faster.

        Its results are wrong if the reported states omit something. It is closed with ``self``.
        """
        return None

    def backlog(self, state: NodeState) -> int:
        """The number of items that wait for a server's apply thread."""
        return 0

    def is_busy(self, state: NodeState) -> bool:
        """Whether a server must take its `due` events before it can crash."""
        return False

    def due(self, state: NodeState) -> Sequence[EnvironmentEvent]:
        """The calls that a server awaits from its application, the most urgent first."""
        return ()

    def offered(self, state: NodeState) -> Sequence[tuple[EventDeclaration, int | None]]:
        """The custom events that matter at a server now, each with its argument."""
        return ()

    def open_calls(self, state: NodeState) -> Sequence[OpenCall]:
        """The calls at a server that must still end."""
        return ()

    def allows_sole_voter(self, state: NodeState) -> bool:
        """Whether a server may be given a configuration with one voter."""
        return disk_of(state) is None

    def close(self) -> None:  # noqa: B027 - optional
        """Release the resources of the servers, such as an adapter's process."""

    def prefetch(  # noqa: B027 - optional
        self,
        actions: Iterable[Action[EnvironmentEvent, MessageT]],
        states: Sequence[NodeState],
        expected: Iterable[Action[EnvironmentEvent, MessageT]],
    ) -> None:
        """Learn the ``expected`` next actions of the current run, whose ``actions`` have led to
        ``states``. This only saves time: the run may take other actions."""

    @abstractmethod
    def restore(
        self, actions: Iterable[Action[EnvironmentEvent, MessageT]], states: Sequence[NodeState]
    ) -> None:
        """Prepare for steps from ``states``, to which ``actions`` lead from the initial states."""

    @abstractmethod
    def occur(self, node: NodeId, state: NodeState, event: EnvironmentEvent) -> Stepped[MessageT]:
        """Cause an event at a server."""

    @abstractmethod
    def deliver(self, state: NodeState, message: MessageT) -> Stepped[MessageT]:
        """Deliver a message to its receiver."""

    @abstractmethod
    def arrival(self, message: MessageT) -> ObservedEvent:
        """The arrival of a message, as the rules see it."""

    def arrival_from(self, sender: NodeState, message: MessageT) -> ObservedEvent:
        """Like `arrival`, with what the ``sender`` declares about the kind of the message."""
        return self.arrival(message)

    @abstractmethod
    def reads(self, state: NodeState) -> ServerReads:
        """The pending reads and the rounds of a server."""

    def free_read(self, state: NodeState) -> int:
        """The lowest number that no pending read of a server has."""
        return next(filterfalse(self.reads(state).pending.__contains__, count(1)))
