"""Gives the servers of a model-checked Raft asynchronous disks (``check --disk async``).

A write then completes in a later step, and a crash may lose it. `DiskNode` wraps the model's
servers for that, and `DiskMonitor` tells the properties which losses are legal.

`raft_ref.disk` says what such a disk does. Here it becomes a part of the model:

- The state of a server is its volatile state and its disk: what is durable, and the outstanding
  writes with the messages that wait for them.
- The environment may complete the oldest outstanding write at any time (`WriteCompleted`).
- A restart keeps what is durable. The outstanding writes, and the messages that wait for them, are
  lost.
- A step that would submit one write too many is not enabled: the server waits for its disk. So the
  state space stays finite.

Properties see other outputs than messages, such as an applied entry, when they are made, not when
they leave. So the properties also hold of servers that apply entries ahead of their own disk.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import replace
from operator import attrgetter
from typing import Any, cast

from model_check.kernel.monitor import Memory, PropertyMonitor
from model_check.kernel.network import Network
from model_check.kernel.node import Node, Outcome
from model_check.kernel.system import System
from model_check.raft.bounds import Bounds
from model_check.raft.crash import crashed
from model_check.raft.system import RaftNode
from raft_ref import Message, NodeId, NodeState, Output, Restart, Send, disk
from raft_ref.disk import AsyncDisk, ServerEvent, Write, WriteCompleted
from spec.observation.extensions.disk import DiskState, Released, from_durable_state, with_disk
from spec.observation.sequences import common_length
from spec.observation.writes import is_waiting, no_longer_waiting
from spec.property_forms import Milestone, Property, Renaming, Step

_DRIVER = disk.submit, disk.complete
"""The functions that submit and complete writes. A mutant may replace them."""


class DiskNode(Node[NodeState, ServerEvent, Output, Message]):
    """The servers of ``node``, each with an asynchronous disk."""

    def __init__(self, node: RaftNode, most_writes: int, *, keeps_order: bool) -> None:
        """``most_writes`` may be outstanding at a server. ``keeps_order`` says whether the order of
        messages on a link matters to the network; if not, the messages that wait are a set."""
        self._node = node
        self._most_writes = most_writes
        self._place: Callable[[Message], Any] = attrgetter("destination") if keeps_order else repr
        with node.in_force():
            self._has_other_driver = (disk.submit, disk.complete) != _DRIVER

    @property
    def count(self) -> int:
        return self._node.count

    def initial(self, node: NodeId) -> NodeState:
        server = self._node.initial(node)
        return with_disk(server, AsyncDisk(server.persistent))

    def events(self, node: NodeId, state: NodeState) -> Iterator[ServerEvent]:
        server, own = _parts(state)
        yield from self._node.events(node, server)
        if own.writes:
            yield WriteCompleted()

    def allows(self, node: NodeId, state: NodeState, event: ServerEvent) -> bool:
        server, own = _parts(state)
        if isinstance(event, WriteCompleted):
            return bool(own.writes)
        return self._node.allows(node, server, event)

    def outcomes(
        self, node: NodeId, state: NodeState, event: ServerEvent
    ) -> tuple[Outcome[NodeState, Output, Message], ...]:
        outcomes = self._outcomes(node, state, event)
        if not self._has_other_driver:
            return outcomes
        earlier = () if isinstance(event, Restart) else _parts(state)[1].writes
        return tuple(_with_released(earlier, outcome) for outcome in outcomes)

    def _outcomes(
        self, node: NodeId, state: NodeState, event: ServerEvent
    ) -> tuple[Outcome[NodeState, Output, Message], ...]:
        server, own = _parts(state)
        if isinstance(event, WriteCompleted):
            with self._node.in_force():
                earlier = own.writes[1:]
                (own, leaving) = disk.complete(own)
                own = self._ordered(own, earlier)
                # Only a mutant takes a step when a write completes: an outcome, and further
                # messages.
                if taken := self._node.after_write(node, server, own.durable):
                    written = filter(None, [self._written(own, taken[0])])
                    leaving += taken[1]
                    return tuple(
                        replace(outcome, messages=leaving + outcome.messages) for outcome in written
                    )
            return (Outcome(with_disk(server, own), messages=leaving),)
        if isinstance(event, Restart):
            server = crashed(server, own.durable)
            own = AsyncDisk(own.durable)
        outcomes = self._node.outcomes(node, server, event)
        with self._node.in_force():
            return tuple(filter(None, [self._written(own, outcome) for outcome in outcomes]))

    def _written(
        self, own: AsyncDisk, outcome: Outcome[NodeState, Output, Message]
    ) -> Outcome[NodeState, Output, Message] | None:
        """The outcome of a step with its write submitted; None if too many would be outstanding."""
        earlier = own.writes
        own, leaving = disk.submit(own, outcome.state.persistent, outcome.messages)
        if len(own.writes) > self._most_writes:
            return None
        state = with_disk(outcome.state, self._ordered(own, earlier))
        return Outcome(state, outcome.outputs, leaving, outcome.failure)

    def _ordered(self, own: AsyncDisk, ordered: tuple[Write, ...] = ()) -> AsyncDisk:
        """``own`` with its messages in an order that says no more than the network asks for. Its
        writes may begin with some that are ``ordered``."""
        writes = own.writes
        if writes is ordered:
            return own
        for place in range(common_length(ordered, writes), len(writes)):
            given = writes[place].messages
            if len(given) > 1 and (messages := tuple(sorted(given, key=self._place))) != given:
                write = replace(writes[place], messages=messages)
                writes = (*writes[:place], write, *writes[place + 1 :])
        return own if writes is own.writes else replace(own, writes=writes)

    def arrival(self, message: Message) -> tuple[NodeId, ServerEvent]:
        return self._node.arrival(message)

    def sender(self, message: Message) -> NodeId:
        return self._node.sender(message)

    def is_dead_message(self, state: NodeState, message: Message) -> bool:
        """Also after a crash, which may return the server to an earlier term."""
        server, own = _parts(state)
        restarted = NodeState(own.durable)
        return all(self._node.is_dead_message(variant, message) for variant in (server, restarted))

    def is_restart(self, event: ServerEvent) -> bool:
        return isinstance(event, Restart)

    def renamings(self) -> Iterable[Renaming]:
        return self._node.renamings()

    def rename[T](self, value: T, renaming: Renaming) -> T:
        if isinstance(value, DiskState):
            server, own = _parts(value)
            renamed = self._ordered(self._node.rename(own, renaming))
            return cast(T, with_disk(self._node.rename(server, renaming), renamed))
        return self._node.rename(value, renaming)


class DiskMonitor[M: Hashable](PropertyMonitor[NodeState, ServerEvent, Output, M]):
    """Shows properties a restart as a step from the durable state.

    What was not durable is lost in the crash. No output had promised it, so no property forbids
    that: a term may fall to the durable one.
    """

    def visible_step(
        self, step: Step[NodeState, ServerEvent, Output]
    ) -> Step[NodeState, ServerEvent, Output]:
        return from_durable_state(step)


def with_disks[Q: Hashable](
    node: RaftNode, network: Network[Message, Q]
) -> Node[NodeState, ServerEvent, Output, Message]:
    """The servers of ``node`` with the disks that its bounds say, to be put on ``network``."""
    if node.bounds.disk == "async":
        return DiskNode(node, node.bounds.max_writes, keeps_order=network.keeps_order)
    # Without such disks, there are fewer events.
    return cast("Node[NodeState, ServerEvent, Output, Message]", node)


def monitor_of(
    bounds: Bounds, properties: Iterable[Property]
) -> PropertyMonitor[NodeState, ServerEvent, Output, Message]:
    """Checks ``properties`` on servers with any disk, and the milestones and limits of bounds."""
    kind: type[PropertyMonitor[NodeState, ServerEvent, Output, Message]] = (
        DiskMonitor if bounds.disk == "async" else PropertyMonitor
    )
    # No milestone is about a `WriteCompleted`.
    milestones = cast("tuple[Milestone[NodeState, ServerEvent, Output], ...]", bounds.milestones)
    return kind((*properties, *bounds.assumptions), milestones, bounds.limits)


def disk_system[Q: Hashable](
    node: RaftNode, network: Network[Message, Q], properties: Iterable[Property]
) -> System[NodeState, ServerEvent, Output, Message, Q, Memory]:
    """The servers of ``node`` with disks, within its bounds, on ``network``."""
    return System(with_disks(node, network), network, monitor_of(node.bounds, properties))


def _with_released(
    earlier: tuple[Write, ...], outcome: Outcome[NodeState, Output, Message]
) -> Outcome[NodeState, Output, Message]:
    """``outcome`` with the observation `Released`, if the monitor needs it.

    The monitor assumes that a message leaves exactly when it stops waiting. A mutant's driver may
    drop a message instead, or send a copy of a message that still waits.
    """
    state, own = _parts(outcome.state)
    made = [
        (output.message, state.persistent) for output in outcome.outputs if isinstance(output, Send)
    ]
    assumed = {message for message, _ in no_longer_waiting(earlier, made, own.writes)}
    left = frozenset(outcome.messages)
    if left == {message for message in assumed if not is_waiting(message, own)}:
        return outcome
    return replace(outcome, outputs=(*outcome.outputs, cast(Output, Released(left))))


def _parts(state: NodeState) -> tuple[NodeState, AsyncDisk]:
    assert isinstance(state, DiskState)
    return state.server, state.disk
