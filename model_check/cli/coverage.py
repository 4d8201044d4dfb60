"""``--coverage``: checks that the code which ``raft-ref conform`` runs can be measured."""

from __future__ import annotations

from pathlib import Path

import click

from model_check.cli.output import require_writable
from model_check.targets.target import Target


def require_coverage(path: Path | None, target: Target) -> None:
    """Refuse a ``--coverage path`` that cannot work, before anything is built.

    Raises:
        click.ClickException: if the file cannot be written.
        TargetError: if the target cannot be measured.
    """
    if path is None:
        return
    if str(path) == "-":
        raise click.UsageError("--coverage needs a file of its own, not -")
    require_writable(path)
    target.require_meter()
