"""One execution of a simulated cluster: the servers' states, the messages, and the moves so far.

A search asks `Run.moves_for` and `Run.deliverable` what is possible, and executes its choice with
`Run.take`. Each step is checked against the properties and the rules. A run can be copied, to try
several continuations.
"""

from abc import ABC, abstractmethod
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import islice, takewhile
from typing import Any, NamedTuple, cast

from model_check.findings.lesser_consequences import MAY_NOT_CONVINCE, is_unconvincing
from model_check.findings.signature import Signature
from model_check.findings.stall import PROGRESS, Stall
from model_check.kernel.actions import Action, Deliver, Lose, Occur
from model_check.kernel.monitor import TOTALITY
from model_check.raft.custom_events import CustomEvent, as_custom
from model_check.simulator.configurations import is_requestable
from model_check.simulator.links import RunLinks
from model_check.simulator.links import SentMessage as SentMessage
from model_check.simulator.request_record import RequestRecord
from model_check.simulator.run_checker import PropertyChecker, RunChecker
from model_check.simulator.servers import RoutedMessage, Servers, Stepped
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
    Output,
    ReadRequest,
    Restart,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.disk.losable import (
    Losable,
    acknowledged_at,
    has_unreported_disk,
    losable_after,
)
from spec.extensions.leases.clocks import BoundedClockDrift
from spec.extensions.membership.unique_ids import UniqueIds
from spec.monitor.run import MonitoredStep
from spec.observation.changed import shallow_copy
from spec.observation.extensions.disk import disk_of
from spec.properties import PROPERTY_NAMES, RaftStep
from spec.rules import RULES_BY_ID

_CLOCKS = BoundedClockDrift()
_IDS = UniqueIds()
"""The assumptions that limit which events may occur: a lease expires before the timers of the
followers that granted it, and (if the servers require it) a removed server is never added again."""

MOST_DUE_EVENTS = 64
"""The number of events after which a restart no longer waits for a busy server, and is omitted."""
NEW_COMMAND = ClientRequest("v?")
"""A placeholder for a fresh command. `Run.moves_for` replaces it with the next of v1, v2, ..."""


class RunMove[MessageT: RoutedMessage](NamedTuple):
    """An event at ``node``, or else the delivery or loss of a message to ``node``."""

    node: NodeId
    event: EnvironmentEvent | None
    sent_message: SentMessage[MessageT] | None = None
    """The message that is delivered or lost; None if the move is an event."""
    is_loss: bool = False

    @property
    def action(self) -> Action[EnvironmentEvent, MessageT]:
        """The move as an action of the model checker, which is independent of this run."""
        if self.sent_message is None:
            assert self.event is not None
            return Occur(self.node, self.event)
        return (
            Lose(self.sent_message.message) if self.is_loss else Deliver(self.sent_message.message)
        )


def delivery_of[MessageT: RoutedMessage](sent: SentMessage[MessageT]) -> RunMove[MessageT]:
    """The move that delivers a message to its receiver."""
    return RunMove(sent.link[1], None, sent)


def loss_of[MessageT: RoutedMessage](sent: SentMessage[MessageT]) -> RunMove[MessageT]:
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


