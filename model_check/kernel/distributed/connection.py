"""Starts or joins a Ray cluster, places actors on it, and waits for their answers.

Ray can crash the process if an interrupt arrives while it is imported, connects or disconnects.
So all that may take long is left to `launcher`, and the short rest defers interrupts.
"""

import json
import logging
import os
import select
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from importlib.util import find_spec
from math import ceil
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import psutil

from model_check.kernel.distributed import launcher, watchdog
from model_check.support.deadline import Deadline, interrupts_deferred
from model_check.support.machine import cores
from model_check.support.worker_processes import LOSS, ClusterUnavailable, RayMissing, WorkerLost

POLL_INTERVAL = 0.1
"""Seconds between two checks of the deadline."""
STARTS = 3
"""The number of attempts to start a private cluster: Ray gives a busy machine only 30 seconds."""
_QUIET = {"logging_level": logging.CRITICAL, "log_to_driver": False}
_NO_UPLOAD = {"RAY_ENABLE_UV_RUN_RUNTIME_ENV": "0"}
"""Under ``uv run``, Ray would otherwise send the whole current directory to the cluster."""
_USERS = "RAFT_REF_ENVIRONMENT"
"""The variable in which workers inherit the user's own values of the following ones."""
_PRIVATE = _NO_UPLOAD | {
    "RAY_USAGE_STATS_ENABLED": "0",
    # Even so, Ray asks the metadata services of three clouds where it runs, and no option turns
    # that off. A proxy at the discard port keeps these requests on this machine.
    "http_proxy": "http://127.0.0.1:9",
    "no_proxy": "127.0.0.1,localhost",
    "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",  # on every system: listen on loopback only
    "RAY_memory_monitor_refresh_ms": "0",  # the search keeps its own budget
    # For a busy machine. By default, workers have a low priority, and little time to start.
    "RAY_worker_niceness": "0",
    "RAY_agent_register_timeout_ms": "600000",
    "RAY_worker_register_timeout_seconds": "600",
}


@contextmanager
def connected(address: str | None, deadline: Deadline | None = None) -> Iterator[None]:
    """Use the cluster at ``address``, or else a private one, which ends with the context.

    If this process is already connected, that connection is used, and kept.

    Raises:
        ClusterUnavailable: if the cluster cannot be started or reached.
        OutOfTime: if ``deadline`` passes before that is known.
    """
    if find_spec("ray") is None:
        raise RayMissing("Ray is not installed")
    if address is not None and "://" in address:
        raise ClusterUnavailable(
            f"{address} is not auto or HOST:PORT; run on a node of the cluster"
        )
    deadline = deadline or Deadline()
    with ExitStack() as stack:
        settings = private_settings() if address is None else _variables(_NO_UPLOAD)
        with deadline.phase("connecting to Ray"), settings:
            attempts = STARTS if address is None else 1
            while not _is_connected():
                attempts -= 1
                try:
                    stack.enter_context(_session(address, deadline))
                except Exception as error:  # Ray raises this very class, too
                    if not attempts:
                        what = "start Ray" if address is None else f"reach Ray at {address}"
                        raise ClusterUnavailable(f"cannot {what}: {error}") from error
        try:
            yield
        finally:
            with deadline.finishing():  # or the results of the work would be lost
                stack.close()


def _is_connected() -> bool:
    """Whether this process is connected to Ray. Ray is not imported here, because it reads its
    settings on import."""
    return "ray" in sys.modules and bool(sys.modules["ray"].is_initialized())


def private_settings() -> AbstractContextManager[None]:
    """A cluster that is started in this context does not use the network."""
    before = {name: os.environ.get(name) for name in (*_PRIVATE, _USERS)}
    return _variables(_PRIVATE | {_USERS: json.dumps(before)})


@contextmanager
def _variables(values: Mapping[str, str]) -> Iterator[None]:
    before = {name: os.environ.get(name) for name in values}
    _set_variables(values)
    try:
        yield
    finally:
        _set_variables(before)


def restore_environment() -> None:
    """In a worker: undo `private_settings`, which the user's programs must not inherit."""
    _set_variables(json.loads(os.environ.get(_USERS, "{}")))


def _set_variables(values: Mapping[str, str | None]) -> None:
    for name, value in values.items():
        if value is None:
            os.environ.pop(name, None)
        else:
            os.environ[name] = value


@contextmanager
def simulated_nodes(count: int) -> Iterator[Any]:
    """Use a private ``ray.cluster_utils.Cluster``. Each node has a processor and its own store."""
    with private_settings(), ExitStack() as stack:
        from ray.cluster_utils import Cluster

        with _starting(stack) as directory:
            # It notes its address in Ray's default directory, which it expects to exist.
            stack.enter_context(_variables({"RAY_TMPDIR": directory}))
            Path(directory, "ray").mkdir()
            nodes = Cluster(shutdown_at_exit=False)
            head = {"include_dashboard": False, "temp_dir": directory}
            for options in [head, *[{}] * (count - 1)]:
                nodes.add_node(num_cpus=1, object_store_memory=1 << 29, **options)
        stack.callback(nodes.shutdown)
        with connected(nodes.address):
            yield nodes


