"""Targets for tests."""

from pathlib import Path

from model_check.building.catalogue import choose
from model_check.building.loaders.library import load_library
from model_check.building.target import CommandTarget

BARE_COMMAND = CommandTarget.of(("adapter",))


def library_target(name: str, source: Path | None = None):
    """The target of ``--library name``; the bare command if there is no name."""
    return load_library(choose(name, source)) if name else BARE_COMMAND
