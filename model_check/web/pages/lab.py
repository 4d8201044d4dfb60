"""The page of ``raft-ref lab``: the findings of a run with their places, and its failure."""

from __future__ import annotations

from pathlib import Path

from model_check.recorded.lab.report import LabReport
from model_check.recorded.lab.text import advice_on, lab_rows
from model_check.web.pages.environment import write_page
from model_check.web.pages.wires import WIRE_HELPERS


def write_lab(report: LabReport, path: Path) -> None:
    """Write the verdict to ``path``; see `write_page`."""
    failure = report.run.failure if report.run else None
    write_page(
        path,
        "lab",
        report=report,
        wire=report.wire,
        failure=failure,
        advice=advice_on(failure, report) if failure else "",
        rows=lab_rows(report),
        **WIRE_HELPERS,
    )
