"""One run of a scene: its servers, its network, and the actions that wait for an event.

An action such as `ScenePlay.acknowledge` goes on until the servers have done what it stands for.
That may take one message or several heartbeats, depending on the Raft. It gives up silently, since
only the scene's goal says whether the run counts.
"""

from collections.abc import Callable, Iterable, Sequence
from itertools import islice
from random import Random
from typing import Any

from model_check.raft.disk_faults import DISK_EVENTS
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.candidates import end_of_contact
from model_check.simulator.choosers.rates import draw_rates
from model_check.simulator.choosers.scenes.environment import SceneEnvironment
from model_check.simulator.choosers.scenes.goals import Goal, shows_restored
from model_check.simulator.choosers.scenes.record import SceneRecord, leads
from model_check.simulator.choosers.scripted import MAX_MOVES_PER_SERVER, ServerParts
from model_check.simulator.goals import content, holds
from model_check.simulator.kit_events import POWER_LOSS
from model_check.simulator.run import Run, RunMove, SentMessage, delivery_of
from model_check.simulator.stabilize import background_work, never
from raft_ref import AppendEntries, NodeId, NodeState, ReadRequest, RequestTimeout, Restart
from raft_ref.event_kinds import EnvironmentEvent
from spec.monitor.run import MonitoredStep

type Moves = ChosenMoves[Any]
type MessageFilter = Callable[[SentMessage[Any]], bool]

MOST_HEARTBEATS = 3
"""The number of heartbeats after which an action gives up, unless it has a backlog to pass on."""
MOST_WRITES = 3
"""The number of writes among which one must go to the key that is read."""
MOST_SENT_ENTRIES = 100_000
"""The number of entries in all messages of a run at which its backlog stops growing, and at twice
which it stops being sent. A Raft that sends its whole backlog each time takes quadratic time."""


def _no_message(sent: SentMessage[Any]) -> bool:
    return False


