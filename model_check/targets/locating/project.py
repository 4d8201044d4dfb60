"""Locates findings in a user's own Raft."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property

from model_check.findings.location import CodePlace
from model_check.stepped.setup import ForeignSetup
from model_check.targets.checkout import Tree
from model_check.targets.locating.locator import SourceLocator
from model_check.targets.locating.recording import RunSpectra
from model_check.targets.locating.stacks import project_stack
from model_check.targets.probes.table import ProbeTable
from model_check.targets.projects.probed import ProbedProject, sources_in
from model_check.targets.projects.protocol_code import ProjectCode


@dataclass(frozen=True)
class ProjectLocator(SourceLocator):
    """Locates the findings of one check. The resulting paths begin at the project's root."""

    project: ProbedProject
    setup: ForeignSetup
    """The setup whose adapter has the probes."""
    base: tuple[str, ...] | None = None
    base_tree: Tree | None = None

    @cached_property
    def _table(self) -> ProbeTable:
        return self.project.table

    def _base_sources(self) -> Mapping[str, str] | None:
        return sources_in(self.base_tree, self.project.language) if self.base_tree else None

    def _stack(self, crash: str, spectra: RunSpectra) -> list[CodePlace]:
        return project_stack(crash, self._table, self.project.language, self._code(spectra).has)

    def _shown(self, places: list[CodePlace], spectra: RunSpectra) -> list[CodePlace]:
        code = self._code(spectra)
        return [place for place in places if code.has(place.file, place.name)]

    def _code(self, spectra: RunSpectra) -> ProjectCode:
        return self.project.protocol_code(frozenset().union(*self._passing.steps, *spectra.steps))
