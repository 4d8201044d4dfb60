"""Runs the key-value cluster in a deterministic simulation; `simulate` is the entry point.

It connects the real servers' logic to a simulated network, disks, clients and faults, all driven by
one event queue and one seeded generator. Faults last for a while, and then the cluster gets time to
settle. The result is checked elsewhere; see `outcome`.
"""

from collections import Counter
from dataclasses import dataclass, field, replace
from random import Random

from raft_ref.cluster.history import RecordedOperation
from raft_ref.cluster.server.compaction import SnapshotPolicy
from raft_ref.cluster.server.driver import Driver
from raft_ref.cluster.server.frames import Frame
from raft_ref.cluster.server.replication import server_config
from raft_ref.cluster.server.server import Server
from raft_ref.cluster.server.timers import Seconds, Timing
from raft_ref.cluster.simulation.clients import SimulatedClient, SimulatedSessionClient
from raft_ref.cluster.simulation.disk import Disk
from raft_ref.cluster.simulation.event_queue import EventQueue
from raft_ref.cluster.simulation.faults import Faults
from raft_ref.cluster.simulation.host import Host, NewDriver, NewServer
from raft_ref.cluster.simulation.network import NORMAL, NetworkConditions, SimulatedNetwork
from raft_ref.cluster.simulation.operator import Operator
from raft_ref.cluster.simulation.outcome import Metrics, Recording, SimulationOutcome
from raft_ref.config import Config, Window
from raft_ref.types import Log, Members, NodeId, PersistentState

TIMING = Timing(election_timeout=0.15, heartbeat_interval=0.05, request_timeout=1.0)

SETTLE_TIME: Seconds = 2.5
"""The time without faults at the end of a run. Then all servers must agree."""

MAX_ENTRIES = 3
MAX_SIZE = 150
WINDOW = Window(max_entries=8, max_size=300)
"""Much lower than the limits in `replication`, so that short runs reach them."""

SNAPSHOTS = SnapshotPolicy(entries=6, chunk=24)


@dataclass(frozen=True, slots=True, kw_only=True)
class SimulationScale:
    """The size of a run."""

    servers: int = 3
    clients: int = 3
    session_clients: int = 1
    keys: int = 2
    seconds: Seconds = 3.0
    """The simulated time with clients and faults. `SETTLE_TIME` is added to it."""
    fault_interval: Seconds = 0.5
    """The mean time between two faults."""
    network: NetworkConditions = NORMAL
    snapshots: bool = False
    """Whether servers take snapshots, after every few entries."""
    operator: bool = False
    """Whether an operator adds and removes servers, and moves the leadership."""
    traces: bool = True
    """Whether servers keep traces. Without, a leader sends its entries while it writes them."""


def simulate(
    seed: int,
    scale: SimulationScale = SimulationScale(),
    new_server: NewServer = Server,
    new_driver: NewDriver = Driver,
) -> SimulationOutcome:
    """Simulate the run with this seed.

    ``new_server`` and ``new_driver`` can create versions with a known bug, to test whether it is
    found.
    """
    run = SimulationRun(scale, Random(seed), new_server, new_driver)  # noqa: S311 - not for secrets
    run.run()
    return run.outcome()


