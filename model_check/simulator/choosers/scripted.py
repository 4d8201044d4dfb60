"""Performs a script of actions on a simulated cluster, and then continues at random.

An action, such as "elect this server", expands into single moves, each of which depends on the
servers' states after the move before. `actions` defines the actions.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import islice, takewhile
from typing import NamedTuple, assert_never

from model_check.raft.custom_events import as_custom
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.actions import ActionScript, Do, ScriptPart
from model_check.simulator.choosers.bursts import queued
from model_check.simulator.choosers.candidates import end_of_contact
from model_check.simulator.choosers.environment import Environment
from model_check.simulator.choosers.sizes import draw_size
from model_check.simulator.configurations import change_towards, last_members
from model_check.simulator.polling import overdue_timeout
from model_check.simulator.run import NEW_COMMAND, RunMove, SentMessage, delivery_of
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.stabilize import background_work, never, stabilizing
from raft_ref import (
    ApplyTurn,
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    LeaseExpired,
    NodeId,
    QuorumCheck,
    ReadRequest,
    Restart,
    TransferRequest,
)
from raft_ref.disk import WriteCompleted
from spec.monitor.run import MonitoredStep
from spec.observation.extensions.reads import ALL_ROUNDS

MAX_MOVES_PER_SERVER = 16
"""The limit on stabilizing, per server. Then the script goes on, even if the cluster is busy."""
MAX_OLD_MESSAGES = 12
"""The size of a sample of old messages: those that `Do.REDELIVER` repeats, and the held-back
messages that may still arrive after the script. A large run has thousands."""


class ServerParts(NamedTuple):
    """The assignment of servers to the parts of a script."""

    first: NodeId
    """The server that is elected first."""
    helpers: Sequence[NodeId]
    """The servers that form exactly a quorum together with the first."""
    lagging: Sequence[NodeId]
    """All other servers. Scripts cut them off, so that they fall behind."""

    @classmethod
    def in_order(cls, order: Sequence[NodeId], voters: int) -> ServerParts:
        """The parts of the servers in this ``order``, which begins with ``voters`` voters."""
        return cls(order[0], order[1 : voters // 2 + 1], order[voters // 2 + 1 :])


class ScriptedEnvironment[MessageT: RoutedMessage](Environment[MessageT]):
    """An environment (network, clients, timers and faults) that follows a script.

    Set `parts`, and call `follow`, before the first move.
    """

    parts: ServerParts
    burst_size = 0
    """The number of commands in a `Do.BURST`."""
    extra_moves = 0
    """The moves that stabilizing may take beyond its usual limit."""
    requests_time_out = True
    """Whether request timeouts fire while the cluster stabilizes, so that lost requests recur."""
    _script: ChosenMoves[MessageT] | None = None
    _random_moves = 0
    _paused_server: NodeId | None = None
    """The server whose disk and apply thread have stopped."""

    def follow(self, script: ChosenMoves[MessageT], random_moves: int) -> None:
        """Choose the moves of ``script`` next, and then make ``random_moves`` random choices."""
        self._script = script
        self._random_moves = random_moves

    @property
    def is_in_episode(self) -> bool:
        """Whether scripted moves or random choices are left, so that the run should go on."""
        return self._script is not None or self._random_moves > 0

    def moves(self) -> ChosenMoves[MessageT]:
        """The next move of the script; after its end, random moves."""
        if self._script is None:
            self._random_moves -= 1
            return super().moves()
        if (move := next(self._script, None)) is not None:
            return iter([move])
        self._script = None
        delayed = self.run.delayed
        kept = {*_evenly_spaced(delayed[::-1])}
        self.run.links.discard(sent for sent in delayed if sent not in kept)
        return iter(())

    def notice(self, step: MonitoredStep, count: float) -> None:
        """Perhaps plan a fault in response to ``step``, but only once the script has ended.
        ``count`` says how often the search has seen a similar step."""
        if self._script is None:
            super().notice(step, count)

    def perform(self, script: ActionScript) -> ChosenMoves[MessageT]:
        """The moves of the actions in ``script``."""
        for action in script:
            yield from self._moves_of(action.kind, self._server(action.server))
            if action.stabilize:
                yield from self.exchange()

    def _server(self, part: ScriptPart) -> NodeId:
        """The server that has ``part`` now."""
        (first, helpers, lagging) = self.parts
        states = self.run.states
        leader = max(self._leaders() or [first], key=lambda node: states[node - 1].current_term)
        helper = helpers[-1] if helpers else first
        return {
            ScriptPart.FIRST: first,
            ScriptPart.LEADER: leader,
            ScriptPart.HELPER: helper,
            ScriptPart.LAGGING: lagging[0] if lagging else helper,
            ScriptPart.RIVAL: helper if leader == first else first,
        }[part]

    def _moves_of(self, kind: Do, node: NodeId) -> ChosenMoves[MessageT]:  # noqa: C901 - one flat case for each kind
        """The moves of one action at ``node``. Partitions and pauses take effect without a move."""
        run = self.run
        (first, helpers, _) = self.parts
        match kind:
            case Do.PROPOSE:
                yield from run.moves_for(node, NEW_COMMAND)
            case Do.ENQUEUE:
                # Propose a command. If many disk writes are then waiting, complete one of them.
                yield from queued(run, node, NEW_COMMAND)
            case Do.BURST:
                yield from self._burst(node)
            case Do.READ:
                yield from run.moves_for(node, ReadRequest(0))
            case Do.COMPACT | Do.COMPACT_FEW | Do.COMPACT_MOST:
                yield from self._compact(node, kind)
            case Do.CHANGE:
                yield from self._change_members(node)
            case Do.TRANSFER_TO:
                if (leader := self._server(ScriptPart.LEADER)) != node:
                    yield from run.moves_for(leader, TransferRequest(node))
            case Do.HEARTBEAT:
                yield from run.moves_for(node, HeartbeatTimeout())
            case Do.TIME_OUT:
                yield from run.moves_for(node, ElectionTimeout())
            case Do.CHECK_QUORUM:
                yield from run.moves_for(node, QuorumCheck())
            case Do.EXPIRE_LEASES:
                yield from run.moves_for(node, LeaseExpired(ALL_ROUNDS))
            case Do.RESTART:
                yield from run.moves_for(node, Restart())
            case Do.PAUSE:
                self._paused_server = node
            case Do.RESUME:
                self._paused_server = None
            case Do.ELECT:
                yield from self._campaign(node)
            case Do.REPLICATE:
                yield from self._replicate(node, [self._server(ScriptPart.HELPER)], commits=False)
            case Do.COMMIT:
                yield from self._replicate(node, [node], commits=True)
            case Do.SYNC:
                yield from self._replicate(node, self._reached_by(node), commits=True)
            case Do.CONNECT:
                self._cut = frozenset()
            case Do.ISOLATE:
                self._split([node])
            case Do.MUTE:
                self._cut = frozenset((node, other) for other in run.nodes if other != node)
            case Do.SPLIT_QUORUM:
                self._split([first, *helpers])
            case Do.SPLIT_MINORITY:
                self._split([first, *helpers[:-1]])
            case Do.RELEASE_OLDEST:
                yield from self._release(node, slice(2))
            case Do.RELEASE_NEWEST:
                yield from self._release(node, slice(-1, None))
            case Do.RELEASE_ALL:
                yield from self._release(node, slice(None))
            case Do.REDELIVER:
                delivered = [sent for sent in run.delivered if node in sent.link]
                yield from map(delivery_of, _evenly_spaced(delivered))
            case _:
                assert_never(kind)

    def _burst(self, node: NodeId) -> ChosenMoves[MessageT]:
        """Send `burst_size` commands to ``node``, and hold back the messages that they cause."""
        cut = self._cut
        self._split([node])
        for _ in range(self.burst_size):
            yield from queued(self.run, node, NEW_COMMAND)
        yield from self.exchange()
        self._cut = cut

    def _compact(self, node: NodeId, kind: Do) -> ChosenMoves[MessageT]:
        """Compact all committed entries, a few, or all but a few. Of 640, a few are at most 11."""
        state = self.run.states[node - 1]
        base = state.log.snapshot_index
        index = state.commit_index
        if kind is not Do.COMPACT:
            few = draw_size(self._chance, 1 + (index - base) // 64)
            index = base + few if kind is Do.COMPACT_FEW else index - few
        return self.run.moves_for(node, Compact(index))

    def _change_members(self, node: NodeId) -> ChosenMoves[MessageT]:
        """Ask ``node`` to make the last lagging server a learner, or to promote or remove it.

        A voter or a non-member becomes a learner. A learner is promoted if ``node`` reaches it, and
        is otherwise removed.
        """
        log = self.run.states[node - 1].log
        changed = frozenset(self.parts.lagging[-1:])
        old = last_members(log)
        is_promoted = changed <= old.learners.intersection(self._reached_by(node))
        voters = old.voters | changed if is_promoted else old.voters - changed
        goal = replace(old, voters=voters, outgoing=frozenset(), learners=old.learners ^ changed)
        return self.run.moves_for(node, change_towards(goal, log, self._features))

    def _campaign(self, node: NodeId) -> ChosenMoves[MessageT]:
        """Try to elect ``node``. A second attempt helps a server that was a term behind."""
        run = self.run
        for _ in range(2):
            for other in self._reached_by(node):
                leads = other in self._leaders()
                # A leader needs two quorum checks to step down, since the first may still find a
                # quorum.
                for event in (
                    [QuorumCheck()] * 2 if leads else end_of_contact(run, other, self._chance)
                ):
                    yield from run.moves_for(other, event)
            yield from run.moves_for(node, ElectionTimeout())
            yield from self.exchange(until=lambda: node in self._leaders())
            if node in self._leaders():
                return

    def _replicate(
        self, leader: NodeId, nodes: Sequence[NodeId], *, commits: bool
    ) -> ChosenMoves[MessageT]:
        """Send up to two heartbeats, until ``nodes`` have the leader's whole log; with ``commits``,
        until they have also committed it."""
        states = self.run.states

        def is_reached() -> bool:
            log = states[leader - 1].log
            return all(
                (state.log.last_index, state.log.last_term) == (log.last_index, log.last_term)
                and (not commits or state.commit_index == log.last_index)
                for state in (states[node - 1] for node in nodes)
            )

        for _ in range(2):
            yield from self.run.moves_for(leader, HeartbeatTimeout())
            yield from self.exchange(until=is_reached)
            if is_reached():
                return

    def _release(self, sender: NodeId, selection: slice) -> ChosenMoves[MessageT]:
        """Deliver a ``selection`` of the held-back messages on each working link from ``sender``.
        After each message, its receiver completes up to two writes."""
        for node in self._reached_by(sender):
            held_back = [sent for sent in self.run.delayed if sent.link == (sender, node)]
            for sent in held_back[selection]:
                yield delivery_of(sent)
                yield from islice(background_work(self.run, [node], self._is_unpaused_write), 2)

    # --- stabilizing ---------------------------------------------------------------------------

    def exchange(self, until: Callable[[], bool] = never) -> ChosenMoves[MessageT]:
        """The moves that stabilize the cluster, ``until`` a goal or the limit is reached."""
        limit = MAX_MOVES_PER_SERVER * len(self.run.nodes) + self.extra_moves
        return islice(takewhile(lambda _: not until(), self._moves_until_quiet()), limit)

    def _moves_until_quiet(self) -> ChosenMoves[MessageT]:
        """Writes, and deliveries over the links that work. An entry is applied only when neither
        is left: thousands of entries may wait, and would use up the limit. Lost requests time out
        last."""
        run = self.run
        while True:
            for move in stabilizing(run, run.nodes, self._can_arrive, self._is_unpaused_write):
                if move.event is None:
                    self._hold_back_on_cut_links()
                yield move
            self._hold_back_on_cut_links()
            further = next(background_work(run, run.nodes, self._is_unpaused_apply), None)
            if further is None and self.requests_time_out:
                further = overdue_timeout(run, run.nodes, self._cut)
            if further is None:
                return
            yield further

    def _can_arrive(self, sent: SentMessage[MessageT]) -> bool:
        return sent.link not in self._cut

    def _is_unpaused_write(self, move: RunMove[MessageT]) -> bool:
        """Whether ``move`` is a write, or a call for which the library waits (such as completing a
        fetch from storage), at a server that is not paused."""
        if as_custom(move.event):
            return move.node != self._paused_server
        return isinstance(move.event, WriteCompleted) and self._can_work(move)

    def _is_unpaused_apply(self, move: RunMove[MessageT]) -> bool:
        return isinstance(move.event, ApplyTurn) and self._can_work(move)

    def _can_work(self, move: RunMove[MessageT]) -> bool:
        return move.node != self._paused_server and type(move.event) in self.run.servers.events


def _evenly_spaced[MessageT: RoutedMessage](
    messages: Sequence[SentMessage[MessageT]],
) -> Sequence[SentMessage[MessageT]]:
    """At most `MAX_OLD_MESSAGES` of ``messages``, beginning with the first: of 30, every third."""
    return messages[:: 1 + len(messages) // MAX_OLD_MESSAGES]
