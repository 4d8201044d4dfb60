"""``--coverage``: checks that the code which ``raft-ref conform`` runs can be measured."""

from __future__ import annotations

from pathlib import Path

from model_check.building.target import Target


def require_coverage(path: Path | None, target: Target) -> None:
    """Refuse a ``--coverage path`` that cannot work, before anything is built.

    Raises:
        TargetError: if the target cannot be measured.
    """
    if path is not None:
        target.require_meter()
