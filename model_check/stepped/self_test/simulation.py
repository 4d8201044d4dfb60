"""Tests the request ``simulate``, with which an adapter takes random runs by itself.

Only ``raft-ref adapter test`` does this. In ``conform``, each search that uses the request begins
with the same trial.
"""

from contextlib import closing
from dataclasses import replace
from time import perf_counter

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.confirming.determinism import diagnosed
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.self_test.checks import SelfTest
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from model_check.stepped.simulation.search import (
    SUSPECT,
    TRIAL_STEPS,
    SimulationSearch,
    can_simulate,
)

MOST_SLOWDOWN = 10
"""The factor by which a simulation may be slower than declared before the user is told. It allows
for a busy machine."""
WARM_UP_SECONDS = 3
"""The time that an adapter gets to reach its speed, since a JVM starts slowly."""


class _TimedSimulation(SimulationSearch):
    """A simulation that can also measure the adapter's speed."""

    def low_speed(self) -> float | None:
        """Return the best measured speed in steps a second, if it is far below the declared speed.
        Return None otherwise, or if a server hangs or exits, since that distorts the time."""
        servers = self._servers
        coverage = self.coverage
        best = 0.0
        cluster = servers.process.cluster
        end = perf_counter() + WARM_UP_SECONDS
        while (start := perf_counter()) < end:
            before = coverage.simulated_steps
            # About 0.1 s of steps, which outweigh the cost of the request itself.
            self._request(servers, max(TRIAL_STEPS, round(best / 10)), min_surprise=SUSPECT)
            best = max(best, (coverage.simulated_steps - before) / (perf_counter() - start))
            is_fast = best * MOST_SLOWDOWN >= servers.reader.init.simulation_speed
            if is_fast or servers.process.cluster is not cluster:
                return None
        return best


def with_simulation(result: SelfTest) -> SelfTest:
    """Return ``result`` with the outcome of a short simulation and its replay, if the adapter has
    passed so far and can simulate."""
    adapter = result.adapter
    space = Setup(bounds=Bounds(servers=adapter.servers, voters=adapter.voters), rules=True)
    if result.verdict != "passed" or result.init is None or not can_simulate(result.init, space):
        return result
    try:
        with closing(AdapterServers(AdapterSetup(adapter=adapter, space=space))) as servers:
            search = _TimedSimulation(servers, "self-test", lambda: None, simulated=0)
            for _ in search.discoveries(0):
                pass  # violations concern the Raft
            low_speed = search.low_speed()
    except AdapterFailed as failure:
        return replace(result, failure=diagnosed(failure))
    return replace(result, replayed_steps=search.coverage.steps, low_speed=low_speed)
