"""All but the slow tests here run within `small_oracle`. Two fixtures undo a part of it."""

from contextlib import nullcontext

import pytest

from model_check.raft.runs.stored import recorded_runs
from model_check.stepped.play import selection
from model_check.stepped.protocol.cluster import Adapter, Cluster
from tests.stepped.small import small_oracle
from tests.support.conversations import conversations  # noqa: F401
from tests.support.slow import is_slow


@pytest.fixture(scope="module", autouse=True)
def _small(request):
    with nullcontext() if is_slow(request) else small_oracle():
        yield


@pytest.fixture
def real_processes(monkeypatch):
    monkeypatch.setattr(Adapter, "start", lambda adapter: Cluster(adapter))


@pytest.fixture
def all_recorded_runs(monkeypatch):
    monkeypatch.setattr(selection, "recorded_runs", recorded_runs)
