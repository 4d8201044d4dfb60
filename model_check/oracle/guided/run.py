"""A run in progress: the servers' states, the messages under way, and the moves so far."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass
from itertools import takewhile
from typing import Generic, NamedTuple, cast

from model_check.kernel.actions import Action, Deliver, Lose, Occur
from model_check.kernel.monitor import TOTALITY
from model_check.oracle.adapter.configurations import is_requestable
from model_check.oracle.adapter.observed import allows_sole_voter
from model_check.oracle.baseline.signature import Signature
from model_check.oracle.guided import details
from model_check.oracle.guided.judge import Judge, PropertyJudge
from model_check.oracle.guided.rarity import numbered
from model_check.oracle.guided.servers import M, Servers, Stepped
from model_check.oracle.situations import Detailed, Stance, situation_of, stance_of
from model_check.oracle.stall import PROGRESS, Stall
from raft_ref import (
    ApplyTurn,
    ChangeRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    InstallSnapshot,
    Leader,
    LeaseExpired,
    Log,
    Members,
    NodeId,
    NodeState,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
    Send,
    Term,
    TransferRequest,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.messages import LeaderRequest
from raft_ref.types import ReadId
from spec.extensions.leases.clocks import BoundedClockDrift
from spec.extensions.membership.unique_ids import UniqueIds
from spec.monitor.run import MonitoredStep
from spec.observation.changed import shallow_copy
from spec.observation.events import ObservedEvent
from spec.properties import RaftStep
from spec.rules import RULES_BY_ID

_CLOCKS, _IDS = BoundedClockDrift(), UniqueIds()


@dataclass(eq=False, slots=True)
class Sending(Generic[M]):
    """One sending of a message."""

    message: M
    arrival: ObservedEvent
    link: tuple[NodeId, NodeId]
    origin: int
    """The place of the move that sent it."""


class RunMove(NamedTuple, Generic[M]):
    """An action of a run."""

    node: NodeId
    event: EnvironmentEvent | None
    sending: Sending[M] | None = None
    """Without an event: the message that is delivered or lost."""
    is_loss: bool = False

    @property
    def action(self) -> Action[EnvironmentEvent, M]:
        """The move as the kernel's systems take it."""
        if self.sending is None:
            assert self.event is not None
            return Occur(self.node, self.event)
        return Lose(self.sending.message) if self.is_loss else Deliver(self.sending.message)


