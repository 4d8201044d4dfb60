"""Tries the request ``simulate`` for ``raft-ref adapter test``. Each search that uses the request
begins with the same trial, so the self-test of ``conform`` leaves it out."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace

from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.guided.adapter import AdapterServers
from model_check.oracle.self_test.checks import SelfTest
from model_check.oracle.setup import ForeignSetup
from model_check.oracle.simulation.search import SimulationSearch, can_simulate
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup


def with_simulation(result: SelfTest) -> SelfTest:
    """Return ``result`` with the outcome of a short simulation and its replay, if the adapter has
    passed so far and can simulate."""
    adapter = result.adapter
    space = Setup(bounds=Bounds(servers=adapter.servers, voters=adapter.voters), rules=True)
    if result.verdict != "passed" or result.init is None or not can_simulate(result.init, space):
        return result
    try:
        with closing(AdapterServers(ForeignSetup(adapter=adapter, space=space))) as servers:
            search = SimulationSearch(servers, "self-test", lambda: None, simulated=0)
            for _ in search.discoveries(0):
                pass  # violations concern the Raft
    except AdapterFailed as failure:
        return replace(result, failure=failure)
    return replace(result, replayed_steps=search.coverage.steps)
