"""A call that is answered two elections later."""

import sys
from contextlib import closing

import pytest

from model_check import Bounds, Setup
from model_check.simulator.guided import search
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from tests.aio.driver import PEER


@pytest.mark.expensive
@pytest.mark.parametrize(("bug", "violated"), [((), None), (("bug=old-ack",), "COMMIT-QUORUM")])
def test_a_search_brings_a_leader_a_reply_of_its_earlier_term(bug, violated, monkeypatch):
    monkeypatch.setattr(search, "SMALL_STEPS", -1)
    command = sys.executable, str(PEER / "adapter.py"), "Calls", *bug
    adapter = Adapter(command=command, servers=5, step_timeout=120)
    setup = AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(servers=5), rules=True))
    with closing(AdapterServers(setup)) as servers:
        run = search.GuidedSearch(servers, "0").violating_run(200)
    assert (run and run.violated) == violated
