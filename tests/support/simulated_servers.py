"""The servers on which tests of the simulator run: the core, and the toy behind its adapter."""

from model_check.plan.features import ALL_FEATURES
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.choosers.rates import Rates
from model_check.simulator.core import CoreServers, Swarm
from spec.properties import PROPERTY_NAMES


def core(features=ALL_FEATURES, *, servers=3, voters=None, required=False, **setup):
    bounds = Bounds(servers=servers, voters=voters)
    on = frozenset(features)
    swarm = Swarm(features=on, required=on if required else frozenset())
    return CoreServers(Setup(bounds=bounds, properties=PROPERTY_NAMES, **setup), swarm)


def only(happening):
    never = dict.fromkeys(("delivery", "reordering", "delay", "writing", "burst", "curiosity"), 0)
    return Rates(weights={happening: 1}, aims={}, **never)
