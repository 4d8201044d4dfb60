"""A run in progress: the servers' states, the messages under way, and the moves so far."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from itertools import takewhile
from typing import Any, Generic, NamedTuple, TypeVar, cast

from model_check.drive.configurations import is_requestable
from model_check.drive.links import RunLinks
from model_check.drive.links import SentMessage as SentMessage
from model_check.drive.request_record import RequestRecord
from model_check.drive.run_checker import PropertyChecker, RunChecker
from model_check.drive.servers import M, Servers, Stepped
from model_check.findings.signature import Signature
from model_check.findings.stall import PROGRESS, Stall
from model_check.kernel.actions import Action, Deliver, Lose, Occur
from model_check.kernel.monitor import TOTALITY
from raft_ref import (
    ApplyTurn,
    ChangeRequest,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    Leader,
    LeaseExpired,
    NodeId,
    ReadRequest,
    Restart,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.disk.evidence import disk_of
from spec.extensions.leases.clocks import BoundedClockDrift
from spec.extensions.membership.unique_ids import UniqueIds
from spec.monitor.run import MonitoredStep
from spec.observation.changed import shallow_copy
from spec.properties import RaftStep
from spec.rules import RULES_BY_ID

_CLOCKS, _IDS = BoundedClockDrift(), UniqueIds()

NEW_COMMAND = ClientRequest("v?")
"""`Run.moves_for` turns it into the next of the commands v1, v2, ... that the run has not had."""


class RunMove(NamedTuple, Generic[M]):
    """An action of a run."""

    node: NodeId
    event: EnvironmentEvent | None
    sending: SentMessage[M] | None = None
    """Without an event: the message that is delivered or lost."""
    is_loss: bool = False

    @property
    def action(self) -> Action[EnvironmentEvent, M]:
        """The move as the kernel's systems take it."""
        if self.sending is None:
            assert self.event is not None
            return Occur(self.node, self.event)
        return Lose(self.sending.message) if self.is_loss else Deliver(self.sending.message)


def delivery_of(sent: SentMessage[M]) -> RunMove[M]:
    """The move that delivers a message to its receiver."""
    return RunMove(sent.link[1], None, sent)


def loss_of(sent: SentMessage[M]) -> RunMove[M]:
    """The move that loses a message."""
    return RunMove(sent.link[1], None, sent, is_loss=True)


class RunObserver(ABC):
    """Derives something from the steps of a run that only some of its users need.

    It keeps no reference to the run: searches turn off the collection of cyclic garbage.
    """

    @abstractmethod
    def __init__(self, run: Run[Any]) -> None:
        """Begin at the present state of ``run``."""

    @abstractmethod
    def notice(self, run: Run[Any], step: MonitoredStep) -> None:
        """Learn of the step that ``run`` has just taken, before it is checked."""

    @abstractmethod
    def copy(self) -> RunObserver:
        """An observer that knows the same, for a copy of the run."""


_Observer = TypeVar("_Observer", bound=RunObserver)


