"""Copies of hashicorp/raft 1.7.3 with known bugs fixed, or with bugs planted."""

from __future__ import annotations

import tomllib
from collections.abc import Iterable
from pathlib import Path

from model_check.libraries.checkout import mirror
from model_check.libraries.release import release_files
from tests.support.libraries import LIBRARIES, require_tools

NAME = "hashicorp-raft"
VERSION = "1.7.3"
RELEASE = f"{NAME}@{VERSION}"
FILES = LIBRARIES / "hashicorp_raft"
FIXES = tomllib.loads((FILES / "fixes.toml").read_text("utf-8"))
MUTANTS = tomllib.loads((FILES / "mutants.toml").read_text("utf-8"))


def edited_copy(directory: Path, names: Iterable[str]) -> Path:
    """Write the release to ``directory``, with these fixes and mutants."""
    require_tools(NAME)
    files = dict(release_files(NAME, VERSION))
    for name in names:
        for edit in FIXES.get(name) or [MUTANTS[name]]:
            text = files[edit["file"]].decode()
            assert text.count(edit["old"]) == 1, (name, edit["old"], text.count(edit["old"]))
            files[edit["file"]] = text.replace(edit["old"], edit["new"]).encode()
    mirror(files, directory)
    return directory
