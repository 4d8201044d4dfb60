"""Measures the code coverage of a Go library, as a cover profile for ``go tool cover``.

A *probe* is a statement added to a block of code. When the block runs, probe ``n`` sets byte ``n``
of the file that the environment `VARIABLE` names. Only *protocol code* counts: the library's
``library.toml`` leaves out generated code, transports and the like.
"""

from __future__ import annotations

from collections.abc import Sequence

from model_check.libraries.coverage.meter import CoverageFile, CoverageMeter
from model_check.libraries.probes.table import VARIABLE


class GoMeter(CoverageMeter):
    """Reads the probes that ``go tool cover`` has placed in every build."""

    instrumentation = "probes"
    unit = "statements"

    def start(self) -> Sequence[str]:
        """Create the file that all processes share, and return their command."""
        (self.directory / "hits").write_bytes(bytes(len(self.table.probes)))
        return "env", f"{VARIABLE}={self.directory / 'hits'}", *self.command

    def read(self) -> CoverageFile:
        """Return the profile, which names files by their import paths."""
        lines, covered, total = ["mode: set\n"], 0, 0
        hits = (self.directory / "hits").read_bytes()
        for probe, hit in sorted(zip(self.table.probes, hits, strict=True)):
            if self.is_protocol_code(probe.file, probe.line):
                span = f"{probe.line}.{probe.column},{probe.last_line}.{probe.last_column}"
                lines.append(f"{self.table.origin}/{probe.file}:{span} {probe.statements} {hit}\n")
                covered += probe.statements * hit
                total += probe.statements
        return CoverageFile("".join(lines), covered, total)
