"""Copies of hashicorp/raft 1.7.3 with known bugs fixed, or with bugs planted."""

from collections.abc import Iterable
from pathlib import Path

from tests.support.edits import edited_release, read_edits

NAME = "hashicorp-raft"
VERSION = "1.7.3"
RELEASE = f"{NAME}@{VERSION}"
FIXES = read_edits(NAME)
MUTANTS = read_edits(NAME, "mutants.toml")
BROKEN_PROMISES = read_edits(NAME, "broken_promises.toml")
BROKEN_PARTS = read_edits(NAME, "broken_parts.toml")


def edited_copy(directory: Path, names: Iterable[str]) -> Path:
    """Write the release to ``directory``, with these fixes and mutants."""
    edits = MUTANTS | BROKEN_PROMISES | BROKEN_PARTS | FIXES
    return edited_release(RELEASE, directory, (edits[name] for name in names))
