"""The engine on actors finds what it finds on threads, whichever worker is lost on the way."""

import io
import os
import subprocess
import sys
from concurrent.futures import CancelledError
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from model_check.kernel.checkpoints import Checkpoints
from model_check.kernel.distributed import connection, explorer, watchdog
from model_check.kernel.distributed.pool import RETRIES, actor_pool
from model_check.kernel.explore import Budget
from model_check.kernel.means import Means, explore_system
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.support.deadline import Deadline, OutOfTime
from model_check.support.worker_processes import LOSS, ClusterUnavailable, RayMissing, WorkerLost
from tests.support.engines import assert_replays, summary
from tests.support.fake_ray import GetTimeoutError, RayError, RayTaskError, ray  # noqa: F401
from tests.support.toys import Counters, NeverBothAtTwo, counters

# ruff: noqa: F811 - the fixture `ray`


def on_ray(system, budget=None, **means):
    return explore_system(system, budget or Budget(), Means(engine="ray", **means))


def on_threads(system, budget=None, **means):
    return explore_system(system, budget or Budget(), Means(**means))


SYSTEMS = {
    "counters": lambda: counters(Counters(2, 2, resets=True)),
    "violated": lambda: counters(Counters(3, 3), NeverBothAtTwo()),
    "symmetric": Setup(bounds=Bounds(servers=2, max_log=0)).system,
}


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "workers"), [("counters", 3), ("violated", 2), ("symmetric", None)]
)
def test_actors_find_what_threads_find(name, workers, ray):
    system = SYSTEMS[name]()
    found, expected = on_ray(system, workers=workers), on_threads(system, workers=workers or 2)
    assert (summary(found), found.actions) == (summary(expected), expected.actions)
    assert (found.orbits, found.notes, found.stopped_by) == (expected.orbits, expected.notes, None)
    assert found.workers == len(ray.actors) == (workers or 2)
    assert sum(each.options["num_cpus"] for each in ray.actors) == pytest.approx(1.5, abs=0.5)
    work = found.kernels
    assert work.supersteps * found.workers == ray.calls.count("expand") == ray.calls.count("store")
    assert ray.calls.count("compile") == 1  # once for each machine
    assert min(work.row_bytes, work.table_bytes, work.expanding, work.storing) > 0
    assert found.state_bytes == expected.state_bytes
    if found.violation is not None:
        assert_replays(system, found)


@pytest.mark.expensive
@pytest.mark.parametrize("spare", [-1, 0])
def test_actors_together_keep_the_budget_of_states(spare, ray):
    system = SYSTEMS["counters"]()
    most = on_threads(system).orbits + spare
    found = on_ray(system, Budget(max_states=most), workers=3)
    assert (found.orbits, found.verdict) == (most, "inconclusive" if spare else "holds")


def test_actors_keep_the_budget_of_memory(ray):
    found = on_ray(SYSTEMS["counters"](), Budget(max_memory=1 << 20))
    assert (found.verdict, found.stopped_by[-6:]) == ("inconclusive", "memory")


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("lost_calls", "is_saved", "returns", "is_complete"),
    [
        ({3}, False, 0, False),
        ({3, 8}, True, 2, True),
        (range(1, 99), True, explorer.MOST_ATTEMPTS, False),
    ],
)
def test_a_search_returns_to_its_checkpoint_after_a_loss(
    lost_calls, is_saved, returns, is_complete, ray, tmp_path, monkeypatch
):
    monkeypatch.setattr(os, "fsync", lambda _: None)
    ray.is_lost = lambda method: method == "expand" and ray.calls.count(method) in lost_calls
    system = counters(Counters())
    found = on_ray(system, checkpoints=Checkpoints(tmp_path, every=0) if is_saved else None)
    notes = [each for each in found.notes if LOSS in each]
    assert notes == [f"returns to the checkpoint after {LOSS}: {returns}"] * bool(returns)
    assert found.stopped_by == (None if is_complete else LOSS)
    assert (summary(found) == summary(on_threads(system))) == is_complete


def test_another_version_on_a_worker_is_refused(ray, monkeypatch):
    from model_check.kernel.distributed.actor import PartitionActor

    monkeypatch.setattr(PartitionActor, "identify", lambda _: ("far", "old"))
    with pytest.raises(ClusterUnavailable, match="far has another version"):
        on_ray(counters(Counters()))


