"""Lets an engine explore the servers behind an adapter, within the same bounds as the core.

The engine asks `LearntNode.events` what can happen at a server, and `outcomes` what each event
does. The step comes from a table; if the table lacks it, it is first learnt from the adapter.

An implementation does not know the bounds, so `outcomes` takes a step first, and discards it if it
exceeds them. A crash is only noted in `failures`, so that the exploration goes on. To get a run to
that crash, the caller sets `failing` and explores again. `ScheduledNode` serves replays.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from math import inf

from model_check.encoding.messages import AdapterMessage, understood
from model_check.findings.promises import LibraryPromise
from model_check.kernel.actions import Action, Occur
from model_check.kernel.node import Outcome
from model_check.raft.bounds import Bounds
from model_check.raft.system import change_requests, environment_events
from model_check.stepped.confirming.losses import with_losable
from model_check.stepped.confirming.servers import AdapterNode
from model_check.stepped.confirming.step import can_occur, kind_of_failure, outcome_of
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.exploring.table import LocalEvent
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterOutcome,
    Arrival,
    ObservedState,
)
from raft_ref import (
    ApplyTurn,
    ChangeRequest,
    Compact,
    ContactLost,
    Follower,
    HeartbeatTimeout,
    Leader,
    LeaseExpired,
    NodeId,
    QuorumCheck,
    ReadRequest,
    Receive,
    RequestTimeout,
    Restart,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.disk import WriteCompleted
from raft_ref.events import ExtensionEvent
from spec.observation.answers import ClientAnswer
from spec.observation.observed_step import stays_leader


class LearntNode(AdapterNode):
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
        """The kind of failure that counts as a violation. Steps with other failures have no
        effect."""
        self.avoids_failures = False
        """Whether steps that fail are not enabled at all, as in runs that a process must repeat."""
        self.failures: dict[str, str] = {}
        """The description of the first failure of each kind."""
        self.broken: dict[str, LibraryPromise] = {}
        """The promises that a step has broken, by their labels."""
        self.has_omitted_steps = False
        """Whether a step was not enabled only because the learner has reached its limit."""
        self.tracks_losses = False
        """Whether each state includes the changes that a crash may undo. Otherwise a crash may undo
        none."""
        self.merged: dict[LocalEvent, Receive] = {}
        """The steps that take held requests, each with the arrival that the rules check."""

    def begins_to_track_losses(self) -> bool:
        """Set `tracks_losses` if a learnt restart needs it. Return whether that is new, so that the
        last search must be repeated. Most servers lose nothing, and are spared the extra states."""
        is_new = self._learner.table.has_lossy_restart and not self.tracks_losses
        self.tracks_losses |= is_new
        return is_new

    def events(self, node: NodeId, state: ObservedState) -> Iterator[AdapterEvent]:
        """The events that the bounds allow and the adapter can cause."""
        usual = self.supported(environment_events(self._bounds, node, state))
        yield from (each for each in usual if not (state.is_busy and isinstance(each, Restart)))
        yield from self.supported(self._feature_events(node, state))
        if state.outstanding_writes:
            yield WriteCompleted()
        if state.backlog:
            yield ApplyTurn()
        yield from (event for event in state.due if can_occur(event, state))

    def _feature_events(self, node: NodeId, state: ObservedState) -> Iterator[ExtensionEvent]:
        """Yield the same events of extensions as for the core. A timer that the adapter does not
        report is assumed to run."""
        role = state.role
        if isinstance(role, Follower) and (role.in_contact or "in_contact" not in self._provided):
            yield ContactLost()
        if self._bounds.heartbeats:  # both timers resend, so they share their bounds
            yield RequestTimeout()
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
        """The compactions to try. A server must refuse uncommitted entries, so those are left
        out."""
        log = state.log
        most = self._bounds.max_compactions
        tries_all = most is None or "commit_index" not in self._provided
        last = log.last_index if tries_all else min(state.commit_index, log.last_index)
        if most != 0:
            yield from map(Compact, range(log.snapshot_index + 1, last + 1))

    def _read_events(self, state: ObservedState) -> Iterator[ReadRequest | LeaseExpired]:
        bounds = self._bounds
        reads = state.reads
        leads = isinstance(state.role, Leader)
        has_room = len(reads.pending) < bounds.max_rounds and bounds.max_reads != 0
        if has_room and (leads or bounds.redirects or bounds.follower_reads):
            yield ReadRequest(reads.free_id())
        if leads and reads.expired < reads.round:
            yield LeaseExpired(reads.expired + 1)

    def outcomes(
        self, node: NodeId, state: ObservedState, event: AdapterEvent
    ) -> tuple[AdapterOutcome, ...]:
        """Return the outcome of ``event``, or nothing if the step is not enabled. That is so if it:

        - submits a write, although the bound on outstanding writes is reached;
        - brings a forwarded command to a leader whose log is full;
        - is a read or a heartbeat that begins a round too many;
        - is a refused membership change, which would only use up a limit.
        """
        key = node, state.as_reported, event
        if not self._learner.can_give(key):
            self.has_omitted_steps = True
            return ()
        outcome = self.step(node, state, event)
        if self.avoids_failures and self._learner.step(key).failure is not None:
            return ()
        if self._skips_refusals and isinstance(event, ChangeRequest) and _refuses(outcome, state):
            return ()
        is_extra_round = self._most_rounds <= state.reads.round < outcome.state.reads.round
        if is_extra_round and isinstance(event, ReadRequest | HeartbeatTimeout):
            return ()
        # A message of an unknown kind that makes a leader append is taken for a forwarded command.
        if isinstance(event, Arrival) and stays_leader(state, outcome.state):
            is_beyond = self._most_entries <= state.log.last_index < outcome.state.log.last_index
            if is_beyond and understood(event.message) is None:
                return ()
        must_wait = self._most_writes <= state.outstanding_writes < outcome.state.outstanding_writes
        return () if must_wait and not isinstance(event, Restart | WriteCompleted) else (outcome,)

    def step(self, node: NodeId, state: ObservedState, event: AdapterEvent) -> AdapterOutcome:
        learnt = self._learner.step((node, reported := state.as_reported, event))
        if learnt.failure is not None:
            kind = kind_of_failure(learnt.failure)
            self.failures.setdefault(kind, learnt.failure)
            return Outcome(state, failure=learnt.failure if kind == self.failing else None)
        for broken in learnt.broken:
            self.broken[broken.promise.label] = broken.promise
        outcome = outcome_of(reported, event, learnt, self.count)
        if self.tracks_losses:
            return with_losable(node, state, event, outcome, self.count)
        return outcome

    def prefetch(self, steps: Iterable[LocalEvent]) -> None:
        self._learner.learn((node, state.as_reported, event) for node, state, event in steps)


class ScheduledNode(LearntNode):
    """Servers that experience only the events of a schedule. Any failure counts as a violation."""

    def __init__(
        self,
        learner: Learner,
        bounds: Bounds,
        actions: Iterable[Action[AdapterEvent, AdapterMessage]],
    ) -> None:
        super().__init__(learner, bounds)
        self._most_writes = self._most_entries = self._most_rounds = inf
        self._skips_refusals = False
        self._events = {
            (action.node, action.event)
            for action in actions
            if isinstance(action, Occur) and not isinstance(action.event, Arrival)
        }

    def events(self, node: NodeId, state: ObservedState) -> Iterator[AdapterEvent]:
        own = (event for at, event in self._events if at == node)
        return self.supported(each for each in own if can_occur(each, state))

    def step(self, node: NodeId, state: ObservedState, event: AdapterEvent) -> AdapterOutcome:
        outcome = super().step(node, state, event)
        return replace(outcome, failure=next(iter(self.failures.values()), None))


def _refuses(outcome: AdapterOutcome, state: ObservedState) -> bool:
    """Whether a step does nothing but answer the client."""
    answers = tuple(each for each in outcome.outputs if isinstance(each, ClientAnswer))
    return outcome == Outcome(state, answers)
