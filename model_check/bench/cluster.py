"""Measures the throughput and latency of the key-value store `raft_ref.cluster`, for
``raft-ref bench cluster``.

It starts three servers, lets clients write for some seconds, and asks the leader where its time
went. `measure_catch_up` times a server that returns after it was down.
"""

import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import quantiles

from model_check.bench.catch_up import Backlog, CatchUp, catch_up
from raft_ref.cluster.io.load import VALUE, RespLoadClient, run_load
from raft_ref.cluster.io.local_cluster import LocalCluster, Member
from raft_ref.cluster.server.timers import Seconds

SERVERS = 3
TIMES = ("save_seconds", "handle_seconds", "encode_seconds", "decode_seconds")
"""The fields of ``INFO`` for the leader's time: disk, Raft and store, encoding, decoding."""

BACKLOG = Backlog()


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterMeasurement:
    """One measurement: clients that each write one value after another."""

    clients: int
    seconds: Seconds
    """How long they wrote."""
    operations: int
    operations_per_second: int
    latency_seconds: Mapping[str, Seconds]
    """The percentiles ``p50``, ``p90`` and ``p99`` of the time from a request to its answer."""
    saves: int
    """Writes to the leader's disk."""
    shares: Mapping[str, float]
    """The share of the leader's time for each of `TIMES`. The disk is waited for in a thread."""


class BenchError(Exception):
    """A cluster could not be measured."""


def measure(
    clients: Sequence[int], seconds: Seconds, on_progress: Callable[[str], None]
) -> Iterator[ClusterMeasurement]:
    """Measure a new cluster with each number of clients.

    Raises:
        BenchError: if nothing was written in a measurement.
        ClientError: if a server refuses a command.
        TimeoutError: if no leader is elected.
    """
    on_progress("writing")
    with (
        tempfile.TemporaryDirectory(prefix="raft-ref-") as directory,
        LocalCluster(Path(directory), SERVERS, trace=False) as cluster,
    ):
        leader = cluster.wait_for_leader()
        time.sleep(0.5)  # until the others know the leader
        for count in clients:
            yield _measure_leader(leader, count, seconds)


def measure_catch_up(on_progress: Callable[[str], None]) -> CatchUp:
    """Measure how long a server that was down takes to catch up; see `catch_up`."""
    on_progress("catching up")
    with tempfile.TemporaryDirectory(prefix="raft-ref-") as directory:
        return catch_up(Path(directory), BACKLOG)


def _measure_leader(leader: Member, clients: int, seconds: Seconds) -> ClusterMeasurement:
    before = _totals(leader)
    writers = [RespLoadClient("SET", f"key-{number}", VALUE) for number in range(clients)]
    latencies = run_load(leader.settings.client, writers, seconds)
    after = _totals(leader)
    if len(latencies) < 2:
        raise BenchError(f"nothing was written in {seconds:g} seconds")
    cuts = quantiles(latencies, n=100)
    return ClusterMeasurement(
        clients=clients,
        seconds=seconds,
        operations=len(latencies),
        operations_per_second=round(len(latencies) / seconds),
        latency_seconds={f"p{percent}": cuts[percent - 1] for percent in (50, 90, 99)},
        saves=round(after["saves"] - before["saves"]),
        shares={name: (after[name] - before[name]) / seconds for name in TIMES},
    )


def _totals(member: Member) -> dict[str, float]:
    with member.connect() as client:
        info = client.info()
    return {name: float(info[name]) for name in ("saves", *TIMES)}
