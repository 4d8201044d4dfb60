"""A simulator returns the runs to planted faults, and suspects no correct Raft.

These tests run here on Go's simulator, and in `.ci/slow adapters` on Rust's and Java's.
"""

import pytest

from model_check.simulator.failures import has_hung
from model_check.stepped.protocol.cluster import Cluster
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.simulation.search import SimulationSearch
from tests.integration.simulation.test_simulation import searched, setup_of
from tests.support.explorations import skip_waiting


@pytest.fixture
def replaying(faulty, monkeypatch):
    """Searches, but replays only the runs that are returned for some reasons. Other runs could meet
    a fault by chance."""

    def search(*reasons, simulated=40_000, **options):
        def filtering(self, *arguments, **keywords):
            request(self, *arguments, **keywords)
            self._waiting[:] = [run for run in self._waiting if run.returned.reason in reasons]

        monkeypatch.setattr(SimulationSearch, "_request", filtering)
        return searched(setup_of(faulty, answers="yes", **options), simulated, steps=100_000)

    request = SimulationSearch._request
    return search


@pytest.mark.parametrize(
    ("fault", "reason", "violated"),
    [
        ("wrong refusal", "wrong answer", "ClientAnswers"),
        ("wrong index", "wrong answer", "ClientAnswers"),
        ("early success", "wrong answer", "ClientAnswers"),
        ("changes a command", "different commits", "LogMatching"),
        ("stops applying", "stall", "Progress: not-applied"),
        ("impossible round", "impossible message", "impossible value"),
        ("redirects to itself", "redirect", "REDIRECT"),
    ],
)
def test_the_run_to_a_quiet_fault_is_returned(replaying, fault, reason, violated):
    """These faults change no term, log length or commit index."""
    assert violated in " ".join(replaying(reason, fault=fault).witnesses)


def test_correct_answers_and_messages_are_not_suspect(replaying):
    search = replaying("wrong answer", "different commits", "impossible message", simulated=12_000)
    assert search.coverage.runs == 0


def test_a_wrong_sender_is_named(replaying):
    with pytest.raises(AdapterFailed, match="sent a message from server 77"):
        replaying("impossible message", fault="wrong sender")


def test_messages_that_differ_only_in_their_fields_are_not_merged(faulty):
    search = searched(setup_of(faulty, "once", fault="equal payloads"))
    assert (search.witnesses, search.coverage.steps > 100) == ({}, True)


def test_a_request_without_mixes_is_refused(faulty, monkeypatch):
    monkeypatch.setattr("model_check.stepped.simulation.search.MIXES", 0)
    with pytest.raises(AdapterFailed, match=r"error 12 .* needs mixes"):
        searched(setup_of(faulty))


def test_a_delayed_message_does_not_block_its_retransmission(replaying):
    def stalls(network):
        return replaying("stall", simulated=8000, network=network).coverage.runs

    assert stalls("once") <= stalls("replayable") + 1


@pytest.mark.parametrize(
    ("fault", "violated"),
    [
        ("breach", "VOTE-ONCE"),
        ("crash", "cannot truncate"),
        ("exit", "Totality"),
        ("stall", "Progress"),
        ("forgets its vote", "RESTART-VOTE"),
        ("forgets its log", "RESTART-LOG"),
    ],
)
def test_a_fault_is_a_finding(faulty, fault, violated):
    search = searched(setup_of(faulty, fault=fault), simulated=40_000, steps=30_000)
    assert violated in " ".join(search.witnesses)


def test_the_run_to_a_hang_is_recovered_even_without_steps_for_replays(faulty, monkeypatch):
    skip_waiting(monkeypatch, is_alive=False)
    setup = setup_of(faulty, fault="hang")
    assert [*map(has_hung, searched(setup, simulated=30_000, steps=0).witnesses)] == [True]


@pytest.mark.parametrize(
    "options", [{}, {"network": "once"}, {"network": "fifo"}, {"fault": "unknown kinds"}], ids=str
)
def test_runs_are_legal_and_repeat(faulty, options):
    search = searched(setup_of(faulty, **options))
    assert (search.witnesses, search.coverage.steps > 100) == ({}, True)


def test_another_process_takes_the_same_runs_with_a_trace(faulty, monkeypatch):
    def replies(on_trace):
        def noting(cluster, request, _):
            noted.append(simulate(cluster, request, on_trace))
            return noted[-1]

        noted = []
        monkeypatch.setattr(Cluster, "simulate", noting)
        searched(setup_of(faulty), simulated=4000)
        return noted

    lines, simulate = [], Cluster.simulate
    plain = replies(None)
    assert replies(lines.append) == plain
    assert len(lines) == sum(reply.steps + reply.runs for reply in plain)
