"""The page of ``raft-ref maelstrom``: the findings on the wire and on the history of a run."""

from __future__ import annotations

from pathlib import Path

from model_check.linearizability.judging import JudgedHistory
from model_check.recorded.maelstrom.report import MaelstromReport
from model_check.recorded.maelstrom.text import run_rows
from model_check.web.pages.environment import environment, write_page
from model_check.web.pages.history import history_section
from model_check.web.pages.wires import WIRE_HELPERS


def write_maelstrom(report: MaelstromReport, history: JudgedHistory | None, path: Path) -> None:
    """Write the verdict to ``path``; see `write_page`."""
    style = section = ""
    if history is not None:
        page = environment().get_template("history.html.j2")
        context = page.new_context({"sections": [history_section(history)]})
        style, section = ("".join(page.blocks[name](context)) for name in ("head", "sections"))
    write_page(
        path,
        "maelstrom",
        report=report,
        wire=report.runs[report.shown].wire,
        rows=run_rows(report),
        history_style=style,
        history=section,
        **WIRE_HELPERS,
    )