@dataclass(slots=True)
class SimulationRun:
    """The parts of a run."""

    scale: SimulationScale
    chance: Random
    new_server: NewServer
    new_driver: NewDriver
    queue: EventQueue = field(default_factory=EventQueue)
    history: list[RecordedOperation] = field(default_factory=list)
    hosts: dict[NodeId, Host] = field(init=False)
    network: SimulatedNetwork = field(init=False)
    faults: Faults = field(init=False)

    def __post_init__(self) -> None:
        self.network = SimulatedNetwork(self.queue, self.chance, self._deliver, self.scale.network)
        self.hosts = {server: self._host(server) for server in self._founders}
        self.faults = Faults(
            self.queue,
            self.chance,
            self.hosts,
            self.network,
            self.scale.network,
            self.scale.fault_interval,
            self.scale.seconds,
        )

    @property
    def _founders(self) -> tuple[NodeId, ...]:
        return tuple(range(1, self.scale.servers + 1))

    def run(self) -> None:
        """Run with faults, then without."""
        scale = self.scale
        # The servers that clients use. The operator changes this list as it replaces them.
        public = list(self.hosts.values())
        for host in self.hosts.values():
            host.start()
        for client in self._clients(public):
            client.schedule()
        if scale.operator:
            Operator(
                self.queue,
                self.chance,
                self.hosts,
                public,
                self._host,
                scale.servers,
                scale.seconds,
            ).schedule()
        self.faults.begin()
        self.queue.run_until(self.scale.seconds)
        self.faults.end()
        self.queue.run_until(self.scale.seconds + SETTLE_TIME)

    def outcome(self) -> SimulationOutcome:
        """The outcome, after `run`."""
        servers = {number: host.server for number, host in self.hosts.items() if host.server}
        latest = max(servers.values(), key=lambda each: each.state.commit_index, default=None)
        members = latest.replica.members.servers if latest else frozenset()
        servers = {number: each for number, each in servers.items() if number in members}
        # The founders, and the servers that were added later.
        named = self._founders, tuple(self.hosts)[self.scale.servers :]
        recordings = (
            Recording(each.config, tuple(each.disk.trace), *named) for each in self.hosts.values()
        )
        return SimulationOutcome(
            tuple(self.history),
            tuple(recordings) if self.scale.traces else (),
            {number: server.state for number, server in servers.items()},
            {number: dict(server.state_machine.store) for number, server in servers.items()},
            {number: host.error for number, host in self.hosts.items() if host.error},
            self._metrics(),
            {number: server.state_machine.digest for number, server in servers.items()},
        )

    def _metrics(self) -> Metrics:
        hosts = self.hosts.values()
        return Metrics(
            steps=sum(host.steps for host in hosts),
            frames=self.network.sent,
            lost=self.network.lost,
            repeated=self.network.repeated,
            writes=sum(host.disk.writes for host in hosts),
            crashes=sum(host.crashes for host in hosts),
            partitions=self.faults.partitions,
            pauses=self.faults.pauses,
            **sum((host.counts for host in hosts), Counter[str]()),
        )

    def _host(self, server: NodeId) -> Host:
        founders = Members.all_voting(self._founders)
        return Host(
            _config(server, founders.voters | {server}),
            TIMING,
            self.queue,
            self.chance,
            self.network.send,
            self.new_server,
            self.new_driver,
            Disk(self.chance, PersistentState(log=Log(snapshot_members=founders))),
            # Limits that are never reached turn snapshots off.
            SNAPSHOTS if self.scale.snapshots else SnapshotPolicy(entries=2**62, size=2**62),
            self.scale.traces,
        )

    def _deliver(self, source: NodeId, destination: NodeId, frame: Frame) -> None:
        self.hosts[destination].receive(source, frame)

    def _clients(self, hosts: list[Host]) -> list[SimulatedClient | SimulatedSessionClient]:
        keys = [b"k%d" % n for n in range(self.scale.keys)]
        clients: list[SimulatedClient | SimulatedSessionClient] = [
            SimulatedClient(
                number, self.queue, self.chance, hosts, self.history, keys, self.scale.seconds
            )
            for number in range(1, self.scale.clients + 1)
        ]
        clients += [
            SimulatedSessionClient(
                number, self.queue, self.chance, hosts, self.history, self.scale.seconds
            )
            for number in range(1001, 1001 + self.scale.session_clients)
        ]
        return clients


def _config(server: NodeId, servers: frozenset[NodeId]) -> Config:
    return replace(
        server_config(server, servers),
        max_entries_per_append=MAX_ENTRIES,
        max_size_per_append=MAX_SIZE,
        pipelining=WINDOW,
    )
