"""``raft-ref cluster simulate``: many checked runs with a simulated clock, network and disk."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from pathlib import Path
from time import monotonic

import click

from model_check.cli.output import live_status, usable, write_json
from model_check.cluster.checks import ClusterAnswer
from model_check.cluster.history import HISTORY
from model_check.cluster.report import never_simulated, simulation_report
from model_check.cluster.simulated import CheckedRun, Series, Total, keep, run_and_judge_all
from model_check.present.text.summary import as_rows
from raft_ref.cluster.simulation import SETTLE_TIME, simulate


def run_simulations(
    series: Series, jobs: int, chosen: Path | None, json_path: Path | None
) -> ClusterAnswer:
    """Simulate the runs, and judge them."""
    start = monotonic()
    total = _simulated(series, jobs)
    seconds = monotonic() - start
    kept = _kept(series, total, chosen)
    if write_json(simulation_report(series, total, seconds, kept), json_path):
        click.echo("\n".join(_summary(series, total, seconds)))
    return total.answer


def _simulated(series: Series, jobs: int) -> Total:
    """Simulate the runs, with progress if standard error is a terminal."""
    total = Total()
    with live_status("simulating") as update:
        try:
            for each in run_and_judge_all(series, jobs):
                total.add(each)
                update(f"{total.runs:,} of {series.runs:,} runs")
        except KeyboardInterrupt:
            total.is_interrupted = True
    return total


def _kept(series: Series, total: Total, chosen: Path | None) -> str | None:
    """The directory with the files of the last run, if they are kept. Only the last run can violate
    something."""
    if total.runs == 0 or (chosen is None and total.answer != "violated"):
        return None
    seed = series.seed + total.runs - 1
    directory = Path(tempfile.mkdtemp(prefix="raft-ref-")) if chosen is None else chosen
    with usable(directory):
        keep(simulate(seed, series.scale), directory)
    click.echo(f"{HISTORY} and the servers' traces of seed {seed} are in {directory}", err=True)
    return str(directory)


def _summary(series: Series, total: Total, seconds: float) -> Iterator[str]:
    for each in total.wrong:
        yield from _described(each)
    if total.is_interrupted:
        yield f"inconclusive: stopped by an interrupt after {total.runs:,} of {series.runs:,} runs"
    if total.answer == "holds":
        last = series.seed + total.runs - 1
        yield f"holds: {total.runs:,} runs, of the seeds from {series.seed} to {last}"
    scale, counts = series.scale, {name: f"{count:,}" for name, count in total.counts.items()}
    yield from as_rows(
        [
            (
                "each run",
                f"{scale.servers} servers, {scale.clients} clients, {scale.session_clients} in a "
                "session, "
                f"{scale.seconds:g} s of simulated time, and {SETTLE_TIME:g} s in peace",
            ),
            ("servers", _listed(counts, "crashes", "pauses", "partitions")),
            ("messages", _listed(counts, "frames", "lost", "repeated")),
            ("disks", _listed(counts, "writes")),
            ("operations", _listed(counts, "ok", "failed", "unknown")),
            ("traces", f"of {counts.get('traces', 0)} runs judged"),
            ("time", f"{seconds:.1f} s, {60 * total.runs / seconds:,.0f} runs a minute"),
        ]
    )
    missing = never_simulated(series, total)
    if missing:
        yield f"warning: this says little; never happened: {', '.join(missing)} (--runs, --seconds)"


def _described(judged: CheckedRun) -> Iterator[str]:
    for each in judged.wrong:
        yield f"{each.answer}: seed {judged.seed}: {each.question}: {each.reason}"
        yield from each.details


def _listed(counts: dict[str, str], *names: str) -> str:
    return ", ".join(f"{counts.get(name, '0')} {name}" for name in names)
