"""Writes the file of ``raft-ref conform --coverage``: which lines of a Raft the check has run.

There are two formats, Go's cover profile and LCOV, so that the usual viewers can show the result. A
*block* is a piece of source whose execution is recorded as a whole.
"""

from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import NamedTuple

from model_check.building.probes.table import ProbeTable, SourceProbe
from model_check.building.source_code import SourceFunction


class CoverageFile(NamedTuple):
    """The text of a coverage file, and its numbers of covered and of all statements or lines."""

    text: str
    covered: int
    total: int


def cover_profile(
    blocks: Iterable[tuple[SourceProbe, int]], import_path: Callable[[str], str]
) -> CoverageFile:
    """Return the profile of ``blocks``, each with 1 if it has run."""
    lines = ["mode: set\n"]
    covered = 0
    total = 0
    for probe, hit in sorted(blocks):
        span = f"{probe.line}.{probe.column},{probe.last_line}.{probe.last_column}"
        lines.append(f"{import_path(probe.file)}:{span} {probe.statements} {hit}\n")
        covered += probe.statements * hit
        total += probe.statements
    return CoverageFile("".join(lines), covered, total)


def lcov_file(
    by_file: Mapping[str, Mapping[int, int]], table: ProbeTable, root: Path
) -> CoverageFile:
    """Return LCOV for the count of each line in the files below ``root``."""
    lines = []
    covered = 0
    total = 0
    for file, counts in sorted(by_file.items()):
        lines += [f"SF:{root / file}", *_record(table, file, counts), "end_of_record"]
        covered += sum(map(bool, counts.values()))
        total += len(counts)
    return CoverageFile("".join(f"{line}\n" for line in lines), covered, total)


def _record(table: ProbeTable, file: str, counts: Mapping[int, int]) -> list[str]:
    """Return the LCOV lines for a file. Unlike LLVM, it lists a generic function only once."""
    calls: dict[SourceFunction, int] = {}
    for line, count in sorted(counts.items()):
        if function := table.function_at(file, line):
            calls.setdefault(function, count)
    return [
        *(f"FN:{function.line},{function.name}:{function.line}" for function in calls),
        *(f"FNDA:{count},{function.name}:{function.line}" for function, count in calls.items()),
        f"FNF:{len(calls)}",
        f"FNH:{sum(map(bool, calls.values()))}",
        *(f"DA:{line},{count}" for line, count in sorted(counts.items())),
        f"LF:{len(counts)}",
        f"LH:{sum(map(bool, counts.values()))}",
    ]
