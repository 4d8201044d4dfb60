"""The result of a search does not depend on its workers, nor on where their tables are."""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace

import numpy as np
import pytest

from model_check.kernel.distributed.increments import TablePublisher, TableReplica
from model_check.kernel.engine import growing, search
from model_check.kernel.engine.compiled import Int64s
from model_check.kernel.engine.explorer import explore
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.engine.workers import ExpandedBatch, ThreadWorkers, expand_batch
from model_check.kernel.explore import UNLIMITED
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants import MUTANTS
from model_check.raft.setup import NETWORK_NAMES, NetworkName
from tests.kernel.test_engine_checkpoints import SMALL_CASES, result
from tests.support.caught_within import script_of
from tests.support.engines import first_shortest_run

pytestmark = pytest.mark.expensive


@pytest.mark.parametrize("network", NETWORK_NAMES)
def test_the_counterexample_is_the_first_shortest_run(
    network: NetworkName, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(search, "BATCH", 4)
    monkeypatch.setattr(search, "BATCHES_BACK", 2)
    bounds = Bounds(max_log=0, max_election_timeouts=2, heartbeats=False)
    system = Setup(bounds=bounds, network=network, mutant="vote-forgets-voted-for").system()
    expected = first_shortest_run(system)
    assert expected
    for options in (
        EngineOptions(workers=1),
        EngineOptions(workers=2, symmetry=False),
        EngineOptions(workers=3, forget=network != "fifo"),
    ):
        assert explore(system, UNLIMITED, options).actions[:-1] == expected


def test_eager_steps_give_the_same_counterexample_on_any_number_of_workers(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(search, "BATCH", 16)
    bug = MUTANTS["leader-truncates-on-rejection"]
    bounds = replace(bug.bounds, script=script_of(bug.id))
    system = Setup(bounds=bounds, mutant=bug.id, properties=tuple(bug.violable)).system()
    one, three = (explore(system, UNLIMITED, EngineOptions(workers=n, eager=True)) for n in (1, 3))
    assert one.actions == three.actions != []


def test_eager_steps_give_the_same_figures_on_any_number_of_workers(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Levels have many batches, and full buffers interrupt some of them."""
    monkeypatch.setattr(search, "BATCH", 64)
    monkeypatch.setattr(search, "PORTION", 8)
    monkeypatch.setattr(search, "ROOM", 100)
    system = Setup(bounds=Bounds(max_term=2, values=1)).system()
    options = EngineOptions(eager=True, forget=True, subsume=True)
    searches = [explore(system, UNLIMITED, replace(options, workers=n)) for n in (1, 3)]
    one, three = ((each.states, each.transitions, each.core_calls) for each in searches)
    assert one == three


@pytest.mark.parametrize("name", ["reduced", "fifo", "violated"])
def test_a_replica_can_replace_the_tables(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(growing, "SMALLEST", 8)  # so that they grow
    monkeypatch.setattr(search, "BATCH", 2)  # so that some entries are filled in a batch later
    publisher, replica = TablePublisher(), TableReplica()
    times_missed: Counter[tuple[int, ...]] = Counter()

    class Replicated(ThreadWorkers):
        misses: Int64s = np.empty((0, 3), np.int64)

        def expand(
            self, batches: Sequence[Int64s], meanwhile: Callable[[], None]
        ) -> list[ExpandedBatch]:
            own, self._widths = self._tables, self._tables.widths
            replica.apply(publisher.increment(own.kernel_tables(), own.rows_used(), self.misses))
            meanwhile()
            parts = zip(self._buffers, self.partitions, range(2), batches, strict=True)
            results = [expand_batch(self._setup, replica.tables(), *each) for each in parts]
            self.misses = np.concatenate([each.misses for each in results])
            times_missed.update({*map(tuple, self.misses)})
            assert max(times_missed.values()) < 20, "an entry never reaches the replica"
            return results

    system, options = SMALL_CASES[name]
    found = explore(system, UNLIMITED, options, start_workers=Replicated)
    assert result(found) == result(explore(system, UNLIMITED, options))
