"""Presents the servers behind an adapter as nodes of a system that the kernel can check.

Subclasses decide how a step is taken: on a running process, or from a table of learnt steps.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from functools import cached_property
from typing import TypeAlias, cast

from model_check.encoding.cache import BoundedCache
from model_check.encoding.messages import ForeignMessage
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
    Arrival,
    ForeignEvent,
    ForeignOutcome,
    ForeignOutput,
    ObservedState,
)
from raft_ref import (
    NodeId,
    Restart,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.disk.evidence import disk_of, from_durable_state
from spec.extensions.membership.unique_ids import UNIQUE_IDS, UniqueIds
from spec.milestones import reachable_milestones
from spec.property_forms import Milestone, Property, Step

ForeignSystem: TypeAlias = System[
    ObservedState, ForeignEvent, ForeignOutput, ForeignMessage, object, Memory
]
ForeignMilestone: TypeAlias = Milestone[ObservedState, ForeignEvent, ForeignOutput]
_EVENTS: dict[str, type] = {**EVENT_TYPES, "disk": WriteCompleted}


class ForeignServers(Node[ObservedState, ForeignEvent, ForeignOutput, ForeignMessage]):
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

    def arrival(self, message: ForeignMessage) -> tuple[NodeId, ForeignEvent]:
        return message.destination, Arrival(message)

    def sender(self, message: ForeignMessage) -> NodeId:
        return message.source

    def is_restart(self, event: ForeignEvent) -> bool:
        return isinstance(event, Restart)


class ForeignMonitor(PropertyMonitor[ObservedState, ForeignEvent, ForeignOutput, ForeignMessage]):
    """Checks the core's properties and milestones on the servers behind an adapter."""

    def observe(
        self, node: NodeId, before: ObservedState, event: ForeignEvent, outcome: ForeignOutcome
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
        self, step: Step[ObservedState, ForeignEvent, ForeignOutput]
    ) -> Step[ObservedState, ForeignEvent, ForeignOutput]:
        """The step in the types of the core; a restart begins with what was durable."""
        visible = from_durable_state(in_core_terms(step))
        return cast("Step[ObservedState, ForeignEvent, ForeignOutput]", visible)


def foreign_system(
    node: Node[ObservedState, ForeignEvent, ForeignOutput, ForeignMessage],
    space: Setup,
    properties: Iterable[Property],
) -> ForeignSystem:
    """The system of an adapter's servers, with the bounds and network of ``space``."""
    network = cast("Network[ForeignMessage, object]", space.network_object())
    has_disk = disk_of(node.initial(1)) is not None
    of_core = reachable_milestones(space.bounds.features, has_disk=has_disk)
    # `ForeignMonitor` translates each step before a milestone sees it.
    milestones = cast("tuple[ForeignMilestone, ...]", of_core)
    properties = (*properties, *space.bounds.assumptions)
    servers = node.servers if isinstance(node, MonitoredNode) else node
    if isinstance(servers, ForeignServers) and servers.has_unique_ids:
        properties = (*properties, UniqueIds())
    return System(node, network, ForeignMonitor(properties, milestones, space.bounds.limits))