class Run(Generic[M]):
    """A run on ``servers``. Each step is checked; after a violation, no more may be taken.

    With ``only``, no other property or rule is checked.
    """

    def __init__(self, servers: Servers[M], only: str | None = None) -> None:
        self.servers: Servers[M] = servers
        self.states = [*servers.initial]
        self.moves: list[RunMove[M]] = []
        self._connect(RunLinks(servers.setup.network, servers.setup.max_in_flight))
        self.sent: Sequence[SentMessage[M]] = ()
        """The messages that the last move has put under way."""
        checks = servers.checks if only is None else servers.checks.only(only)
        kind = RunChecker if only is None or only in RULES_BY_ID else PropertyChecker
        self.judge = kind(checks, servers.initial)
        self.violated: str | None = None
        self.failure: str | None = None
        """The label of the failure in which it ends."""
        self.is_judged = only not in (PROGRESS, TOTALITY)
        """Whether its steps are checked. A stall or a failure shows without that."""
        self.checks_answers = False
        """Whether the answers to clients are checked even if nothing else is."""
        self.stall: Stall | None = None
        """How a healing phase at its end has failed."""
        self.requests: RequestRecord[M] = RequestRecord()
        self.network = servers.setup.network
        self._observers: dict[type[RunObserver], Any] = {}
        self._timers = _CLOCKS.initial() if LeaseExpired in servers.events else None
        self._removed = _IDS.initial()

    def _connect(self, links: RunLinks[M]) -> None:
        self.links: RunLinks[M] = links
        self.pending: Sequence[SentMessage[M]] = links.pending
        self.delayed: Sequence[SentMessage[M]] = links.delayed
        self.delivered: Sequence[SentMessage[M]] = links.delivered

    @classmethod
    def of(
        cls,
        servers: Servers[M],
        actions: Iterable[Action[EnvironmentEvent, M]],
        only: str | None = PROGRESS,
    ) -> Run[M]:
        """The run of ``actions``, up to the first that is impossible or violates ``only``."""
        run = cls(servers, only).resume()
        sent = defaultdict[M, deque[SentMessage[M]]](deque)
        for action in takewhile(lambda _: run.violated is None, actions):
            if isinstance(action, Occur):
                run.take(RunMove(action.node, action.event))
            elif sending := run._first_possible(sent[action.message]):
                run.take(RunMove(sending.link[1], None, sending, isinstance(action, Lose)))
            else:
                break
            for each in run.sent:
                sent[each.message].append(each)
        return run

    def _first_possible(self, alike: deque[SentMessage[M]]) -> SentMessage[M] | None:
        """The first of these that is pending, or else one that can arrive again. Those before it
        are removed."""
        while len(alike) > (self.network == "replayable") and not self.links.is_pending(alike[0]):
            alike.popleft()
        return alike[0] if alike else None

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

    def observer(self, kind: type[_Observer]) -> _Observer:
        """Its observer of this kind, which sees all steps after the first call, also in copies."""
        if kind not in self._observers:
            self._observers[kind] = kind(self)
        observer: _Observer = self._observers[kind]
        return observer

    def unchecked(self) -> Run[M]:
        """A `copy` without observers, whose steps are not checked, but see `checks_answers`."""
        other = self.copy()
        other.is_judged, other.violated, other._observers = False, None, {}
        return other

    def copy(self) -> Run[M]:
        """The run as it is now. Call `resume` before it takes a step."""
        other = shallow_copy(self)
        other.states, other.moves = [*self.states], [*self.moves]
        other._connect(self.links.copy())
        other.judge = self.judge.copy()
        other._observers = {kind: each.copy() for kind, each in self._observers.items()}
        other.requests = self.requests.copy()
        return other

    def resume(self) -> Run[M]:
        """A copy that can take steps, until another run on the same servers is resumed."""
        self.servers.restore((each.action for each in self.moves), self.states)
        return self.copy()

    # --- what can happen -----------------------------------------------------------------------

    def deliverable(self) -> list[SentMessage[M]]:
        """The pending messages that no other one is ahead of. Do not change the list."""
        return self.links.deliverable()

    def moves_for(self, node: NodeId, event: EnvironmentEvent) -> Iterator[RunMove[M]]:
        """The moves that come closest to ``event``: none if it cannot occur, and first the expiries
        of leases if bounded clock drift demands them. Take each before asking for the next."""
        if event is NEW_COMMAND:
            event = ClientRequest(f"v{self.requests.last_command + 1}")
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
            if self._is_writing(node):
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
                return ReadRequest(self.servers.free_read(state))
            case LeaseExpired(number):
                reads = self.servers.reads(state)
                is_running = reads.expired < (number := min(number, reads.round))
                if not isinstance(state.role, Leader):
                    return event if self.servers.takes_any_event else None
                return LeaseExpired(number) if is_running else None
            case WriteCompleted():
                return event if self._is_writing(node) else None
            case ApplyTurn():
                return event if self.servers.backlog(state) else None
            case ChangeRequest() if self._removed.forbids(state, event):
                return None
            case ChangeRequest(members) if not is_requestable(members):
                return event if self.servers.takes_any_event else None
            case ChangeRequest(members) if len(members.voters) < 2:
                return event if self.servers.allows_sole_voter(state) else None
            case _:
                return event

    # --- taking moves --------------------------------------------------------------------------

    def take(self, move: RunMove[M]) -> MonitoredStep | None:
        """Take a move that is possible. Returns its step; None for a loss, or if a server fails."""
        node, event, sending, is_loss = move
        state = self.states[node - 1]
        self.moves.append(move)
        self.sent = ()
        if sending is None:
            assert event is not None
            if isinstance(event, Restart):
                self.links.disconnect(node)
            return self._record(self.servers.occur(node, state, event))
        self.links.consume(sending)
        return None if is_loss else self._record(self.servers.deliver(state, sending.message))

    def _record(self, stepped: Stepped[M]) -> MonitoredStep | None:
        step = stepped.step
        self.judge.known.add(step)
        if stepped.failure is not None:
            self.violated, self.failure = TOTALITY, stepped.failure
            return None
        if step.after is not step.before:
            self.states[step.node - 1] = step.after
        if stepped.messages:
            self.sent = [*filter(self.links.send, map(self._sending, stepped.messages))]
        if self._timers is not None and (fact := _CLOCKS.fact(cast(RaftStep, step))):
            self._timers = _CLOCKS.remember(self._timers, fact)
        if self.servers.has_unique_ids and (ids := _IDS.fact(cast(RaftStep, step))):
            self._removed = _IDS.remember(self._removed, ids)
        self.requests.note_step(step, self.servers)
        for observer in self._observers.values():
            observer.notice(self, step)
        if self.is_judged:
            self.violated = self.judge.violated(step, self.states)
        elif self.checks_answers:
            self.violated = self.judge.wrong_answer(step)
        return step

    def _sending(self, message: M) -> SentMessage[M]:
        link, arrival = (message.source, message.destination), self.servers.arrival(message)
        sending = SentMessage(message, arrival, link, len(self.moves) - 1)
        self.requests.note_sending(sending)
        return sending

    def _is_writing(self, node: NodeId) -> bool:
        disk = disk_of(self.states[node - 1])
        return disk is not None and bool(disk.writes)
