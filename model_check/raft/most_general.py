"""Builds a cluster of *most general servers*, to model-check Raft's rules themselves.

Such a server does anything that the rules allow (`spec.most_general.server`). If a search of the
cluster violates no safety property, the rules suffice within its bounds. If it finds a violation
once a rule is left out, that rule is needed. *Evidence* is the record of the messages that a server
has received, which the rules read.

The monitor's evidence is part of a server's state, as in `model_check.raft.monitored`. More
evidence never forbids anything, so a server with more evidence simulates one with less. Engines
can use that to deliver evidence at once (`model_check.kernel.engine.layout.EAGER`).
"""

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass
from typing import cast

from model_check.kernel.actions import Occur
from model_check.kernel.counterexample import Moment, Replay
from model_check.kernel.monitor import Memory, PropertyMonitor
from model_check.kernel.network import Network, Replayable
from model_check.kernel.node import Node, Outcome
from model_check.kernel.system import System
from model_check.raft.disk import DiskMonitor
from model_check.raft.monitored import MonitoredState, monitored, step_of
from raft_ref import Message, NodeId, NodeState, Output, Receive, Restart, Send
from raft_ref.disk import AsyncDisk, ServerEvent
from raft_ref.types import Members
from spec.extensions.leases.clocks import BoundedClockDrift
from spec.monitor.run import MonitoredStep
from spec.most_general.reads import ONE_READ
from spec.most_general.scope import Scope
from spec.most_general.server import GUARDS, MostGeneralServer
from spec.observation.extensions.disk import DiskState, disk_of, with_disk
from spec.observation.monitor_state import MonitorState
from spec.property_forms import Milestone, Property, Renaming
from spec.renaming import rename
from spec.rule_forms import Rule


@dataclass(frozen=True, slots=True)
class Forged:
    """A message in another server's name."""

    sender: NodeId
    """The server that really sent it."""
    message: Message

    @property
    def source(self) -> NodeId:
        """The server that it names as its sender."""
        return self.message.source

    @property
    def destination(self) -> NodeId:
        """The server that it goes to."""
        return self.message.destination


type MessageOrForged = Message | Forged
type MostGeneralRun = Replay[NodeState, ServerEvent, Output, MessageOrForged]
type MostGeneralSystem = System[NodeState, ServerEvent, Output, MessageOrForged, Hashable, Memory]


class MostGeneralNode(Node[NodeState, ServerEvent, Output, MessageOrForged]):
    """Servers that may do whatever the rules allow."""

    def __init__(self, scope: Scope, guards: Iterable[Rule] = GUARDS) -> None:
        self.scope = scope
        self._server = MostGeneralServer(scope, guards)
        self._members = Members.all_voting(range(1, scope.servers + 1))

    @property
    def count(self) -> int:
        return self.scope.servers

    def initial(self, node: NodeId) -> NodeState:
        state = NodeState().with_log(self.scope.initial_log)
        if self.scope.asynchronous_disks:
            state = with_disk(state, AsyncDisk(state.persistent))
        return monitored(state, self._server.initial_evidence)

    def events(self, node: NodeId, state: NodeState) -> Iterator[ServerEvent]:
        return self._server.events(self._known(node, state))

    def outcomes(
        self, node: NodeId, state: NodeState, event: ServerEvent
    ) -> tuple[Outcome[NodeState, Output, MessageOrForged], ...]:
        before = self._known(node, state)
        return tuple(
            Outcome(
                _monitored(choice.after),
                choice.outputs,
                tuple(
                    _sent(node, output.message)
                    for output in choice.outputs
                    if isinstance(output, Send)
                ),
            )
            for choice in self._server.choices(before, event)
        )

    def is_dead_message(self, state: NodeState, message: MessageOrForged) -> bool:
        said = _said(message)
        return self._server.is_dead_message(self._known(said.destination, state), said)

    def simulates(self, state: NodeState, other: NodeState) -> bool:
        own = cast(MonitoredState, state)
        less = cast(MonitoredState, other)
        return own.server == less.server and own.evidence.includes(less.evidence)

    def arrival(self, message: MessageOrForged) -> tuple[NodeId, ServerEvent]:
        said = _said(message)
        return said.destination, Receive(said)

    def sender(self, message: MessageOrForged) -> NodeId:
        return message.sender if isinstance(message, Forged) else message.source

    def is_restart(self, event: ServerEvent) -> bool:
        return isinstance(event, Restart)

    def renamings(self) -> Iterator[Renaming]:
        """All renamings of servers and commands that keep the scope as it is."""
        scope = self.scope
        # A renaming must map each of these groups of servers to itself.
        fixed = (*zip(scope.candidates), *scope.participants, *scope.configurations[:1])
        fixed += tuple(zip(range(1, scope.servers + 1))) if scope.relayed else ()
        special = [{frozenset(each)} for each in fixed]
        special.append({frozenset(each) for each in scope.configurations})
        for renaming in Renaming.all_of(self.count, scope.commands):
            if all(map(renaming.keeps, special)):
                yield renaming

    def _known(self, node: NodeId, state: NodeState) -> MonitorState:
        own = cast(MonitoredState, state)
        disk = disk_of(own)
        server = own.server.server if isinstance(own.server, DiskState) else own.server
        return MonitorState(node, self._members, server, own.evidence, disk)

    def rename[T](self, value: T, renaming: Renaming) -> T:
        return rename(value, renaming)


def most_general_system(
    scope: Scope,
    properties: Iterable[Property],
    guards: Iterable[Rule] = GUARDS,
    milestones: Iterable[Milestone[NodeState, ServerEvent, Output]] = (),
) -> MostGeneralSystem:
    """Most general servers that obey ``guards``, on a network that keeps every message."""
    properties = (*properties, BoundedClockDrift()) if scope.leases else properties
    limits = (ONE_READ,) if scope.rounds else ()
    watch: PropertyMonitor[NodeState, ServerEvent, Output, MessageOrForged] = (
        DiskMonitor(properties, milestones, limits)
        if scope.asynchronous_disks
        else PropertyMonitor(properties, milestones, limits)
    )
    network = cast("Network[MessageOrForged, Hashable]", Replayable())
    return System(MostGeneralNode(scope, guards), network, watch)


def most_general_steps(
    moments: Iterable[Moment[NodeState, ServerEvent, Output, MessageOrForged]],
) -> Iterator[MonitoredStep]:
    """The steps of a run of most general servers, whose network loses nothing."""
    for moment in moments:
        action = moment.action
        event = action.event if isinstance(action, Occur) else Receive(_said(action.message))
        yield cast("MonitoredStep", step_of(moment, event))


def _monitored(server: MonitorState) -> MonitoredState:
    state = server.state if server.disk is None else with_disk(server.state, server.disk)
    return monitored(state, server.evidence)


def _sent(node: NodeId, message: Message) -> MessageOrForged:
    return message if message.source == node else Forged(node, message)


def _said(message: MessageOrForged) -> Message:
    return message.message if isinstance(message, Forged) else message
