"""``conform --engine ray`` finds in a Raft with threads what one machine finds, without a node."""

import json
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.kernel.distributed.connection import simulated_nodes
from model_check.world import search
from model_check.world.batch import Batch
from tests.matrix.cells import Cell
from tests.matrix.projects import project_of

pytestmark = [
    pytest.mark.slow("ray"),
    pytest.mark.filterwarnings("ignore::ResourceWarning"),  # Ray leaves its log files open
]


@pytest.fixture(scope="module")
def cluster():
    with simulated_nodes(2) as nodes:
        yield nodes


@pytest.mark.parametrize("kind", ["goroutines", "program"])
def test_a_lost_node_changes_no_finding(kind, cluster, tmp_path, monkeypatch, capsys):
    directory, options = project_of(Cell(kind, "paper", "vote-not-synced"), tmp_path)
    monkeypatch.chdir(directory)
    monkeypatch.setitem(search.WORLD_RUNS, "quick", 8)
    monkeypatch.setattr("model_check.world.examples.keeping.SHORTENING_RUNS", (0,))
    monkeypatch.setattr("model_check.conform.threads.ThreadedCheck._located", lambda _, it, __: it)
    take = Batch._take
    taken = []
    doomed = []

    def take_and_kill(batch, made):
        taken.append((made.seed, [(it.signature, it.time) for it in made.findings], made.reached))
        if batch.runs == 4 and doomed:
            cluster.remove_node(doomed.pop(), allow_graceful=False)
        return take(batch, made)

    def check(*engine):
        taken.clear()
        assert run(["conform", "--depth=quick", "--json=-", *options, *engine]) == 1
        causes = json.loads(capsys.readouterr().out)["causes"]
        saved = [json.loads(Path(it["saved_run"]).read_text()) for it in causes]
        return [*taken], [(it["finding"], it["seed"], it["items"]) for it in saved]

    monkeypatch.setattr(Batch, "_take", take_and_kill)
    expected = check("--workers=1")
    doomed.append(cluster.add_node(num_cpus=1))
    assert check("--engine=ray", "--workers=3") == expected
    assert not doomed
