"""Gives a user's own adapter probes, at most once in a command."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory

import click

from model_check.cli.options.building import building, tell
from model_check.stepped.protocol.cluster import Adapter
from model_check.targets.projects.probed import ProbedProject, probed_project


def with_probes(adapter: Adapter) -> ProbedProject:
    """Return the user's ``adapter`` with probes. The result lasts until the command ends.

    Raises:
        click.ClickException: if it cannot get them.
    """
    context = click.get_current_context()
    built: dict[tuple[str, ...], ProbedProject] = context.meta.setdefault(__name__, {})
    if adapter.command not in built:
        with building("the adapter with probes"):
            built[adapter.command] = probed_project(adapter, scratch_directory(), tell)
    return built[adapter.command]


def scratch_directory(parent: Path | None = None) -> Path:
    """Return a new directory that lasts until the command ends."""
    temporary = TemporaryDirectory(prefix="raft-ref-", dir=parent, ignore_cleanup_errors=True)
    return Path(click.get_current_context().with_resource(temporary))
