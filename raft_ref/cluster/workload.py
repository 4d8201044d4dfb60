"""Generates the commands with which test clients exercise the replicated key-value store.

The simulation and the fault tests of live servers share them. They are chosen so that a bug shows
in the replies. `Workload` never writes a value twice, so each read names the write that it saw.
`counting` gives a command whose n-th reply must be n, which exposes a lost or a repeated write.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from random import Random

from raft_ref.cluster.server.commands import Words
from raft_ref.cluster.server.replies import Reply, Value

COUNTING = ("INCR", "RPUSH")
"""The commands that clients call in sessions. The reply to the n-th call of either is n."""


def counting(client: int) -> Words:
    """The command that a client repeats in its session, on a key of its own."""
    key = b"counter.%d" % client
    return (b"INCR", key) if client % 2 else (b"RPUSH", key, b"")


@dataclass(slots=True)
class Workload:
    """Random reads and writes of shared keys by one client. No value is written twice."""

    client: int
    chance: Random
    _count: int = 0
    _last_read: dict[bytes, bytes] = field(default_factory=dict)
    """By key."""

    def next_command(self, keys: Sequence[bytes]) -> Words:
        """The next command, on one of these keys."""
        self._count += 1
        key, value = self.chance.choice(keys), b"%d.%d" % (self.client, self._count)
        dice = self.chance.random()
        if dice < 0.5:
            return b"GET", key
        if dice < 0.85:
            return b"SET", key, value
        if dice < 0.95:
            return b"CAS", key, self._last_read.get(key, b"nothing"), value
        return b"DEL", key

    def replied(self, words: Words, reply: Reply) -> None:
        """Remember a value that was read, for a later CAS."""
        if isinstance(reply, Value) and reply.data is not None:
            self._last_read[words[1]] = reply.data
