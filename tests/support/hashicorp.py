"""Copies of hashicorp/raft 1.7.3 with known bugs fixed, or with bugs planted."""

from __future__ import annotations

import json
import tomllib
from collections.abc import Iterable
from functools import cache
from pathlib import Path

from model_check.libraries.checkout import Files, mirror, read_files
from tests.support.libraries import LIBRARIES, project

NAME = "hashicorp-raft"
RELEASE = f"{NAME}@1.7.3"
FILES = LIBRARIES / "hashicorp_raft"
FIXES = tomllib.loads((FILES / "fixes.toml").read_text("utf-8"))
MUTANTS = tomllib.loads((FILES / "mutants.toml").read_text("utf-8"))


@cache
def _release() -> Files:
    with project(RELEASE, {}) as tools:
        printed = tools.run("go", "mod", "download", "-json", "github.com/hashicorp/raft@v1.7.3")
    return read_files(Path(json.loads(printed[printed.index("{") :])["Dir"]))


def edited_copy(directory: Path, names: Iterable[str]) -> Path:
    """Write the release to ``directory``, with these fixes and mutants."""
    files = dict(_release())
    for name in names:
        for edit in FIXES.get(name) or [MUTANTS[name]]:
            text = files[edit["file"]].decode()
            assert text.count(edit["old"]) == 1, (name, edit["old"], text.count(edit["old"]))
            files[edit["file"]] = text.replace(edit["old"], edit["new"]).encode()
    mirror(files, directory)
    return directory
