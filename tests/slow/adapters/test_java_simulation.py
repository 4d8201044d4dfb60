"""Simulated runs of the Java skeleton, whose Raft gets leases or a fault by an option."""

import shlex
from contextlib import closing

import pytest

from model_check.cli.main import run
from model_check.kernel.deadline import Deadline
from model_check.ladder.foreign import foreign_subject
from model_check.oracle.adapter.cluster import Adapter, Cluster
from model_check.oracle.guided.adapter import AdapterServers
from model_check.oracle.setup import ForeignSetup
from model_check.oracle.simulation.search import SimulationSearch
from model_check.oracle.skeletons import SKELETONS
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from tests.integration.packaging.shell import succeed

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
    "if (termAt(++index) != entry.term()) {": """
        if (index <= log.size()) {
          if (variant.equals("crash")) throw new IllegalStateException("a conflict");
          if (variant.equals("exit")) System.exit(1);
          if (variant.equals("stall")) return;
        }""",
    "private void restart() {": 'if (variant.equals("amnesia")) log.clear();',
}
"""The code that follows each of these parts of ``Adapter.java``."""


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    directory = tmp_path_factory.mktemp("java")
    assert run(["adapter", "new", "--lang=java", str(directory)]) == 0
    text = (directory / "Adapter.java").read_text()
    for part, addition in ADDITIONS.items():
        assert text.count(part) == 1
        text = text.replace(part, part + addition)
    (directory / "Adapter.java").write_text(text)
    succeed(f"{JAVA.build} -Xlint:all -Werror", directory)
    return directory


def setup_of(directory, variant="none", network="replayable"):
    command = tuple(
        word.replace("lib/*:.", f"{directory}/lib/*:{directory}") for word in shlex.split(JAVA.run)
    )
    adapter = Adapter(command=command, servers=3, options=(("variant", variant),), step_timeout=60)
    return ForeignSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True, network=network))


def searched(setup, simulated=8000, until=any):
    """A search that has run to its end, or by default to its first finding."""
    with closing(AdapterServers(setup)) as servers:
        search = SimulationSearch(servers, "0", lambda: None, simulated)
        until(search.discoveries(1500))
    return search


def test_the_skeleton_works_without_the_simulation_files(tmp_path):
    assert run(["adapter", "new", "--lang=java", str(tmp_path)]) == 0
    succeed(JAVA.build.removesuffix(" Simulation*.java"), tmp_path)
    with foreign_subject(setup_of(tmp_path), Deadline()) as subject:
        assert (subject.tested.verdict, subject.simulates) == ("passed", False)


@pytest.mark.parametrize("network", ["replayable", "once", "fifo"])
def test_runs_are_legal_and_repeat(built, network):
    search = searched(setup_of(built, network=network), simulated=40_000)
    assert (search.witnesses, search.coverage.steps > 300) == ({}, True)


def test_no_timer_ends_before_a_lease(built, monkeypatch):
    # After a violation, a replay just ends at an illegal event. Here that must fail the test.
    monkeypatch.setattr("model_check.oracle.simulation.replay._has_violation", lambda _: False)
    assert searched(setup_of(built, "leases"), until=list).coverage.steps > 300


def test_another_process_takes_the_same_runs_with_a_trace(built, monkeypatch):
    def replies(on_trace):
        def noting(cluster, request, _):
            noted.append(simulate(cluster, request, on_trace))
            return noted[-1]

        noted = []
        monkeypatch.setattr(Cluster, "simulate", noting)
        searched(setup_of(built))
        return noted

    lines, simulate = [], Cluster.simulate
    plain = replies(None)
    assert replies(lines.append) == plain
    assert len(lines) == sum(reply.steps + reply.runs for reply in plain)


@pytest.mark.parametrize(
    ("fault", "words"),
    [("crash", "a conflict"), ("exit", "Totality"), ("stall", "Progress"), ("amnesia", "RESTART")],
)
def test_a_fault_is_a_finding(built, fault, words):
    assert words in " ".join(searched(setup_of(built, fault), simulated=40_000).witnesses)
