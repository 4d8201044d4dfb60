"""Actors find what threads find, on one node and on three, even if one of them is lost."""

import os
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import psutil
import pytest

from model_check.kernel.checkpoints import Checkpoints
from model_check.kernel.contracts import ContractError
from model_check.kernel.distributed.connection import connected, simulated_nodes
from model_check.kernel.distributed.explorer import explore as on_ray
from model_check.kernel.distributed.pool import actor_pool
from model_check.kernel.engine import search
from model_check.kernel.engine.explorer import explore as on_threads
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.explore import UNLIMITED, Budget, Exploration, Figures
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants import MUTANTS
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.core import COMMAND
from model_check.support.worker_processes import LOSS, ClusterUnavailable, WorkerLost
from raft_ref import ElectionTimeout
from tests.kernel.test_engine_checkpoints import CASES, RAFT, TWO, result, saving
from tests.support.engines import summary

pytestmark = [
    pytest.mark.slow("ray"),
    pytest.mark.filterwarnings("ignore::ResourceWarning"),  # Ray leaves its log files open
]

BUG = MUTANTS["vote-forgets-voted-for"]
CONFIGURATIONS = CASES | {
    "three servers": (Setup(bounds=Bounds()).system(), replace(TWO, symmetry=False)),
    "mutant": (Setup(bounds=BUG.bounds, mutant=BUG.id).system(), TWO),
}


def outcome(found: Exploration[Any, Any]) -> Exploration[Any, Any]:
    """All figures, the verdict and the counterexample."""
    return replace(result(found), notes=[])


def once_at(depth: int, action: Callable[[], None]) -> Callable[[Figures], None]:
    left = [action]
    return lambda found: left.pop()() if left and found.depth >= depth else None


@pytest.fixture(scope="class")
def _one_node() -> Iterator[None]:
    with connected(None):
        yield


@pytest.mark.usefixtures("_one_node")
class TestOneNode:
    @pytest.mark.parametrize("name", CONFIGURATIONS)
    def test_actors_find_what_threads_find(self, name: str) -> None:
        system, options = CONFIGURATIONS[name]
        found = on_ray(system, UNLIMITED, options)
        assert found.kernels.row_bytes
        assert outcome(found) == outcome(on_threads(system, UNLIMITED, options))

    @pytest.mark.parametrize("actors", [1, 3])
    def test_the_number_of_actors_changes_nothing(
        self, actors: int, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        system, options = CONFIGURATIONS["mutant"]
        expected = on_threads(system, UNLIMITED, options)
        monkeypatch.setattr(search, "BATCH", 16)
        found = on_ray(system, UNLIMITED, replace(options, workers=actors))
        assert summary(found) == summary(expected)
        assert (found.orbits, found.actions) == (expected.orbits, expected.actions)

    def test_adapters_are_asked_on_workers_that_may_die(self) -> None:
        adapter = Adapter(command=COMMAND, servers=3, step_timeout=600)
        with (
            actor_pool(None, 1) as pool,
            Learner(adapter, 1) as far,
            Learner(adapter, 1) as near,
        ):
            far.spread_over(pool, pool.count)
            keys = [(*each, ElectionTimeout()) for each in enumerate(far.table.initial, start=1)]
            for _ in range(2):
                far.learn(keys)
                assert [far.table[key] for key in keys] == [near.step(key) for key in keys]
                worker = psutil.Process(pool.submit(os.getpid).result())
                (child,) = worker.children()
                assert child.environ().get("http_proxy") == os.environ.get("http_proxy")
                worker.kill()
                keys = [(key[0], far.table[key].state, key[2]) for key in keys]

    def test_a_budget_is_exact_and_threads_resume_the_checkpoint(self, tmp_path: Path) -> None:
        found = on_ray(RAFT.system(), Budget(max_states=20), saving(tmp_path))
        assert (found.orbits, found.stopped_by) == (20, "the budget of 20 states")
        resumed = on_threads(RAFT.system(), UNLIMITED, saving(tmp_path))
        assert outcome(resumed) == outcome(on_threads(RAFT.system(), UNLIMITED, TWO))

    def test_the_budget_of_memory_is_kept(self) -> None:
        found = on_ray(RAFT.system(), Budget(max_memory=1 << 20), EngineOptions(workers=1))
        assert "of memory" in str(found.stopped_by)

    def test_an_error_in_an_actor_is_no_loss(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(search, "ROOM", 1)
        with pytest.raises(ContractError, match="more than 1 actions"):
            on_ray(RAFT.system(), UNLIMITED, EngineOptions(workers=1))

    def test_another_version_is_refused(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr("model_check.kernel.distributed.driver.source_stamp", str)
        with pytest.raises(ClusterUnavailable, match="another version"):
            on_ray(RAFT.system(), UNLIMITED, EngineOptions(workers=1))

    def test_a_call_is_repeated_if_its_worker_dies(
        self, tmp_path: Path, capsys: pytest.CaptureFixture[str]
    ) -> None:
        def die_once() -> str:
            if not (tmp_path / "died").exists():
                (tmp_path / "died").touch()
                psutil.Process().kill()
            return "done"

        with actor_pool(None, 1) as pool:
            assert pool.submit(die_once).result() == "done"
            assert isinstance(pool.submit(lambda: psutil.Process().kill()).exception(), WorkerLost)
        assert capsys.readouterr().out == ""  # a report in JSON may go there


@pytest.fixture(scope="class")
def cluster() -> Iterator[Any]:
    """Two nodes with one processor each."""
    with simulated_nodes(2) as nodes:
        yield nodes


class TestThreeNodes:
    @pytest.mark.parametrize("name", CONFIGURATIONS)
    def test_the_search_goes_on_without_a_node(
        self, name: str, cluster: Any, tmp_path: Path
    ) -> None:
        system, options = CONFIGURATIONS[name]
        options, third = replace(options, workers=3), cluster.add_node(num_cpus=1)
        expected = on_threads(system, UNLIMITED, options)
        kill = once_at(
            expected.depth // 2, lambda: cluster.remove_node(third, allow_graceful=False)
        )
        options = replace(options, checkpoints=Checkpoints(tmp_path, every=0))
        found = on_ray(system, UNLIMITED, options, on_progress=kill)
        assert LOSS in found.notes[-1]
        assert outcome(found) == outcome(expected)

    def test_without_checkpoints_a_loss_is_inconclusive(self, cluster: Any) -> None:
        third = cluster.add_node(num_cpus=1)
        kill = once_at(3, lambda: cluster.remove_node(third, allow_graceful=False))
        found = on_ray(RAFT.system(), UNLIMITED, EngineOptions(workers=3), on_progress=kill)
        assert (found.verdict, found.stopped_by) == ("inconclusive", LOSS)
        assert 1 < found.states < on_threads(RAFT.system()).states