@contextmanager
def _session(address: str | None, deadline: Deadline) -> Iterator[None]:
    with ExitStack() as stack:
        with _starting(stack) as directory:
            options = {"address": address} if address else _private_options(directory)
            child = subprocess.Popen(  # noqa: S603 - the interpreter that runs this
                [sys.executable, "-P", launcher.__file__, json.dumps(options | _QUIET)],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                process_group=0,  # which Ctrl-C does not reach
            )
            stack.enter_context(child)
            with interrupts_deferred():
                import ray
            reached = _address_from(child, deadline)
        # Ray reports killed actors and lost nodes on standard output, where they would corrupt a
        # report in JSON. No option turns that off; Ray's own debugger uses this switch.
        sys.modules["ray._private.worker"].__dict__["_worker_logs_enabled"] = False
        # The caller may have imported Ray, which then has read its settings already.
        sys.modules["ray._private.ray_constants"].__dict__.update(dict.fromkeys(_NO_UPLOAD, False))
        # In the main thread, Ray would install a handler of SIGTERM that exits without results.
        with interrupts_deferred(), ThreadPoolExecutor(1) as thread:
            thread.submit(ray.init, reached, **_QUIET).result()
        yield


def _private_options(directory: str) -> dict[str, object]:
    return {
        "address": "local",
        "num_cpus": cores(),
        "num_gpus": 0,
        "include_dashboard": False,
        # On one machine, a node that is slow to answer is not lost.
        "_system_config": {"health_check_failure_threshold": 1_000_000},
        "_temp_dir": directory,
    }


def _address_from(child: subprocess.Popen[bytes], deadline: Deadline) -> str:
    """The address that `launcher` answers with.

    Raises:
        ConnectionError: if it has none.
    """
    assert child.stdout is not None
    while not select.select([child.stdout], [], [], POLL_INTERVAL)[0]:
        deadline.check()
    answer = json.loads(child.stdout.readline() or "{}")
    if "address" not in answer:
        raise ConnectionError(answer.get("error", "Ray ended without a message"))
    return str(answer["address"])


@contextmanager
def _starting(stack: ExitStack) -> Iterator[str]:
    """A directory for Ray. It ends with ``stack``, as do all processes started in this context."""
    # Not in TMPDIR, which may be too long for the path of a socket.
    files = TemporaryDirectory(prefix="raft-ref-ray-", dir="/tmp", ignore_cleanup_errors=True)
    directory = stack.enter_context(files)
    others = set(psutil.Process().children())
    try:
        yield directory
    finally:
        with interrupts_deferred():
            started = _with_descendants(set(psutil.Process().children()) - others)
            stack.enter_context(_watching(directory, started))
            stack.callback(_shut_down, started)


def _with_descendants(processes: set[psutil.Process]) -> set[psutil.Process]:
    found = set(processes)
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            found.update(process.children(recursive=True))
    return found


def _watching(directory: str, processes: set[psutil.Process]) -> subprocess.Popen[bytes]:
    command = [sys.executable, watchdog.__file__, directory, *(str(each.pid) for each in processes)]
    # In a group of its own, which Ctrl-C does not reach.
    return subprocess.Popen(command, stdin=subprocess.PIPE, process_group=0)  # noqa: S603


def _shut_down(started: set[psutil.Process]) -> None:
    """Disconnect, and end these processes and their descendants, for which Ray does not wait."""
    with interrupts_deferred():
        try:
            if _is_connected():
                sys.modules["ray"].shutdown()
        finally:
            # A cluster that is still starting would start more processes while these are killed.
            stopped: set[psutil.Process] = set()
            while running := _with_descendants(started | stopped) - stopped:
                for process in running:
                    with suppress(psutil.NoSuchProcess):
                        process.suspend()
                stopped |= running
            for process in stopped:
                with suppress(psutil.NoSuchProcess):
                    process.kill()


def processors() -> int:
    """The number of processors in the cluster; 1 if it has yet to grow."""
    import ray

    return max(1, int(ray.cluster_resources().get("CPU", 0)))


def start_actors(kind: type, count: int, *arguments: object, **options: Any) -> list[Any]:
    """Start actors, spread over the nodes. If there are too few processors, they share them."""
    import ray

    # Each actor's share of a processor, rounded down to thousandths so that all of them fit.
    share = 1000 // ceil(count / processors()) / 1000
    options = {"num_cpus": share, "scheduling_strategy": "SPREAD", **options}
    remote: Any = ray.remote(enable_task_events=False, **options)(kind)
    return [remote.remote(*arguments) for _ in range(count)]


def end_actors(actors: Sequence[Any]) -> None:
    """Kill actors, whatever they are doing."""
    import ray

    for actor in actors:
        ray.kill(actor)


def answers(references: Sequence[Any], check: Callable[[], None] = lambda: None) -> list[Any]:
    """The results of remote calls, or their first exception. ``check`` is called while waiting.

    Raises:
        WorkerLost: if an actor, a node or an object is gone.
    """
    import ray
    from ray.exceptions import GetTimeoutError, RayError, RayTaskError

    while True:
        try:
            return list(ray.get(list(references), timeout=POLL_INTERVAL))
        except GetTimeoutError:
            check()
        except RayError as error:
            if isinstance(error, RayTaskError) and not isinstance(error.cause, RayError):
                raise error.cause from error
            raise WorkerLost(LOSS) from error
