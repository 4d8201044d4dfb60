"""The stateful test of a Raft: hypothesis chooses what happens to a cluster.

An exhaustive search checks all states, but only within small bounds. These runs go far beyond:
many terms, long logs, crashes, partitions, and lost, late and repeated messages.

`model_check.step_machine` and `model_check.adapter_machine` give the subclass for a step function
or an adapter. The properties are asserted by the `CheckedCluster`, after each action of a rule: an
``@invariant`` would miss a violation that the same rule repairs.
"""

import sys
from collections.abc import Callable, Collection, Sequence
from functools import cache
from itertools import combinations
from typing import ClassVar, Protocol

from hypothesis import Phase, currently_in_test_context, event, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from model_check.raft.custom_events import EventDeclaration
from model_check.stateful.cluster import CheckedCluster
from raft_ref import (
    ApplyTurn,
    ChangeRequest,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    LeaseExpired,
    Members,
    NodeId,
    QuorumCheck,
    ReadRequest,
    RequestTimeout,
    Restart,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.disk import WriteCompleted

__tracebackhide__ = True  # for pytest: a failure is about the servers, not about this code

Group = tuple[NodeId, ...]

# What is drawn depends on the size of the cluster alone, never on its state. So a rule keeps its
# meaning when hypothesis removes an earlier one. The simplest value of each strategy comes first.


@cache
def _groups(servers: range) -> st.SearchStrategy[Group]:
    """Draw some of the servers: mostly none or a minority, without which the others can go on."""
    every = [each for size in range(len(servers)) for each in combinations(servers, size)]
    small = [each for each in every if 2 * len(each) < len(servers)]
    large = every[len(small) :]
    # Minorities are repeated, so that they outnumber the larger groups more than two to one.
    times = 1 + 2 * len(large) // len(small)
    return st.sampled_from([()] * (len(large) // 2) + sorted(small * times, key=len) + large)


@cache
def _each_of(values: Sequence[int]) -> st.SearchStrategy[int]:
    return st.sampled_from(values)


@st.composite
def _features(draw: st.DrawFn) -> tuple[str, ...]:
    optional = draw(st.runner()).implementation.optional
    return tuple(name for name in optional if draw(st.booleans()))


sizes = st.runner().flatmap(lambda machine: _each_of(machine.implementation.sizes))
servers = st.runner().flatmap(lambda machine: _each_of(machine.cluster.servers))
groups = st.runner().flatmap(lambda machine: _groups(machine.cluster.servers))
own_timers = st.runner().flatmap(lambda machine: st.sampled_from(machine.implementation.timers))
requests = st.sampled_from([0, 1, 1, 2])
hops = st.sampled_from([None, None, None, 1, 2, 3])
"""How far an exchange gets: 1 delivers requests, 2 also their answers, None all that follows."""
settled = st.booleans()
"""Whether the cluster settles first: most extensions need a leader that has committed an entry."""
ages = st.integers(0, 15)
"""Selects a message by its age: 0 is the newest."""

TIMERS = {each.__name__: each() for each in (ContactLost, QuorumCheck, TransferTimeout)}


def _takes(*kinds: type) -> Callable[[RaftMachine], bool]:
    def takes_such_events(machine: RaftMachine) -> bool:
        return not machine.cluster.events.isdisjoint(kinds)

    return takes_such_events


def _keeps_order(machine: RaftMachine) -> bool:
    return machine.cluster.keeps_order


class Implementation(Protocol):
    """A Raft of which clusters can be started."""

    sizes: tuple[int, ...]
    """The numbers of servers to try."""
    optional: tuple[str, ...]
    """The features that a cluster may have or not."""
    shrinks: bool
    """Whether hypothesis should shrink a failing example."""

    @property
    def timers(self) -> Sequence[EventDeclaration]:
        """The timers that a variant of Raft adds."""

    def start(
        self, servers: int, spare: int, batch: int, features: Collection[str]
    ) -> CheckedCluster:
        """Start a new cluster with these optional ``features``. If the members can change, up to
        ``spare`` servers start as non-members. A message has at most ``batch`` entries, if that can
        be chosen."""

    def end(self, cluster: CheckedCluster, error: BaseException | None) -> None:
        """Note an example that has ended with ``error``, or has passed. After the last one, fail
        the test if it is inconclusive."""


class RaftMachine(RuleBasedStateMachine):
    """A cluster of `implementation`. In all rules, ``absent`` servers get and send no message."""

    implementation: ClassVar[Implementation]
    cluster: CheckedCluster

    def __init_subclass__(cls) -> None:
        # All failures are raised in one place, and their message is their explanation.
        usual = cls.TestCase.settings
        shrinks = not hasattr(cls, "implementation") or cls.implementation.shrinks
        skipped = {Phase.explain} if shrinks else {Phase.explain, Phase.shrink}
        phases = [each for each in usual.phases if each not in skipped]
        cls.TestCase.settings = settings(usual, phases=phases, report_multiple_bugs=False)

    def __init__(self) -> None:
        super().__init__()
        self._earlier_error = sys.exception()

    @initialize(
        servers=sizes,
        spare=st.integers(0, 2),
        batch=st.sampled_from([1, 1, 2, 64]),
        features=_features(),
    )
    def start(self, servers: int, spare: int, batch: int, features: tuple[str, ...]) -> None:
        """See `Implementation.start`."""
        self.cluster = self.implementation.start(servers, spare, batch, features)

    def teardown(self) -> None:
        """End the servers, and count their milestones, also in the statistics of hypothesis."""
        if not hasattr(self, "cluster"):
            return
        self.cluster.close()
        if currently_in_test_context():
            for name in self.cluster.reached():
                event(f"reached {name}")
            # hypothesis calls this in a ``finally`` clause, and does not pass the outcome on.
            error = sys.exception()
            self.implementation.end(self.cluster, None if error is self._earlier_error else error)

    # --- single events -------------------------------------------------------------------------

    @rule(server=servers)
    def timeout(self, server: NodeId) -> None:
        """The election timer of a server fires."""
        self.cluster.occur(server, ElectionTimeout())

    @rule(server=servers)
    def heartbeat(self, server: NodeId) -> None:
        """The heartbeat timer of a server fires."""
        self.cluster.occur(server, RequestTimeout())  # the other timer that resends
        self.cluster.occur(server, HeartbeatTimeout())

    @rule(server=servers)
    def request(self, server: NodeId) -> None:
        """A client sends a command to a server. Only here may the command be a repetition."""
        self.cluster.occur(server, ClientRequest(f"v{server}"))

    @rule(server=servers)
    def restart(self, server: NodeId) -> None:
        """A server crashes and restarts."""
        self.cluster.occur(server, Restart())

    # --- the network ---------------------------------------------------------------------------

    @rule(age=ages)
    def deliver(self, age: int) -> None:
        """A message in flight arrives, or an event that the adapter has listed happens, such as the
        timeout of a single call."""
        cluster = self.cluster
        listed = [
            (server, it) for server in cluster.servers for it in cluster.listed_events(server)
        ]
        # If the adapter lists events, a third of the ages selects one of them.
        if listed and age % 3 == 2:
            cluster.occur(*listed[age // 3 % len(listed)])
        elif under_way := self.cluster.run.deliverable():
            self.cluster.deliver(under_way[-1 - age % len(under_way)])

    @rule(server=servers, age=ages, count=st.sampled_from([1, 4, 12]))
    def repeat(self, server: NodeId, age: int, count: int) -> None:
        """Some messages arrive at a server again, the newer ones first."""
        old = [each for each in reversed(self.cluster.run.delivered) if each.link[1] == server]
        for sending in old[age % max(len(old), 1) :][:count]:
            self.cluster.deliver(sending)

    @rule(absent=groups, hops=hops)
    def exchange(self, absent: Group, hops: int | None) -> None:
        """All messages under way arrive, however old."""
        self.cluster.exchange(absent, hops=hops)

    @precondition(_keeps_order)
    @rule(server=servers)
    def disconnect(self, server: NodeId) -> None:
        """The links of a server lose their messages. On other networks, they just never arrive."""
        for sending in [each for each in self.cluster.run.pending if server in each.link]:
            self.cluster.lose(sending)

    # --- elections and replication -------------------------------------------------------------

    @rule(server=servers, absent=groups)
    def elect(self, server: NodeId, absent: Group) -> None:
        """A server stands for election."""
        self.cluster.elect(server, absent)

    @rule(server=servers, rival=servers, hops=hops)
    def compete(self, server: NodeId, rival: NodeId, hops: int | None) -> None:
        """Two servers stand for election at once."""
        self.cluster.compete(server, rival, hops)

    @rule(requests=requests, absent=groups, hops=hops)
    def replicate(self, requests: int, absent: Group, hops: int | None) -> None:
        """Each leader, deposed or not, gets requests and reaches some servers."""
        for leader in self.cluster.leaders():
            self.cluster.replicate(leader, requests, absent, hops)

    @rule(server=servers, absent=groups, requests=requests, behind=groups, hops=hops)
    def lead(
        self, server: NodeId, absent: Group, requests: int, behind: Group, hops: int | None
    ) -> None:
        """A server stands for election, gets requests, and leaves some servers ``behind``."""
        self.cluster.elect(server, absent)
        self.cluster.replicate(server, requests, behind, hops)

    @rule(server=servers, requests=requests, behind=groups, hops=hops, unsent=requests)
    def succeed(
        self, server: NodeId, requests: int, behind: Group, hops: int | None, unsent: int
    ) -> None:
        """Each leader gets requests that it cannot pass on, and a server takes over without them,
        as in Figure 8."""
        leaders = self.cluster.leaders()
        for leader in leaders * unsent:
            self.cluster.request(leader)
        if server in leaders:
            self.restart(server)
        self.lead(server, tuple(leaders[-1:]), requests, behind, hops)

    # --- extensions ----------------------------------------------------------------------------

    @precondition(_takes(WriteCompleted))
    @rule(server=servers)
    def write(self, server: NodeId) -> None:
        """The disk of a server completes its oldest write."""
        self.cluster.occur(server, WriteCompleted())

    @precondition(_takes(ApplyTurn))
    @rule(server=servers)
    def apply(self, server: NodeId) -> None:
        """The thread of a server that applies takes its next item."""
        self.cluster.occur(server, ApplyTurn())

    @precondition(_takes(*map(type, TIMERS.values())))
    @rule(timer=st.sampled_from([*TIMERS]), absent=groups)
    def timer(self, timer: str, absent: Group) -> None:
        """A timer of an extension fires at all servers that are not absent."""
        for server in self._present(absent):
            self.cluster.occur(server, TIMERS[timer])

    @precondition(lambda machine: bool(machine.implementation.timers))
    @rule(timer=own_timers, absent=groups, hops=st.sampled_from([0, None, 1]))
    def own_timer(self, timer: EventDeclaration, absent: Group, hops: int | None) -> None:
        """A timer of a variant fires at all servers that are not absent."""
        since = self.cluster.now
        for server in self._present(absent):
            self.cluster.occur(server, timer.event())
        if hops != 0:
            self.cluster.exchange((), since=since, hops=hops)

    @precondition(_takes(TransferRequest))
    @rule(settled=settled, to=servers, absent=groups, hops=hops)
    def transfer(self, settled: bool, to: NodeId, absent: Group, hops: int | None) -> None:
        """Each leader is asked to hand over."""
        for leader in self._leaders(settled):
            if leader != to:
                self._ask(leader, TransferRequest(to), absent, hops)

    @precondition(_takes(Compact))
    @rule(settled=settled, absent=groups, beyond=st.sampled_from([0, 0, -1, 1]))
    def compact(self, settled: bool, absent: Group, beyond: int) -> None:
        """The servers are asked for a snapshot up to their commit index, or one next to it."""
        if settled:
            self.cluster.settle()
        for server in self._present(absent):
            self.cluster.occur(
                server, Compact(self.cluster.states[server - 1].commit_index + beyond)
            )

    @precondition(_takes(ReadRequest))
    @rule(settled=settled, absent=groups, hops=hops)
    def read(self, settled: bool, absent: Group, hops: int | None) -> None:
        """Each leader, deposed or not, gets a read."""
        for leader in self._leaders(settled):
            self._ask(leader, ReadRequest(0), absent, hops)

    @precondition(_takes(LeaseExpired))
    # 1000 stands for all rounds.
    @rule(last_round=st.sampled_from([1000, 1, 2, 3]))
    def expire(self, last_round: int) -> None:
        """The leases of each leader expire, up to a round."""
        for leader in self.cluster.leaders():
            self.cluster.occur(leader, LeaseExpired(last_round))

    @precondition(_takes(ChangeRequest))
    @rule(
        settled=settled,
        without=groups,
        learner=st.booleans(),
        at_once=st.sampled_from([False, False, False, True]),
        times=st.integers(1, 3),
        absent=groups,
        compacted=st.booleans(),
    )
    def change(
        self,
        settled: bool,
        without: Group,
        learner: bool,
        at_once: bool,
        times: int,
        absent: Group,
        compacted: bool,
    ) -> None:
        """Each leader is asked, ``times`` times, to remove the voters in ``without``. With
        ``learner``, one of them becomes a learner. With ``at_once``, all change in one request,
        which the leader may have to refuse. With ``compacted``, snapshots follow."""
        goal = Members(frozenset(self._present(without)), learners=frozenset(without[:learner]))
        for leader in self._leaders(settled) * times:
            self.cluster.change(leader, goal, at_once=at_once)
            self.cluster.replicate(leader, 0, absent)
        if compacted:
            self.compact(False, absent, 0)

    def _leaders(self, settled: bool) -> list[NodeId]:
        if settled:
            self.cluster.settle()
        return self.cluster.leaders()

    def _ask(
        self,
        leader: NodeId,
        request: TransferRequest | ReadRequest,
        absent: Group,
        hops: int | None,
    ) -> None:
        since = self.cluster.now
        self.cluster.occur(leader, request)
        self.cluster.exchange({*absent} - {leader}, since=since, hops=hops)

    def _present(self, absent: Group) -> list[NodeId]:
        return [each for each in self.cluster.servers if each not in absent]
