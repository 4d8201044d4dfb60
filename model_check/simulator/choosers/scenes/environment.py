"""The actions of which scripts with drawn details are made, such as "elect S2" or "write twice".

Such a script is a generator of moves. Unlike a fixed script (`actions`), it picks its servers and
counts as it goes, by the state of the run and at random. `play` and
`model_check.simulator.choosers.disks` subclass `SceneEnvironment`.
"""

from collections.abc import Iterable

from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.actions import Do, ScriptPart
from model_check.simulator.choosers.network import delay
from model_check.simulator.choosers.scripted import ScriptedEnvironment
from model_check.simulator.servers import RoutedMessage
from raft_ref import NodeId


class SceneEnvironment[MessageT: RoutedMessage](ScriptedEnvironment[MessageT]):
    """A base class for environments that play scenes on at least three voters."""

    def elect(self, node: NodeId) -> ChosenMoves[MessageT]:
        """Yield an election of ``node``. Voters that stay loyal to a leader time out first."""
        yield from self._moves_of(Do.ELECT, node)
        if node not in self._leaders():
            for voter in (other for other in self._reached_by(node) if other != node):
                yield from self._moves_of(Do.TIME_OUT, voter)
                yield from self.hold_back_from(voter)
            yield from self._moves_of(Do.ELECT, node)

    def hold_back_from(self, *nodes: NodeId) -> ChosenMoves[MessageT]:
        """Yield the delay or loss of the messages that ``nodes`` have in flight."""
        return delay(self.run, [sent for sent in self.run.deliverable() if sent.link[0] in nodes])

    def do(self, kind: Do, node: NodeId) -> ChosenMoves[MessageT]:
        """Yield an action, and then deliveries until the cluster is quiet."""
        yield from self._moves_of(kind, node)
        yield from self.exchange()

    def write(self, node: NodeId, count: int, *, in_turn: bool = False) -> ChosenMoves[MessageT]:
        """Yield ``count`` writes. Unless they come ``in_turn``, some are committed together."""
        for _ in range(count):
            yield from self._moves_of(Do.PROPOSE, node)
            if in_turn or self.happens(0.5):
                yield from self.exchange()
            elif self.happens(0.5):
                yield from self.hold_back_from(node)
        yield from self.exchange()

    def current_leader(self) -> NodeId:
        """The leader with the highest term, or the first leader if no server leads."""
        return self._server(ScriptPart.LEADER)

    def others(self, node: NodeId | None) -> list[NodeId]:
        """All servers but ``node``, in a random order."""
        others = [other for other in self.run.nodes if other != node]
        return self._chance.sample(others, len(others))

    def successor(self, old: NodeId | None) -> NodeId:
        """A server other than ``old`` whose log lets it win an election."""
        return self.most_recent(self.others(old))

    def most_recent(self, nodes: Iterable[NodeId]) -> NodeId:
        """The first of ``nodes`` whose log is at least as up to date as those of the others."""
        logs = {node: self.run.states[node - 1].log for node in nodes}
        return max(logs, key=lambda node: (logs[node].last_term, logs[node].last_index))

    def happens(self, probability: float) -> bool:
        """Draw whether something with this ``probability`` happens."""
        return self._chance.random() < probability
