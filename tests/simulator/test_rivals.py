"""The last runs of a guided search have contested elections."""

from model_check.simulator.guided import search
from tests.support.simulated_servers import core


def test_one_run_reaches_three_situations_that_random_runs_often_miss(monkeypatch):
    monkeypatch.setattr(search, "SMALL_STEPS", -1)
    guided = search.GuidedSearch(core(["snapshots"], required=True), "0")
    assert guided.violating_run(100) is None
    assert guided.coverage.steps == 100
    assert {situation[:4] for situation in guided.coverage.situations} >= {
        ("candidate", "AppendEntries", "same", "extends the log"),
        ("leader", "InstallSnapshot", "later", "mismatch"),
        ("leader", "RequestVote", "later", "older but longer log"),
    }
