"""Each kind of step within one node can reach a milestone by itself."""

from model_check.kernel.monitor import PropertyMonitor
from model_check.kernel.node import Outcome
from model_check.kernel.system import System
from tests.support.engines import both_agree
from tests.support.random_systems import NETWORKS, Dice, Letter, RandomNodes, rises_above


class WritesToItself(RandomNodes):
    def initial(self, node):
        return 0

    def events(self, node, state):
        return iter([0] if state == 0 else [])

    def outcomes(self, node, state, event):
        return (Outcome(1, (), (Letter(node, node, 0),)) if event == 0 else Outcome(2),)


def test_an_event_and_a_message_to_oneself_reach_their_milestones():
    node = WritesToItself(Dice(0), 1, 3, 1, 1, 1, failures=0, has_restarts=False)
    system = System(node, NETWORKS["once"], PropertyMonitor([], map(rises_above, (0, 1))))
    assert both_agree(system).reached == {"rises above 0": 1, "rises above 1": 2}