class Run[MessageT: RoutedMessage]:
    """A run on ``servers``. Each step is checked; after a violation, no more may be taken.

    With ``only``, no other property or rule is checked.
    """

    def __init__(self, servers: Servers[MessageT], only: str | None = None) -> None:
        self.servers: Servers[MessageT] = servers
        self.states = [*servers.initial]
        self.moves: list[RunMove[MessageT]] = []
        self._connect(RunLinks(servers.setup.network, servers.setup.max_in_flight))
        self.sent: Sequence[SentMessage[MessageT]] = ()
        """The messages that the last move has put in flight."""
        checks = servers.checks if only is None else servers.checks.only(only)
        # Evaluating the rules takes most of the time, so it is skipped if none is asked for.
        kind = RunChecker if only is None or only in RULES_BY_ID else PropertyChecker
        self.checker = kind(checks, servers.initial)
        """The checker of the steps, with what it remembers of this run."""
        self.violated: str | None = None
        """The name of the violated property or rule; `TOTALITY` if a server has failed."""
        self.failure: str | None = None
        """The kind of failure, if the run ends with a server that raised, crashed or hung."""
        # `PROGRESS` names a stall, and `TOTALITY` a server that raises, crashes or hangs.
        self.is_checked = only not in (PROGRESS, TOTALITY)
        """Whether steps are checked. A lack of progress or a failed server shows without checks."""
        self.checks_answers = False
        """Whether answers to clients, and the *promises* in the library's documentation, are
        checked even if nothing else is."""
        self.promise_witnesses: tuple[Run[MessageT], ...] = ()
        """The prefixes of this run that break a library's promise while only `checks_answers` is
        on. The run itself goes on."""
        self.stall: Stall | None = None
        """The lack of progress that a fault-free phase at the end of the run has found."""
        self.steps: list[MonitoredStep] | None = [] if only in MAY_NOT_CONVINCE else None
        """The steps so far, if the run's consequence must be judged; else None, to save memory."""
        self.requests: RequestRecord[MessageT] = RequestRecord()
        self.network = servers.setup.network
        self._observers: dict[type[RunObserver], Any] = {}
        # `_timers` has the heartbeats on which leases may rest; None if there are no leases.
        self._timers = _CLOCKS.initial() if LeaseExpired in servers.events else None
        # The servers that were removed from the cluster, if their ids must not be used again.
        self._removed = _IDS.initial()
        self._losable: dict[NodeId, Losable | None] = {
            node: None
            for node, state in enumerate(self.states, start=1)
            if has_unreported_disk(state)
        }
        """The changes that a crash may undo, for each server that does not report its disk."""

    def _connect(self, links: RunLinks[MessageT]) -> None:
        """Use ``links`` as the network, and expose its lists of messages."""
        self.links: RunLinks[MessageT] = links
        self.pending: Sequence[SentMessage[MessageT]] = links.pending
        self.delayed: Sequence[SentMessage[MessageT]] = links.delayed
        self.delivered: Sequence[SentMessage[MessageT]] = links.delivered

    @classmethod
    def of(
        cls,
        servers: Servers[MessageT],
        actions: Iterable[Action[EnvironmentEvent, MessageT]],
        only: str | None = PROGRESS,
    ) -> Run[MessageT]:
        """The run of ``actions``, up to the first that is impossible or violates ``only``."""
        run = cls(servers, only).resume()
        if isinstance(actions, Sequence):  # an iterator may check a deadline between the actions
            run.prefetch(actions[:-1])
        copies = defaultdict[MessageT, deque[SentMessage[MessageT]]](deque)
        for action in takewhile(lambda _: run.violated is None, actions):
            if isinstance(action, Occur):
                run.take(RunMove(action.node, action.event))
            elif oldest := run._first_possible(copies[action.message]):
                run.take(loss_of(oldest) if isinstance(action, Lose) else delivery_of(oldest))
            else:
                break
            for sent in run.sent:
                copies[sent.message].append(sent)
        return run

    def _first_possible(self, copies: deque[SentMessage[MessageT]]) -> SentMessage[MessageT] | None:
        """The oldest of these copies of one message that is in flight; on a replayable network,
        otherwise the last copy, which can arrive again. Older copies leave the queue."""
        kept = 1 if self.network == "replayable" else 0
        while len(copies) > kept and not self.links.is_pending(copies[0]):
            copies.popleft()
        return copies[0] if copies else None

    @property
    def nodes(self) -> range:
        """The numbers of the servers."""
        return range(1, len(self.states) + 1)

    @property
    def label(self) -> str:
        """The name of the violation, with the kind of a failure or stall; empty without one."""
        return self.stall.label if self.stall else self.failure or self.violated or ""

    @property
    def ending(self) -> Signature | None:
        """The identity of the failure or stall that ends the run, for comparison with a
        baseline."""
        if self.failure is not None:
            return self.checker.baseline_monitor.of_failure(self.failure)
        return None if self.stall is None else self.checker.baseline_monitor.of_stall(self.stall)

    def is_accepted(self) -> bool:
        """Whether the baseline, the user's list of accepted findings, includes the `ending`; or
        the base, an earlier build, shows that ending or the violated property too."""
        baseline_monitor = self.checker.baseline_monitor
        if baseline_monitor.may_accept and (end := self.ending) is not None:
            return baseline_monitor.accepts(end, stall=self.stall)
        return self.violated in PROPERTY_NAMES and baseline_monitor.is_old_property(
            self.violated or ""
        )

    @property
    def is_unconvincing(self) -> bool:
        """Whether the recorded `steps` show that no user would notice the violation."""
        return is_unconvincing(self.violated, self.steps or ())

    def can_replace(self, other: Run[MessageT]) -> bool:
        """Whether this run has the violation of ``other``, with a consequence that is no milder,
        and the baseline does not accept it."""
        if self.label != other.label or self.is_accepted():
            return False
        # A limit of availability is a stall under a lasting fault, where no progress is owed.
        if self.stall and self.stall.is_limit:  # as after a feature was turned off
            return False
        return other.steps is None or not self.is_unconvincing or other.is_unconvincing

    def observer[Observer: RunObserver](self, kind: type[Observer]) -> Observer:
        """The run's observer of this class. It sees all steps after the first call, in copies
        too."""
        if kind not in self._observers:
            self._observers[kind] = kind(self)
        observer: Observer = self._observers[kind]
        return observer

    def unchecked(self) -> Run[MessageT]:
        """A `copy` without observers, whose steps are not checked, but see `checks_answers`."""
        other = self.copy()
        other.is_checked = False
        other.violated = None
        other._observers = {}
        return other

    def copy(self) -> Run[MessageT]:
        """The run as it is now. Call `resume` before it takes a step."""
        other = shallow_copy(self)
        other.states = [*self.states]
        other.moves = [*self.moves]
        other._connect(self.links.copy())
        other.checker = self.checker.copy()
        other._observers = {kind: observer.copy() for kind, observer in self._observers.items()}
        other.steps = None if self.steps is None else [*self.steps]
        other.requests = self.requests.copy()
        other._losable = {**self._losable}
        return other

    def resume(self) -> Run[MessageT]:
        """A copy that can take steps, until another run on the same servers is resumed."""
        self.servers.restore((move.action for move in self.moves), self.states)
        return self.copy()

    def prefetch(self, expected: Iterable[Action[EnvironmentEvent, MessageT]]) -> None:
        """Tell the servers the likely next actions; see `Servers.prefetch`. Leave out an action on
        which a server may well fail, such as the last of a counterexample."""
        past = (move.action for move in islice(self.moves, len(self.moves)))
        self.servers.prefetch(past, self.states, expected)

    # --- what can happen -----------------------------------------------------------------------

    def deliverable(self) -> list[SentMessage[MessageT]]:
        """The messages in flight that can arrive next. Do not change the list."""
        return self.links.deliverable()

    def can_arrive(self, sent: SentMessage[MessageT]) -> bool:
        """Whether a message can arrive next. A ``replayable`` network may deliver any again."""
        if self.network == "replayable":
            return True
        return self.links.is_pending(sent) and not self.links.ahead_of(sent)

    def moves_for(self, node: NodeId, event: EnvironmentEvent) -> Iterator[RunMove[MessageT]]:
        """The moves that cause ``event`` at ``node``, adapted to its state; none if it cannot
        occur.

        Under bounded clock drift, a follower's timer fires only after the leases that it granted
        have expired, so those expiries come first. Take each move before asking for the next.
        """
        if custom := as_custom(event):
            yield from self._custom_moves(RunMove(node, event), custom)
            return
        if event is NEW_COMMAND:
            event = ClientRequest(f"v{self.requests.last_command + 1}")
        possible = self._adapted(node, event) if type(event) in self.servers.events else None
        if possible is None:
            return
        if isinstance(event, Restart):
            yield from self._restart_moves(RunMove(node, event))
            return
        if self._timers is not None and isinstance(event, ContactLost | ElectionTimeout):
            # A receipt is (follower, term, round) of a heartbeat on which a lease may rest.
            last_rounds = dict(
                sorted(receipt[1:] for receipt in self._timers.received if receipt[0] == node)
            )
            for leader, state in enumerate(self.states, start=1):
                if state.current_term in last_rounds:
                    yield from self.moves_for(leader, LeaseExpired(last_rounds[state.current_term]))
            # A lease that this follower has granted still runs, so its timer cannot fire yet.
            if any(receipt[0] == node for receipt in self._timers.received):
                return
        yield RunMove(node, possible)

    def _restart_moves(self, restart: RunMove[MessageT]) -> Iterator[RunMove[MessageT]]:
        """Yield the due events of a server while it is busy, and then ``restart``."""
        for _ in range(MOST_DUE_EVENTS):
            if not self.servers.is_busy(state := self.states[restart.node - 1]):
                yield restart
                return
            yield RunMove(restart.node, self.servers.due(state)[0])
            if self.states[restart.node - 1] is state:  # the caller has not taken that move
                return

    def _custom_moves(
        self, move: RunMove[MessageT], custom: CustomEvent
    ) -> Iterator[RunMove[MessageT]]:
        """Yield the moves that cause an adapter's ``custom`` event. If it is a variant of a
        standard event, it is possible exactly when that event is."""
        if custom.name not in self.servers.custom_events:
            return
        if custom.like is None:
            yield move
            return
        for standard in self.moves_for(move.node, custom.like):
            if isinstance(event := standard.event, type(custom.like)):
                yield RunMove(move.node, custom.in_place_of(event))
            else:
                yield standard

    def due_move(self, node: NodeId) -> RunMove[MessageT] | None:
        """The next move towards the first possible *due* event: a call that a library awaits from
        its application, such as completing a fetch from storage."""
        for event in self.servers.due(self.states[node - 1]):
            if move := next(self.moves_for(node, event), None):
                return move
        return None

    def work_left(self, nodes: Iterable[NodeId]) -> Iterator[RunMove[MessageT]]:
        """The next move of each busy disk and apply thread at these servers, and each server's
        `due_move`."""
        for node in nodes:
            if self._is_writing(node):
                yield RunMove(node, WriteCompleted())
            if self.servers.backlog(self.states[node - 1]):
                yield RunMove(node, ApplyTurn())
            if self.servers.custom_events and (due := self.due_move(node)):
                yield due

    def _adapted(self, node: NodeId, event: EnvironmentEvent) -> EnvironmentEvent | None:
        """``event`` with an argument that is valid at ``node``; None if it cannot occur there.

        For example, ``Compact(9)`` becomes ``Compact(5)`` if the log ends at index 5, and a read
        gets an unused id. The conditions are those of
        `model_check.stepped.confirming.step.can_occur`.
        """
        state = self.states[node - 1]
        match event:
            case Compact(index):
                index = min(index, state.log.last_index)
                return Compact(index) if index > state.log.snapshot_index else None
            case ReadRequest():
                return ReadRequest(self.servers.free_read(state))
            case LeaseExpired(number):
                reads = self.servers.reads(state)
                # If round 2 has expired and round 4 is the latest, only 3 and 4 can expire.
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

    def take(self, move: RunMove[MessageT]) -> MonitoredStep | None:
        """Take a move that is possible. Returns its step; None for a loss, or if a server fails."""
        node, event, sent, is_loss = move
        state = self.states[node - 1]
        self.moves.append(move)
        self.sent = ()
        if sent is None:
            assert event is not None
            if isinstance(event, Restart):
                self.links.disconnect(node)
            return self._record(self.servers.occur(node, state, event))
        self.links.consume(sent)
        return None if is_loss else self._record(self.servers.deliver(state, sent.message))

    def _record(self, stepped: Stepped[MessageT]) -> MonitoredStep | None:
        """Store the new state, send the messages, notify the observers, and check the step."""
        step = self._with_acknowledged(stepped) if self._losable else stepped.step
        self.checker.baseline_monitor.add(step)
        # With `--against`, the comparison with the earlier build must know the moves so far.
        if base := self.checker.baseline_monitor.base:
            base.follow(self)
        if stepped.failure is not None:
            self.violated = TOTALITY
            self.failure = stepped.failure
            return None
        if step.after is not step.before:
            self.states[step.node - 1] = step.after
        if stepped.messages:
            self.sent = [*filter(self.links.send, map(self._track, stepped.messages))]
        self._remember(step)
        if self.is_checked:
            self.violated = self.checker.violated(step, self.states)
        elif self.checks_answers:
            self.violated = self.checker.wrong_answer(step)
            for label in self.checker.newly_broken_promises(step):
                witness = self.copy()
                witness.violated = label
                self.promise_witnesses += (witness,)
        return step

    def _with_acknowledged(self, stepped: Stepped[MessageT]) -> MonitoredStep:
        """Update the changes that a crash may undo. Return the step, and add to a restart the
        state that the crash had to leave."""
        step = stepped.step
        if stepped.failure is not None:
            return step
        known = self._losable[step.node]
        sent = (self.servers.arrival_from(step.before, message) for message in stepped.messages)
        self._losable[step.node] = losable_after(known, step, sent, len(self.states))
        if (acknowledged := acknowledged_at(known, step)) is None:
            return step
        return replace(step, outputs=(*step.outputs, cast(Output, acknowledged)))

    def _remember(self, step: MonitoredStep) -> None:
        """Pass ``step`` to the run's records and observers."""
        if self._timers is not None and (fact := _CLOCKS.fact(cast(RaftStep, step))):
            self._timers = _CLOCKS.remember(self._timers, fact)
        if self.servers.has_unique_ids and (ids := _IDS.fact(cast(RaftStep, step))):
            self._removed = _IDS.remember(self._removed, ids)
        if self.steps is not None:
            self.steps.append(step)
        self.requests.note_step(step, self.servers)
        for observer in self._observers.values():
            observer.notice(self, step)

    def _track(self, message: MessageT) -> SentMessage[MessageT]:
        """Wrap an outgoing message with its link and origin, and note it in `requests`."""
        link = (message.source, message.destination)
        arrival = self.servers.arrival(message)
        sent = SentMessage(message, arrival, link, len(self.moves) - 1)
        self.requests.note_sent(sent)
        return sent

    def _is_writing(self, node: NodeId) -> bool:
        disk = disk_of(self.states[node - 1])
        return disk is not None and bool(disk.writes)
