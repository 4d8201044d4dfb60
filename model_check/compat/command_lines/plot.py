"""The drawing of ``raft-ref bench --plot``: time and memory of explorations against states."""

from __future__ import annotations

import io
from pathlib import Path

import matplotlib as mpl
from matplotlib.figure import Figure

from model_check.bench.engines import Measurement
from model_check.bench.report import BenchReport
from model_check.cli.output_files import save
from model_check.outputs.kinds import PLOT
from model_check.present.json.report import Report

LEAST_STATES = 1000
"""Earlier samples show only the cost of starting."""


def plot(report: Report, path: Path) -> None:
    """Draw seconds and bytes against stored states along each exploration, with lines of slope 1.

    Raises:
        click.ClickException: if ``path`` cannot be written.
    """
    assert isinstance(report, BenchReport)
    figure = Figure(figsize=(11, 4.5), layout="constrained")
    time, memory = figure.subplots(1, 2)
    for each in report.measurements:
        if samples := [sample for sample in each.progress if sample[1] >= LEAST_STATES]:
            seconds, states, used = zip(*samples, strict=True)
            (curve,) = time.plot(states, seconds, label=_label(each), linewidth=1)
            if each.state_bytes is not None:
                memory.plot(states, used, color=curve.get_color(), linewidth=1)
    for axes, quantity in ((time, "seconds"), (memory, "bytes for stored states")):
        axes.set(xscale="log", yscale="log", xlabel="stored states", ylabel=quantity)
        axes.grid(visible=True, which="major", linewidth=0.3)
    ends = (LEAST_STATES, max(each.orbits for each in report.measurements))
    time.plot(ends, [each * 1e-6 for each in ends], "k:", label="1 µs a state")
    memory.plot(ends, [each * 40 for each in ends], "k:", label="40 bytes a state")
    memory.legend(fontsize=6)
    figure.legend(*time.get_legend_handles_labels(), loc="outside right upper", fontsize=6)
    # The same measurements give the same file.
    with mpl.rc_context({"svg.hashsalt": "raft-ref"}):
        figure.savefig(svg := io.BytesIO(), format="svg", metadata={"Date": None})
    save(path, PLOT, svg.getvalue())


def _label(each: Measurement) -> str:
    ways = "".join(f", {name}" for name in ("symmetry", "eager", "forget") if getattr(each, name))
    return f"{each.configuration}: {each.engine}{ways}, {each.workers} worker(s)"
