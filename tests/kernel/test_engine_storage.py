"""The state store: packed rows and their hash index."""

import numpy as np
import pytest

from model_check.kernel.engine import storage
from model_check.kernel.engine.buffers import shape_of, worker_buffers
from model_check.kernel.engine.compiled import INTERPRETER, Int32s
from model_check.kernel.engine.rows import hash_row
from model_check.kernel.engine.storage import StatePartition
from model_check.kernel.engine.symmetry import RenamingGroup


@pytest.fixture(autouse=True, params=["compiled", "interpreted"])
def _in_both_ways(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(INTERPRETER, "is_used", request.param == "interpreted")


def offer(partition: StatePartition, rows: Int32s, hashed: int | None = None) -> bool:
    buffers = worker_buffers(shape_of(RenamingGroup(rows.shape[1] - 1)), 1, 1, len(rows))
    buffers.rows[0], buffers.stabilizers[0], buffers.counts[0] = rows, 1, len(rows)
    buffers.hashes[0] = np.array([hashed or hash_row(row) for row in rows], np.uint64)
    return partition.insert(buffers, 0, 1 << 30, 1)


@pytest.mark.expensive
@pytest.mark.parametrize("width", [2, 4, 9])
def test_rows_stay_the_same_while_they_widen(width: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(storage, "CHUNK", 64)
    monkeypatch.setattr(storage, "FEWEST_BUCKETS", 2)
    random, partition = np.random.default_rng(0), StatePartition(width, 1 << 20, 1 << 20)
    expected: dict[tuple[int, ...], None] = {}
    for bits in range(1, 32):
        rows = random.integers(1 << bits, size=(50, width), dtype=np.int32)
        expected |= dict.fromkeys(map(tuple, rows.tolist()))
        all_rows = np.array(list(expected), np.int32)
        assert partition.widen([bits] * width)
        assert offer(partition, all_rows)
        assert np.array_equal(partition.rows(np.arange(partition.stored)), all_rows)


def test_rows_with_the_same_hash_are_told_apart() -> None:
    partition = StatePartition(2, 1 << 20, 1 << 20)
    partition.widen([4, 4])
    rows = np.array([divmod(each, 10) for each in range(100)] * 2, np.int32)
    assert offer(partition, rows, hashed=2**64 - 1)  # the last bucket overflows into the first
    assert partition.stored == 100


def test_a_full_partition_neither_stores_nor_widens() -> None:
    partition = StatePartition(2, 400, 1 << 20)
    partition.widen([20, 20])
    assert not offer(partition, np.arange(400, dtype=np.int32).reshape(-1, 2))
    assert not partition.widen([30, 30])
    assert partition.row(3).tolist() == [6, 7]
