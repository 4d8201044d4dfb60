"""Measures writes and linearizable reads of our cluster beside those of etcd.

Both clusters run all the time, with their data in the same directory. Their clients take short
turns, so that a change in the load of the machine hits both alike. Clients talk to the leader, and
each has a key of its own with a value of 100 bytes.

In the same way, etcd's writes through ``raft-ref record etcd`` are measured beside those without.
"""

import tempfile
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from math import ceil
from pathlib import Path
from statistics import quantiles
from time import perf_counter
from typing import Literal, get_args

from model_check.bench.cluster import SERVERS, BenchError
from model_check.bench.etcd import EtcdLoadClient, etcd_cluster, etcd_leader, etcd_version
from raft_ref.cluster.io.load import VALUE, LoadClient, RespLoadClient, run_load
from raft_ref.cluster.io.local_cluster import LocalCluster
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.server.timers import Seconds

TURN: Seconds = 1.0

LoadKind = Literal["writes", "reads"]


@dataclass(frozen=True, slots=True, kw_only=True)
class LoadFigures:
    """The rate and the latency of one system."""

    operations_per_second: int
    p50_seconds: Seconds
    p99_seconds: Seconds


@dataclass(frozen=True, slots=True, kw_only=True)
class LoadComparison:
    """Both systems under the same load."""

    kind: LoadKind
    clients: int
    ours: LoadFigures
    etcd: LoadFigures
    rate_ratio: float
    """Our rate divided by etcd's: above 1 is better."""
    p99_ratio: float
    """Our 99th percentile divided by etcd's: below 1 is better."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordingCost:
    """Writes of etcd with and without the proxy between its members."""

    clients: int
    recorded: LoadFigures
    direct: LoadFigures
    rate_ratio: float
    """The rate through the proxy, divided by that without."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EtcdComparison:
    """All comparisons with etcd."""

    version: str
    loads: Sequence[LoadComparison]
    recording: Sequence[RecordingCost] = ()


@dataclass(slots=True)
class _Contender:
    leader: Callable[[], Address]
    client: Callable[[str, LoadKind], LoadClient]

    def turn(self, kind: LoadKind, clients: int, seconds: Seconds) -> tuple[list[Seconds], Seconds]:
        address = self.leader()
        start = perf_counter()
        load = [self.client(f"key-{number}", kind) for number in range(clients)]
        return run_load(address, load, seconds), perf_counter() - start


def compare(
    clients: Sequence[int], seconds: Seconds, on_progress: Callable[[str], None]
) -> EtcdComparison:
    """Measure both with each number of clients.

    Raises:
        ServiceError: if etcd is not installed.
        BenchError, ClientError, TimeoutError: if a cluster does not work.
    """
    version = etcd_version()
    with (
        tempfile.TemporaryDirectory(prefix="raft-ref-") as directory,
        etcd_cluster(Path(directory, "direct"), SERVERS) as addresses,
    ):
        etcd = _etcd(addresses)
        with LocalCluster(Path(directory), SERVERS, trace=False) as cluster:
            ours = _Contender(
                lambda: cluster.wait_for_leader().settings.client,
                lambda key, kind: RespLoadClient(
                    *(("GET", key) if kind == "reads" else ("SET", key, VALUE))
                ),
            )
            loads = [*_loads(ours, etcd, get_args(LoadKind), clients, seconds, on_progress)]
        with etcd_cluster(Path(directory), SERVERS, is_recorded=True) as proxied:
            recording = [
                RecordingCost(
                    clients=each.clients,
                    recorded=each.ours,
                    direct=each.etcd,
                    rate_ratio=each.rate_ratio,
                )
                for each in _loads(_etcd(proxied), etcd, ["writes"], clients, seconds, on_progress)
            ]
    return EtcdComparison(version=version, loads=loads, recording=recording)


def _etcd(addresses: list[Address]) -> _Contender:
    return _Contender(
        lambda: etcd_leader(addresses),
        lambda key, kind: EtcdLoadClient(key, None if kind == "reads" else VALUE),
    )


def _loads(
    ours: _Contender,
    etcd: _Contender,
    kinds: Sequence[LoadKind],
    counts: Sequence[int],
    seconds: Seconds,
    on_progress: Callable[[str], None],
) -> Iterator[LoadComparison]:
    for each in (ours, etcd):  # warms both up, and writes the keys
        each.turn("writes", max(counts), min(seconds, TURN / 2))
    turns = ceil(seconds / TURN)
    for kind in kinds:
        for clients in counts:
            on_progress(f"{kind} of {clients} clients, beside etcd")
            found = [
                [each.turn(kind, clients, seconds / turns) for each in (ours, etcd)]
                for _ in range(turns)
            ]
            one, other = (_figures(each) for each in zip(*found, strict=True))
            yield LoadComparison(
                kind=kind,
                clients=clients,
                ours=one,
                etcd=other,
                rate_ratio=one.operations_per_second / other.operations_per_second,
                p99_ratio=one.p99_seconds / other.p99_seconds,
            )


def _figures(turns: Sequence[tuple[list[Seconds], Seconds]]) -> LoadFigures:
    latencies = [each for found, _ in turns for each in found]
    seconds = sum(each for _, each in turns)
    if len(latencies) < 2:
        raise BenchError(f"nothing was answered in {seconds:.2g} seconds")
    cuts = quantiles(latencies, n=100, method="inclusive")
    rate = ceil(len(latencies) / seconds)
    return LoadFigures(operations_per_second=rate, p50_seconds=cuts[49], p99_seconds=cuts[98])
