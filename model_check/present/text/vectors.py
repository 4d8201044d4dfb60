"""The output of ``raft-ref vectors`` and ``raft-ref vectors check``.

The first command writes a suite of vector files; the second checks that the core still agrees with
a suite.
"""

from __future__ import annotations

from collections.abc import Iterator

import msgspec

from model_check.output.rows import as_rows
from model_check.present.json.vectors import FilePart, VectorsReport

SHOWN = 20
"""Maximum number of problems that are printed."""


def suite_lines(report: VectorsReport) -> Iterator[str]:
    """Yield the verdict, a row for each file of the suite, and its first problems."""
    problems = report.problems
    also_checked = ", and would write the same bytes" if report.bounds else ""
    if report.release is not None:
        also_checked = f", and the suite, of release {report.release}, covers its bounds"
    yield {
        "written": f"written: a suite of vectors, in {report.directory}",
        "holds": f"holds: the core answers each case as it says{also_checked}",
        "differs": f"differs: {len(problems):,} problems",
    }[report.verdict]
    bounds = msgspec.to_builtins(report.bounds) or {}
    limits = ", ".join(f"{name} {value}" for name, value in bounds.items())
    yield from as_rows(
        [
            ("bounds", limits or "none: these are paths through the core"),
            *((name, _describe_file(file)) for name, file in report.files.items()),
            ("seconds", f"{report.seconds:.1f}"),
        ]
    )
    yield from map(str, problems[:SHOWN])
    if len(problems) > SHOWN:
        yield f"and {len(problems) - SHOWN:,} more"


def _describe_file(file: FilePart) -> str:
    """Return the size of a file. *Covering* cases exercise the steps within the suite's bounds; the
    other cases come from runs that expose the mutants."""
    return f"{file.cases:,} cases, {file.covering:,} of them covering; {file.bytes:,} bytes"
