"""The measurements of a live cluster as text: ``raft-ref bench cluster``."""

import textwrap
from collections.abc import Sequence

from model_check.bench.against_etcd import EtcdComparison
from model_check.bench.catch_up import LARGE, CatchUp
from model_check.bench.cluster import TIMES, ClusterMeasurement
from model_check.output.answer import Table

REMARKS = (
    "The percentages are shares of the leader's time. The clients and all servers share the "
    "processors of this machine. The event loop runs on during a save (disk). The rest (other) is "
    "the event loop, sockets, the clients' protocol, and waiting."
)


def cluster_table(measurements: Sequence[ClusterMeasurement]) -> Table:
    """The operations, their latencies, and the share of each activity in the leader's time."""
    times = ("disk", "Raft, store", "frames", "other")
    columns = ("clients", "writes/s", "p50 ms", "p90 ms", "p99 ms", "writes/save", *times)
    rows: list[Sequence[str]] = []
    for each in measurements:
        disk, handle, encode, decode = (each.shares[name] for name in TIMES)
        rest = max(0.0, 1 - disk - handle - encode - decode)
        rows.append(
            [
                f"{each.clients:,}",
                f"{each.operations_per_second:,}",
                *(f"{value * 1000:.1f}" for value in each.latency_seconds.values()),
                f"{each.operations / max(1, each.saves):.1f}",
                *(f"{share:.0%}" for share in (disk, handle, encode + decode, rest)),
            ]
        )
    return Table(
        columns, rows, title="three servers, on loopback; each client has one write at a time"
    )


def etcd_table(found: EtcdComparison) -> Table:
    """The rates and the 99th percentiles of both systems, and ours divided by etcd's."""
    columns = ("ours /s", "etcd /s", "ratio", "ours p99 ms", "etcd p99 ms", "ratio")
    header = ["load", "clients", *columns]
    rows: list[Sequence[str]] = []
    for each in found.loads:
        both = each.ours, each.etcd
        rows.append(
            [
                each.kind,
                f"{each.clients:,}",
                *(f"{one.operations_per_second:,}" for one in both),
                f"{each.rate_ratio:.2f}",
                *(f"{one.p99_seconds * 1000:.1f}" for one in both),
                f"{each.p99_ratio:.2f}",
            ]
        )
    return Table(header, rows, title=f"beside etcd {found.version}, in turns")


def recording_table(found: EtcdComparison) -> Table:
    """The rates of etcd's writes through ``raft-ref record etcd`` and without, and their ratio."""
    columns = ("clients", "recorded /s", "direct /s", "ratio")
    rows: list[Sequence[str]] = []
    for each in found.recording:
        rates = (f"{one.operations_per_second:,}" for one in (each.recorded, each.direct))
        rows.append([f"{each.clients:,}", *rates, f"{each.rate_ratio:.2f}"])
    return Table(columns, rows, title="etcd's writes through the proxy")


def describe_catch_up(caught_up: CatchUp) -> str:
    """A sentence on how long a server that was down took to catch up."""
    backlog = caught_up.backlog
    elections = "no election" if not caught_up.elections else f"{caught_up.elections} elections"
    return textwrap.fill(
        f"A server that was down during an election caught up in {caught_up.seconds:.1f} s: "
        f"it applied {backlog.tiny:,} tiny entries and {backlog.large:,} of {LARGE // 1000} kB, "
        f"and removed {backlog.conflicting:,} of its own. Meanwhile, there were "
        f"{caught_up.rejections} rejections and {elections}.",
        98,
    )
