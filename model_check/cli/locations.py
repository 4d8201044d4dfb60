"""Adds to the verdict on a Raft the places in its source at which to look for each cause."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import click

from model_check.cli.options.building import tell
from model_check.cli.output import live_status
from model_check.cli.probes import with_probes
from model_check.findings.location import CauseLocation
from model_check.kernel.deadline import Deadline, OutOfTime, enforced
from model_check.present.text.conform_answer import explained_finding, worst_findings
from model_check.present.text.notes import Note
from model_check.present.text.verdict_text import VerdictText
from model_check.stepped.protocol.process import AdapterFailed
from model_check.targets.build import TOOLCHAINS
from model_check.targets.catalogue import LibraryChoice, choice_of
from model_check.targets.checkout import Tree
from model_check.targets.errors import TargetError
from model_check.targets.locating.locator import FindingLocator, SourceLocator
from model_check.targets.locating.project import ProjectLocator
from model_check.targets.projects.file import project_of
from model_check.targets.projects.probed import has_sources
from raft_ref.files.text import shortened

LEAST_SECONDS = 10.0
"""The time for locating if the search has left less of the budget."""


def located(
    text: VerdictText,
    base: tuple[str, ...] | None = None,
    base_tree: Tree | None = None,
    *,
    seconds_left: float | None = None,
) -> VerdictText:
    """Return ``text`` with the location of each cause, or with a note on why one is missing.

    ``base`` is the command of the adapter that ``--against`` has built. ``base_tree`` has the
    files of that base, if it is a user's project. ``seconds_left`` is the rest of ``--budget``.
    """
    if not text.findings or not (choice_of(text.setup.adapter) or has_sources(text.setup.adapter)):
        return text
    deadline = None if seconds_left is None else Deadline(max(seconds_left, LEAST_SECONDS))
    try:
        with enforced(deadline):
            for index, location in _locations(text, base, base_tree):
                text = replace(text, located={**text.located, index: location})
        return text
    except OutOfTime:
        reason = "the budget has ended; a replay locates its cause"
    except (TargetError, click.ClickException, AdapterFailed, OSError, KeyboardInterrupt) as error:
        reason = str(error) or "interrupted"
    note = Note(f"not all causes were located in the source: {reason}")
    return replace(text, remarks=(*text.remarks, note))


def _locations(
    text: VerdictText, base: tuple[str, ...] | None, base_tree: Tree | None
) -> Iterator[tuple[int, CauseLocation]]:
    """Yield the position of each cause's worst finding, and its location."""
    choice, setup = choice_of(text.setup.adapter), replace(text.setup, base=None, baseline=())
    locator: SourceLocator
    if choice:
        locator, folder = FindingLocator(choice.library, setup, base), package_folder(choice)
    else:
        if (own := project_of(setup.adapter)) and own.table.build:
            tell(shortened(text.headline, 97))  # the build may take minutes
            tell("locating that in the source; Ctrl-C skips to the answer")
        project = with_probes(setup.adapter)
        setup = replace(setup, adapter=replace(setup.adapter, command=project.command))
        locator, folder = ProjectLocator(project, setup, base, base_tree), Path()
    with live_status("locating the findings in the source"):
        worst = worst_findings(text)
        costed = (text.costed[index] for index in worst)
        causes = {
            cause: (finding.run, explained_finding(text, finding, cost).breach)
            for cause, (finding, cost) in enumerate(costed, start=1)
            if finding.run.moments
        }
        for location in locator.locate(causes):
            yield worst[location.cause - 1], location.below(folder)


def package_folder(choice: LibraryChoice) -> Path:
    """Return the path of the library's package from the root of its checkout.

    That is the root of the Git repository if there is one, as GitHub's annotations need.
    """
    if choice.source is None:
        return Path()
    source = Path(choice.source).resolve()
    root = next(
        (folder for folder in (source, *source.parents) if (folder / ".git").exists()), source
    )
    return (
        TOOLCHAINS[choice.library.language].find_package(choice.library, source).relative_to(root)
    )
