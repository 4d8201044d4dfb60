"""``--coverage``: measuring which of a library's code ``raft-ref conform`` runs."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from model_check.cli.options.library import library_command
from model_check.cli.output import require_writable, usable
from model_check.libraries.cache import cache_directory
from model_check.libraries.catalogue import LibraryChoice, LibraryError
from model_check.libraries.coverage.go import GoMeter
from model_check.libraries.coverage.jacoco import JacocoMeter
from model_check.libraries.coverage.llvm import LlvmMeter
from model_check.libraries.coverage.meter import CodeCoverage, CoverageMeter

_METERS: Mapping[str, type[CoverageMeter]] = {"go": GoMeter, "rust": LlvmMeter, "java": JacocoMeter}


class CoverageRecorder:
    """A measurement that lasts until the current command ends, and the file for its result.

    Raises:
        click.ClickException: if the file cannot be written, or a tool is missing.
    """

    def __init__(self, library: LibraryChoice | None, path: Path) -> None:
        if library is None:
            raise click.UsageError("--coverage needs --library NAME")
        if str(path) == "-":
            raise click.UsageError("--coverage needs a file of its own, not -")
        require_writable(path)
        meter, self._path = _METERS[library.library.language], path
        try:
            meter.find_tools()
            command = library_command(library, meter.instrumentation)
            with usable(cache_directory()):  # unlike /tmp, it surely allows running a script
                temporary = TemporaryDirectory(dir=cache_directory(), ignore_cleanup_errors=True)
                directory = Path(click.get_current_context().with_resource(temporary))
                self._meter = meter(library, command, directory)
                self.command = (str(self._meter.launcher()),)
                """The command of the adapter or harness whose processes count."""
        except LibraryError as error:
            raise click.ClickException(str(error)) from None

    def write(self) -> CodeCoverage | None:
        """Write the file, and return its totals. If a tool fails, warn: the verdict still
        stands."""
        try:
            text, covered, total = self._meter.read()
            self._path.write_text(text, "utf-8")
        except (LibraryError, OSError) as error:
            click.echo(f"warning: {self._path} was not written: {error}", err=True)
            return None
        unit = self._meter.unit
        return CodeCoverage(file=str(self._path), unit=unit, covered=covered, total=total)
