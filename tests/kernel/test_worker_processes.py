"""How worker processes are started, here or on a cluster. No test here needs Ray."""

import os
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from importlib.machinery import ModuleSpec
from types import SimpleNamespace

import psutil
import pytest

from model_check.kernel.distributed.connection import connected
from model_check.kernel.distributed.pool import actor_pool
from model_check.support.deadline import Deadline, OutOfTime
from model_check.support.worker_processes import (
    ClusterUnavailable,
    leaving_interrupts_to_the_parent,
    workers,
)


def child_ignores_ctrl_c() -> bool:
    command = [sys.executable, "-S", "-c", "import os; os.kill(os.getpid(), 2); sum(range(9))"]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0  # noqa: S603


def test_ctrl_c_interrupts_the_parent_and_not_its_workers() -> None:
    with leaving_interrupts_to_the_parent():
        assert child_ignores_ctrl_c()
    assert not child_ignores_ctrl_c()
    with pytest.raises(KeyboardInterrupt):
        signal.raise_signal(signal.SIGINT)


def test_ctrl_c_while_workers_start_is_handled_afterwards() -> None:
    started = []

    def start() -> None:
        with leaving_interrupts_to_the_parent():
            signal.raise_signal(signal.SIGINT)
            started.append("all")

    with pytest.raises(KeyboardInterrupt):
        start()
    assert started == ["all"]


def test_a_busy_worker_takes_its_children_with_it():
    with workers(1) as pool:
        worker = psutil.Process(pool.submit(os.getpid).result())
        pool.submit(subprocess.call, ["sleep", "60"], process_group=0)
        while not (children := worker.children()):
            time.sleep(0.01)
    _, left = psutil.wait_procs(children, timeout=60)
    assert all(child.status() == psutil.STATUS_ZOMBIE for child in left)  # if nothing reaps orphans


def test_workers_may_be_started_from_another_thread() -> None:
    with ThreadPoolExecutor(1) as thread:
        assert not thread.submit(leaving_interrupts_to_the_parent()(child_ignores_ctrl_c)).result()


@pytest.fixture
def _connected_ray(monkeypatch: pytest.MonkeyPatch) -> None:
    """In place of Ray: a module that says that it is connected, and can do nothing else."""
    ray = SimpleNamespace(__spec__=ModuleSpec("ray", None), is_initialized=lambda: True)
    monkeypatch.setitem(sys.modules, "ray", ray)


@pytest.mark.usefixtures("_connected_ray")
def test_the_address_of_a_cluster_must_not_be_a_url() -> None:
    for address in (None, "auto", "head:6379"):
        with connected(address):
            pass
    complaint = "ray://head:10001 is not auto or HOST:PORT"
    with pytest.raises(ClusterUnavailable, match=complaint), connected("ray://head:10001"):
        pass


@pytest.mark.usefixtures("_connected_ray")
def test_no_pool_is_started_after_the_deadline() -> None:
    passed = Deadline(1, started=0, clock=lambda: 2)
    with (
        pytest.raises(OutOfTime, match="while connecting to Ray"),
        actor_pool(None, 1, deadline=passed),
    ):
        pass