class Run(Generic[M]):
    """A run on ``servers``. Each step is checked; after a violation, no more may be taken.

    With ``only``, no other property or rule is checked.
    """

    def __init__(self, servers: Servers[M], only: str | None = None) -> None:
        self.servers: Servers[M] = servers
        self.states = [*servers.initial]
        self.stances = [self._stance(node) for node in self.nodes]
        self.moves: list[RunMove[M]] = []
        self.pending: list[Sending[M]] = []
        """The messages under way, the oldest first."""
        self.delayed: list[Sending[M]] = []
        """The messages that were held back."""
        self.delivered: list[Sending[M]] = []
        """On a replayable network, those that may arrive again."""
        checks = servers.checks if only is None else servers.checks.only(only)
        kind = Judge if only is None or only in RULES_BY_ID else PropertyJudge
        self.judge = kind(checks, servers.initial)
        self.violated: str | None = None
        self.failure: str | None = None
        """The label of the failure in which it ends."""
        self.is_judged = only not in (PROGRESS, TOTALITY)
        """Whether its steps are checked. A stall or a failure shows without that."""
        self.stall: Stall | None = None
        """How a healing phase at its end has failed."""
        self.snapshots: dict[tuple[NodeId, NodeId], Sending[M]] = {}
        """By link, the last snapshot that was sent; without any, the last unknown message."""
        self.rounds_begun: dict[tuple[NodeId, ReadId], Term | None] = {}
        """For each read, the term in which its leader sent a new round for it, if it did."""
        self.unanswered: frozenset[tuple[NodeId, ReadId]] = frozenset()
        """The reads that have been neither answered nor refused, nor ended by a crash."""
        self.accepted: frozenset[type] = frozenset()
        """The classes of an operator's requests that have had an effect."""
        self.overflows: tuple[tuple[NodeId, NodeId], ...] = ()
        """For each message that was lost because its link was full, that link."""
        self.network = servers.setup.network
        self._led_with: dict[NodeId, Log] = {}
        """The log with which each server has last stepped down as leader."""
        self._details: dict[NodeId, tuple[Members | None, tuple[Hashable, ...]]] = {}
        """The members in the log of a server, and its details, once they have been needed."""
        self._of_followers: dict[NodeId, tuple[Hashable, ...]] = {}
        """Likewise for a leader, the details of its followers; they last until the next step."""
        self._timers = _CLOCKS.initial() if LeaseExpired in servers.events else None
        self._removed = _IDS.initial()

    @classmethod
    def of(
        cls,
        servers: Servers[M],
        actions: Iterable[Action[EnvironmentEvent, M]],
        only: str = PROGRESS,
    ) -> Run[M]:
        """The run of ``actions``, up to the first that is impossible or violates ``only``."""
        run = cls(servers, only).resume()
        for action in takewhile(lambda _: run.violated is None, actions):
            if isinstance(action, Occur):
                run.take(RunMove(action.node, action.event))
                continue
            known = (*run.pending, *run.delivered)
            sending = next((each for each in known if each.message == action.message), None)
            if sending is None:
                break
            run.take(RunMove(sending.link[1], None, sending, isinstance(action, Lose)))
        return run

    @property
    def nodes(self) -> range:
        """The numbers of the servers."""
        return range(1, len(self.states) + 1)

    @property
    def label(self) -> str:
        """The name of what it violates, with the kind of a failure."""
        return self.failure or self.violated or ""

    @property
    def ending(self) -> Signature | None:
        """The signature of the failure or the stall in which it ends."""
        if self.failure is not None:
            return self.judge.known.of_failure(self.failure)
        return None if self.stall is None else self.judge.known.of_stall(self.stall)

    def is_known(self) -> bool:
        """Whether the baseline accepts its `ending`."""
        known = self.judge.known
        return bool(known.baseline) and (end := self.ending) is not None and known.accepts(end)

    def copy(self) -> Run[M]:
        """The run as it is now. Call `resume` before it takes a step."""
        other = shallow_copy(self)
        other.states, other.stances, other.moves = [*self.states], [*self.stances], [*self.moves]
        other.pending, other.delayed = [*self.pending], [*self.delayed]
        other.delivered, other.judge = [*self.delivered], self.judge.copy()
        other._led_with, other._details = {**self._led_with}, {**self._details}
        other._of_followers = {}
        other.snapshots, other.rounds_begun = {**self.snapshots}, {**self.rounds_begun}
        return other

    def resume(self) -> Run[M]:
        """A copy that can take steps, until another run on the same servers is resumed."""
        self.servers.restore((each.action for each in self.moves), self.states)
        return self.copy()

    # --- what can happen -----------------------------------------------------------------------

    def deliverable(self) -> list[Sending[M]]:
        """The pending messages that no other one is ahead of. Do not change the list."""
        if self.network != "fifo":
            return self.pending
        heads: dict[tuple[NodeId, NodeId], Sending[M]] = {}
        for each in self.pending:
            heads.setdefault(each.link, each)
        return [*heads.values()]

    def moves_for(self, node: NodeId, event: EnvironmentEvent) -> Iterator[RunMove[M]]:
        """The moves that come closest to ``event``: none if it cannot occur, and first the expiries
        of leases if bounded clock drift demands them. Take each before asking for the next."""
        possible = self._nearest(node, event) if type(event) in self.servers.events else None
        if possible is None:
            return
        if self._timers is not None and isinstance(event, ContactLost | ElectionTimeout):
            last = dict(sorted(each[1:] for each in self._timers.received if each[0] == node))
            for leader, state in enumerate(self.states, start=1):
                if state.current_term in last:
                    yield from self.moves_for(leader, LeaseExpired(last[state.current_term]))
            if any(each[0] == node for each in self._timers.received):
                return
        yield RunMove(node, possible)

    def work_left(self, nodes: Iterable[NodeId]) -> Iterator[RunMove[M]]:
        """The next move of each disk and of each thread that applies, at these servers."""
        for node in nodes:
            if "write" in self.stances[node - 1].pending:
                yield RunMove(node, WriteCompleted())
            if self.servers.backlog(self.states[node - 1]):
                yield RunMove(node, ApplyTurn())

    def _nearest(self, node: NodeId, event: EnvironmentEvent) -> EnvironmentEvent | None:
        """See `model_check.oracle.foreign.step.can_occur`."""
        state = self.states[node - 1]
        match event:
            case Compact(index):
                index = min(index, state.log.last_index)
                return Compact(index) if index > state.log.snapshot_index else None
            case ReadRequest():
                return ReadRequest(self.servers.reads(state).free_id())
            case LeaseExpired(number):
                reads = self.servers.reads(state)
                is_running = reads.expired < (number := min(number, reads.round))
                if not isinstance(state.role, Leader):
                    return event if self.servers.takes_any_event else None
                return LeaseExpired(number) if is_running else None
            case WriteCompleted():
                return event if "write" in self.stances[node - 1].pending else None
            case ApplyTurn():
                return event if self.servers.backlog(state) else None
            case ChangeRequest() if self._removed.forbids(state, event):
                return None
            case ChangeRequest(members) if not is_requestable(members):
                return event if self.servers.takes_any_event else None
            case ChangeRequest(members) if len(members.voters) < 2:
                return event if allows_sole_voter(state) else None
            case _:
                return event

    def situation(self, move: RunMove[M]) -> Detailed:
        """The situation of the step that ``move`` would cause."""
        node, event, sending, _ = move
        if sending is not None:
            return self.situation_at(node, sending.arrival)
        assert event is not None
        situation, own = self.situation_at(node, event)
        if situation.role != "leader":
            return situation, own
        if node not in self._of_followers:
            found = details.of_followers(node, self.states, self.judge.rules.evidence(node))
            self._of_followers[node] = numbered(found)
        return situation, own + self._of_followers[node]

    def situation_at(self, node: NodeId, event: ObservedEvent) -> Detailed:
        """The situation of ``event`` at a server."""
        state, evidence = self.states[node - 1], self.judge.rules.evidence(node)
        if node not in self._details:
            own = [*details.of_server(node, state, evidence, self._led_with.get(node))]
            if not self.servers.is_transparent:
                own += details.of_backlogs(state, self.servers.backlog(state))
            self._details[node] = details.members_in(state.log), numbered(own)
        members, of_server = self._details[node]
        of_event = details.of_event(state, evidence, members, event)
        return situation_of(self.stances[node - 1], state, event), of_server + of_event

    # --- taking moves --------------------------------------------------------------------------

    def hold_back(self, sending: Sending[M]) -> None:
        """Take a pending message out of a network that does not keep the order, for later."""
        self.pending.remove(sending)
        self.delayed.append(sending)

    def release(self, count: int) -> None:
        """Let the last messages that were held back be under way again."""
        self.pending += self.delayed[-count:]
        del self.delayed[-count:]

    def take(self, move: RunMove[M]) -> MonitoredStep | None:
        """Take a move that is possible. Returns its step; None for a loss, or if a server fails."""
        node, event, sending, is_loss = move
        state = self.states[node - 1]
        self.moves.append(move)
        if sending is None:
            assert event is not None
            if self.network == "fifo" and isinstance(event, Restart):
                self.pending = [each for each in self.pending if node not in each.link]
            return self._record(self.servers.occur(node, state, event))
        undelivered = self.pending if sending in self.pending else self.delayed
        if sending in undelivered:
            undelivered.remove(sending)
            if self.network == "replayable":
                self.delivered.append(sending)
        return None if is_loss else self._record(self.servers.deliver(state, sending.message))

    def _record(self, stepped: Stepped[M]) -> MonitoredStep | None:
        step = stepped.step
        self.judge.known.add(step)
        if stepped.failure is not None:
            self.violated, self.failure = TOTALITY, stepped.failure
            return None
        self._of_followers.clear()
        if step.after is not step.before:
            self.states[step.node - 1] = step.after
            self.stances[step.node - 1] = self._stance(step.node)
            if isinstance(step.before.role, Leader) and not isinstance(step.after.role, Leader):
                self._led_with[step.node] = step.before.log
            self._details.pop(step.node, None)
        for message in stepped.messages:
            self._send(message)
        if self._timers is not None and (fact := _CLOCKS.fact(cast(RaftStep, step))):
            self._timers = _CLOCKS.remember(self._timers, fact)
        if self.servers.has_unique_ids and (ids := _IDS.fact(cast(RaftStep, step))):
            self._removed = _IDS.remember(self._removed, ids)
        self._note_requests(step)
        if self.is_judged:
            self.violated = self.judge.violated(step, self.states)
        return step

    def _note_requests(self, step: MonitoredStep) -> None:
        if isinstance(step.event, ReadRequest):
            self.rounds_begun[step.node, step.event.id] = self._term_of_round(step)
            self.unanswered |= {(step.node, step.event.id)}
        elif isinstance(step.event, ChangeRequest | TransferRequest) and step.after != step.before:
            self.accepted |= {type(step.event)}
        if not self.unanswered:
            return
        if isinstance(step.event, Restart):
            self.unanswered = frozenset(each for each in self.unanswered if each[0] != step.node)
        for each in step.outputs:
            if isinstance(each, ReadReady | ReadLost):
                self.unanswered -= {(step.node, each.id)}

    def _term_of_round(self, step: MonitoredStep) -> Term | None:
        earlier = self.servers.reads(step.before).round
        sent = (each.message for each in step.outputs if isinstance(each, Send))
        return next(
            (it.term for it in sent if isinstance(it, LeaderRequest) and it.round > earlier), None
        )

    def _send(self, message: M) -> None:
        link, arrival = (message.source, message.destination), self.servers.arrival(message)
        sending = Sending(message, arrival, link, len(self.moves) - 1)
        if isinstance(arrival, Receive):
            if isinstance(arrival.message, InstallSnapshot):
                self.snapshots[link] = sending
        elif not isinstance(self.snapshots.get(link, sending).arrival, Receive):
            self.snapshots[link] = sending
        if self.network == "fifo":
            if sum(each.link == link for each in self.pending) >= self.servers.setup.max_in_flight:
                self.overflows += (link,)
                return
        elif self.network == "once" and any(
            each.message == message for each in (*self.pending, *self.delayed)
        ):
            return
        self.pending.append(sending)

    def _stance(self, node: NodeId) -> Stance:
        state: NodeState = self.states[node - 1]
        return stance_of(state, has_reads=bool(self.servers.reads(state).pending))
