"""The base class for measuring a library's code coverage, and the result of a measurement.

Only *protocol code* counts: the library's ``library.toml`` leaves out generated code, transports
and the like.
"""

from __future__ import annotations

import os
import shlex
from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import ClassVar, Literal, NamedTuple

import msgspec

from model_check.targets.build import TOOLCHAINS
from model_check.targets.catalogue import LibraryChoice
from model_check.targets.errors import TargetError
from model_check.targets.probes.table import VARIABLE, ProbeTable, read_probe_table
from model_check.targets.processes import run_tool
from model_check.targets.toolchain import Instrumentation
from raft_ref.files.text import abridged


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


class CoverageFile(NamedTuple):
    """The text of a coverage file, and its numbers of covered and of all statements or lines."""

    text: str
    covered: int
    total: int


def recording_hits(command: Sequence[str], table: ProbeTable, hits: Path) -> tuple[str, ...]:
    """Create the file ``hits``, and return ``command`` such that its probes write there."""
    hits.write_bytes(bytes(len(table.probes) or 1))  # an empty file cannot be mapped
    return "env", f"{VARIABLE}={hits}", f"{VARIABLE}_KEPT=1", *command


def launcher_of(command: Sequence[str], directory: Path) -> Path:
    """Return a new script that runs ``command``. The checker starts a harness by its path alone."""
    script = directory / "adapter"
    script.write_bytes(os.fsencode(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n'))
    script.chmod(0o700)
    return script


@dataclass(frozen=True)
class CoverageMeter(ABC):
    """One measurement, over all processes of the program that runs the library for the checker: its
    *adapter*, or its *harness* if the library has threads of its own."""

    choice: LibraryChoice
    command: tuple[str, ...]
    """The command of a build with the meter's `instrumentation`."""
    directory: Path
    """An empty directory for the counts."""

    instrumentation: ClassVar[Instrumentation] = "coverage"
    unit: ClassVar[Literal["statements", "lines"]] = "lines"

    @classmethod
    def find_tools(cls) -> Sequence[str]:
        """Return the paths of the tools that the meter needs besides those of a build.

        Raises:
            TargetError: if one is missing.
        """
        return ()

    @abstractmethod
    def start(self) -> Sequence[str]:
        """Prepare the counts, and return the command of an adapter that adds to them."""

    @abstractmethod
    def read(self) -> CoverageFile:
        """Return the coverage of the protocol code so far."""

    def launcher(self) -> Path:
        """Call `start`, and return a script that runs the resulting command."""
        return launcher_of(self.start(), self.directory)

    @property
    def build(self) -> Path:
        """The directory of the measured build."""
        return TOOLCHAINS[self.choice.library.language].build_of(self.command)

    @cached_property
    def table(self) -> ProbeTable:
        """The library's source files in the measured build, and the blocks into which raft-ref has
        inserted counters. There are no such blocks if the language's own tool counts."""
        if (table := read_probe_table(self.build)) is None:
            raise TargetError(f"{self.choice} does not compile with counters: leave out --coverage")
        return table

    def is_protocol_code(self, file: str, line: int) -> bool:
        """Return whether this line of a file in the library's package counts."""
        function, protocol = self.table.function_at(file, line), self.choice.library.protocol_code
        return file in self.table.sources and protocol.has(file, function.name if function else "")

    def run(self, *command: str | Path) -> str:
        """Run a tool, and return its output.

        Raises:
            TargetError: if it fails.
        """
        exit_code, output = run_tool(command, self.directory, os.environ)
        if exit_code:
            raise TargetError(f"{command[0]} has failed: {abridged(' '.join(output.split()), 400)}")
        return output
