"""Adds to the verdict on a Raft the places in its source at which to look for each cause."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import click

from model_check.cli.probes import with_probes
from model_check.conform.observer import CheckObserver
from model_check.conform.stepped import SteppedOutcome
from model_check.findings.location import CauseLocation
from model_check.kernel.deadline import Deadline, OutOfTime, enforced
from model_check.stepped.protocol.process import AdapterFailed
from model_check.targets.build import TOOLCHAINS
from model_check.targets.catalogue import LibraryChoice, choice_of
from model_check.targets.checkout import Tree
from model_check.targets.errors import TargetError
from model_check.targets.locating.locator import FindingLocator, SourceLocator
from model_check.targets.locating.project import ProjectLocator
from model_check.targets.projects.file import project_of
from model_check.targets.projects.probed import has_sources

LEAST_SECONDS = 10.0
"""The time for locating if the search has left less of the budget."""


def located(
    outcome: SteppedOutcome,
    observer: CheckObserver,
    base: tuple[str, ...] | None = None,
    base_tree: Tree | None = None,
    *,
    seconds_left: float | None = None,
) -> SteppedOutcome:
    """Return ``outcome`` with the location of each cause, or with the reason why some lack it.

    ``base`` is the command of the adapter that ``--against`` has built. ``base_tree`` has the
    files of that base, if it is a user's project. ``seconds_left`` is the rest of ``--budget``.
    """
    adapter = outcome.setup.adapter
    if not outcome.causes or not (choice_of(adapter) or has_sources(adapter)):
        return outcome
    deadline = None if seconds_left is None else Deadline(max(seconds_left, LEAST_SECONDS))
    found, reason = dict[int, CauseLocation](), ""
    try:
        with enforced(deadline):
            for location in _locations(outcome, observer, base, base_tree):
                found[location.cause] = location
    except OutOfTime:
        reason = "the budget has ended; a replay locates its cause"
    except (TargetError, click.ClickException, AdapterFailed, OSError, KeyboardInterrupt) as error:
        reason = str(error) or "interrupted"
    causes = tuple(replace(cause, location=found.get(cause.number)) for cause in outcome.causes)
    return replace(outcome, causes=causes, why_unlocated=reason)


def _locations(
    outcome: SteppedOutcome,
    observer: CheckObserver,
    base: tuple[str, ...] | None,
    base_tree: Tree | None,
) -> Iterator[CauseLocation]:
    """Yield the location of each cause, by the run of its worst finding."""
    choice, setup = choice_of(outcome.setup.adapter), replace(outcome.setup, base=None, baseline=())
    locator: SourceLocator
    if choice:
        locator, folder = FindingLocator(choice.library, setup, base), package_folder(choice)
    else:
        if (own := project_of(setup.adapter)) and own.table.build:
            observer.before_slow_locating(outcome)
        project = with_probes(setup.adapter)
        setup = replace(setup, adapter=replace(setup.adapter, command=project.command))
        locator, folder = ProjectLocator(project, setup, base, base_tree), Path()
    with observer.status("locating the findings in the source"):
        runs = {
            cause.number: (cause.worst.run, outcome.blamed(cause.worst).breach)
            for cause in outcome.causes
            if cause.worst.run.moments
        }
        for location in locator.locate(runs):
            yield location.below(folder)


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
