"""``raft-ref bench cluster``: the performance of a live cluster."""

from __future__ import annotations

import textwrap
from collections.abc import Sequence
from pathlib import Path

import click
from rich.table import Table

from model_check.bench.catch_up import LARGE, CatchUp
from model_check.bench.cluster import (
    TIMES,
    BenchError,
    ClusterMeasurement,
    measure,
    measure_catch_up,
)
from model_check.bench.cluster_report import ClusterBenchReport
from model_check.cli.output import live_status, write_json
from model_check.present.text.tables import show_table

REMARKS = (
    "The percentages are shares of the leader's time. The clients and all servers share the "
    "processors of this machine. The event loop runs on during a save (disk). The rest (other) is "
    "the event loop, sockets, the clients' protocol, and waiting."
)


def bench_cluster(clients: tuple[int, ...], seconds: float, json_path: Path | None) -> None:
    """Measure clusters, and show the result.

    Raises:
        click.ClickException: if a cluster cannot be measured.
    """
    try:
        with live_status("measuring") as update:
            found = list(measure(clients, seconds, update))
            caught_up = measure_catch_up(update)
    except BenchError as error:
        raise click.ClickException(str(error)) from None
    if write_json(ClusterBenchReport(measurements=found, catch_up=caught_up), json_path):
        show_table(cluster_table(found))
        click.echo(_catch_up_text(caught_up))
        click.echo(textwrap.fill(REMARKS, 98))


def cluster_table(measurements: Sequence[ClusterMeasurement]) -> Table:
    """The operations, their latencies, and the share of each activity in the leader's time."""
    times = ("disk", "Raft, store", "frames", "other")
    columns = ("clients", "writes/s", "p50 ms", "p90 ms", "p99 ms", "writes/save", *times)
    table = Table(*columns, title="three servers, on loopback; each client has one write at a time")
    for each in measurements:
        disk, handle, encode, decode = (each.shares[name] for name in TIMES)
        rest = max(0.0, 1 - disk - handle - encode - decode)
        table.add_row(
            f"{each.clients:,}",
            f"{each.operations_per_second:,}",
            *(f"{value * 1000:.1f}" for value in each.latency_seconds.values()),
            f"{each.operations / max(1, each.saves):.1f}",
            *(f"{share:.0%}" for share in (disk, handle, encode + decode, rest)),
        )
    return table


def _catch_up_text(caught_up: CatchUp) -> str:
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
