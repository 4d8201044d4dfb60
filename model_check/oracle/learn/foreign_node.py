"""Foreign servers as nodes of a system, explored within the same bounds as our own core."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import takewhile
from math import inf
from typing import TypeAlias, TypeVar, cast

from model_check.kernel.actions import Action, Occur
from model_check.kernel.monitor import Memory, PropertyMonitor
from model_check.kernel.network import Network
from model_check.kernel.node import Node, Outcome
from model_check.kernel.system import System
from model_check.oracle.adapter.observed import (
    EVENT_TYPES,
    Arrival,
    EnvironmentEvent,
    ForeignEvent,
    ForeignMessage,
    ForeignOutcome,
    ForeignOutput,
    ForeignSend,
    ObservedState,
    as_core_output,
    leaving,
    lost_reads,
    observed_event,
    require_begun_rounds,
    understood,
)
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.adapter.protocol import AdapterProtocolError
from model_check.oracle.learn.learner import Learner
from model_check.oracle.learn.table import LearntStep, LocalEvent, Table, kind_of_failure
from model_check.oracle.setup import foreign_milestones
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.system import change_requests, environment_events
from raft_ref import (
    Apply,
    ChangeRequest,
    Compact,
    ContactLost,
    Follower,
    HeartbeatTimeout,
    Leader,
    LeaseExpired,
    NodeId,
    NodeState,
    NotLeader,
    Output,
    QuorumCheck,
    ReadRequest,
    Restart,
    Restore,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.disk import WriteCompleted
from raft_ref.events import ExtensionEvent
from spec.extensions.disk.evidence import Released, disk_of, from_durable_state
from spec.monitor.run import MonitoredStep
from spec.observation.observed_step import stays_leader
from spec.property_forms import Milestone, Property, Step

ForeignSystem: TypeAlias = System[
    ObservedState, ForeignEvent, ForeignOutput, ForeignMessage, object, Memory
]
ForeignMilestone: TypeAlias = Milestone[ObservedState, ForeignEvent, ForeignOutput]


class ForeignServers(Node[ObservedState, ForeignEvent, ForeignOutput, ForeignMessage]):
    """The servers behind an adapter; subclasses say how a step is taken."""

    def __init__(self, table: Table) -> None:
        self._initial = table.initial
        provided = self._provided = table.init.provided
        self._unsupported = tuple(kind for name, kind in _EVENTS.items() if name not in provided)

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


class ForeignNode(ForeignServers):
    """The servers behind an adapter, whose steps are taken from a table and learnt on demand."""

    def __init__(self, learner: Learner, bounds: Bounds) -> None:
        super().__init__(learner.table)
        self._learner = learner
        self._bounds = bounds
        self._most_writes: float = bounds.max_writes
        self._most_entries = bounds.max_log if bounds.redirects else inf
        self._most_rounds: float = bounds.max_rounds
        self._skips_refusals = True
        self.failing: str | None = None
        """The kind of failure that counts as a violation. Steps that fail otherwise have no effect.
        """
        self.failures: dict[str, str] = {}
        """The description of the first failure of each kind."""

    def events(self, node: NodeId, state: ObservedState) -> Iterator[ForeignEvent]:
        """The events that the bounds allow and the adapter can cause."""
        yield from self.supported(environment_events(self._bounds, node, state))
        yield from self.supported(self._feature_events(node, state))
        if state.outstanding_writes:
            yield WriteCompleted()

    def _feature_events(self, node: NodeId, state: ObservedState) -> Iterator[ExtensionEvent]:
        """As for the core. Where the adapter does not say whether a timer runs, it may."""
        role = state.role
        if isinstance(role, Follower) and (role.in_contact or "in_contact" not in self._provided):
            yield ContactLost()
        yield from self._compactions(state)
        yield from self._read_events(state)
        if not isinstance(role, Leader):
            return
        yield QuorumCheck()
        if "change" in self._provided and self._bounds.max_changes != 0:
            changes = change_requests(self._bounds, state)
            yield from (each for each in changes if can_occur(each, state))
        if role.transferee is not None or "transferee" not in self._provided:
            yield TransferTimeout()
        if role.transferee is None and state.current_term < self._bounds.max_term:
            yield from (TransferRequest(each) for each in range(1, self.count + 1) if each != node)

    def _compactions(self, state: ObservedState) -> Iterator[Compact]:
        """A server must refuse uncommitted entries. Such attempts would use up a limit."""
        log, most = state.log, self._bounds.max_compactions
        tries_all = most is None or "commit_index" not in self._provided
        last = log.last_index if tries_all else min(state.commit_index, log.last_index)
        if most != 0:
            yield from map(Compact, range(log.snapshot_index + 1, last + 1))

    def _read_events(self, state: ObservedState) -> Iterator[ReadRequest | LeaseExpired]:
        bounds, reads, leads = self._bounds, state.reads, isinstance(state.role, Leader)
        has_room = len(reads.pending) < bounds.max_rounds and bounds.max_reads != 0
        if has_room and (leads or bounds.redirects):
            yield ReadRequest(reads.free_id())
        if leads and reads.expired < reads.round:
            yield LeaseExpired(reads.expired + 1)

    def outcomes(
        self, node: NodeId, state: ObservedState, event: ForeignEvent
    ) -> tuple[ForeignOutcome, ...]:
        """A step that submits a write is not enabled once the bound on writes is reached, nor a
        forwarded command once the leader's log is full, nor a read or heartbeat that begins a round
        too many. Nor is a refused change, which would only use up a limit."""
        outcome = self.step(node, state, event)
        if self._skips_refusals and isinstance(event, ChangeRequest) and outcome == Outcome(state):
            return ()
        is_extra_round = self._most_rounds <= state.reads.round < outcome.state.reads.round
        if is_extra_round and isinstance(event, ReadRequest | HeartbeatTimeout):
            return ()
        if isinstance(event, Arrival) and stays_leader(state, outcome.state):
            is_beyond = self._most_entries <= state.log.last_index < outcome.state.log.last_index
            if is_beyond and understood(event.message) is None:
                return ()
        must_wait = self._most_writes <= state.outstanding_writes < outcome.state.outstanding_writes
        return () if must_wait and not isinstance(event, Restart | WriteCompleted) else (outcome,)

    def step(self, node: NodeId, state: ObservedState, event: ForeignEvent) -> ForeignOutcome:
        learnt = self._learner.step((node, state, event))
        if learnt.failure is not None:
            kind = kind_of_failure(learnt.failure)
            self.failures.setdefault(kind, learnt.failure)
            return Outcome(state, failure=learnt.failure if kind == self.failing else None)
        return outcome_of(state, event, learnt, self.count)

    def prefetch(self, steps: Iterable[LocalEvent]) -> None:
        self._learner.learn(steps)


def can_occur(event: EnvironmentEvent, state: ObservedState) -> bool:
    """Whether the protocol allows ``event``: only an outstanding write can be completed, only an
    entry of the log compacted, only a leader's lease expire; and a read needs a free number.

    With an asynchronous disk, a change must leave two voters: one alone may commit in memory.
    """
    if isinstance(event, ChangeRequest):
        return state.disk is None or len(event.members.voters) > 1
    if isinstance(event, Compact):
        return state.log.snapshot_index < event.index <= state.log.last_index
    if isinstance(event, ReadRequest):
        return event.id not in state.reads.pending
    if isinstance(event, LeaseExpired):
        return (
            isinstance(state.role, Leader)
            and state.reads.expired < event.round <= state.reads.round
        )
    return state.outstanding_writes > 0 or not isinstance(event, WriteCompleted)


def outcome_of(
    before: ObservedState, event: ForeignEvent, learnt: LearntStep, servers: int
) -> ForeignOutcome:
    """The outcome of a step without failure, in a cluster of this many ``servers``.

    A message to an address outside the cluster is an output, so it is checked, but the network does
    not carry it.

    Raises:
        AdapterFailed: if the step answers or keeps a read that was not pending, or sends a round
            that has not begun.
    """
    try:
        require_begun_rounds(learnt.state, learnt.messages)
        lost = lost_reads(before, event, learnt.state, learnt.answers)
    except AdapterProtocolError as error:
        raise AdapterFailed(str(error)) from None
    carried = tuple(each for each in learnt.messages if each.destination <= servers)
    redirects = () if learnt.redirect is None else (NotLeader(learnt.redirect),)
    waited = () if isinstance(event, Restart) else before.waiting
    sent = [ForeignSend(each, "released" if each in waited else "sent") for each in learnt.messages]
    sent += [ForeignSend(each, "waiting") for each in learnt.state.waiting if each not in waited]
    outputs: tuple[ForeignOutput, ...] = (
        *sent,
        *_to_state_machine(learnt),
        *redirects,
        *learnt.answers,
        *lost,
    )
    return Outcome(learnt.state, outputs, carried)


def _to_state_machine(learnt: LearntStep) -> tuple[Apply | Restore, ...]:
    """The entries applied, with a restored snapshot before the first that it does not cover."""
    applied, restored = learnt.applied, learnt.restored
    if restored is None:
        return applied
    covered = [*takewhile(lambda each: each.index <= restored.index, applied)]
    return (*covered, restored, *applied[len(covered) :])


_EVENTS: dict[str, type] = {**EVENT_TYPES, "disk": WriteCompleted}


class ScheduledNode(ForeignNode):
    """Servers that experience only the events of a schedule. Any failure counts as a violation."""

    def __init__(
        self,
        learner: Learner,
        bounds: Bounds,
        actions: Iterable[Action[ForeignEvent, ForeignMessage]],
    ) -> None:
        super().__init__(learner, bounds)
        self._most_writes = self._most_entries = self._most_rounds = inf
        self._skips_refusals = False
        self._events = {
            (action.node, action.event)
            for action in actions
            if isinstance(action, Occur) and not isinstance(action.event, Arrival)
        }

    def events(self, node: NodeId, state: ObservedState) -> Iterator[ForeignEvent]:
        own = (event for at, event in self._events if at == node)
        return self.supported(each for each in own if can_occur(each, state))

    def step(self, node: NodeId, state: ObservedState, event: ForeignEvent) -> ForeignOutcome:
        outcome = super().step(node, state, event)
        return replace(outcome, failure=next(iter(self.failures.values()), None))


class ForeignMonitor(PropertyMonitor[ObservedState, ForeignEvent, ForeignOutput, ForeignMessage]):
    """Checks the properties and milestones of the core on foreign servers."""

    def visible_step(
        self, step: Step[ObservedState, ForeignEvent, ForeignOutput]
    ) -> Step[ObservedState, ForeignEvent, ForeignOutput]:
        """The step in the types of the core; a restart begins with what was durable."""
        visible = from_durable_state(in_core_terms(step))
        return cast("Step[ObservedState, ForeignEvent, ForeignOutput]", visible)


_S = TypeVar("_S", bound=NodeState)


def in_core_terms(step: Step[_S, ForeignEvent, ForeignOutput]) -> MonitoredStep:
    """A step of a foreign server in the types of the core, without messages of unknown kinds."""
    outputs: list[Output | Released] = [*filter(None, map(as_core_output, step.outputs))]
    if disk_of(step.after) is not None:
        outputs.append(Released(frozenset(filter(None, map(understood, leaving(step.outputs))))))
    return Step(step.node, step.before, observed_event(step.event), step.after, tuple(outputs))


def foreign_system(
    node: Node[ObservedState, ForeignEvent, ForeignOutput, ForeignMessage],
    space: Setup,
    properties: Iterable[Property],
) -> ForeignSystem:
    """Foreign servers within the bounds of ``space``, on its network; ``properties`` must hold."""
    network = cast("Network[ForeignMessage, object]", space.network_object())
    has_disk = disk_of(node.initial(1)) is not None
    of_core = foreign_milestones(space.bounds.features, has_disk=has_disk)
    # `ForeignMonitor` translates each step before a milestone sees it.
    milestones = cast("tuple[ForeignMilestone, ...]", of_core)
    properties = (*properties, *space.bounds.assumptions)
    return System(node, network, ForeignMonitor(properties, milestones, space.bounds.limits))
