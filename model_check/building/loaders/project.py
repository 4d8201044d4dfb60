"""Loads a user's own Raft as the `Target` of a check, from its project file ``raft-ref.toml``.

That file has the commands that build and start the *adapter*, the program through which the checker
drives the Raft's servers. The Raft as it stands is built in the user's directory. An earlier
revision, or a build that records coverage, is made in a copy; `model_check.building.projects` does
that work.

The *base* is the revision with which ``--against`` compares, and *probes* are inserted calls that
record which code runs. A Raft ``runs_in_world`` if it has its own threads or is a whole program,
and so runs in a simulated environment instead of one event at a time.
"""

import shlex
from collections.abc import Collection
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from statistics import mode

from model_check.building.base import BuiltBase, ChosenBase, answers_init
from model_check.building.changes import changed_lines
from model_check.building.errors import TargetError
from model_check.building.known_bugs import KnownBug, signatures_of
from model_check.building.probed import ProbedBuild
from model_check.building.projects.adapter_files import project_tree
from model_check.building.projects.base import built_base, choose_project_base
from model_check.building.projects.build import build_project
from model_check.building.projects.file import Project
from model_check.building.projects.go_modules import own_module
from model_check.building.projects.probed import (
    language_of,
    modules_beside,
    probed_project,
    sources_in,
)
from model_check.building.projects.python_adapter import project_seems_provable
from model_check.building.projects.threads import start_failure
from model_check.building.session import BuildSession
from model_check.building.target import Target
from model_check.stepped.protocol.cluster import Adapter
from raft_ref.support.text import abridged
from spec.monitor.profiles import PAPER


def load_project(project: Project, file_options: Collection[str] = ()) -> Target:
    """Return the target of a project file. ``file_options`` names the adapter's options whose
    values come from that file, and not from a flag."""
    return _ProjectTarget(
        project=project,
        file_options=frozenset(file_options),
        name=str(project),
        arguments=(),  # a command finds the project file again, and repeats its build
        description=project.table.adapter or "",
        # A flag may have overruled the file's profile.
        implied_profile=None if project.table.profile else PAPER.name,
        has_threads=project.table.runs_in_world,
        runs_in_world=project.table.runs_in_world,
        is_program=bool(project.table.program),
        has_rolling_upgrades=bool(project.table.rolling_upgrades),
        package=own_module(project) if project.table.threads else "",
        quick_share=project.table.quick_share,
        has_sources=not project.table.program,
        seems_provable=project_seems_provable(project),
        builds_to_probe=bool(project.table.build),
        known_bugs_file=project.known_bugs_file,
    )


@dataclass(frozen=True, kw_only=True)
class _ProjectTarget(Target):
    """A project. It is built in place, its other builds in copies, and its versions are Git
    revisions."""

    project: Project
    file_options: frozenset[str]

    def reference_release(self) -> tuple[str, list[KnownBug]] | None:
        """Return the revision that has most of the known bugs whose consequence is on record."""
        if not (recorded := [bug for bug in self.known_bugs if bug.harm and bug.versions]):
            return None
        revision = mode(version for bug in recorded for version in bug.versions)
        return revision, [bug for bug in recorded if revision in bug.versions]

    def command(self, session: BuildSession) -> tuple[str, ...]:
        def build() -> None:
            what = "program" if self.is_program else "adapter"
            if self.project.table.build:
                session.say(f"building the {what}: {abridged(self.project.table.build.strip())}")
            build_project(self.project, session.say)

        session.once(self, "the adapter", build)
        return self.project.command

    def named_files(self) -> list[Path]:
        words = shlex.split(self.description, comments=True)
        return [self.project.directory / word for word in words]

    def python_files(self) -> list[Path]:
        return modules_beside(shlex.split(self.description, comments=True), self.project.directory)

    def release(self, version: str, settings: Adapter, session: BuildSession) -> tuple[str, ...]:
        def build() -> tuple[str, ...]:
            base = choose_project_base(version, self.project)
            return built_base(base, partial(self._starts, settings), session.say, "known").command

        return session.once((self, "release", version), version, build)

    def _starts(self, settings: Adapter, command: tuple[str, ...]) -> bool:
        return not start_failure(command) if self.has_threads else answers_init(settings, command)

    def _chosen_base(self, text: str, settings: Adapter, session: BuildSession) -> ChosenBase:
        base = choose_project_base(text, self.project)
        # Each revision has the options of its own project file, since a change of them is part of
        # the change. Flags go to both.
        flagged = dict(settings.options).keys() - self.file_options
        own = {**dict.fromkeys(sorted(self.file_options)), **base.project.options}

        def build() -> BuiltBase:
            with session.building(f"the base, {base.name}"):
                copy = built_base(base, partial(self._starts, settings), session.say)
            if self.has_threads and (failure := start_failure(copy.command)):
                raise TargetError(f"its adapter does not start: {failure}")
            return BuiltBase(
                name=base.name,
                command=copy.command,
                known=signatures_of(self.known_bugs),
                sources=partial(sources_in, base.tree),
                revision=base.revision,
                is_unchanged=base.is_unchanged,
                options=tuple(option for option in own.items() if option[0] not in flagged),
            )

        return ChosenBase(base.name, build)

    def probed(
        self, settings: Adapter, session: BuildSession, *, is_for_search: bool = True
    ) -> ProbedBuild:
        adapter = replace(settings, command=self.command(session))

        def build() -> ProbedBuild:
            return probed_project(
                self.project, adapter, session.scratch(), session.say, is_for_search=is_for_search
            )

        return session.once((self, "probes"), "the adapter with probes", build)

    def probed_for_locating(self, settings: Adapter, session: BuildSession) -> ProbedBuild:
        return self.probed(settings, session, is_for_search=False)

    def probed_if_changed(
        self, base: BuiltBase, settings: Adapter, session: BuildSession, *, may_build: bool
    ) -> ProbedBuild | None:
        if self.is_program:
            return None
        tree = project_tree(self.project)
        language = language_of(self.project, tree)
        if not changed_lines(sources_in(tree, language), base.sources(language) or {}):
            return None
        if language != "python" and not may_build:
            raise TargetError("--stop-at-first omits the build with probes")
        return self.probed(settings, session)
