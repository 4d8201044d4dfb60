"""A run of a whole cluster that a test drives step by step; every property is checked each time."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.network import Replayable
from model_check.oracle.describe import describe_action
from model_check.raft.bounds import Bounds, ReadKind
from model_check.raft.system import RaftAction, RaftNode, raft_system
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    InstallSnapshot,
    Message,
    NodeId,
    PreVote,
    PreVoteReply,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
    TransferRequest,
)
from spec.properties import properties_of

UNBOUNDED = 10**9


class ClusterRun:
    """A cluster without bounds, on a network that loses, repeats, reorders and partitions."""

    def __init__(
        self,
        servers: int,
        max_entries: int,
        features: Iterable[str] = (),
        reads: ReadKind = "none",
        **others: Any,
    ) -> None:
        on: dict[str, Any] = dict.fromkeys(features, True) | others
        self.servers = range(1, servers + 1)
        self.bounds = bounds = Bounds(
            servers=servers,
            max_term=UNBOUNDED,
            max_log=UNBOUNDED,
            values=3,
            max_entries=max_entries,
            restarts=True,
            reads=reads,
            max_rounds=UNBOUNDED,
            **on,
        )
        self.system = raft_system(RaftNode(bounds), Replayable(), properties_of(bounds.features))
        self.state = self.system.initial()
        self.has_leases = reads == "lease"
        self.actions: list[RaftAction] = []
        self.reached: set[str] = set()
        self.sent: list[Message] = []
        self.arrived: set[Message] = set()
        self.island: frozenset[NodeId] = frozenset()
        """The servers on one side of a partition."""

    def occur(self, server: NodeId, event: Event) -> None:
        """Let an event happen, unless it is not enabled."""
        if event in self.system.node.events(server, self.state.nodes[server - 1]):
            self._take(Occur(server, event))

    def any_of(self, kind: type[Event], server: NodeId, choice: int = 0) -> bool:
        """Let one of the enabled events of this kind happen; False if there is none."""
        events = self.system.node.events(server, self.state.nodes[server - 1])
        if enabled := [each for each in events if isinstance(each, kind)]:
            self._take(Occur(server, enabled[choice % len(enabled)]))
        return bool(enabled)

    def arrive(self, message: Message) -> None:
        """Deliver a message, unless the partition prevents it."""
        if (message.source in self.island) == (message.destination in self.island):
            self._take(Deliver(message))
            self.arrived.add(message)

    def lead(
        self,
        candidate: NodeId,
        voters: Sequence[NodeId],
        requests: Iterable[str],
        followers: Iterable[NodeId],
    ) -> None:
        """A server starts an election, and exchanges messages with ``voters``.

        If elected, it handles ``requests``, and exchanges messages with ``followers``.
        """
        self.occur(candidate, ElectionTimeout())
        proposed = self.state.nodes[candidate - 1].current_term + 1
        for voter in voters:
            self.occur(voter, ContactLost())
            self._arrive_all(PreVote, proposed, candidate, voter)
            self._arrive_all(PreVoteReply, proposed, voter, candidate)
        term = self.state.nodes[candidate - 1].current_term
        for voter in voters:
            self._arrive_all(RequestVote, term, candidate, voter)
            self._arrive_all(RequestVoteReply, term, voter, candidate)
        for command in requests:
            self.occur(candidate, ClientRequest(command))
        self.replicate(candidate, followers)

    def transfer(self, leader: NodeId, target: NodeId) -> None:
        """A leader brings the target up to date, and tells it to start an election."""
        self.occur(leader, TransferRequest(target))
        self.replicate(leader, [target])
        self._arrive_all(TimeoutNow, self.state.nodes[leader - 1].current_term, leader, target)

    def replicate(self, leader: NodeId, followers: Iterable[NodeId]) -> None:
        """A leader and some followers exchange messages until there are no new ones."""
        self.occur(leader, HeartbeatTimeout())
        term = self.state.nodes[leader - 1].current_term
        for follower in followers:
            known = -1
            while known != len(self.sent):
                known = len(self.sent)
                self._arrive_all(AppendEntries, term, leader, follower)
                self._arrive_all(InstallSnapshot, term, leader, follower)
                self._arrive_all(AppendEntriesReply, term, follower, leader)

    def _arrive_all(
        self, kind: type[Message], term: int, source: NodeId, destination: NodeId
    ) -> None:
        """Deliver all messages of one kind, term and link that have not arrived yet."""
        for message in [message for message in self.sent if message not in self.arrived]:
            link = (message.term, message.source, message.destination)
            if isinstance(message, kind) and link == (term, source, destination):
                self.arrive(message)

    def _take(self, action: RaftAction) -> None:
        taken = self.system.take(self.state, action)
        if taken is None and self.has_leases and isinstance(action, Occur):
            return  # a timer that the assumption about clocks does not let fire yet
        assert taken is not None, f"{action} is not enabled"
        known = set(self.sent)
        self.state, violation, reached = taken
        self.reached.update(reached)
        self.sent += [
            message
            for in_flight in self.state.in_flight
            for message in self.system.network.messages(in_flight)
            if message not in known
        ]
        self.actions.append(action)
        assert violation is None, "\n".join(
            [*map(describe_action, self.actions), f"{violation.property}: {violation.explanation}"]
        )
