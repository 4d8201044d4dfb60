"""The simulations of real libraries keep to each network, to leases and to unique ids."""

from contextlib import closing
from itertools import product

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from model_check.stepped.simulation.search import SimulationSearch
from tests.support.libraries import adapter_command

pytestmark = pytest.mark.slow("libraries")


LEASES = {"etcd-raft": "ReadOnlyLeaseBased", "raft-rs": "LeaseBased"}
SUBJECTS = [*product(LEASES, [False, True]), ("microraft", False)]


@pytest.mark.parametrize("network", ["replayable", "once", "fifo"])
@pytest.mark.parametrize(("library", "leases"), SUBJECTS)
def test_runs_are_legal_and_repeat(library, network, leases, monkeypatch):
    # After a known bug, a replay just ends at an illegal event. Here that must fail the test.
    monkeypatch.setattr("model_check.stepped.simulation.replay._has_violation", lambda _: False)
    monkeypatch.setattr("model_check.stepped.simulation.search.REQUEST_STEPS", 1000)
    command = adapter_command(library)
    options = (("read_only_option", LEASES[library]),) if leases else ()
    adapter = Adapter(command=command, servers=4, voters=3, options=options, step_timeout=60)
    space = Setup(bounds=Bounds(servers=4, voters=3), rules=True, network=network)
    with closing(AdapterServers(AdapterSetup(adapter=adapter, space=space))) as servers:
        search = SimulationSearch(servers, "0", lambda: None, 30_000)
        assert len([*search.discoveries(4000)]) > 10
    assert search.coverage.steps > 3000
