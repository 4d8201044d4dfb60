"""``--coverage``: measuring which of a Raft's code ``raft-ref conform`` runs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path

import click

from model_check.cli.options.library import library_command
from model_check.cli.output import require_writable, usable
from model_check.cli.probes import scratch_directory, with_probes
from model_check.present.text.notes import Note
from model_check.stepped.protocol.cluster import Adapter
from model_check.targets.cache import cache_directory
from model_check.targets.catalogue import LibraryChoice
from model_check.targets.coverage.go import GoMeter
from model_check.targets.coverage.jacoco import JacocoMeter
from model_check.targets.coverage.llvm import LlvmMeter
from model_check.targets.coverage.meter import CodeCoverage, CoverageMeter
from model_check.targets.coverage.project import ProjectMeter
from model_check.targets.errors import TargetError
from model_check.targets.projects.file import PROJECT_FILE
from model_check.targets.projects.probed import has_sources
from raft_ref.files.text import listed

_METERS: Mapping[str, type[CoverageMeter]] = {"go": GoMeter, "rust": LlvmMeter, "java": JacocoMeter}


class CoverageRecorder:
    """A measurement that lasts until the current command ends, and the file for its result.

    Raises:
        click.ClickException: if the file cannot be written, or a tool is missing.
    """

    def __init__(
        self, library: LibraryChoice | None, path: Path, adapter: Adapter | None = None
    ) -> None:
        if str(path) == "-":
            raise click.UsageError("--coverage needs a file of its own, not -")
        require_writable(path)
        self._path = path
        self._meter: CoverageMeter | ProjectMeter
        self.command: tuple[str, ...]
        """The command of the adapter or harness whose processes count."""
        if library is not None:
            self._measure_library(library)
        elif adapter is not None and has_sources(adapter):
            self._measure_project(adapter)
        else:
            raise click.UsageError(
                f"--coverage needs --library NAME, a Python script, or a {PROJECT_FILE} with the "
                "build and the adapter of a Raft in Python, Go, Rust or Java"
            )

    def _measure_library(self, library: LibraryChoice) -> None:
        meter = _METERS[library.library.language]
        try:
            meter.find_tools()
            command = library_command(library, meter.instrumentation)
            with usable(cache_directory()):  # unlike /tmp, it surely allows running a script
                self._meter = meter(library, command, scratch_directory(cache_directory()))
                self.command = (str(self._meter.launcher()),)
        except TargetError as error:
            raise click.ClickException(str(error)) from None

    def _measure_project(self, adapter: Adapter) -> None:
        try:
            self._meter = ProjectMeter(with_probes(adapter), scratch_directory())
        except (click.ClickException, OSError) as error:
            raise click.ClickException(f"--coverage cannot be measured: {error}") from None
        self.command = self._meter.command

    @property
    def hits(self) -> Path | None:
        """The file that the probes write; None if the language's own tool counts."""
        return self._meter.hits if isinstance(self._meter, GoMeter | ProjectMeter) else None

    def notes(self) -> Iterator[Note]:
        """Yield a note if the adapter's own code counts."""
        meter = self._meter
        if isinstance(meter, ProjectMeter) and (files := meter.protocol_code().counted_adapter):
            yield Note(
                f"the coverage includes {listed(files, 3)}: no Raft was found outside the adapter"
            )

    def write(self) -> CodeCoverage | None:
        """Write the file, and return its totals. If a tool fails, warn: the verdict still
        stands."""
        try:
            text, covered, total = self._meter.read()
            self._path.write_text(text, "utf-8")
        except (TargetError, OSError) as error:
            click.echo(f"warning: {self._path} was not written: {error}", err=True)
            return None
        unit = self._meter.unit
        return CodeCoverage(file=str(self._path), unit=unit, covered=covered, total=total)
