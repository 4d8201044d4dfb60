"""A scripted run of the real Raft core, which shows that the extended proof is about real runs.

`spec.proof.extended` proves safety for an abstract Raft with asynchronous disks and membership
changes, whose steps are a few *actions*. That would be empty if no run could take them. So
`sample_run` drives three real servers, by an `ObservedCluster`, through a story that takes every
action. ``raft-ref prove`` then repeats its steps in the abstract model.
"""

from collections.abc import Iterable
from dataclasses import replace

import raft_ref
from raft_ref import (
    ClientRequest,
    Config,
    ElectionTimeout,
    HeartbeatTimeout,
    Message,
    NodeId,
    NodeState,
    Output,
    Receive,
    Restart,
    Send,
)
from raft_ref.disk import AsyncDisk, ServerEvent, WriteCompleted, complete, submit
from raft_ref.events import ChangeRequest, Compact, ReadRequest
from raft_ref.types import Members
from spec.observation.evidence import Evidence
from spec.observation.extensions.disk import Released
from spec.observation.extensions.reads import ReadEvidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep, observe


class ObservedCluster:
    """Servers with snapshots, reads and both kinds of changes; and the steps they have taken."""

    def __init__(
        self, members: Members, asynchronous: Iterable[NodeId], *, on_apply: bool = False
    ) -> None:
        """The ``asynchronous`` servers have such a disk."""
        ids = members.servers
        slow = frozenset(asynchronous)
        config = Config(
            id=min(ids),
            servers=ids,
            snapshots=True,
            read_index=True,
            single_server_changes=True,
            joint_consensus=True,
            members_on_apply=on_apply,
        )
        state = NodeState().with_log(raft_ref.Log(snapshot_members=members))
        evidence = Evidence(reads=ReadEvidence(), effective_index=0 if on_apply else None)
        disk = AsyncDisk(state.persistent)
        self._configs = {each: replace(config, id=each) for each in ids}
        self.servers = {
            each: MonitorState(each, members, state, evidence, disk if each in slow else None)
            for each in sorted(ids)
        }
        self.steps: list[ObservedStep] = []
        self.in_transit: list[Message] = []

    def happen(self, node: NodeId, event: ServerEvent) -> None:
        """Let the core of a server handle an event, or its disk complete a write."""
        state = self.servers[node].state
        disk = self.servers[node].disk
        if isinstance(event, WriteCompleted):
            assert disk is not None
            disk, left = complete(disk)
            self.record(node, event, state, (), disk, left)
            return
        if isinstance(event, Restart) and disk is not None:
            state = replace(state, persistent=disk.durable)
            disk = AsyncDisk(disk.durable)
        done = raft_ref.step(self._configs[node], state, event)
        left = tuple(each.message for each in done.outputs if isinstance(each, Send))
        if disk is not None:
            disk, left = submit(disk, done.state.persistent, left)
        self.record(node, event, done.state, done.outputs, disk, left)

    def record(
        self,
        node: NodeId,
        event: ServerEvent,
        state: NodeState,
        outputs: tuple[Output, ...],
        disk: AsyncDisk | None,
        left: tuple[Message, ...],
    ) -> None:
        """Take a step of a server, in which the messages ``left`` leave it."""
        seen = (*outputs, Released(frozenset(left))) if disk else outputs
        step = observe(self.servers[node], event, state, seen, disk)
        self.servers[node] = step.after
        self.steps.append(step)
        self.in_transit += left

    def flush(self, node: NodeId) -> None:
        """Complete all writes of a server."""
        while (disk := self.servers[node].disk) and disk.writes:
            self.happen(node, WriteCompleted())

    def deliver(self, source: NodeId, destination: NodeId) -> None:
        """Deliver the last message from one server to another, and lose the earlier ones."""
        way = [it for it in self.in_transit if (it.source, it.destination) == (source, destination)]
        self.in_transit = [each for each in self.in_transit if each not in way]
        self.happen(destination, Receive(way[-1]))

    def exchange(self, source: NodeId, destination: NodeId) -> None:
        """Deliver a request and its reply, each once the writes of its sender are completed."""
        for sender, receiver in ((source, destination), (destination, source)):
            self.flush(sender)
            self.deliver(sender, receiver)

    def lead(self, node: NodeId, event: ServerEvent, *followers: NodeId) -> None:
        """Let a server handle an event, and exchange messages about it with some others."""
        self.happen(node, event)
        for each in followers:
            self.exchange(node, each)


def sample_run(*, on_apply: bool = False) -> list[ObservedStep]:
    """Three servers with asynchronous disks.

    S1 is elected and appends an entry, which S2 loses in a crash. S2 is elected in term 2, commits
    another entry, and replaces that of S1. It makes S3 a learner, and compacts its log. S3 installs
    the snapshot, and loses it in a crash. S2 answers a read, and enters a joint configuration. S1
    loses a term in a crash. S2 gives up a read when S1 stands again, which a restart ends.
    """
    one = frozenset({1, 2})
    two = frozenset({2, 3})
    three = frozenset({3})
    cluster = ObservedCluster(Members.all_voting((1, 2, 3)), (1, 2, 3), on_apply=on_apply)
    cluster.lead(1, ElectionTimeout(), 2)
    cluster.happen(1, ClientRequest("a"))
    cluster.flush(1)
    cluster.deliver(1, 2)
    cluster.happen(2, Restart())
    cluster.lead(2, ElectionTimeout(), 3)
    cluster.lead(2, ClientRequest("b"), 1)
    cluster.lead(2, ChangeRequest(Members(one, learners=three)), 1)
    cluster.happen(2, Compact(2))
    cluster.happen(2, HeartbeatTimeout())
    cluster.flush(2)
    cluster.deliver(2, 3)
    cluster.happen(3, Restart())
    cluster.lead(2, HeartbeatTimeout(), 3)
    cluster.lead(2, ReadRequest(0), 1)
    cluster.lead(2, ChangeRequest(Members(two, outgoing=one)), 1, 3)
    cluster.happen(1, ElectionTimeout())
    cluster.happen(1, Restart())
    cluster.happen(2, ReadRequest(1))
    cluster.lead(1, ElectionTimeout(), 2)
    cluster.happen(1, Restart())
    return cluster.steps
