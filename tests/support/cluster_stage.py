"""A simulated cluster without random faults, in which a test makes things happen."""

from random import Random

from raft_ref.cluster.server.commands import as_text
from raft_ref.cluster.server.driver import Driver
from raft_ref.cluster.server.orders import AddServer
from raft_ref.cluster.server.server import Server
from raft_ref.cluster.simulation.disk import Disk
from raft_ref.cluster.simulation.network import NetworkConditions
from raft_ref.cluster.simulation.run import SimulationRun, SimulationScale

IN_ORDER = NetworkConditions(loss=0, repetition=0, delay=1e-30)
"""Each frame takes the same time, as on one TCP connection."""


class SteadyDisk(Disk):
    def _seconds(self):
        return 0.002


class Stage:
    """Servers that have a leader. ``intercept`` may change each frame, or lose it with None."""

    def __init__(self, servers=3, *, traces=True):
        scale = SimulationScale(servers=servers, network=IN_ORDER, snapshots=True, traces=traces)
        self.run = SimulationRun(scale, Random(1), Server, Driver)  # noqa: S311
        self.hosts, self.frames = self.run.hosts, []
        self.intercept = lambda _source, _destination, frame: frame
        self.run.network.deliver = self._deliver
        for host in self.hosts.values():
            host.disk = SteadyDisk(host.disk.chance, host.disk.durable)
            host.start()
        self.ask("SET", "first", "1", at=self.until(lambda: self.leader))

    def _deliver(self, source, destination, frame):
        if (frame := self.intercept(source, destination, frame)) is not None:
            self.frames.append(frame)
            if destination in self.hosts:
                self.hosts[destination].receive(source, frame)

    @property
    def leader(self):
        leaders = [each for each in self.hosts.values() if each.server and each.server.is_leader]
        return max(leaders, key=lambda each: each.server.state.current_term, default=None)

    @property
    def followers(self):
        return [each for each in self.hosts.values() if each is not self.leader]

    @property
    def now(self):
        return self.run.queue.now

    def wait(self, seconds):
        self.run.queue.run_until(self.now + seconds)
        assert [each.error for each in self.hosts.values() if each.error] == []

    def until(self, is_so, within=5):
        end = self.now + within
        while not (found := is_so()):
            assert self.now < end, "it has not happened"
            self.wait(0.002)
        return found

    def send(self, *words, at=None):
        """The list to which the reply will be added."""
        replies = []
        (at or self.leader).execute(as_text(tuple(map(str.encode, words))), replies.append)
        return replies

    def ask(self, *words, at=None):
        replies = self.send(*words, at=at)
        return self.until(lambda: replies)[0]

    def fill(self, count, prefix="key"):
        for number in range(count):
            self.ask("SET", f"{prefix}-{number}", "x" * 40)

    def order(self, order, at=None):
        answers = []
        (at or self.leader).give(order, answers.append)
        return self.until(lambda: answers)[0]

    def add(self, number, *, promote=True, starts=True):
        host = self.hosts[number] = self.run._host(number)
        if starts:
            host.start()
        assert self.order(AddServer(number, f"server-{number}", promote)).outcome == "done"
        return host

    def sent(self, kind):
        """The frames or messages of a kind that have arrived."""
        found = (getattr(each, "message", each) for each in self.frames)
        return [each for each in found if isinstance(each, kind)]

    def has_caught_up(self, host):
        return host.server.state_machine.digest == self.leader.server.state_machine.digest
