"""Loads the Raft under test that a user gives as a bare command: ``raft-ref conform -- COMMAND``.

The command starts an *adapter*, a program through which the checker drives the Raft's servers.
`load_command` wraps it as a `Target`, the interface that checks use. There is nothing to build, and
in general no source. Only a Python program can be traced, to locate a bug in its code.
"""

from dataclasses import dataclass, replace
from pathlib import Path

from model_check.building.probed import ProbedBuild
from model_check.building.projects.probed import modules_beside, probed_script, python_program
from model_check.building.projects.python_adapter import seems_provable
from model_check.building.session import BuildSession
from model_check.building.target import CommandTarget, Target
from model_check.stepped.protocol.cluster import Adapter


def load_command(words: tuple[str, ...]) -> Target:
    """Return the target of ``-- COMMAND``. Its sources are known if it is a Python program."""
    if not python_program(words):
        return CommandTarget.of(words)
    return replace(_ScriptTarget.of(words), seems_provable=seems_provable(words))


@dataclass(frozen=True, kw_only=True)
class _ScriptTarget(CommandTarget):
    """A Python program, which is traced where it is."""

    has_sources: bool = True

    def python_files(self) -> list[Path]:
        return modules_beside(self.words)

    def probed(
        self, settings: Adapter, session: BuildSession, *, is_for_search: bool = True
    ) -> ProbedBuild:
        adapter = replace(settings, command=self.words)
        return session.once(
            (self, "probes"),
            "a tracer for the adapter",
            lambda: probed_script(adapter, session.scratch(), is_for_search=is_for_search),
        )

    def probed_for_locating(self, settings: Adapter, session: BuildSession) -> ProbedBuild:
        return self.probed(settings, session, is_for_search=False)
