"""Simulated runs of the Java skeleton, whose Raft gets leases by an option."""

from contextlib import closing

import pytest

from model_check.adapters.skeletons import SKELETONS
from model_check.cli.main import run
from model_check.plan.adapter.subject import adapter_subject
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from model_check.stepped.simulation.search import SimulationSearch
from model_check.support.deadline import Deadline
from tests.integration.packaging.shell import succeed
from tests.integration.simulation.skeletons import java_launcher, write_skeleton

pytestmark = pytest.mark.slow("adapters")


JAVA = SKELETONS["java"]
ADDITIONS = {
    "private Integer vote;": "private final String variant; private long round, expired;",
    "this.id = id;": 'variant = cluster.options().get("variant");',
    'adapter.reports.add("applied");': """
        if (cluster.options().get("variant").equals("leases")) {
          adapter.reports.addAll(List.of("read", "lease_expired", "contact_lost", "in_contact"));
          adapter.features.addAll(List.of("lease_reads", "sticky"));
        }""",
    "this.out = out;": """
        if (event.type.equals("heartbeat_timeout")) round++;
        if (event.type.equals("lease_expired")) expired = event.round;""",
    'fields.put("term", term);': """
        if (variant.equals("leases") && kind.startsWith("Append")) fields.put("round", round);""",
    "Protocol.Base.NONE, log);": """
        if (variant.equals("leases")) {
          var state = new Protocol.State(stored, role, commit);
          state.reads = new Protocol.Reads(List.of(), round, expired);
          return state;
        }""",
}
"""The code that follows each of these parts of ``Adapter.java``."""


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    directory = tmp_path_factory.mktemp("java")
    edits = [("Adapter.java", part, part + addition) for part, addition in ADDITIONS.items()]
    write_skeleton("java", directory, edits)
    succeed(f"{JAVA.build} -Xlint:all -Werror", directory)
    return directory


def setup_of(directory, variant="none", network="replayable"):
    command = (str(java_launcher(directory, "Adapter")),)
    adapter = Adapter(command=command, servers=3, options=(("variant", variant),), step_timeout=60)
    return AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True, network=network))


def searched(setup, simulated=8000, until=any):
    """A search that has run to its end, or by default to its first finding."""
    with closing(AdapterServers(setup)) as servers:
        search = SimulationSearch(servers, "0", lambda: None, simulated)
        until(search.discoveries(1500))
    return search


def test_the_skeleton_works_without_the_simulation_files(tmp_path):
    assert run(["adapter", "new", "--lang=java", str(tmp_path)]) == 0
    succeed(JAVA.build.removesuffix(" Simulation*.java"), tmp_path)
    with adapter_subject(setup_of(tmp_path), Deadline()) as subject:
        assert (subject.tested.verdict, subject.simulates) == ("passed", False)


@pytest.mark.parametrize("network", ["replayable", "once", "fifo"])
def test_many_runs_are_legal_and_repeat(built, network):
    search = searched(setup_of(built, network=network), simulated=40_000)
    assert (search.witnesses, search.coverage.steps > 300) == ({}, True)


def test_no_timer_ends_before_a_lease(built, monkeypatch):
    # After a violation, a replay just ends at an illegal event. Here that must fail the test.
    monkeypatch.setattr("model_check.stepped.simulation.replay._has_violation", lambda _: False)
    assert searched(setup_of(built, "leases"), until=list).coverage.steps > 300
