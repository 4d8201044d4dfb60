"""Measures the code coverage of a Go library, as a cover profile for ``go tool cover``.

A *probe* is a statement added to a block of code. When the block runs, probe ``n`` sets byte ``n``
of the file that ``RAFT_REF_PROBES`` names. Only *protocol code* counts: the library's
``library.toml`` leaves out generated code, transports and the like.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from model_check.targets.coverage.formats import cover_profile
from model_check.targets.coverage.meter import CoverageFile, CoverageMeter, recording_hits
from model_check.targets.probes.table import SourceProbe


class GoMeter(CoverageMeter):
    """Reads the probes that ``go tool cover`` has placed in every build."""

    instrumentation = "probes"
    unit = "statements"

    def start(self) -> Sequence[str]:
        """Create the file that all processes share, and return their command."""
        return recording_hits(self.command, self.table, self.hits)

    @property
    def hits(self) -> Path:
        """The file that the probes write."""
        return self.directory / "hits"

    def blocks(self) -> list[tuple[SourceProbe, int]]:
        """Return the blocks of the protocol code, each with 1 if it has run."""
        hits = zip(self.table.probes, self.hits.read_bytes(), strict=False)
        return [(probe, hit) for probe, hit in hits if self.is_protocol_code(*probe[:2])]

    def read(self) -> CoverageFile:
        """Return the profile, which names files by their import paths."""
        return cover_profile(self.blocks(), lambda file: f"{self.table.origin}/{file}")
