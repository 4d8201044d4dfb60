"""Finds the Go with which ``raft-ref lab`` builds a student's Raft."""

from __future__ import annotations

from pathlib import Path

from model_check.libraries import go
from model_check.wiretap.lab.checkout import LabError


def find_go(directory: Path) -> go.GoInstallation:
    """Return the Go that ``go test`` would use in ``directory``.

    Raises:
        LabError: if no working Go is installed.
    """
    try:
        return go.find_go(directory)
    except go.GoUnusable as error:
        raise LabError(str(error), error.details) from None
