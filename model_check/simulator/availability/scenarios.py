"""The permanent faults under which a Raft's availability is tested, such as a link that stays cut.

Each `Scenario` leaves a healthy, connected majority, which could go on committing. It also says
what has happened before the fault, such as that a server has missed the last command. `search`
prepares a cluster by each, and looks whether it stalls. Some scenarios are known to stall real
Rafts, and the others are random.
"""

from collections.abc import Callable, Collection, Iterable, Iterator
from itertools import combinations
from random import Random
from typing import NamedTuple, get_args

from msgspec.structs import replace

from model_check.findings.lasting_fault import LastingFault, ServerFault
from model_check.findings.stall import PROGRESS
from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.healing.lasting.phase import MOVES_PER_SERVER
from model_check.simulator.healing.phase import heal
from model_check.simulator.run import NEW_COMMAND, Run
from model_check.simulator.servers import RoutedMessage, Servers
from model_check.simulator.stabilize import retrying, take_moves
from raft_ref import ContactLost, ElectionTimeout, HeartbeatTimeout, NodeId
from raft_ref.event_kinds import EnvironmentEvent


class Scenario(NamedTuple):
    """A fault that strikes a cluster after its first commit. Server 1 stands for the leader."""

    fault: LastingFault
    lagging: tuple[NodeId, ...] = ()
    """The servers that have missed the last command."""
    timed_out: tuple[NodeId, ...] = ()
    """The servers that have then begun an election, whose messages were lost."""

    def prepared[MessageT: RoutedMessage](
        self, servers: Servers[MessageT], before_each: Callable[[], None]
    ) -> tuple[Run[MessageT], LastingFault] | None:
        """Return the run up to the fault, and the fault with the numbers of its servers there; None
        if the cluster does not work even without a fault."""
        run = Run(servers, PROGRESS).resume()
        healing = heal(run, workload="command", before_each=before_each)
        run = healing.run
        if (
            healing.run.violated
            or healing.undecided
            or not (leader := RunningCluster(run).leader())
        ):
            return None
        # The scenario calls the leader 1, so that server and the real leader swap numbers.
        actual = {node: node for node in run.nodes} | {1: leader, leader: 1}
        reached = [actual[node] for node in run.nodes if node not in self.lagging]
        for event in (NEW_COMMAND, HeartbeatTimeout()) if self.lagging else ():
            _cause(run, leader, event, reached)
        for node in map(actual.__getitem__, self.timed_out):
            _cause(run, node, ContactLost(), [node])
            _cause(run, node, ElectionTimeout(), [node])
        cut = self.fault.cut
        server = self.fault.server
        fault = replace(
            self.fault,
            cut=tuple((actual[source], actual[destination]) for source, destination in cut),
            server=(server[0], actual[server[1]]) if server else None,
        )
        return None if run.violated else (run, fault)


def _cause[MessageT: RoutedMessage](
    run: Run[MessageT], node: NodeId, event: EnvironmentEvent, among: Collection[NodeId]
) -> None:
    for moves in run.moves_for(node, event), retrying(run, among):
        take_moves(run, moves, limit=MOVES_PER_SERVER * len(among))


def _both_ways(links: Iterable[tuple[NodeId, NodeId]]) -> LastingFault:
    return LastingFault(cut=tuple(sorted({way for link in links for way in (link, link[::-1])})))


def directed_scenarios(nodes: range) -> Iterator[Scenario]:
    """Yield the scenarios that are known to stall some Raft, the most telling first."""
    last = nodes[-1]
    # The leader, or a follower, can send but receives nothing.
    for deaf in 1, last:
        yield Scenario(LastingFault(cut=tuple((node, deaf) for node in nodes if node != deaf)))
    yield Scenario(LastingFault(server=("fast-clock", last)), (last,), (last,))
    yield Scenario(LastingFault(server=("hung-disk", 1)))
    # The leader reaches only S2, and no majority can be formed without S2.
    down = nodes[len(nodes) // 2 + 2 :]
    links = combinations(nodes, 2)
    yield Scenario(_both_ways(it for it in links if (it[0] == 1 and it[1] > 2) or it[1] in down))
    yield Scenario(LastingFault(server=("failing-disk", 1)))
    yield Scenario(LastingFault(cut=tuple((1, node) for node in nodes[1:])))
    yield Scenario(LastingFault(server=("slow-clock", 1)))


def random_scenario(nodes: range, chance: Random) -> Scenario:
    """Return a scenario that leaves a healthy, connected majority."""
    if chance.random() < 0.4:
        server = chance.choice((1, chance.choice(nodes[1:])))
        fault = LastingFault(server=(chance.choice(get_args(ServerFault)), server))
    else:
        majority = {*chance.sample(nodes, len(nodes) // 2 + 1)}
        links = [link for link in combinations(nodes, 2) if not majority.issuperset(link)]
        if is_one_way := chance.random() < 0.6:
            links += [link[::-1] for link in links]
        cut = sorted(chance.sample(links, chance.randint(1, len(links))))
        fault = LastingFault(cut=tuple(cut)) if is_one_way else _both_ways(cut)

    def some_followers() -> tuple[NodeId, ...]:
        return tuple(node for node in nodes[1:] if chance.random() < 0.3)

    return Scenario(fault, some_followers(), some_followers())
