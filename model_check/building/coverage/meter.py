"""Measures how much of a Raft's own code a check runs, for ``raft-ref conform --coverage``.

A *meter* gives the command that starts a measured adapter, and afterwards reads the counts of all
its processes. `ProbeMeter` uses raft-ref's own *probes*, calls in the source that each set a byte
in a file. A `ToolMeter` uses the language's tool (`llvm`, `jacoco`). Only *protocol code* counts:
the Raft, without generated code, test helpers and transports.
"""

import os
from abc import ABC, abstractmethod
from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache, cached_property
from pathlib import Path
from typing import Literal

import msgspec

from model_check.building.coverage.formats import CoverageFile, cover_profile, lcov_file
from model_check.building.errors import TargetError
from model_check.building.probed import CodeFilter, ProbedBuild, hit_probes
from model_check.building.probes.table import VARIABLE, ProbeTable
from model_check.building.processes import run_tool
from raft_ref.support.text import abridged


class CodeCoverage(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The share of the library's protocol code that the check has run."""

    file: str
    """The path given to `--coverage`."""
    unit: Literal["statements", "lines"]
    covered: int
    total: int

    def __str__(self) -> str:
        share = 1000 * self.covered // max(self.total, 1) / 10  # never rounded up to 100
        return f"{share}% of the protocol code ({self.covered:,} of {self.total:,} {self.unit})"


def recording_hits(command: Sequence[str], table: ProbeTable, hits: Path) -> tuple[str, ...]:
    """Create the file ``hits``, and return ``command`` such that its probes write there."""
    hits.write_bytes(bytes(len(table.probes) or 1))  # an empty file cannot be mapped
    return "env", f"{VARIABLE}={hits}", f"{VARIABLE}_KEPT=1", *command


def hits_files(command: Sequence[str]) -> tuple[Path, ...]:
    """Return the file that a ``command`` of `recording_hits` writes; nothing for any other."""
    prefix = f"{VARIABLE}="
    return tuple(Path(word.removeprefix(prefix)) for word in command if word.startswith(prefix))


@dataclass(frozen=True)
class CoverageMeter(ABC):
    """One measurement over all processes of an adapter or harness."""

    build: ProbedBuild
    directory: Path
    """An empty directory for the counts."""

    @abstractmethod
    def start(self) -> Sequence[str]:
        """Prepare the counts, and return the command of an adapter that adds to them."""

    @abstractmethod
    def read(self) -> CoverageFile:
        """Return the coverage of the protocol code so far."""

    @property
    def unit(self) -> Literal["statements", "lines"]:
        """The things that are counted."""
        return "statements" if self.build.language == "go" else "lines"

    @property
    def hits(self) -> Path | None:
        """The file that the probes write; None if the language's own tool counts."""
        return None

    def counted_adapter(self) -> Sequence[str]:
        """Return the adapter's files that count, because no Raft was found outside them."""
        return self.build.counted_adapter(hit_probes(self.hits.read_bytes())) if self.hits else ()

    def _counts(self, code: CodeFilter, file: str, line: int) -> bool:
        function = self.build.table.function_at(file, line)
        return file in self.build.table.sources and code(file, function.name if function else "")


class ProbeMeter(CoverageMeter):
    """Reads raft-ref's own probes, and so needs no further tool."""

    @property
    def hits(self) -> Path:
        """The file that the probes of all processes write."""
        return self.directory / "hits"

    def start(self) -> Sequence[str]:
        """Create the file `hits`, and return the command that writes to it."""
        return recording_hits(self.build.command, self.build.table, self.hits)

    def read(self) -> CoverageFile:
        """Return a cover profile for Go, and otherwise LCOV with absolute paths."""
        build = self.build
        hits = self.hits.read_bytes()
        code = build.protocol_code(hit_probes(hits))
        blocks = [
            (probe, hit)
            for probe, hit in zip(build.table.probes, hits, strict=False)
            # A probe with the line 0 is only padding.
            if probe.line and self._counts(code, probe.file, probe.line)
        ]
        if build.language == "go":
            return cover_profile(blocks, cache(build.import_path))
        by_file = defaultdict[str, Counter[int]](Counter)
        for probe, hit in blocks:
            for line in probe.lines:
                by_file[probe.file][line] |= hit
        return lcov_file(by_file, build.table, build.root)


@dataclass(frozen=True)
class ToolMeter(CoverageMeter):
    """A meter that runs the language's own tool. Its build has that tool's counters, not probes."""

    title: str = ""
    """The name of the target, for the formats that have one."""

    @classmethod
    def find_tools(cls) -> Sequence[str]:
        """Return the paths of the tools that the meter needs besides those of a build.

        Raises:
            TargetError: if one is missing.
        """
        return ()

    @cached_property
    def _code(self) -> CodeFilter:
        return self.build.protocol_code(())

    def is_protocol_code(self, file: str, line: int) -> bool:
        """Return whether this line of a source file counts."""
        return self._counts(self._code, file, line)

    def run(self, *command: str | Path) -> str:
        """Run a tool, and return its output.

        Raises:
            TargetError: if it fails.
        """
        exit_code, output = run_tool(command, self.directory, os.environ)
        if exit_code:
            raise TargetError(f"{command[0]} has failed: {abridged(' '.join(output.split()), 400)}")
        return output
