"""The random runs of ``conform play``, taken on the core."""

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.system import RaftAction
from model_check.simulator.choosers.phases.kinds import RandomKind, SeededRun
from model_check.simulator.core import CoreServers, Swarm
from model_check.simulator.run import Run


def random_runs(
    kind: RandomKind, bounds: Bounds, count: int, seed: int = 0, **setup
) -> list[list[RaftAction]]:
    """The actions of the first ``count`` runs. Their steps are not checked."""
    swarm = Swarm(features=bounds.features, required=bounds.features)
    servers = CoreServers(Setup(bounds=bounds, **setup), swarm)
    runs = [Run.of(servers, ()) for _ in range(count)]
    for number, run in enumerate(runs):
        for move in SeededRun(kind, seed, number).chooser(run).moves():
            run.take(move)
    return [[each.action for each in run.moves] for run in runs]