@pytest.mark.parametrize(
    ("error", "raised"),
    [
        (RayTaskError(KeyError()), KeyError),
        (RayTaskError(RayError()), WorkerLost),
        (RayError(), WorkerLost),
        (GetTimeoutError(), OutOfTime),
    ],
)
def test_only_an_error_of_ray_is_the_loss_of_a_worker(error, raised, ray):
    with pytest.raises(raised):
        connection.answers([ray.put(1), ray.put(error)], Deadline(0).check)


@pytest.mark.parametrize(("resources", "count"), [({}, 1), ({"CPU": 1}, 1), ({"CPU": 3.0}, 3)])
def test_a_pool_has_an_actor_for_each_processor(resources, count, ray):
    ray.resources = resources
    with actor_pool(None, None) as pool:
        futures = [pool.submit(pow, 2, exp=number) for number in range(5)]
        assert [each.result() for each in futures] == [1, 2, 4, 8, 16]
        assert pool.count == len(ray.actors) == count
        assert all(each.options["num_cpus"] == 0 for each in ray.actors)
        assert all(each.options["max_restarts"] == -1 for each in ray.actors)
    with pytest.raises(RuntimeError):
        pool.submit(int)


def test_a_call_is_repeated_once_its_actor_is_back(ray):
    ray.is_lost = lambda _: len(ray.calls) % 2 and len(ray.calls) < 2 * RETRIES
    with actor_pool(None, 1) as pool:
        assert pool.submit(pow, 2, 3).result() == 8
        ray.is_lost = lambda _: len(ray.calls) % 2 == 0
        assert isinstance(pool.submit(int).exception(), WorkerLost)


def test_closing_a_pool_ends_the_calls_that_wait(ray):
    def never(*_, **__):
        raise GetTimeoutError

    ray.get = never
    with actor_pool(None, 1) as pool:
        futures = [pool.submit(int), pool.submit(int)]
    for each in futures:
        with pytest.raises(CancelledError):
            each.result(60)


@pytest.mark.parametrize(("address", "attempts"), [(None, connection.STARTS), ("auto", 1)])
def test_only_a_private_cluster_is_started_again_and_has_private_settings(
    address, attempts, ray, monkeypatch
):
    seen, uploads, before = [], [], dict(os.environ)

    @contextmanager
    def failing(*_):
        seen.append(os.environ.get("RAY_USAGE_STATS_ENABLED"))
        uploads.append(os.environ.get("RAY_ENABLE_UV_RUN_RUNTIME_ENV"))
        connection.restore_environment()
        assert address or dict(os.environ) == before
        raise ConnectionError("no")
        yield

    ray.is_initialized = lambda: False
    monkeypatch.setattr(connection, "_session", failing)
    what = "reach Ray at auto" if address else "start Ray"
    with (
        pytest.raises(ClusterUnavailable, match=f"^cannot {what}: no$"),
        connection.connected(address),
    ):
        pass
    assert uploads[0] == "0"
    assert (len(seen), seen[0], dict(os.environ)) == (attempts, None if address else "0", before)


def test_a_missing_ray_is_told(monkeypatch):
    monkeypatch.setattr(connection, "find_spec", lambda _: None)
    with pytest.raises(RayMissing), connection.connected(None):
        pass


def idle_process():
    return subprocess.Popen(["cat"], stdin=subprocess.PIPE)  # noqa: S607


def test_the_end_of_a_cluster_ends_its_processes_and_no_others(ray):
    ended = []
    ray.shutdown = lambda: ended.append("ray")
    with idle_process() as other, ExitStack() as waiting:
        with ExitStack() as stack, connection._starting(stack) as directory:
            own = waiting.enter_context(idle_process())
        assert (own.wait(30), other.poll(), ended) == (-9, None, ["ray"])
    assert not Path(directory).exists()


def test_the_watchdog_cleans_up_when_its_input_ends(tmp_path, monkeypatch):
    with idle_process() as own:
        states = []
        monkeypatch.setattr(sys, "stdin", io.StringIO())
        monkeypatch.setattr(sys.stdin, "read", lambda: states.append(own.poll()))
        watchdog.main(str(tmp_path), str(own.pid))
        assert (states, own.wait(30), tmp_path.exists()) == ([None], -9, False)
    watchdog.main(str(tmp_path))  # someone else may have removed it
