"""The JSON report of ``raft-ref vectors`` and ``raft-ref vectors check``.

`model_check.stepped.vectors` describes the vectors, or *cases*. The first command writes a *suite*
of vector files. The second checks that the core agrees with a suite, or with a *file of paths*:
vectors that ``raft-ref prove paths`` derives from the paths through the core's source.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Literal

from model_check.output.report import Count, Duration, Report, ReportPart
from model_check.stepped.vectors.format import BoundsPart, VectorFile
from model_check.stepped.vectors.reading import Problem


class FilePart(ReportPart, frozen=True, kw_only=True):
    """A file of vectors."""

    cases: Count
    covering: Count
    """The number of cases that serve to cover the bounds; the others come from runs of mutants."""
    bytes: Count


class VectorsReport(Report, frozen=True, kw_only=True):
    """A suite that was written or checked."""

    command: Literal["vectors", "vectors check"]
    verdict: Literal["written", "holds", "differs"]
    directory: str
    """The directory of the suite, or the file of paths."""
    bounds: BoundsPart | None
    """The bounds within which every step of a server is covered; null for a file of paths."""
    files: Mapping[str, FilePart]
    """The size of each file, by its name."""
    problems: Sequence[Problem]
    """The differences that the check found; empty if the suite was written."""
    seconds: Duration
    release: str | None = None
    """The earlier release that wrote the suite; its contents were checked, not its bytes."""


def vectors_report(
    directory: Path,
    files: Mapping[str, VectorFile],
    texts: Mapping[str, bytes],
    problems: Sequence[Problem] | None,
    seconds: float,
) -> VectorsReport:
    """Return the report of a suite; ``problems`` is None if it was written, not checked."""
    checked: Literal["differs", "holds"] = "differs" if problems else "holds"
    return VectorsReport(
        command="vectors" if problems is None else "vectors check",
        verdict="written" if problems is None else checked,
        directory=str(directory),
        bounds=next(iter(files.values())).bounds,
        files={
            name: FilePart(
                cases=file.counts.cases, covering=file.counts.covering, bytes=len(texts[name])
            )
            for name, file in files.items()
        },
        problems=problems or (),
        seconds=round(seconds, 3),
    )


def path_file_report(
    path: Path, cases: int, size: int, problems: Sequence[Problem], seconds: float
) -> VectorsReport:
    """Return the report of checking a file that ``raft-ref prove paths`` has written."""
    return VectorsReport(
        command="vectors check",
        verdict="differs" if problems else "holds",
        directory=str(path),
        bounds=None,
        files={path.name: FilePart(cases=cases, covering=cases, bytes=size)},
        problems=problems,
        seconds=round(seconds, 3),
    )