class ScenePlay(SceneEnvironment[Any]):
    """The environment of a new cluster of at least three voters, which notes whether a step of
    ``run`` shows the ``goal``.

    The scene takes its servers from ``order``, whose first is the first leader. A *plain* play
    leaves out the drawn faults that could keep it from its goal.
    """

    requests_time_out = False
    is_reached = False
    """Whether a step has shown the goal."""
    has_shown_restored = False
    """Whether a step has shown what an installed snapshot contains."""
    down = frozenset[NodeId]()
    """The servers that stay cut off in the healing phase."""
    held: MessageFilter = staticmethod(_no_message)
    """Selects the messages that stay in flight, although their link works."""

    def __init__(
        self,
        run: Run[Any],
        chance: Random,
        frequency: Callable[[Run[Any], RunMove[Any]], float],
        goal: Goal,
        order: Sequence[NodeId],
        *,
        is_plain: bool,
    ) -> None:
        super().__init__(run, draw_rates(chance), chance, frequency)
        self.chance = chance
        self.record = SceneRecord(run)
        self.order = [*order]
        self.parts = ServerParts.in_order(order, len(order))
        self.is_plain = is_plain
        self._goal = goal

    def notice(self, step: MonitoredStep, count: float) -> None:
        """Record ``step``, and note whether it shows the goal."""
        super().notice(step, count)
        self.record.add(step)
        self.is_reached = self.is_reached or self._goal(self.record, step)
        self.has_shown_restored |= shows_restored(self.record, step)

    # --- what a script sees ----------------------------------------------------------------------

    def state(self, node: NodeId) -> NodeState:
        """The state of a server."""
        return self.run.states[node - 1]

    def leads(self, node: NodeId) -> bool:
        """Whether a server believes that it leads."""
        return leads(self.state(node))

    @property
    def quorum(self) -> int:
        """The size of a bare majority."""
        return len(self.order) // 2 + 1

    @property
    def is_spent(self) -> bool:
        """Whether a backlog has become too costly to grow further."""
        return self.record.sent_entries > MOST_SENT_ENTRIES

    def has_log_of(self, leader: NodeId, nodes: Iterable[NodeId]) -> bool:
        """Whether all ``nodes`` have the last entry of ``leader``."""
        log = self.state(leader).log
        return all(holds(self.state(node).log, log, log.last_index) for node in nodes)

    def sometimes(self, probability: float) -> bool:
        """Draw whether a further fault happens; never in a plain play."""
        return not self.is_plain and self.happens(probability)

    def brings_own_term(self, sent: SentMessage[Any]) -> bool:
        """Whether a request would give its receiver an entry of the leader's term."""
        request = content(sent)
        if not (isinstance(request, AppendEntries) and request.entries):
            return False
        log = self.state(sent.link[1]).log
        index = request.prev_log_index
        fits = index < log.snapshot_index or log.term_at(index) == request.prev_log_term
        return fits and request.entries[-1].term == request.term

    # --- the network -----------------------------------------------------------------------------

    def split(self, *side: NodeId) -> None:
        """Cut exactly the links between ``side`` and the other servers."""
        self._split(side)

    def cut(self, links: Iterable[tuple[NodeId, NodeId]]) -> None:
        """Cut exactly these ``links``, each from a sender to a receiver."""
        self._cut = frozenset(links)

    def connect(self) -> None:
        """Let all links work, and all messages in flight arrive. Held-back messages stay so."""
        self._cut = frozenset()
        self.release()

    def release(self) -> None:
        """Let the `held` messages arrive."""
        self.held = _no_message

    def deliver(self, messages: Iterable[SentMessage[Any]]) -> Moves:
        """Yield the deliveries of old ``messages``, as far as the network still allows them."""
        for sent in [*messages]:
            if self.run.can_arrive(sent) or sent in self.run.delayed:
                yield delivery_of(sent)

    def _can_arrive(self, sent: SentMessage[Any]) -> bool:
        return super()._can_arrive(sent) and not self.held(sent)

    # --- single events ---------------------------------------------------------------------------

    def act(self, kind: Do, node: NodeId) -> Moves:
        """Yield an action, and leave its messages in flight."""
        return self._moves_of(kind, node)

    def cause(self, event: EnvironmentEvent, node: NodeId) -> Moves:
        """Yield an event if it can occur, and leave its messages in flight."""
        return self.run.moves_for(node, event)

    def crash(self, node: NodeId) -> Moves:
        """Yield a restart or a power loss. A plain play loses as much as the adapter can."""
        loss = self.run.servers.custom_events.get(POWER_LOSS)
        if loss is None or self.sometimes(0.3):
            return self.cause(Restart(), node)
        most = self.chance.randint(0, loss.max) if self.sometimes(0.5) else loss.max
        return self.cause(loss.event(most if loss.argument else None), node)

    def end_contact(self, nodes: Iterable[NodeId]) -> Moves:
        """Yield the timeouts after which ``nodes`` listen to candidates."""
        for node in nodes:
            for event in end_of_contact(self.run, node, self.chance):
                yield from self.cause(event, node)

    def pause(self, node: NodeId, *, at_locks: bool = False) -> Moves:
        """Leave the background work of ``node`` undone. A server with threads has such work only
        after an event that arms it: one with a number ``at_locks``, or else one without."""
        self._paused_server = node
        argument = "number" if at_locks else None
        for kind in self.run.servers.custom_events.values():
            is_pause = kind.arms and kind.name not in DISK_EVENTS
            # Skip variants of standard events (`like`), and events that a state must offer first.
            if is_pause and kind.argument == argument and not (kind.like or kind.listed_only):
                number = self.chance.randint(0, kind.max) if at_locks else None
                yield from self.cause(kind.event(number), node)

    def work(self, nodes: Sequence[NodeId]) -> Moves:
        """Yield the writes and other due work of ``nodes``, without any delivery."""
        work = background_work(self.run, nodes, self._is_unpaused_write)
        return islice(work, MAX_MOVES_PER_SERVER)

    def resume(self) -> None:
        """Let the paused server work again."""
        self._paused_server = None

    def read(self, node: NodeId, custom_share: float = 0.5) -> Moves:
        """Yield a read, or an event of the adapter's own that is like a read, and its messages."""
        kinds = [it for it in self.run.servers.custom_events.values() if it.like == "read"]
        kinds = [it for it in kinds if not it.argument and not it.listed_only]
        read = ReadRequest(0)
        is_custom = kinds and self.leads(node) and self.happens(custom_share)
        yield from self.cause(
            self.chance.choice(kinds).event(None, read) if is_custom else read, node
        )
        yield from self.exchange()

    # --- actions that wait for an event ----------------------------------------------------------

    def begin(self) -> Moves:
        """Yield an election and a command that all servers commit, and perhaps some more history.
        The leader then comes first in `order`."""
        first, *others = self.order
        if self.sometimes(0.2):
            yield from self.elect(others[0])
            yield from self.commit(others[0])
        yield from self.elect(first)
        yield from self.exchange()
        leader = self.current_leader()
        self.order.sort(key=lambda node: node != leader)
        self.parts = ServerParts.in_order(self.order, len(self.order))
        yield from self.write(leader, self.chance.randint(1, 2) * self.sometimes(0.5))
        if self.sometimes(0.15):
            yield from self.crash(self.chance.choice(self.order[1:]))
        yield from self.commit(leader)
        if self.sometimes(0.2):
            yield from self.do(Do.COMPACT, self.chance.choice(self.order))

    def drive(self, leader: NodeId, until: Callable[[], bool] = never, backlog: int = 0) -> Moves:
        """Yield deliveries and the timeouts of ``leader``, ``until`` a condition holds. Some Rafts
        take a heartbeat for each entry of a ``backlog``, or resend only if a request times out."""

        def is_over() -> bool:
            is_spent = self.record.sent_entries > 2 * MOST_SENT_ENTRIES
            return until() or not self.leads(leader) or (backlog > 0 and is_spent)

        self.extra_moves = 4 * backlog
        yield from self.exchange(is_over)
        for number in range(MOST_HEARTBEATS + backlog):
            if number in (1, 2) and not is_over():
                for node in self._reached_by(leader):
                    yield from self.cause(RequestTimeout(), node)
            if is_over():
                break
            yield from self.act(Do.HEARTBEAT, leader)
            yield from self.exchange(is_over)
        self.extra_moves = 0

    def sync(self, leader: NodeId, backlog: int = 0) -> Moves:
        """Yield moves until all servers that ``leader`` reaches have committed its whole log."""

        def is_synced() -> bool:
            last = self.state(leader).log.last_index
            nodes = self._reached_by(leader)
            is_committed = all(self.state(node).commit_index >= last for node in nodes)
            return is_committed and self.has_log_of(leader, nodes)

        yield from self.drive(leader, is_synced, backlog)
        yield from self.exchange()

    def append(self, leader: NodeId, count: int = 1) -> Moves:
        """Yield ``count`` commands, and leave their messages in flight. A leader may refuse them,
        or gather them until its next heartbeat."""
        last = self.state(leader).log.last_index

        def has_grown() -> bool:
            return self.state(leader).log.last_index > last

        for _ in range(count):
            if count > 1 and self.is_spent:
                break
            yield from self.act(Do.ENQUEUE if count > 1 else Do.PROPOSE, leader)
        yield from self.exchange(has_grown)
        if not has_grown():
            yield from self.act(Do.HEARTBEAT, leader)
            yield from self.exchange(has_grown)

    def commit(self, leader: NodeId) -> Moves:
        """Yield a command that all servers which ``leader`` reaches commit."""
        yield from self.append(leader)
        yield from self.sync(leader)

    def acknowledge(self, leader: NodeId, unaware: Sequence[NodeId] = ()) -> Moves:
        """Yield a write that ``leader`` acknowledges, and that a later read must show. No message
        that it sends after the commit reaches the ``unaware`` servers, until `release`."""
        record = self.record
        for _ in range(MOST_WRITES):
            yield from self.append(leader)
            if record.is_last_read_back:
                break
            yield from self.sync(leader)
        index = self.state(leader).log.last_index
        self.held = lambda sent: (
            sent.link[1] in unaware and record.sender(sent).commit_index >= index
        )
        yield from self.drive(leader, lambda: record.acknowledged >= index)

    def step_down(self, node: NodeId) -> Moves:
        """Yield moves by which a deposed leader learns of a later term, or else its crash."""
        if self.leads(node) and not self.sometimes(0.3):
            yield from self.do(Do.HEARTBEAT, node)
        if self.leads(node):
            yield from self.crash(node)

    def recover(self) -> Moves:
        """Yield the end of all faults, and moves by which a leader passes on its log."""
        self.connect()
        self.resume()
        self.run.links.discard([*self.run.delayed])
        yield from self.exchange()
        if self._leader() is None:
            yield from self.elect(self.successor(None))
        yield from self.sync(self.current_leader())
