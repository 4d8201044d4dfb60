"""The workers that make the runs of a Raft with threads: local processes, or actors of Ray.

A run depends only on its *harness*, the program that makes it, and on its seed. So any worker may
make it, and Ray repeats the run of a lost worker. A node has its own disk, so it sends the files of
a run with findings back with the result. A shipped library's build is copied to each node by
`model_check.building.transfer`. A user's project must be there already, at the same path.
"""

import hashlib
import platform
import sys
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple, cast

from model_check.building.errors import TargetError
from model_check.kernel.distributed.pool import ActorExecutor, actor_pool
from model_check.stepped.protocol.cluster import LOCAL_COMMANDS
from model_check.support.deadline import Deadline
from model_check.support.worker_processes import workers
from model_check.world.harness import Harness
from model_check.world.runs import HarnessRun
from model_check.world.sources import FindingSource
from raft_ref.support.scratch import claim_directory
from raft_ref.support.systems import require

type _Digests = tuple[tuple[str, str], ...]
"""The path and the digest of each file of a build."""
type _Files = Mapping[FindingSource, tuple[str, bytes]]
"""The name and the content of each file of a run."""


class RayWorkers(NamedTuple):
    """The options of ``--engine ray``."""

    address: str | None
    """None for a temporary cluster on this machine."""
    actors: int | None
    """By default, one for each processor of the cluster."""


@contextmanager
def run_pool(
    count: int, ray: RayWorkers | None, deadline: Deadline
) -> Iterator[tuple[Executor | None, int]]:
    """Provide the actors of ``ray``, or else ``count`` local workers, with their number. A single
    local worker is this process, and has no pool.

    Each call on the pool must take a harness, a seed and a directory as its first arguments.

    Raises:
        ClusterUnavailable: if Ray cannot be started or reached.
    """
    if ray:
        require("ray")
        with actor_pool(*ray, deadline=deadline) as actors:
            remote = _RemoteRuns(actors)
            try:
                yield remote, actors.count
            finally:
                remote.shutdown(wait=False, cancel_futures=True)
    elif count > 1:
        with workers(count) as pool:
            yield pool, count
    else:
        yield None, 1


class _RemoteRuns(ThreadPoolExecutor):
    """Has each run made by an actor, and writes its files as a local worker would."""

    def __init__(self, actors: ActorExecutor) -> None:
        super().__init__(actors.count)
        self._actors = actors
        self._digests = cache(_digests_of)

    def submit[T](self, fn: Callable[..., T], /, *args: Any, **kwargs: Any) -> Future[T]:
        return super().submit(self._result, partial(fn, **kwargs), *args)

    def _result[T](
        self, make: Callable[..., T], harness: Harness, seed: int, directory: Path, *others: object
    ) -> T:
        digests = self._digests((*harness.command, *harness.base_adapter))
        result, files = self._actors.submit(
            _on_node, digests, make, harness, seed, *others
        ).result()
        if not isinstance(result, HarnessRun):
            return cast(T, result)
        for name, content in files.values():
            (directory / name).write_bytes(content)
        paths = {source: directory / name for source, (name, _) in files.items()}
        return cast(T, replace(result, files=paths))


def _on_node[T](
    digests: _Digests, make: Callable[..., T], harness: Harness, seed: int, *others: object
) -> tuple[T, _Files]:
    """Make a run with this node's build, and return it with its files if it has findings."""
    if local := LOCAL_COMMANDS.get(harness.command):
        harness = replace(harness, command=local())
    else:
        _require_same(digests)
    with TemporaryDirectory(dir=_directory_of_actor()) as directory:
        result = make(harness, seed, Path(directory), *others)
        paths = result.files if isinstance(result, HarnessRun) and result.findings else {}
        return result, {source: (path.name, path.read_bytes()) for source, path in paths.items()}


@cache
def _directory_of_actor() -> str:
    """Return a directory that is locked while this process lives, and removed by a later one."""
    return claim_directory()[0]


def _digests_of(command: tuple[str, ...]) -> _Digests:
    """Return the digests of the files that ``command`` names, except the shell and Python."""
    paths = (it for it in command if it.startswith("/") and it not in ("/bin/sh", sys.executable))
    return tuple((path, digest) for path in paths if (digest := _digest_of(path)))


def _digest_of(path: str) -> str | None:
    with suppress(OSError), open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
    return None


@cache
def _require_same(digests: _Digests) -> None:
    """Raise `TargetError` unless this node has these files. Another build makes other runs."""
    for path, digest in digests:
        if (own := _digest_of(path)) != digest:
            raise TargetError(
                f"the node {platform.node()} has {'another' if own else 'no'} {path}: share the "
                "project's directory and raft-ref's cache with all nodes, at the same paths"
            )
