"""Scenes that aim a crash, an error or damage at the storage operations of one server.

A bug in storage needs three things in a row, which random runs seldom combine:

1. A *scene* prepares an operation of the server, such as a vote or the replacement of a long
   conflicting tail. Only a bare quorum takes part, so the server's disk is decisive.
2. A fault meets the operation: a crash between two of its writes, an error, or damage afterwards.
3. The server matters before a leader repairs it. It meets the servers that have missed the
   operation, gets their old messages, and votes or campaigns.

`model_check.simulator.guided.disks` plays a scene once, and tries many faults on copies of the run.
"""

from collections.abc import Callable, Collection, Iterable
from itertools import islice
from typing import Literal, Self

from model_check.raft.custom_events import as_custom
from model_check.raft.disk_faults import DISK_RECOVERS, faults_caused_by
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.candidates import end_of_contact
from model_check.simulator.choosers.scenes.environment import SceneEnvironment
from model_check.simulator.run import RunMove, SentMessage, delivery_of
from model_check.simulator.servers import RoutedMessage
from raft_ref import AppendEntries, NodeId, Receive, Restart
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.types import PersistentState
from spec.observation.extensions.disk import disk_of, holds_base, last_common_index, storage_of

MOST_REPEATED = 4
"""The maximum number of messages that arrive late, or again after an error."""
Repair = Literal["none", "restart", "part", "whole"]
"""How far a damaged server is repaired before the next election."""
_REORDERED = "reordered_completions"
"""The name of the fault in which a disk reports a write before older ones."""

type DiskScene[MessageT: RoutedMessage] = Callable[
    ["DiskEnvironment[MessageT]"], ChosenMoves[MessageT]
]
"""Yields the moves that prepare an operation in a new cluster."""


def is_torn(stored: PersistentState, old: PersistentState, new: PersistentState) -> bool:
    """Whether a disk, on its way from ``old`` to ``new``, is in a state that fits neither.

    A prefix of either log fits, unless it has an entry of a later term than the stored term.
    """
    log = stored.log
    is_prefix = any(
        log.snapshot_index == whole.snapshot_index
        and holds_base(whole, log)
        and last_common_index(log, whole) == log.last_index
        for whole in (old.log, new.log)
    )
    return not is_prefix or log.last_term > stored.current_term


def _continues[MessageT: RoutedMessage](sent: SentMessage[MessageT], last: int) -> bool:
    """Whether a message brings the entry after the index ``last``."""
    request = sent.arrival.message if isinstance(sent.arrival, Receive) else None
    return isinstance(request, AppendEntries) and (
        request.prev_log_index <= last < request.prev_log_index + len(request.entries)
    )


