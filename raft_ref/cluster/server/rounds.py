"""Makes linearizable reads cheaper: a leader sends their heartbeats to a quorum first, and to the
others only if needed.

A leader confirms reads by a *round*, a numbered heartbeat to each follower (dissertation §6.4).
`ThriftyRounds` filters the messages of the *core*, the pure Raft, before they leave.

The core sends them to all members, but a quorum's answers confirm the round. So the others'
heartbeats are held back. They leave if the round is not confirmed soon, and are dropped otherwise.
That is safe, since the network may delay or lose any message.

The quorum consists of the followers that were the fastest. Now and then a round goes to all, to
find out which these are. So does each round while one of them has entries to write.
"""

from collections import deque
from dataclasses import dataclass, field
from math import inf

from raft_ref.cluster.server.coalescing import is_only_round
from raft_ref.cluster.server.replica import Replica
from raft_ref.cluster.server.timers import Seconds
from raft_ref.messages import AppendEntries, AppendEntriesReply, Message
from raft_ref.types import Leader, NodeId

HOLD: Seconds = 0.005
"""The most by which a follower that has become slow, or has failed, delays a read."""

RACE_EVERY = 32
"""One round in this many goes to all members at once."""


@dataclass(slots=True)
class ThriftyRounds:
    """The heartbeats that one server holds back."""

    replica: Replica
    _fastest: list[NodeId] = field(default_factory=list)
    """The followers that have helped to confirm a round, the latest first."""
    _held: deque[tuple[Seconds, AppendEntries]] = field(default_factory=deque)

    @property
    def deadline(self) -> Seconds:
        """When `leaving` must be called."""
        return self._held[0][0] if self._held else inf

    def is_redundant(self, message: Message) -> bool:
        """Note a message that has arrived. True if it only answers a round that is confirmed."""
        state = self.replica.state
        source = message.source
        leader = state.role
        if not isinstance(message, AppendEntriesReply) or not isinstance(leader, Leader):
            return False
        if not message.round or message.term != state.current_term:
            return False
        if message.round > leader.reads.confirmed:
            self._fastest = [source, *(each for each in self._fastest if each != source)]
            return False
        # It acknowledges no entry, and its sender counts for the quorum check already.
        return message.success and not message.match_index and source in leader.active

    def leaving(self, messages: list[Message]) -> list[Message]:
        """The messages of a batch that are not held back, and earlier ones that are due."""
        state = self.replica.state
        now = self.replica.now
        held = self._held
        leader = state.role
        if not isinstance(leader, Leader) or leader.reads.confirmed == leader.reads.round:
            held.clear()
            return messages
        leaving: list[Message] = []
        while held and (held[0][0] <= now or held[0][1].round <= leader.reads.confirmed):
            _, earlier = held.popleft()
            if earlier.round > leader.reads.confirmed:
                leaving.append(earlier)
        quorum = self._quorum(leader) if messages else None
        for each in messages:
            is_spare = quorum is not None and each.destination not in quorum
            if is_spare and isinstance(each, AppendEntries) and is_only_round(each):
                held.append((now + HOLD, each))
            else:
                leaving.append(each)
        return leaving

    def _quorum(self, leader: Leader) -> frozenset[NodeId] | None:
        """The servers that get a round at once; None for all."""
        replica = self.replica
        members = replica.members
        chosen = frozenset((replica.config.id,))
        for each in self._fastest if leader.reads.round % RACE_EVERY else ():
            if not members.is_voter(each):
                continue
            if leader.match_index[each] < replica.state.log.last_index:
                return None
            if members.is_quorum(chosen := chosen | {each}):
                return chosen
        return None
