"""``raft-ref cluster simulate``: many checked runs with a simulated clock, network and disk.

The servers are those of raft-ref's live cluster. `model_check.cli.cluster.commands` has the
options, and `model_check.cluster.simulated` makes and checks the runs. This module shows the
progress, keeps the files of a violating run, and gives the answer.
"""

import tempfile
from pathlib import Path
from time import monotonic

import click

from model_check.cli.answers import give_answer
from model_check.cli.status_line import live_status
from model_check.cluster.answer import simulation_answer
from model_check.cluster.checks import cluster_adequacy
from model_check.cluster.history import HISTORY
from model_check.cluster.report import simulation_report
from model_check.cluster.simulated import Series, Total, keep, run_and_judge_all
from model_check.output.files.failures import saving
from raft_ref.cluster.simulation import simulate


def run_simulations(
    series: Series,
    jobs: int,
    chosen: Path | None,
    json_path: Path | None,
    html_path: Path | None,
    allow_untested: frozenset[str],
) -> int:
    """Simulate the runs, judge them, and return the exit code."""
    start = monotonic()
    total = _simulated(series, jobs)
    seconds = monotonic() - start
    if total.answer == "holds":
        scale = series.scale
        remedy = "raise --runs or --seconds"
        total.adequacy = cluster_adequacy(
            total.milestones, remedy, allow_untested, servers=scale.servers, traces=scale.traces
        )
    kept = _keep_last_run(series, total, chosen)
    report = simulation_report(series, total, seconds, kept)
    return give_answer(
        simulation_answer(series, total, seconds), report, json_path=json_path, html_path=html_path
    )


def _simulated(series: Series, jobs: int) -> Total:
    """Simulate the runs, with progress if standard error is a terminal."""
    total = Total()
    try:
        with live_status("simulating") as update:
            for each in run_and_judge_all(series, jobs):
                total.add(each)
                update(f"{total.runs:,} of {series.runs:,} runs")
    except KeyboardInterrupt:
        total.is_interrupted = True
    return total


def _keep_last_run(series: Series, total: Total, chosen: Path | None) -> str | None:
    """Write the files of the last run if ``--dir`` was given or the run violates something, and
    return their directory. A violation ends the series, so no earlier run has one."""
    if total.runs == 0 or (chosen is None and total.answer != "violated"):
        return None
    seed = series.seed + total.runs - 1
    directory = Path(tempfile.mkdtemp(prefix="raft-ref-")) if chosen is None else chosen
    with saving(directory):
        keep(simulate(seed, series.scale), directory)
        click.echo(f"{HISTORY} and the servers' traces of seed {seed} are in {directory}", err=True)
        return str(directory)
    return None