class DiskEnvironment[MessageT: RoutedMessage](SceneEnvironment[MessageT]):
    """An environment for a new cluster of at least three voters. Set `target` before a scene."""

    target: NodeId
    """The server whose disk gets the faults."""
    has_struck = False
    """Whether the target has reported the error or the damage."""
    requests_time_out = False
    _known = 0
    """The number of messages that were delivered before the operation that has failed."""
    _operation: tuple[tuple[Do, NodeId], ...] = ()
    """The actions that make the target use its disk."""
    _outsiders: tuple[NodeId, ...] = ()
    """The servers that miss the operation. With the target, they are a quorum."""
    _is_disk_failing = False
    """Whether a long fault goes on, although its end is due."""

    # --- scenes ----------------------------------------------------------------------------------
    # `_moves_of` performs an action, and `do` also delivers its messages. `_split` cuts some
    # servers off from the rest, and `_cut` has the links that are down. `elect` elects a
    # server. Messages on a cut link are held back in `run.delayed`.

    def vote(self) -> ChosenMoves[MessageT]:
        """The target votes or campaigns, while the requests of a rival in that term are late."""
        leader = self._chance.choice(self.run.nodes)
        yield from self._begin_with(leader)
        yield from self.do(Do.RESTART, leader)
        for node in self.run.nodes:
            for event in end_of_contact(self.run, node, self._chance):
                yield from self.run.moves_for(node, event)
        candidate = self._target_or_other(0.3)
        self._keep_quorum(candidate)
        yield from self.do(Do.TIME_OUT, self._outsiders[0])
        self._operation = ((Do.TIME_OUT, candidate),)

    def append(self) -> ChosenMoves[MessageT]:
        """The target appends and applies entries, as a follower or as the leader."""
        yield from self._begin_with(leader := self._target_or_other(0.4))
        self._keep_quorum(leader)
        self._operation = (*[(Do.PROPOSE, leader)] * self._chance.randint(1, 2), (Do.SYNC, leader))

    def catch_up(self) -> ChosenMoves[MessageT]:
        """A follower has missed entries, and perhaps a term. It gets them, or a snapshot. The
        target is that follower, or the leader that reads them."""
        is_leader = self.happens(0.25)
        first, second = self.others(self.target)[:2]
        leader, follower = (self.target, first) if is_leader else (first, self.target)
        is_replaced = self.happens(0.6)
        yield from self._begin_with(second if is_replaced else leader)
        self._split([follower])
        if is_replaced:
            yield from self.elect(leader)
        yield from self.write(leader, self._chance.randint(2, 3), in_turn=True)
        yield from self._maybe_compact(leader, 0.5)
        self._keep_quorum(leader, follower)
        self._operation = (Do.PROPOSE, leader), (Do.SYNC, leader)

    def conflict(self, *, may_grow: bool = True) -> ChosenMoves[MessageT]:
        """The target shares a long uncommitted tail with a minority. A new leader replaces it by
        fewer entries; or, if its log ``may_grow`` first, perhaps by a snapshot."""
        others = self.others(self.target)
        minority = [self.target, *others[: (len(self.run.nodes) - 3) // 2]]
        yield from self._begin_with(old := self._chance.choice(minority))
        self._split(minority)
        yield from self.write(old, self._chance.randint(3, 4), in_turn=True)
        yield from self.elect(new := others[-1])
        if may_grow and self.happens(0.6):
            yield from self.write(new, 1)
            yield from self._maybe_compact(new, 0.6)
        self._keep_quorum(new, without=minority[1:])
        self._operation = (Do.PROPOSE, new), (Do.SYNC, new)

    def compaction(self) -> ChosenMoves[MessageT]:
        """The target compacts entries that only a bare quorum has, and appends a further one."""
        yield from self._commit_on_quorum(leader := self._target_or_other(0.4))
        kind = self._chance.choice((Do.COMPACT, Do.COMPACT_MOST))
        self._operation = (kind, self.target), (Do.PROPOSE, leader)

    def restart(self) -> ChosenMoves[MessageT]:
        """The target restarts, and reads entries that only a bare quorum has."""
        yield from self._commit_on_quorum(self._target_or_other(0.3))
        yield from self._maybe_compact(self.target, 0.4)
        self._operation = ((Do.RESTART, self.target),)

    def lookup(self) -> ChosenMoves[MessageT]:
        """The target has entries that only a bare quorum has. It compares them with old requests,
        or with the log of a candidate that lacks them."""
        yield from self._commit_on_quorum(self.others(self.target)[0])
        if self.happens(0.5):
            self._operation = ((Do.REDELIVER, self.target),)
        else:
            self._split([self.target, *self._outsiders])
            self._operation = ((Do.ELECT, self._outsiders[0]),)

    # --- faults ----------------------------------------------------------------------------------

    def operate(self, points: list[tuple[bool, Self]]) -> ChosenMoves[MessageT]:
        """Yield the operation without a fault. Whenever the target has outstanding writes, add a
        copy of this environment to ``points``, and whether the disk `is_torn` there."""
        run = self.run
        target = self.target
        last = disk_of(run.states[target - 1])
        old = run.states[target - 1].persistent
        for move in self._with_lagging_disk():
            yield move
            state = run.states[target - 1]
            if (disk := disk_of(state)) and disk.writes and disk != last:
                last = disk
                torn = is_torn(disk.durable, old, state.persistent)
                points.append((torn, self.with_run(run.copy())))

    def crash(self, restart: EnvironmentEvent, *, goes_on: bool) -> ChosenMoves[MessageT]:
        """Yield the target's ``restart``, and if the run ``goes_on``, its consequences."""
        self._paused_server = None
        yield from self.hold_back_from(self.target)
        yield from self.run.moves_for(self.target, restart)
        if goes_on and self.happens(0.4):  # a wrong recovery may show only in the next append
            yield from self._go_on_in_quorum()
            yield from self.do(Do.RESTART, self.target)
        # The state machine has restarted from its own stored state, or is a store that can be read.
        elif storage_of(self.run.states[self.target - 1]).resumed_at is not None or (
            goes_on and self.run.servers.checks.key_value
        ):
            yield from self._go_on_in_quorum()  # the state machine must apply an entry
        if goes_on:
            yield from self._meet_outsiders()

    def fail(self, error: EnvironmentEvent) -> ChosenMoves[MessageT]:
        """Yield the operation under the armed ``error``, and set `has_struck`."""
        run = self.run
        target = self.target
        self._known = len(self.run.delivered)
        yield from run.moves_for(target, error)
        self._is_disk_failing = True
        for move in self._with_lagging_disk():
            yield move
            self.has_struck |= storage_of(run.states[target - 1]).has_error
        self._is_disk_failing = False

    def hides_torn_disk(self) -> bool:
        """Whether the target goes on, although its disk has entries that its memory lacks."""
        state = self.run.states[self.target - 1]
        if (disk := disk_of(state)) is None or storage_of(state).has_stopped:
            return False
        return is_torn(disk.durable, state.persistent, state.persistent)

    def interrupt(self, crash: EnvironmentEvent) -> ChosenMoves[MessageT]:
        """Yield the operation until the armed ``crash`` stops the target, and set `has_struck`."""
        run = self.run
        target = self.target
        yield from run.moves_for(target, crash)
        for move in self._with_lagging_disk():
            yield move
            if storage_of(run.states[target - 1]).has_stopped:
                self.has_struck = True
                return

    def retry(self, restart: EnvironmentEvent) -> ChosenMoves[MessageT]:
        """After `fail`, yield the operation's retry on a disk that works again, and the target's
        ``restart``."""
        yield from self.exchange()
        if self.happens(0.7):
            yield from self._deliver_to_target(self.run.delivered[self._known :])
        if self.happens(0.6):
            yield from self._go_on_in_quorum()
        if self.happens(0.3):  # the vote in memory, or the log, may be wrong without a crash
            yield from self._meet_outsiders()
        yield from self.crash(restart, goes_on=self.happens(0.5))

    def damage(self, fault: EnvironmentEvent) -> ChosenMoves[MessageT]:
        """Yield the ``fault``, and a restart if it has damaged the target without one."""
        self._paused_server = None
        yield from self.hold_back_from(self.target)
        yield from self.run.moves_for(self.target, fault)
        # `damaged_from` is 0 unless the server has reported damage.
        self.has_struck = storage_of(self.run.states[self.target - 1]).damaged_from > 0
        if self.has_struck and not isinstance(fault, Restart):
            yield from self.exchange()
            yield from self._moves_of(Do.RESTART, self.target)

    def test_abstention(self, repair: Repair) -> ChosenMoves[MessageT]:
        """After `damage`, yield that much of a ``repair``, and elections without the servers that
        have the lost entries. A server may stop abstaining too early, or forget to at a restart."""
        if repair == "whole":
            yield from self._go_on_in_quorum()
        elif repair == "part":
            yield from self._begin_repair()
        if repair in ("restart", "whole"):
            yield from self.do(Do.RESTART, self.target)
        yield from self._meet_outsiders(elections=2)

    # --- their parts -----------------------------------------------------------------------------

    def _begin_with(self, leader: NodeId) -> ChosenMoves[MessageT]:
        """Elect ``leader``, and give all servers the same few entries."""
        yield from self.elect(leader)
        yield from self.write(leader, self._chance.randint(0, 1))
        yield from self.do(Do.SYNC, leader)
        yield from self._maybe_compact(self.target, 0.2)

    def _commit_on_quorum(self, leader: NodeId) -> ChosenMoves[MessageT]:
        yield from self._begin_with(leader)
        self._keep_quorum(leader)
        yield from self.write(leader, 2)
        yield from self.do(Do.SYNC, leader)

    def _maybe_compact(self, node: NodeId, probability: float) -> ChosenMoves[MessageT]:
        if self.happens(probability):
            yield from self.do(Do.COMPACT, node)

    def _target_or_other(self, probability: float) -> NodeId:
        """The target with this ``probability``, or else another server."""
        return self.target if self.happens(probability) else self.others(self.target)[0]

    def _keep_quorum(self, *members: NodeId, without: Collection[NodeId] = ()) -> None:
        """Cut off all but a bare quorum, which has the target and these ``members``."""
        others = sorted(self.others(self.target), key=without.__contains__)
        order = [*dict.fromkeys((self.target, *members, *others))]
        size = len(order) // 2 + 1
        self._split(order[:size])
        self._outsiders = (*order[size:],)

    def _with_lagging_disk(self) -> ChosenMoves[MessageT]:
        """Yield the operation. Sometimes the target's writes pile up first, and one of them is
        reported before older ones."""
        run = self.run
        target = self.target
        reorders = _REORDERED in faults_caused_by(run.servers.custom_events)
        self._paused_server = target if self.happens(0.6 if reorders else 0.25) else None
        for kind, node in self._operation:
            yield from self.do(kind, node)
        self._paused_server = None
        # Of the events that the server offers, take the last that reorders its writes.
        for declared, argument in run.servers.offered(run.states[target - 1])[::-1]:
            if _REORDERED in faults_caused_by([declared.name]):
                yield from run.moves_for(target, declared.event(argument))
                break
        yield from self.exchange()

    def _go_on_in_quorum(self) -> ChosenMoves[MessageT]:
        """Let the target's quorum commit a further entry, under a new leader if it has none."""
        quorum = self._reached_by(self.target)
        if not any(node in quorum for node in self._leaders()):
            yield from self.elect(self.most_recent(quorum))
        yield from self.write(leader := self.current_leader(), 1)
        yield from self.do(Do.SYNC, leader)
        yield from self._maybe_compact(self.target, 0.3)

    def _begin_repair(self) -> ChosenMoves[MessageT]:
        """Let the target get an old request that follows its log, or else a leader's first few."""
        run = self.run
        target = self.target
        last = run.states[target - 1].log.last_index
        old = [it for it in run.delivered if it.link[1] == target and _continues(it, last)]
        if old and self.happens(0.6):
            yield delivery_of(old[0])
            return
        for leader in self._leaders():
            yield from self._moves_of(Do.HEARTBEAT, leader)
        moves = self.exchange(until=lambda: run.states[target - 1].log.last_index > last)
        yield from islice(moves, self._chance.choice((1, 4, None)))

    def _meet_outsiders(self, elections: int = 1) -> ChosenMoves[MessageT]:
        """Move the target to the servers that have missed the operation. It gets their late
        messages, and up to this many of that quorum campaign, until one leads and appends."""
        run = self.run
        target = self.target
        # With an even number of servers, the quorum needs one of the others too.
        side = [*dict.fromkeys((target, *self._outsiders, *run.nodes))][: len(run.nodes) // 2 + 1]
        self._split(side)
        yield from self._deliver_to_target(it for it in run.delayed if it.link[0] in side)
        candidates = [self.most_recent(self._outsiders), target]
        for candidate in (candidates[::-1] if self.happens(0.4) else candidates)[:elections]:
            yield from self._moves_of(Do.ELECT, candidate)
            if candidate in self._leaders():
                yield from self.write(candidate, 1)
                return

    def _deliver_to_target(
        self, messages: Iterable[SentMessage[MessageT]]
    ) -> ChosenMoves[MessageT]:
        for sent in [it for it in messages if it.link[1] == self.target][:MOST_REPEATED]:
            yield delivery_of(sent)
            yield from self.exchange()

    def _is_unpaused_write(self, move: RunMove[MessageT]) -> bool:
        custom = as_custom(move.event)
        if custom and custom.name == DISK_RECOVERS and self._is_disk_failing:
            return False
        return super()._is_unpaused_write(move)
