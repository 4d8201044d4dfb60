"""A library's adapter starts on actors whose machine lacks the build."""

import shutil
from contextlib import closing
from pathlib import Path

import pytest

from model_check.building.session import BuildSession
from model_check.kernel.distributed.pool import actor_pool
from model_check.stepped.protocol.cluster import LOCAL_COMMANDS, Adapter
from model_check.stepped.protocol.process import AdapterFailed
from tests.building.test_libraries import compiled
from tests.support.fake_ray import ray
from tests.support.targets import library_target

__all__ = ["compiled", "ray"]


def servers_of(command):
    with closing(Adapter(command=command, servers=2, step_timeout=60).start()) as cluster:
        return len(cluster.init.states)


@pytest.fixture
def start_elsewhere(compiled, ray, monkeypatch, tmp_path):
    """Starts a checkout's adapter on an actor that sees neither the checkout nor its build."""
    with BuildSession() as session:
        command = library_target("toy", Path("fork")).command(session)
        with actor_pool(None, 1) as pool:
            shutil.rmtree("fork")
            monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "node"))
            yield lambda: pool.submit(servers_of, command).result()
    LOCAL_COMMANDS.clear()


def test_a_node_gets_the_build(start_elsewhere, compiled):
    compiled.clear()
    assert start_elsewhere() == 2
    assert not compiled


def test_a_node_of_another_kind_is_named(start_elsewhere, monkeypatch):
    monkeypatch.setattr("platform.machine", lambda: "vax")
    with pytest.raises(AdapterFailed, match="on vax; use nodes of one kind"):
        start_elsewhere()


def test_a_node_without_a_usable_cache_is_named(start_elsewhere):
    Path("node").touch()
    with pytest.raises(AdapterFailed, match=r"on the node .* set XDG_CACHE_HOME there"):
        start_elsewhere()
