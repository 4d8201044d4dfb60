"""Measures the code coverage of a user's own Raft by its probes, with no further tool."""

from __future__ import annotations

from collections import Counter, defaultdict
from functools import cache
from pathlib import Path
from typing import Literal

from model_check.targets.coverage.formats import cover_profile, lcov_file
from model_check.targets.coverage.meter import CoverageFile, recording_hits
from model_check.targets.go import Go
from model_check.targets.probes.table import SourceProbe
from model_check.targets.projects.probed import ProbedProject
from model_check.targets.projects.protocol_code import ProjectCode


class ProjectMeter:
    """One measurement over all processes of `command`, which share a file in ``directory``."""

    def __init__(self, project: ProbedProject, directory: Path) -> None:
        self.project, self.hits, self.table = project, directory / "hits", project.table
        self.command = recording_hits(project.command, self.table, self.hits)

    @property
    def unit(self) -> Literal["statements", "lines"]:
        """The things that are counted."""
        return "statements" if self.project.language == "go" else "lines"

    def protocol_code(self) -> ProjectCode:
        """Return the code that counts, by the runs so far."""
        hits = self.hits.read_bytes()
        return self.project.protocol_code(number for number, hit in enumerate(hits) if hit)

    def blocks(self) -> list[tuple[SourceProbe, int]]:
        """Return the blocks of the protocol code, each with 1 if it has run."""
        hits, code = self.hits.read_bytes(), self.protocol_code()
        return [
            (probe, hit)
            for probe, hit in zip(self.table.probes, hits, strict=False)
            for function in [self.table.function_at(probe.file, probe.line)]
            if code.has(probe.file, function.name if function else "")
        ]

    def read(self) -> CoverageFile:
        """Return a cover profile for Go, and otherwise LCOV with absolute paths."""
        if self.project.language == "go":
            return cover_profile(self.blocks(), cache(self._import_path))
        by_file = defaultdict[str, Counter[int]](Counter)
        for probe, hit in self.blocks():
            for line in probe.lines:
                by_file[probe.file][line] |= hit
        return lcov_file(by_file, self.table, self.project.root)

    def _import_path(self, file: str) -> str:
        """Return the name by which ``go tool cover`` finds a file; outside modules, its path."""
        path = self.project.root / file
        for folder in path.parents:
            if module := Go.package_in(folder):
                return f"{module}/{path.relative_to(folder)}"
        return str(path)
