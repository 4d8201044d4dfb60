"""Tells which changed lines a check with ``--against`` has not reached, or why that is unknown."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import click

from model_check.cli.against import BuiltBase
from model_check.cli.coverage import CoverageRecorder
from model_check.cli.probes import scratch_directory, with_probes
from model_check.conform.outcome import ReachedCode
from model_check.present.text.against import unmeasured_note, unreached_note
from model_check.present.text.notes import Note
from model_check.stepped.protocol.cluster import Adapter
from model_check.targets.cache import cache_directory
from model_check.targets.catalogue import Library, choice_of
from model_check.targets.coverage.changes import (
    SourceLines,
    unreached_in_library,
    unreached_in_project,
    with_import_hook,
)
from model_check.targets.coverage.meter import launcher_of, recording_hits
from model_check.targets.errors import TargetError
from model_check.targets.locating.changes import changed_lines
from model_check.targets.locating.locator import probe_table_of
from model_check.targets.probes.table import ProbeTable
from model_check.targets.projects.adapter_files import project_tree
from model_check.targets.projects.file import project_of
from model_check.targets.projects.probed import language_of, sources_in


class ChangeRecorder:
    """A measurement of the lines that differ from ``base``, until the current command ends. It
    shares the counts of ``coverage``. A failure to measure never fails the check."""

    def __init__(
        self, base: BuiltBase, command: tuple[str, ...], coverage: CoverageRecorder | None
    ) -> None:
        self._base, self._coverage, self._plain = base, coverage, command
        self.command = coverage.command if coverage else command
        """The command of the adapter or harness that the check must use."""
        self._hits = coverage.hits if coverage else None
        self._unreached: Callable[[bytes], SourceLines] | None = None
        self._obstacle = ""

    def measure_adapter(self, adapter: Adapter, *, is_remote: bool, stops_at_first: bool) -> None:
        """Begin to measure a library or a project. ``is_remote`` says that Ray runs it."""
        if self._base.is_unchanged:
            return
        if is_remote:
            self._obstacle = "Ray's workers do not report them"
        elif choice := choice_of(adapter):
            self.measure_library(choice.library)
        else:
            with self._noting_obstacles():
                self._measure_project(adapter, stops_at_first=stops_at_first)

    def measure_library(self, library: Library) -> None:
        """Begin to measure a shipped library, by the probes that each of its builds has."""
        if self._base.is_unchanged:
            return
        with self._noting_obstacles():
            table, old = (probe_table_of(library, it) for it in (self._plain, self._base.command))
            if table is None or old is None:
                raise TargetError("a build has no sources, or compiles only without probes")
            if self._coverage is None:
                # Unlike /tmp, the cache surely allows running a script.
                folder = scratch_directory(cache_directory())
                command = self._recording(self._plain, table, folder)
                self.command = (str(launcher_of(command, folder)),)
            elif self._hits is None:
                raise TargetError("see the file of --coverage, whose build has no probes")
            code = library.protocol_code
            self._unreached = partial(unreached_in_library, table, code, old.sources)

    def _measure_project(self, adapter: Adapter, *, stops_at_first: bool) -> None:
        project = project_of(adapter)
        assert project is not None
        assert self._base.tree is not None
        tree = project_tree(project)
        language = language_of(project, tree)
        sources, old = sources_in(tree, language), sources_in(self._base.tree, language)
        if not changed_lines(sources, old):
            return
        if stops_at_first and language != "python" and self._coverage is None:
            raise TargetError("--stop-at-first omits the build with probes")
        probed = with_probes(adapter)
        # Python may load files that neither tree has, which both builds share.
        old = {file: text for file, text in probed.table.sources.items() if file not in tree} | old
        if self._coverage is None:
            folder, command = scratch_directory(), probed.command
            if language == "python":
                command = with_import_hook(self._plain, probed, old, folder)
            self.command = self._recording(command, probed.table, folder)
        self._unreached = partial(unreached_in_project, probed, old)

    def _recording(
        self, command: tuple[str, ...], table: ProbeTable, folder: Path
    ) -> tuple[str, ...]:
        self._hits = folder / "hits"
        return recording_hits(command, table, self._hits)

    @contextmanager
    def _noting_obstacles(self) -> Iterator[None]:
        try:
            yield
        except (TargetError, click.ClickException, OSError) as error:
            self._obstacle = str(error)

    def reached(self, *, fails: bool) -> ReachedCode:
        """Return the lines that no run has reached, or why they are unknown. A check that ``fails``
        may have ended early, so it gets neither without ``--coverage``."""
        if fails and self._coverage is None:
            return ReachedCode()
        if self._unreached and self._hits:
            with self._noting_obstacles():
                return ReachedCode(unreached_lines=self._unreached(self._hits.read_bytes()))
        return ReachedCode(obstacle=self._obstacle)

    def notes(self, *, fails: bool) -> list[Note]:
        """Return a warning on what was `reached`, if one is needed."""
        reached = self.reached(fails=fails)
        if reached.unreached_lines:
            return [unreached_note(reached.unreached_lines)]
        return [unmeasured_note(reached.obstacle)] if reached.obstacle else []
