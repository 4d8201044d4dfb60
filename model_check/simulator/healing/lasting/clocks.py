"""The clocks of the servers under a lasting fault.

Time passes in *ticks*. An adapter that declares the event `TICK` gets them as they are, and its
library decides which timers fire. For other adapters, `ScheduledTimers` keeps the paper's timers,
with any further resets that the adapter reports. Unlike a fault-free phase, neither favours a
server: election timeouts are random.
"""

from collections.abc import Iterator
from random import Random
from typing import Any

from model_check.raft.custom_events import TICK
from model_check.simulator.healing.contacts import LeaderContacts
from model_check.simulator.healing.timers import request_timeouts
from model_check.simulator.run import Run, RunMove
from raft_ref import (
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    NodeId,
    PreCandidate,
    QuorumCheck,
    ResetElectionTimer,
    Restart,
    TransferTimeout,
)
from raft_ref.event_kinds import EnvironmentEvent
from spec.monitor.run import MonitoredStep

TIMEOUT_TICKS = 10
"""The minimum election timeout. The maximum is twice that."""
HEARTBEAT_TICKS = 3
RETRY_TICKS = 2
"""The request timeout of a server that hears from no leader."""
RANDOM_RANGE = 1000
"""The argument of a tick is below this number."""


class RealTicks:
    """The clock of a server whose library keeps its own timers."""

    def __init__(self, run: Run[Any], node: NodeId, chance: Random) -> None:
        self._run = run
        self._node = node
        self._chance = chance
        self._random = chance.randrange(RANDOM_RANGE)

    def tick(self) -> Iterator[EnvironmentEvent]:
        """Yield the event by which a tick passes."""
        yield self._run.servers.custom_events[TICK].event(self._random)

    def notice(self, move: RunMove[Any], step: MonitoredStep) -> None:
        """Draw another election timeout for each new term, role or campaign of the server."""
        # A pre-candidate that begins another round of pre-votes keeps its role and its term.
        asks = move.event and self._run.sent and isinstance(step.after.role, PreCandidate)
        if asks or _changes_role(step) or step.before.current_term != step.after.current_term:
            self._random = self._chance.randrange(RANDOM_RANGE)


class ScheduledTimers:
    """The timers of a server that has only the standard events for timeouts."""

    def __init__(self, run: Run[Any], node: NodeId, chance: Random) -> None:
        self._run = run
        self._node = node
        self._chance = chance
        self._silence = 0
        """The ticks since the server last heard from a leader."""
        self._reset()

    def _reset(self) -> None:
        self._elapsed = 0
        self._timeout = self._chance.randrange(TIMEOUT_TICKS, 2 * TIMEOUT_TICKS)

    def tick(self) -> Iterator[EnvironmentEvent]:
        """Yield the timeouts that are due after another tick. Take each, with the messages that
        follow from it, before asking for the next."""
        self._elapsed = self._elapsed + 1
        self._silence = self._silence + 1
        if not self._leads():
            yield from self._non_leader_timeouts()
            return
        for timeout in self._leader_timeouts():
            if self._leads():
                yield timeout

    def _leads(self) -> bool:
        return isinstance(self._run.states[self._node - 1].role, Leader)

    def _leader_timeouts(self) -> Iterator[EnvironmentEvent]:
        run = self._run
        phase = self._elapsed % TIMEOUT_TICKS
        if phase % HEARTBEAT_TICKS == 0:
            yield from request_timeouts(run, self._node)
            yield HeartbeatTimeout()
        # The remaining timers fire once in each election timeout.
        if phase:
            return
        state = run.states[self._node - 1]
        if QuorumCheck in run.servers.events:
            yield QuorumCheck()
        elif state.commit_index < state.log.last_index:
            # Without that event, a leader may check its quorum on another timer.
            yield from (TransferTimeout(), ElectionTimeout())

    def _non_leader_timeouts(self) -> Iterator[EnvironmentEvent]:
        if self._elapsed >= self._timeout:
            self._reset()
            yield from (ContactLost(), ElectionTimeout())
        elif self._silence % TIMEOUT_TICKS == 0:
            yield ContactLost()
        if self._silence > HEARTBEAT_TICKS and self._silence % RETRY_TICKS == 0:
            yield from request_timeouts(self._run, self._node)

    def notice(self, move: RunMove[Any], step: MonitoredStep) -> None:
        """Reset the election timer if a step of the server does so."""
        contacts = LeaderContacts(self._run, frozenset())
        contacts.notice(move, step)
        if contacts.heard:
            self._silence = 0
        if contacts.heard or _restarts_timer(move, step):
            self._reset()


def _changes_role(step: MonitoredStep) -> bool:
    return type(step.before.role) is not type(step.after.role)


def _restarts_timer(move: RunMove[Any], step: MonitoredStep) -> bool:
    """Whether a step without a leader's message resets the election timer."""
    before, after = step.before, step.after
    if isinstance(before.role, Leader) or isinstance(after.role, Leader):
        return _changes_role(step)
    # The events of other timers let time pass, so their reported resets mean nothing.
    if move.sent_message and ResetElectionTimer in map(type, step.outputs):
        return True
    old, new = ((state.current_term, state.voted_for) for state in (before, after))
    return isinstance(step.event, Restart) or (after.voted_for is not None and old != new)
