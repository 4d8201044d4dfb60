"""One run on live servers, checked step by step."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import cast

from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.kernel.counterexample import Moment, Replay
from model_check.oracle.adapter.observed import (
    ForeignEvent,
    ForeignMoment,
    ForeignOutcome,
    ForeignOutput,
    ForeignReplay,
    ObservedState,
    leaving,
)
from model_check.oracle.adapter.schedule import ForeignAction, local_event
from model_check.oracle.baseline.monitor import BaselineMonitor
from model_check.oracle.baseline.signature import Baseline
from model_check.oracle.coverage import Coverage
from model_check.oracle.foreign.live_servers import LiveServers
from model_check.oracle.foreign.memoized_monitor import MemoizedMonitor
from model_check.oracle.foreign.servers import ForeignSystem
from model_check.oracle.foreign.signatures import signatures_at_end
from model_check.oracle.foreign.step import in_core_terms
from model_check.oracle.wire.messages import FIGURE_2_KINDS, ForeignMessage
from model_check.raft.monitored import step_of
from raft_ref import (
    ApplyTurn,
    ContactLost,
    ElectionTimeout,
    Leader,
    LeaseExpired,
    NodeId,
)
from raft_ref.disk import WriteCompleted
from spec.extensions.leases.clocks import BoundedClockDrift
from spec.extensions.membership.unique_ids import UniqueIds
from spec.monitor.checker import RuleChecker
from spec.monitor.run import RuleViolation, RunMonitor
from spec.properties import RaftStep
from spec.property_forms import Step

MOST_WRITES = 64
"""How many writes of a server are completed in a row, since each may cause another one."""
_CLOCKS, _IDS = BoundedClockDrift(), UniqueIds()


class LiveRun:
    """A run in progress. Each step is checked against the properties and the rules.

    ``before_each`` is called before each action, and may raise an exception.
    """

    def __init__(
        self,
        system: ForeignSystem,
        servers: LiveServers,
        checker: RuleChecker | None,
        before_each: Callable[[], None],
        baseline: Baseline = (),
    ) -> None:
        """``system`` consists of ``servers``. Without ``checker``, the rules are not checked."""
        self._system = system
        self.servers = servers
        self._before_each = before_each
        before_each()
        servers.reset()
        self._state = system.initial()
        self._monitor = None if checker is None else MemoizedMonitor(self._state.nodes, checker)
        self._known = BaselineMonitor(baseline, servers.count)
        self.moments: list[ForeignMoment] = []
        self._violation = system.initial_violation()
        self.breach: RuleViolation | None = None
        """The first violation of a rule."""
        self.coverage = Coverage(undecided={} if self._monitor is None else self._monitor.undecided)
        self.sent: dict[ForeignMessage, None] = {}
        """All messages sent in the run, as an ordered set."""
        self.unknown: dict[ForeignMessage, int] = {}
        """Messages outside Figure 2 that were not delivered since they were last sent, oldest
        first. Each has the number of actions before it was sent."""
        self._has_leases = servers.unsupported(LeaseExpired(1)) is None
        self._timers = _CLOCKS.initial()
        self._removed = _IDS.initial()

    @property
    def nodes(self) -> tuple[ObservedState, ...]:
        """The current state of each server."""
        return self._state.nodes

    def so_far(self) -> ForeignReplay:
        """All actions taken, and the violation of a property by the last one, if there is one."""
        initial = self._system.initial().nodes
        return Replay(initial, tuple(self.moments), self._violation, None)

    def in_flight(self, source: NodeId) -> tuple[ForeignMessage, ...]:
        """The messages of ``source`` that are in flight."""
        return self._system.network.messages(self._state.in_flight[source - 1])

    def take(self, action: ForeignAction) -> bool:
        """Take an action, if it is enabled. Returns False if the run has violated something."""
        self._before_each()
        servers = self.servers
        servers.outcome = None
        if isinstance(action, Occur) and self.reuses_id(action.node, action.event):
            return True
        servers.next_event = action.event if isinstance(action, Occur) else None
        taken = self._system.take(self._state, action)
        if taken is None:
            return True  # an event that the adapter cannot cause, or a message that was never sent
        before, happened = self._state, local_event(action)
        self._state, self._violation, reached = taken
        if happened is None or servers.outcome is None:
            self.moments.append(Moment(action, None, None, None))
            return True
        node, event = happened
        moment = Moment(action, node, before.nodes[node - 1], servers.outcome)
        self.moments.append(moment)
        self._record(action, servers.outcome, reached)
        if self._known.baseline:
            self._known.add(in_core_terms(step_of(moment, event)))
        if servers.outcome.failure is None and self._monitor is not None:
            self._check_rules(self._monitor, step_of(moment, event))
        if self._has_leases:
            fact = _CLOCKS.fact(cast(RaftStep, in_core_terms(step_of(moment, event))))
            self._timers = _CLOCKS.remember(self._timers, fact) if fact else self._timers
        if servers.has_unique_ids and (ids := _IDS.fact(cast(RaftStep, step_of(moment, event)))):
            self._removed = _IDS.remember(self._removed, ids)
        goes_on = self._violation is None and self.breach is None
        if self._known.baseline:
            self._apply_baseline()
        return goes_on

    def _apply_baseline(self) -> None:
        """A known failure, or the harm of a known breach, ends the run without a finding."""
        known, violation = self._known, self._violation
        if violation is not None and known.accepts(*signatures_at_end(known, violation)):
            self._violation = None
        self.coverage.known |= known.seen

    def reuses_id(self, node: NodeId, event: object) -> bool:
        """Whether ``event`` adds a removed server, though the implementation forbids that."""
        return self._removed.forbids(self.nodes[node - 1], event)

    def expiries(self, action: ForeignAction) -> Iterator[ForeignAction]:
        """The expiries of leases that must precede ``action`` if clock drift is bounded."""
        if not (
            isinstance(action, Occur) and isinstance(action.event, ContactLost | ElectionTimeout)
        ):
            return
        received = sorted(self._timers.received)
        last = {term: number for server, term, number in received if server == action.node}
        for node, state in enumerate(self.nodes, start=1):
            if isinstance(state.role, Leader) and state.current_term in last:
                yield Occur(node, LeaseExpired(last[state.current_term]))

    def _record(
        self,
        action: ForeignAction,
        outcome: ForeignOutcome,
        reached: Iterable[str],
    ) -> None:
        """Record the milestones that a step reached, and the messages delivered and sent."""
        self.coverage.steps += 1
        for milestone in reached:
            self.coverage.reached.setdefault(milestone, len(self.moments))
        if isinstance(action, Deliver):
            self.unknown.pop(action.message, None)
        self.coverage.undelivered.update(
            message.destination
            for message in leaving(outcome.outputs)
            if message.destination > self.servers.count
        )
        for message in outcome.messages:
            self.coverage.sent[message.kind] += 1
            self.sent[message] = None
            if message.kind not in FIGURE_2_KINDS:
                self.unknown.pop(message, None)  # sent again, it moves to the end
                self.unknown[message] = len(self.moments)

    def _check_rules(
        self, monitor: RunMonitor, step: Step[ObservedState, ForeignEvent, ForeignOutput]
    ) -> None:
        for rule, broken in monitor.observe(in_core_terms(step)):
            if not self._known.accepts_breach(rule, broken) and self.breach is None:
                self.breach = RuleViolation(len(self.moments), step.node, rule, broken)

    def writes(
        self, node: NodeId, until: Callable[[], bool] = lambda: False
    ) -> Iterator[ForeignAction]:
        """The actions that complete the outstanding writes of a server, ``until`` that is true."""
        for _ in range(MOST_WRITES):
            if not self.nodes[node - 1].outstanding_writes or until():
                return
            yield Occur(node, WriteCompleted())

    def apply_turns(self, node: NodeId) -> Iterator[ForeignAction]:
        """The turns in which the thread of a server that applies works off its backlog."""
        for _ in range(self.nodes[node - 1].backlog):
            if self.nodes[node - 1].backlog:
                yield Occur(node, ApplyTurn())

    def sent_since(self, start: int) -> Iterator[ForeignMessage]:
        """The messages that have left servers after the first ``start`` actions."""
        for moment in self.moments[start:]:
            yield from () if moment.outcome is None else moment.outcome.messages

    def before_delivery(self, message: ForeignMessage) -> Iterator[ForeignAction]:
        """The actions that remove what is ahead of ``message``, on a network that keeps the order.

        They are losses, or deliveries where the network cannot lose messages.
        """
        network = self._system.network
        while True:
            in_flight = self._state.in_flight[message.source - 1]
            next_ones = [deliver for deliver, _ in network.deliveries(in_flight)]
            if Deliver(message) in next_ones:
                return
            first = next(
                deliver.message
                for deliver in next_ones
                if deliver.message.destination == message.destination
            )
            can_lose = any(lose.message == first for lose, _ in network.losses(in_flight))
            yield Lose(first) if can_lose else Deliver(first)
