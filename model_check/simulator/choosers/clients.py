"""Scenes in which the clients of a key-value store are most likely to get a wrong answer.

A wrong mechanism shows in a value only if several things coincide. For a stale read, a leader must
be replaced, its successor must acknowledge a write, and old replies must arrive during the read.
Each scene arranges one such situation, and draws its details. A run has a few scenes in a row.
"""

from collections.abc import Callable

from model_check.raft.disk_faults import DISK_EVENTS
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.scenes import SceneEnvironment
from model_check.simulator.kit_events import CLIENT_WAIT
from model_check.simulator.run import SentMessage, delivery_of
from model_check.simulator.servers import RoutedMessage
from raft_ref import NodeId, ReadRequest, RequestTimeout
from spec.observation.events import term_received

SCENES_IN_A_RUN = 3
_MOST_STEPS_OF_APPLYING = 3

type Scene[MessageT: RoutedMessage] = Callable[
    ["ClientEnvironment[MessageT]", NodeId], ChosenMoves[MessageT]
]
"""Yields the moves of a scene that begins with this leader."""


class ClientEnvironment[MessageT: RoutedMessage](SceneEnvironment[MessageT]):
    """An environment for a new cluster of at least three voters."""

    def play(self, scenes: list[Scene[MessageT]]) -> ChosenMoves[MessageT]:
        """Yield the moves of ``scenes``. After each, the cluster recovers."""
        self.requests_time_out = False
        yield from self._replace_by(self.parts.first)
        yield from self.exchange()
        for scene in scenes:
            yield from self._write(self._current_leader(), self._chance.randint(0, 2))
            yield from scene(self, self._current_leader())
            yield from self._recover()

    # --- scenes ----------------------------------------------------------------------------------
    # `_moves_of` performs an action, and `_do` also delivers its messages. `_split` cuts some
    # servers off from the rest, and `_cut` has the links that are down. `_replace_by` elects a
    # server. Messages on a cut link are held back in `run.delayed`.

    def deposed_leader(self, old: NodeId) -> ChosenMoves[MessageT]:
        """A leader is cut off, takes writes and reads, and is replaced. Then it gets replies from
        before the partition, and hears of its successor by a refusal or by new entries."""
        self._cut = frozenset((node, old) for node in self._others(old))
        yield from self._do(self._chance.choice((Do.HEARTBEAT, Do.READ)), old)
        self._split([old])
        yield from self._write(old, self._chance.choice((0, 1, 2)))
        yield from self._replace_by(new := self._successor(old))
        yield from self.exchange()
        yield from self._write(new, self._chance.randint(1, 3))
        yield from self._do(Do.COMMIT, new)
        has_old_replies = self._happens(0.7)
        # After a late read, the replies are old by the clock too, and must not renew a lease.
        yield from self._read(old, custom_share=1 if has_old_replies else 0.5)
        if has_old_replies:
            yield from map(delivery_of, [it for it in self.run.delayed if self._is_old(it, old)])
            yield from self._read(old, custom_share=0)
        self._cut = frozenset()
        if self._happens(0.5):
            yield from self._read(old)
        if self._happens(0.3):
            yield from self._do(Do.COMPACT, new)

    def overtaken_request(self, old: NodeId) -> ChosenMoves[MessageT]:
        """A leader is amid a client's request, while it is replaced and learns of that."""
        yield from self._pause(old, at_locks=True)
        self._split([old])
        yield from self._do(self._chance.choice((Do.PROPOSE, Do.PROPOSE, Do.READ)), old)
        yield from self._replace_by(new := self._successor(old))
        yield from self._write(new, self._chance.randint(0, 1))
        self._cut = frozenset()
        yield from self._do(Do.SYNC, new)

    def new_leader(self, old: NodeId) -> ChosenMoves[MessageT]:
        """A leader acknowledges a write, and is cut off before the others learn of the commit. Its
        successor gets reads at once, while its state machine or a follower may lag."""
        states = self.run.states
        others = self._others(old)
        if self._happens(0.6):
            # The leader keeps a bare quorum, so that the other followers lag.
            self._split(others[len(self.run.nodes) // 2 :])
            yield from self._write(old, self._chance.randint(0, 1))
        for _ in range(self._chance.choice((1, 2, 2))):
            yield from self._moves_of(Do.PROPOSE, old)
        yield from self._moves_of(Do.COMMIT, old)
        self._split([old])
        yield from self._do(Do.HEARTBEAT, old)  # it may answer only when time passes
        yield from self._replace_by(new := self._successor(old))
        if self._happens(0.5):
            yield from self._pause(new)
        if self._happens(0.5):
            yield from self._hold_back_from(new)
        yield from self._read(new)
        if states[new - 1].commit_index < states[new - 1].log.last_index:
            yield from self._do(Do.HEARTBEAT, new)
        yield from self._read(new)
        yield from self._read(self._chance.choice([it for it in others if it != new]))

    def lagging_follower(self, leader: NodeId) -> ChosenMoves[MessageT]:
        """A follower misses writes, is asked for a read, and catches up, perhaps by a snapshot.
        Later it gets the same messages again, restarts, or leads."""
        self._split([follower := self._others(leader)[0]])
        yield from self._write(leader, self._chance.randint(2, 4))
        yield from self._do(Do.COMMIT, leader)
        yield from self._do(Do.COMPACT, leader)
        yield from self._write(leader, self._chance.randint(0, 1))
        self._cut = frozenset()
        known = len(self.run.delivered)
        self._paused_server = follower if self._happens(0.3) else None
        yield from self._read(follower)
        yield from self._do(Do.SYNC, leader)
        self._paused_server = None
        received = [*self.run.delivered[known:], *self.run.delayed]
        if self._happens(0.4):
            yield from self._do(Do.RESTART, follower)
        yield from self._write(leader, self._chance.choice((1, 1, 2)))
        yield from self._do(Do.SYNC, leader)
        yield from (delivery_of(it) for it in received[:12] if it.link[1] == follower)
        if self._happens(0.3):
            yield from self._do(Do.ELECT, follower)
            yield from self._read(follower)

    def slow_state_machine(self, leader: NodeId) -> ChosenMoves[MessageT]:
        """A server applies a committed write one step at a time, and gets a read before each. Or a
        snapshot overtakes it."""
        follower, other = self._others(leader)[:2]
        slow = self._chance.choice((leader, follower, follower))
        yield from self._pause(slow)
        yield from self._write(leader, 1, in_turn=True)
        yield from self._do(Do.SYNC, leader)
        if slow == follower and "snapshots" in self._features and self._happens(0.6):
            self._split([slow])
            yield from self._write(leader, self._chance.randint(2, 3), in_turn=True)
            yield from self._do(Do.COMMIT, leader)
            yield from self._do(Do.COMPACT, leader)
            self._cut = frozenset()
            yield from self._do(Do.SYNC, leader)
            return
        yield from self._read(other)  # if the write has no answer yet, this read may show it
        for _ in range(_MOST_STEPS_OF_APPLYING):
            yield from self._read(slow)
            if (move := self.run.due_move(slow)) is None:
                return
            yield move

    def late_snapshot(self, leader: NodeId) -> ChosenMoves[MessageT]:
        """A follower stores entries, but its replies are lost. So the leader, which commits and
        compacts only some of them, sends it a snapshot that ends within its log. That may arrive
        only when the follower has applied more."""
        follower, *others = self._others(leader)
        muted = frozenset({(follower, leader)})
        self._cut = muted.union((leader, node) for node in others)
        known = {*self.run.delayed}
        yield from self._write(leader, 2, in_turn=True)
        yield from self._do(Do.HEARTBEAT, leader)
        # These requests will let the leader commit the first two writes, but not the later ones.
        first = [it for it in self.run.delayed if it not in known and it.link[1] in others]
        yield from self._write(leader, self._chance.randint(1, 2), in_turn=True)
        yield from self._do(Do.HEARTBEAT, leader)
        cut, self._cut = self._cut, self._cut | {(leader, follower)}
        yield from map(delivery_of, first)
        yield from self.exchange()
        yield from self._do(Do.COMPACT, leader)
        # Either the snapshot arrives at once, or it is held back until the follower has caught up.
        if self._happens(0.5):
            self._cut = cut - muted
            for _ in range(2):
                yield from self._do(Do.HEARTBEAT, leader)
            return
        known = {*self.run.delayed}
        yield from self._do(Do.HEARTBEAT, leader)
        late = [it for it in self.run.delayed if it not in known and it.link[1] == follower]
        self._cut = frozenset()
        yield from self._do(Do.RELEASE_ALL, follower)
        yield from self._do(Do.SYNC, leader)
        yield from map(delivery_of, late)

    def forwarded_write(self, leader: NodeId) -> ChosenMoves[MessageT]:
        """A follower gets a write. If it asks the leader, the reply is lost, or that leader has
        restarted, or is cut off and replaced."""
        follower, *others = self._others(leader)
        yield from self._do(Do.HEARTBEAT, leader)  # so that the follower knows it
        if self._happens(0.35):
            self._cut = frozenset({(leader, follower)})
            yield from self._do(Do.PROPOSE, follower)
            yield from self._do(Do.COMMIT, leader)
        else:
            if self._happens(0.5):
                yield from self._do(Do.RESTART, leader)
                yield from self._do(Do.PROPOSE, follower)
            self._cut = frozenset((leader, node) for node in (follower, *others))
            yield from self._do(Do.PROPOSE, follower)
            yield from self._replace_by(others[0])
            self._cut = frozenset()
            yield from self._write(others[0], 1)
            yield from self._do(Do.SYNC, others[0])
        yield from self.run.moves_for(follower, RequestTimeout())

    def retried_write(self, leader: NodeId) -> ChosenMoves[MessageT]:
        """A server takes a write and then hears nothing, while later writes follow. It may send the
        write again: once its call fails, its timeout ends, or it meets a new leader."""
        follower, other = self._others(leader)[:2]
        taker = leader if self._happens(0.4) else follower
        # The event by which a client's wait for its answer ends; None if the adapter has none.
        wait = self.run.servers.custom_events.get(CLIENT_WAIT)
        yield from self._do(Do.HEARTBEAT, leader)
        self._cut = frozenset((node, taker) for node in self._others(taker))
        yield from self._do(Do.PROPOSE, taker)
        yield from self._do(Do.HEARTBEAT, leader)
        if self._happens(0.3):
            yield from self._replace_by(leader := other)
        yield from self._write(leader, 2, in_turn=True)
        yield from self._do(Do.HEARTBEAT, leader)
        self.run.links.discard([*self.run.delayed])
        self._cut = frozenset()
        if taker != leader:
            yield from self._do(Do.HEARTBEAT, leader)
        yield from self.run.moves_for(taker, RequestTimeout())
        for _ in range(self._chance.randint(1, 3)):
            yield from self.run.moves_for(taker, wait.event()) if wait else ()
            yield from self._do(Do.HEARTBEAT, self._current_leader())
        yield from self._do(Do.SYNC, self._current_leader())
        yield from self._read(self._current_leader())

    def restarts(self, leader: NodeId) -> ChosenMoves[MessageT]:
        """Some servers restart after they have applied entries, and one of them leads."""
        yield from self._write(leader, self._chance.randint(1, 3))
        yield from self._do(Do.SYNC, leader)
        restarted = self._chance.sample(self.run.nodes, self._chance.randint(1, 3))
        for node in restarted:
            if self._happens(0.5):
                yield from self._do(Do.COMPACT, node)
            yield from self._do(Do.RESTART, node)
        yield from self._moves_of(Do.ELECT, restarted[0])
        yield from self._read(restarted[0])
        yield from self._write(restarted[0], 1)

    # --- their parts -----------------------------------------------------------------------------

    def _recover(self) -> ChosenMoves[MessageT]:
        self._cut = frozenset()
        self._paused_server = None
        self.run.links.discard([*self.run.delayed])
        self.requests_time_out = True
        yield from self.exchange()
        if self._leader() is None:
            yield from self._replace_by(self._successor(None))
        yield from self._do(Do.SYNC, self._current_leader())
        self.requests_time_out = False

    def _pause(self, node: NodeId, *, at_locks: bool = False) -> ChosenMoves[MessageT]:
        """Leave the background work of ``node`` undone. A server with threads has such work only
        after an event that arms it: one with a number ``at_locks``, or else one without."""
        self._paused_server = node
        argument = "number" if at_locks else None
        for kind in self.run.servers.custom_events.values():
            is_pause = kind.arms and kind.name not in DISK_EVENTS
            # Skip variants of standard events (`like`), and events that a state must offer first.
            if is_pause and kind.argument == argument and not (kind.like or kind.listed_only):
                number = self._chance.randint(0, kind.max) if at_locks else None
                yield from self.run.moves_for(node, kind.event(number))

    def _read(self, node: NodeId, custom_share: float = 0.5) -> ChosenMoves[MessageT]:
        """Yield a read, or an event of the adapter's own that is like a read."""
        kinds = [it for it in self.run.servers.custom_events.values() if it.like == "read"]
        kinds = [it for it in kinds if not it.argument and not it.listed_only]
        read = ReadRequest(0)
        is_custom = kinds and node in self._leaders() and self._happens(custom_share)
        yield from self.run.moves_for(
            node, self._chance.choice(kinds).event(None, read) if is_custom else read
        )
        yield from self.exchange()

    def _is_old(self, sent: SentMessage[MessageT], leader: NodeId) -> bool:
        """Whether ``sent`` goes to a deposed ``leader``, and tells it of no later term."""
        term = term_received(sent.arrival) or 0
        return sent.link[1] == leader and term <= self.run.states[leader - 1].current_term
