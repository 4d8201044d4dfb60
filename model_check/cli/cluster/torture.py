"""``raft-ref cluster torture``: a live cluster under all kinds of faults, then judged.

`raft_ref.cluster.torture` runs real server processes, with clients and faults. This module shows
their state meanwhile, has `model_check.cluster.tortured` check the result, and gives the answer. It
keeps the cluster's directory unless all checks hold.
"""

import asyncio
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import click
from rich.console import Console, Group
from rich.live import Live
from rich.text import Text

from model_check.cli.answers import give_answer
from model_check.cli.status_line import live_status
from model_check.cluster.answer import fault_rows, torture_answer
from model_check.cluster.checks import ClusterJudgement, cluster_adequacy, overall
from model_check.cluster.history import HISTORY, write_history
from model_check.cluster.report import torture_report
from model_check.cluster.status import table_of
from model_check.cluster.tortured import judgements
from model_check.output.rows import as_rows
from raft_ref.cluster.io.local_cluster import LocalCluster
from raft_ref.cluster.torture.run import (
    OnStatus,
    TortureOutcome,
    TortureScale,
    TortureStatus,
    torture,
)


def run_torture(
    scale: TortureScale,
    chosen: Path | None,
    json_path: Path | None,
    html_path: Path | None,
    allow_untested: frozenset[str],
) -> int:
    """Run a cluster under faults, judge the run, and return the exit code.

    Raises:
        SettingsError: if the directory cannot be used.
        TimeoutError: if no first leader is elected.
    """
    directory = Path(tempfile.mkdtemp(prefix="raft-ref-")) if chosen is None else chosen
    is_worth_keeping = True
    try:
        outcome = _run_cluster(directory, scale)
        judged = _judged(outcome, directory, scale)
        judged += _untested(judged, scale, allow_untested)
        is_worth_keeping = chosen is not None or overall(judged) != "holds"
        kept = str(directory) if is_worth_keeping else None
        report = torture_report(scale, outcome, judged, kept)
        return give_answer(
            torture_answer(scale, outcome, judged), report, json_path=json_path, html_path=html_path
        )
    finally:
        if is_worth_keeping:
            click.echo(f"settings, logs, traces and {HISTORY} are in {directory}", err=True)
        else:
            shutil.rmtree(directory)


def _run_cluster(directory: Path, scale: TortureScale) -> TortureOutcome:
    """Run the cluster, and write the history of its clients."""
    with _display(scale) as on_look:
        outcome = asyncio.run(torture(directory, scale, on_look))
    write_history(outcome.operations, directory)
    return outcome


def _judged(
    outcome: TortureOutcome, directory: Path, scale: TortureScale
) -> list[ClusterJudgement]:
    traces = LocalCluster(directory, scale.servers).traces if scale.traces else []
    with live_status("judging"):
        return list(judgements(outcome, traces))


def _untested(
    judged: list[ClusterJudgement], scale: TortureScale, allowed: frozenset[str]
) -> list[ClusterJudgement]:
    """Return a further check without a result, if all hold but have tested too little."""
    reached = {name for each in judged for name in each.milestones}
    tested = cluster_adequacy(
        reached, "raise --seconds", allowed, servers=scale.servers, traces=scale.traces
    )
    if overall(judged) != "holds" or not tested.untested:
        return []
    return [ClusterJudgement("the main properties were tested", "inconclusive", tested.reason)]


@contextmanager
def _display(scale: TortureScale) -> Iterator[OnStatus]:
    """Show the state of the cluster if standard error is a terminal."""
    terminal = Console(stderr=True, highlight=False)
    if not terminal.is_terminal:
        yield lambda _cluster, _look: None
        return
    with Live(console=terminal, auto_refresh=False, transient=True) as live:

        def show(cluster: LocalCluster, look: TortureStatus) -> None:
            faults = "\n".join(as_rows(fault_rows(look.fault_counts)))
            head = f"{look.seconds:.0f} of {scale.seconds:g} s, {look.operations:,} operations"
            table = table_of(cluster, look.infos)
            live.update(Group(Text(head), table, Text(faults)), refresh=True)

        yield show
