"""Lets the generic model checker (`model_check.kernel`) treat another Raft's servers as its nodes.

That Raft runs behind an *adapter*, a program that feeds it one event at a time. `AdapterNode` is
the kernel's `Node` for such servers. Subclasses decide how a step is taken: on a running process,
or from a table of earlier replies. `AdapterMonitor` translates each step into the types of
raft-ref's own Raft, so that the same properties apply.
"""

from collections.abc import Hashable, Iterable, Iterator
from functools import cached_property
from typing import cast

from model_check.encoding.cache import BoundedCache
from model_check.encoding.messages import AdapterMessage
from model_check.kernel.monitor import Memory, Observation, PropertyMonitor
from model_check.kernel.network import Network
from model_check.kernel.node import Node
from model_check.kernel.system import System
from model_check.raft.check import Setup
from model_check.raft.monitored import MonitoredNode
from model_check.stepped.confirming.memoized_monitor import MOST_STEPS
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.step import in_core_terms
from model_check.stepped.protocol.declarations import EVENT_TYPES
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterOutcome,
    AdapterOutput,
    Arrival,
    ObservedState,
)
from raft_ref import NodeId, Restart
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.membership.unique_ids import UNIQUE_IDS, UniqueIds
from spec.milestones import RaftMilestone, reachable_milestones
from spec.observation.extensions.disk import disk_of, from_durable_state
from spec.property_forms import Milestone, Property, Step

type AdapterSystem = System[
    ObservedState, AdapterEvent, AdapterOutput, AdapterMessage, object, Memory
]
type AnyAdapterNode = Node[ObservedState, AdapterEvent, AdapterOutput, AdapterMessage]
"""An `AdapterNode`, or a node that wraps one."""
type AdapterMilestone = Milestone[ObservedState, AdapterEvent, AdapterOutput]
_EVENTS: dict[str, type] = {**EVENT_TYPES, "disk": WriteCompleted}


class AdapterNode(Node[ObservedState, AdapterEvent, AdapterOutput, AdapterMessage]):
    """The servers behind an adapter; subclasses say how a step is taken."""

    def __init__(self, reader: StepReader) -> None:
        self._initial = reader.initial
        provided = self._provided = reader.init.provided
        self._unsupported = tuple(kind for name, kind in _EVENTS.items() if name not in provided)
        self.has_unique_ids = UNIQUE_IDS in reader.init.requires

    @property
    def count(self) -> int:
        return len(self._initial)

    def initial(self, node: NodeId) -> ObservedState:
        return self._initial[node - 1]

    def supported(self, events: Iterable[EnvironmentEvent]) -> Iterator[EnvironmentEvent]:
        """The events that the adapter can cause."""
        return (event for event in events if not isinstance(event, self._unsupported))

    def unsupported(self, event: EnvironmentEvent) -> str | None:
        """The name of ``event`` if the adapter cannot cause it, else None."""
        if not isinstance(event, self._unsupported):
            return None
        return next(name for name, kind in _EVENTS.items() if isinstance(event, kind))

    def arrival(self, message: AdapterMessage) -> tuple[NodeId, AdapterEvent]:
        return message.destination, Arrival(message)

    def sender(self, message: AdapterMessage) -> NodeId:
        return message.source

    def is_restart(self, event: AdapterEvent) -> bool:
        return isinstance(event, Restart)


class AdapterMonitor(PropertyMonitor[ObservedState, AdapterEvent, AdapterOutput, AdapterMessage]):
    """Checks the core's properties and milestones on the servers behind an adapter."""

    def observe(
        self, node: NodeId, before: ObservedState, event: AdapterEvent, outcome: AdapterOutcome
    ) -> Observation:
        """Observe a step, with a cache, since played runs repeat most of their steps."""
        key = node, before, event, outcome.state, outcome.outputs, outcome.failure
        if (found := self._known.get(key)) is None:
            found = super().observe(node, before, event, outcome)
            self._known.add(key, found, size=1)
        return found

    @cached_property
    def _known(self) -> BoundedCache[Hashable, Observation]:
        return BoundedCache(most=MOST_STEPS)

    def visible_step(
        self, step: Step[ObservedState, AdapterEvent, AdapterOutput]
    ) -> Step[ObservedState, AdapterEvent, AdapterOutput]:
        """The step in the types of the core; a restart begins with what was durable."""
        visible = from_durable_state(in_core_terms(step))
        return cast("Step[ObservedState, AdapterEvent, AdapterOutput]", visible)


def adapter_system(
    node: AnyAdapterNode,
    space: Setup,
    properties: Iterable[Property],
    further_milestones: Iterable[RaftMilestone] = (),
) -> AdapterSystem:
    """The system of an adapter's servers, with the bounds and network of ``space``."""
    network = cast("Network[AdapterMessage, object]", space.network_object())
    has_disk = disk_of(node.initial(1)) is not None
    of_core = reachable_milestones(space.bounds.features, has_disk=has_disk)
    # `AdapterMonitor` translates each step before a milestone sees it.
    milestones = cast("tuple[AdapterMilestone, ...]", (*of_core, *further_milestones))
    properties = (*properties, *space.bounds.assumptions)
    servers = node.servers if isinstance(node, MonitoredNode) else node
    if isinstance(servers, AdapterNode) and servers.has_unique_ids:
        properties = (*properties, UniqueIds())
    return System(node, network, AdapterMonitor(properties, milestones, space.bounds.limits))
