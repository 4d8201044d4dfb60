"""``raft-ref cluster torture``: a live cluster under all kinds of faults, then judged."""

from __future__ import annotations

import asyncio
import shutil
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from pathlib import Path

import click
from rich.console import Console, Group
from rich.live import Live
from rich.text import Text

from model_check.cli.cluster.run import table_of
from model_check.cli.output import live_status, write_json
from model_check.cluster.checks import ClusterAnswer, ClusterJudgement, overall
from model_check.cluster.history import HISTORY, write_history
from model_check.cluster.report import never_happened, operations_part, torture_report
from model_check.cluster.tortured import judgements
from model_check.present.text.summary import as_rows
from model_check.present.text.tables import fitted
from raft_ref.cluster.io.local_cluster import LocalCluster
from raft_ref.cluster.torture.fault_counts import FaultCounts
from raft_ref.cluster.torture.run import (
    OnStatus,
    TortureOutcome,
    TortureScale,
    TortureStatus,
    torture,
)


def run_torture(scale: TortureScale, chosen: Path | None, json_path: Path | None) -> ClusterAnswer:
    """Run a cluster under faults, and judge the run.

    Raises:
        SettingsError: if the directory cannot be used.
        TimeoutError: if no first leader is elected.
    """
    is_quiet = str(json_path) == "-"
    directory = Path(tempfile.mkdtemp(prefix="raft-ref-")) if chosen is None else chosen
    is_worth_keeping = True
    try:
        outcome = _run_cluster(directory, scale)
        judged = []
        for each in _judging(outcome, directory, scale):
            judged.append(each)
            if not is_quiet:
                click.echo("\n".join(_described(each)))
        is_worth_keeping = chosen is not None or overall(judged) != "holds"
        kept = str(directory) if is_worth_keeping else None
        if write_json(torture_report(scale, outcome, judged, kept), json_path):
            click.echo("\n".join(_summary(scale, outcome, judged)))
    finally:
        if is_worth_keeping:
            click.echo(f"settings, logs, traces and {HISTORY} are in {directory}", err=True)
        else:
            shutil.rmtree(directory)
    return overall(judged)


def _run_cluster(directory: Path, scale: TortureScale) -> TortureOutcome:
    """Run the cluster, and write the history of its clients."""
    with _display(scale) as on_look:
        outcome = asyncio.run(torture(directory, scale, on_look))
    write_history(outcome.operations, directory)
    return outcome


def _judging(
    outcome: TortureOutcome, directory: Path, scale: TortureScale
) -> Iterator[ClusterJudgement]:
    traces = LocalCluster(directory, scale.servers).traces
    answers = judgements(outcome, traces)
    while True:
        with live_status("judging"):
            judgement = next(answers, None)
        if judgement is None:
            return
        # Its text must not be written while a spinner is shown.
        yield judgement


@contextmanager
def _display(scale: TortureScale) -> Iterator[OnStatus]:
    """Show the state of the cluster if standard error is a terminal."""
    terminal = Console(stderr=True, highlight=False)
    if not terminal.is_terminal:
        yield lambda _cluster, _look: None
        return
    with Live(console=terminal, auto_refresh=False, transient=True) as live:

        def show(cluster: LocalCluster, look: TortureStatus) -> None:
            faults = "\n".join(as_rows(_fault_rows(look.fault_counts)))
            head = f"{look.seconds:.0f} of {scale.seconds:g} s, {look.operations:,} operations"
            table = fitted(table_of(cluster, look.infos), terminal.width)
            live.update(Group(Text(head), table, Text(faults)), refresh=True)

        yield show


def _described(judgement: ClusterJudgement) -> Iterator[str]:
    took = f", in {judgement.seconds:.1f} s" if judgement.seconds >= 1 else ""
    yield f"{judgement.answer}: {judgement.question}: {judgement.reason}{took}"
    yield from judgement.details


def _summary(
    scale: TortureScale, outcome: TortureOutcome, judged: Sequence[ClusterJudgement]
) -> Iterator[str]:
    ended = operations_part(outcome.operations)
    yield ""
    yield {
        "holds": "holds: all of this, whatever went wrong",
        "violated": "violated: see above",
        "inconclusive": "inconclusive: see above",
    }[overall(judged)]
    yield from as_rows(
        [
            ("ran", f"{scale.servers} servers, {scale.seconds:g} s, seed {scale.seed}"),
            *_fault_rows(outcome.fault_counts),
            ("leaders", f"in {len(outcome.terms):,} terms"),
            (
                "operations",
                f"{ended.ok:,} ok, {ended.failed:,} failed, {ended.unknown:,} of unknown outcome",
            ),
        ]
    )
    missing = never_happened(outcome, scale)
    if missing:
        yield f"warning: this says little; never happened: {', '.join(missing)} (--seconds)"


def _fault_rows(tally: FaultCounts) -> list[tuple[str, str]]:
    counts = {name: f"{count:,}" for name, count in asdict(tally).items()}
    return [
        (
            "servers",
            "{kills} kills, {restarts} restarts, {pauses} pauses".format(**counts),
        ),
        (
            "network",
            "{partitions} partitions, {one_way_partitions} one-way ones, {storms} storms, "
            "{resets} connections reset".format(**counts),
        ),
        (
            "messages",
            "{messages}, of them {lost} lost, {repeated} repeated, {reordered} overtaken, "
            "{delayed} delayed".format(**counts),
        ),
    ]
