"""Long random runs of whole clusters; every property is checked after every step.

The explorer checks all states, but only within small bounds. Here, hypothesis drives clusters of 1
to 7 servers far beyond these bounds: many terms, long logs, crashes, partitions, and lost, repeated
and reordered messages. A failing run is shrunk, and printed as a program that repeats it.
"""

from __future__ import annotations

from typing import NamedTuple, get_args

from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from model_check.raft.bounds import ReadKind
from raft_ref import (
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    LeaseExpired,
    NodeId,
    QuorumCheck,
    ReadRequest,
    Restart,
    TransferTimeout,
)
from tests.support.cluster_run import ClusterRun

EVENTS = (ElectionTimeout(), HeartbeatTimeout(), ClientRequest("v1"), Restart())
FEATURES = ("noop", "pre_vote", "sticky", "check_quorum", "transfer", "snapshots")

pick = st.integers(0, 2**16)
"""Selects a server or a message, modulo their number."""
absences = st.integers(0, 2**7 - 1)
"""Selects the servers whose bit is not set. So hypothesis shrinks the set to all servers."""
requests = st.lists(st.sampled_from(["v1", "v2", "v3"]), max_size=2)


class ClusterMachine(RuleBasedStateMachine):
    """A cluster and its network.

    Most rules take a single step. The rules for whole elections and replications exist because
    single random steps rarely complete one.
    """

    @initialize(servers=st.integers(1, 7), max_entries=st.integers(1, 3))
    def start(self, servers: int, max_entries: int) -> None:
        self.run = ClusterRun(servers, max_entries)

    @rule(choice=pick, event=st.sampled_from(EVENTS))
    def event(self, choice: int, event: Event) -> None:
        self.run.occur(self.server(choice), event)

    @precondition(lambda self: self.run.sent)
    @rule(age=pick)
    def deliver(self, age: int) -> None:
        """Deliver any message ever sent, also repeatedly or out of order."""
        self.run.arrive(self.run.sent[-1 - age % len(self.run.sent)])

    @rule(absent=absences)
    def partition(self, absent: int) -> None:
        """Separate the absent servers from the others; if there are none, end the partition."""
        self.run.island = frozenset(self.present(absent))

    @rule(choice=pick, absent=absences, requests=requests, idle=absences)
    def lead(self, choice: int, absent: int, requests: list[str], idle: int) -> None:
        server = self.server(choice)
        self.run.lead(server, self.present(absent), requests, self.present(idle))

    @rule(choice=pick, absent=absences)
    def replicate(self, choice: int, absent: int) -> None:
        self.run.replicate(self.server(choice), self.present(absent))

    def server(self, choice: int) -> NodeId:
        return self.run.servers[choice % len(self.run.servers)]

    def present(self, absent: int) -> list[NodeId]:
        return [server for server in self.run.servers if not absent >> (server - 1) & 1]


class ExtendedClusterMachine(ClusterMachine):
    """A cluster with any of the features."""

    @initialize(
        servers=st.integers(1, 5),
        off=st.frozensets(st.sampled_from(FEATURES)),
        reads=st.sampled_from(get_args(ReadKind)),
    )
    def start(self, servers: int, off: frozenset[str], reads: ReadKind) -> None:
        self.run = ClusterRun(servers, 2, {*FEATURES} - off, reads)

    @rule(choice=pick, event=st.sampled_from([ContactLost(), QuorumCheck(), TransferTimeout()]))
    def timer(self, choice: int, event: Event) -> None:
        self.run.occur(self.server(choice), event)

    @rule(choice=pick, to=pick)
    def transfer(self, choice: int, to: int) -> None:
        self.run.transfer(self.server(choice), self.server(to))

    @rule(absent=absences, choice=pick)
    def compact(self, absent: int, choice: int) -> None:
        for server in self.present(absent):
            self.run.any_of(Compact, server, choice)

    @rule(absent=absences)
    def read(self, absent: int) -> None:
        """Every leader, deposed or not, gets a read, and then reaches some servers."""
        for server in self.run.servers:
            if self.run.any_of(ReadRequest, server):
                self.run.replicate(server, self.present(absent))

    @rule(absent=absences)
    def expire_leases(self, absent: int) -> None:
        for server in self.present(absent):
            while self.run.any_of(LeaseExpired, server):
                pass


class LeaderTerm(NamedTuple):
    """The arguments of `ClusterRun.lead`."""

    candidate: NodeId
    voters: list[NodeId]
    requests: list[str]
    followers: list[NodeId]


def leader_terms(servers: int) -> st.SearchStrategy[list[LeaderTerm]]:
    """Successive leaders, each of which reaches only some servers, as in Figure 8."""
    anyone = st.sampled_from(range(1, servers + 1))
    some = st.lists(anyone, unique=True)
    commands = st.lists(st.just("v1"), max_size=1)
    return st.lists(st.builds(LeaderTerm, anyone, some, commands, some), min_size=4, max_size=14)


def play(servers: int, history: list[LeaderTerm]) -> None:
    run = ClusterRun(servers, max_entries=2)
    for leadership in history:
        run.lead(*leadership)


TestClusters = ClusterMachine.TestCase
TestClusters.settings = settings(
    max_examples=25, stateful_step_count=40, suppress_health_check=[HealthCheck.too_slow]
)
TestExtendedClusters = ExtendedClusterMachine.TestCase
TestExtendedClusters.settings = settings(TestClusters.settings, max_examples=15)
