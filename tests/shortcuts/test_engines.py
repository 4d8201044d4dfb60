"""Both explorers find the shortest run that violates a definition, and only such a run."""

from functools import cache
from itertools import product

import pytest

from model_check.kernel.network import Replayable
from model_check.kernel.node import Node, Outcome
from model_check.kernel.system import System
from model_check.raft.disk import DiskMonitor
from raft_ref import HeartbeatTimeout, Restart
from spec.properties import properties_of
from tests.shortcuts.definitions import DEFINED, History
from tests.shortcuts.faulty_servers import SERVERS, SHAPES, FaultyServers
from tests.shortcuts.test_properties import Unabridged
from tests.support.engines import both_agree
from tests.support.sizes import sized

LENGTH = 12


class Scripted(Node):
    """Each server takes its own steps in their order. The explorers interleave the servers."""

    count = len(SERVERS)

    def __init__(self, initial, steps):
        self._initial, self.steps = initial, {(it.node, it.before): it for it in steps}

    def initial(self, node):
        return self._initial[node - 1]

    def events(self, node, state):
        return [self.steps[node, state].event] if (node, state) in self.steps else []

    def step(self, node, state, event):
        return Outcome(self.steps[node, state].after, self.steps[node, state].outputs)

    def is_restart(self, event):
        return isinstance(event, Restart)

    def arrival(self, message):
        return 1, HeartbeatTimeout()

    def sender(self, message):
        return 1


def scripted(seed, shape):
    """Servers whose steps violate nothing in the order in which they were drawn, except that the
    last step does for an odd ``seed``."""
    servers, steps = FaultyServers(seed, shape), {}
    states = servers.initial
    checker = Unabridged(states)
    while len(steps) < LENGTH:
        step = servers.step(states)
        after = (*states[: step.node - 1], step.after, *states[step.node :])
        following = checker.after(step, after)
        is_new = step.after != step.before and (step.node, step.after) not in steps
        must_violate = seed % 2 and len(steps) == LENGTH - 1
        if is_new and following.violated <= DEFINED and bool(following.violated) == must_violate:
            steps[step.node, step.before], states, checker = step, after, following
    return Scripted(servers.initial, steps.values())


def shortest_violation(node):
    """The length of the shortest runs that violate a definition, and what they violate."""
    level = {History(tuple(map(node.initial, SERVERS)))}
    for depth in range(1, LENGTH + 1):
        level = {
            each.after(step, (*each.now[: server - 1], step.after, *each.now[server:]))
            for each in level
            for server, state in enumerate(each.now, start=1)
            if (step := node.steps.get((server, state)))
        }
        violated = set().union(*(each.violated for each in level))
        if violated:
            return depth, violated
    return None, set()


@cache
def monitor():
    return DiskMonitor(each for each in properties_of({"snapshots"}) if each.name in DEFINED)


@pytest.mark.expensive
def test_the_explorers_agree_with_the_definitions():
    verdicts = set()
    for shape, seed in product(SHAPES, range(sized(4, full=16))):
        node = scripted(seed, shape)
        depth, violated = shortest_violation(node)
        found = both_agree(System(node, Replayable(), monitor()), symmetry=False)
        assert (len(found.actions) if found.violation else None) == depth, (shape, seed)
        assert not found.violation or found.violation.property in violated, (shape, seed)
        verdicts.add(found.verdict)
    assert verdicts == {"holds", "violated"}
