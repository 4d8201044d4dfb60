"""``raft-ref bench cluster``: the performance of a live cluster.

`model_check.cli.bench` has the options. It imports this module only when the command runs, since
the cluster's dependencies are an optional extra.
"""

import textwrap
from pathlib import Path

import click

from model_check.bench.against_etcd import compare
from model_check.bench.cluster import BenchError, measure, measure_catch_up
from model_check.bench.cluster_report import ClusterBenchReport
from model_check.bench.cluster_text import (
    REMARKS,
    cluster_table,
    describe_catch_up,
    etcd_table,
    recording_table,
)
from model_check.cli.output import show_table, write_json
from model_check.cli.status_line import live_status


def bench_cluster(
    clients: tuple[int, ...], seconds: float, json_path: Path | None, *, against_etcd: bool = False
) -> None:
    """Measure clusters, and show the result.

    Raises:
        click.ClickException: if a cluster cannot be measured.
    """
    try:
        with live_status("measuring") as update:
            beside = compare(clients, seconds, update) if against_etcd else None
            found = list(measure(clients, seconds, update))
            caught_up = measure_catch_up(update)
    except BenchError as error:
        raise click.ClickException(str(error)) from None
    is_stdout_free = write_json(
        ClusterBenchReport(measurements=found, catch_up=caught_up, etcd=beside), json_path
    )
    if is_stdout_free:
        show_table(cluster_table(found))
        click.echo(describe_catch_up(caught_up))
        click.echo(textwrap.fill(REMARKS, 98))
        if beside is not None:
            show_table(etcd_table(beside))
            show_table(recording_table(beside))
