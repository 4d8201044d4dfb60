"""A suite of test vectors as text: ``raft-ref vectors``."""

from __future__ import annotations

from collections.abc import Iterator

import msgspec

from model_check.present.json.vectors import FilePart, VectorsReport
from model_check.present.text.summary import as_rows

SHOWN = 20
"""The number of problems that are printed."""


def suite_lines(report: VectorsReport) -> Iterator[str]:
    """The verdict, the files of the suite, and its first problems."""
    problems = report.problems
    whole = ", and would write the same bytes" if report.bounds else ""
    if report.release is not None:
        whole = f", and the suite, of release {report.release}, covers its bounds"
    yield {
        "written": f"written: a suite of vectors, in {report.directory}",
        "holds": f"holds: the core answers each case as it says{whole}",
        "differs": f"differs: {len(problems):,} problems",
    }[report.verdict]
    bounds = msgspec.to_builtins(report.bounds) or {}
    limits = ", ".join(f"{name} {value}" for name, value in bounds.items())
    yield from as_rows(
        [
            ("bounds", limits or "none: these are paths through the core"),
            *((name, _described(file)) for name, file in report.files.items()),
            ("seconds", f"{report.seconds:.1f}"),
        ]
    )
    yield from map(str, problems[:SHOWN])
    if len(problems) > SHOWN:
        yield f"and {len(problems) - SHOWN:,} more"


def _described(file: FilePart) -> str:
    return f"{file.cases:,} cases, {file.covering:,} of them covering; {file.bytes:,} bytes"
