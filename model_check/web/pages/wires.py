"""The page of ``raft-ref wire``: each finding as a diagram of the messages that prove it."""

from __future__ import annotations

from pathlib import Path

from model_check.recorded.wire import text
from model_check.recorded.wire.report import WireFinding, WireReport
from model_check.web.pages.environment import write_page


def write_wires(report: WireReport, path: Path) -> None:
    """Write the verdicts to ``path``; see `write_page`."""
    write_page(path, "wires", report=report, **WIRE_HELPERS)


def _servers_in(finding: WireFinding) -> list[str]:
    ends = {name for each in finding.messages for name in (each.source, each.destination)}
    return sorted((name for name in ends if name is not None), key=lambda name: (len(name), name))


WIRE_HELPERS = {"text": text, "servers_in": _servers_in}
"""The values that ``wire_parts.html.j2`` needs."""
